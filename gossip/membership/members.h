// SPDX-License-Identifier: Apache-2.0
/* members.h - the member table: every known node, its latest ALIVE and its state
 *
 * The table is an array sorted by tag. This order also forms the ring that determines the broadcast
 * trees (spread.c) and who observes whom. A member's (epoch, incarnation) never decreases, and
 * rises only through statements that the member signed. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/cells.h"
#include "base/refs.h"
#include "gossip/core/event.h"
#include "gossip/membership/forgotten.h"
#include "gossip/membership/life.h"
#include "gossip/membership/link.h"
#include "gossip/membership/outdated.h"
#include "gossip/membership/versions.h"

struct gossip;
struct log;
struct suspicion;

/* Minimum time between JOINs to forgotten members whose old ALIVE has arrived again. */
#define ASK_FORGOTTEN_MS 100

/* Rarely needed state of a member, allocated on first use. */
struct dossier {
    /* The member's signed LEFT, owned; NULL unless its state is LEFT. */
    struct blob *left;
    /* Accusations against the member's current incarnation. Owned. May be NULL. */
    struct suspicion *suspicion;
    uint64_t stamp; /* highest timestamp of any accusation signed by this member */
    /* When we last sent anybody a correction about this member (compare_tell). */
    uint64_t told_ms;
    uint64_t probed_ms; /* when we last probed this member while it was dead or gone */
    /* Request number of the member's last JOIN. A different number means that another process is
     * using the same key. */
    uint64_t join_request;
    uint64_t join_epoch; /* the member's epoch at that JOIN */
    /* The member's logs (its peers' records, one log per epoch), newest first, linked by
     * log->older. Owned by registry.c. */
    struct log *logs;
    /* The member's latest epoch. Peers in logs of older epochs are orphans, because their home node
     * is gone (home_state.c). */
    uint64_t life_epoch;
    int64_t life_since_ms; /* when life_epoch began, as far as we know */
    /* The member's logs up to this epoch have expired on this node and must not be created
     * again. */
    uint64_t ended_epoch;
    uint64_t needed_until_ms; /* see logs_need_member */
    LIST_ENTRY(member) in_maintenance;
};

/* Kept small, because every node stores one for every other node. Rarely needed state is in
 * `dossier`. */
struct member {
    struct life *life;       /* the member's latest ALIVE; owns a reference to the statement */
    struct link *link;       /* address, replay window and round-trip time; may be NULL */
    struct dossier *dossier; /* rarely needed state; owned, may be NULL */
    /* When the member entered `state`. This may be before our own start, because a joining node
     * also learns how old each state is. */
    int64_t since_ms;
    uint32_t round;          /* last round in which this member was probed (rounds.c) */
    uint16_t probes;         /* number of our open probes that may lead to an accusation */
    uint8_t state;           /* enum member_state */
    bool knows_our_life : 1; /* true if the member has answered us, so it has our current ALIVE */
    /* True if a newer node uses this member's address, and we have not heard from this member
     * since. */
    bool is_replaced : 1;
    /* True if another member has the same name, and this one has not answered since we noticed. */
    bool is_namesake : 1;
    bool is_dismissed : 1;  /* forgotten, except for its logs (members_dismiss) */
    bool is_lagging : 1;    /* writes do not wait for the member, as it was too slow (confirm.h) */
    bool has_sent_logs : 1; /* the member has sent its incomplete list of logs (sync_first.c) */
    /* True if, in its current epoch, a forwarded heartbeat has timed out while the member was
     * catching up (forward.c). */
    bool is_slow_to_start : 1;
};

struct members {
    /* Fields that every packet and every report needs come first, to share cache lines. */
    struct member **ring; /* sorted by tag; includes this node */
    uint64_t *tags;       /* tags of the ring in one array, so that lookups are fast */
    size_t count;
    /* Last result of members_find(), or NULL. Cached, because each packet looks up its sender
     * several times. */
    struct member *found;
    uint64_t found_tag;
    struct member *self;
    /* Our own tag. Cached, because schedule.c needs it for every probe. */
    uint64_t own_tag;
    size_t own_index;
    uint64_t digest; /* sum over all members of hash(tag, epoch, incarnation, alive|dead|left) */
    /* Number of members in each state, except dismissed ones. */
    size_t counts[MEMBER_FORGOTTEN];
    size_t dismissed;
    struct versions versions;
    /* True if any restarted member has had to re-issue its leases (whole_at in struct alive). */
    bool has_returned;
    /* When we last lost contact with a member that may still be running, or 0. */
    int64_t lost_ms;
    struct link typical; /* round-trip times of all answers, used for links without samples */

    struct refs by_mark; /* for members_next_marked; empty until its first call */
    int64_t failed_ms;   /* result of members_failed_ms, or INT64_MAX if it must be computed */
    size_t capacity;
    struct cells cells; /* memory pool for struct member */
    struct cells links; /* memory pool for struct link */
    /* Version at which our log contained all leases from before our last restart. */
    uint64_t own_whole_at;
    uint64_t own_stopped_wall_ms;       /* as in struct alive */
    enum disk_state own_disk;           /* the state that our last ALIVE announced */
    LIST_HEAD(, member) in_maintenance; /* members whose machines are in maintenance */
    bool lacks_machine; /* one of our records has named an unknown member as such a machine */
    /* When we last refuted an ALIVE that another process signed with our key in our own epoch. */
    uint64_t refuted_ms;
    struct forgotten forgotten;
    uint64_t asked_forgotten_ms;
    struct outdated_node outdated[OUTDATED_MAX];
};

/* Returns the member's link, and creates it if necessary. */
static inline struct link *link_of(struct gossip *g, struct member *member)
{
    return member->link != NULL ? member->link : link_new(g, member);
}

enum member_class member_class_of(enum member_state);

/* Initializes the table. `own`, the ALIVE of this node, becomes its first member. */
void members_init(struct gossip *, struct life *own);
void members_free(struct gossip *);

struct member *members_find(const struct gossip *, uint64_t tag);
/* Returns the index of the first member whose tag is >= `tag`, or `count` if there is none. */
size_t members_index(const struct members *, uint64_t tag);
struct mark_cursor {
    size_t slot, index;
    uint32_t prefix;
};
/* Iterates over the members with this mark (life.h), and possibly a few others. Start with a zeroed
 * cursor. Returns NULL at the end. */
struct member *members_next_marked(struct members *, uint32_t mark, struct mark_cursor *);
/* Returns when the last of the DEAD and UNREACHABLE members failed, or INT64_MIN. */
int64_t members_failed_ms(struct members *);
/* Returns the earliest time to repeat a search through all members. A burst of events then spends
 * about 1% of the time on it, whatever the size of the cluster. */
uint64_t members_next_search_ms(const struct gossip *);
/* Returns the number of members from which the quorum is computed: all that are neither DEAD nor
 * LEFT, including this node and UNREACHABLE ones. */
size_t members_n(const struct members *);
/* Returns true if any member is DEAD, LEFT or UNREACHABLE. UNREACHABLE ones are included, because
 * this node may be the only one that still remembers them. */
bool members_has_old(const struct members *);
/* Returns true for an ALIVE or SUSPECT member, except this node. */
bool member_is_live(const struct gossip *, const struct member *);
/* Returns true if the member is live and acknowledges broadcast packets (see HOP_SILENCE_MS). */
bool member_is_prompt(const struct gossip *, const struct member *);
/* Returns true if the member is reissuing its leases after a restart, or if
 * member_note_catching_up was called for it within CATCHING_UP_MS. */
bool member_is_catching_up(const struct gossip *, const struct member *);
/* Call this when a message shows that the member is in its first sync or in a bulk pull. */
void member_note_catching_up(struct gossip *, struct member *);
/* Returns true if the member is in our region: it is in the same zone, or has once answered within
 * FAR_MS. The zone counts because a busy member also answers slowly, even if it is nearby. */
bool member_is_near(const struct gossip *, const struct member *);
/* Returns true for SUSPECT and UNREACHABLE members. */
bool member_is_doubted(const struct member *);
/* Returns the member's dossier (its rarely needed state), and creates it if necessary. */
struct dossier *member_dossier(struct member *);
/* Returns when we last probed this member while it was dead or gone, or 0. */
uint64_t member_probed_ms(const struct member *);
/* Returns the accusations against the member's current incarnation, or NULL. */
struct suspicion *member_suspicion(const struct member *);
/* Drops all accusations against the member. */
void member_acquit(struct gossip *, struct member *);
struct log *member_logs(const struct member *);
/* Returns what this member contributes to the member table's digest. */
uint64_t member_digest(const struct member *);
/* Fills `out` with up to `want` different live members, picked at random, and returns their number.
 * Never picks the member with the tag `except`. Use 0 to exclude nobody. */
size_t members_pick(struct gossip *, struct member **out, size_t want, uint64_t except);

/* Stores a member's new state, which only detector.c decides. Also updates the counts and the
 * digest, notifies the host program and other modules, and stops timers. `since_ms` is usually
 * now. */
void member_set_state(struct gossip *, struct member *, enum member_state, int64_t since_ms);
/* Removes a member from the table. Its logs of peer records must already have been removed. */
void members_forget(struct gossip *, struct member *, bool is_dismissed);
/* Marks a member as forgotten. Quorums and digests then exclude it, but its entry stays until its
 * records and deletes have run out, because we need its key to verify them. If the member answers
 * or signs a new ALIVE, this is undone. */
void members_dismiss(struct gossip *, struct member *);

/* Adds a member. Like member_renew(), takes ownership of the reference to the ALIVE statement. */
struct member *members_insert(struct gossip *, struct life *);
/* Adds a member that is already dismissed, so the host program gets no event. The caller must set
 * its state. */
struct member *members_insert_dismissed(struct gossip *, struct life *);
/* Allocates space for this many members in advance. */
void members_reserve(struct members *, size_t capacity);
/* Replaces a member's ALIVE with a newer one. Returns true if the member's name has changed. */
bool member_renew(struct gossip *, struct member *, struct life *);
/* Records that the member has answered us. If another live member with the same name has also
 * answered, reports a name conflict to the host program. */
void member_answered(struct gossip *, struct member *);
/* Adds the member to the counts and the digest (by = 1), or removes it from them (by = -1). */
void member_tally(const struct gossip *, struct member *, int by);
/* Sends the host program an event with the member's current state. */
void member_report(struct gossip *, struct member *);
/* Like members_find. If there is none, each new member then causes a NOTICE_MACHINE. */
struct member *members_find_machine(struct gossip *, uint64_t tag);
