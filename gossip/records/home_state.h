// SPDX-License-Identifier: Apache-2.0
/* home_state.h - decides whether a log's home node is present, and when its orphans (the peers that
 * it left behind) expire */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/timers.h"
#include "gossip/core/event.h"

struct entry;
struct gossip;
struct log;
struct member;

/* Whether a log's home node is present, and when its orphans (the peers that it left behind)
 * expire. */
struct home_state {
    enum home_presence is;
    /* True if we have dropped peers because their home node is gone. The root of the log's hash
     * tree then can't match the signed HEAD until the node returns. */
    bool has_dropped;
    uint32_t ttl_min_s;  /* lower bound for the TTLs of all records in the log */
    uint32_t ttl_max_s;  /* upper bound for them */
    uint32_t seen_min_s; /* shortest TTL that orphans.c has seen in its current pass over the log */
    /* Time at which the home node's peers became orphans. Negative if this was before our start. */
    int64_t gone_since_ms;
    /* The records from `late_version` on arrived while the home node counted as gone, although we
     * heard from it. They age from `late_ms`, when the last one arrived. 0 if there are none. */
    uint64_t late_version;
    int64_t late_ms;
    /* When the home node was last known to be alive or, if it is present, when it returned. */
    int64_t since_ms;
    struct timer timer; /* TIMER_ORPHANS: hides or drops peers whose home node is gone */
    /* Version up to which orphans.c has checked the log in its current pass, or 0 if none is
     * running. */
    uint64_t looked;
    uint64_t saved; /* version up to which orphans.c has reported the orphans */
    int64_t due;    /* earliest expiry time of any orphan found in the current pass over the log */
};

/* Returns true if the home node has begun a new epoch. */
bool log_is_ended(const struct log *);
/* Returns true if nothing will be added to this log any more, because its home node has begun a new
 * epoch, has died or left, or was dismissed. */
bool log_is_over(const struct log *);

/* Sets the initial state of a new log. */
void home_state_begin(struct gossip *, struct log *);
/* Call this after the home node's state or epoch has changed, or after we were cut off or
 * reconnected. Returns true if the home has returned. */
bool home_state_update(struct gossip *, struct log *);
/* Stores when a member's epoch began, which is when the peers of its previous epoch became
 * orphans. */
void home_state_follow_life(const struct gossip *, struct member *);
/* Returns how long the home node has been gone, or 0 if it is present. Members report this to
 * joining nodes, which have no other way of knowing. */
uint64_t home_state_age_ms(const struct gossip *, const struct log *);
void home_state_age_told(struct gossip *, struct log *, uint64_t age_ms);
/* Returns true if the home node has died, left or begun a new epoch, so that all members consider
 * it gone. */
bool home_state_is_final(const struct log *);
/* Call this after adding an entry to the log. Hides the entry if the home node has been gone for
 * longer than the grace period. */
void home_state_entry_added(struct gossip *, struct log *, struct entry *);

/* Returns for how long an orphan with this TTL stays visible. */
uint64_t home_state_grace_ms(const struct gossip *, uint32_t ttl_s);
/* These functions return the times at which a record with this TTL is hidden and later dropped
 * after its home node has disappeared. */
int64_t home_state_grace_end(const struct gossip *, const struct log *, uint32_t ttl_s);
int64_t home_state_ttl_end(const struct log *, uint32_t ttl_s);
/* Returns how much later than these times a particular record is hidden and dropped. */
int64_t home_state_delay_ms(const struct log *, const struct entry *);
/* Returns the time at which the log itself can be dropped, or INT64_MAX if it must be kept. */
int64_t home_state_log_end(const struct gossip *, const struct log *);
void home_state_timer_at(struct gossip *, struct log *, int64_t due);
/* If the log is empty and its home node is gone, sets the timer that drops it. */
void home_state_log_settle(struct gossip *, struct log *);
