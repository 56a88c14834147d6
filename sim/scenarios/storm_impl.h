// SPDX-License-Identifier: Apache-2.0
/* storm_impl.h - internals of storms (worlds with random faults): schedule, faults and clients */
#pragma once

#include "sim/base/heap.h"
#include "sim/base/random.h"
#include "sim/checks/model.h"
#include "sim/scenarios/storm.h"
#include "sim/services/services.h"

/* A scheduled event, embedded in the object that it concerns. */
struct storm_event {
    struct heap_entry entry;
    enum storm_event_kind {
        EVENT_NODE_START = 1, /* starts a node for the first time */
        EVENT_FAULT_START,    /* begins the next fault of one kind */
        EVENT_FAULT_END,      /* ends a fault */
        EVENT_CLIENT,         /* a client reads a reply, or sends its next request */
        EVENT_UNREAD,         /* a node that has thawed reads a request */
        EVENT_OPERATION,      /* performs a random registration, heartbeat or deregistration */
        EVENT_LOOK,           /* measures how far a registration has spread */
        EVENT_SAMPLE,         /* records values for the plots */
    } kind;
};

struct storm_start {
    struct storm_event event;
    size_t node;
};

struct storm_source {
    struct storm_event event;
    const struct fault_kind *kind;
    struct random random;
};

struct fault {
    struct storm_event event;
    struct fault *next; /* next fault in the list storm.lasting */
    struct storm_source *source;
    size_t node;   /* affected node, or SIZE_MAX */
    uint64_t life; /* the node's start count when the fault began, to detect a restart */
    struct storm_client *client;
    size_t instance;          /* index in storm.instances */
    struct node_set from, to; /* the two sides of a partition */
    bool is_both_ways;
    int64_t off_ms; /* change to the node's wall clock */
};

/* A peer that the reference model follows (model.h). */
struct storm_peer {
    char id[STORM_ID_BYTES];
    enum client_kind {
        CLIENT_PLAIN = 0,
        CLIENT_KEY,
        CLIENT_SOCKET,
        CLIENT_TOKEN,
        CLIENT_KINDS
    } kind;
    uint8_t token_hash[LEASE_TOKEN_HASH_BYTES];
    struct key_pair key;
    uint16_t port; /* of the latest update, which is also a self-certifying peer's version */
    struct storm_client *clients; /* the peer's own program, followed by its operators */
};

/* A client that behaves like a real program, and sends one request at a time. */
struct storm_client {
    struct storm_event event;
    struct random random;
    struct storm_peer *peer;
    double move_chance;        /* probability that a request goes to a random node */
    double write_chance;       /* probability that a request is more than a heartbeat */
    struct model_request sent; /* the latest request */
    /* Its number if it awaits a reply, or 0. Also the start count of its node. */
    uint64_t request, life, sent_us;
    /* A request that waits in the socket of a frozen node, unless its kind is 0. */
    struct storm_unread {
        struct storm_event event;
        struct storm_client *client;
        struct model_request request;
        uint64_t life;
    } unread;
    size_t connected;       /* the node that last accepted a request, or SIZE_MAX */
    enum request_kind next; /* the next request if a fault has chosen it, or 0 */
    bool must_move, is_waiting, is_registered, is_silent;
};

struct storm {
    struct cluster *cluster;
    struct world *world;
    struct cell *cell;
    const struct settings *settings;
    size_t nodes; /* number of nodes, excluding the second cluster, which comes after them */
    uint64_t seed;
    struct heap schedule;
    struct storm_start *starts;
    struct storm_source sources[SETTINGS];
    struct fault *lasting;
    bool *is_copy; /* true for each node that runs with a copied key */
    size_t liars[16];
    size_t liar_count;
    struct storm_peer *peers;
    size_t peer_names; /* how many IDs they have had */
    struct storm_client *clients;
    size_t client_count;
    struct services *services;  /* NULL if the world has none */
    struct service **instances; /* the latest process at each of SET_SERVICES addresses */
    /* Events that perform random operations, measure how a registration spreads, and take samples
     * for the plots. */
    struct storm_event operation, look, sample;
    struct random random;
    char looked_at[STORM_ID_BYTES];
    uint64_t look_request, operations, bursts;
    double *visible_ms;
    size_t visible_count, visible_capacity, samples;
    uint64_t sample_every_us;
    uint64_t began_us;
    uint64_t fault_end_us; /* when the latest ordinary fault ends */
    bool is_healed;
};

enum { FAULT_MAX_S = 120 }; /* no kind of fault lasts longer */

/* A kind of fault: which setting controls it, what it does and how long it lasts. */
struct fault_kind {
    enum setting setting;
    enum fault_when {
        FAULT_PER_MINUTE = 1, /* the setting is the number of faults per minute */
        FAULT_AT_RESTART,     /* the setting is a probability that applies to each restart */
        FAULT_ALWAYS, /* the fault is permanent, and the setting is its size, as for drift */
    } when;
    /* Begins the fault. Returns false if there is no suitable node or client now. */
    bool (*begin)(struct storm *, struct fault *, struct random *);
    void (*end)(struct storm *, struct fault *); /* NULL if the fault has no duration */
    /* The shortest and the longest duration of the fault. */
    double least_s, most_s;
    /* What the restarted node finds on its disk (for FAULT_AT_RESTART). */
    enum disk disk;
};

extern const struct fault_kind fault_kinds[];
extern const size_t fault_kind_count;

/* --- storm_schedule.c --- */

void storm_schedule(struct storm *, struct storm_event *, uint64_t at_us);
uint64_t storm_wait_us(struct random *, double per_minute);
void storm_count(struct storm *, enum setting kind);
/* Begins the fault, unless the schedule or the state of the cluster does not allow it now. */
bool storm_try_fault(struct storm *, struct fault *, uint64_t length_us);
/* Returns the set of enum hazard that follows from the settings. Call this before any fault. */
unsigned storm_hazards(const struct storm *);
/* Returns true if the node is running, and not paused, blocked or leaving. */
bool storm_can_act(const struct storm *, size_t node);
/* Returns a random node for which storm_can_act returns true, or SIZE_MAX. */
size_t storm_pick(const struct storm *, struct random *);

/* --- storm_fault.c --- */

void storm_faults_start(struct storm *);
void storm_fault_next(struct storm *, struct storm_source *);
void storm_fault_over(struct storm *, struct fault *);
/* Ends all faults and starts all stopped nodes. The nodes keep what they have learned. */
void storm_faults_heal(struct storm *);
void storm_faults_free(struct storm *);

/* --- storm_peer.c --- */

/* Reports the request to the model, and sends it. Returns its number. */
uint64_t storm_peer_send(struct cluster *, const struct storm_peer *, const struct model_request *);
void storm_peers_start(struct storm *);
void storm_peer_step(struct storm *, struct storm_client *);
void storm_peer_read(struct storm *, struct storm_unread *);
/* Makes a client send this request now, or as its next one if it is waiting for a reply. */
void storm_peer_prompt(struct storm *, struct storm_client *, enum request_kind, bool must_move);

/* --- storm_client.c --- */

void storm_clients_start(struct storm *);
void storm_operate(struct storm *);
void storm_look(struct storm *);
/* Begin and end the faults of clients, for use in struct fault_kind. */
bool client_begin_silent(struct storm *, struct fault *, struct random *);
void client_end_silent(struct storm *, struct fault *);
bool client_begin_move(struct storm *, struct fault *, struct random *);
bool client_begin_anywhere(struct storm *, struct fault *, struct random *);
bool client_begin_twice(struct storm *, struct fault *, struct random *);
bool client_begin_two_nodes(struct storm *, struct fault *, struct random *);
bool client_begin_burst(struct storm *, struct fault *, struct random *);

/* --- storm_machine.c: begin and end functions for struct fault_kind --- */

bool storm_machine_retire(struct storm *, struct fault *, struct random *);
void storm_machine_replace(struct storm *, struct fault *);
bool storm_machine_cut_power(struct storm *, struct fault *, struct random *);
bool storm_machine_crash_all(struct storm *, struct fault *, struct random *);
void storm_machine_start_all(struct storm *, struct fault *);
bool storm_machine_break_disk(struct storm *, struct fault *, struct random *);
void storm_machine_repair_disk(struct storm *, struct fault *);

/* --- storm_later.c: begin functions for struct fault_kind --- */

bool storm_later_upgrade(struct storm *, struct fault *, struct random *);
bool storm_later_write(struct storm *, struct fault *, struct random *);

/* --- storm_service.c --- */

/* Call this before any node starts. */
void storm_service_start_all(struct storm *);
void storm_service_heal(struct storm *);
/* Begin and end functions for struct fault_kind. */
bool storm_service_break(struct storm *, struct fault *, struct random *);
void storm_service_repair(struct storm *, struct fault *);
bool storm_service_end(struct storm *, struct fault *, struct random *);
void storm_service_deploy(struct storm *, struct fault *);
bool storm_service_add_id(struct storm *, struct fault *, struct random *);
bool storm_service_set_weight(struct storm *, struct fault *, struct random *);
bool storm_service_break_host(struct storm *, struct fault *, struct random *);
void storm_service_restore_route(struct storm *, struct fault *);
