// SPDX-License-Identifier: Apache-2.0
/* json_summary.h - extracts the short members of a JSON object that is too large to store
 *
 * This allows us to refuse a large message with an error that contains the message's ID and
 * type. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

/* Maximum size of the summary of a message that is too large to store. It contains names and IDs,
 * which are at most a few hundred bytes long. */
#define JSON_SUMMARY_BYTES            2048
#define JSON_SUMMARY_MEMBER_MAX_BYTES 600

/* A summary in progress. Zeroed memory is valid and empty. */
struct json_summary {
    /* Length of `kept`, and the position in it where the current member begins. */
    size_t len, member_at;
    unsigned depth;
    bool is_in_string, is_escaped;
    bool is_long; /* the current member is too long, so it is left out */
    char kept[JSON_SUMMARY_BYTES];
};

void json_summary_feed(struct json_summary *, struct span text);
/* Returns an object with the short members. The result is only valid JSON if the input was, so the
 * caller must validate it. */
struct span json_summary_end(struct json_summary *);
