// SPDX-License-Identifier: Apache-2.0
/* check.h - the state machine of one peer's health check on one node
 *
 * It applies the five rules of docs/reference/health.md. A node's role follows from the peer's
 * record and the members, so all nodes agree on it. The peer's identity follows from what this node
 * has seen. checker.c decides when each check runs. ARCHITECTURE.md has a diagram.
 */
#pragma once

#include "gossip/core/core.h"
#include "gossip/health/address_reuse.h"

struct peer;

enum check_role {
    ROLE_NONE = 0,
    ROLE_CHECKING, /* this node holds the lease, and publishes the results */
    /* In the other roles, this node runs trials, whose failures it keeps to itself. */
    ROLE_TAKING_OVER,    /* no node runs the check */
    ROLE_SECOND_OPINION, /* the node that runs it gets no response */
    ROLE_TAKING_BACK,    /* the peer registered here, and another node has adopted it */
};

/* A listed peer that has a check. The record and the health point into its winning operation. */
struct checked_peer {
    struct peer *peer;
    struct record record;
    struct health health;
};

enum identity_state {
    IDENTITY_UNSEEN = 0, /* nothing has responded at the peer's address yet */
    IDENTITY_ASSUMED,    /* whatever passes the check is the peer */
    IDENTITY_IN_DOUBT,   /* the peer was just away, so a new ID at its address replaces it */
    IDENTITY_UNCLAIMED,  /* the same, and no pass counts until its supervisor is heard */
    IDENTITY_REPLACED,   /* a successor has its address */
};

/* What a node knows about the program that responds to a check. Only identity_change writes it. */
struct peer_identity {
    enum identity_state state;
    int64_t certain_ms; /* IDs that had arrived by then are no successors */
    int64_t away_ms;    /* when the peer was last away */
    int64_t back_ms;    /* the first response since then, or NOT_YET */
};

/* What a node remembers between two results. All times are monotonic. */
struct check {
    enum check_role role;
    struct peer_identity identity;
    uint8_t failures, successes; /* consecutive results, up to HEALTH_THRESHOLD_MAX */
    uint8_t repeats;             /* early runs since the last pass */
    bool awaits_client;          /* the peer's supervisor would be heard if it were alive */
    bool has_stopped;            /* the server itself has caused the doubt about its identity */
    bool may_renew;              /* a pass renews the lease */
    bool is_rejected;            /* the last run got a status of 3xx or 4xx */
    uint32_t failed_trials;
    struct checked_address *address;
    int64_t started_ms;  /* when the latest run began */
    int64_t renewed_ms;  /* the last renewal of the lease that the client did not cause */
    uint64_t due_ms;     /* when the next result counts towards a threshold */
    uint64_t expires_ms; /* when the consecutive failures will cover a TTL */
};

/* Returns this node's role. For a trial, `delay_ms` is the time that other nodes get first. */
enum check_role check_role_of(const struct gossip *, const struct checked_peer *,
                              uint64_t *delay_ms);
/* Returns true if a client has registered the peer at this node in the current input. */
bool check_is_new(const struct gossip *, const struct checked_peer *);
/* Starts a check whose address is set. Returns true if no node has run it for a while. */
bool check_begin(const struct gossip *, struct check *, const struct checked_peer *);
/* Notes an interruption. Peers that had arrived by `shared_ms` are other IDs of the same server. */
void check_interrupt(const struct gossip *, struct check *, int64_t shared_ms);
/* Records when a peer arrived at an address that this node checks. */
void check_on_arrival(const struct gossip *, struct checked_address *, const struct checked_peer *);
/* Carries out the transition for a result, which invalidates the checked_peer. Returns the time
 * until the next run. `is_busy` says that many other checks are waiting. */
uint64_t check_on_result(struct gossip *, struct check *, struct checked_peer *,
                         const struct gossip_check_result *, bool is_busy);
/* Renews the lease of a peer that is not failing, because this node could not run its check. */
void check_on_delay(struct gossip *, struct check *, const struct checked_peer *);
/* Pauses a check that this node has taken over, if it may no longer run it. */
void check_give_up(struct gossip *, struct checked_peer *);
