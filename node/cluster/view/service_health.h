// SPDX-License-Identifier: Apache-2.0
/* service_health.h - the health of each service: its peers by health, and those that it has lost
 *
 * A service is an archetype. The view updates the counts with each change of a peer, and links the
 * services that have a problem, so listing them visits neither all peers nor all archetypes.
 *
 * An archetype disappears with its last peer, but stays a service while it has lost peers.
 * node/registry/api/losses.h decides which those are. */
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
    SERVICE_DOWN,        /* no good peer: some are failing or lost */
    SERVICE_DEGRADED,    /* good peers, and failing or lost ones */
    SERVICE_MAINTENANCE, /* all peers are in maintenance */
    SERVICE_UP,
    SERVICE_ABSENT, /* neither peers nor losses, or see service_loopback_adjust */
};

struct lost_peer {
    struct peer_loss loss; /* borrowed from the peer's departure */
    uint64_t wall_ms;
};

struct service_losses {
    TAILQ_ENTRY(service_losses) by_age;
    struct span name;        /* stored after this struct */
    struct lost_peer *peers; /* oldest first */
    size_t count;            /* at least 1 */
};

struct service_health {
    TAILQ_HEAD(, view_archetype) by_status[SERVICE_UP]; /* services that are up are not linked */
    size_t down_count;                                  /* length of by_status[SERVICE_DOWN] */
    TAILQ_HEAD(, service_losses) losses; /* newest first, so that old ones cannot hide a new one */
    struct table losses_by_name;
    struct table loss_totals; /* uint64_t, by the hash of the name; these outlast their services */
    struct cells shares;      /* pool of the items of view_home.shares */
};

/* One entry of the list of services. It is valid until the view changes. */
struct service_row {
    struct span name;
    enum service_status status;
    const uint32_t *counts;              /* indexed by enum peer_class */
    const struct service_losses *losses; /* NULL if there are none */
};

void service_health_init(struct service_health *);
void service_health_free(struct view *);

/* A peer's class for each `orphan_class` of its home node. An orphan that was healthy counts as
 * `orphan_class` if it has a check, and otherwise as unknown. PEERS_HEALTHY means no orphan. */
struct peer_classes {
    uint8_t of[PEERS_FAILING + 1];
    bool is_loopback; /* see service_health_is_loopback_server; only the view sets this */
};

struct peer_classes service_health_classes_of(const struct record *);
/* Returns true if clients connect to the peer, and its address is a loopback address. */
bool service_health_is_loopback_server(const struct record *);
/* Counts a peer that joins (`change` is 1) or leaves (-1) the archetype. */
void service_health_count(struct view *, struct view_archetype *, struct view_home *,
                          struct peer_classes, int change);
/* Updates the counts if a home node has gone, stays dead or has returned. */
void service_health_on_home(struct view *, struct view_home *, int64_t now_ms);
/* Adds a lost peer to those of its archetypes whose bits are set, or removes it from them. */
void service_health_count_loss(struct view *, struct lost_peer, unsigned bits, bool is_added);
/* A counter of all of a service's losses, because a restart can end one between two scrapes. */
void service_health_add_to_loss_total(struct view *, struct span name);
uint64_t service_health_loss_total(const struct view *, struct span name);
/* Returns NULL if the service has no lost peers. */
struct service_losses *service_health_losses(const struct view *, struct span name);
/* Returns the number of peers that are not in maintenance. */
size_t service_health_active_count(const struct view *, struct span name);
/* Returns true if any service has a failing or lost peer. */
bool service_health_has_failures(const struct view *);
/* Returns true if this listed peer is failing, and a new one has already taken its place. */
bool service_health_take_spare(struct view *, const struct record *);

/* These return the number of all services, and of those that are down. Both include outages. */
size_t service_health_total(const struct view *);
size_t service_health_down_count(const struct view *);
struct service_row service_health_row(const struct view *, struct span name);
/* Returns true if the service has neither listed nor lost peers, on any machine. */
bool service_health_is_empty(const struct service_row *);
/* Writes up to `max` services to `out`, sorted by status and name, and returns their number. If
 * there are more, omits those with the best status, and among those that are up the smallest. */
size_t service_health_list(const struct view *, struct service_row *out, size_t max);

const char *service_health_class_name(enum peer_class);
const char *service_health_status_name(enum service_status);
