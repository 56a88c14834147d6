// SPDX-License-Identifier: Apache-2.0
/* restore_rule.h - decides whether a saved peer yields to the members that a restarted node meets
 *
 * The rule is stated above restore_rule_judge. copies.h applies it before a peer is listed again,
 * and provisional.h afterwards. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/refs.h"
#include "base/timers.h"

struct gossip;
struct record;

/* What the live members show about this node's downtime. Times are on the wall clock. */
struct restore_evidence {
    uint64_t started_ms;   /* this node's start, by the most advanced clock in the cluster */
    uint64_t later_ms;     /* data from before this time is older than some member's */
    uint64_t stopped_ms;   /* the latest stop time that an informed member announces */
    bool has_member;       /* another member has been met */
    bool has_running;      /* a saved member kept running, or has rejoined one that did */
    bool may_have_running; /* the same, but it may yet turn out to be down, or just restarted */
    bool has_apart;        /* a saved member did not start together with this node */
    bool has_outdated;     /* for some member, this node is an informed one */
    /* On the monotonic clock: when the first and last informed members were met, or -1. */
    int64_t first_informed_ms, last_informed_ms;
};

struct restore_rule {
    struct timer timer;       /* TIMER_STOP_TIME: ends the announcement of `stopped_wall_ms` */
    uint64_t stopped_wall_ms; /* when this node last saved a complete registry, or 0 */
    uint64_t boot_ms;         /* the start of this run, on the monotonic clock */
    int64_t boot_offset_ms;   /* wall clock minus monotonic clock, at that time */
    struct buffer met;        /* array of struct met_member */
    struct refs met_by_tag;   /* indexes in `met`, plus 1 */
    bool has_met_restarted;   /* a saved member in a new epoch */
    bool has_met_announcing;  /* a member that has announced a stop time since our stop */
    bool has_earlier_log;     /* the cluster still had a log from one of our earlier epochs */
    struct restore_evidence evidence;
};

enum restore_kind {
    RESTORE_COPY,         /* another node's peer */
    RESTORE_CHECKED_COPY, /* the same, after its check has been taken over */
    RESTORE_OWN,          /* our own peer, if any node's check could have kept it alive */
};
enum restore_verdict { RESTORE_LIST, RESTORE_HOLD, RESTORE_YIELD };

void restore_rule_init(struct gossip *);
void restore_rule_free(struct gossip *);
/* Announces when this node stopped, so that other restarted nodes can compare their data. */
void restore_rule_announce(struct gossip *, uint64_t stopped_wall_ms);
/* Call this beforehand for recent copies without a stop time. They count as saved just now. */
void restore_rule_assume_recent(struct gossip *);
void restore_rule_on_timer(struct gossip *, bool holds_copies);
/* Call this after the first sync. */
void restore_rule_begin(struct gossip *);
/* Call this when a member has changed. Returns true if it is alive for the first time. */
bool restore_rule_on_member(struct gossip *, uint64_t tag);
/* Collects the evidence again. Call this before a series of judgements. */
void restore_rule_update(struct gossip *);

/* `saved_ms` is the monotonic time at which the record was last known to be valid. */
enum restore_verdict restore_rule_judge(const struct gossip *, enum restore_kind,
                                        const struct record *, int64_t saved_ms);
/* Returns true if such an operation of this member shows that an informed member knows its peer. */
bool restore_rule_confirms(const struct gossip *, uint64_t tag, bool is_record);
/* Returns true if this member's records may stem from data that yields to ours. */
bool restore_rule_yields_to_us(const struct gossip *, uint64_t tag);
/* The same for data that is so old that it may have peers whose deregistration is forgotten. */
bool restore_rule_may_revive(const struct gossip *, uint64_t tag);
