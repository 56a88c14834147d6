// SPDX-License-Identifier: Apache-2.0
/* test_lease.c - a home node creates, renews and ends leases with as little gossip as possible */
#include "gossip/lease/lease.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "gossip/lease/register.h"
#include "tests/gossip/lone.h"
#include "tests/gossip/records_fixture.h"
#include "tests/gossip/samples.h"

static struct cast *lone;

static void begin(void)
{
    lone = lone_new(NULL);
}

TestSuite(lease, .init = begin, .fini = cast_end);

static const uint8_t token[LEASE_TOKEN_HASH_BYTES] = {1, 2, 3};
static const uint8_t other_token[LEASE_TOKEN_HASH_BYTES] = {9};

static uint64_t own_version(void)
{
    return lone->core->registry->own->applied;
}

Test(lease, registration_is_answered_with_its_record)
{
    struct gossip_reply reply = lone_register_id(lone, "printer", 60);
    struct record record;
    cr_assert_eq(reply.result, RESULT_OK);
    cr_assert_eq(reply.expires_in_ms, 60000U);
    cr_assert_eq(reply.wall_ms, lone->now.wall_ms);
    cr_assert(statement_read_record(blob_span(reply.record), &record));
    cr_assert_eq(record.home, lone->core->tag);
    cr_assert_eq(record.version, 1U);
    cr_assert_eq(record.seq, lone->now.wall_ms * 1000 << 10 | 2);
    cr_assert(cast_sees(lone, "printer"));
    const struct gossip_event *up = cast_event(lone, GOSSIP_EVENT_PEER_UP);
    cr_assert_eq(up->peer.expires_in_ms, 60000U, "%lu", (unsigned long)up->peer.expires_in_ms);
}

Test(lease, nothing_is_registered_before_the_first_sync)
{
    struct gossip_config config;
    cast_config(&config);
    config.seeds[0] = (struct addr){.family = ADDR_IPV4, .ip = {127, 0, 0, 2}, .port = 4747};
    config.seed_count = 1;
    lone = cast_make(&config);
    cr_assert_eq(lone_register_id(lone, "a", 60).result, RESULT_NOT_READY);
    cr_assert_eq(lone_heartbeat(lone, "a", NULL).result, RESULT_NOT_READY);
    cr_assert_eq(lone_deregister(lone, "a", NULL).result, RESULT_NOT_READY);
    lone_run_for(lone, 2 * JOIN_ALONE_MS);
    cr_assert_eq(lone_register_id(lone, "a", 60).result, RESULT_OK);
}

Test(lease, who_leaves_takes_no_leases)
{
    lone_register_id(lone, "a", 60);
    gossip_leave(lone->core, lone->now);
    cr_assert_eq(lone_register_id(lone, "b", 60).result, RESULT_LEAVING);
    cr_assert_eq(lone_heartbeat(lone, "a", NULL).result, RESULT_LEAVING);
}

Test(lease, heartbeat_costs_no_gossip)
{
    lone_register_id(lone, "a", 60);
    lone_run_for(lone, 10000);
    uint64_t version = own_version(), signatures = lone->core->stats.signatures_made;
    cast_forget(lone);
    for (int i = 0; i < 100; i++) {
        lone_run_for(lone, 30000);
        struct gossip_reply reply = lone_heartbeat(lone, "a", NULL);
        cr_assert_eq(reply.result, RESULT_OK);
        cr_assert_eq(reply.expires_in_ms, 60000U);
    }
    cr_assert_eq(own_version(), version);
    cr_assert_eq(lone->core->stats.signatures_made, signatures);
    cr_assert_eq(lone->packet_count, 0U);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_HEARTBEAT), 100U);
    cr_assert_eq(cast_event(lone, GOSSIP_EVENT_HEARTBEAT)->heartbeat.expires_in_ms, 60000U);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_PEER_DOWN), 0U);
}

static void see(const char *text, uint64_t version)
{
    struct gossip_command command = {
        .kind = GOSSIP_OBSERVE,
        .seen = {.peer_id = span_of_text("a"), .text = span_of_text(text), .version = version}};
    gossip_command(lone->core, lone->now, &(struct gossip_command *){&command}, 1);
}

static bool has_seen(const char *text)
{
    struct record record = lone_record(lone, "a");
    return span_equal(statement_observed(&record), span_of_text(text));
}

/* A health-check result is not an action of the client, so it neither renews the lease nor
 * overrides a newer registration. */
Test(lease, what_is_seen_of_a_peer_is_in_its_record)
{
    lone_register_id(lone, "a", 60);
    struct record before = lone_record(lone, "a");
    lone_run_for(lone, 50000);
    see("well", before.version);
    cr_assert(has_seen("well"));
    cr_assert_eq(lone_record(lone, "a").seq, before.seq);
    see("late", before.version);
    cr_assert(has_seen("well"), "it was about another record");
    lone_run_for(lone, 9999);
    cr_assert(cast_sees(lone, "a"));
    lone_run_for(lone, 1);
    cr_assert_not(cast_sees(lone, "a"));
    see("gone", before.version + 1);
    cr_assert_not(cast_sees(lone, "a"));
}

Test(lease, expiry_is_a_delete_with_its_reason)
{
    lone_register_id(lone, "a", 60);
    uint64_t seq = lone_record(lone, "a").seq;
    lone_run_for(lone, 59999);
    cr_assert(cast_sees(lone, "a"));
    lone_run_for(lone, 1);
    cr_assert_not(cast_sees(lone, "a"));
    cr_assert_eq(cast_event(lone, GOSSIP_EVENT_PEER_DOWN)->peer.reason, PEER_DOWN_EXPIRED);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_LEASE_END), 1U);
    struct gossip_peer_info info;
    struct deletion deletion;
    cr_assert(gossip_peer_find(lone->core, span_of_text("a"), &info));
    cr_assert(statement_read_deletion(blob_span(info.record), &deletion));
    cr_assert_eq(deletion.reason, DELETE_EXPIRED);
    cr_assert_eq(deletion.seq, seq >> 10 << 10, "below all leases on this content");
    cr_assert_eq(deletion.ttl_s, 60U);
    cr_assert_eq(deletion.version, 2U);
    cr_assert_eq(lone_heartbeat(lone, "a", NULL).result, RESULT_UNKNOWN_PEER);
}

Test(lease, wall_clock_does_not_end_a_lease)
{
    lone_register_id(lone, "a", 60);
    lone->now.wall_ms += 3600 * 1000;
    lone_run_for(lone, 30000);
    cr_assert(cast_sees(lone, "a"));
    lone->now.wall_ms -= 7200 * 1000;
    lone_run_for(lone, 29000);
    cr_assert(cast_sees(lone, "a"));
    cr_assert_eq(lone_heartbeat(lone, "a", NULL).result, RESULT_OK);
}

/* After the home node was paused, or its machine slept, live clients need time to send a heartbeat
 * before their leases expire. */
Test(lease, home_that_stood_still_gives_its_clients_a_third_of_the_ttl)
{
    lone_register_id(lone, "a", 60);
    lone->now.mono_ms += 3600 * 1000;
    lone_run_for(lone, 19999);
    cr_assert(cast_sees(lone, "a"));
    lone_run_for(lone, 2);
    cr_assert_not(cast_sees(lone, "a"));
}

Test(lease, identical_registration_renews_and_costs_no_gossip)
{
    struct gossip_registration registration = lone_registration("a", 60);
    registration.has_token = true;
    memcpy(registration.token_hash, token, sizeof token);
    registration.has_shown = true;
    memcpy(registration.shown_hash, token, sizeof token);
    cr_assert_eq(lone_register(lone, &registration).result, RESULT_OK);
    lone_run_for(lone, 50000);
    struct gossip_reply reply = lone_register(lone, &registration);
    cr_assert_eq(reply.result, RESULT_OK);
    cr_assert_eq(reply.expires_in_ms, 60000U);
    cr_assert_not_null(reply.record);
    cr_assert_eq(own_version(), 1U);
    lone_run_for(lone, 50000);
    cr_assert(cast_sees(lone, "a"));
}

Test(lease, changed_registration_is_the_next_act)
{
    lone_register_id(lone, "a", 60);
    uint64_t seq = lone_record(lone, "a").seq;
    struct gossip_registration changed = lone_registration("a", 90);
    changed.peer.port = 9;
    cast_forget(lone);
    gossip_register(lone->core, lone->now, 99, &changed);
    cast_drain(lone);
    cr_assert_eq(lone_record(lone, "a").seq, seq + (1 << 10), "in the same microsecond");
    cr_assert_eq(lone_record(lone, "a").version, 2U);
    cr_assert_eq(lone_record(lone, "a").peer.port, 9U);
    cr_assert_eq(lone->core->leases->count, 1U);
    const struct gossip_event *update = cast_event(lone, GOSSIP_EVENT_PEER_UPDATE);
    cr_assert_eq(update->peer.expires_in_ms, 90000U);
    lone_run_for(lone, 89999);
    cr_assert(cast_sees(lone, "a"));
    lone_run_for(lone, 1);
    cr_assert_not(cast_sees(lone, "a"));
}

/* The record's seq may be ahead of our clock, for example because the clock was set back. A new
 * registration must still get a higher seq. */
Test(lease, seq_from_the_future_is_overtaken)
{
    lone->now.wall_ms += 1000000;
    lone_register_id(lone, "a", 60);
    uint64_t seq = lone_record(lone, "a").seq;
    lone->now.wall_ms -= 1000000;
    lone_register_id(lone, "a", 61);
    cr_assert_eq(lone_record(lone, "a").seq, seq + (1 << 10));
    cr_assert_eq(lone_record(lone, "a").peer.ttl_s, 61U);
}

Test(lease, deregistered_peer_comes_back_only_by_registering)
{
    lone_register_id(lone, "a", 60);
    uint64_t seq = lone_record(lone, "a").seq;
    struct gossip_reply reply = lone_deregister(lone, "a", NULL);
    cr_assert_eq(reply.result, RESULT_OK);
    cr_assert_not_null(reply.record);
    cr_assert_eq(cast_event(lone, GOSSIP_EVENT_PEER_DOWN)->peer.reason, PEER_DOWN_DEREGISTERED);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_LEASE_END), 1U);
    cr_assert_eq(lone_heartbeat(lone, "a", NULL).result, RESULT_UNKNOWN_PEER);
    cr_assert_eq(lone_deregister(lone, "a", NULL).result, RESULT_UNKNOWN_PEER);
    cr_assert_eq(lone_register_id(lone, "a", 60).result, RESULT_OK);
    cr_assert_gt(lone_record(lone, "a").seq, seq);
}

Test(lease, token_guards_what_it_was_given_for)
{
    struct gossip_registration registration = lone_registration("a", 60);
    registration.has_token = true;
    memcpy(registration.token_hash, token, sizeof token);
    cr_assert_eq(lone_register(lone, &registration).result, RESULT_OK);

    cr_assert_eq(lone_heartbeat(lone, "a", NULL).result, RESULT_OK, "clients that know no tokens");
    cr_assert_eq(lone_heartbeat(lone, "a", token).result, RESULT_OK);
    cr_assert_eq(lone_heartbeat(lone, "a", other_token).result, RESULT_WRONG_TOKEN);
    cr_assert_eq(lone_deregister(lone, "a", NULL).result, RESULT_TOKEN_NEEDED);
    cr_assert_eq(lone_deregister(lone, "a", other_token).result, RESULT_WRONG_TOKEN);
    cr_assert_eq(lone_register_id(lone, "a", 60).result, RESULT_TOKEN_NEEDED);
    registration.has_shown = true;
    memcpy(registration.shown_hash, other_token, sizeof token);
    cr_assert_eq(lone_register(lone, &registration).result, RESULT_WRONG_TOKEN);
    cr_assert(cast_sees(lone, "a"));
    cr_assert_eq(own_version(), 1U, "nothing of this was written");

    memcpy(registration.shown_hash, token, sizeof token);
    memcpy(registration.token_hash, other_token, sizeof token);
    cr_assert_eq(lone_register(lone, &registration).result, RESULT_OK,
                 "a new token by the old one");
    cr_assert_eq(lone_deregister(lone, "a", token).result, RESULT_WRONG_TOKEN);
    cr_assert_eq(lone_deregister(lone, "a", other_token).result, RESULT_OK);
}

Test(lease, without_a_token_anybody_may)
{
    lone_register_id(lone, "a", 60);
    cr_assert_eq(lone_heartbeat(lone, "a", token).result, RESULT_OK);
    cr_assert_eq(lone_deregister(lone, "a", token).result, RESULT_OK);
}

/* The token protects a registration, not a name. Once the record is gone, anybody may use the
 * id. */
Test(lease, ended_record_needs_no_token)
{
    struct gossip_registration registration = lone_registration("a", 60);
    registration.has_token = true;
    lone_register(lone, &registration);
    lone_run_for(lone, 61000);
    cr_assert_eq(lone_register_id(lone, "a", 60).result, RESULT_OK);
}

Test(lease, wrong_field_is_named)
{
    struct gossip_registration registration = lone_registration("", 60);
    struct gossip_reply reply = lone_register(lone, &registration);
    cr_assert_eq(reply.result, RESULT_INVALID);
    cr_assert_str_eq(reply.field, "peer_id");
    registration = lone_registration("a", 5);
    reply = lone_register(lone, &registration);
    cr_assert_eq(reply.result, RESULT_INVALID);
    cr_assert_str_eq(reply.field, "ttl_seconds");
    cr_assert_eq(own_version(), 0U);
}

Test(lease, ttl_left_out_is_the_default)
{
    cr_assert_eq(lone_register_id(lone, "a", 0).expires_in_ms, TTL_DEFAULT_S * 1000U);
}

Test(lease, archetypes_are_stored_once_in_their_order)
{
    struct gossip_registration registration = lone_registration("a", 60);
    const char *given[] = {"b", "a", "b", "c", "a"};
    registration.peer.archetype_count = 5;
    for (size_t i = 0; i < 5; i++)
        registration.peer.archetypes[i] = span_of_text(given[i]);
    lone_register(lone, &registration);
    struct record record = lone_record(lone, "a");
    cr_assert_eq(record.peer.archetype_count, 3U);
    cr_assert(span_equal(record.peer.archetypes[0], span_of_text("b")));
    cr_assert(span_equal(record.peer.archetypes[1], span_of_text("a")));
    cr_assert(span_equal(record.peer.archetypes[2], span_of_text("c")));
}

Test(lease, quota_refuses_the_next_and_never_the_own_again)
{
    struct gossip_config config;
    cast_config(&config);
    config.records_per_home_max = 2;
    lone = lone_new(&config);
    lone_register_id(lone, "a", 60);
    lone_register_id(lone, "b", 60);
    cr_assert_eq(lone_register_id(lone, "c", 60).result, RESULT_QUOTA_HOME);
    cr_assert_eq(lone_register_id(lone, "b", 90).result, RESULT_OK);
    lone_deregister(lone, "a", NULL);
    cr_assert_eq(lone_register_id(lone, "c", 60).result, RESULT_OK);

    config.records_per_home_max = 100;
    config.records_max = 1;
    lone = lone_new(&config);
    lone_register_id(lone, "a", 60);
    cr_assert_eq(lone_register_id(lone, "b", 60).result, RESULT_QUOTA_CLUSTER);
    cr_assert_eq(lone_register_id(lone, "a", 90).result, RESULT_OK);
}

/* Another node may adopt the peer, and its epoch and version may need more bytes. The largest
 * accepted record must leave room for them. */
Test(lease, largest_record_leaves_room_for_an_adopter)
{
    char text[PEER_ARCHETYPES_MAX][PEER_ARCHETYPE_MAX_BYTES];
    struct gossip_registration registration = lone_registration("a", 60);
    size_t largest = 0;
    bool was_refused = false;
    for (size_t bytes = 1; bytes <= PEER_ARCHETYPE_MAX_BYTES && !was_refused; bytes++) {
        registration.peer.archetype_count = PEER_ARCHETYPES_MAX;
        for (size_t i = 0; i < PEER_ARCHETYPES_MAX; i++) {
            memset(text[i], 'a' + (int)i, sizeof text[i]);
            registration.peer.archetypes[i] = span_of(text[i], bytes);
        }
        struct gossip_reply reply = lone_register(lone, &registration);
        was_refused = reply.result == RESULT_TOO_LARGE;
        cr_assert(was_refused || reply.result == RESULT_OK);
        if (!was_refused)
            largest = reply.record->len;
    }
    cr_assert(was_refused);
    cr_assert_gt(largest, STATEMENT_MAX_BYTES - 100U);
    cr_assert_leq(largest, STATEMENT_MAX_BYTES - 16U);
    cr_assert(cast_sees(lone, "a"), "a refusal leaves what was there");
}

Test(lease, walks_by_index)
{
    char id[32];
    for (int i = 0; i < 100; i++) {
        snprintf(id, sizeof id, "peer-%d", i);
        lone_register_id(lone, id, 60);
    }
    for (int i = 0; i < 100; i += 2) {
        snprintf(id, sizeof id, "peer-%d", i);
        lone_deregister(lone, id, NULL);
    }
    size_t count = 0, odd = 0;
    const struct lease *lease;
    while ((lease = lease_at(lone->core, count)) != NULL) {
        struct record record;
        cr_assert(statement_read_record(blob_span(lease_record(lone->core, lease)), &record));
        odd += (record.peer.peer_id.data[record.peer.peer_id.len - 1] & 1) != 0;
        count++;
    }
    cr_assert_eq(count, 50U);
    cr_assert_eq(odd, 50U);
}

/* --- Self-certified peers --- */

static char keyed_id[SAMPLE_PEER_ID_SIZE];

/* Returns a registration of a peer whose id is its key. */
static struct gossip_registration keyed(uint64_t version, uint16_t port)
{
    const struct key_pair pair = sample_pair(42);
    struct gossip_registration registration = lone_registration("", 60);
    registration.peer.port = port;
    sample_certify(&registration.peer, &pair, version, keyed_id);
    return registration;
}

static enum gossip_result register_keyed(uint64_t version, uint16_t port)
{
    struct gossip_registration registration = keyed(version, port);
    return lone_register(lone, &registration).result;
}

Test(lease, self_certified_id_needs_its_holder)
{
    struct gossip_registration registration = keyed(5, 80);
    registration.peer.is_signed = false;
    cr_assert_eq(lone_register(lone, &registration).result, RESULT_UNSIGNED_KEY);
    registration.peer.is_signed = true;
    registration.peer.port++;
    cr_assert_eq(lone_register(lone, &registration).result, RESULT_UNSIGNED_KEY);
    cr_assert_eq(register_keyed(5, 80), RESULT_OK);
    struct record record = lone_record(lone, keyed_id);
    cr_assert(statement_peer_verify(&record.peer));
}

Test(lease, self_certified_version_must_rise)
{
    cr_assert_eq(register_keyed(5, 80), RESULT_OK);
    cr_assert_eq(register_keyed(5, 80), RESULT_OK, "said again: a renewal");
    cr_assert_eq(own_version(), 1U);
    cr_assert_eq(register_keyed(5, 81), RESULT_OLD_VERSION);
    cr_assert_eq(register_keyed(4, 81), RESULT_OLD_VERSION);
    cr_assert_eq(register_keyed(6, 81), RESULT_OK);
}

/* Someone who recorded a registration must not be able to bring the peer back after its owner ended
 * it. */
Test(lease, self_certified_record_is_not_replayed_over_its_delete)
{
    register_keyed(5, 80);
    cr_assert_eq(lone_deregister(lone, keyed_id, NULL).result, RESULT_OK);
    cr_assert_eq(register_keyed(5, 80), RESULT_OLD_VERSION);
    cr_assert_eq(register_keyed(6, 80), RESULT_OK);
}

static enum gossip_result register_as(uint64_t version, uint8_t who)
{
    struct gossip_registration registration = keyed(version, 80);
    registration.has_token = registration.has_shown = true;
    registration.token_hash[0] = registration.shown_hash[0] = who;
    return lone_register(lone, &registration).result;
}

/* Once a peer's deletion is forgotten, anybody who saw its signed registration can register it
 * again with their own token. The key's owner must still be able to replace that registration, by
 * signing a higher version. */
Test(lease, holders_newer_word_outranks_a_readers_token)
{
    enum { HOLDER = 1, READER };
    cr_assert_eq(register_as(5, READER), RESULT_OK);
    cr_assert_eq(register_as(5, HOLDER), RESULT_WRONG_TOKEN, "that says nothing new");
    cr_assert_eq(register_as(6, HOLDER), RESULT_OK);
    cr_assert_neq(register_as(6, READER), RESULT_OK);
    cr_assert_neq(register_as(5, READER), RESULT_OK);
    cr_assert_eq(lone_record(lone, keyed_id).token_hash[0], HOLDER);
}

/* Clients that registered together expire together. The home node signs their deletions over
 * several ticks, and must not miss any. */
Test(lease, many_that_end_at_once_end_in_steps)
{
    char id[16];
    for (int i = 0; i < 200; i++) {
        snprintf(id, sizeof id, "p%d", i);
        lone_register_id(lone, id, 60);
    }
    lone_run_for(lone, 58000);
    lone->now.mono_ms += 2000;
    size_t ticks = 0;
    for (; gossip_deadline_ms(lone->core) <= lone->now.mono_ms; ticks++) {
        size_t before = lone->core->leases->count;
        gossip_tick(lone->core, lone->now);
        cr_assert_leq(before - lone->core->leases->count, 32U);
        cr_assert_lt(ticks, 100U);
    }
    cr_assert_geq(ticks, 7U);
    cr_assert_eq(lone->core->leases->count, 0U);
    cr_assert_eq(lone->core->registry->visible_count, 0U);
}
