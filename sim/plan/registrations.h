// SPDX-License-Identifier: Apache-2.0
/* registrations.h - peers that register with random nodes at a constant rate, and how soon each is
 * visible everywhere
 *
 * Each peer stays until its ttl ends, so their number is constant. */
#pragma once

#include "sim/cluster/cluster.h"

enum { REGISTRATION_TTL_S = 300, REGISTRATION_BOUND_S = 10 };

struct registrations {
    struct registration {
        uint64_t asked_us, request;
        /* Time until the peer was visible everywhere: INFINITY if it took too long, NAN if not
         * measured yet. */
        double seen_ms;
        uint32_t home, stay_s;
    } * all;
    size_t count, capacity, looked;
    size_t initial, departed; /* peers of registrations_begin, and how many of them have left */
    size_t unsent;            /* registrations that found no running node */
    double due;               /* fraction of a registration that is carried over to the next step */
    struct random random;
};

/* Registers as many peers as would exist if registrations had been arriving for a long time.
 * They deregister one by one, because shorter TTLs would also shorten their grace periods. */
void registrations_begin(struct registrations *, struct cluster *, double per_min, uint64_t seed);
void registrations_free(struct registrations *);
/* Sends the registrations for the next `ms` milliseconds now, and measures those whose time limit
 * has passed. */
void registrations_go_on(struct registrations *, struct cluster *, double per_min, double ms);
/* Returns the index of the first registration, starting at `from`, that is still valid and has a
 * running home node, but is not visible everywhere. Returns `count` if there is none. */
size_t registrations_unseen(const struct registrations *, struct cluster *, size_t from);
/* Returns the number of valid registrations, and adds to visible[node] how many of them each node
 * lists. Expired peers that a node still lists do not count, since they would mask missing ones. */
size_t registrations_live(const struct registrations *, const struct cluster *, double *visible);
