// SPDX-License-Identifier: Apache-2.0
/* admit.h - checks other members' ALIVE and LEFT statements before they change the member table */
#pragma once

#include <stdint.h>

#include "base/span.h"
#include "gossip/core/verdict.h"

struct gossip;
struct member;

/* Handles an ALIVE, which may come from any member. Verifies its signature, unless we already have
 * the same statement. Sets *out to the signer's entry in the member table, or to NULL. */
enum news_verdict admit_alive(struct gossip *, struct span statement, struct member **out);
/* Handles a LEFT. `since_ms` is the time at which the member left. */
enum news_verdict admit_left(struct gossip *, struct span statement, int64_t since_ms);
