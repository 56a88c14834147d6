// SPDX-License-Identifier: Apache-2.0
/* log_transport.h - sends the messages that carry a log's operations, in a packet or in the stream
 *
 * A record with large metadata does not fit into a packet, so its SPREAD_BATCH or RANGE becomes the
 * body of a stream. Callers treat it like a packet, which may be lost. */
#pragma once

#include "gossip/membership/outbox.h"

/* Like outbox_send, but a SPREAD_BATCH or RANGE may have up to LOG_MESSAGE_MAX_BYTES. */
bool log_transport_send(struct gossip *, struct member *to, enum priority,
                        const struct wire_message *);
/* Returns true while the member is receiving large records of this home node, which takes longer
 * than a packet's timeout. */
bool log_transport_is_busy(const struct gossip *, const struct member *, uint64_t home);
