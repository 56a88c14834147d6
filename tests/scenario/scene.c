// SPDX-License-Identifier: Apache-2.0
/* scene.c - the simulated cluster of the current test. It is freed when the test ends or creates
 * another one */
#include "tests/scenario/scene.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/host/host.h"

static struct cluster *current;

bool scene_is_thorough(void)
{
    return scene_seeds(UINT32_MAX) > 1;
}

uint64_t scene_seeds(uint64_t all)
{
    const char *wanted = getenv("AURORA_TEST_SEEDS");

    if (wanted == NULL || *wanted == '\0' || strcmp(wanted, "one") == 0)
        return 1;
    if (strcmp(wanted, "third") == 0)
        return (all + 2) / 3;
    if (strcmp(wanted, "all") == 0)
        return all;
    fprintf(stderr, "AURORA_TEST_SEEDS is '%s', but must be one, third or all\n", wanted);
    abort();
}

void scene_end(void)
{
    struct cluster *ended = current;

    current = NULL;
    if (ended == NULL)
        return;
    if (!cluster_check(ended)) /* prints the broken invariant and the seed */
        abort();               /* too late for an assertion, since the test function has returned */
    cluster_free(ended);
}

struct cluster *scene_new(const struct cluster_options *options)
{
    scene_end();
    return current = cluster_new(options);
}

struct cluster *scene_boot(const struct cluster_options *options)
{
    struct cluster *c = scene_new(options);

    cluster_boot(c);
    return c;
}

struct cluster *scene_of(size_t nodes, uint64_t seed)
{
    return scene_boot(&(struct cluster_options){.nodes = nodes, .seed = seed});
}

struct cluster *scene_with_peer(size_t nodes)
{
    struct cluster *c = scene_of(nodes, 1);

    cluster_register(c, 1, "a");
    if (!scene_settles(c, 30000))
        abort();
    return c;
}

bool scene_settles(struct cluster *c, uint64_t bound_ms)
{
    return cluster_wait_everywhere(c, settled(), bound_ms) <= bound_ms && cluster_check_settled(c);
}

uint64_t scene_packet_us(struct cluster *c, size_t node)
{
    enum { PACKETS = 20, STEP_MS = 1, LIMIT_MS = 1000 };
    static const uint8_t noise[64];
    struct addr from = cluster_addr(c, node == 0 ? 1 : 0);
    uint64_t before = cluster_status(c, node).stats.drops[DROP_VERSION], ms = 0;

    for (int i = 0; i < PACKETS; i++)
        host_inject(cluster_world(c), &from, node, noise, sizeof noise);
    while (ms < LIMIT_MS && cluster_status(c, node).stats.drops[DROP_VERSION] < before + PACKETS) {
        cluster_run_for(c, STEP_MS);
        ms += STEP_MS;
    }
    if (ms == LIMIT_MS)
        abort();
    return ms * 1000 / PACKETS;
}
