// SPDX-License-Identifier: Apache-2.0
/* check.h - the state machine of one peer's health check on one node
 *
 * It decides who checks a peer, what a result means, when the check moves to another node, and when
 * the peer has been replaced. The state follows from the peer's record and the members, so all
 * nodes agree on it, and a result changes the state only by changing the record. checker.c decides
 * when each check runs. docs/ARCHITECTURE.md has a diagram. */
#pragma once

#include "gossip/core/core.h"
#include "gossip/health/address_reuse.h"

struct peer;

enum check_role {
    ROLE_NONE = 0,
    ROLE_CHECKING, /* this node holds the lease, and publishes the results */
    ROLE_REPLACED, /* it holds the lease, but another program has the peer's address */
    /* In the other states, this node runs trials, whose failures it keeps to itself. */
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

/* What a node remembers between two results. All times are monotonic. */
struct check {
    enum check_role role;
    uint8_t failures, successes; /* consecutive results, up to HEALTH_THRESHOLD_MAX */
    uint32_t failed_trials;
    /* The peer's supervisor would be heard if it were alive. The check then renews nothing, because
     * it may be reaching any program. */
    bool awaits_client;
    /* Whether the client has been heard, or must be heard before a pass counts again. */
    enum { CLAIM_NONE, CLAIM_MADE, CLAIM_NEEDED } claim;
    struct checked_address *address;
    int64_t started_ms;     /* when the latest run began */
    int64_t certain_ms;     /* until when the address was certainly this peer's, or LONG_AGO */
    int64_t interrupted_ms; /* the end of an interruption that is still in doubt, or LONG_AGO */
    int64_t renewed_ms;     /* the last renewal of the lease that the client did not cause */
    uint64_t expires_ms;    /* when the consecutive failures will cover a TTL */
};

/* Returns this node's state. For a trial, `delay_ms` is the time that other nodes get first. */
enum check_role check_role_of(const struct gossip *, const struct checked_peer *,
                              uint64_t *delay_ms);
/* Returns true if a client has registered the peer at this node in the current input. */
bool check_is_new(const struct gossip *, const struct checked_peer *);
/* Starts a check whose role and address are set. Returns true if no node has run it for a while. */
bool check_begin(const struct gossip *, struct check *, const struct checked_peer *);
/* Notes an interruption. Peers that had arrived by `shared_ms` are other IDs of the same server. */
void check_interrupt(const struct gossip *, struct check *, int64_t shared_ms);
/* Records when a peer arrived at an address that this node checks. */
void check_on_arrival(const struct gossip *, struct checked_address *, const struct checked_peer *);
/* Carries out the transition for a result, which invalidates the checked_peer. Returns the time
 * until the next run. */
uint64_t check_on_result(struct gossip *, struct check *, struct checked_peer *,
                         const struct gossip_check_result *);
/* Renews the lease of a peer that is not failing, because this node could not run its check. */
void check_on_delay(struct gossip *, struct check *, const struct checked_peer *);
/* Pauses a check that this node has taken over, if it may no longer run it. */
void check_give_up(struct gossip *, struct checked_peer *);
