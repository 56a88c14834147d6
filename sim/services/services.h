// SPDX-License-Identifier: Apache-2.0
/* services.h - simulated services with health checks, and the faults that affect them
 *
 *     struct services *all = services_new(cluster);
 *     cluster_boot(cluster);
 *     struct service *web = service_start(all, &(struct service_options){.node = 1});
 *     cluster_run_for(cluster, 20000);
 *     cluster_crash(cluster, 1);
 *     cluster_run_for(cluster, 60000);
 *
 * Each node has a host of its own. While the cluster runs, every node's choice of peers is compared
 * with the services that really work (invariants I45 to I48). */
#pragma once

#include "sim/cluster/cluster.h"

#define SERVICE_ARCHETYPES 4

struct services;
struct service;

/* Where a service accepts connections. */
enum service_binding {
    BIND_ANY = 0, /* at all addresses of its node's host */
    BIND_LOOPBACK,
    BIND_SECOND_NETWORK, /* at its host's address on a network that the nodes do not use */
    BIND_BRIDGE,         /* in a container, whose private address exists on every host */
    BIND_REMOTE,         /* on a machine without a node */
    BINDINGS
};

enum service_state {
    SERVICE_WORKING = 0,
    SERVICE_STOPPED, /* its host refuses connections; a container or remote machine is silent */
    SERVICE_FAILING, /* responds with status 500 */
    SERVICE_HUNG,    /* accepts connections, and never responds */
};

/* In all fields, 0 means the default. */
struct service_options {
    size_t node; /* the node that it registers with */
    enum service_binding binding;
    uint16_t port;     /* default: one that no other service has */
    uint8_t archetype; /* below SERVICE_ARCHETYPES */
    uint32_t ttl_s;    /* default: 15 */
    uint8_t interval_s, timeout_s, success_threshold, failure_threshold;
    bool rejects_trials; /* its page allows only its own node, and returns 403 to others */
    /* The client keeps a connection and registers again when it breaks, as `aurora run` does. Other
     * clients register once, and leave the rest to the check. */
    bool is_supervised;
    bool uses_ticket;       /* it also sends a lease ticket to the other nodes */
    bool is_permanent;      /* only for a client that is not supervised */
    bool is_late;           /* registers at once, but stays stopped until service_set_state */
    bool is_unregistered;   /* never registers */
    struct service *server; /* makes this a second ID of that service's process */
};

/* Seconds of wrong choices, summed over all services and nodes. */
struct wrong_traffic {
    double misrouted_s; /* a dead peer was listed as good, and another service had its port */
    double missing_s;   /* a working, registered peer was not chosen */
};

/* Call this before any node starts. The cluster frees the result. */
struct services *services_new(struct cluster *);

/* Starts a process, which registers under a new ID as soon as its node accepts that. */
struct service *service_start(struct services *, const struct service_options *);
/* Changes the state of the process. Returns false if it cannot run, because it has ended, its host
 * is down, or another process has its port. */
bool service_set_state(struct service *, enum service_state);
/* Kills the process and its client for good. A second ID ends without its process. */
void service_end(struct service *);
/* Stops the process, and lets another one take its port until that one ends. */
void service_lend_port(struct service *);
/* Connects to the ID's own node, and a moment later ends it with a farewell, as a library does. */
void service_close(struct service *);
/* Ends the process, and has an operator deregister it at a running node. */
void service_deregister(struct service *, size_t node);
/* Sends an operator's change to a running node. */
void service_set_weight(struct service *, size_t node, uint16_t weight);
bool service_has_ended(const struct service *);
const char *service_id(const struct service *);
struct service_options service_options_of(const struct service *);
/* Returns CHOICE_NEVER if the node does not list the service. */
enum choice_grade service_grade(const struct service *, size_t node);
/* Returns how many checks of the service have finished, at all nodes. */
uint64_t service_check_count(const struct service *);
struct wrong_traffic services_wrong_traffic(const struct services *);

/* Cuts the power of a node's host, which ends its services. It is silent until the node starts. */
void services_kill_host(struct services *, size_t node);
/* Moves the services of a node's host to a new address. The old one becomes silent. */
void services_readdress(struct services *, size_t node);
/* Sets whether a node has a route to services on other machines. Gossip is not affected. */
void services_set_route(struct services *, size_t node, bool has_route);
/* Makes partitions block only gossip, as a firewall rule for its port would. */
void services_ignore_partitions(struct services *);
