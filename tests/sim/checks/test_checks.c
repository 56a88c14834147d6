// SPDX-License-Identifier: Apache-2.0
/* test_checks.c - each invariant checker reports a violation once, and otherwise reports nothing
 *
 * Covers only the violations that tests/mutants/run cannot cause by putting faults into the
 * code. */
#include "sim/checks/checks.h"

#include "gossip/state.h"
#include "sim/checks/checks_impl.h"
#include "sim/cluster/cluster.h"
#include "sim/host/contents.h"

#include <criterion/criterion.h>

/* Returns a cluster of six nodes that have run without faults, with one peer on node 0. */
static struct cluster *healthy(void)
{
    struct gossip_config config;

    gossip_config_defaults(&config);
    config.orphan_grace_ms = 3000;
    config.delete_keep_min_ms = 5000;
    config.old_member_probe_ms = 1000;
    struct cluster *c = cluster_new(&(struct cluster_options){.nodes = 6, .config = &config});
    cluster_boot(c);
    cluster_run_for(c, 12000);
    cr_assert_eq(cluster_register_ttl(c, 0, "printer", 15), RESULT_OK);
    cluster_run_for(c, 4000);
    cr_assert_eq(cluster_world(c)->failures, 0);
    return c;
}

/* Checks that this invariant was broken `times` times, and all others `others` times in total.
 * Frees the cluster. */
static void must_break(struct cluster *c, enum invariant which, uint64_t times, uint64_t others)
{
    struct world *world = cluster_world(c);

    cr_assert_gt(world->asked[which], 0, "I%d", (int)which);
    cr_assert_eq(world->broken[which], times, "I%d broke %lu times", (int)which,
                 (unsigned long)world->broken[which]);
    cr_assert_eq(cluster_failures(c), times + others);
    cluster_free(c);
}

static struct gossip_event about_printer(struct cluster *c, enum gossip_event_kind kind)
{
    struct gossip_event event = {.kind = kind};
    struct gossip_peer_info peer;

    cr_assert(gossip_peer_find(cluster_core(c, 1), span_of_text("printer"), &peer));
    event.peer.record = blob_new(blob_span(peer.record));
    event.peer.home = peer.home;
    event.peer.epoch = peer.epoch;
    event.peer.version = peer.version;
    return event;
}

static struct gossip_event about_member(struct cluster *c, size_t member, enum member_state state)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_MEMBER};
    struct gossip_member_info info;

    cr_assert(gossip_member_find(cluster_core(c, 1), cluster_tag(c, member), &info));
    event.member.tag = info.tag;
    event.member.state = state;
    event.member.epoch = info.epoch;
    event.member.incarnation = info.incarnation;
    event.member.alive = blob_new(blob_span(info.alive));
    return event;
}

static void happen(struct cluster *c, size_t node, struct gossip_event *event)
{
    checks_on_event(cluster_world(c), node, event);
    gossip_event_release(event);
}

static struct seen_peer *printer_at(struct cluster *c, size_t node)
{
    struct world *world = cluster_world(c);

    return &world->nodes[node].seen.peers[intern_find(&world->peer_ids, span_of_text("printer"))];
}

/* Node 1 receives three accusations, but the third one was never signed by its supposed accuser. */
Test(checks, i4_an_accusation_that_its_accuser_never_made)
{
    struct cluster *c = healthy();

    cluster_crash(c, 2);
    cluster_run_for(c, 1);
    struct gossip_event death = about_member(c, 2, MEMBER_DEAD);
    for (size_t accuser = 3; accuser < 6; accuser++) {
        struct gossip_event event = {.kind = GOSSIP_EVENT_ACCUSED};

        event.accused.accuser = cluster_tag(c, accuser);
        event.accused.subject = cluster_tag(c, 2);
        event.accused.epoch = death.member.epoch;
        event.accused.incarnation = death.member.incarnation;
        if (accuser < 5)
            checks_on_event(cluster_world(c), accuser, &event);
        checks_on_event(cluster_world(c), 1, &event);
    }
    happen(c, 1, &death);
    must_break(c, I4, 1, 0);
}

/* Starts a fault of node 5, and ends it when the node has been declared dead. Returns how many
 * deaths were counted as false. */
static uint64_t false_deaths_of(void (*begin)(struct cluster *), void (*end)(struct cluster *))
{
    struct cluster *c = healthy();

    begin(c);
    cr_assert_neq(cluster_wait_at(c, 0, member_is(5, MEMBER_DEAD), 60000), CLUSTER_NEVER);
    end(c);
    cluster_run_for(c, 3000);
    uint64_t deaths = cluster_false_deaths(c);
    cluster_free(c);
    return deaths;
}

static void part(struct cluster *c)
{
    cluster_cut(c, NODES(5), NODES(0, 1, 2, 3, 4));
}

static void stand_still(struct cluster *c)
{
    cluster_pause(c, 5);
}

static void go_on(struct cluster *c)
{
    cluster_resume(c, 5);
}

Test(checks, a_death_is_false_if_its_subject_lives_and_was_not_cut_off)
{
    cr_assert_eq(false_deaths_of(part, cluster_heal), 0);
    cr_assert_gt(false_deaths_of(stand_still, go_on), 0);
}

Test(checks, i6_views_that_stay_unequal)
{
    struct cluster *c = healthy();

    checks_on_heal(cluster_world(c));
    cluster_world(c)->nodes[3].seen.digest++;
    cluster_run_for(c, 30000);
    cr_assert_eq(cluster_world(c)->failures, 0, "it has time");
    cluster_run_for(c, 60000);
    must_break(c, I6, 1, 0);
}

Test(checks, i6_a_node_that_is_cut_off)
{
    struct cluster *c = healthy();

    cluster_isolate(c, 2);
    cr_assert_eq(cluster_register(c, 0, "scanner"), RESULT_OK);
    cluster_run_for(c, 50);
    cr_assert_not(check_views_equal(cluster_world(c), true));
    cluster_run_for(c, 20000);
    cr_assert_not(check_all_alive(cluster_world(c), 0, NULL, true));
    must_break(c, I6, 2, 0);
}

Test(checks, i10_a_blink)
{
    struct cluster *c = healthy();
    struct gossip_event event = about_printer(c, GOSSIP_EVENT_PEER_DOWN);

    event.peer.reason = PEER_DOWN_SWEPT;
    cluster_run_for(c, 4000);
    happen(c, 1, &event);
    must_break(c, I10, 1, 0);
}

Test(checks, i10_a_peer_that_one_does_not_see)
{
    struct cluster *c = healthy();

    cr_assert_eq(cluster_register(c, 1, "scanner"), RESULT_OK);
    cluster_run_for(c, 500);
    struct world *world = cluster_world(c);
    size_t number = intern_find(&world->peer_ids, span_of_text("scanner"));
    world->nodes[4].seen.peers[number].is_visible = false;
    cluster_run_for(c, 8000);
    must_break(c, I10, 1, 0);
}

Test(checks, i11_bytes_that_the_core_does_not_count)
{
    struct cluster *c = healthy();
    struct addr addr = cluster_addr(c, 1);
    uint8_t packet[100] = {SEAL_VERSION_BYTE};

    checks_on_packet_out(cluster_world(c), 0, &addr, packet, sizeof(packet));
    cluster_run_for(c, 1000);
    must_break(c, I11, 1, 0);
}

Test(checks, i11_more_bytes_than_its_cap)
{
    struct cluster *c = healthy();

    cluster_world(c)->config.egress_bytes_per_s = 1; /* sets the checker's limit to 1 byte/s */
    cluster_restart(c, 3, DISK_LATEST);              /* causes traffic above that limit */
    cluster_run_for(c, 5000);
    cr_assert_gt(cluster_world(c)->broken[I11], 0);
    must_break(c, I11, cluster_world(c)->broken[I11], 0);
}

Test(checks, i12_more_members_than_there_ever_were)
{
    struct cluster *c = healthy();

    cluster_world(c)->checks->identity_count = 5;
    cluster_run_for(c, 10000);
    must_break(c, I12, 6, 0);
}

Test(checks, i13_bytes_to_somebody_who_never_spoke)
{
    struct cluster *c = healthy();
    struct world *world = cluster_world(c);
    struct addr victim = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 9};
    uint8_t packet[100] = {SEAL_VERSION_BYTE};

    check_address_in(world, 0, &victim, SIZE_MAX, 150);
    checks_on_packet_out(world, 0, &victim, packet, sizeof(packet));
    world->checks->nodes[0].bytes_out -= sizeof(packet);
    cluster_run_for(c, 1000);
    cr_assert_eq(world->failures, 0);
    packet[10] = 1;
    checks_on_packet_out(world, 0, &victim, packet, sizeof(packet));
    world->checks->nodes[0].bytes_out -= sizeof(packet);
    cluster_run_for(c, 1000);
    must_break(c, I13, 1, 0);
}

/* Invariant I13 limits what nodes send to unverified addresses, to prevent amplification. An
 * address that has answered counts as verified. */
Test(checks, i13_an_address_that_answers_is_proved)
{
    struct cluster *c = healthy();
    struct world *world = cluster_world(c);
    struct addr moved = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 9};

    check_address_in(world, 0, &moved, 1, 100);
    check_address_out(world, 0, &moved, 100);
    check_address_out(world, 0, &moved, 100);
    cr_assert_eq(world->checks->suspect_count, 1);
    check_address_in(world, 0, &moved, 1, 10);
    check_address_out(world, 0, &moved, 1000);
    cr_assert_eq(world->checks->suspect_count, 1);
    cluster_run_for(c, 1000);
    must_break(c, I13, 1, 0);
}

/* Returns an encrypted packet with a PING or ACK. It is valid until the next call. */
static struct span probe_packet(struct cluster *c, size_t from, size_t to, enum wire_type type,
                                uint64_t random)
{
    static uint8_t packet[PACKET_MAX_BYTES];
    uint8_t plain[PACKET_PLAIN_MAX_BYTES], nonce[SEAL_NONCE_BYTES] = {0};
    struct wire_writer writer = {plain, 0, sizeof(plain), false};

    wire_write_header(&writer, &(struct wire_header){cluster_tag(c, from), cluster_epoch(c, from),
                                                     cluster_tag(c, to), 1});
    wire_write_message(&writer, &(struct wire_message){.type = type, .probe.random = random});
    return span_of(packet, seal_packet(&cluster_world(c)->keyring, nonce, plain, writer.len, packet,
                                       sizeof(packet)));
}

/* The owner of the address forwards node 0's PING to node 1, which responds directly. */
Test(checks, i13_only_the_matching_ack_verifies_a_forwarding_address)
{
    struct cluster *c = healthy();
    struct world *world = cluster_world(c);
    struct addr forwarder = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 9};

    contents_report_pings(world, 0, &forwarder, probe_packet(c, 0, 1, WIRE_PING, 77));
    contents_report_acks(world, 0, probe_packet(c, 1, 0, WIRE_ACK, 78));
    contents_report_acks(world, 0, probe_packet(c, 2, 0, WIRE_ACK, 77));
    contents_report_acks(world, 0, probe_packet(c, 1, 0, WIRE_PING, 77));
    check_address_out(world, 0, &forwarder, 1000);
    cr_assert_eq(world->checks->suspect_count, 1);
    contents_report_acks(world, 0, probe_packet(c, 1, 0, WIRE_ACK, 77));
    check_address_out(world, 0, &forwarder, 1000);
    cr_assert_eq(world->checks->suspect_count, 1);
    cluster_run_for(c, 1000);
    must_break(c, I13, 1, 0);
}

Test(checks, i16_a_limit_that_never_opens)
{
    struct cluster *c = healthy();

    checks_on_heal(cluster_world(c));
    cluster_core(c, 2)->config.egress_bytes_per_s = 4;
    cluster_run_for(c, 30000);
    cr_assert_eq(cluster_world(c)->broken[I16], 0, "it has time");
    cluster_run_for(c, 90000);
    cr_assert_gt(cluster_world(c)->broken[I16], 0);
    cluster_failures(c);
    cluster_free(c);
}

/* The checker keeps its own list of visible peers, built from events. The test changes one value in
 * that list at a time, and the checker must notice that it differs from the gossip core's. */
Test(checks, i17_a_view_that_differs)
{
    for (int breach = 0; breach < 4; breach++) {
        struct cluster *c = healthy();
        struct observer *seen = &cluster_world(c)->nodes[1].seen;

        printer_at(c, 1)->is_visible &= breach != 0;
        printer_at(c, 1)->version += breach == 1;
        seen->peers_visible += breach == 2;
        seen->core_view_digest[1] += breach == 3;
        cr_assert_not(check_view(cluster_world(c), 1));
        must_break(c, I17, 1, 0);
    }
}

Test(checks, i18_a_packet_too_long)
{
    struct cluster *c = cluster_new(&(struct cluster_options){.nodes = 1});
    struct addr own = cluster_addr(c, 0);
    uint8_t packet[PACKET_MAX_BYTES + 1] = {SEAL_VERSION_BYTE};

    checks_on_packet_out(cluster_world(c), 0, &own, packet, PACKET_MAX_BYTES);
    cr_assert_eq(cluster_world(c)->failures, 0);
    checks_on_packet_out(cluster_world(c), 0, &own, packet, sizeof(packet));
    must_break(c, I18, 1, 0);
}

Test(checks, i18_a_nonce_is_remembered_for_long)
{
    struct cluster *c = cluster_new(&(struct cluster_options){.nodes = 1});
    struct addr own = cluster_addr(c, 0);
    uint8_t packet[100] = {SEAL_VERSION_BYTE};

    for (uint32_t i = 0; i < 200000; i++) {
        memcpy(packet + 10, &i, sizeof(i));
        checks_on_packet_out(cluster_world(c), 0, &own, packet, sizeof(packet));
    }
    cr_assert_eq(cluster_world(c)->failures, 0);
    uint32_t first = 7;
    memcpy(packet + 10, &first, sizeof(first));
    checks_on_packet_out(cluster_world(c), 0, &own, packet, sizeof(packet));
    must_break(c, I18, 1, 0);
}

/* A malicious process copies another node's key and lies in that node's name. The checker must
 * still count this key as malicious after the process has got another one. */
Test(checks, a_liar_with_a_copied_key_lies_in_the_others_name)
{
    struct cluster *c = healthy();
    struct world *world = cluster_world(c);
    uint64_t tag = cluster_tag(c, 1);

    cluster_start_copy(c, 1, 2);
    cr_assert_not(identity_is_byzantine(world, tag));
    checks_on_lie(world, 2);
    cr_assert(identity_is_byzantine(world, tag));
    cluster_restart(c, 2, DISK_NONE);
    cr_assert(identity_is_byzantine(world, tag), "it has lied with that key");
    cr_assert_not(identity_is_byzantine(world, cluster_tag(c, 0)));
    cluster_free(c);
}
