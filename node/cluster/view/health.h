// SPDX-License-Identifier: Apache-2.0
/* health.h - what a peer's home node knows about it: the result of its health check, and how well
 * its recent jobs went
 *
 * The home node, which holds the peer's lease, stores both in the peer's record
 * (docs/PROTOCOL.md, "What a home has seen"). If an older release takes over the peer, it copies
 * this field without running any checks. So the field is only valid if it was written by the
 * record's home node. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/gossip.h"
#include "jobs/reputation.h"

enum health_state { HEALTH_UNKNOWN = 0, HEALTH_HEALTHY, HEALTH_UNHEALTHY, HEALTH_STATES };

/* Result of the latest health check. Values of 100 and above are HTTP status codes. */
enum health_result {
    SEEN_NOTHING = 0,
    SEEN_OPEN,    /* the port accepted a TCP connection */
    SEEN_CLOSED,  /* the port refused the connection */
    SEEN_SILENT,  /* no answer before the timeout */
    SEEN_STRANGE, /* the answer was not HTTP */
    SEEN_FAILING, /* the peer failed several jobs in a row */
};

struct health {
    /* Tag of the node that checks the peer, and the wall-clock time at which the result last
     * changed. */
    uint64_t by, since_ms;
    unsigned sight;
    struct addr at;   /* address to check, or ADDR_NONE if nothing is checked */
    struct span path; /* path to request over HTTP, or empty to only open a TCP connection */
    /* How well the peer's recent jobs went. `last_ms` is wall-clock time, in whole seconds. */
    struct reputation reputation;
};

#define HEALTH_PATH_MAX_BYTES 120
/* Returns true if the path is valid in an HTTP request line. An empty path is also valid: the check
 * then only opens a TCP connection. */
bool health_path_is_fine(struct span path);

/* Reads a peer's health from its record. Returns false if nothing is known about its health, or if
 * its home node uses an unknown format. `path` points into the record. `reputation` may be set even
 * if the function returns false. */
bool health_read(const struct record *, struct health *);
/* Decodes the health field of a peer's record. Returns false if a node other than `by` has written
 * the field. */
bool health_of_seen(struct span seen, uint64_t by, struct health *);
/* Encodes the health for the peer's record. The result is stored in `room`, and is empty if there
 * is nothing to tell. Leaves out the reputation if there is no room for it, which only happens
 * beside a long path at an IPv6 address. */
struct span health_write(const struct health *, uint8_t room[OBSERVED_MAX_BYTES]);

struct reputation reputation_of_record(const struct record *);
enum health_state health_state_of(unsigned sight);
enum health_state health_of_record(const struct record *);
const char *health_name(enum health_state);

#define HEALTH_TEXT_BYTES 320
/* Writes a description such as "is unhealthy: its check of http://192.0.2.7:8080/health answered
 * 503". Returns `out`. */
char *health_text(const struct health *, char out[HEALTH_TEXT_BYTES]);
