// SPDX-License-Identifier: Apache-2.0
/* registrations.c - registers peers at a constant rate and measures when each is visible
 * everywhere */
#include "sim/plan/registrations.h"

#include "sim/base/memory.h"

#include <math.h>
#include <stdio.h>

/* How old a registration is when its visibility is measured. If some node does not show the peer by
 * then, the registration took too long. */
#define SEEN_BOUND_US (REGISTRATION_BOUND_S * UINT64_C(1000000))
/* Peers this close to the end of their lease are not checked, because nodes may end it slightly
 * earlier than the client expects. */
#define ENDING_US UINT64_C(5000000)
enum { ID_BYTES = 32 };

static void registration_name(size_t index, char id[ID_BYTES])
{
    snprintf(id, ID_BYTES, "peer-%zu", index);
}

static void registration_ask(struct registrations *registrations, struct cluster *cluster,
                             uint32_t stay_s)
{
    size_t nodes = cluster_nodes(cluster), home = 0;
    char id[ID_BYTES];

    while (home < nodes && !world_is_present(cluster_world(cluster), home))
        home++;
    if (home == nodes) {
        registrations->unsent++;
        return;
    }
    do
        home = random_below(&registrations->random, nodes);
    while (!world_is_present(cluster_world(cluster), home));
    registrations->all = memory_grow(registrations->all, &registrations->capacity,
                                     registrations->count, sizeof(*registrations->all));
    registration_name(registrations->count, id);
    registrations->all[registrations->count++] = (struct registration){
        .asked_us = cluster_now_us(cluster),
        .request = cluster_ask_register(cluster, home, id, REGISTRATION_TTL_S),
        .seen_ms = NAN,
        .home = (uint32_t)home,
        .stay_s = stay_s,
    };
}

void registrations_begin(struct registrations *registrations, struct cluster *cluster,
                         double per_min, uint64_t seed)
{
    size_t count = (size_t)(per_min * (double)REGISTRATION_TTL_S / 60);

    *registrations = (struct registrations){.random = random_stream(seed, 'g')};
    for (size_t i = 0; i < count; i++) {
        registration_ask(registrations, cluster, (uint32_t)((i + 1) * REGISTRATION_TTL_S / count));
        if (i % 10 == 9)
            cluster_run_for(cluster, 10);
    }
    registrations->looked = registrations->initial = registrations->count;
}

void registrations_free(struct registrations *registrations)
{
    free(registrations->all);
}

/* Returns how long after `since_us` the last running node saw the peer. */
static double seen_everywhere_ms(struct cluster *cluster, size_t index, uint64_t since_us)
{
    size_t nodes = cluster_nodes(cluster);
    double *took_ms = memory_new(nodes, sizeof(*took_ms));
    char id[ID_BYTES];

    registration_name(index, id);
    size_t count = cluster_visibility_ms(cluster, id, since_us, took_ms, nodes);
    double last_ms = percentile(took_ms, count, 100);
    free(took_ms);
    return last_ms;
}

static void initial_peers_depart(struct registrations *registrations, struct cluster *cluster)
{
    char id[ID_BYTES];

    for (; registrations->departed < registrations->initial; registrations->departed++) {
        const struct registration *it = &registrations->all[registrations->departed];

        if (it->asked_us + it->stay_s * UINT64_C(1000000) > cluster_now_us(cluster))
            break;
        registration_name(registrations->departed, id);
        if (cluster_is_running(cluster, it->home))
            cluster_ask_deregister(cluster, it->home, id);
    }
}

void registrations_go_on(struct registrations *registrations, struct cluster *cluster,
                         double per_min, double ms)
{
    uint64_t now_us = cluster_now_us(cluster);

    initial_peers_depart(registrations, cluster);
    for (; registrations->looked < registrations->count; registrations->looked++) {
        struct registration *it = &registrations->all[registrations->looked];

        if (it->asked_us + SEEN_BOUND_US > now_us)
            break;
        it->seen_ms = seen_everywhere_ms(cluster, registrations->looked, it->asked_us);
    }
    for (registrations->due += per_min * ms / 60000; registrations->due >= 1; registrations->due--)
        registration_ask(registrations, cluster, REGISTRATION_TTL_S);
}

/* Returns true if the registration was accepted and its lease runs for at least left_us longer. */
static bool registration_lives(const struct registration *it, const struct cluster *cluster,
                               uint64_t left_us)
{
    struct answer answer = cluster_answer(cluster, it->request);

    return answer.is_done && answer.result == RESULT_OK &&
           it->asked_us + it->stay_s * UINT64_C(1000000) > cluster_now_us(cluster) + left_us;
}

size_t registrations_unseen(const struct registrations *registrations, struct cluster *cluster,
                            size_t from)
{
    while (from < registrations->count &&
           (!registration_lives(&registrations->all[from], cluster, ENDING_US) ||
            !cluster_is_running(cluster, registrations->all[from].home) ||
            isfinite(seen_everywhere_ms(cluster, from, 0))))
        from++;
    return from;
}

size_t registrations_live(const struct registrations *registrations, const struct cluster *cluster,
                          double *visible)
{
    size_t live = 0;
    char id[ID_BYTES];

    for (size_t i = 0; i < registrations->count; i++) {
        if (!registration_lives(&registrations->all[i], cluster, 0))
            continue;
        live++;
        registration_name(i, id);
        for (size_t node = 0; node < cluster_nodes(cluster); node++)
            visible[node] += cluster_sees_peer(cluster, node, id);
    }
    return live;
}
