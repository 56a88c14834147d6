// SPDX-License-Identifier: Apache-2.0
/* ephemeral.h - forgets members that have asked to be forgotten soon after they stop
 *
 * A container that is replaced never returns with its old identity. Only the member itself knows
 * that it is such a node, so it announces the delay in its ALIVE. */
#pragma once

struct gossip;
struct member;

/* Queues NOTICE_MEMBER_EXPIRED for each dead or departed member whose delay has passed. Also does
 * so for dismissed members, because their logs may have run out, and for those that have been
 * gone longest if the table is over its limit. */
void ephemeral_forget_due(struct gossip *);
/* Call this if another node's table lacks the member. Only then does the delay also apply to an
 * unreachable member, because otherwise the other nodes may still reach it. */
void ephemeral_on_unlisted(struct gossip *, const struct member *);
