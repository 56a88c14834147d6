// SPDX-License-Identifier: Apache-2.0
/* ip_text.h - parses IP addresses, for the core, which cannot use the socket library */
#pragma once

#include "base/span.h"
#include "gossip/base/addr.h"

/* Returns the address with port 0, or zeros for any other text, such as a host name. */
struct addr ip_text_parse(struct span text);
