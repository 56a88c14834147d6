// SPDX-License-Identifier: Apache-2.0
/* scene.c - the simulated cluster of the current test. It is freed when the test ends or creates
 * another one */
#include "tests/scenario/scene.h"

#include <stdlib.h>

static struct cluster *current;

bool scene_is_thorough(void)
{
    return getenv("AURORA_TEST_ALL") != NULL;
}

uint64_t scene_seeds(uint64_t all)
{
    return scene_is_thorough() ? all : 1;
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
