// SPDX-License-Identifier: Apache-2.0
/* view.h - the read model: current peers and members, indexed for queries
 *
 * The view is built only from the gossip core's events and the peers saved before the last restart
 * (remembered.h). It contains peers by id and archetype, members, the state of home nodes, and the
 * core's latest status. Signed statements are shared with the core, not copied. Each view belongs
 * to one thread.
 *
 * Times are stored as monotonic time, and converted to wall-clock time when they are shown. So
 * setting the machine's clock does not affect anything else. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/cells.h"
#include "base/refs.h"
#include "base/table.h"
#include "crypto/number.h"
#include "gossip/gossip.h"
#include "node/cluster/view/archetype_order.h"
#include "node/cluster/view/canonical_name.h"
#include "node/cluster/view/limits.h"
#include "node/cluster/view/mixture.h"
#include "node/cluster/view/peer_bounds.h"
#include "node/cluster/view/peer_order.h"
#include "node/cluster/view/published.h"
#include "node/cluster/view/query_index.h"
#include "node/cluster/view/service_health.h"
#include "node/cluster/view/visitor_index.h"

struct view_member;

/* One run of a home node (a node that holds peers' leases), identified by its epoch. Records how
 * much of the node's log has arrived here, and whether the node is alive. */
struct view_home {
    uint32_t reference; /* slot number in view.home_cells */
    uint64_t tag, epoch;
    struct view_member *member; /* the node's entry in the member list, or NULL */
    enum home_presence presence;
    int64_t since_ms;   /* when `presence` last changed */
    int64_t noticed_ms; /* when this node learned that it is gone, which is later than since_ms */
    uint64_t grace_ms;  /* longest grace period of its peers */
    bool has_log, log_is_gone;
    enum log_state log_state;
    uint64_t applied, head_version, live_count;
    size_t peer_count;            /* number of visible peers that are registered on the home node */
    size_t unlisted_count;        /* the internal ones among them (unlisted.h) */
    uint32_t ttl_max_s;           /* the longest TTL that any of the others has had */
    enum peer_class orphan_class; /* see struct peer_classes */
    struct table shares; /* its peers whose class depends on `orphan_class` (service_health.c) */
};

struct view_archetype {
    struct span name; /* stored after this struct */
    uint64_t hash;
    unsigned part;      /* archetypes in the same part invalidate the same cached answers */
    uint32_t place;     /* index in view.archetypes, or 0 */
    uint64_t digest[2]; /* digest of the archetype's peers, see gossip/records/view_digest.h */
    struct peer_order peers;
    uint32_t irregular_count; /* peers with a loopback address, or whose health is in doubt */
    struct peer_bounds bounds;
    uint32_t service_count;        /* number of peers that are instances of a service */
    struct public_share shown;     /* the peers that visitors see */
    uint32_t counts[PEER_CLASSES]; /* number of peers by health */
    uint32_t loopback_count;       /* healthy and unknown servers at a loopback address */
    uint32_t spares;               /* number of failing peers whose replacement has arrived */
    /* Number of peers by view.category_of. The first index is true for those that have this
     * archetype only as a derived one (own_archetypes.h). */
    uint32_t categories[2][VIEW_CATEGORIES];
    TAILQ_ENTRY(view_archetype) same_status; /* in view.services.by_status */
    LIST_ENTRY(view_archetype) same_part;    /* in view.by_part */
    /* The peers whose first archetype this is. NULL until some peer has it as a tag (a later
     * archetype), so that ordinary services and tags store each peer only once. */
    struct peer_order *instances;
};

/* Returns the peers whose first archetype this is. */
static inline const struct peer_order *view_instances_of(const struct view_archetype *archetype)
{
    return archetype->instances != NULL ? archetype->instances : &archetype->peers;
}

struct fragment;
struct remembered_peer;
struct view_names;

/* The lease of a peer that is registered on this node. */
struct view_lease {
    int64_t heartbeat_ms, expires_ms;
};

/* Widths of the slot numbers in struct view_peer. */
#define VIEW_HOME_BITS      18
#define VIEW_LEASE_BITS     20
#define VIEW_FRAGMENT_BITS  19
#define VIEW_SLOT_MAX(bits) ((UINT32_C(1) << (bits)) - 1)

/* A visible peer. There may be a million of these, so the struct is kept small: data that the
 * peer's record contains is not copied here. */
struct view_peer {
    struct blob *record;
    /* Slot number of the node that holds the lease (view_home_of). */
    uint64_t home : VIEW_HOME_BITS;
    /* Slot number of the lease, or 0 if the peer is registered on another node (view_lease_of). */
    uint64_t lease : VIEW_LEASE_BITS;
    uint64_t fragment : VIEW_FRAGMENT_BITS; /* slot number of the cached JSON, or 0 (fragment.h) */
    uint64_t is_unlisted : 1;
    uint64_t is_visitor : 1;   /* it is in view.visitors, and in none of the other archetypes */
    uint64_t is_hidden : 1;    /* from visitors (published.h) */
    uint64_t is_unhealthy : 1; /* the peer's health check or its last jobs have failed (health.h) */
    uint64_t is_pending : 1;   /* the peer's health check has no result yet */
    uint64_t is_unconfirmed : 1; /* its check is CHECK_PAUSED */
    /* Set if the peer was saved before the last restart (remembered.h), and no event has confirmed
     * it yet. */
    uint64_t is_remembered : 1;
};

struct view_member {
    uint64_t tag;
    enum member_state state;
    int64_t since_ms; /* when `state` or `epoch` last changed */
    uint64_t epoch, incarnation;
    uint32_t rtt_us;
    struct addr addr; /* address where the member answers; if unknown, its advertised address */
    bool is_self;
    struct blob *statement; /* the member's latest signed ALIVE message, or NULL */
    struct alive alive;     /* `statement` in parsed form; its strings point into `statement` */
    /* The member's name and zone in canonical form, for DNS (canonical_name.h). */
    struct span dns_name, dns_zone;
    uint8_t dns_room[2][CANONICAL_NAME_MAX_BYTES];
};

/* Identifies a version of the view. An answer is stored with the version it was made from, so that
 * we can tell later whether it is still valid. */
struct view_stamp {
    /* Archetypes are divided into VIEW_PARTS parts. The answer becomes invalid when an archetype in
     * this part changes or, if this is VIEW_PARTS, when any peer changes. */
    unsigned part;
    uint64_t generation;
};

struct fragments {
    TAILQ_HEAD(, fragment) by_age; /* oldest first */
    struct cells pointers;         /* pool of struct fragment *, for view_peer.fragment */
    size_t bytes;
};

struct view {
    uint8_t hash_key[16];
    uint64_t own_tag;
    bool expects_takeover;     /* nodes take over the checks of one that dies (choice.c) */
    bool omits_visitors;       /* the view has none of their peers; set it while it is empty */
    struct cells cells;        /* pool of struct view_peer */
    struct cells leases;       /* pool of struct view_lease */
    struct cells home_cells;   /* pool of struct view_home */
    struct refs by_id;         /* peers, indexed by the hash of their id */
    struct table by_archetype; /* struct view_archetype, indexed by the hash of its name */
    struct view_names *names;  /* index for DNS, or NULL (view_names.h) */
    struct peer_order peers;   /* all peers, sorted by id */
    struct peer_bounds bounds; /* of all peers */
    size_t unlisted_count;     /* number of internal peers, which lists do not show (unlisted.h) */
    size_t unhealthy_count;    /* number of listed peers that are unhealthy or in maintenance */
    struct view_home **homes;  /* sorted by tag, then epoch */
    size_t home_count, home_capacity;
    uint64_t absent_digest[2];    /* digest of the homes that have peers and are not present */
    struct view_member **members; /* sorted by tag */
    size_t member_count, member_capacity;
    uint64_t alive_sum;     /* checksum of the tags and epochs of the members that are alive */
    size_t networked_count; /* number of other members whose address is not loopback */
    struct fragments fragments;
    int64_t wall_ahead_ms;       /* wall-clock time minus monotonic time */
    struct gossip_status status; /* from the latest status event; all zeros before the first */
    uint64_t digest[2];          /* digest of all visible peers */
    size_t remembered_count;     /* number of peers loaded from disk and not confirmed yet */
    uint64_t remembered[2];      /* digest of the peers loaded from disk and not confirmed yet */
    /* Used to tell whether cached answers about peers are still valid. `generation` is incremented
     * by every change that affects answers, except for changes to last_seen and expires_in.
     * `changed` contains the generation of the last change to each part of the archetypes
     * (VIEW_PARTS), and, as the last item, to any peer. */
    uint64_t generation, changed[VIEW_PARTS + 1];
    /* The archetypes by the part that view_stamp_of gives their names. It ignores ASCII case, so
     * one list has all spellings of a name. */
    LIST_HEAD(, view_archetype) by_part[VIEW_PARTS];
    /* All archetypes that clients may see. Used to find the largest. */
    struct archetype_order archetypes;
    struct service_health services;
    struct visitor_index visitors;
    struct published published;
    struct query_indexes indexes;

    /* Lets an add-on have the peers of each archetype counted by category. Set it while the view is
     * empty. If it is NULL, all peers are in category 0. */
    unsigned (*category_of)(const struct record *);
};

void view_init(struct view *, uint64_t own_tag);
void view_free(struct view *);
/* Returns a name's hash for use in tables. The key is random, so that clients cannot choose names
 * with colliding hashes. */
uint64_t view_hash(const struct view *, struct span name);
/* Sets the current time. Call this at the beginning of each iteration of the event loop. */
void view_set_clock(struct view *, uint64_t mono_ms, uint64_t wall_ms);
/* Converts monotonic time to wall-clock time, using the current setting of the wall clock. */
uint64_t view_wall_ms(const struct view *, int64_t mono_ms);
/* Applies an event from the gossip core to the view. The caller still owns the event, and may free
 * it afterwards. */
void view_apply(struct view *, const struct gossip_event *);
/* Like view_apply, for an event about a peer whose record the caller has already decoded. */
void view_apply_peer(struct view *, const struct gossip_event *, const struct record *);

/* Adds a peer that was saved before the last restart. Ignores it if the view already contains the
 * peer. */
void view_remember(struct view *, const struct remembered_peer *);

static inline struct span view_peer_id(const struct view_peer *peer)
{
    return statement_peer_id_of(blob_span(peer->record));
}

struct view_home *view_home_of(const struct view *, const struct view_peer *);
/* Returns the peer's lease, or NULL if the peer is registered on another node. */
struct view_lease *view_lease_of(const struct view *, const struct view_peer *);
uint64_t view_peer_registered_ms(const struct view_peer *);

/* Returns the current version of the view's data, for an answer about this archetype, or about all
 * peers if `archetype` is empty. */
struct view_stamp view_stamp_of(const struct view *, struct span archetype);
/* Returns true if an answer made from this version of the view is still valid. */
bool view_is_unchanged(const struct view *, struct view_stamp);
/* Invalidates all cached answers. */
void view_invalidate(struct view *);

/* Returns true once the view has the whole registry, so that a peer it lacks does not exist. */
static inline bool view_is_complete(const struct view *view)
{
    return view->status.synced && !view->status.partial;
}

#define VIEW_DIGEST_SIZE 33 /* 32 hexadecimal digits and a NUL */
/* Writes a digest of all visible records, in hexadecimal. Nodes with the same digest show the same
 * records. Returns `out`. */
char *view_digest_text(const struct view *, char out[VIEW_DIGEST_SIZE]);

/* Returns the peer with this id, or NULL if the view has no such peer. */
struct view_peer *view_peer_find(const struct view *, struct span peer_id);
/* Like view_peer_find, but ignores a visitor's peer. */
static inline struct view_peer *view_peer_find_operators(const struct view *view, struct span id)
{
    struct view_peer *peer = view_peer_find(view, id);

    return peer != NULL && !peer->is_visitor ? peer : NULL;
}
/* Returns true if the peer is visible and this node holds its lease. */
bool view_is_home_of(const struct view *, struct span peer_id);
/* Returns true if the peer is visible and comes from a node's configuration. */
bool view_is_static_service(const struct view *, struct span peer_id);
/* This and view_archetype_next ignore visitors' peers (visitor_index.h). */
struct view_archetype *view_archetype_find(const struct view *, struct span name);
/* Returns the next archetype that clients may see, in no particular order, or NULL at the end.
 * Start with *at = 0. */
const struct view_archetype *view_archetype_next(const struct view *, size_t *at);
/* Returns the number of peers that clients may see. */
size_t view_peer_count(const struct view *);
/* Returns the index in `members` of the first member whose tag is not lower than this one. */
size_t view_member_rank(const struct view *, uint64_t tag);
struct view_member *view_member_find(const struct view *, uint64_t tag);
/* Returns the run of a home node (a node that holds leases) with this tag and epoch, or NULL if it
 * is unknown. */
struct view_home *view_home_find(const struct view *, uint64_t tag, uint64_t epoch);
/* Finds a member by its name, its tag (16 hexadecimal digits) or its id (64 hexadecimal digits). If
 * several members have this name, prefers one that is alive. */
struct view_member *view_member_named(const struct view *, struct span name);
/* Returns true if the archetype at `index` also occurs earlier in the list. This node refuses such
 * duplicates, but records from other nodes may contain them. */
static inline bool archetype_is_repeated(const struct peer_description *peer, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (span_equal(peer->archetypes[i], peer->archetypes[index]))
            return true;
    return false;
}
bool view_peer_has(const struct view_peer *, struct span archetype);
enum mixture_kind view_mixture(const struct view *);
/* Returns a running node that is too old to be a member, or NULL. */
const struct gossip_outdated *view_outdated_member(const struct view *);

/* Returns the node's name. If the name is unknown, returns the node's tag in hexadecimal, which is
 * written to `room`. */
struct span view_node_name(const struct view *, uint64_t tag, char room[NUMBER_HEX_SIZE]);

/* Returns when the peer was last seen, as defined in docs/reference/http.md. On the peer's home
 * node, that is the time of its last heartbeat. On other nodes, it is the current time while the
 * home node is alive, and after that the time at which the home node was last known to be alive. */
uint64_t view_last_seen_us(const struct view *, const struct view_peer *, uint64_t now_wall_us);
bool view_peer_is_orphaned(const struct view *, const struct view_peer *);
/* Returns true if clients see the peer as "orphaned": its home node is gone, or a node has adopted
 * it without any sign that it is alive. */
bool view_peer_is_unattended(const struct view *, const struct view_peer *);
