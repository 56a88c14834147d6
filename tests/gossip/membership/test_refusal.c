// SPDX-License-Identifier: Apache-2.0
/* test_refusal.c - what an ICMP "port unreachable" proves about a member, and what it does not */
#include <criterion/criterion.h>

#include "tests/gossip/cast.h"

TestSuite(refusal, .fini = cast_end);

#define ACTORS 6

/* Makes a core that sends no regular probes for an hour, so that only the test starts probes. */
static struct cast *make(void)
{
    struct cast *cast = cast_of(DETECTOR_AURORA, ACTORS);
    for (size_t i = 0; i < ACTORS; i++)
        cast_member(cast, i)->knows_our_life = true;
    timer_set(&cast->core->timers, &cast->core->detector->period, TIMER_PROBE_PERIOD, 3600 * 1000);
    cast->core->join->checks = 0;
    cast_forget(cast);
    return cast;
}

/* Reports every PING to this address as refused, and quotes it as an ICMP error does. */
static void refuse_all(struct cast *cast, const struct addr *at)
{
    size_t count = cast->packet_count;
    for (size_t i = 0; i < count; i++) {
        uint8_t bytes[PACKET_MAX_BYTES];
        const struct cast_packet *packet = &cast->packets[i];
        if (!addr_equal(&packet->to, at))
            continue;
        size_t len = cast_seal(cast, span_of(packet->plain, packet->len), bytes);
        gossip_refused(cast->core, cast->now, at, bytes, len);
    }
    cast_forget(cast);
}

static void probe_and_refuse(struct cast *cast, size_t actor)
{
    probes_soon(cast->core, cast_member(cast, actor), 0);
    cast_run(cast, 1);
    refuse_all(cast, &cast->actors[actor].addr);
}

static void hear(struct cast *cast, size_t actor)
{
    struct wire_message ping = {.type = WIRE_PING, .probe = {.random = 1}};
    ping.probe.members_digest = cast->core->members->digest;
    cr_assert_eq(cast_say(cast, actor, &ping), DROP_NONE);
}

static const struct accusation_held *own_word(struct cast *cast, size_t actor)
{
    return suspicion_by(member_suspicion(cast_member(cast, actor)), cast->core->tag);
}

Test(refusal, who_is_refused_twice_says_so)
{
    struct cast *cast = make();
    probe_and_refuse(cast, 0);
    cast_run(cast, REFUSED_AGAIN_MS - 2);
    refuse_all(cast, &cast->actors[0].addr);
    cr_assert_null(own_word(cast, 0), "a restart takes a moment");
    cast_run(cast, 3);
    refuse_all(cast, &cast->actors[0].addr);
    cr_assert(own_word(cast, 0) != NULL && own_word(cast, 0)->is_refused);
}

Test(refusal, who_is_heard_in_between_is_not_accused)
{
    struct cast *cast = make();
    probe_and_refuse(cast, 0);
    cast_run(cast, 100);
    refuse_all(cast, &cast->actors[0].addr);
    hear(cast, 0);
    cast_run(cast, REFUSED_AGAIN_MS);
    refuse_all(cast, &cast->actors[0].addr);
    cr_assert_null(own_word(cast, 0));
}

Test(refusal, an_address_that_the_member_does_not_name_says_nothing)
{
    static const struct addr nat = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 20001};
    struct cast *cast = make();
    link_of(cast->core, cast_member(cast, 0))->addr = nat;
    probes_soon(cast->core, cast_member(cast, 0), 0);
    for (int i = 0; i < 50; i++) {
        cast_run(cast, 10);
        refuse_all(cast, &nat);
    }
    cr_assert_null(own_word(cast, 0));
}

/* A refusal counts only if the ICMP error quotes a packet that we encrypted, with a PING that is
 * still unanswered. */
Test(refusal, what_we_did_not_send_says_nothing)
{
    static const uint8_t noise[200] = {0xa1};
    struct cast *cast = make();
    const struct addr *at = &cast->actors[0].addr;
    gossip_refused(cast->core, cast->now, at, noise, sizeof noise);
    gossip_refused(cast->core, cast->now, at, noise, 0);
    probes_soon(cast->core, cast_member(cast, 0), 0);
    cast_run(cast, 1);
    struct wire_message ack = cast_ack(cast, 0, 0);
    cr_assert_eq(cast_say(cast, 0, &ack), DROP_NONE);
    refuse_all(cast, at);
    cr_assert_eq(cast_member(cast, 0)->link->refused_ms, 0U);
    for (size_t reason = DROP_NONE; reason < DROP_REASONS; reason++)
        cr_assert_eq(cast->core->stats.drops[reason], 0U, "a firewall may cut the quote short");
}

static void accuse(struct cast *cast, size_t accuser, bool is_refused)
{
    const struct life *subject = cast_member(cast, 0)->life;
    struct accusation accusation = {cast->actors[accuser].tag, subject->tag,      subject->epoch,
                                    subject->incarnation,      cast->now.wall_ms, is_refused};
    cr_assert_eq(cast_give(cast, statement_of_accusation(&accusation, &cast->actors[accuser].pair,
                                                         &cast->scope)),
                 NEWS_NEW);
}

Test(refusal, a_quorum_that_was_refused_shortens_the_suspicion)
{
    for (size_t refused = 0; refused <= QUORUM_MAX; refused++) {
        struct cast *cast = make();
        for (size_t i = 1; i <= QUORUM_MAX; i++)
            accuse(cast, i, i <= refused);
        cast_run(cast, REFUSED_OBJECT_MS + 1);
        cr_assert_eq(cast_state(cast, 0), refused == QUORUM_MAX ? MEMBER_DEAD : MEMBER_SUSPECT);
    }
}

Test(refusal, whom_we_hear_has_all_the_time_to_object)
{
    for (int is_late = 0; is_late <= 1; is_late++) {
        struct cast *cast = make();
        if (!is_late)
            hear(cast, 0);
        for (size_t i = 1; i <= QUORUM_MAX; i++)
            accuse(cast, i, true);
        cast_run(cast, 10);
        if (is_late)
            hear(cast, 0);
        cast_run(cast, SUSPICION_MIN_MS - 20);
        cr_assert_eq(cast_state(cast, 0), MEMBER_SUSPECT);
    }
}

/* A NAT refuses packets to the member's old port, while the member already sends from a new one. So
 * the core must probe the new port. */
Test(refusal, who_objects_lives_elsewhere_and_is_asked_there)
{
    static const struct addr nat = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 20001};
    struct cast *cast = make();
    accuse(cast, 1, true);
    cr_assert_eq(cast_give_alive(cast, 0, CAST_EPOCH, 2), NEWS_NEW);
    cr_assert_eq(cast_state(cast, 0), MEMBER_ALIVE);
    for (int i = 0; i < 50; i++) {
        probe_and_refuse(cast, 0);
        cast_run(cast, 10);
    }
    cr_assert_null(own_word(cast, 0), "its old port says nothing about it any more");
    uint8_t bytes[WIRE_NEWS_BYTES];
    struct wire_message news =
        wire_news_of(blob_span(cast_member(cast, 0)->life->statement), bytes);
    cr_assert_eq(cast_say_from(cast, 0, &nat, &news), DROP_NONE);
    cr_assert(cast_heard_at(cast, &nat, WIRE_PING, 0, NULL));
}

/* The NAT changes the port twice, so the core still probes the first new port when a PING arrives
 * from the second. An ACK and a PING together would be larger than that PING. */
Test(refusal, a_new_address_gets_no_more_than_its_ping)
{
    struct addr nat = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}};
    struct wire_message ping = {.type = WIRE_PING, .probe = {.random = UINT64_MAX}};
    ping.probe.members_digest = UINT64_MAX;
    ping.probe.records_digest = UINT32_MAX; /* makes the packet just over QUESTION_BYTES long */
    struct cast *cast = make();
    accuse(cast, 1, true);
    cr_assert_eq(cast_give_alive(cast, 0, CAST_EPOCH, 2), NEWS_NEW);
    for (nat.port = 20001; nat.port <= 20002; nat.port++) {
        cr_assert_eq(cast_say_from(cast, 0, &nat, &ping), DROP_NONE);
        cr_assert_gt(cast_bytes_to(cast, &nat), 0U);
        cr_assert_leq(cast_bytes_to(cast, &nat), cast->said_len, "port %d", nat.port);
    }
}

/* A member whose port refuses packets is declared dead sooner. So the accused node refutes
 * immediately, without first finding out whether others receive its packets. */
Test(refusal, who_is_accused_because_its_address_refuses_tells_everybody_at_once)
{
    for (int is_refused = 0; is_refused <= 1; is_refused++) {
        struct cast *cast = make();
        const struct life *self = cast->core->members->self->life;
        struct accusation accusation = {cast->actors[1].tag, self->tag,         self->epoch,
                                        self->incarnation,   cast->now.wall_ms, is_refused};
        for (size_t i = 0; i < 2; i++)
            damping_on_ping(cast->core->damping, cast->actors[i].tag, i + 1, cast->now.mono_ms);
        cast_give(cast, statement_of_accusation(&accusation, &cast->actors[1].pair, &cast->scope));
        cast_drain(cast);
        for (size_t i = 0; i < ACTORS; i++)
            cr_assert_eq(cast_heard_count(cast, i, WIRE_NEWS) > 0, is_refused, "actor %zu", i);
    }
}
