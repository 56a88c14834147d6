// SPDX-License-Identifier: Apache-2.0
/* test_view_samples.c - lasting differences between nodes' peers, and changes in flight */
#include "tools/commands/view_samples.h"

#include <criterion/criterion.h>
#include <inttypes.h>

static json_t *rounds;

static void begin(void)
{
    rounds = json_array();
}

static void end(void)
{
    json_decref(rounds);
}

TestSuite(view_samples, .init = begin, .fini = end);

/* What a node reports: its digest, and the version and the listed peers of the only log. */
struct sample {
    uint64_t high, low;
    int version, peers;
};

static json_t *node_of(const char *id, struct sample sample)
{
    return json_pack("{s:s, s:{s:o, s:[{s:s, s:i, s:i, s:i}]}}", "id", id, "status", "view",
                     json_sprintf("%016" PRIx64 "%016" PRIx64, sample.high, sample.low), "homes",
                     "id", "home", "epoch", 1, "version", sample.version, "peers", sample.peers);
}

static void add(int64_t time_ms, struct sample a, struct sample b)
{
    json_auto_t *nodes = json_pack("[o, o]", node_of("a", a), node_of("b", b));
    view_samples_add(rounds, nodes, time_ms, time_ms);
}

static enum view_verdict verdict(void)
{
    return view_samples_judge(rounds, "a", "b");
}

Test(view_samples, one_equal_round_is_enough)
{
    add(0, (struct sample){.low = 1}, (struct sample){.low = 2});
    add(100, (struct sample){.low = 7}, (struct sample){.low = 7});
    add(3000, (struct sample){.low = 1}, (struct sample){.low = 2});
    cr_assert_eq(verdict(), VIEW_EQUAL);
}

Test(view_samples, difference_counts_only_once_it_has_lasted)
{
    add(0, (struct sample){.high = 1}, (struct sample){.high = 2});
    add(VIEW_LASTING_MS - 1, (struct sample){.high = 1}, (struct sample){.high = 2});
    cr_assert_eq(verdict(), VIEW_CHANGING);
    add(VIEW_LASTING_MS, (struct sample){.high = 1}, (struct sample){.high = 2});
    cr_assert_eq(verdict(), VIEW_DIFFERENT);
}

Test(view_samples, difference_is_found_among_other_changes_and_across_a_carry)
{
    add(0, (struct sample){.low = 15}, (struct sample){.low = 10});
    add(1000, (struct sample){.low = 99}, (struct sample){.low = 42});
    add(3000, (struct sample){.high = 8, .low = 4}, (struct sample){.high = 7, .low = UINT64_MAX});
    cr_assert_eq(verdict(), VIEW_DIFFERENT);
}

Test(view_samples, busy_node_that_keeps_up_is_not_reported)
{
    add(0, (struct sample){0, 10, 100, 1}, (struct sample){0, 20, 90, 1});
    add(3000, (struct sample){0, 30, 900, 1}, (struct sample){0, 70, 890, 1});
    cr_assert_eq(verdict(), VIEW_CHANGING);
}

Test(view_samples, busy_node_that_lacks_old_changes_is_behind)
{
    add(0, (struct sample){0, 10, 100, 1}, (struct sample){0, 20, 90, 1});
    add(3000, (struct sample){0, 30, 900, 1}, (struct sample){0, 70, 99, 1});
    cr_assert_eq(verdict(), VIEW_BEHIND);
}

Test(view_samples, incomplete_log_without_listed_peers_is_ignored)
{
    add(0, (struct sample){0, 10, 100, 0}, (struct sample){0, 20, 90, 0});
    add(3000, (struct sample){0, 30, 100, 0}, (struct sample){0, 70, 90, 0});
    cr_assert_eq(verdict(), VIEW_CHANGING);
}

Test(view_samples, reference_is_the_majority_or_else_the_most_advanced_node)
{
    const struct sample old = {.low = 1, .version = 1}, recent = {.low = 2, .version = 2};
    add(0, old, recent);
    cr_assert_str_eq(view_samples_reference(rounds), "b");
    json_array_clear(rounds);
    json_auto_t *nodes =
        json_pack("[o, o, o]", node_of("a", recent), node_of("b", old), node_of("c", old));
    view_samples_add(rounds, nodes, 0, 0);
    cr_assert_str_eq(view_samples_reference(rounds), "b");
}

Test(view_samples, majority_of_a_later_round_becomes_the_reference)
{
    const struct sample odd = {.low = 9, .version = 9}, usual = {.low = 3, .version = 3};
    json_auto_t *in_flight =
        json_pack("[o, o, o]", node_of("a", odd), node_of("b", (struct sample){.low = 1}),
                  node_of("c", (struct sample){.low = 2}));
    json_auto_t *settled =
        json_pack("[o, o, o]", node_of("a", odd), node_of("b", usual), node_of("c", usual));
    view_samples_add(rounds, in_flight, 0, 0);
    cr_assert_str_eq(view_samples_reference(rounds), "a");
    view_samples_add(rounds, settled, 100, 100);
    cr_assert_str_eq(view_samples_reference(rounds), "b");
    view_samples_add(rounds, in_flight, 200, 200);
    cr_assert_str_eq(view_samples_reference(rounds), "b");
}

Test(view_samples, node_without_a_valid_digest_is_not_judged)
{
    json_auto_t *nodes = json_pack("[{s:s, s:{s:s}}]", "id", "b", "status", "view", "short");
    view_samples_add(rounds, nodes, 0, 0);
    cr_assert_null(view_samples_reference(rounds));
    cr_assert_eq(verdict(), VIEW_UNKNOWN);
}
