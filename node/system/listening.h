// SPDX-License-Identifier: Apache-2.0
/* listening.h - finds out whether a program on this machine listens at an address */
#pragma once

#include <stdbool.h>

#include "gossip/base/addr.h"

/* Returns true if a TCP or UDP socket would receive traffic for this local address and port. Sends
 * nothing to that socket, and does not block. Returns false if the kernel lacks sock_diag(7). */
bool listening_at(const struct addr *);
