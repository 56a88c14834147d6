// SPDX-License-Identifier: Apache-2.0
/* reports.h - a peer's reported health, maintenance and weight, and the stamps that order them
 *
 * A service and its operator write independently, so each field has a stamp of its own, and the
 * newest change of each field wins. A record has the values in its health data, where all releases
 * read them, and the stamps in an element that older releases ignore. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/limits.h"

struct cursor;
struct peer_description;
struct record;
struct wire_writer;

enum health_state { HEALTH_UNKNOWN = 0, HEALTH_HEALTHY, HEALTH_UNHEALTHY, HEALTH_STATES };

#define HEALTH_REASON_MAX_BYTES 100

/* In records and notes, takes the place of HEALTH_UNHEALTHY if the report is kept. */
#define HEALTH_KEPT 3u

/* What the peer or an operator has reported, independently of any health check. */
struct health_report {
    enum health_state state; /* HEALTH_UNKNOWN if nothing was reported */
    bool is_kept;            /* the state is HEALTH_UNHEALTHY, and outlasts new registrations */
    bool is_in_maintenance;
    struct span reason;
    /* An operator's weight, or 0. A record has these two outside its health data. */
    uint16_t weight;
    struct span weight_reason;
};

/* In a change, gives the peer the weight of its registration again. */
#define WEIGHT_REGISTERED (PEER_WEIGHT_MAX + 1)

enum maintenance_change { MAINTENANCE_UNCHANGED = 0, MAINTENANCE_ON, MAINTENANCE_OFF };

/* A client's request to change some fields of a struct health_report. */
struct health_change {
    enum health_state state; /* HEALTH_UNKNOWN leaves it unchanged */
    enum maintenance_change maintenance;
    bool is_kept; /* HEALTH_UNHEALTHY lasts until a report of HEALTH_HEALTHY */
    struct span reason;
    uint16_t weight; /* 0 leaves it unchanged */
};

/* Maintenance and the weight are an operator's decisions, which outlast the peer's lease. */
enum report_field { REPORT_STATE, REPORT_KEPT, REPORT_MAINTENANCE, REPORT_WEIGHT, REPORT_FIELDS };

/* Hashes of a peer's archetypes, whose names would not fit into a deletion. A peer without
 * archetypes has the hash of the empty name, so `count` is 0 only if they are not known. */
struct archetype_hashes {
    size_t count;
    uint64_t all[PEER_ARCHETYPES_MAX];
};

struct reports {
    struct health_report values;
    /* When each field was last written, in microseconds, or 0 if that is not known. */
    uint64_t stamps[REPORT_FIELDS];
    uint64_t record_stamp;         /* of the record that these were read from, or 0 */
    struct archetype_hashes owner; /* of the peer that the decisions were made for, if any */
};

/* The report's reason may then point into the change. */
void health_change_apply(const struct health_change *, struct health_report *);

/* Returns what a change with this stamp writes. */
struct reports reports_of_change(const struct health_change *, uint64_t stamp);
/* Leaves out the maintenance of the peer's machine, which is not a write (machine.h). */
struct reports reports_of_record(const struct record *);
/* Takes each field that is newer in `from`. Returns true if there was one. */
bool reports_merge(struct reports *, const struct reports *from);
uint64_t reports_highest_stamp(const struct reports *);
bool reports_have_decision(const struct reports *);
struct archetype_hashes reports_owner_of(const struct peer_description *);

/* Returns true if the record would stay the same with these values. */
bool reports_match(const struct record *, const struct health_report *);
/* Writes the values and stamps into the record, which then points into `room`. `since_ms` dates its
 * health if the values change. Returns false if the record needs no element for the stamps. */
bool reports_put(struct record *, const struct reports *, uint64_t since_ms,
                 uint8_t room[STATEMENT_MAX_BYTES]);

/* In a deletion: [stamp..., state, maintenance, reason, weight, weight_reason]. */
void reports_write(struct wire_writer *, const struct reports *);
/* Returns false, and leaves `out` unchanged, if the next element is anything else. */
bool reports_read(struct cursor *, struct reports *out);
