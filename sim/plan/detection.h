// SPDX-License-Identifier: Apache-2.0
/* detection.h - records when each node first detects the loss of the members that an event hit */
#pragma once

#include "sim/cluster/cluster.h"

/* Contains only doubles, like the other measurements in live.h. */
struct detection_summary {
    double first_s, median_s, last_s; /* of the detections that happened, or NAN if none did */
    /* Numbers of pairs of an observer and a member, by the first state that the observer chose. */
    double dead, unreachable, undetected;
};

struct detection {
    struct detection_pair {
        uint32_t observer, member;
    } * pending;
    size_t pending_count, capacity, detected_count, dead_count;
    double *took_s;
    uint64_t began_us;
};

bool detection_is_given_up(enum member_state);
/* Watches every pair of a running observer and a member that it has not given up already. */
void detection_begin(struct detection *, const struct cluster *, const struct node_set *observers,
                     const struct node_set *members);
/* Call this regularly, because a later change of a member's state overwrites the first one. */
void detection_poll(struct detection *, const struct cluster *);
/* Returns the results, and frees the memory. */
struct detection_summary detection_end(struct detection *, const struct cluster *);
