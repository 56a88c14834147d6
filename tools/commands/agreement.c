// SPDX-License-Identifier: Apache-2.0
/* agreement.c - finds out whether all nodes report the same state */
#include "tools/commands/agreement.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/commands/view_samples.h"

#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Report clocks that differ by more than this. Tokens and certificates tolerate more, but logs
 * become hard to compare. */
#define CLOCKS_APART_S 1.0

static void add_difference(json_t *agreement, const json_t *node, const char *what,
                           const char *here, const char *elsewhere)
{
    json_t *row =
        json_pack("{s:O, s:O, s:s, s:s, s:s}", "node", json_object_get(node, "name"), "id",
                  json_object_get(node, "id"), "what", what, "here", here, "elsewhere", elsewhere);
    json_array_append_new(json_object_get(agreement, "differences"), row);
}

static void add_same(json_t *agreement, const char *what, const char *value)
{
    json_array_append_new(json_object_get(agreement, "same"),
                          json_pack("{s:s, s:s}", "what", what, "value", value));
}

/* --- Values that each node reports --- */

/* Returns the most common string in `values`, an array with one element per node. An element is
 * null if its node does not report the value. Returns NULL if all are null. */
static const char *most_common(const json_t *values)
{
    const char *best = NULL;
    size_t best_count = 0;
    for (size_t i = 0; i < json_array_size(values); i++) {
        size_t count = 0;
        for (size_t j = 0; json_is_string(json_array_get(values, i)) && j < json_array_size(values);
             j++)
            count += (size_t)json_equal(json_array_get(values, i), json_array_get(values, j));
        if (count > best_count) {
            best_count = count;
            best = json_string_value(json_array_get(values, i));
        }
    }
    return best;
}

/* Reports each node whose value differs from `good`, or from the most common value if `good` is
 * NULL. Returns true if no node differs. */
static bool compare(json_t *agreement, const json_t *nodes, const char *what, const json_t *values,
                    const char *good)
{
    const char *usual = good != NULL ? good : most_common(values);
    bool is_same = true;
    for (size_t i = 0; i < json_array_size(values); i++) {
        const char *value = json_string_value(json_array_get(values, i));
        if (value == NULL || strcmp(value, usual) == 0)
            continue;
        add_difference(agreement, json_array_get(nodes, i), what, value, usual);
        is_same = false;
    }
    return is_same;
}

static void compare_and_tell(json_t *agreement, const json_t *nodes, const char *what,
                             json_t *values, const char *good)
{
    const char *usual = most_common(values);
    if (compare(agreement, nodes, what, values, good) && usual != NULL)
        add_same(agreement, what, usual);
    json_decref(values);
}

/* Returns the fingerprints of a node's keys, in key file order. The order matters, because a node
 * encrypts packets with its first key. */
static json_t *keys_of(const json_t *node)
{
    const json_t *keys = json_object_get(json_object_get(node, "keys"), "keys");
    auto_free char *text = NULL;
    size_t len;
    FILE *out = memory_own(open_memstream(&text, &len));
    for (size_t i = 0; i < json_array_size(keys); i++)
        fprintf(out, "%s%s", i > 0 ? " " : "",
                json_text_in(json_array_get(keys, i), "fingerprint"));
    fclose(out);
    return !json_is_array(keys) ? json_null() : json_string(len > 0 ? text : "none");
}

static json_t *disk_of(const json_t *node)
{
    const char *storage = json_text_in(json_object_get(node, "status"), "storage");
    return storage[0] == '\0'                ? json_null()
           : strcmp(storage, "failing") == 0 ? json_string("refuses changes")
                                             : json_string("ok");
}

static json_t *release_of(const json_t *node)
{
    json_t *version = json_object_get(json_object_get(node, "status"), "version");
    if (version == NULL && strcmp(json_text_in(node, "state"), "alive") == 0)
        version = json_object_get(node, "release"); /* as it announces it to the cluster */
    return json_incref(version);
}

static json_t *converged_of(const json_t *node)
{
    const json_t *status = json_object_get(node, "status");
    const char *trouble = json_text_of(json_object_get(status, "trouble"), "name");
    if (trouble != NULL && strcmp(trouble, "alone") == 0)
        return json_string("no, no seed responds");
    const char *outdated = json_text_of(json_object_get(status, "outdated"), "name");
    if (outdated != NULL)
        return json_sprintf("no, %s is too old", outdated);
    return json_string(json_is_true(json_object_get(status, "converged")) ? "yes"
                       : json_is_true(json_object_get(status, "cut_off")) ? "no, cut off"
                                                                          : "not yet");
}

static json_t *values_of(const json_t *nodes, json_t *(*value_of)(const json_t *node))
{
    json_t *values = json_array();
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        json_t *value = value_of(json_array_get(nodes, i));
        json_array_append_new(values, value != NULL ? value : json_null());
    }
    return values;
}

/* --- Each node's view of the members --- */

/* Returns a member's state according to this node. Dead members and those that left count as
 * unknown, because each node forgets them at a different time, about a day later. */
static const char *state_at(const json_t *node, const char *id)
{
    const json_t *members = json_object_get(json_object_get(node, "members"), "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const char *state = json_text_in(member, "state");
        if (strcmp(json_text_in(member, "id"), id) == 0)
            return strcmp(state, "dead") == 0 || strcmp(state, "left") == 0 ? "gone" : state;
    }
    return "gone";
}

/* Returns the members known to any node, as {id: name}. */
static json_t *everybody(const json_t *nodes)
{
    json_t *names = json_object();
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *members =
            json_object_get(json_object_get(json_array_get(nodes, i), "members"), "members");
        for (size_t j = 0; j < json_array_size(members); j++) {
            const json_t *member = json_array_get(members, j);
            json_object_set_new(names, json_text_in(member, "id"),
                                json_string(json_text_in(member, "name")));
        }
    }
    return names;
}

static void compare_members(json_t *agreement, const json_t *nodes)
{
    json_t *names = everybody(nodes), *name;
    const char *id;
    char value[64];
    size_t alive = 0;
    bool is_same = true;
    json_object_foreach(names, id, name) {
        json_auto_t *states = json_array();
        for (size_t i = 0; i < json_array_size(nodes); i++)
            json_array_append_new(states, json_string(state_at(json_array_get(nodes, i), id)));
        auto_free char *what = memory_format("node %s", json_string_value(name));
        is_same = compare(agreement, nodes, what, states, NULL) && is_same;
        alive += strcmp(most_common(states), "alive") == 0;
    }
    snprintf(value, sizeof value, "%zu alive", alive);
    if (is_same)
        add_same(agreement, "members", value);
    json_decref(names);
}

/* --- Each node's view of the peers --- */

static long long peer_count(const json_t *rounds, const char *id)
{
    return json_integer_value(json_object_get(view_samples_latest(rounds, id), "peers"));
}

static const char *name_of(const json_t *nodes, const char *id)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(json_text_in(json_array_get(nodes, i), "id"), id) == 0)
            return json_text_in(json_array_get(nodes, i), "name");
    return NULL;
}

static void compare_peers(json_t *agreement, const json_t *nodes, const json_t *rounds)
{
    const char *reference = view_samples_reference(rounds);
    const char *reference_name = reference != NULL ? name_of(nodes, reference) : NULL;
    bool is_same = true, is_changing = false;
    char here[64], expected[160];
    if (reference_name == NULL)
        return;
    long long expected_count = peer_count(rounds, reference);
    snprintf(expected, sizeof expected, "%lld, as on %s", expected_count, reference_name);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        enum view_verdict verdict = view_samples_judge(rounds, reference, json_text_in(node, "id"));
        long long count = peer_count(rounds, json_text_in(node, "id"));
        is_changing = is_changing || verdict == VIEW_CHANGING;
        if (verdict != VIEW_DIFFERENT && verdict != VIEW_BEHIND)
            continue;
        snprintf(here, sizeof here, "%lld%s", count,
                 verdict == VIEW_BEHIND    ? ", lacks changes"
                 : count == expected_count ? ", with other records"
                                           : "");
        add_difference(agreement, node, "peers", here, expected);
        is_same = false;
    }
    snprintf(here, sizeof here, is_changing ? "about %lld (changing)" : "%lld", expected_count);
    if (is_same)
        add_same(agreement, "peers", here);
}

/* --- Clocks --- */

static int by_size(const void *a, const void *b)
{
    double left = *(const double *)a, right = *(const double *)b;
    return (left > right) - (left < right);
}

static const char *ahead_text(double seconds, char text[64])
{
    snprintf(text, 64, "%.1f s %s", fabs(seconds), seconds > 0 ? "ahead" : "behind");
    return text;
}

/* Compares each clock with the median, because this machine's own clock may be wrong. */
static void compare_clocks(json_t *agreement, const json_t *nodes)
{
    size_t count = 0, apart = 0;
    double *ahead = calloc(json_array_size(nodes) + 1, sizeof *ahead), most = 0;
    char text[64];
    if (ahead == NULL)
        abort();
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *told = json_object_get(json_array_get(nodes, i), "ahead_s");
        if (json_is_number(told))
            ahead[count++] = json_number_value(told);
    }
    qsort(ahead, count, sizeof *ahead, by_size);
    double middle = count > 0 ? ahead[count / 2] : 0;
    free(ahead);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *told = json_object_get(json_array_get(nodes, i), "ahead_s");
        double off = json_is_number(told) ? json_number_value(told) - middle : 0;
        most = fabs(off) > most ? fabs(off) : most;
        if (fabs(off) <= CLOCKS_APART_S)
            continue;
        add_difference(agreement, json_array_get(nodes, i), "clock", ahead_text(off, text), "");
        apart++;
    }
    snprintf(text, sizeof text, "within %.0f ms", ceil(most * 1000));
    /* One clock alone says nothing about those of the nodes that did not answer. */
    bool is_alone = count == 1 && json_array_size(json_object_get(agreement, "differences")) > 0;
    if (count > 0 && apart == 0 && !is_alone)
        add_same(agreement, "clocks", text);
    json_object_set_new(agreement, "clock_here_ahead_s", json_real(-middle));
}

/* --- Comparing everything --- */

/* Reports each node that did not answer, with its state in the member list. Returns the nodes that
 * did answer. */
static json_t *answering(json_t *agreement, const json_t *nodes)
{
    json_t *left = json_array();
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        json_t *node = json_array_get(nodes, i);
        const char *problem = json_text_of(node, "problem");
        const char *what = json_object_get(node, "denied") != NULL ? "access denied" : "no answer";
        if (problem != NULL)
            add_difference(agreement, node, what, problem, json_text_in(node, "state"));
        else
            json_array_append(left, node);
    }
    return left;
}

json_t *agreement_of(const json_t *nodes, const json_t *rounds)
{
    json_t *agreement =
        json_pack("{s:b, s:i, s:[], s:[]}", "agree", 0, "answers", 0, "same", "differences");
    json_auto_t *heard = answering(agreement, nodes);
    if (json_array_size(heard) > 0) {
        compare_members(agreement, heard);
        compare_peers(agreement, heard, rounds);
        compare_and_tell(agreement, heard, "converged", values_of(heard, converged_of), "yes");
        compare_and_tell(agreement, nodes, "release", values_of(nodes, release_of), NULL);
        compare_and_tell(agreement, heard, "keys", values_of(heard, keys_of), NULL);
        compare_and_tell(agreement, heard, "disk", values_of(heard, disk_of), "ok");
        compare_clocks(agreement, heard);
    }
    json_object_set_new(agreement, "answers", json_integer((json_int_t)json_array_size(heard)));
    size_t differences = json_array_size(json_object_get(agreement, "differences"));
    json_object_set_new(agreement, "agree", json_boolean(differences == 0));
    return agreement;
}
