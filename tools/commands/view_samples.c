// SPDX-License-Identifier: Apache-2.0
/* view_samples.c - decides from repeated samples whether nodes list the same peers */
#include "tools/commands/view_samples.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "tools/client/json_text.h"

#define HALF_DIGITS ((size_t)16) /* a digest is two 64-bit halves in hexadecimal */

struct digest {
    uint64_t high, low;
};

static json_int_t integer_in(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static const json_t *status_in(const json_t *round, const char *id)
{
    return json_object_get(json_object_get(round, "statuses"), id);
}

void view_samples_add(json_t *rounds, const json_t *nodes, int64_t began_ms, int64_t ended_ms)
{
    json_t *statuses = json_object();
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        json_t *status = json_object_get(node, "status");
        if (json_object_get(node, "problem") == NULL &&
            strlen(json_text_in(status, "view")) == 2 * HALF_DIGITS)
            json_object_set(statuses, json_text_in(node, "id"), status);
    }
    json_array_append_new(rounds,
                          json_pack("{s:I, s:I, s:o}", "began_ms", (json_int_t)began_ms, "ended_ms",
                                    (json_int_t)ended_ms, "statuses", statuses));
}

const json_t *view_samples_latest(const json_t *rounds, const char *id)
{
    const json_t *status = NULL;
    for (size_t i = json_array_size(rounds); status == NULL && i-- > 0;)
        status = status_in(json_array_get(rounds, i), id);
    return status;
}

/* --- Choosing the reference --- */

static uint64_t changes_applied(const json_t *status)
{
    const json_t *logs = json_object_get(status, "homes");
    uint64_t sum = 0;
    for (size_t i = 0; i < json_array_size(logs); i++)
        sum += (uint64_t)integer_in(json_array_get(logs, i), "version");
    return sum;
}

/* Returns a node with the round's most common digest, and sets `size` to how many have it. */
static const char *largest_group(const json_t *round, json_int_t *size)
{
    json_t *statuses = json_object_get(round, "statuses"), *status;
    json_auto_t *counts = json_object();
    const char *id, *best = NULL;
    json_int_t best_count = 0;
    uint64_t best_changes = 0;
    json_object_foreach(statuses, id, status) {
        const char *view = json_text_in(status, "view");
        json_object_set_new(counts, view, json_integer(integer_in(counts, view) + 1));
    }
    json_object_foreach(statuses, id, status) {
        json_int_t count = integer_in(counts, json_text_in(status, "view"));
        uint64_t changes = changes_applied(status);
        if (count > best_count || (count == best_count && changes > best_changes)) {
            best = id;
            best_count = count;
            best_changes = changes;
        }
    }
    *size = best_count;
    return best;
}

/* Changes in flight can hide the majority in any one round. */
const char *view_samples_reference(const json_t *rounds)
{
    const char *best = NULL;
    json_int_t best_size = 0, size;
    for (size_t i = 0; i < json_array_size(rounds); i++) {
        const char *id = largest_group(json_array_get(rounds, i), &size);
        if (size > best_size) {
            best = id;
            best_size = size;
        }
    }
    return best;
}

/* --- Comparing a node with the reference --- */

static struct digest digest_of(const json_t *status)
{
    const char *text = json_text_in(status, "view");
    char high[HALF_DIGITS + 1] = "";
    memcpy(high, text, HALF_DIGITS);
    return (struct digest){strtoull(high, NULL, 16), strtoull(text + HALF_DIGITS, NULL, 16)};
}

/* Subtracts the two nodes' digests, modulo 2^128. Returns false if the round lacks one of them. */
static bool digest_gap(const json_t *round, const char *reference, const char *id,
                       struct digest *gap)
{
    if (status_in(round, reference) == NULL || status_in(round, id) == NULL)
        return false;
    struct digest a = digest_of(status_in(round, reference)), b = digest_of(status_in(round, id));
    *gap = (struct digest){a.high - b.high - (a.low < b.low), a.low - b.low};
    return true;
}

static bool is_long_after(const json_t *later, const json_t *earlier)
{
    return integer_in(later, "began_ms") - integer_in(earlier, "ended_ms") >= VIEW_LASTING_MS;
}

static bool has_lasting_gap(const json_t *rounds, const char *reference, const char *id)
{
    struct digest before, after;
    for (size_t i = 0; i < json_array_size(rounds); i++) {
        const json_t *earlier = json_array_get(rounds, i);
        if (!digest_gap(earlier, reference, id, &before))
            continue;
        for (size_t j = i + 1; j < json_array_size(rounds); j++) {
            const json_t *later = json_array_get(rounds, j);
            if (is_long_after(later, earlier) && digest_gap(later, reference, id, &after) &&
                before.high == after.high && before.low == after.low)
                return true;
        }
    }
    return false;
}

/* Returns a node's copy of the same log as `wanted`, or NULL. */
static const json_t *log_find(const json_t *status, const json_t *wanted)
{
    const json_t *logs = json_object_get(status, "homes");
    for (size_t i = 0; i < json_array_size(logs); i++) {
        const json_t *log = json_array_get(logs, i);
        if (integer_in(log, "epoch") == integer_in(wanted, "epoch") &&
            strcmp(json_text_in(log, "id"), json_text_in(wanted, "id")) == 0)
            return log;
    }
    return NULL;
}

/* Ignores logs from which neither node lists a peer, because nodes drop such logs at different
 * times, and need not complete them. */
static bool is_behind(const json_t *rounds, const char *reference, const char *id)
{
    const json_t *first = json_array_get(rounds, 0);
    const json_t *last = json_array_get(rounds, json_array_size(rounds) - 1);
    const json_t *logs = json_object_get(status_in(first, reference), "homes");
    if (!is_long_after(last, first) || status_in(last, id) == NULL)
        return false;
    for (size_t i = 0; i < json_array_size(logs); i++) {
        const json_t *had = json_array_get(logs, i);
        const json_t *here = log_find(status_in(last, id), had);
        const json_t *there = log_find(status_in(last, reference), had);
        if (integer_in(here, "version") < integer_in(had, "version") &&
            (integer_in(here, "peers") > 0 || integer_in(there, "peers") > 0))
            return true;
    }
    return false;
}

enum view_verdict view_samples_judge(const json_t *rounds, const char *reference, const char *id)
{
    struct digest gap;
    if (reference == NULL || status_in(json_array_get(rounds, 0), id) == NULL)
        return VIEW_UNKNOWN;
    for (size_t i = 0; i < json_array_size(rounds); i++)
        if (digest_gap(json_array_get(rounds, i), reference, id, &gap) && gap.high == 0 &&
            gap.low == 0)
            return VIEW_EQUAL;
    return has_lasting_gap(rounds, reference, id) ? VIEW_DIFFERENT
           : is_behind(rounds, reference, id)     ? VIEW_BEHIND
                                                  : VIEW_CHANGING;
}
