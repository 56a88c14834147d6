// SPDX-License-Identifier: Apache-2.0
/* scenario_known.c - known and known-holder: nodes agree on the services that should be running
 *
 * Each node runs the daemon's own code from gossip/known/. A model that shares nothing with it
 * notes which facts must have reached each disk. A rolled-back node keeps its table, and relays
 * carriers, but does not run that code. */
#include "sim/scenarios/grid.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/known/known_round.h"
#include "sim/base/random.h"

enum { STEP_MS = 300000, HOUR_STEPS = 12, HISTORY_STEPS = 6 * HOUR_STEPS, NAMES = 3 };
enum { JOB_TTL_S = 1200, HELD_ENTRIES = 50, IDS_MAX = 512, RETIRED = -1 };
enum { KNOWN_WRITES = 0, KNOWN_ENTRIES, KNOWN_VALUES };

static const char *const names[NAMES] = {"a", "b", "c"};

static const struct clocks {
    const char *label;
    int64_t skew_ms;
} clocks[] = {{"within 2 minutes", 120000}, {"within 3 hours", 10800000}};

struct known_host {
    struct known_round round;
    uint64_t digest; /* of the registry, when its records were last passed to the round */
    bool is_rolled_back, is_apart;
    /* The model: for each name, the step of the last write that this disk must have, the last step
     * at which the service had run for two hours, and for how many steps the node has seen it. */
    int written[NAMES], proven[NAMES], streak[NAMES];
};

struct known_site {
    struct cell *cell;
    struct cluster *c;
    struct random random;
    struct known_host *hosts;
    struct known_signer signer;
    char ids[IDS_MAX][KNOWN_CARRIER_ID_SIZE]; /* of all instances and carriers so far */
    size_t id_count, most_entries;
    uint64_t writes; /* of carriers, without renewals */
    int step, last_seen[NAMES];
    int counts[NAMES][HISTORY_STEPS + 1]; /* what an administrator wrote in each step, or 0 */
};

/* --- The hosts --- */

static bool host_runs(const struct known_site *site, size_t node)
{
    return cluster_is_running(site->c, node) && !site->hosts[node].is_rolled_back;
}

static void site_follow(struct known_site *site, const char *id)
{
    for (size_t i = 0; i < site->id_count; i++)
        if (strcmp(site->ids[i], id) == 0)
            return;
    snprintf(site->ids[site->id_count++], sizeof *site->ids, "%s", id);
}

static const struct blob *host_record(struct known_site *site, size_t node, struct span id)
{
    struct gossip_peer_info info;

    return gossip_peer_find(cluster_core(site->c, node), id, &info) && info.visible ? info.record
                                                                                    : NULL;
}

static void host_register(struct known_site *site, size_t node, const struct known_carrier *carrier)
{
    site->writes += !carrier->registration.is_automatic;
    site_follow(site, carrier->id);
    cluster_ask_register_as(site->c, node, &carrier->registration);
}

static void host_tick(struct known_site *site, size_t node)
{
    struct known_host *host = &site->hosts[node];
    uint64_t digest = cluster_status(site->c, node).view_digest[0];
    struct gossip_time now = cluster_time(site->c, node);
    const struct gossip *core = cluster_core(site->c, node);
    struct known_carrier carrier;
    enum known_step step;

    known_round_set_signer(&host->round, &site->signer);
    for (size_t i = 0; digest != host->digest && i < site->id_count; i++) {
        const struct blob *record = host_record(site, node, span_of_text(site->ids[i]));

        if (record != NULL)
            known_round_on_record(&host->round, core, record, now);
    }
    host->digest = digest;
    while ((step = known_round_step(&host->round, core, now, &carrier)) != KNOWN_DONE)
        if (step == KNOWN_REGISTER)
            host_register(site, node, &carrier);
    if (host->round.table.count > site->most_entries)
        site->most_entries = host->round.table.count;
}

static void known_site_run(struct known_site *site, uint64_t ms)
{
    for (uint64_t at = 0; at < ms; at += KNOWN_TICK_MS) {
        for (size_t node = 0; node < cluster_nodes(site->c); node++)
            if (host_runs(site, node))
                host_tick(site, node);
        cluster_run_for(site->c, KNOWN_TICK_MS);
    }
}

/* Keeps only what the file `services` has, or nothing on a new disk. */
static void host_restart(struct known_site *site, size_t node, enum disk disk)
{
    struct known_host *host = &site->hosts[node];
    struct known_table saved = host->round.table;

    if (cluster_is_running(site->c, node))
        cluster_crash(site->c, node);
    cluster_restart(site->c, node, disk);
    if (disk == DISK_NONE)
        *host = (struct known_host){.is_apart = host->is_apart};
    host->round = (struct known_round){0};
    host->digest = 0;
    memset(host->streak, 0, sizeof host->streak);
    for (size_t i = 0; disk != DISK_NONE && i < saved.count; i++)
        (void)known_table_merge(&host->round.table, &saved.entries[i],
                                cluster_time(site->c, node).wall_ms / 1000);
    known_table_free(&saved);
}

static void host_write(struct known_site *site, size_t node, const char *name, int count)
{
    struct known_round *round = &site->hosts[node].round;
    uint64_t wall_ms = cluster_time(site->c, node).wall_ms;
    struct known_carrier carrier;
    const struct known_entry *entry =
        count == RETIRED
            ? known_table_retire(&round->table, span_of_text(name), wall_ms)
            : known_table_expect(&round->table, span_of_text(name), (uint32_t)count, wall_ms);

    known_carrier_make(&carrier, entry, &site->signer,
                       host_record(site, node, known_carrier_id(name, carrier.id)));
    host_register(site, node, &carrier);
}

/* Returns the expected number, or RETIRED if the node does not know the name. */
static int host_expected(struct known_site *site, size_t node, const char *name)
{
    const struct known_entry *entry =
        known_table_find(&site->hosts[node].round.table, span_of_text(name));

    return entry != NULL && known_entry_is_known(entry, cluster_time(site->c, node).wall_ms / 1000)
               ? (int)entry->expected
               : RETIRED;
}

static struct known_site *site_new(struct cell *cell, struct cluster *c)
{
    struct known_site *site = mem_alloc(sizeof *site);

    site->cell = cell;
    site->c = c;
    site->random = random_stream(cluster_seed(c), HISTORY_STEPS);
    site->hosts = mem_alloc(cluster_nodes(c) * sizeof *site->hosts);
    site->signer.count = 1;
    return site;
}

static void site_require(struct known_site *site, bool holds, const char *name, const char *what)
{
    check_asked(cluster_world(site->c), I6);
    if (!holds)
        cell_late(site->cell, I6, "seed %" PRIu64 ": service %s: %s", cluster_seed(site->c), name,
                  what);
}

static void site_end(struct known_site *site)
{
    site->cell->out->value[KNOWN_WRITES] = (double)site->writes;
    site->cell->out->value[KNOWN_ENTRIES] = (double)site->most_entries;
    for (size_t node = 0; node < cluster_nodes(site->c); node++)
        known_table_free(&site->hosts[node].round.table);
    mem_free(site->hosts);
    mem_free(site);
}

/* --- Random histories --- */

static void instance_start(struct known_site *site, size_t node, const char *name, uint32_t ttl_s)
{
    struct gossip_registration instance = cluster_registration(name, ttl_s);

    instance.peer.archetypes[0] = span_of_text(name);
    instance.peer.is_supervised = true;
    site_follow(site, name);
    cluster_ask_register_as(site->c, node, &instance);
}

static void site_split(struct known_site *site, bool is_split)
{
    struct node_set sides[2] = {0};

    cluster_heal(site->c);
    for (size_t node = 0; node < cluster_nodes(site->c); node++) {
        site->hosts[node].is_apart = is_split && random_chance(&site->random, 0.5);
        node_set_add(&sides[site->hosts[node].is_apart], node);
    }
    cluster_cut(site->c, sides[0], sides[1]);
}

static void history_fault(struct known_site *site, size_t node, uint64_t draw)
{
    int64_t skew_ms = ((const struct clocks *)cell_kind(site->cell))->skew_ms;
    struct known_host *host = &site->hosts[node];

    if (draw < 4 && node != 0 && cluster_is_running(site->c, node)) { /* node 0 is the seed */
        cluster_crash(site->c, node);
    } else if (draw < 14) {
        host->is_rolled_back = draw < 6;
        host_restart(site, node, DISK_LATEST);
    } else if (draw < 16) {
        cluster_crash_all(site->c);
        for (size_t each = 0; each < cluster_nodes(site->c); each++)
            host_restart(site, each, DISK_LATEST);
    } else if (draw < 18 && node != 0) {
        host_restart(site, node, DISK_NONE);
    } else if (draw < 26) {
        site_split(site, draw < 21);
    } else if (draw < 30) {
        cluster_set_clock(site->c, node,
                          (int64_t)random_below(&site->random, 2 * (uint64_t)skew_ms) - skew_ms);
    } else if (draw < 31) {
        random_fill(&site->random, site->signer.keys[0], sizeof site->signer.keys[0]);
    }
}

static void history_event(struct known_site *site)
{
    size_t node = random_below(&site->random, cluster_nodes(site->c));
    size_t name = random_below(&site->random, NAMES);
    uint64_t draw = random_below(&site->random, 70);
    char job[16];

    snprintf(job, sizeof job, "job-%d", site->step);
    if (draw < 31)
        history_fault(site, node, draw);
    else if (!cluster_is_running(site->c, node) || !cluster_status(site->c, node).synced)
        return;
    else if (draw < 40)
        instance_start(site, node, names[name], PEER_TTL_MAX_S);
    else if (draw < 46)
        cluster_ask_deregister(site->c, node, names[name]);
    else if (draw < 62)
        instance_start(site, node, job, JOB_TTL_S);
    else if (host_runs(site, node) &&
             (draw < 65 || !cluster_sees_peer(site->c, node, names[name]))) {
        site->counts[name][site->step] = draw < 65 ? site->step + 1 : RETIRED;
        site->hosts[node].written[name] = site->step;
        host_write(site, node, names[name], site->counts[name][site->step]);
    }
}

static int greater_of(int a, int b)
{
    return a > b ? a : b;
}

/* Within a step, facts reach all running nodes of the current release on the same side. */
static void model_follow(struct known_site *site, size_t node, size_t name)
{
    struct known_host *host = &site->hosts[node];
    size_t home = cluster_is_running(site->c, node) ? cluster_peer_home(site->c, node, names[name])
                                                    : SIZE_MAX;

    if (home != SIZE_MAX)
        site->last_seen[name] = site->step;
    bool is_watching = host_runs(site, node) && home != SIZE_MAX &&
                       cluster_is_running(site->c, home) &&
                       site->hosts[home].is_apart == host->is_apart;
    host->streak[name] = is_watching ? host->streak[name] + 1 : 0;
    for (size_t other = 0; host_runs(site, node) && other < cluster_nodes(site->c); other++) {
        const struct known_host *from = &site->hosts[other];

        if (!host_runs(site, other) || from->is_apart != host->is_apart)
            continue;
        if (from->written[name] > host->written[name]) /* a retirement restarts the hour */
            host->streak[name] = host->proven[name] = 0;
        host->written[name] = greater_of(host->written[name], from->written[name]);
        if (from->written[name] == host->written[name])
            host->proven[name] = greater_of(host->proven[name], from->proven[name]);
    }
    if (host->streak[name] > 2 * HOUR_STEPS + 1)
        host->proven[name] = site->step;
}

static void history_step(struct known_site *site)
{
    known_site_run(site, STEP_MS);
    for (size_t node = 0; node < cluster_nodes(site->c); node++)
        for (size_t name = 0; name < NAMES; name++)
            model_follow(site, node, name);
}

/* A later write than the model's may have survived too, in a rolled-back node's records. */
static void history_check(struct known_site *site, size_t name)
{
    const struct known_host *model = &site->hosts[0];
    int got = host_expected(site, 0, names[name]);
    bool is_explained = false;

    for (int step = model->written[name]; step <= HISTORY_STEPS; step++) {
        int count = step == 0 ? RETIRED : site->counts[name][step];

        if (count != RETIRED)
            is_explained |= count != 0 && got == count;
        else if (got == RETIRED)
            is_explained |= step > model->written[name] || model->proven[name] <= step;
        else
            is_explained |= got == 1 && site->last_seen[name] >= step;
    }
    site_require(site, is_explained, names[name],
                 "a write was lost, a retired name returned, or a running one is not known");
}

static void known_live(struct cell *cell, struct cluster *c)
{
    struct known_site *site = site_new(cell, c);
    bool has_good_clocks = cell_kind(cell) == &clocks[0];

    for (site->step = 1; site->step <= HISTORY_STEPS; site->step++) {
        history_event(site);
        history_step(site);
    }
    site_split(site, false);
    for (size_t node = 0; node < cluster_nodes(c); node++) {
        cluster_set_clock(c, node, 0);
        if (!host_runs(site, node))
            host_restart(site, node, DISK_LATEST);
        site->hosts[node].is_rolled_back = false;
    }
    for (int end = site->step + (has_good_clocks ? 2 : 5) * HOUR_STEPS + 4; site->step < end;
         site->step++)
        history_step(site);
    uint64_t writes = site->writes;
    known_site_run(site, KNOWN_CARRIER_TTL_S * 1000 + STEP_MS);
    site_require(site, site->writes == writes, "any", "nodes keep writing");
    for (size_t node = 0; node < cluster_nodes(c); node++) {
        for (size_t name = 0; name < NAMES; name++)
            site_require(
                site, host_expected(site, node, names[name]) == host_expected(site, 0, names[name]),
                names[name], "nodes disagree");
        site_require(site, !has_good_clocks || site->hosts[node].round.table.count <= NAMES, "job",
                     "a short job is still known");
    }
    for (size_t name = 0; has_good_clocks && name < NAMES; name++)
        history_check(site, name);
    site_end(site);
}

const struct scenario scenario_known = {
    .name = "known",
    .what = "known services under restarts, partitions, replaced nodes, rollbacks and wrong clocks",
    .nodes = 4,
    .nodes_least = 2,
    .duration_s = 40000,
    .ends_itself = true,
    .takes = TAKES({SET_REPETITIONS, 2}),
    .kinds = KINDS(clocks),
    .values = KNOWN_VALUES,
    .live = known_live,
    .sheet = "Six hours of random faults, instances, short jobs and administrators' writes",
    .columns = "clocks|world|writes|most_entries",
    .figures = FIGURES({"entries_max", grid_most, KNOWN_ENTRIES, NULL, 0}),
    .note = "Afterwards, all nodes must agree and stop writing. With clocks within 2 minutes, the "
            "last surviving write must hold, a service that ran for two hours must be known, and "
            "neither a job nor a retired service may be.",
};

/* --- The death of the node that holds all carriers --- */

static void holder_live(struct cell *cell, struct cluster *c)
{
    struct known_site *site = site_new(cell, c);
    size_t holder = cluster_nodes(c) - 1;
    char name[16], id[KNOWN_CARRIER_ID_SIZE];

    for (int i = 0; i < HELD_ENTRIES; i++) {
        snprintf(name, sizeof name, "service-%d", i);
        host_write(site, holder, name, 1);
    }
    known_site_run(site, 5000);
    site->writes = 0;
    cluster_crash(c, holder);
    known_site_run(site, 2 * (uint64_t)KNOWN_ROUND_MS);
    for (int i = 0; i < HELD_ENTRIES; i++) {
        snprintf(name, sizeof name, "service-%d", i);
        (void)known_carrier_id(name, id);
        site_require(site, cluster_peer_home(c, 0, id) < holder, name, "it has no new carrier");
    }
    site_require(site, site->writes <= 4 * (uint64_t)HELD_ENTRIES, "any",
                 "too many nodes have registered its carrier");
    site_end(site);
}

const struct scenario scenario_known_holder = {
    .name = "known-holder",
    .what = "the node that holds the records of 50 known services dies, and others replace them",
    .nodes = 1000,
    .nodes_least = 4,
    .duration_s = 65,
    .ends_itself = true,
    .takes = TAKES({SET_REPETITIONS, 1}),
    .values = KNOWN_VALUES,
    .live = holder_live,
    .sheet = "Registrations that replace the records of a dead node",
    .columns = "world|writes|most_entries",
    .figures = FIGURES({"writes_max", grid_most, KNOWN_WRITES, "one per service", HELD_ENTRIES}),
    .note = "The run fails if a record is not replaced, or with over four writes per service.",
};
