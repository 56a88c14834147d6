// SPDX-License-Identifier: Apache-2.0
/* homes.c - simulates a cluster with many peers in one process, for a real node to join
 *
 * Usage: homes PEERS AT_ONCE CHURN
 *
 * The cluster has ten homes (nodes where peers are registered). Each is a `struct gossip` with its
 * own UDP socket on 127.0.0.1, and holds a tenth of the leases. A peer has a 36-character id, two
 * of 1,000 archetypes, and 100 bytes of metadata. Only the first home copies the peers of all
 * others, because ten copies of a million peers would take minutes. Then the program prints the
 * first home's address, to be used as --seed. From then on, it performs CHURN operations per
 * second: it registers a peer, renews one, and removes the oldest one, in turn. Half of the removed
 * peers are deregistered, and half expire. On SIGTERM, it prints its counters as JSON and ends.
 *
 * Peers are registered AT_ONCE at a time, and each such batch shares a signature.
 *
 * All homes run on one thread and share the store of verified statements, like the simulator's
 * nodes. Otherwise ten homes would verify a million signatures nine times before they are ready. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/inspect.h"
#include "node/cluster/driver.h"
#include "node/cluster/udp.h"
#include "node/storage/keyring.h"
#include "node/system/clock.h"

#define CLUSTER        "aurora"
#define HOMES          10
#define PEERS_MAX      10000000
#define ARCHETYPES     1000
#define METADATA_BYTES 100
#define UUID_CHARS     36
/* Timers and packets are not handled after each operation, which would be slow, but after FILL_STEP
 * batches of registrations at the start, and after CHURN_STEP operations later. */
#define FILL_STEP       256
#define CHURN_STEP      64
#define RECEIVE_BATCHES 4
#define SWEEP_MS        60000
#define LOOK_MS         50 /* how often to check whether all simulated nodes are ready */

struct home {
    struct gossip *core;
    struct udp udp;
    uint64_t tag;
    /* The peers registered on this node are numbered `first` to `next` - 1. */
    uint64_t first, next;
};

static struct {
    uint64_t peers, churn;
    unsigned at_once;
} options;

static struct {
    uint64_t expired, refused;
    /* How many times a simulated node considered another one suspect or dead. */
    uint64_t not_alive;
} counted;

static struct home homes[HOMES];
static struct blob_store *store;
static uint64_t request;
static volatile sig_atomic_t must_stop;

static void fail(const char *what, const char *why)
{
    fprintf(stderr, "homes: %s: %s\n", what, why);
    exit(1);
}

/* --- Peers --- */

/* splitmix64 (Steele, Lea and Flood 2014). Everything about a peer is computed from its number, so
 * that nothing needs to be stored. */
static uint64_t mix(uint64_t number)
{
    number += 0x9e3779b97f4a7c15u;
    number = (number ^ number >> 30) * 0xbf58476d1ce4e5b9u;
    number = (number ^ number >> 27) * 0x94d049bb133111ebu;
    return number ^ number >> 31;
}

static uint64_t draw(unsigned home, uint64_t number, unsigned what)
{
    return mix(mix(mix(number) ^ home) ^ what);
}

static struct span uuid_of(unsigned home, uint64_t number, char out[UUID_CHARS + 1])
{
    uint64_t high = draw(home, number, 1), low = draw(home, number, 2);

    snprintf(out, UUID_CHARS + 1,
             "%08" PRIx64 "-%04" PRIx64 "-4%03" PRIx64 "-8%03" PRIx64 "-%012" PRIx64, high >> 32,
             high >> 16 & 0xffff, high & 0xfff, low >> 48 & 0xfff, low & 0xffffffffffffu);
    return span_of(out, UUID_CHARS);
}

static struct span text_span(const char *text)
{
    return span_of(text, strlen(text));
}

/* Writes metadata whose length is always METADATA_BYTES. */
static void write_metadata(uint64_t dice, char out[METADATA_BYTES + 1])
{
    int used = snprintf(out, METADATA_BYTES + 1,
                        "{\"model\":\"worker\",\"zone\":\"rack-%02u\",\"version\":\"1.4.2\","
                        "\"load\":%u,\"note\":\"%016" PRIx64,
                        (unsigned)(dice >> 40 & 63), (unsigned)(dice >> 48) % 100, dice);

    memset(out + used, '.', (size_t)(METADATA_BYTES - 2 - used));
    memcpy(out + METADATA_BYTES - 2, "\"}", 3);
}

/* A registration, and the strings that it points to. */
struct drawn {
    struct gossip_registration registration;
    char id[UUID_CHARS + 1], archetypes[2][24], address[24], metadata[METADATA_BYTES + 1];
};

static void draw_peer(unsigned index, uint64_t number, struct drawn *out)
{
    uint64_t dice = draw(index, number, 3);
    unsigned first = (unsigned)(dice % ARCHETYPES);
    unsigned second = (first + 1 + (unsigned)(dice >> 32) % (ARCHETYPES - 1)) % ARCHETYPES;
    struct peer_description *peer = &out->registration.peer;

    out->registration = (struct gossip_registration){.peer = {.archetype_count = 2}};
    snprintf(out->archetypes[0], sizeof out->archetypes[0], "archetype-%03u", first);
    snprintf(out->archetypes[1], sizeof out->archetypes[1], "archetype-%03u", second);
    snprintf(out->address, sizeof out->address, "10.%u.%u.%u", (unsigned)(dice >> 8 & 255),
             (unsigned)(dice >> 16 & 255), (unsigned)(dice >> 24 & 255));
    write_metadata(dice, out->metadata);
    peer->peer_id = uuid_of(index, number, out->id);
    peer->archetypes[0] = text_span(out->archetypes[0]);
    peer->archetypes[1] = text_span(out->archetypes[1]);
    peer->address = text_span(out->address);
    peer->port = (uint16_t)(1024 + dice % 60000);
    peer->metadata = text_span(out->metadata);
    peer->ttl_s = PEER_TTL_MAX_S;
}

/* Registers `count` more peers on a simulated node. */
static void register_peers(unsigned index, unsigned count, struct gossip_time now)
{
    struct drawn drawn[SIGNED_TOGETHER_MAX];
    struct gossip_command commands[SIGNED_TOGETHER_MAX], *all[SIGNED_TOGETHER_MAX];

    for (unsigned i = 0; i < count; i++) {
        draw_peer(index, homes[index].next++, &drawn[i]);
        commands[i] = (struct gossip_command){++request, GOSSIP_REGISTER,
                                              .registration = &drawn[i].registration};
        all[i] = &commands[i];
    }
    gossip_command(homes[index].core, now, all, count);
}

/* --- Main loop --- */

static void on_event(const struct home *home, const struct gossip_event *event)
{
    if (event->kind == GOSSIP_EVENT_PEER_DOWN && event->peer.reason == PEER_DOWN_EXPIRED &&
        event->peer.home == home->tag)
        counted.expired++;
    if (event->kind == GOSSIP_EVENT_REPLY && event->reply.result != RESULT_OK)
        counted.refused++;
    if (event->kind == GOSSIP_EVENT_MEMBER && event->member.state >= MEMBER_SUSPECT &&
        event->member.state <= MEMBER_DEAD)
        counted.not_alive++;
    if (event->kind == GOSSIP_EVENT_CONFLICT)
        fail("conflict", "a key or name is in use elsewhere");
}

static void drain(struct home *home, struct gossip_time now)
{
    struct gossip_event event;

    gossip_check_all(home->core, now);
    for (;;) {
        struct udp_packet *packet = udp_slot(&home->udp);

        if (!gossip_next_packet(home->core, now, &packet->addr, packet->bytes, &packet->len))
            break;
        udp_queue(&home->udp);
    }
    udp_flush(&home->udp);
    while (gossip_next_event(home->core, &event)) {
        on_event(home, &event);
        gossip_event_release(&event);
    }
}

static void receive(struct home *home)
{
    bool is_empty = false;

    for (int batch = 0; batch < RECEIVE_BATCHES && !is_empty; batch++) {
        size_t count = udp_receive(&home->udp, 0, &is_empty);
        struct gossip_time now = driver_now();

        for (size_t i = 0; i < count; i++) {
            const struct udp_packet *packet = &home->udp.in[i];

            (void)gossip_receive(home->core, now, &packet->addr, packet->bytes, packet->len);
        }
        drain(home, now);
    }
}

static void tick(struct home *home)
{
    struct gossip_time now = driver_now();

    gossip_tick(home->core, now);
    drain(home, now);
}

static int wait_ms(uint64_t by_ms)
{
    uint64_t deadline_ms = by_ms, now_ms = clock_mono_ms();

    for (unsigned i = 0; i < HOMES; i++) {
        uint64_t next_ms = gossip_deadline_ms(homes[i].core);

        deadline_ms = next_ms < deadline_ms ? next_ms : deadline_ms;
    }
    if (deadline_ms <= now_ms)
        return 0;
    return deadline_ms - now_ms < LOOK_MS ? (int)(deadline_ms - now_ms) : LOOK_MS;
}

/* Waits for packets and timers, at most until `by_ms`, and handles them. */
static void run_once(uint64_t by_ms)
{
    struct pollfd polled[HOMES];

    for (unsigned i = 0; i < HOMES; i++)
        polled[i] = (struct pollfd){.fd = homes[i].udp.fds[0], .events = POLLIN};
    if (poll(polled, HOMES, wait_ms(by_ms)) < 0 && errno != EINTR)
        fail("poll", strerror(errno));
    for (unsigned i = 0; i < HOMES; i++) {
        if (polled[i].revents != 0)
            receive(&homes[i]);
        if (gossip_deadline_ms(homes[i].core) <= clock_mono_ms())
            tick(&homes[i]);
    }
}

/* --- Start --- */

static void home_open(unsigned index)
{
    struct home *home = &homes[index];
    struct gossip_config config = {0};
    struct addr addr = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}}, failed;
    uint8_t seed[KEY_SEED_BYTES];
    char name[16], error[ERROR_MAX_BYTES];

    if (!udp_open(&home->udp, &addr, 1, &failed))
        fail("socket", strerror(errno));
    gossip_config_defaults(&config);
    snprintf(name, sizeof name, "home-%u", index);
    config.cluster = CLUSTER;
    config.name = name;
    config.addresses[0] = home->udp.addrs[0];
    config.address_count = 1;
    key_seed_generate(seed);
    key_pair_from_seed(seed, &config.identity);
    home->tag = node_tag(&config.identity.public);
    if (!keyring_load(&config.keyring, CLUSTER, "", error))
        fail("key", error);
    key_random(config.seed, sizeof config.seed);
    config.epoch = clock_wall_ms() / 1000;
    config.store = store;
    /* Set the limits high enough that churn never reaches them. */
    config.records_max = PEERS_MAX * 2;
    config.records_per_home_max = PEERS_MAX * 2;
    home->core = gossip_new(&config, driver_now());
    gossip_hold_pulls(home->core, index > 0);
    tick(home); /* without seeds, the node has nobody to sync with, so it is ready immediately */
}

/* Registers a simulated node's share of the peers, before the nodes know each other. */
static void home_fill(unsigned index)
{
    struct home *home = &homes[index];
    uint64_t count = options.peers / HOMES + (index < options.peers % HOMES);

    while (home->next < count && must_stop == 0) {
        struct gossip_time now = driver_now();

        for (int i = 0; i < FILL_STEP && home->next < count; i++) {
            uint64_t left = count - home->next;

            register_peers(index, left < options.at_once ? (unsigned)left : options.at_once, now);
        }
        tick(home);
    }
}

static bool are_ready(void)
{
    struct gossip_status status;

    for (unsigned i = 0; i < HOMES; i++) {
        gossip_status_now(homes[i].core, &status);
        if (status.members_alive < HOMES)
            return false;
    }
    gossip_status_now(homes[0].core, &status);
    return status.converged && status.logs_behind == 0 && status.records_held >= options.peers;
}

static void meet(void)
{
    uint64_t look_ms = 0;

    for (unsigned i = 1; i < HOMES; i++)
        gossip_join(homes[i].core, driver_now(), &homes[0].udp.addrs[0], 1);
    for (;;) {
        uint64_t now_ms = clock_mono_ms();

        if (must_stop != 0)
            return;
        if (now_ms >= look_ms) {
            if (are_ready())
                return;
            look_ms = now_ms + LOOK_MS;
        }
        run_once(look_ms);
    }
}

/* --- Churn --- */

/* Deregisters the node's oldest peer. With `is_silent`, registers it again with the shortest TTL
 * instead, so that it expires. */
static void end_oldest(unsigned index, bool is_silent, struct gossip_time now)
{
    struct home *home = &homes[index];
    struct drawn drawn;

    draw_peer(index, home->first++, &drawn);
    if (is_silent) {
        drawn.registration.peer.ttl_s = PEER_TTL_MIN_S;
        gossip_register(home->core, now, ++request, &drawn.registration);
        return;
    }
    gossip_deregister(home->core, now, ++request, drawn.registration.peer.peer_id, NULL);
}

/* Performs operation `number` of the churn. The nodes take turns, and each registers a peer, renews
 * a random one, and removes its oldest one. */
static void churn_one(uint64_t number, struct gossip_time now)
{
    unsigned index = (unsigned)(number % HOMES);
    struct home *home = &homes[index];
    uint64_t round = number / HOMES, kind = round % 3;
    char id[UUID_CHARS + 1];

    if (kind == 0 || home->first == home->next) {
        register_peers(index, 1, now);
    } else if (kind == 1) {
        uint64_t any = home->first + mix(number) % (home->next - home->first);

        gossip_heartbeat(home->core, now, ++request, uuid_of(index, any, id), NULL);
    } else {
        end_oldest(index, round / 3 % 2 == 1, now);
    }
}

static void churn(uint64_t started_ms, uint64_t *done)
{
    struct gossip_time now = driver_now();
    uint64_t due = (now.mono_ms - started_ms) * options.churn / 1000;

    for (int i = 0; i < CHURN_STEP && *done < due; i++)
        churn_one((*done)++, now);
    for (unsigned i = 0; i < HOMES; i++)
        drain(&homes[i], now);
}

static void serve(void)
{
    uint64_t started_ms = clock_mono_ms(), swept_ms = started_ms, done = 0;

    while (must_stop == 0) {
        uint64_t now_ms = clock_mono_ms();

        run_once(options.churn > 0 ? now_ms + 1 : UINT64_MAX);
        if (options.churn > 0)
            churn(started_ms, &done);
        if (now_ms - swept_ms > SWEEP_MS) {
            blob_store_sweep(store);
            swept_ms = now_ms;
        }
    }
}

/* --- End --- */

static void say_counters(void)
{
    struct gossip_status status;
    uint64_t accusations = 0;

    for (unsigned i = 0; i < HOMES; i++) {
        gossip_status_now(homes[i].core, &status);
        accusations += status.stats.accusations_made;
    }
    printf("{\"expired\":%" PRIu64 ",\"refused\":%" PRIu64 ",\"accusations\":%" PRIu64
           ",\"not_alive\":%" PRIu64 "}\n",
           counted.expired, counted.refused, accusations, counted.not_alive);
}

static void homes_close(void)
{
    for (unsigned i = 0; i < HOMES; i++) {
        gossip_free(homes[i].core);
        udp_close(&homes[i].udp);
    }
    blob_store_free(store);
}

static void on_signal(int number)
{
    (void)number;
    must_stop = 1;
}

int main(int argc, char **argv)
{
    struct sigaction action = {.sa_handler = on_signal};

    if (argc != 4)
        fail("usage", "homes PEERS AT_ONCE CHURN");
    options.peers = strtoull(argv[1], NULL, 10);
    options.at_once = (unsigned)strtoul(argv[2], NULL, 10);
    options.churn = strtoull(argv[3], NULL, 10);
    if (options.peers > PEERS_MAX || options.at_once < 1 || options.at_once > SIGNED_TOGETHER_MAX)
        fail("usage", "too many peers, or too many at once");
    if (!key_library_init())
        fail("libsodium", "cannot be used");
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGINT, &action, NULL);
    store = blob_store_new();
    for (unsigned i = 0; i < HOMES; i++)
        home_open(i);
    for (unsigned i = 0; i < HOMES; i++)
        home_fill(i);
    meet();
    printf("127.0.0.1:%u\n", (unsigned)homes[0].udp.addrs[0].port);
    fflush(stdout);
    counted.not_alive = 0; /* ignore suspicions from before the nodes knew each other */
    serve();
    say_counters();
    homes_close();
    return 0;
}
