// SPDX-License-Identifier: Apache-2.0
/* publish.h - sends messages to all members of a group
 *
 * Each message is sent once to every node that has members of the group. Messages from the same
 * sender arrive in order and without duplicates. If messages to a node are lost, the next one to
 * the same group reports how many. */
#pragma once

#include "base/span.h"
#include "gossip/core/request.h"

struct body;
struct gossip;
struct member;

void publish(struct gossip *, uint64_t request, const struct gossip_publication *);
/* Replies to the request with the number of group members on each node. */
void publish_count(struct gossip *, uint64_t request, const struct group_name *);
void publish_on_message(struct gossip *, struct member *from, struct span body);
void publish_on_end(struct gossip *, uint64_t tag, const struct body *);
