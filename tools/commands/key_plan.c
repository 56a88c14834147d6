// SPDX-License-Identifier: Apache-2.0
/* key_plan.c - determines the next step of a key rotation from the keys that each node reports */
#include "tools/commands/key_plan.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- The keys of one node --- */

/* Returns the key's position in the node's key file, counted from 0, or -1 if it is not there. */
static int line_of(const json_t *node, const char *key)
{
    const json_t *keys = json_object_get(node, "keys");
    for (size_t i = 0; i < json_array_size(keys); i++)
        if (strcmp(json_text_in(json_array_get(keys, i), "fingerprint"), key) == 0)
            return (int)i;
    return -1;
}

static bool is_unknown(const json_t *node, const char *key)
{
    (void)key;
    return !json_is_array(json_object_get(node, "keys"));
}

static bool is_unknown_but_alive(const json_t *node, const char *key)
{
    return is_unknown(node, key) && strcmp(json_text_in(node, "state"), "alive") == 0;
}

static bool is_open(const json_t *node, const char *key)
{
    return !is_unknown(node, key) && json_array_size(json_object_get(node, "keys")) == 0;
}

static bool lacks(const json_t *node, const char *key)
{
    return !is_unknown(node, key) && line_of(node, key) < 0;
}

static bool has_first(const json_t *node, const char *key)
{
    return line_of(node, key) == 0;
}

static bool has_later(const json_t *node, const char *key)
{
    return line_of(node, key) > 0;
}

static bool has_others(const json_t *node, const char *key)
{
    return json_array_size(json_object_get(node, "keys")) > (line_of(node, key) >= 0 ? 1 : 0);
}

/* Returns the names of all nodes for which `holds` returns true, or NULL if there are none. The
 * caller frees the text. */
static char *names_of(const json_t *nodes, bool (*holds)(const json_t *node, const char *key),
                      const char *key)
{
    char *names = NULL;
    size_t index, len;
    json_t *node;
    FILE *out = memory_own(open_memstream(&names, &len));
    json_array_foreach(nodes, index, node) {
        bool is_new = holds(node, key);
        for (size_t i = 0; i < index && is_new; i++)
            is_new = !holds(json_array_get(nodes, i), key) ||
                     strcmp(json_text_in(json_array_get(nodes, i), "name"),
                            json_text_in(node, "name")) != 0;
        if (is_new)
            fprintf(out, "%s%s", ftell(out) > 0 ? ", " : "", json_text_in(node, "name"));
    }
    fclose(out);
    if (len > 0)
        return names;
    free(names);
    return NULL;
}

/* --- The newest key --- */

/* Returns when the node first saw this key, or NULL. Older releases report no history. */
static const char *first_seen(const json_t *node, const char *key)
{
    const json_t *history = json_object_get(node, "history"), *entry;
    size_t i;
    if (history == NULL)
        history = json_object_get(node, "keys");
    json_array_foreach(history, i, entry)
        if (strcmp(json_text_in(entry, "fingerprint"), key) == 0)
            return json_text_of(entry, "since");
    return NULL;
}

/* A key is newer than another if the first node to get it already had the other, and no node got
 * them in the opposite order. A late time alone proves nothing, because a new or restored node
 * dates all keys to its own start, and may bring a retired key along. */
static bool is_newer_key(const json_t *nodes, const char *key, const char *other)
{
    bool has_witness = false;
    const char *earliest = NULL;
    const json_t *node;
    size_t i;
    json_array_foreach(nodes, i, node) {
        const char *since = first_seen(node, key), *other_since = first_seen(node, other);
        int order = since != NULL && other_since != NULL ? strcmp(since, other_since) : 0;
        if (order < 0)
            return false;
        int lateness = since == NULL ? 1 : earliest == NULL ? -1 : strcmp(since, earliest);
        if (lateness < 0 || (lateness == 0 && order > 0)) {
            earliest = since;
            has_witness = order > 0;
        }
    }
    return has_witness;
}

/* Returns the number of different keys. Sets *newest to the one that is newer than all others, or
 * to NULL. */
static size_t keys_count(const json_t *nodes, const char **newest)
{
    json_auto_t *all = json_object();
    const char *name, *other;
    size_t index, line;
    json_t *node, *key, *unused;
    json_array_foreach(nodes, index, node)
        json_array_foreach(json_object_get(node, "keys"), line, key)
            json_object_set(all, json_text_in(key, "fingerprint"), key);
    *newest = NULL;
    json_object_foreach(all, name, key) {
        size_t older_count = 0;
        json_object_foreach(all, other, unused)
            older_count += is_newer_key(nodes, name, other);
        if (older_count + 1 == json_object_size(all))
            *newest = json_text_in(key, "fingerprint");
    }
    return json_object_size(all);
}

const char *key_plan_newest(const json_t *nodes)
{
    const char *newest;
    return keys_count(nodes, &newest) > 1 ? newest : NULL;
}

/* --- The next step --- */

/* Writes the next step of the key rotation: the first one that is not complete on all nodes. */
static void say_step(FILE *out, const json_t *nodes, const char *new)
{
    auto_free char *first = names_of(nodes, has_first, new),
                   *later = names_of(nodes, has_later, new);
    auto_free char *without = names_of(nodes, lacks, new), *old = names_of(nodes, has_others, new);
    if (without != NULL && first == NULL)
        fprintf(out, "Next: add the new key, %s, as the second line of the key file on %s.", new,
                without);
    else if (without != NULL)
        fprintf(out,
                "Next: the new key, %s, is in use, and these nodes lack it: %s. Copy the key file "
                "from %.*s to them. To remove a node that is no longer yours, use `aurora forget`.",
                new, without, (int)strcspn(first, ","), first);
    else if (later != NULL && first == NULL)
        fprintf(out,
                "Next: move the new key, %s, to the first line everywhere, now that every node "
                "has both keys.",
                new);
    else if (later != NULL)
        fprintf(out, "Next: move the new key, %s, to the first line on %s.", new, later);
    else if (old != NULL)
        fprintf(out,
                "Next: remove the old key on %s, now that every node uses the new key, %s. Check "
                "`aurora token list` first: tokens not marked \"good\" will stop working once you "
                "remove the old key.",
                old, new);
    if (first == NULL)
        fprintf(out,
                " Do this only if you generated %s for this rotation: until a key is in use, the "
                "nodes cannot tell a new one from a retired one that was put back.",
                new);
}

/* Writes `before`, the names of all nodes for which `holds` returns true, and `behind`. If there
 * are no such nodes, writes nothing and returns false. */
static bool say_of(FILE *out, const json_t *nodes, bool (*holds)(const json_t *, const char *),
                   const char *before, const char *behind)
{
    auto_free char *names = names_of(nodes, holds, "");
    bool is_said = names != NULL;
    if (is_said)
        fprintf(out, "%s%s%s", before, names, behind);
    return is_said;
}

char *key_plan_next(const json_t *nodes)
{
    char *text = NULL;
    size_t len;
    const char *new;
    FILE *out = memory_own(open_memstream(&text, &len));
    size_t count = keys_count(nodes, &new);
    auto_free char *without = new != NULL ? names_of(nodes, lacks, new) : NULL;
    if (count == 0)
        fprintf(out, "No node has a key: the cluster is open to anyone who can reach it.");
    else if (say_of(out, nodes, is_open, "Next: install a key file on ", ".") ||
             /* While some nodes' keys are unknown, only adding the new key is safe. */
             (without == NULL &&
              say_of(out, nodes, is_unknown_but_alive, "Next: upgrade ",
                     ", or run this command there. These nodes are running, but their keys could "
                     "not be queried from here.")) ||
             (without == NULL && say_of(out, nodes, is_unknown, "Next: check ",
                                        ": the keys there are unknown. To remove a node that is "
                                        "gone for good, use `aurora forget`.")))
        ;
    else if (count == 1)
        fprintf(out, "Every node has the same key. To rotate it, generate a key with `aurora key "
                     "new`, and add it as the second line of the key file on every node.");
    else if (new == NULL)
        fprintf(
            out,
            "It is unclear which key is the new one, because the nodes loaded them at the same "
            "time or in different orders. Next: make sure that every node has the key that you "
            "want to keep, then move it to the first line everywhere, and then remove the others.");
    else
        say_step(out, nodes, new);
    fclose(out);
    return text;
}
