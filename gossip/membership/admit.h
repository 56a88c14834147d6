// SPDX-License-Identifier: Apache-2.0
/* admit.h - checks other members' ALIVE and LEFT statements before they change the member table */
#pragma once

#include <stdint.h>

#include "base/span.h"
#include "gossip/core/verdict.h"

struct alive;
struct gossip;
struct member;

/* Returns false if the member table has no room for a new node. */
bool admit_has_room(const struct gossip *);
/* Handles an ALIVE, which may come from any member. Verifies its signature, unless we already have
 * the same statement. Sets *out to the signer's entry in the member table, or to NULL. */
enum news_verdict admit_alive(struct gossip *, struct span statement, struct member **out);
/* Handles the entry of an unknown member that has been gone since `since_ms`. If either the sender
 * or this node has forgotten the member, or if it is outdated (outdated.h), adds it only for the
 * sake of its logs, and returns true. `flags` are those of the entry (roster.h). */
bool admit_dismissed(struct gossip *, struct span statement, const struct alive *, uint64_t flags,
                     int64_t since_ms);
/* Handles a LEFT. `since_ms` is the time at which the member left. */
enum news_verdict admit_left(struct gossip *, struct span statement, int64_t since_ms);
