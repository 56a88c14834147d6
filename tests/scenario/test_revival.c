// SPDX-License-Identifier: Apache-2.0
/* test_revival.c - a heartbeat of the original service's clients revives an expired peer */
#include <criterion/criterion.h>

#include "gossip/core/core.h"
#include "gossip/records/expired.h"
#include "sim/checks/checks_impl.h"
#include "tests/scenario/scene.h"

TestSuite(revival, .fini = scene_end);

enum { NODE_COUNT = 3, WITNESS = 2, TTL_S = 10, EXPIRY_MS = 2000 * TTL_S };

static struct cluster *c;

/* Bypasses the registry's model, in which an expired peer never returns. */
static void send_command(size_t node, enum check_command kind, struct gossip_command command)
{
    check_client_command(cluster_world(c), world_request(cluster_world(c)), kind,
                         span_of_text("laptop"), TTL_S);
    gossip_command(cluster_core(c, node), cluster_time(c, node),
                   &(struct gossip_command *){&command}, 1);
    cluster_drain(c, node);
    cluster_run_for(c, 3000);
}

static bool is_listed_after(size_t node, struct command command)
{
    command.peer_id = span_of_text("laptop");
    send_command(node, command.kind == COMMAND_HEARTBEAT ? CHECK_HEARTBEAT : CHECK_DEREGISTER,
                 (struct gossip_command){.kind = GOSSIP_TELL_HOME, .to_home = command});
    return cluster_sees_peer(c, WITNESS, "laptop");
}

static bool revives_at(size_t node)
{
    return is_listed_after(node, (struct command){.kind = COMMAND_HEARTBEAT, .may_revive = true});
}

static void boot(void)
{
    struct gossip_registration registration = cluster_registration("laptop", TTL_S);

    c = scene_of(NODE_COUNT, 1);
    cr_assert(scene_settles(c, 5000));
    send_command(0, CHECK_REGISTER,
                 (struct gossip_command){.kind = GOSSIP_REGISTER, .registration = &registration});
    cr_assert(cluster_sees_peer(c, WITNESS, "laptop"));
}

static void sleep_for(uint64_t ms)
{
    cluster_run_for(c, ms);
    cr_assert_not(cluster_sees_peer(c, WITNESS, "laptop"));
}

Test(revival, peer_returns_at_any_node_even_after_its_expiry_is_forgotten)
{
    boot();
    for (size_t node = 0; node < NODE_COUNT; node++) {
        sleep_for(node == 1 ? 2 * DELETE_KEEP_MIN_MS : EXPIRY_MS);
        cr_assert_not(is_listed_after(node, (struct command){.kind = COMMAND_HEARTBEAT}));
        cr_assert(revives_at(node));
    }
}

Test(revival, peer_returns_while_its_home_node_is_down)
{
    boot();
    cluster_crash(c, 0);
    sleep_for(2 * DELETE_KEEP_MIN_MS);
    cr_assert(revives_at(1));
}

Test(revival, peer_returns_after_it_has_expired_while_all_nodes_were_down)
{
    boot();
    cluster_crash_all(c);
    cluster_run_for(c, 2 * DELETE_KEEP_MIN_MS);
    for (size_t node = 0; node < NODE_COUNT; node++)
        cluster_restart(c, node, DISK_LATEST);
    sleep_for(4 * EXPIRY_MS);
    cr_assert(revives_at(0));
}

Test(revival, peer_that_was_deregistered_while_its_home_node_was_down_stays_gone)
{
    boot();
    cluster_crash(c, 0);
    cr_assert_not(is_listed_after(1, (struct command){.kind = COMMAND_DEREGISTER}));
    cluster_run_for(c, 2 * DELETE_KEEP_MIN_MS);
    cluster_restart(c, 0, DISK_LATEST);
    sleep_for(EXPIRY_MS);
    cr_assert_not(revives_at(0));
}

Test(revival, deregistered_peer_stays_gone_whether_or_not_it_had_expired)
{
    for (uint64_t delay_ms = 0; delay_ms <= EXPIRY_MS; delay_ms += EXPIRY_MS) {
        boot();
        cluster_run_for(c, delay_ms);
        cr_assert_not(is_listed_after(1, (struct command){.kind = COMMAND_DEREGISTER}));
        sleep_for(2 * DELETE_KEEP_MIN_MS);
        cr_assert_not(revives_at(0) || revives_at(1) || revives_at(2));
        scene_end();
    }
}

Test(revival, scope_must_cover_the_expired_peer)
{
    static const char scope[] = "register:other";
    struct command command = {.kind = COMMAND_HEARTBEAT,
                              .may_revive = true,
                              .permit.scope = span_of(scope, sizeof scope)};

    boot();
    sleep_for(EXPIRY_MS);
    cr_assert_not(is_listed_after(0, command));
}

Test(revival, records_are_kept_for_a_day_and_push_out_none_with_a_ticket)
{
    boot();
    sleep_for(EXPIRY_MS);
    struct gossip *g = cluster_core(c, WITNESS);
    struct span laptop = span_of_text("laptop"), server = span_of_text("server");
    struct blob *last = blob_retain(expired_find(g, laptop));
    struct record record;

    g->now.mono_ms += EXPIRED_KEEP_MS;
    cr_assert_null(expired_find(g, laptop));
    g->now.mono_ms -= EXPIRED_KEEP_MS;

    statement_record_of(last, &record);
    record.peer.peer_id = server;
    record.has_token = record.peer.uses_ticket = true;
    struct blob *with_ticket = statement_of_record(&record, &g->config.identity, &g->scope);
    expired_keep(g, with_ticket);

    struct blob *plain = blob_new(blob_span(last));
    size_t id_at = (size_t)(statement_peer_id_of(blob_span(plain)).data - plain->bytes);
    for (unsigned i = 0; i <= EXPIRED_MAX_BYTES / plain->len; i++) {
        char id[16];

        snprintf(id, sizeof id, "%06u", i); /* signing each record would take too long */
        memcpy(plain->bytes + id_at, id, laptop.len);
        expired_keep(g, plain);
    }
    cr_assert(expired_find(g, laptop) == NULL && expired_find(g, server) != NULL);
    blob_release(plain);
    blob_release(with_ticket);
    blob_release(last);
}
