// SPDX-License-Identifier: Apache-2.0
/* test_manifest.c - a manifest: one signature by a home node that covers many ranges of records,
 * and what it proves */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "gossip/records/manifest.h"
#include "tests/gossip/stage.h"
#include "tests/scenario/scene.h"

static struct cast *stage;

#define BULK_VERSION 10000 /* enough missing versions to start a bulk pull */
#define HOME         0     /* actor that owns and serves the pulled log */
#define OTHER        1

static void begin(void)
{
    stage = stage_new(true);
    stage_announce(stage, HOME, HOME, BULK_VERSION);
    cast_run(stage, GAP_ANNOUNCED_MS + 1);
    cr_assert_eq(stage->core->puller->pull_count, 1U);
}

static void end(void)
{
    cast_end();
    scene_end();
}

TestSuite(manifest, .init = begin, .fini = end);

static uint64_t request_of(void)
{
    return stage->core->puller->pulls[0]->request;
}

static void send_hashes(size_t signer, const struct hash *hashes, size_t count)
{
    uint8_t signature[SIGN_BYTES];
    sign_make(&stage->actors[signer].pair, &stage->scope, SIGN_RANGES, hashes,
              count * sizeof *hashes, signature);
    struct wire_message message = {.type = WIRE_MANIFEST,
                                   .manifest = {request_of(),
                                                span_of(hashes, count * sizeof *hashes),
                                                span_of(signature, sizeof signature)}};
    cast_say(stage, HOME, &message);
}

/* Sends a manifest for these lists from the home node, signed by actor `signer`. */
static void send_manifest(size_t signer, const struct stage_list *lists, size_t count)
{
    struct hash hashes[MANIFEST_RANGES];
    for (size_t i = 0; i < count; i++)
        hash_of("range", lists[i].writer.data, lists[i].writer.len, &hashes[i]);
    send_hashes(signer, hashes, count);
}

static void send_range(uint64_t v0, uint64_t v1, const struct stage_list *list)
{
    struct wire_batch batch = stage_batch(stage, HOME, v0, v1, BULK_VERSION, list);
    stage_range(stage, HOME, request_of(), false, false, &batch);
    cast_drain(stage);
}

static uint64_t verified(void)
{
    return stage->core->stats.signatures_verified;
}

/* --- The pulling node --- */

Test(manifest, one_signature_covers_many_records)
{
    struct stage_list lists[2];
    stage_list_records(stage, &lists[0], HOME, 0, 3);
    stage_list_records(stage, &lists[1], HOME, 3, 6);
    uint64_t before = verified();
    send_manifest(HOME, lists, 2);
    send_range(0, 3, &lists[0]);
    send_range(3, 6, &lists[1]);
    cr_assert(cast_sees(stage, "p1") && cast_sees(stage, "p6"));
    cr_assert_eq(verified(), before + 1);
}

/* Sends a manifest that contains only a link to the manifest for `list`. */
static void send_link(size_t signer, const char *domain, const struct stage_list *list)
{
    struct hash range, link;
    hash_of("range", list->writer.data, list->writer.len, &range);
    hash_of(domain, &range, sizeof range, &link);
    send_hashes(signer, &link, 1);
}

Test(manifest, linked_manifest_needs_no_verification)
{
    struct stage_list list;
    stage_list_records(stage, &list, HOME, 0, 3);
    send_link(HOME, "manifest", &list);
    uint64_t before = verified();
    send_manifest(HOME, &list, 1);
    send_range(0, 3, &list);
    cr_assert(cast_sees(stage, "p3"));
    cr_assert_eq(verified(), before);
}

Test(manifest, link_counts_only_if_the_home_node_signed_it_as_a_link)
{
    struct stage_list list;
    stage_list_records(stage, &list, HOME, 0, 3);
    send_link(OTHER, "manifest", &list);
    send_link(HOME, "range", &list);
    uint64_t before = verified();
    send_manifest(OTHER, &list, 1);
    send_range(0, 3, &list);
    cr_assert_eq(verified(), before + 1 + 3, "the forged manifest, and each record");
}

Test(manifest, ranges_that_may_contain_a_self_certifying_peer_are_recognised)
{
    static const char with_key[] = "x:y ed25519:00", without[] = "ed25519 x:y d25519:";
    cr_assert(statement_may_name_key(span_of_text(with_key)));
    cr_assert(statement_may_name_key(span_of_text("ed25519:")));
    cr_assert_not(statement_may_name_key(span_of_text(without)));
    cr_assert_not(statement_may_name_key(span_of_text(":")));
}

Test(manifest, pull_stays_with_the_home_node_after_several_timeouts)
{
    struct stage_list list;
    stage_list_records(stage, &list, HOME, 0, 5);
    send_manifest(HOME, &list, 1);
    cast_forget(stage);
    for (int ms = 0; ms < 60000 && cast_count(stage, WIRE_PULL) < 5; ms += 10)
        cast_run(stage, 10);
    cr_assert_eq(cast_count(stage, WIRE_PULL), 5);
    cr_assert_eq(cast_heard_count(stage, HOME, WIRE_PULL), 4, "and then it tries another member");
    cr_assert_gt(cast_message(stage, HOME, WIRE_PULL, 3).pull.window_bytes, SMALL_WINDOW_BYTES);
}

Test(manifest, each_signature_is_verified_later)
{
    struct stage_list list;
    stage_list_records(stage, &list, HOME, 0, 5);
    send_manifest(HOME, &list, 1);
    send_range(0, 5, &list);
    uint64_t before = verified();
    cast_run(stage, 1000);
    cr_assert_eq(verified(), before + 5);
    cr_assert(cast_sees(stage, "p1") && cast_sees(stage, "p5"));
}

Test(manifest, what_waited_for_a_hole_is_verified_later_too)
{
    struct stage_list lists[2];
    stage_list_records(stage, &lists[0], HOME, 0, 2);
    stage_list_records(stage, &lists[1], HOME, 2, 5);
    send_manifest(HOME, &lists[1], 1);
    send_range(2, 5, &lists[1]);
    cast_run(stage, 20);
    cr_assert_not(cast_sees(stage, "p5"));
    uint64_t before = verified();
    send_range(0, 2, &lists[0]);
    cr_assert(cast_sees(stage, "p5"));
    cr_assert_eq(verified(), before + 2, "those that no manifest covers, at once");
    cast_run(stage, 1000);
    cr_assert_geq(verified(), before + 5);
}

/* Lists the deletion of "a", which the node has restored from its disk. */
static void list_saved_deletion(struct stage_list *list)
{
    struct blob *saved = stage_deletion(stage, HOME, "a", 1);
    cr_assert(
        gossip_restore_deletion(stage->core, blob_span(saved), stage->core->now.wall_ms + 60000));
    stage_list_begin(list);
    stage_list_add(list, saved);
}

Test(manifest, saved_deletion_covers_only_itself)
{
    struct stage_list list;
    list_saved_deletion(&list);
    stage_list_add(&list, stage_deletion(stage, HOME, "b", 2));
    uint64_t before = verified();
    send_range(0, 2, &list);
    cr_assert_eq(stage_log(stage, HOME)->applied, 2U);
    cr_assert_eq(verified(), before + 1);
}

Test(manifest, saved_deletion_does_not_cover_one_with_another_signature)
{
    struct stage_list list;
    list_saved_deletion(&list);
    list.bytes[SIGN_BYTES / 2] ^= 1;
    send_range(0, 1, &list);
    cr_assert_eq(stage_log(stage, HOME)->applied, 0U);
    cr_assert_eq(stage->core->stats.drops[DROP_BAD_SIGNATURE], 1U);
}

Test(manifest, of_somebody_else_covers_nothing)
{
    struct stage_list list;
    stage_list_records(stage, &list, HOME, 0, 3);
    send_manifest(1, &list, 1);
    cr_assert_eq(stage->core->stats.drops[DROP_BAD_SIGNATURE], 1U);
    uint64_t before = verified();
    send_range(0, 3, &list);
    cr_assert(cast_sees(stage, "p3"));
    cr_assert_eq(verified(), before + 3, "each by its own signature");
}

Test(manifest, does_not_cover_what_was_changed_on_the_way)
{
    struct stage_list list, changed;
    stage_list_records(stage, &list, HOME, 0, 1);
    stage_list_begin(&changed);
    stage_list_add(&changed, cast_forged(stage_record(stage, HOME, "p1", 1)));
    send_manifest(HOME, &list, 1);
    send_range(0, 1, &changed);
    cr_assert_not(cast_sees(stage, "p1"));
    cr_assert_eq(stage->core->stats.drops[DROP_BAD_SIGNATURE], 1U);
}

/* Each record's own signature is still checked later. Otherwise a home node could send us different
 * records than it sends everybody else, under the same root. */
Test(manifest, home_that_signs_for_what_it_has_not_signed_is_found_out)
{
    struct stage_list list;
    stage_list_begin(&list);
    stage_list_add(&list, stage_record(stage, HOME, "p1", 1));
    stage_list_add(&list, cast_forged(stage_record(stage, HOME, "forged", 2)));
    stage_list_add(&list, stage_record(stage, HOME, "p3", 3));
    send_manifest(HOME, &list, 1);
    send_range(0, 3, &list);
    cr_assert(cast_sees(stage, "forged"), "so far its word counts");
    cast_run(stage, 1000);
    cr_assert_not(cast_sees(stage, "forged"));
    cr_assert(cast_sees(stage, "p1") && cast_sees(stage, "p3"));
    cr_assert_eq(stage->core->stats.drops[DROP_BAD_SIGNATURE], 1U);
}

Test(manifest, delete_that_was_not_signed_is_taken_back)
{
    struct stage_list list;
    stage_list_records(stage, &list, HOME, 0, 1);
    stage_list_add(&list, cast_forged(stage_deletion(stage, HOME, "gone", 2)));
    send_manifest(HOME, &list, 1);
    send_range(0, 2, &list);
    cast_run(stage, 1000);
    cr_assert_eq(stage_log(stage, HOME)->held_count, 1U);
    cr_assert_eq(stage_log(stage, HOME)->floor, 2U, "whoever pulls from us must not miss it");
}

Test(manifest, that_nobody_asked_for_or_of_another_shape_is_dropped)
{
    uint8_t bytes[MANIFEST_RANGES * HASH_BYTES + HASH_BYTES] = {0};
    struct wire_message message = {
        .type = WIRE_MANIFEST,
        .manifest = {request_of() + 1, span_of(bytes, HASH_BYTES), span_of(bytes, SIGN_BYTES)}};
    cast_say(stage, HOME, &message);
    cr_assert_eq(stage->core->stats.drops[DROP_UNSOLICITED], 1U);
    message.manifest.request--;
    cast_say(stage, 1, &message);
    cr_assert_eq(stage->core->stats.drops[DROP_UNSOLICITED], 2U, "another was asked");
    message.manifest.hashes.len = HASH_BYTES + 1;
    cast_say(stage, HOME, &message);
    message.manifest.hashes.len = HASH_BYTES;
    message.manifest.signature.len = SIGN_BYTES - 1;
    cast_say(stage, HOME, &message);
    cr_assert_eq(stage->core->stats.drops[DROP_MALFORMED], 2U);
}

/* --- The serving home node --- */

Test(manifest, newcomer_takes_over_a_large_log_with_few_verifications)
{
    struct cluster *c = scene_new(&(struct cluster_options){.nodes = 2, .latency_ms = -1});
    char peer_id[32];
    cluster_start(c, 0);
    cluster_run_for(c, 100);
    for (int i = 0; i < 2000; i++) {
        snprintf(peer_id, sizeof peer_id, "peer-%d", i);
        cluster_ask_register(c, 0, peer_id, 3600);
    }
    cluster_run_for(c, 100);
    cr_assert_eq(cluster_peers_visible(c, 0), 2000U);
    cluster_start(c, 1);
    cr_assert_leq(cluster_wait_everywhere(c, views_equal(), 10000), 10000U);
    cr_assert_lt(cluster_status(c, 1).stats.signatures_verified, 500U);
    cluster_run_for(c, 10000);
    cr_assert_geq(cluster_status(c, 1).stats.signatures_verified, 2000U, "but in the end all");
    cr_assert(cluster_status(c, 1).converged);
}
