// SPDX-License-Identifier: Apache-2.0
/* check.h - one peer's health check, and how its results change the peer's health and lease
 *
 * checks.c schedules and runs the checks. */
#pragma once

#include "node/registry/peers/checks.h"

struct check {
    struct timer due;
    struct check_entry turn;
    struct blob *record;
    struct visit *visit; /* the connection of the running check, or NULL */
    struct visit *kept;  /* the last check's connection if it is kept open, or NULL */
    /* The current check runs early, because the kept connection has closed. Its own connection is
     * not kept, so a server that closes every connection gets only one more check per interval. */
    bool is_early;
    bool is_overdue;
    bool is_trial;   /* the check is unattended, and this node tries to take it over (takeover.h) */
    bool is_reclaim; /* the trial is for a check that this node had accepted itself */
    uint8_t failures, successes; /* consecutive results, up to HEALTH_THRESHOLD_MAX */
    struct address_user user;
    uint64_t started_ms;  /* the wall-clock time at which the latest check began */
    uint64_t replaced_ms; /* when another peer was found to have this one's address, or 0 */
};

struct record check_record(const struct check *check, struct health *health);
/* Returns a TLS session with the check's trusted certificates and server name, or NULL. */
struct ssl_st *check_begin_tls(struct api *, const struct check *, int fd);
/* Forgets any outage, because the peer has registered or sent a heartbeat since. */
void check_trust(struct check *check);
/* Prepares a new check to detect a reused address. Returns true if no node has run it for a while,
 * as after a restart or before a takeover. Its first run must then wait for takeover_search. */
bool check_resume(struct api *, struct check *, uint64_t interval_ms);
/* Renews the lease if the check has passed, or has not failed often enough to count. Reports the
 * result if it counts and differs from the recorded one. Errors are ignored: the next check tries
 * again. */
void check_on_result(struct api *api, struct check *check, unsigned sight, bool has_connected);
/* Renews the lease of a peer whose check is overdue, unless it is failing. It is not the peer's
 * fault that the node cannot run the check. */
void check_excuse(struct api *api, const struct check *check);
/* Records that a peer is new at the address of its check. `check` is its previous one on this node,
 * or NULL. The field `address` is not used, because any client could name another peer's. */
void check_claim_address(struct api *api, const struct check *check, const struct record *record);
