// SPDX-License-Identifier: Apache-2.0
/* byzantine_packet.c - forged packets, floods and replays */
#include "crypto/hash.h"
#include "gossip/records/operation.h"
#include "sim/base/memory.h"
#include "sim/byzantine/byzantine_impl.h"
#include "sim/host/host.h"

#include <assert.h>

enum { SMALL_WINDOW = 16 << 10 };

/* --- Forged packets --- */

static void send_by_hand(struct cluster *cluster, const struct addr *from, size_t to,
                         const struct wire_header *header, const struct wire_message *messages,
                         size_t count)
{
    uint8_t plain[PACKET_PLAIN_MAX_BYTES];
    struct wire_writer writer = {plain, 0, sizeof(plain), false};

    wire_write_header(&writer, header);
    for (size_t i = 0; i < count; i++)
        wire_write_message(&writer, &messages[i]);
    host_inject_sealed(cluster_world(cluster), from, to, plain, writer.len);
}

void byzantine_mute(struct cluster *cluster, size_t liar, size_t subject, size_t at)
{
    struct gossip *core = byzantine_core(cluster, liar);
    const struct member *member = byzantine_member(cluster, core, subject);

    if (member == NULL || at == subject)
        return;
    struct addr from = cluster_addr(cluster, liar);
    struct wire_header header = {member->life->tag, member->life->epoch, cluster_tag(cluster, at),
                                 UINT64_MAX};
    struct wire_message message = {.type = WIRE_NACK};
    byzantine_trace(cluster, liar, 'm', subject);
    send_by_hand(cluster, &from, at, &header, &message, 1);
}

/* Gives the forged packet the subject's next packet counter, because receivers drop repeated and
 * old ones as replays. An eavesdropper with the cluster's key knows this counter. */
void byzantine_misplace(struct cluster *cluster, size_t liar, size_t subject, size_t at)
{
    struct gossip *speaker = byzantine_core(cluster, subject);
    struct member *listener = byzantine_member(cluster, speaker, at);

    if (byzantine_core(cluster, liar) == NULL || listener == NULL ||
        listener == speaker->members->self)
        return;
    struct addr from = byzantine_victim((uint32_t)subject);
    struct wire_header header = {speaker->tag, speaker->epoch, listener->life->tag,
                                 link_of(speaker, listener)->sent_counter + 1};
    struct wire_message message = {.type = WIRE_PING,
                                   .probe = {.random = UINT64_MAX - header.counter,
                                             .members_digest = UINT64_MAX,
                                             .records_digest = UINT64_MAX}};
    byzantine_trace(cluster, liar, 'p', subject);
    send_by_hand(cluster, &from, at, &header, &message, 1);
}

/* --- Floods --- */

/* Returns a random log that this node stores: its own or another node's. */
static const struct log *any_log(const struct gossip *core, struct random *random)
{
    if (core->registry->log_count == 0)
        return NULL;
    return core->registry->logs[random_below(random, core->registry->log_count)];
}

static struct wire_message ask_members(struct random *random)
{
    uint64_t what = random_below(random, 5);
    uint64_t number = random_next(random);

    switch (what) {
    case 0: return (struct wire_message){.type = WIRE_PING, .probe = {.random = number}};
    case 1: return (struct wire_message){.type = WIRE_MEMBERS_PULL, .members_pull = {0}};
    case 2:
        return (struct wire_message){.type = WIRE_PING_REQUEST, .ping_request = {number, number}};
    case 3:
        return (struct wire_message){.type = WIRE_MEMBERS_LIST, .list = {.buckets = UINT32_MAX}};
    default: break;
    }
    /* flags: ASK (request a page) and ORPHANS (include logs of members that are gone) */
    return (struct wire_message){.type = WIRE_LOGS_LIST, .list = {.flags = 1 | 16}};
}

static struct wire_message ask_log(const struct log *log, struct random *random)
{
    bool is_pull = random_below(random, 2) == 0;
    uint64_t number = random_next(random);

    if (is_pull)
        return (struct wire_message){.type = WIRE_PULL,
                                     .pull = {.request = number,
                                              .home = log->home,
                                              .epoch = log->epoch,
                                              .window_bytes = number % 2 ? 1u << 18 : 1u << 14}};
    return (struct wire_message){.type = WIRE_RANGE,
                                 .range = {.request = number,
                                           .is_last = true,
                                           .batch = {.home = log->home,
                                                     .epoch = log->epoch,
                                                     .v1 = number >> 32,
                                                     .applied = number >> 32}}};
}

void byzantine_flood(struct cluster *cluster, struct random *random, size_t liar, size_t packets)
{
    struct gossip *core = byzantine_core(cluster, liar);

    if (core == NULL)
        return;
    byzantine_trace(cluster, liar, 'F', packets);
    for (size_t i = 0; i < packets; i++) {
        size_t to = random_below(random, cluster_nodes(cluster));
        struct member *member = byzantine_member(cluster, core, to);
        const struct log *log = any_log(core, random);
        bool is_about_log = random_chance(random, 0.5);

        if (member == NULL || member == core->members->self)
            continue;
        struct wire_message message =
            log != NULL && is_about_log ? ask_log(log, random) : ask_members(random);
        outbox_send(core, member, PRIORITY_PROBE, &message);
        if (i % 8 == 7)
            cluster_drain(cluster, liar);
    }
    cluster_drain(cluster, liar);
}

void byzantine_ask(struct cluster *cluster, size_t liar, size_t at, size_t times)
{
    struct gossip *core = byzantine_core(cluster, liar);
    struct member *member = byzantine_member(cluster, core, at);

    if (member == NULL || member == core->members->self)
        return;
    byzantine_trace(cluster, liar, 'A', times);
    for (size_t i = 0; i < times; i++) {
        struct wire_message message = {.type = WIRE_PULL,
                                       .pull = {.request = UINT64_MAX - i,
                                                .home = cluster_tag(cluster, at),
                                                .epoch = cluster_epoch(cluster, at),
                                                .window_bytes = SMALL_WINDOW}};
        outbox_send(core, member, PRIORITY_PROBE, &message);
    }
    cluster_drain(cluster, liar);
}

void byzantine_flood_garbage(struct cluster *cluster, struct random *random, size_t liar,
                             size_t packets)
{
    struct addr from = cluster_addr(cluster, liar);
    uint8_t noise[PACKET_MAX_BYTES];

    if (byzantine_core(cluster, liar) == NULL)
        return;
    byzantine_trace(cluster, liar, 'G', packets);
    for (size_t i = 0; i < packets; i++) {
        size_t to = random_below(random, cluster_nodes(cluster));
        size_t len = random_below(random, PACKET_PLAIN_MAX_BYTES + 1);
        bool is_sealed = random_chance(random, 0.5);

        random_fill(random, noise, len);
        if (to == liar)
            continue;
        if (is_sealed)
            host_inject_sealed(cluster_world(cluster), &from, to, noise, len);
        else
            host_inject(cluster_world(cluster), &from, to, noise, len);
    }
}

/* --- Replays --- */

void byzantine_listen(struct cluster *cluster)
{
    struct world *world = cluster_world(cluster);

    if (world->capture == NULL)
        world->capture = memory_new(1, sizeof(*world->capture));
}

void byzantine_replay(struct cluster *cluster, struct random *random, size_t packets,
                      const struct addr *from)
{
    struct world *world = cluster_world(cluster);

    byzantine_listen(cluster);
    byzantine_trace(cluster, SIZE_MAX, 'R', packets);
    for (size_t i = 0; i < packets; i++) {
        const struct captured *packet = capture_draw(world->capture, random);

        if (packet == NULL)
            continue;
        struct addr source = from != NULL ? *from : cluster_addr(cluster, packet->from);
        host_inject(world, &source, packet->to, packet->bytes, packet->len);
    }
}

void byzantine_record(struct cluster *cluster, size_t to)
{
    struct world *world = cluster_world(cluster);

    assert(world->recording == NULL);
    world->recording = memory_new(1, sizeof(*world->recording));
    world->recording->to = (uint32_t)to;
}

size_t byzantine_repeat(struct cluster *cluster, size_t first, size_t packets,
                        const struct addr *from)
{
    struct world *world = cluster_world(cluster);
    const struct recording *recording = world->recording;
    size_t end = packets < recording->count - first ? first + packets : recording->count;

    byzantine_trace(cluster, SIZE_MAX, 'D', packets);
    for (size_t i = first; i < end; i++) {
        const struct captured *packet = &recording->all[i];
        struct addr source = from != NULL ? *from : cluster_addr(cluster, packet->from);

        host_inject(world, &source, packet->to, packet->bytes, packet->len);
    }
    return recording->count - end;
}

/* Sends the signed statements in a recorded packet to all nodes again. */
static void say_again(struct cluster *cluster, size_t liar, const struct captured *packet)
{
    const struct world *world = cluster_world(cluster);
    uint8_t plain[PACKET_PLAIN_MAX_BYTES];
    size_t plain_len = 0;
    struct wire_reader reader;
    struct wire_header header;
    struct wire_message message;

    if (seal_open(&world->keyring, packet->bytes, packet->len, plain, sizeof(plain), &plain_len) !=
            SEAL_OK ||
        !wire_read_header(&reader, span_of(plain, plain_len), &header))
        return;
    while (wire_read_next(&reader, &message) == WIRE_NEXT_MESSAGE)
        if (message.type == WIRE_NEWS || message.type == WIRE_SPREAD_NEWS ||
            message.type == WIRE_SPREAD_BATCH || message.type == WIRE_RANGE ||
            message.type == WIRE_MEMBERS)
            byzantine_send_each(cluster, liar, NULL, SIZE_MAX, &message);
}

void byzantine_replay_statements(struct cluster *cluster, struct random *random, size_t liar,
                                 size_t packets)
{
    byzantine_listen(cluster);
    byzantine_trace(cluster, liar, 'S', packets);
    for (size_t i = 0; i < packets && byzantine_core(cluster, liar) != NULL; i++) {
        const struct captured *packet = capture_draw(cluster_world(cluster)->capture, random);
        struct captured copy;

        if (packet == NULL)
            continue;
        /* Copy the packet, because sending records new packets, which may overwrite this one. */
        copy = *packet;
        say_again(cluster, liar, &copy);
    }
}

/* --- Reflection --- */

struct addr byzantine_victim(uint32_t number)
{
    return (struct addr){.family = ADDR_IPV4,
                         /* A documentation address (RFC 5737), which no real host has. */
                         .ip = {192, 0, 2, (uint8_t)number},
                         .port = (uint16_t)(1024 + number / 256)};
}

static struct wire_message join_of(struct span alive, uint64_t request, bool is_padded)
{
    static const uint8_t zeros[JOIN_ROOM_BYTES];

    return (struct wire_message){
        .type = WIRE_JOIN,
        .join = {.statement = alive,
                 .request = request,
                 .padding = span_of(zeros, is_padded ? JOIN_ROOM_BYTES - alive.len : 0)}};
}

/* Creates the ALIVE of a made-up identity (a Sybil), signed with its own key. Any member can create
 * as many as it likes. */
static struct blob *sybil_alive(const struct gossip *core, const struct addr *victim,
                                uint64_t epoch, struct key_pair *identity)
{
    struct hash seed;
    struct alive alive = {.epoch = epoch,
                          .incarnation = 1,
                          .name = span_of_text("sybil"),
                          .address_count = 1,
                          .protocol_version = PROTOCOL_VERSION};

    hash_of("traitor-sybil", victim->ip, sizeof(victim->ip), &seed);
    seed.bytes[0] ^= (uint8_t)victim->port;
    seed.bytes[1] ^= (uint8_t)(victim->port >> 8);
    key_pair_from_seed(seed.bytes, identity);
    alive.id = identity->public;
    alive.addresses[0] = *victim;
    return statement_of_alive(&alive, identity, &core->scope);
}

/* Introduces a made-up member at the victim's address and requests data in its name, so that the
 * answers flood the victim. */
static void bait_with_life(struct cluster *cluster, struct gossip *core, struct random *random,
                           size_t at, const struct addr *victim)
{
    struct key_pair identity;
    uint8_t bytes[STATEMENT_MAX_BYTES + 8];
    struct wire_writer list = {bytes, 0, sizeof(bytes), false};
    uint64_t epoch = core->now.wall_ms;
    struct blob *alive = sybil_alive(core, victim, epoch, &identity);
    struct wire_message messages[10];
    size_t count = 0;

    wire_put_bin(&list, blob_span(alive));
    messages[count++] =
        (struct wire_message){.type = WIRE_NEWS, .news.statements = wire_list_of(&list, 1)};
    messages[count++] = ask_members(random);
    for (int i = 0; i < 8 && core->registry->log_count > 0; i++)
        messages[count++] = ask_log(any_log(core, random), random);
    struct wire_header header = {node_tag(&identity.public), epoch, cluster_tag(cluster, at), 1};
    send_by_hand(cluster, victim, at, &header, messages, count);
    blob_release(alive);
}

static void bait_with_join(struct cluster *cluster, struct gossip *core, size_t at,
                           const struct addr *victim, bool is_padded)
{
    struct wire_message join =
        join_of(blob_span(core->members->self->life->statement), core->join->request, is_padded);
    struct wire_header header = {core->tag, core->epoch, 0, 0};

    send_by_hand(cluster, victim, at, &header, &join, 1);
}

void byzantine_reflect(struct cluster *cluster, struct random *random, size_t liar,
                       enum byzantine_bait bait, size_t at, const struct addr *victim)
{
    struct gossip *core = byzantine_core(cluster, liar);
    struct member *member = byzantine_member(cluster, core, at);

    if (member == NULL || member == core->members->self)
        return;
    const struct log *log = any_log(core, random);
    struct wire_message ping = {.type = WIRE_PING,
                                .probe = {.random = random_next(random),
                                          .members_digest = UINT64_MAX,
                                          .records_digest = UINT64_MAX}};
    struct wire_header header = {core->tag, core->epoch, member->life->tag, 0};
    byzantine_trace(cluster, liar, 'B', (uint64_t)at << 8 | (uint64_t)bait);
    if (bait == BAIT_REPLAY) {
        byzantine_replay(cluster, random, 1, victim);
    } else if (bait == BAIT_ALIVE) {
        bait_with_life(cluster, core, random, at, victim);
    } else if (bait == BAIT_JOIN || bait == BAIT_JOIN_BARE) {
        bait_with_join(cluster, core, at, victim, bait == BAIT_JOIN);
    } else if (bait == BAIT_OWN_KEY) {
        header.sender = member->life->tag;
        send_by_hand(cluster, victim, at, &header, &ping, 1);
    } else {
        header.counter = ++link_of(core, member)->sent_counter;
        if (bait == BAIT_PULL)
            ping = log != NULL ? ask_log(log, random) : ask_members(random);
        send_by_hand(cluster, victim, at, &header, &ping, 1);
    }
}
