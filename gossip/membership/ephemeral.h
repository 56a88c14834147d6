// SPDX-License-Identifier: Apache-2.0
/* ephemeral.h - forgets members that have asked to be forgotten soon after they stop
 *
 * A container that is replaced never returns with its old identity. Only the member itself knows
 * that it is such a node, so it announces the delay in its ALIVE. */
#pragma once

struct gossip;

/* Queues NOTICE_MEMBER_EXPIRED for each dead or departed member whose delay has passed. Also does
 * so for dismissed members, because one may be waiting for records that have never arrived. */
void ephemeral_forget_due(struct gossip *);
