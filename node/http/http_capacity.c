// SPDX-License-Identifier: Apache-2.0
/* http_capacity.c - divides the available file descriptors between HTTP and the rest of the node */
#include "node/http/http_capacity.h"

#include <assert.h>
#include <sys/resource.h>

#include "node/http/limits.h"

/* Returns how many of the remaining descriptors, up to `most`, each thread may use for a minor
 * purpose, such as caching response bodies in memory files (memfd). */
static uint32_t capacity_share(uint64_t left, size_t threads, uint32_t most)
{
    uint64_t part = left / HTTP_SMALL_SHARE / threads;

    return part < most ? (uint32_t)part : most;
}

struct http_capacity http_capacity_of(uint64_t descriptors, size_t threads)
{
    uint64_t own = HTTP_OTHERS_DESCRIPTORS + HTTP_THREAD_DESCRIPTORS * threads;
    uint64_t left = descriptors > own ? descriptors - own : 0;

    assert(threads >= 1);
    if (left < 1 + descriptors / HTTP_FEW_SHARE)
        left = 1 + descriptors / HTTP_FEW_SHARE;
    if (left > UINT32_MAX)
        left = UINT32_MAX;
    /* The node's own health checks get half of this, and first trials and retries the rest. */
    uint32_t health = capacity_share(left, 1, HTTP_CHECKS_MAX - 1 + 2 * (HTTP_TRIALS_MAX - 1));
    uint32_t checks = health / 2 < HTTP_CHECKS_MAX ? health / 2 : HTTP_CHECKS_MAX - 1;
    struct http_capacity capacity = {
        .lingering = capacity_share(left, threads, HTTP_LINGERING_MAX),
        .files = capacity_share(left, threads, ANSWER_FILES_MAX),
        .checks = 1 + checks,
        .trials = 1 + (health - checks) / 2,
        .upstreams = capacity_share(left / 4, 1, HTTP_UPSTREAMS_MAX),
        .channels = capacity_share(left / 4, 1, HTTP_CHANNELS_MAX),
    };
    capacity.sockets = (uint32_t)(left - threads * capacity.files - health - capacity.upstreams -
                                  2 * capacity.channels);
    capacity.connections = (uint32_t)(capacity.sockets - threads * capacity.lingering -
                                      capacity_share(left, 1, HTTP_ACCEPTS_PER_TURN));
    return capacity;
}

struct http_capacity http_capacity_here(size_t threads)
{
    struct rlimit limit;

    return http_capacity_of(getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max : 0, threads);
}
