// SPDX-License-Identifier: Apache-2.0
/* scenario_restarts.c - restarts: which saved peers return after several kinds of restart
 *
 * Each world has one kind of fault, with random times and nodes. Its steps do not overlap, so each
 * has exactly one correct result. */
#include <stdio.h>

#include "gossip/saving.h"
#include "gossip/wire/reports.h"
#include "sim/checks/check.h"
#include "sim/scenarios/grid.h"
#include "sim/services/services.h"

enum { SETTLE_MS = 20000, HOUR_MS = 3600000, OVERLAP_ROUNDS = 12 };

struct site {
    struct cluster *cluster;
    struct services *services;
    struct random random;
    size_t count;
    size_t home, other; /* two different nodes */
    unsigned restarts;
};

static uint64_t draw_between(struct site *site, uint64_t least_ms, uint64_t most_ms)
{
    return least_ms + random_below(&site->random, most_ms - least_ms + 1);
}

static bool draw_half(struct site *site)
{
    return random_chance(&site->random, 0.5);
}

static void start_all_but(struct site *site, size_t absent)
{
    for (size_t node = 0; node < site->count; node++)
        if (node != absent && !cluster_is_running(site->cluster, node))
            cluster_start(site->cluster, node);
    site->restarts++;
}

/* Reports a violation for each running node that does not meet the condition on a peer. */
static void expect(struct site *site, enum invariant which, struct condition condition,
                   const char *what)
{
    check_asked(cluster_world(site->cluster), which);
    for (size_t node = 0; node < site->count; node++)
        if (cluster_is_running(site->cluster, node) &&
            !cluster_holds_at(site->cluster, node, condition))
            check_failed(cluster_world(site->cluster), node, which, "peer %s %s", condition.peer_id,
                         what);
}

/* The home node, or all nodes, are killed or lose power several times per TTL. One client has died,
 * and the other sends heartbeats. A power cut may hide heartbeats for as long as they are unsynced.
 */
static void crash_loop(struct site *site)
{
    struct cluster *c = site->cluster;
    uint32_t ttl_s = (uint32_t)draw_between(site, 15, 60);
    struct gossip_registration dead = cluster_registration("dead", ttl_s);
    uint64_t ttl_ms = ttl_s * UINT64_C(1000), up_ms = draw_between(site, 2500, ttl_ms / 4);
    bool stops_all = draw_half(site), cuts_power = random_chance(&site->random, 0.3);
    uint64_t end_us =
        cluster_now_us(c) + (2 * ttl_ms + cuts_power * (2 * ttl_ms + SAVE_LAZY_MS)) * 1000;

    dead.peer.is_supervised = draw_half(site);
    cluster_register_as(c, site->home, &dead);
    cluster_register_ttl(c, site->home, "alive", ttl_s);
    cluster_client_start(c, "alive", 1000, &site->home, 1, false);
    while (cluster_now_us(c) < end_us + 2 * ttl_ms * 1000) {
        cluster_run_for(c, up_ms);
        expect(site, I41, peer_visible("alive"), "is missing although it sends heartbeats");
        if (cluster_now_us(c) > end_us)
            expect(site, I9, peer_hidden("dead"), "is listed long after the end of its lease");
        for (size_t node = 0; node < site->count; node++)
            if (stops_all || node == site->home)
                (cuts_power ? cluster_power_cut : cluster_crash)(c, node);
        cluster_run_for(c, draw_between(site, 10, ttl_ms / 3));
        start_all_but(site, SIZE_MAX);
    }
}

/* A lease whose last heartbeat a power cut has lost must still last for its TTL. */
static void lost_heartbeat(struct site *site)
{
    struct cluster *c = site->cluster;

    cluster_register_ttl(c, site->home, "slow", 60);
    cluster_run_for(c, draw_between(site, 20000, 55000));
    cluster_heartbeat(c, site->home, "slow");
    cluster_run_for(c, 1000);
    cluster_power_cut(c, site->home);
    start_all_but(site, SIZE_MAX);
    cluster_run_for(c, 58000);
    expect(site, I41, peer_visible("slow"), "is missing before the end of its lease");
    cluster_run_for(c, SETTLE_MS);
    expect(site, I9, peer_hidden("slow"), "is listed long after the end of its lease");
}

/* A node is off while two peers are deregistered and forgotten, and starts with the time at which
 * it stopped. The other nodes may have restarted meanwhile, one at a time. */
static void stopped_clock(struct site *site)
{
    struct cluster *c = site->cluster;
    struct service *service =
        service_start(site->services, &(struct service_options){.node = site->home});
    const char *ids[] = {"plain", service_id(service)};
    bool others_restart = draw_half(site);

    cluster_register(c, site->home, ids[0]);
    cluster_run_for(c, SETTLE_MS);
    cluster_crash(c, site->other);
    uint64_t stopped_us = cluster_now_us(c);
    service_end(service);
    cluster_deregister(c, site->home, ids[0]);
    cluster_run_for(c, draw_between(site, HOUR_MS / 4, HOUR_MS / 2));
    for (size_t node = 0; others_restart && node < site->count; node++) {
        if (node != site->other)
            cluster_restart(c, node, DISK_LATEST);
        cluster_run_for(c, SETTLE_MS);
    }
    cluster_run_for(c, draw_between(site, 0, HOUR_MS / 4));
    cluster_set_clock(c, site->other, -(int64_t)((cluster_now_us(c) - stopped_us) / 1000));
    start_all_but(site, SIZE_MAX);
    if (draw_half(site)) { /* its network comes up late, and until then it cannot know better */
        cluster_isolate(c, site->other);
        cluster_run_for(c, SETTLE_MS);
        cluster_heal(c);
        cluster_run_for(c, SETTLE_MS);
    }
    for (int second = 0; second < SETTLE_MS / 1000; second++) {
        cluster_run_for(c, 1000);
        expect(site, I40, peer_hidden(ids[0]), "has returned after its deregistration");
        expect(site, I9, peer_hidden(ids[1]), "has returned after the end of its lease");
    }
}

/* All nodes are down for longer than any grace period, and a running service's node stays down. */
static void long_outage(struct site *site)
{
    struct cluster *c = site->cluster;
    struct service *service =
        service_start(site->services, &(struct service_options){.node = site->home});

    cluster_register_ttl(c, site->home, "plain", 60);
    cluster_run_for(c, SETTLE_MS);
    for (int outages = draw_half(site) ? 1 : 2; outages > 0; outages--) {
        cluster_crash_all(c);
        cluster_run_for(c, draw_between(site, HOUR_MS / 20, HOUR_MS));
        start_all_but(site, site->home);
        cluster_run_for(c, outages > 1 ? draw_between(site, 0, SETTLE_MS / 2) : SETTLE_MS);
    }
    expect(site, I9, peer_hidden("plain"), "has returned after the end of its lease");
    check_asked(cluster_world(c), I48);
    if (service_grade(service, site->other) != CHOICE_GOOD)
        check_failed(cluster_world(c), site->other, I48, "%s runs, but gets no traffic",
                     service_id(service));
}

static bool is_in_maintenance(struct site *site, size_t node, const char *id)
{
    struct gossip_peer_info peer;
    struct record record;

    return gossip_peer_find(cluster_core(site->cluster, node), span_of_text(id), &peer) &&
           statement_read_record(blob_span(peer.record), &record) &&
           reports_of_record(&record).values.is_in_maintenance;
}

/* Maintenance overlaps a registration that moves the peer, and all nodes are killed just after the
 * response. The old home node may be slow to reach the new one, and may make another write. */
static void overlap_once(struct site *site, const char *id)
{
    struct cluster *c = site->cluster;
    struct command report = {
        .kind = COMMAND_REPORT, .peer_id = span_of_text(id), .change.maintenance = MAINTENANCE_ON};
    struct gossip_registration update = cluster_registration(id, PEER_TTL_MAX_S);

    cluster_register_as(c, site->home, &update);
    update.peer.port++;
    cluster_run_for(c, 1000);
    if (draw_half(site))
        cluster_cut_one_way(c, NODES(site->home), NODES(site->other));
    uint64_t request = cluster_ask_home(c, random_below(&site->random, site->count), &report);
    cluster_run_for(c, draw_between(site, 0, 1));
    cluster_ask_register_as(c, site->other, &update);
    while (!cluster_answer(c, request).is_done)
        cluster_run_for(c, 1);
    if (draw_half(site)) {
        cluster_run_for(c, draw_between(site, 0, 30));
        cluster_register(c, site->home, "bystander");
    }
    cluster_crash_all(c);
    cluster_heal(c);
    start_all_but(site, SIZE_MAX);
    cluster_run_for(c, SETTLE_MS);
    check_asked(cluster_world(c), I39);
    for (size_t node = 0; node < site->count; node++)
        if (cluster_answer(c, request).result == RESULT_OK && !is_in_maintenance(site, node, id))
            check_failed(cluster_world(c), node, I39, "peer %s has lost its maintenance", id);
}

static void overlapping_writes(struct site *site)
{
    char id[32];

    for (size_t node = 0; node < site->count; node++)
        cluster_set_disk(site->cluster, node, (struct disk_faults){.is_batching = true});
    for (int round = 0; round < OVERLAP_ROUNDS; round++) {
        snprintf(id, sizeof(id), "web-%d", round);
        overlap_once(site, id);
    }
}

static const struct restart_fault {
    const char *label;
    void (*inject)(struct site *);
} faults[] = {
    {"restarts more frequent than the TTL", crash_loop},
    {"a power cut just after a heartbeat", lost_heartbeat},
    {"a clock that stood still", stopped_clock},
    {"a long outage, one node stays down", long_outage},
    {"a kill just after overlapping writes", overlapping_writes},
};

static void restarts_live(struct cell *cell, struct cluster *cluster)
{
    const struct restart_fault *fault = cell_kind(cell);
    struct site site = {cluster, services_new(cluster), random_stream(cluster_seed(cluster), 'R'),
                        .count = cluster_nodes(cluster)};

    site.home = random_below(&site.random, site.count);
    site.other = (site.home + 1 + random_below(&site.random, site.count - 1)) % site.count;
    if (!cell_boot(cell, cluster))
        return;
    cluster_set_wait(cluster, WAIT_NEARBY);
    cluster_run_for(cluster, draw_between(&site, 0, SETTLE_MS));
    fault->inject(&site);
    cell->out->value[0] = site.restarts;
}

const struct scenario scenario_restarts = {
    .name = "restarts",
    .what = "crash loops, stopped clocks and outages must neither lose a saved peer nor revive one",
    .nodes = 3,
    .nodes_least = 3,
    .ends_itself = true,
    .takes = TAKES({SET_REPETITIONS, 10}, {SET_SEEDS, 3}),
    .kinds = KINDS(faults),
    .starts_itself = true,
    .values = 1,
    .live = restarts_live,
    .sheet = "Restarts in each world",
    .columns = "fault|restarts",
    .figures = FIGURES({"restarts", grid_sum, 0, NULL, 0}),
};
