// SPDX-License-Identifier: Apache-2.0
/* test_routes.c - traffic and throughput when latency is high or rising */
#include "tests/scenario/scene.h"

#include <criterion/criterion.h>
#include <stdio.h>

TestSuite(routes, .fini = scene_end);

enum { NODES_COUNT = 25, CLIENTS = 64, ID_BYTES = 16 };

static void set_latency(struct cluster *c, double latency_ms)
{
    struct network_faults faults = cluster_faults(c);

    faults.latency_us = (uint32_t)(latency_ms * 1000);
    cluster_set_faults(c, &faults);
}

/* Returns how many bytes per second each node sends in an idle cluster, measured over a minute. */
static double bytes_at_rest(struct cluster *c)
{
    uint64_t before = cluster_stats(c).bytes_out;

    cluster_run_for(c, 60000);
    return (double)(cluster_stats(c).bytes_out - before) / 60 / (double)cluster_nodes(c);
}

/* Returns a cluster with this latency, after all nodes have joined and join traffic has died
 * down. */
static struct cluster *far_apart(double latency_ms)
{
    struct cluster *c =
        scene_new(&(struct cluster_options){.nodes = NODES_COUNT, .latency_ms = latency_ms});

    cluster_boot_known(c);
    cluster_run_for(c, 5000);
    return c;
}

Test(routes, a_long_way_costs_no_more_traffic_at_rest_than_a_short_one)
{
    static const double ways_ms[] = {62, 63, 100, 250, 400};
    double near = bytes_at_rest(far_apart(1));

    printf("at rest, 1 ms one way: %.0f bytes a node and second\n", near);
    for (size_t i = 0; i < sizeof ways_ms / sizeof *ways_ms; i++) {
        double far = bytes_at_rest(far_apart(ways_ms[i]));
        printf("at rest, %.0f ms one way: %.0f\n", ways_ms[i], far);
        cr_assert_leq(far, 1.2 * near);
    }
}

Test(routes, a_way_that_becomes_longer_costs_no_more_either)
{
    static const double changes_ms[][2] = {{1, 15}, {1, 100}, {20, 30}, {62, 200}, {100, 400}};
    double near = bytes_at_rest(far_apart(1));

    for (size_t i = 0; i < sizeof changes_ms / sizeof *changes_ms; i++) {
        struct cluster *c = far_apart(changes_ms[i][0]);
        bytes_at_rest(c);
        set_latency(c, changes_ms[i][1]);
        cluster_run_for(c, 2 * 1000 * NODES_COUNT); /* time for all nodes to probe each other */
        double after = bytes_at_rest(c);
        printf("at rest, %.0f ms that became %.0f: %.0f bytes a node and second\n",
               changes_ms[i][0], changes_ms[i][1], after);
        cr_assert_leq(after, 1.2 * near);
        cr_assert_eq(cluster_false_deaths(c), 0);
    }
}

struct clients {
    uint64_t asked[CLIENTS];
    char ids[CLIENTS][ID_BYTES];
    uint16_t port;
};

static void ask(struct cluster *c, struct clients *clients, size_t i)
{
    snprintf(clients->ids[i], ID_BYTES, "peer-%zu", i);
    struct gossip_registration registration = cluster_registration(clients->ids[i], 300);
    /* Change the port each time, or the node would only renew the lease. */
    registration.peer.port = ++clients->port;
    clients->asked[i] = cluster_ask_register_as(c, 0, &registration);
}

/* Makes all clients register repeatedly, each as soon as its last request is answered. Returns the
 * number of registrations per second. */
static double registrations_per_s(struct cluster *c, unsigned seconds)
{
    struct clients clients = {.port = 0};
    size_t done = 0;

    for (size_t i = 0; i < CLIENTS; i++)
        ask(c, &clients, i);
    for (unsigned ms = 0; ms < 1000 * seconds; ms++) {
        cluster_run_for(c, 1);
        for (size_t i = 0; i < CLIENTS; i++)
            if (cluster_answer(c, clients.asked[i]).is_done) {
                done += cluster_answer(c, clients.asked[i]).result == RESULT_OK;
                ask(c, &clients, i);
            }
    }
    cluster_run_for(c, 5000);
    return (double)done / seconds;
}

TestSuite(routes_extended, .fini = scene_end);

/* If acknowledgements take longer only because the latency has risen, the sender must not slow
 * down. */
Test(routes_extended, registrations_follow_a_way_that_becomes_longer)
{
    struct cluster *c = scene_boot(&(struct cluster_options){.nodes = 5, .latency_ms = 50});
    double always = registrations_per_s(c, 2);

    c = scene_boot(&(struct cluster_options){.nodes = 5, .latency_ms = 5});
    registrations_per_s(c, 1);
    set_latency(c, 50);
    double first = registrations_per_s(c, 2), later = registrations_per_s(c, 2);
    printf("50 ms one way: %.0f registrations a second; where it was 5 ms: %.0f, then %.0f\n",
           always, first, later);
    cr_assert_geq(first, always / 4);
    cr_assert_geq(later, always / 2);
}
