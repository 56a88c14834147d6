// SPDX-License-Identifier: Apache-2.0
/* groups.h - tracks which nodes have members of each group
 *
 * A group is just a name, and exists as long as it has members. The members are clients, and only
 * the host program of their own node knows who they are. This module knows only how many there are
 * on each node, because every node reports its counts to all others (presence.h). A message to a
 * group is therefore sent only to nodes that have members, and once to each (publish.h). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/cells.h"
#include "base/table.h"
#include "base/timers.h"
#include "gossip/core/request.h"

struct gossip;

/* Another node that has members of a group. */
struct reach {
    uint64_t tag;
    uint32_t members, marked;
    /* Number of messages to the node `tag` that were lost since the last one that arrived. The next
     * message reports this number to the node. */
    uint32_t missed;
    /* Number of full lists that we had received from the node when it last reported this group. If
     * the next full list lacks the group, this entry is removed. */
    uint32_t list;
};

struct group {
    struct group_name name;
    /* Links in the list of all groups. Groups with members on this node come first, with the most
     * recently changed one at the front. */
    struct group *previous, *next;
    /* Number of members on this node, and how many of them the host program has marked. */
    uint32_t members, marked;
    /* Value of groups.version when the group last changed on this node. 0 if it has no members
     * here. */
    uint64_t version;
    struct reach *reaches;
    uint32_t reach_count, reach_capacity;
};

/* The state of the exchange of group lists between this node and another one. */
struct neighbour {
    uint64_t tag, epoch;
    /* Version of our groups that the neighbour will have once the update in flight has arrived. 0
     * if it needs the full list. */
    uint64_t sent;
    uint64_t acked;  /* latest version of our groups that the neighbour has acknowledged */
    bool is_sending; /* true while an update is in flight; the next one must wait */
    /* True if the neighbour has sent us the full list of its groups and we have not missed an
     * update since. */
    bool has_list;
    /* True if one of its groups did not fit into our table. Until its next full list, it gets the
     * messages of all groups. */
    bool has_overflowed;
    /* Number of full lists received from the neighbour, used to find groups missing from the last
     * one. */
    uint32_t lists;
};

struct group_gone {
    struct group_name name;
    uint64_t version;
};

/* A zeroed struct has no groups. */
struct groups {
    struct table names; /* hash table of struct group */
    struct group *first, *last;
    size_t here_count, reach_count;
    uint64_t version; /* increases with each change to a group on this node */
    /* Ring buffer of the last GROUPS_GONE_MAX groups that have lost their last member on this
     * node. */
    struct group_gone *gone;
    uint64_t gone_count;     /* how many groups have lost their last member here */
    struct table neighbours; /* hash table of struct neighbour, by tag */
    /* Time after which we no longer wait for new members to report their groups. */
    uint64_t known_ms;
    bool has_overflowed; /* true once any neighbour has */
    /* Ring buffer of clients that are waiting to join a group (presence.c). */
    struct joining *joinings;
    size_t joining_first, joining_count, joining_capacity;
    uint64_t slowest; /* tag of the member whose acknowledgements are furthest behind */
    /* TIMER_GROUPS: resends updates, and answers clients that have waited too long to join. */
    struct timer timer;
    struct cells publications; /* messages that some nodes have not acknowledged yet (publish.c) */
};

void groups_free(struct gossip *);
/* Returns the group, or NULL if it has no members on any node. */
struct group *group_find(const struct gossip *, const struct group_name *);
/* Returns the group, creating it if necessary. */
struct group *group_of(struct gossip *, const struct group_name *);
/* Frees the group if it has no members on any node. */
void group_check(struct gossip *, struct group *);
/* Call this after the number of a group's members on this node has changed. Moves the group to the
 * front of the list, or to the end if it has no members here. */
void group_change(struct gossip *, struct group *);
/* Returns another node's entry in the group. If there is none, creates it if `is_wanted` is true,
 * and otherwise returns NULL. Also returns NULL if the table is full. */
struct reach *group_reach(struct gossip *, struct group *, uint64_t tag, bool is_wanted);
/* Removes a node's entry from the group. Call this when the group has no members left on that
 * node. */
void group_unreach(struct gossip *, struct group *, struct reach *);
