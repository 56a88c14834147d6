// SPDX-License-Identifier: Apache-2.0
/* service_health.h - the health of each service: its peers by health, and recent outages
 *
 * A service is an archetype. The view updates the counts with each change of a peer, and links the
 * services that have a problem, so listing them visits neither all peers nor all archetypes.
 *
 * An archetype disappears with its last peer. If the loss of the last one that was not in
 * maintenance was unplanned (loss.h), the service is remembered as an outage, until it has such a
 * peer again or for OUTAGE_KEEP_MS. Each node derives this from the removals that it has seen. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/cells.h"
#include "base/table.h"
#include "node/cluster/view/down_reason.h"

struct view;
struct view_archetype;
struct view_home;

/* Each peer is in exactly one of these classes. */
enum peer_class { PEERS_HEALTHY, PEERS_UNKNOWN, PEERS_FAILING, PEERS_MAINTENANCE, PEER_CLASSES };

/* Services are listed in this order. Peers of unknown health count as good, since most peers have
 * no check. */
enum service_status {
    SERVICE_DOWN,        /* no good peer: some are failing, or the service is an outage */
    SERVICE_DEGRADED,    /* both good and failing peers */
    SERVICE_MAINTENANCE, /* all peers are in maintenance */
    SERVICE_UP,
};

struct outage {
    TAILQ_ENTRY(outage) by_age;
    struct peer_loss loss; /* of the service's last peer */
    struct span name;      /* points into that peer's record */
    int64_t since_ms;      /* when that peer was removed (monotonic clock) */
};

struct service_health {
    TAILQ_HEAD(, view_archetype) by_status[SERVICE_UP]; /* services that are up are not linked */
    size_t down_count;                                  /* length of by_status[SERVICE_DOWN] */
    TAILQ_HEAD(outage_queue, outage) outages;           /* oldest first */
    struct table outages_by_name;
    struct cells shares; /* pool of the items of view_home.shares */
};

/* One entry of the list of services. It is valid until the view changes. */
struct service_row {
    struct span name;
    enum service_status status;
    const uint32_t *counts;      /* indexed by enum peer_class */
    const struct outage *outage; /* NULL if the service has peers that are not in maintenance */
};

void service_health_init(struct service_health *);
void service_health_free(struct view *);

/* A peer's class for each `orphan_class` of its home node. An orphan that was healthy counts as
 * `orphan_class` if it has a check, and otherwise as unknown. PEERS_HEALTHY means no orphan. */
struct peer_classes {
    uint8_t of[PEERS_FAILING + 1];
};

struct peer_classes service_health_classes_of(const struct record *);
/* Counts a peer that joins (`change` is 1) or leaves (-1) the archetype. */
void service_health_count(struct view *, struct view_archetype *, struct view_home *,
                          struct peer_classes, int change);
/* Updates the counts if a home node has gone, stays dead or has returned. */
void service_health_on_home(struct view *, struct view_home *, int64_t now_ms);
/* Decides for each archetype of a removed peer, if it has no other peers, whether that is an
 * outage. Calls must be in the order of `removed_ms`, and may be repeated. */
void service_health_on_removal(struct view *, struct peer_loss, int64_t removed_ms, bool is_replay);
/* Forgets the outages that are older than OUTAGE_KEEP_MS. */
void service_health_on_time(struct view *, int64_t now_ms);

/* These return the number of all services, and of those that are down. Both include outages. */
size_t service_health_total(const struct view *);
size_t service_health_down_count(const struct view *);
/* Writes up to `max` services to `out`, sorted by status and name, and returns their number. If
 * there are more, omits those with the best status, and among those that are up the smallest. */
size_t service_health_list(const struct view *, struct service_row *out, size_t max);

const char *service_health_class_name(enum peer_class);
const char *service_health_status_name(enum service_status);
