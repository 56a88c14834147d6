// SPDX-License-Identifier: Apache-2.0
/* peer_health.h - what a peer's home node knows about it: the result of its health check, and how
 * well its recent jobs went
 *
 * The home node, which holds the peer's lease, stores both in the peer's record
 * (docs/internals/protocol.md, "Health data in records"). If an older release takes over the peer,
 * it copies this field without running any checks. So the field is only valid if it was written by
 * the record's home node. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/wire/reputation.h"
#include "gossip/wire/statement.h"

/* Result of the latest health check. Values of 100 and above are HTTP status codes. */
enum health_result {
    SEEN_NOTHING = 0,
    SEEN_OPEN,    /* the port accepted a TCP connection */
    SEEN_CLOSED,  /* the port refused the connection */
    SEEN_SILENT,  /* no answer before the timeout */
    SEEN_STRANGE, /* the answer was not HTTP */
    SEEN_FAILING, /* the peer failed several jobs in a row */
    /* The peer was reported as unhealthy, or is in maintenance. Only written for older releases,
     * which do not read the report itself. */
    SEEN_REPORTED,
    SEEN_NO_ADDRESS,      /* a static service's host name does not resolve */
    SEEN_NO_TLS,          /* the TLS handshake failed */
    SEEN_BAD_CERTIFICATE, /* the server's certificate could not be verified */
    SEEN_REPLACED,        /* the peer went down, and another one has registered at its address */
    SEEN_STATUS_MIN = 100,
};

/* Whether the home node runs the check. In all states but the first, it has adopted the peer:
 * another node has accepted the check or declares the static service, and may take it back. */
enum check_state {
    CHECK_OWN = 0,
    CHECK_TAKEN_OVER, /* it runs the check anyway (gossip/health/check.h) */
    /* Nothing has shown that the peer is alive since the adoption. An operator's report also adopts
     * a peer, which may have died together with its home node. */
    CHECK_PAUSED,
    CHECK_PAUSED_ALIVE, /* the peer has sent a heartbeat since the adoption */
};

struct health {
    /* Tag of the node that checks the peer, and the wall-clock time at which the result last
     * changed. */
    uint64_t by, since_ms;
    unsigned sight;
    struct addr at;   /* address to check, or ADDR_NONE if nothing is checked */
    struct span path; /* path to request over HTTP, or empty to only open a TCP connection */
    uint8_t interval_s, timeout_s; /* of the check, or 0 for the default */
    bool keeps_open; /* leave the check's connection open, to notice at once when the peer exits */
    /* The peer is a static service. `at` is then the resolved form of the peer's own address. */
    bool is_static;
    bool uses_tls, skips_verify;
    bool has_own_ca;  /* a static service trusts a file that only its declaration names */
    struct span host; /* the Host header and TLS server name, or empty for the default */
    /* How many consecutive results it takes to change the peer's health. 0 means 1. */
    uint8_t failure_threshold, success_threshold;
    enum check_state check;
    struct health_report report;
    /* How well the peer's recent jobs went. `last_ms` is wall-clock time, in whole seconds. */
    struct reputation reputation;
};

/* Returns true if no node runs the check. `sight` is then the last result on the node that did. */
static inline bool health_is_paused(const struct health *health)
{
    return health->check == CHECK_PAUSED || health->check == CHECK_PAUSED_ALIVE;
}

/* The longest time for which a passed check is trusted after its node has stopped. */
#define RESTART_MAX_MS 10000
/* `since_ms` of a peer that has lost its result in a restart or a relocation, and is not new. */
#define HEALTH_RESULT_LOST_MS 1

#define HEALTH_PATH_MAX_BYTES 120
/* An interval or timeout takes two bytes, which a path of the full length does not leave free. */
#define HEALTH_TIMED_PATH_MAX_BYTES (HEALTH_PATH_MAX_BYTES - 2)
#define HEALTH_INTERVAL_MAX_S       120
#define HEALTH_TIMEOUT_MAX_S        10 /* a running check occupies one of a few places */
#define HEALTH_THRESHOLD_MAX        100
/* The room for the path and the host together, in a check that has a host or a threshold. */
#define HEALTH_TARGET_MAX_BYTES 110
/* Returns true for a host name or IP address with an optional port, as in a Host header. */
bool health_host_is_fine(struct span host);
/* Returns false if the path and the host exceed HEALTH_TARGET_MAX_BYTES where that applies. */
bool health_target_fits(const struct health *);
/* Returns true if the path is valid in an HTTP request line. An empty path is also valid: the check
 * then only opens a TCP connection. */
bool health_path_is_fine(struct span path);
/* Returns true if the text is short enough, and UTF-8 without control characters. */
bool health_reason_is_fine(struct span reason);

/* Reads a peer's health from its record. Returns false if nothing is known about its health, or if
 * its home node uses an unknown format. `path` points into the record. `reputation` may be set even
 * if the function returns false. */
bool health_read(const struct record *, struct health *);
/* Decodes the health field of a peer's record. Returns false if a node other than `by` has written
 * the field. */
bool health_of_seen(struct span seen, uint64_t by, struct health *);
/* Encodes the health for the peer's record. The result is stored in `room`, and is empty if there
 * is nothing to tell. Leaves out the reputation if there is no room for it, which only happens
 * beside a long path. Shortens the report's reason to the room that is left. */
struct span health_write(const struct health *, uint8_t room[OBSERVED_MAX_BYTES]);

uint32_t health_check_interval_ms(const struct health *);
uint32_t health_check_timeout_ms(const struct health *);
/* Returns true if other nodes than the one that accepted the check may run it. */
bool health_check_can_move(const struct record *, const struct health *);
/* Changes the result. Returns false if it is too early for that: to avoid flapping, a failing peer
 * keeps its result for a few seconds. */
bool health_set_result(struct health *, unsigned result, uint64_t wall_ms);
/* Returns true if both send the same request to the same address. */
bool health_is_same_check(const struct health *, const struct health *);
/* Returns true if the peer has a check or is a static service, so that a node keeps it listed. */
bool health_is_node_managed(const struct record *);
/* Returns true if the peer is an instance of a service. Peers that have neither a check nor a
 * supervisor come and go with their programs. */
static inline bool record_is_service(const struct record *record)
{
    return record->peer.is_supervised || health_is_node_managed(record);
}
struct reputation reputation_of_record(const struct record *);
enum health_state health_state_of(unsigned sight);
/* Returns true if the result is that of a failed check, as opposed to failed jobs or a report. */
bool health_is_failed_check(unsigned result);
/* Returns true if the peer has a check that has no result yet. */
bool health_is_pending(const struct health *);
/* Combines the check's result with the report: the peer is unhealthy if either says so. */
enum health_state health_overall(const struct health *);
enum health_state health_of_record(const struct record *);
const char *health_name(enum health_state);
