// SPDX-License-Identifier: Apache-2.0
/* repeat.h - skips a write that changes nothing, but only if the other nodes agree
 *
 * Some clients repeat a registration or a report as their heartbeat. Writing each one would cost
 * all nodes a signature check, but this node's copy may match only because it is stale. So such a
 * request takes its stamp like any write, and this node asks the members whether they have the same
 * state of the peer. If one of them has not, or does not respond, the write is made after all. */
#pragma once

#include <stdbool.h>

#include "gossip/core/request.h"

struct gossip;
struct member;
struct timer;
struct wire_message;

/* Takes the reply to a registration that equals the reply's record. `restamped` is the record to
 * sign if the write is needed. */
void repeat_registration(struct gossip *, const struct record *restamped, struct gossip_reply);
/* Takes the command and returns true if it is a permitted report that changes nothing here. */
bool repeat_report(struct gossip *, const struct gossip_command *);
void repeat_on_request(struct gossip *, struct member *from, const struct wire_message *);
void repeat_on_response(struct gossip *, struct member *from, const struct wire_message *);
void repeat_on_timer(struct gossip *, struct timer *);
void repeat_free(struct gossip *);
