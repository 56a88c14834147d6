// SPDX-License-Identifier: Apache-2.0
/* port_probe.h - finds out whether hosts that were given without a port mean port 4780 or 80 */
#pragma once

#include "tools/client/nodes.h"

/* Changes the URLs of these hosts to port 80, the default up to release 1.3.0, if the first one
 * that has a node has it only there. */
void port_probe_apply(struct nodes *);
