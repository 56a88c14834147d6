// SPDX-License-Identifier: Apache-2.0
/* contents.h - lists the messages in a sealed packet, for the trace and the checkers */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

struct addr;
struct world;

/* Writes a list of the messages in the packet to `out`. A PING_REQUEST also names its target:
 * "ping-request:n7". If the packet cannot be decrypted, the result is "?". */
void contents_describe(struct world *, size_t from, const uint8_t *bytes, size_t len, char *out,
                       size_t out_bytes);

/* Report the PINGs that a node sends, and the ACKs that it receives, to the checker of invariant
 * I13, which needs them to know which addresses are verified. */
void contents_report_pings(struct world *, size_t node, const struct addr *to, struct span packet);
void contents_report_acks(struct world *, size_t node, struct span packet);
