// SPDX-License-Identifier: Apache-2.0
/* test_register.c - registrations that arrive together share a signature, but are answered as if
 * they had arrived one by one */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "gossip/lease/lease.h"
#include "tests/gossip/lone.h"

TestSuite(register, .fini = cast_end);

#define SEVERAL 5

/* Registers several peers in one step and stores the replies in order. */
static void ask_all(struct cast *lone, const struct gossip_registration *registrations,
                    size_t count, struct gossip_reply *replies)
{
    struct gossip_command commands[SEVERAL], *all[SEVERAL];
    size_t replied = 0;
    cr_assert_leq(count, SEVERAL);
    for (size_t i = 0; i < count; i++) {
        commands[i] =
            (struct gossip_command){100 + i, GOSSIP_REGISTER, .registration = &registrations[i]};
        all[i] = &commands[i];
    }
    cast_forget(lone);
    gossip_command(lone->core, lone->now, all, count);
    lone_run_for(lone, BATCH_DELAY_MS);
    for (size_t i = 0; i < lone->event_count; i++)
        if (lone->events[i].kind == GOSSIP_EVENT_REPLY) {
            const struct gossip_reply *reply = &lone->events[i].reply;
            cr_assert(reply->request >= 100 && reply->request < 100 + count);
            replies[reply->request - 100] = *reply;
            replied++;
        }
    cr_assert_eq(replied, count);
}

static bool has_path(struct cast *lone, const char *peer_id)
{
    struct gossip_peer_info info;
    cr_assert(gossip_peer_find(lone->core, span_of_text(peer_id), &info));
    return statement_has_path(info.record->bytes);
}

Test(register, several_are_answered_in_order_and_share_signatures)
{
    static const char *const ids[SEVERAL] = {"a", "b", "c", "d", "e"};
    struct gossip_registration registrations[SEVERAL];
    struct gossip_reply replies[SEVERAL];
    struct cast *lone = lone_new(NULL);
    for (size_t i = 0; i < SEVERAL; i++)
        registrations[i] = lone_registration(ids[i], 60 + (uint32_t)i);
    ask_all(lone, registrations, SEVERAL, replies);
    for (size_t i = 0; i < SEVERAL; i++) {
        cr_assert_eq(replies[i].result, RESULT_OK);
        cr_assert_eq(replies[i].expires_in_ms, 1000 * (60 + i));
        cr_assert(cast_sees(lone, ids[i]));
        cr_assert_eq(lone_record(lone, ids[i]).version, i + 1);
    }
    for (size_t i = 0; i < SEVERAL - 1; i++)
        cr_assert(has_path(lone, ids[i]), "%s", ids[i]);
    cr_assert_not(has_path(lone, ids[SEVERAL - 1]), "who is left over has its own signature");
}

/* Registering a peer twice in one step must have the same result as in two steps. */
Test(register, same_peer_twice_at_once_is_once_after_the_other)
{
    struct gossip_reply replies[4];
    struct cast *lone = lone_new(NULL);
    struct gossip_registration registrations[4] = {
        lone_registration("a", 60), lone_registration("b", 60), lone_registration("a", 60),
        lone_registration("b", 90)};
    ask_all(lone, registrations, 4, replies);
    for (size_t i = 0; i < 4; i++)
        cr_assert_eq(replies[i].result, RESULT_OK);
    cr_assert_eq(cast_event_count(lone, GOSSIP_EVENT_HEARTBEAT), 1U, "the same again renews");
    cr_assert_eq(lone_record(lone, "a").version, 1U);
    cr_assert_eq(lone_record(lone, "b").version, 3U);
    cr_assert_eq(lone_record(lone, "b").peer.ttl_s, 90U);
}

Test(register, refused_ones_take_no_version_and_no_signature)
{
    char text[PEER_METADATA_SMALL_BYTES], name[PEER_ADDRESS_MAX_BYTES];
    struct gossip_reply replies[5];
    struct cast *lone = lone_new(NULL);
    struct gossip_registration registrations[5] = {
        lone_registration("", 60), lone_registration("a", 60), lone_registration("large", 60),
        lone_registration("b", 60), lone_registration("c", 1)};
    memset(text, 'x', sizeof text);
    memset(name, 'x', sizeof name);
    text[0] = '{', text[sizeof text - 1] = '}';
    registrations[2].peer.metadata = span_of(text, sizeof text);
    registrations[2].peer.address = span_of(name, sizeof name);
    registrations[2].peer.peer_id = span_of(name, PEER_ID_MAX_BYTES);
    ask_all(lone, registrations, 5, replies);
    cr_assert_eq(replies[0].result, RESULT_INVALID);
    cr_assert_str_eq(replies[0].field, "peer_id");
    cr_assert_eq(replies[2].result, RESULT_TOO_LARGE);
    cr_assert_eq(replies[4].result, RESULT_INVALID);
    cr_assert_str_eq(replies[4].field, "ttl_seconds");
    cr_assert_eq(lone_record(lone, "a").version, 1U);
    cr_assert_eq(lone_record(lone, "b").version, 2U);
    cr_assert_eq(lone->core->registry->own->applied, 2U);
}

Test(register, quotas_count_those_that_come_with_it)
{
    struct gossip_config config;
    struct gossip_reply replies[4];
    cast_config(&config);
    for (int i = 0; i < 2; i++) {
        config.records_per_home_max = i == 0 ? 3 : 100;
        config.records_max = i == 0 ? 100 : 3;
        struct cast *lone = lone_new(&config);
        struct gossip_registration registrations[4] = {
            lone_registration("a", 60), lone_registration("b", 60), lone_registration("c", 60),
            lone_registration("d", 60)};
        ask_all(lone, registrations, 4, replies);
        cr_assert_eq(replies[2].result, RESULT_OK);
        cr_assert_eq(replies[3].result, i == 0 ? RESULT_QUOTA_HOME : RESULT_QUOTA_CLUSTER);
        cr_assert_not(cast_sees(lone, "d"));
    }
}

static enum gossip_result registers(struct cast *lone, uint64_t client, int number)
{
    char id[16];
    snprintf(id, sizeof id, "p%d", number);
    struct gossip_registration registration = lone_registration(id, 60);
    registration.client = client;
    return lone_register(lone, &registration).result;
}

/* A client with many peers may use up the shared quota, but not the part that is reserved for
 * others. */
Test(register, client_that_fills_a_home_keeps_nobody_out)
{
    struct gossip_config config;
    cast_config(&config);
    config.records_per_home_max = 80; /* 4 more are reserved for clients with few peers */
    struct cast *lone = lone_new(&config);
    for (int i = 0; i < 80; i++)
        cr_assert_eq(registers(lone, 1, i), RESULT_OK);
    cr_assert_eq(registers(lone, 1, 80), RESULT_QUOTA_HOME);
    cr_assert_eq(registers(lone, 2, 81), RESULT_OK);
    cr_assert_eq(registers(lone, 2, 82), RESULT_OK);
    cr_assert_eq(registers(lone, 2, 83), RESULT_QUOTA_HOME, "it has as many as are left");
    cr_assert_eq(registers(lone, 3, 84), RESULT_OK);
    cr_assert_eq(registers(lone, 4, 85), RESULT_OK);
    cr_assert_eq(registers(lone, 5, 86), RESULT_QUOTA_HOME);
    lone_deregister(lone, "p81", NULL);
    cr_assert_eq(registers(lone, 5, 86), RESULT_OK);
}
