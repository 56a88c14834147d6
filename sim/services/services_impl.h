// SPDX-License-Identifier: Apache-2.0
/* services_impl.h - the truth about simulated services, and what each node lists */
#pragma once

#include "sim/checks/bounds.h"
#include "sim/services/services.h"

/* How often clients act, and the nodes' lists are compared with the truth. */
#define SERVICES_STEP_US (BOUND_SECOND_US / 10)

/* A running health check. */
struct service_probe {
    struct heap_entry done; /* must be first */
    struct service *service;
    size_t node;
    uint64_t number, started_us;
    unsigned result;
    uint32_t socket;
    bool is_trial;
    const struct service *responder; /* the process that accepted the connection, or NULL */
};

/* One service at one node, since that node started. */
struct listing {
    struct blob *record; /* NULL if it is not listed */
    uint64_t home, epoch;
    struct addr address;
    unsigned result;
    bool is_paused;                   /* no node runs its check */
    enum choice_grade attended_grade; /* the grade while its home node is present */
    enum choice_grade grade;          /* as of the last step */
    struct service_probe probe;
    uint32_t pass_count; /* how many of this node's checks have passed in a row */
    bool has_response;   /* the service responded to the last one */
    uint64_t failing_us; /* since when they have all failed, or 0 */
    uint64_t checked_us; /* when the last one ended */
    bool was_dropped;    /* since the last step, and while the node seemed isolated */
    bool is_witness;     /* this node knows the service, and can tell that it works */
    bool is_owed;        /* this node is in contact with a witness, so it must choose the service */
    /* For how long the node has wrongly withheld traffic, sent traffic, and listed the service. */
    uint64_t gap_us, stale_us, ghost_us;
    uint64_t gap_limit_us, stale_limit_us;
};

struct service {
    struct services *services;
    struct service_options options;
    size_t index;
    char id[32];
    struct service *server; /* its process: itself, unless it is a second ID */
    enum service_state state;
    bool has_ended, has_second_id;
    bool is_displaced;   /* its address has changed, and its node has not run since */
    uint64_t changed_us; /* when its state or address last changed */
    uint32_t socket;     /* changes whenever the process opens its port */
    struct listing *listings;

    /* --- Its client --- */
    uint64_t request, life; /* the pending request or 0, and the start count of its node */
    uint64_t due_us;
    struct ticket ticket;
    bool checks_itself; /* a node has responded that the check is paused */
    bool is_registered;
    uint32_t registered_socket; /* truth_socket at its last registration */
    uint64_t registered_us;     /* time of the first acknowledgement since it was last lost, or 0 */

    /* --- What the checker has observed. Each time is 0 until the event has occurred. --- */
    uint64_t passed_us;      /* when the process last passed a check of any of its IDs */
    uint64_t interrupted_us; /* when its check last failed to connect, or no node ran it */
    uint64_t resumed_us;     /* when a node last adopted or restored it */
    uint64_t sibling_us;     /* when its process last registered another ID */
    uint64_t check_count;
    bool is_fooled; /* another process has responded to its check */
    bool has_responded;
    bool was_replaced;
    bool is_unsaved; /* its node has lost data since it started */

    /* --- The exceptions that apply to it (traffic_limits.c) --- */
    bool may_be_lost;      /* until it registers again */
    bool has_left_home;    /* its own node has failed to reach it, and holds no lease any more */
    bool may_be_replaced;  /* another ID of its process looks like a successor */
    bool awaits_successor; /* the process that responds in its place has yet to register */
    bool is_masked;        /* the registry cannot tell it from its successor */
    bool is_reported[I48 - I45 + 1]; /* each invariant fails at most once for a service */
};

struct service_host {
    struct services *services;
    size_t node;
    struct addr address;
    bool has_no_route, is_isolated;
    uint64_t life; /* the start count of its node, or 0 while that is down */
    /* The last times at which its node had a fault, had no route, and could talk to any other. */
    uint64_t impaired_us, unrouted_us, audible_us;
};

/* What a node knows about one epoch of a home node. */
struct known_home {
    bool is_gone, has_had_peers;
    int64_t since_ms, noticed_ms;
};

struct services {
    struct guest guest; /* must be first */
    struct heap_entry step;
    struct cluster *cluster;
    struct world *world;
    struct random random;
    size_t nodes;
    struct service_host *hosts;
    struct service **all;
    size_t count, capacity;
    struct map service_of; /* index in `all`, keyed by peer number */
    struct map listeners;  /* index + 1 in `all` or 0, keyed by (host, binding, port) */
    struct map home_of;    /* index + 1 in `homes`, keyed by (node and start count, tag, epoch) */
    struct known_home *homes;
    size_t home_count, home_capacity;
    uint64_t *cut_us; /* for each pair of nodes, when their link was last cut in either direction */
    uint32_t socket_count;
    uint16_t address_count;
    bool ignores_partitions;
    struct wrong_traffic wrong;
};

/* --- truth.c: who listens where --- */

bool truth_is_working(const struct service *);
/* Returns the address at which clients should connect. */
struct addr truth_address(const struct service *);
/* Returns the process that listens at this address, as seen from a node's host, or NULL. */
const struct service *truth_listener(const struct services *, size_t node, const struct addr *);
/* Returns the last process that has had the service's address and port, or NULL. */
const struct service *truth_port_owner(const struct service *);
/* Returns SEEN_OPEN, SEEN_CLOSED or SEEN_SILENT for a connection from a node's host. */
unsigned truth_connect(const struct services *, size_t node, const struct addr *);
/* Returns the socket at the address of a service's check, or 0 if the node cannot see one. */
uint32_t truth_socket(const struct service *, size_t node, const struct addr *);
struct machine truth_machine(const struct services *, size_t node);

/* --- contact.c: which nodes could do their work --- */

void contact_step(struct services *);
/* Returns true if both nodes have been working and in contact for BOUND_STEADY_US. */
bool contact_is_steady(const struct services *, size_t node, size_t other);
/* Returns true if the node has been able to check the service for BOUND_STEADY_US. */
bool contact_can_check(const struct service *, size_t node);

/* --- listing.c: what nodes list --- */

/* Returns the service that a record describes, or NULL. */
struct service *listing_service(struct services *, const struct blob *record);
/* `record` is NULL if the node no longer lists the service. */
void listing_set(struct service *, size_t node, struct blob *record);
void listing_on_home(struct services *, size_t node, const struct gossip_event *);
/* Returns the running node that has signed the listed record in its current epoch, or SIZE_MAX. */
size_t listing_home(const struct service *, size_t node);

/* --- service_client.c and service_probe.c: what clients and the nodes' host programs do --- */

void service_client_command(struct services *, size_t node, struct gossip_command *);
void service_client_step(struct service *);
/* Has the service's own node choose its address again. */
void service_client_relocate(struct service *);
void service_probe_start(struct service *, size_t node, const struct gossip_event *);
void service_probe_cancel(struct service *, size_t node);
void service_probe_finish(struct service_probe *);

/* --- wrong_traffic.c: the seconds of wrong choices --- */

void wrong_traffic_step(struct services *);

/* --- check_traffic.c: invariants I45 to I48 --- */

void check_traffic_step(struct services *);
/* Call this before the event changes the listing. */
void check_traffic_event(struct service *, size_t node, const struct gossip_event *);
void check_traffic_result(const struct service_probe *);

/* --- traffic_limits.c: the exceptions to these invariants --- */

void traffic_limits_step(struct service *);
void traffic_limits_on_start(struct service *, size_t node);
void traffic_limits_on_lease_end(struct service *, size_t node);
void traffic_limits_on_result(const struct service_probe *);
void traffic_limits_on_publication(struct service *, size_t node, const struct health *);
/* Call this when a client sends a registration. */
void traffic_limits_on_registration(const struct service *);
/* Returns true if the service has been working and registered for long enough to get traffic. */
bool traffic_limits_is_established(const struct service *);
/* Returns true if the node has a way to find out that its listing is wrong. */
bool traffic_limits_can_notice(const struct service *, size_t node);
/* Returns true if the witness must take over the check for the sake of `node`, if necessary. */
bool traffic_limits_must_help(const struct service *, size_t witness, size_t node);
/* Return for how long a node may choose a broken service, and omit a working one. */
uint64_t traffic_limits_stale_us(const struct service *, size_t node);
uint64_t traffic_limits_gap_us(const struct service *, size_t node);
/* Returns true for a permanent service that has no successor, and whose node has kept its data. */
bool traffic_limits_must_stay(const struct service *);
bool traffic_limits_may_expire(const struct service *, size_t node);
