// SPDX-License-Identifier: Apache-2.0
/* test_key_plan.c - finding the next step in replacing the cluster's key, whatever keys the nodes
 * have */
#include "tools/commands/key_plan.h"

#include <criterion/criterion.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Parses nodes and the fingerprints of their keys, such as "n1:ab n2:a n3:?". In this notation,
 * lower-case keys are older than upper-case ones, and "?" means that a node's keys are unknown. */
static json_t *nodes_of(const char *text)
{
    json_t *nodes = json_array();

    for (; *text != '\0'; text += strspn(text, " ")) {
        size_t len = strcspn(text, ":");
        json_t *node = json_object(), *keys = json_array();

        json_object_set_new(node, "name", json_stringn(text, len));
        for (text += len + 1; *text != ' ' && *text != '\0' && *text != '?'; text++)
            json_array_append_new(
                keys, json_pack("{s:s#, s:s}", "fingerprint", text, 1, "since",
                                *text >= 'a' ? "2026-01-01T00:00:00" : "2026-02-02T00:00:00"));
        if (*text == '?')
            text++;
        else
            json_object_set(node, "keys", keys);
        json_decref(keys);
        json_array_append_new(nodes, node);
    }
    return nodes;
}

static void next_is(const char *nodes, const char *words)
{
    json_t *all = nodes_of(nodes);
    char *next = key_plan_next(all);

    cr_assert(strstr(next, words) != NULL, "%s: %s", nodes, next);
    free(next);
    json_decref(all);
}

Test(key_plan, each_step_begins_when_the_one_before_is_done_everywhere)
{
    next_is("n1:a n2:a", "the same key");
    next_is("n1:aB n2:a n3:a", "add the new key, B, as the second line of the key file on n2, n3.");
    next_is("n1:aB n2:aB", "move the new key, B, to the first line everywhere,");
    next_is("n1:Ba n2:aB", "move the new key, B, to the first line on n2.");
    next_is("n1:Ba n2:Ba", "remove the old key on n1, n2, now");
    next_is("n1:B n2:Ba", "remove the old key on n2, now");
    next_is("n1:B n2:B", "the same key");
}

Test(key_plan, a_node_that_missed_a_step_is_led_back)
{
    next_is("n1:Ba n2:a n3:aB", "the new key, B, is in use, and these nodes lack it: n2. Copy the "
                                "key file from n1 to them.");
    next_is("n1:aB n2:", "install a key file on n2.");
}

Test(key_plan, nobody_goes_on_while_a_node_is_unknown)
{
    next_is("n1:aB n2:aB n3:?", "check n3:");
    next_is("n1:Ba n2:?", "check n2:");
    next_is("n1:aB n2:a n3:?", "as the second line of the key file on n2.");
}

Test(key_plan, what_cannot_be_told_is_not_guessed)
{
    next_is("n1:ab n2:ba", "It is unclear which key is the new one");
    next_is("n1:B n2:a", "It is unclear"); /* n1 may have been restored with a retired key */
    next_is("n1:aB n2:aB", "only if you generated B");
    next_is("n1: n2:", "the cluster is open");
    next_is("", "the cluster is open");
}

/* --- A model of rotations --- */

enum { MODEL_NODES = 3, MODEL_RUNS = 500 };

/* The key file at each stage of a rotation from the leaked key a to b. */
static const char *const stages[] = {"a", "ab", "ba", "b"};

struct model_node {
    uint32_t stage;
    uint32_t since_s[2]; /* when the node first saw a and b, or 0 */
};

/* Loads the key file, as at a start or after an edit. */
static void model_load(struct model_node *node, uint32_t now_s)
{
    for (const char *key = stages[node->stage]; *key != '\0'; key++)
        if (node->since_s[*key - 'a'] == 0)
            node->since_s[*key - 'a'] = now_s;
}

static json_t *model_keys(const struct model_node *node, const char *names)
{
    json_t *keys = json_array();

    for (; *names != '\0'; names++)
        if (node->since_s[*names - 'a'] != 0)
            json_array_append_new(keys,
                                  json_pack("{s:s#, s:o}", "fingerprint", names, 1, "since",
                                            json_sprintf("%09u", node->since_s[*names - 'a'])));
    return keys;
}

/* Returns true if the node got this key after the other one. */
static bool model_saw_arrive(const struct model_node *node, size_t key)
{
    return node->since_s[1 - key] != 0 && node->since_s[1 - key] < node->since_s[key];
}

static void model_check(const struct model_node *nodes, uint64_t seed)
{
    json_auto_t *all = json_array();
    const struct model_node *first[2] = {nodes, nodes}; /* the first to have each key */
    uint32_t least = 3;
    bool saw_rotation = false, saw_reverse = false;

    for (const struct model_node *node = nodes; node < nodes + MODEL_NODES; node++) {
        json_array_append_new(all, json_pack("{s:s, s:o, s:o}", "name", "n", "keys",
                                             model_keys(node, stages[node->stage]), "history",
                                             model_keys(node, "ab")));
        least = node->stage < least ? node->stage : least;
        for (size_t key = 0; key < 2; key++)
            if (first[key]->since_s[key] == 0 ||
                (node->since_s[key] != 0 && node->since_s[key] < first[key]->since_s[key]))
                first[key] = node;
        saw_rotation |= model_saw_arrive(node, 1);
        saw_reverse |= model_saw_arrive(node, 0);
    }
    /* With every witness gone, this is the same as a deliberate rotation from b to a. */
    if (!saw_rotation && model_saw_arrive(first[0], 0))
        return;
    char *next = key_plan_next(all);
    bool is_harmful = strstr(next, "new key, a") != NULL ||
                      (strstr(next, "Next: move") != NULL && least < 1) ||
                      (strstr(next, "Next: remove") != NULL && least < 2);
    bool is_evasive =
        model_saw_arrive(first[1], 1) && !saw_reverse && strstr(next, "unclear") != NULL;
    if (is_harmful || is_evasive)
        cr_assert_fail("seed %lu: %s", (unsigned long)seed, next);
    free(next);
}

Test(key_plan, advice_is_safe_while_nodes_join_restart_and_are_restored)
{
    for (uint64_t seed = 1; seed <= MODEL_RUNS; seed++) {
        struct model_node nodes[MODEL_NODES] = {{0, {1}}, {0, {1}}, {0, {1}}}, backups[MODEL_NODES];
        unsigned random = (unsigned)seed;

        memcpy(backups, nodes, sizeof nodes);
        for (uint32_t now_s = 2; now_s < 30; now_s++) {
            uint32_t i = (uint32_t)rand_r(&random) % MODEL_NODES;
            struct model_node *node = &nodes[i];

            switch (rand_r(&random) % 12) {
            case 0: backups[i] = *node; break;
            case 1: *node = backups[i]; break;
            case 2: node->stage = backups[i].stage; break; /* only the key file is restored */
            case 3:
                *node = (struct model_node){.stage = backups[i].stage};
                break; /* without data */
            case 4:    /* replaced by an invited machine */
                *node = (struct model_node){.stage = nodes[(i + 1) % MODEL_NODES].stage};
                break;
            case 5: break; /* a restart */
            default: node->stage += node->stage < 3;
            }
            model_load(node, now_s + 1000 * i); /* the clocks disagree */
            model_check(nodes, seed);
        }
    }
}
