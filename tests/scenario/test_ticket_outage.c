// SPDX-License-Identifier: Apache-2.0
/* test_ticket_outage.c - a lease ticket revives a peer that has expired, and no other */
#include <criterion/criterion.h>

#include "gossip/core/core.h"
#include "gossip/records/expired.h"
#include "sim/checks/checks_impl.h"
#include "tests/scenario/scene.h"

TestSuite(ticket_outage, .fini = scene_end);

enum { NODE_COUNT = 4, WITNESS = 3, MINUTE_MS = 60000, LONG_MS = 2 * DELETE_KEEP_MIN_MS };

static struct cluster *c;
static struct gossip_registration registration;
static struct ticket ticket;
static struct ticket_message captured; /* the last request that was sent */

static struct record listed_record(void)
{
    struct gossip_peer_info info;
    struct record record;

    cr_assert(gossip_peer_find(cluster_core(c, WITNESS), span_of_text("db"), &info) &&
              info.visible);
    statement_record_of(info.record, &record);
    return record;
}

/* Bypasses the registry's model, which knows nothing of the writes that tickets cause. */
static void send_command(size_t node, struct gossip_command command)
{
    gossip_command(cluster_core(c, node), cluster_time(c, node),
                   &(struct gossip_command *){&command}, 1);
    cluster_drain(c, node);
    cluster_run_for(c, 2000);
}

static void register_at(size_t node)
{
    send_command(node,
                 (struct gossip_command){.kind = GOSSIP_REGISTER, .registration = &registration});
}

static void announce(enum check_command kind)
{
    check_client_command(cluster_world(c), world_request(cluster_world(c)), kind, ticket.peer_id,
                         registration.peer.ttl_s);
}

static void write_at(size_t node, struct command command)
{
    announce(command.kind == COMMAND_REPORT ? CHECK_REPORT : CHECK_DEREGISTER);
    command.peer_id = ticket.peer_id;
    command.has_token = true;
    send_command(node, (struct gossip_command){.kind = GOSSIP_TELL_HOME, .to_home = command});
}

static void boot(uint32_t ttl_s)
{
    c = scene_of(NODE_COUNT, 1);
    cr_assert(scene_settles(c, 5000));
    cluster_run_for(c, 2000);
    registration = cluster_registration("db", ttl_s);
    registration.peer.is_supervised = registration.peer.uses_ticket = true;
    registration.has_token = registration.has_shown = true;
    register_at(0);
    struct record record = listed_record();
    ticket = (struct ticket){.peer_id = span_of_text("db"),
                             .issuer = cluster_tag(c, 0),
                             .registered_at_ms = record.registered_at_ms,
                             .digest = ticket_digest(&record.peer)};
}

static struct ticket_message deliver(size_t node, struct ticket_message message)
{
    captured = message;
    cr_assert(gossip_ticket(cluster_core(c, node), cluster_time(c, node), &ticket, &message));
    cluster_drain(c, node);
    cluster_run_for(c, 200);
    return message;
}

static bool is_listed_after(size_t node, enum ticket_kind kind)
{
    announce(kind == TICKET_EXIT || ticket.is_void ? CHECK_DEREGISTER : CHECK_HEARTBEAT);
    struct ticket_message request = {.kind = kind, .text = "why"};
    struct ticket_message response = deliver(node, request);

    request.challenge = response.challenge;
    if (response.kind == TICKET_CHALLENGE)
        (void)deliver(node, request);
    return cluster_sees_peer(c, WITNESS, "db");
}

static void outage(uint64_t ms)
{
    if (cluster_is_running(c, 0))
        cluster_crash(c, 0);
    cluster_run_for(c, ms);
    cr_assert_not(cluster_sees_peer(c, WITNESS, "db"));
}

static bool revives(void)
{
    return is_listed_after(WITNESS, TICKET_ALIVE) || is_listed_after(2, TICKET_ALIVE) ||
           is_listed_after(1, TICKET_ALIVE);
}

Test(ticket_outage, peer_returns_at_any_node_after_each_outage)
{
    /* With the longer TTL, the first outage only hides the orphan. */
    for (uint32_t ttl_s = 15; ttl_s <= 300; ttl_s *= 20) {
        boot(ttl_s);
        for (size_t node = 1; node < NODE_COUNT; node++) {
            outage(node * node * 4 * MINUTE_MS);
            cr_assert_not(is_listed_after(node, TICKET_UNHEALTHY));
            cr_assert(is_listed_after(node, TICKET_ALIVE));
        }
    }
}

Test(ticket_outage, peer_is_left_to_its_own_node_while_that_is_up)
{
    boot(15);
    cluster_run_for(c, MINUTE_MS);
    cr_assert_not(revives());
}

Test(ticket_outage, replay_revives_nothing)
{
    boot(15);
    outage(MINUTE_MS);
    cr_assert(revives());
    for (size_t i = 0; i < 300; i++)
        (void)deliver(1 + i % WITNESS, captured);
    cr_assert_eq(cluster_peer_ups(c, WITNESS, "db"), 2);
    outage(0);
}

Test(ticket_outage, removal_wins_before_and_after_the_expiry)
{
    for (int i = 0; i < 6; i++) {
        boot(15);
        outage(MINUTE_MS);
        cr_assert(i < 3 || revives());
        ticket.is_void = i % 3 == 1;
        if (i % 3 == 0)
            write_at(1, (struct command){.kind = COMMAND_DEREGISTER});
        else
            cr_assert_not(is_listed_after(1, ticket.is_void ? TICKET_ALIVE : TICKET_EXIT));
        ticket.is_void = false;
        outage(LONG_MS);
        cr_assert_not(revives(), "case %d", i);
    }
}

Test(ticket_outage, removal_wins_at_a_node_that_was_cut_off)
{
    boot(15);
    outage(MINUTE_MS);
    cluster_isolate(c, WITNESS);
    (void)is_listed_after(1, TICKET_ALIVE);
    write_at(1, (struct command){.kind = COMMAND_DEREGISTER});
    outage(LONG_MS);
    cluster_heal(c);
    outage(MINUTE_MS);
    cr_assert_not(revives());
}

Test(ticket_outage, removal_needs_the_lease_token_and_permission)
{
    static const char scope[] = "register:other";

    boot(15);
    outage(MINUTE_MS);
    write_at(1, (struct command){COMMAND_DEREGISTER, .token_hash = {1}});
    write_at(1, (struct command){COMMAND_DEREGISTER, .permit.scope = span_of(scope, sizeof scope)});
    cr_assert(revives());
}

Test(ticket_outage, maintenance_outlasts_the_outage)
{
    struct health health;

    boot(15);
    write_at(1, (struct command){COMMAND_REPORT, .change.maintenance = MAINTENANCE_ON});
    outage(LONG_MS);
    cr_assert(is_listed_after(2, TICKET_HEALTHY));
    struct record record = listed_record();
    cr_assert(health_read(&record, &health) && health.report.is_in_maintenance);
}

Test(ticket_outage, newer_registration_wins_even_after_it_has_expired)
{
    for (int uses_ticket = 0; uses_ticket <= 1; uses_ticket++) {
        boot(15);
        outage(MINUTE_MS);
        registration.peer.uses_ticket = uses_ticket;
        register_at(1);
        outage(LONG_MS);
        cr_assert_not(revives());
    }
}

Test(ticket_outage, later_ticket_revives_only_the_same_description_and_token)
{
    boot(15);
    outage(MINUTE_MS);
    ticket.registered_at_ms += 1000;
    const struct ticket same = ticket;
    ticket.token_hash[0]++;
    cr_assert_not(revives());
    ticket = same;
    registration.peer.port++;
    ticket.digest = ticket_digest(&registration.peer);
    cr_assert_not(revives());
    ticket = same;
    cr_assert(revives());
}

Test(ticket_outage, records_are_kept_for_a_limited_time_and_size)
{
    char id[16];

    boot(15);
    struct gossip *g = cluster_core(c, WITNESS);
    struct record record = listed_record();
    struct blob *blob;
    struct span first = span_of_text("000000");
    record.peer.peer_id = first;
    blob = statement_of_record(&record, &g->config.identity, &g->scope);
    record.peer.peer_id = statement_peer_id_of(blob_span(blob));
    for (unsigned i = 0; i <= EXPIRED_MAX_BYTES / blob->len; i++) {
        if (i == EXPIRED_MAX_BYTES / blob->len)
            cr_assert_not_null(expired_find(g, first));
        snprintf(id, sizeof id, "%06u", i); /* signing each record would take too long */
        memcpy(blob->bytes + (record.peer.peer_id.data - blob->bytes), id, first.len);
        expired_keep(g, blob);
    }
    cr_assert(expired_find(g, first) == NULL && expired_find(g, record.peer.peer_id) != NULL);
    g->now.mono_ms += EXPIRED_KEEP_MS;
    cr_assert_null(expired_find(g, record.peer.peer_id));
    g->now.mono_ms -= EXPIRED_KEEP_MS;
    blob_release(blob);
}
