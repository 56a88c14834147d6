// SPDX-License-Identifier: Apache-2.0
/* live.c - simulates the parts of a planned day in one world, and measures them */
#include "sim/plan/live.h"

#include "sim/base/memory.h"
#include "sim/plan/registrations.h"
#include "sim/report/interval.h"
#include "sim/scenarios/scenario.h"

#include <math.h>
#include <stdio.h>

enum {
    STEP_MS = 100,
    WARM_UP_MS = 30000,
    WHOLE_BOUND_MS = 120000,
    WHOLE_STEP_MS = 10,
    NO_EVENT = 255,
    ID_BYTES = 32,
};

struct life {
    const struct planned *planned;
    const struct plan *plan;
    struct day_found *found;
    struct cluster *cluster;
    struct sites sites;
    struct registrations registrations;
    uint8_t *killed_by;                 /* event that killed each node, or NO_EVENT */
    uint64_t since_us[PLAN_EVENTS_MAX]; /* when each event began */
    uint64_t active;
};

static bool is_on(uint64_t events, size_t event)
{
    return (events >> event & 1) != 0;
}

static size_t site_begin(const struct life *life, size_t site)
{
    return site > 0 ? life->sites.end[site - 1] : 0;
}

/* Returns the nodes of a site. If `site` is SIZE_MAX, returns those of all sites except `apart`. */
static struct node_set side_of(const struct life *life, size_t site, size_t apart)
{
    struct node_set set = {{0}};

    for (size_t i = 0; i < cluster_nodes(life->cluster); i++) {
        size_t own = site_of(&life->sites, i);

        if (site == SIZE_MAX ? own != apart : own == site)
            node_set_add(&set, i);
    }
    return set;
}

/* --- Packet loss --- */

static bool event_hits(const struct plan_event *event, size_t from, size_t to, size_t sites)
{
    if (event->site == SIZE_MAX)
        return from != to || sites == 1;
    if (event->other == SIZE_MAX)
        return (from == event->site) != (to == event->site);
    return (from == event->site && to == event->other) ||
           (!event->is_one_way && to == event->site && from == event->other);
}

/* Sets the packet loss of each path: the plan's value, or that of a current event if it is
 * higher. */
static void set_losses(struct life *life)
{
    const struct plan *plan = life->plan;

    for (size_t k = 0; k < plan->site_count * plan->site_count; k++) {
        size_t from = k / plan->site_count, to = k % plan->site_count;
        double loss = plan->paths[from][to].loss;

        for (size_t i = 0; i < plan->event_count; i++)
            if (is_on(life->active, i) && plan->events[i].deed == PLAN_LOSS &&
                event_hits(&plan->events[i], from, to, plan->site_count))
                loss = fmax(loss, plan->events[i].loss);
        life->sites.path[from][to].loss = loss;
    }
}

/* Writes the current packet loss rates to the trace file. The trace's hash records only that they
 * changed, not their values. */
static void tell_losses(const struct life *life)
{
    struct world *world = cluster_world(life->cluster);
    const struct plan *plan = life->plan;

    world_fault(world, SIZE_MAX, 'f', 0);
    for (size_t k = 0; k < plan->site_count * plan->site_count && world->trace.file != NULL; k++) {
        size_t from = k / plan->site_count, to = k % plan->site_count;
        double loss = life->sites.path[from][to].loss;

        if (loss > 0)
            trace_say(&world->trace, world->now_us, SIZE_MAX, "fault loss from %s to %s: %g%%",
                      plan->sites[from].name, plan->sites[to].name, loss * 100);
    }
}

static void set_sites(struct life *life)
{
    const struct plan *plan = life->plan;
    size_t end = 0;

    life->sites.count = plan->site_count;
    for (size_t i = 0; i < plan->site_count; i++) {
        end += plan->sites[i].nodes;
        life->sites.end[i] = end;
        life->sites.zone[i] = plan->sites[i].zone;
        for (size_t j = 0; j < plan->site_count; j++)
            life->sites.path[i][j].latency_us = plan->paths[i][j].latency_us;
    }
    set_losses(life);
}

/* --- Beginning and ending events --- */

/* Kills nodes at the event's site, starting with the last running one. */
static void kill_nodes(struct life *life, size_t event)
{
    size_t site = life->plan->events[event].site, left = life->plan->events[event].nodes;

    for (size_t i = life->sites.end[site]; i > site_begin(life, site) && left > 0; i--)
        if (cluster_is_running(life->cluster, i - 1)) {
            cluster_crash(life->cluster, i - 1);
            life->killed_by[i - 1] = (uint8_t)event;
            left--;
        }
}

static void revive_nodes(struct life *life, size_t event)
{
    for (size_t i = 0; i < cluster_nodes(life->cluster); i++)
        if (life->killed_by[i] == event) {
            life->killed_by[i] = NO_EVENT;
            cluster_restart(life->cluster, i, DISK_LATEST);
        }
}

static size_t count_deeds(const struct life *life, uint64_t events, enum plan_deed deed)
{
    size_t count = 0;

    for (size_t i = 0; i < life->plan->event_count; i++)
        count += is_on(events, i) && life->plan->events[i].deed == deed;
    return count;
}

static void set_cuts(struct life *life)
{
    cluster_heal(life->cluster);
    for (size_t i = 0; i < life->plan->event_count; i++) {
        const struct plan_event *event = &life->plan->events[i];

        if (!is_on(life->active, i) || event->deed != PLAN_CUT)
            continue;
        struct node_set from = side_of(life, event->site, SIZE_MAX);
        struct node_set to = side_of(life, event->other, event->site);
        if (event->is_one_way)
            cluster_cut_one_way(life->cluster, from, to);
        else
            cluster_cut(life->cluster, from, to);
    }
}

/* --- Measuring what nodes notice --- */

/* Returns true if this event keeps the observer from receiving news of the member. */
static bool event_parts(const struct life *life, size_t event, size_t observer, size_t member)
{
    const struct plan_event *it = &life->plan->events[event];
    size_t from = site_of(&life->sites, member), to = site_of(&life->sites, observer);

    if (it->deed == PLAN_KILL)
        return life->killed_by[member] == event;
    return from == it->site && (it->other == SIZE_MAX ? to != it->site : to == it->other);
}

/* Measures when each node noticed the nodes that this event had killed or cut off from it, and
 * declared them dead or unreachable. Must run before the event ends. */
static void note_deaths(struct life *life, size_t event)
{
    struct cluster *cluster = life->cluster;
    size_t nodes = cluster_nodes(cluster), count = 0;
    double *took_s = memory_new(nodes * nodes, sizeof(*took_s));
    struct event_found *found = &life->found->event[event];

    for (size_t k = 0; k < nodes * nodes; k++) {
        size_t observer = k / nodes, member = k % nodes;

        if (!cluster_is_running(cluster, observer) || !event_parts(life, event, observer, member))
            continue;
        enum member_state state = cluster_sees_member(cluster, observer, member);
        uint64_t since_us = cluster_member_since_us(cluster, observer, member);
        if ((state == MEMBER_DEAD || state == MEMBER_UNREACHABLE) &&
            since_us > life->since_us[event])
            took_s[count++] = (double)(since_us - life->since_us[event]) / 1e6;
    }
    found->first_s = count > 0 ? percentile(took_s, count, 0) : NAN;
    found->median_s = count > 0 ? percentile(took_s, count, 50) : NAN;
    found->last_s = count > 0 ? percentile(took_s, count, 100) : NAN;
    free(took_s);
}

static void witness_name(size_t site, char id[ID_BYTES])
{
    snprintf(id, ID_BYTES, "site-%zu", site);
}

/* During a partition, measures when the other sites hide the peers of the isolated site. */
static void note_hidden(struct life *life)
{
    char id[ID_BYTES];

    for (size_t i = 0; i < life->plan->event_count; i++) {
        struct event_found *found = &life->found->event[i];
        bool is_visible = false;

        if (!is_on(life->active, i) || life->plan->events[i].deed != PLAN_CUT ||
            !isnan(found->hidden_s))
            continue;
        witness_name(life->plan->events[i].site, id);
        for (size_t node = 0; node < cluster_nodes(life->cluster) && !is_visible; node++)
            is_visible = cluster_is_running(life->cluster, node) &&
                         event_parts(life, i, node, site_begin(life, life->plan->events[i].site)) &&
                         cluster_sees_peer(life->cluster, node, id);
        if (!is_visible)
            found->hidden_s = (double)(cluster_now_us(life->cluster) - life->since_us[i]) / 1e6;
    }
}

/* Waits until every node sees all others as alive, and all peers that are currently registered.
 * Returns how many seconds that took, or NAN if it takes too long. */
static double whole_again_s(struct life *life)
{
    uint64_t began_us = cluster_now_us(life->cluster);
    size_t seen = 0;

    for (unsigned ms = 0; ms < WHOLE_BOUND_MS; ms += WHOLE_STEP_MS) {
        seen = registrations_unseen(&life->registrations, life->cluster, seen);
        if (seen == life->registrations.count &&
            cluster_holds_everywhere(life->cluster, all_alive()))
            return (double)(cluster_now_us(life->cluster) - began_us) / 1e6;
        cluster_run_for(life->cluster, WHOLE_STEP_MS);
    }
    return NAN;
}

/* Measures recovery after the last partition has ended. */
static void note_whole(struct life *life, uint64_t ended)
{
    uint64_t bytes = cluster_stats(life->cluster).bytes_out;
    double took_s = whole_again_s(life);

    for (size_t i = 0; i < life->plan->event_count; i++)
        if (is_on(ended, i) && life->plan->events[i].deed == PLAN_CUT) {
            struct event_found *found = &life->found->event[i];

            found->whole_s = took_s;
            found->whole_bytes =
                isnan(took_s) ? NAN : (double)(cluster_stats(life->cluster).bytes_out - bytes);
        }
}

/* --- From one part to the next --- */

static void change_to(struct life *life, uint64_t active)
{
    uint64_t began = active & ~life->active, ended = life->active & ~active;
    size_t cuts_before = count_deeds(life, life->active, PLAN_CUT);

    for (size_t i = 0; i < life->plan->event_count; i++)
        if (is_on(ended, i) && life->plan->events[i].deed != PLAN_LOSS)
            note_deaths(life, i);
    life->active = active;
    for (size_t i = 0; i < life->plan->event_count; i++) {
        if (is_on(began, i))
            life->since_us[i] = cluster_now_us(life->cluster);
        if (life->plan->events[i].deed != PLAN_KILL)
            continue;
        if (is_on(began, i))
            kill_nodes(life, i);
        if (is_on(ended, i))
            revive_nodes(life, i);
    }
    if (count_deeds(life, began | ended, PLAN_LOSS) > 0) {
        set_losses(life);
        tell_losses(life);
    }
    if (count_deeds(life, began | ended, PLAN_CUT) > 0)
        set_cuts(life);
    if (cuts_before > 0 && count_deeds(life, active, PLAN_CUT) == 0)
        note_whole(life, ended);
}

/* --- Measuring a part of the day --- */

/* Computes how long registrations took to become visible everywhere: those made at one site, or all
 * if `site` is SIZE_MAX. */
static void note_seen(const struct life *life, size_t first, size_t site, double *median_ms,
                      double *most_ms)
{
    const struct registrations *registrations = &life->registrations;
    double *took_ms = memory_new(registrations->count - first + 1, sizeof(*took_ms));
    size_t count = 0;

    for (size_t i = first; i < registrations->looked; i++)
        if (site == SIZE_MAX || site_of(&life->sites, registrations->all[i].home) == site)
            took_ms[count++] = registrations->all[i].seen_ms;
    *median_ms = count > 0 ? percentile(took_ms, count, 50) : NAN;
    *most_ms = count > 0 ? percentile(took_ms, count, 99) : NAN;
    free(took_ms);
}

/* Measures how many nodes and how many peers a site's nodes see (medians). */
static void note_site(const struct life *life, size_t site, struct part_found *found)
{
    size_t first = site_begin(life, site), count = 0;
    size_t live = registrations_live(&life->registrations, life->cluster) + life->sites.count;
    double *nodes = memory_new(life->sites.end[site] - first, sizeof(*nodes));
    double *peers = memory_new(life->sites.end[site] - first, sizeof(*peers));

    for (size_t i = first; i < life->sites.end[site]; i++)
        if (cluster_is_running(life->cluster, i)) {
            nodes[count] = cluster_status(life->cluster, i).members_alive;
            peers[count++] = (double)cluster_peers_visible(life->cluster, i) / (double)live;
        }
    found->site[site].nodes = count > 0 ? percentile(nodes, count, 50) : NAN;
    found->site[site].peers = count > 0 ? fmin(percentile(peers, count, 50), 1) : NAN;
    free(nodes);
    free(peers);
}

static void live_part(struct life *life, const struct day_part *part, struct part_found *found)
{
    struct cluster *cluster = life->cluster;
    size_t first = life->registrations.count, sites = life->sites.count;
    double rate = life->plan->registrations_per_min;
    struct sites before = life->sites;
    uint64_t deaths = cluster_false_deaths(cluster);

    found->asked = found->taken = 0;
    for (uint64_t ms = 0; ms < part->run_s * UINT64_C(1000); ms += STEP_MS) {
        registrations_go_on(&life->registrations, cluster, rate, STEP_MS);
        cluster_run_for(cluster, STEP_MS);
        if (ms % 1000 == 0)
            note_hidden(life);
    }
    for (size_t i = 0; i < sites * sites; i++)
        found->bytes_per_s[i / sites][i % sites] =
            (double)(life->sites.path[i / sites][i % sites].bytes -
                     before.path[i / sites][i % sites].bytes) /
            part->run_s;
    for (size_t i = 0; i < sites; i++) {
        note_site(life, i, found);
        note_seen(life, first, i, &found->site[i].seen_ms, &found->site[i].seen_99_ms);
    }
    note_seen(life, first, SIZE_MAX, &found->seen_ms, &found->seen_99_ms);
    for (size_t i = first; i < life->registrations.count; i++, found->asked++) {
        struct answer answer = cluster_answer(cluster, life->registrations.all[i].request);

        found->taken += answer.is_done && answer.result == RESULT_OK;
    }
    found->false_deaths = count_deeds(life, life->active, PLAN_CUT) == 0
                              ? (double)(cluster_false_deaths(cluster) - deaths)
                              : NAN;
}

/* --- Running a world --- */

static void life_start(struct life *life, uint64_t seed, struct outcome *out)
{
    const struct planned *planned = life->planned;
    struct gossip_config config;
    struct cluster_options options = {
        .nodes = plan_nodes(planned->plan),
        .seed = seed,
        .has_final_seed = true,
        .config = &config,
        .clock_us = &out->now_us,
        .trace = planned->trace,
    };
    char id[ID_BYTES];

    settings_to_config(planned->settings, &config);
    settings_to_cluster(planned->settings, &options);
    options.latency_ms = -1; /* no general latency: each path between sites has its own */
    life->cluster = cluster_new(&options);
    set_sites(life);
    cluster_world(life->cluster)->network.sites = &life->sites;
    life->killed_by = memory_new(options.nodes, 1);
    memset(life->killed_by, NO_EVENT, options.nodes);
    cluster_boot_known(life->cluster);
    for (size_t i = 0; i < life->sites.count; i++) {
        witness_name(i, id);
        cluster_ask_register(life->cluster, site_begin(life, i), id, PEER_TTL_MAX_S);
    }
    registrations_begin(&life->registrations, life->cluster, planned->plan->registrations_per_min,
                        seed);
}

void plan_live(void *context, size_t index, struct outcome *out)
{
    const struct planned *planned = context;
    size_t repetition = index / planned->day->world_count;
    const struct day_world *world = &planned->day->worlds[index % planned->day->world_count];
    struct run run = {.seed = planned->seed};
    struct cell cell = {.run = &run, .out = out};
    struct life life = {
        .planned = planned, .plan = planned->plan, .found = &planned->found[repetition]};

    life_start(&life, cell_seed(&cell, repetition), out);
    change_to(&life, world->before);
    cluster_run_for(life.cluster, WARM_UP_MS);
    for (size_t i = world->first; i < world->end; i++) {
        change_to(&life, planned->day->parts[i].active);
        live_part(&life, &planned->day->parts[i], &life.found->part[i]);
    }
    change_to(&life, world->before);
    cell_end(&cell, life.cluster);
    registrations_free(&life.registrations);
    free(life.killed_by);
}

/* --- Averaging all repetitions --- */

void plan_means(const struct planned *planned, struct day_found *means, struct day_found *halves)
{
    enum { NUMBERS = sizeof(struct day_found) / sizeof(double) };
    double *values = memory_new(planned->repetitions, sizeof(*values));

    for (size_t k = 0; k < NUMBERS; k++) {
        bool is_late = false;

        for (size_t i = 0; i < planned->repetitions; i++) {
            memcpy(&values[i], (const char *)&planned->found[i] + k * sizeof(double),
                   sizeof(double));
            is_late |= isinf(values[i]) != 0;
        }
        struct interval it = interval_of(values, planned->repetitions);
        if (is_late)
            it = (struct interval){INFINITY, NAN, 0};
        memcpy((char *)means + k * sizeof(double), &it.mean, sizeof(double));
        memcpy((char *)halves + k * sizeof(double), &it.half, sizeof(double));
    }
    free(values);
}
