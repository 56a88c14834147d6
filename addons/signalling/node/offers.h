// SPDX-License-Identifier: Apache-2.0
/* offers.h - a parsed message with WebRTC offers */
#pragma once

#include "addons/signalling/node/limits.h"
#include "base/json_object.h"
#include "node/registry/api/limits.h"

struct offer {
    struct span text; /* the whole JSON object */
    struct span offer, offer_id;
};

struct offers {
    struct json_object message;
    struct offer list[SIGNAL_OFFERS_MAX];
    size_t count, next; /* `next`: the first offer that has found no member yet */
};

/* Parses a message. Skips elements of "offers" that have no offer. Returns false if the message is
 * not a JSON object. */
bool offers_read(struct offers *, struct span message);
/* Returns a member of the message, or an empty span if it is missing. */
struct span offers_value(const struct offers *, const char *name);
/* Returns a member of the message as a number, or 0. */
uint64_t offers_number(const struct offers *, const char *name);
