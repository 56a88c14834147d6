// SPDX-License-Identifier: Apache-2.0
/* detection.c - records when each node first detects the loss of the members that an event hit */
#include "sim/plan/detection.h"

#include "sim/base/memory.h"

#include <math.h>

bool detection_is_given_up(enum member_state state)
{
    return state == MEMBER_DEAD || state == MEMBER_UNREACHABLE;
}

void detection_begin(struct detection *it, const struct cluster *cluster,
                     const struct node_set *observers, const struct node_set *members)
{
    size_t nodes = cluster_nodes(cluster);

    *it = (struct detection){.began_us = cluster_now_us(cluster)};
    for (size_t k = 0; k < nodes * nodes; k++) {
        struct detection_pair pair = {(uint32_t)(k / nodes), (uint32_t)(k % nodes)};

        if (!node_set_has(observers, pair.observer) || !node_set_has(members, pair.member) ||
            !cluster_is_running(cluster, pair.observer) ||
            detection_is_given_up(cluster_sees_member(cluster, pair.observer, pair.member)))
            continue;
        it->pending = memory_grow(it->pending, &it->capacity, it->pending_count, sizeof(pair));
        it->pending[it->pending_count++] = pair;
    }
    it->took_s = memory_new(it->pending_count + 1, sizeof(*it->took_s));
}

void detection_poll(struct detection *it, const struct cluster *cluster)
{
    size_t kept = 0;

    for (size_t i = 0; i < it->pending_count; i++) {
        struct detection_pair pair = it->pending[i];

        if (!cluster_is_running(cluster, pair.observer))
            continue;
        enum member_state state = cluster_sees_member(cluster, pair.observer, pair.member);
        if (!detection_is_given_up(state)) {
            it->pending[kept++] = pair;
            continue;
        }
        uint64_t since_us = cluster_member_since_us(cluster, pair.observer, pair.member);
        it->took_s[it->detected_count++] = (double)(since_us - it->began_us) / 1e6;
        it->dead_count += state == MEMBER_DEAD;
    }
    it->pending_count = kept;
}

struct detection_summary detection_end(struct detection *it, const struct cluster *cluster)
{
    detection_poll(it, cluster);
    size_t count = it->detected_count;
    struct detection_summary summary = {
        .first_s = count > 0 ? percentile(it->took_s, count, 0) : NAN,
        .median_s = count > 0 ? percentile(it->took_s, count, 50) : NAN,
        .last_s = count > 0 ? percentile(it->took_s, count, 100) : NAN,
        .dead = (double)it->dead_count,
        .unreachable = (double)(count - it->dead_count),
        .undetected = (double)it->pending_count,
    };

    free(it->pending);
    free(it->took_s);
    *it = (struct detection){0};
    return summary;
}
