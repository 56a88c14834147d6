// SPDX-License-Identifier: Apache-2.0
/* accusation.h - accuses silent members, and handles accusations by others */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/core/verdict.h"

struct blob;
struct gossip;
struct member;
struct suspicion;

/* Called when our probe of the subject has failed: signs and spreads an accusation, unless this
 * node has recently done so. */
void accusation_make(struct gossip *, struct member *subject);
/* Accuses the subject because its host answered "port unreachable" (refusal.h). Does nothing if
 * this node has already accused it for this reason. */
void accusation_make_refused(struct gossip *, struct member *subject);
/* Handles a signed accusation, which may come from any member. Verifies it, starts or confirms a
 * suspicion, and schedules a probe if this node is an observer of the subject. If this node is
 * accused itself, it refutes the accusation. Returns NEWS_EXCESS if the accuser has exceeded its
 * rate limit. */
enum news_verdict accusation_on_statement(struct gossip *, struct span statement);
/* Handles another node's report that a member died `age_ms` ago. The evidence is `count`
 * accusations against the member's current incarnation. If they are sufficient, the member becomes
 * DEAD, or SUSPECT if it still has a chance to refute them. */
void accusation_on_evidence(struct gossip *, struct member *, const struct span *statements,
                            size_t count, uint64_t age_ms);
/* Returns true if these accusations against our current incarnation form a quorum. */
bool accusation_proves_our_death(struct gossip *, const struct span *statements, size_t count);
/* Returns the number of accusers that count towards the quorum against this member. */
size_t accusation_accusers(const struct gossip *, const struct member *);

/* Sends the subject one of the accusations against it, so that it can refute them early. */
void accusation_tell_subject(struct gossip *, struct member *subject,
                             const struct blob *accusation);
void accusation_on_timer(struct gossip *, struct suspicion *);
/* Called when the subject has answered our probe. Withdraws our own accusation, and marks the
 * subject ALIVE unless accusations by others still count. */
void accusation_on_answer(struct gossip *, struct member *);
/* Extends all suspicion timeouts by `ms`, because this node was cut off or its event loop was
 * blocked for that long. */
void accusation_freeze(struct gossip *, uint64_t ms);
