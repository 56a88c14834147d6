// SPDX-License-Identifier: Apache-2.0
/* health_data.h - changes the health data in a peer's record, for a new home node or a report
 *
 * Adoption changes the data's author, and pauses or resumes its health check. A paused check stays
 * in the record, but does not run unless the host program takes it over. Without that, a member
 * could make an adopting node send requests to any address. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "gossip/wire/statement.h"

/* Returns true if `record` has a paused check that this node's record `own` has running. */
bool health_data_can_resume(const struct record *record, const struct record *own);
/* Returns true if the record is that of a static service. */
bool health_data_is_static(const struct record *);
/* Returns true if the record is a permanent peer's, at the node that has accepted its check, and no
 * successor has replaced it. That node keeps the lease, whatever the others have seen meanwhile. */
bool health_data_never_expires(const struct record *);
/* Returns true if any node's check can keep the peer alive without its client. */
bool health_data_any_node_renews(const struct record *);
/* Returns true if the record's home node runs its paused check anyway. */
bool health_data_is_taken_over(const struct record *);
/* Returns true if the node `tag` has accepted a client's check of loopback without saying that the
 * peer is local, as releases before 1.6 did. */
bool health_data_lacks_placement(const struct record *, uint64_t tag);
/* Removes another node's claim that a checked peer is on the machine of the node `tag`, unless that
 * node's record `own`, which may be NULL, says the same. Such a check can move to loopback. */
void health_data_vouch(struct record *, uint64_t tag, const struct record *own);
/* Makes the node `tag` the record's home, and the author of its health data. The check is paused,
 * unless that node's previous record `own`, which may be NULL, has the same one running. Data in an
 * unknown format is dropped. The record then points into `room`. */
void health_data_adopt(struct record *, uint64_t tag, const struct record *own,
                       uint8_t room[STATEMENT_MAX_BYTES]);
/* Like health_data_adopt, for a peer of which nothing is known since its home node has gone. Marks
 * it as paused even if it has no check, so that it stays orphaned until it sends a heartbeat. */
void health_data_adopt_orphan(struct record *, uint64_t tag, uint8_t room[STATEMENT_MAX_BYTES]);
/* Like reports_put, but leaves out the stamps and returns false if fewer than `slack_bytes` would
 * remain free. */
bool health_data_put_reports(struct record *, const struct reports *, uint64_t since_ms,
                             size_t slack_bytes, uint8_t room[STATEMENT_MAX_BYTES]);
