// SPDX-License-Identifier: Apache-2.0
/* check_schedule.h - shares a limited number of concurrent health checks fairly between clients
 *
 * Only a limited number of checks (`places`) can run at the same time. Checks that are due wait
 * here, grouped by the client that they connect to, and clients take turns. A client may start
 * another check only while it has fewer checks running than there are free places. So a client
 * whose hosts do not respond takes at most half of the places, and two such clients take two
 * thirds. One place always remains for the next client.
 *
 * Each lane of a client counts as a client of its own, so that its hung checks do not delay those
 * that respond. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/table.h"
#include "crypto/hash.h"
#include "gossip/base/addr.h"

/* Limits the health checks for each client's peers to 10 every 10 ms (1,000 per second), which take
 * about 5% of a CPU core. If a client has more than 5,000 peers with checks, they are checked less
 * often than requested. */
#define CHECKS_PACE_MS   10
#define CHECKS_IN_A_PACE 10

struct check_client;

enum check_lane {
    LANE_NEW = 0, /* the check has not run yet */
    LANE_RESPONSIVE,
    LANE_HUNG, /* the last run timed out */
};

/* Embedded in each check. Initialise it with zeros. */
struct check_entry {
    TAILQ_ENTRY(check_entry) next;
    struct check_client *client;
    enum check_lane lane;
    bool is_waiting, has_place;
};

struct check_schedule {
    const uint8_t *hash_key;
    struct table clients;               /* struct check_client by address */
    TAILQ_HEAD(, check_client) waiting; /* clients with waiting checks, next one first */
    size_t waiting_count, taken, places;
};

void check_schedule_init(struct check_schedule *, size_t places, const uint8_t *hash_key);
void check_schedule_free(struct check_schedule *);

/* Assigns a check to the client at this address. The check does not run until check_schedule_wait
 * is called. */
void check_schedule_add(struct check_schedule *, struct check_entry *, const struct addr *);
void check_schedule_remove(struct check_schedule *, struct check_entry *);
/* Queues a check that is due, to run as soon as the limits allow. */
void check_schedule_wait(struct check_schedule *, struct check_entry *);
/* Returns the next check to run and counts it as running, or returns NULL if no check may start
 * now. In that case *again_ms is when the rate limits allow the next one, or UINT64_MAX if a
 * running check has to finish first. */
struct check_entry *check_schedule_next(struct check_schedule *, uint64_t now_ms,
                                        uint64_t *again_ms);
/* Records that a check has finished, so that another one can run. */
void check_schedule_done(struct check_schedule *, struct check_entry *);
