// SPDX-License-Identifier: Apache-2.0
/* timers.h - all timers of the core, in a heap. The host program sleeps until the earliest
 * deadline. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Purpose of a timer. When it fires, a switch in gossip.c calls the right module, so no callbacks
 * are needed. */
enum timer_kind {
    TIMER_PROBE_PERIOD = 1, /* starts the next probe (detector.c) */
    TIMER_PROBE_STEP,       /* ends the direct or the indirect phase of a probe (probes.c) */
    TIMER_PING_REQUEST,     /* ends a probe that another member asked for (ping.c) */
    TIMER_SUSPICION,        /* ends a suspicion (suspicion.c) */
    /* Checks whether enough of our packets get through to others, so that we may refute a suspicion
     * (damping.c). */
    TIMER_REFUTE,
    TIMER_CUT_OFF, /* detects that we are cut off, and later ends the recovery period (health.c) */
    /* Probes a dead member and a seed, and forgets members that have been gone for too long
     * (rejoin.c). */
    TIMER_OLD_MEMBERS,
    TIMER_RECONNECT,   /* probes members that have died recently (reconnect.c) */
    TIMER_GATEWAY,     /* asks whether our relay or last seed is back (gateway.c) */
    TIMER_JOIN,        /* asks the seeds again (join.c) */
    TIMER_BATCH,       /* broadcasts the pending operations of our own log (batch.c) */
    TIMER_HOP,         /* resends a broadcast that was not acknowledged (spread.c) */
    TIMER_ANNOUNCE,    /* announces new versions of logs (announce.c) */
    TIMER_INFECT,      /* sends news to random members, for detectors without a broadcast tree */
    TIMER_GAP,         /* pulls operations that were announced but did not arrive (gap.c) */
    TIMER_PULL,        /* repeats a pull that was not answered (pull.c) */
    TIMER_CHECKS,      /* applies the next few verified parts of logs (range.c) */
    TIMER_COVERED,     /* verifies signatures that a bulk pull has postponed (manifest.c) */
    TIMER_COMPARE,     /* compares logs with another member (sync.c) */
    TIMER_HEAD,        /* signs a new summary (HEAD) of our log (head.c) */
    TIMER_CHECKER,     /* starts the health checks that are due (checker.c) */
    TIMER_LEASE,       /* ends leases that were not renewed (lease.c) */
    TIMER_ORPHANS,     /* hides or drops the records of a home node that is gone (orphans.c) */
    TIMER_FLOOR,       /* forgets old deletes (deletes.c) */
    TIMER_FORWARD,     /* repeats a forwarded command that was not answered (forward.c) */
    TIMER_MOVED,       /* reconsiders a lease whose record has lost to another (resolve.c) */
    TIMER_COPIES,      /* restores saved records that the cluster has lost (copies.c) */
    TIMER_PROVISIONAL, /* reviews restored peers (provisional.c) */
    TIMER_STOP_TIME,   /* ends the announcement of our stop time (restore_rule.c) */
    TIMER_MACHINE,     /* applies a machine's maintenance to its peers (resolve.c) */
    TIMER_DELETIONS,   /* writes deletions again that other nodes may lack (resolve.c) */
    TIMER_CONFIRM,     /* continues waiting for members to confirm writes (confirm.c) */
    TIMER_REPEAT,      /* asks members about a repeated write again, or makes it (repeat.c) */
    TIMER_LOOKUP,      /* continues catching up before reporting unknown peers (lookup.c) */
    TIMER_REPORT,      /* sends a status event to the host program (report.c) */
    TIMER_PACE,        /* sends queued packets as soon as the rate limit allows (outbox.c) */
    TIMER_LEAVE,       /* stops the node after LEFT was sent (gossip.c) */
    TIMER_SENDING,     /* continues sending a letter (sending.c) */
    TIMER_ARRIVAL,     /* continues delivering a letter to a peer on this node (arrival.c) */
    TIMER_STREAM,      /* resends unacknowledged parts of a stream */
    /* Ends a client's wait to join a group, even if some nodes have not acknowledged the join yet
     * (presence.c). */
    TIMER_GROUPS,
};

/* Timers are embedded in the struct that they belong to. Cancel them before freeing it. A zeroed
 * timer is not set. */
struct timer {
    uint64_t at_ms;
    uint32_t slot; /* index in the heap plus 1, or 0 if not set */
    uint16_t kind;
};

struct timers {
    struct timer_slot {
        /* A copy of the timer's deadline. Comparing these copies avoids a cache miss for each
         * timer. */
        uint64_t at_ms;
        /* Sequence number from when the timer was set. It breaks ties between equal deadlines, so
         * that simulator runs are repeatable. */
        uint64_t order;
        struct timer *timer;
    } * heap;
    size_t count;
    size_t capacity;
    uint64_t order;
};

void timers_free(struct timers *timers);
/* Sets the timer. If it is already set, changes its deadline. */
void timer_set(struct timers *timers, struct timer *timer, enum timer_kind kind, uint64_t at_ms);
/* Does nothing if the timer is not set. */
void timer_cancel(struct timers *timers, struct timer *timer);
bool timer_is_set(const struct timer *timer);
/* Removes and returns the earliest timer that is due, or returns NULL if none is due. */
struct timer *timers_pop(struct timers *timers, uint64_t now_ms);
/* Returns the earliest deadline, or UINT64_MAX if no timer is set. */
uint64_t timers_next_ms(const struct timers *timers);

/* Returns a pointer to the struct of this type that contains the timer in this field. */
#define TIMER_OWNER(timer, type, field) ((type *)(void *)((char *)(timer)-offsetof(type, field)))
