// SPDX-License-Identifier: Apache-2.0
/* statement.h - statements, the signed units of the protocol: encoding, signing and reading
 *
 * A statement consists of a 64-byte Ed25519 signature and a body, which is a MessagePack array that
 * begins with the kind. If two records were signed together, each has a path between signature and
 * body: a MessagePack bin with the record's position and the leaf hash of the other one (merkle.h).
 *
 * Readers skip unknown elements at the end, but keep them when they relay a statement, because the
 * signature covers them. Nodes are identified by tag: the first 8 bytes of their public key, big
 * endian. No two members have the same tag. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "crypto/sign.h"
#include "gossip/base/addr.h"
#include "gossip/base/limits.h"
#include "gossip/wire/blob.h"
#include "gossip/wire/merkle.h"
#include "gossip/wire/reports.h"

/* Values up to STATEMENT_PEER are the same as in enum sign_domain, so that statement_domain can
 * cast them. */
enum statement_kind {
    STATEMENT_ALIVE = 1,
    STATEMENT_LEFT,
    STATEMENT_ACCUSATION,
    STATEMENT_RECORD,
    STATEMENT_DELETION,
    STATEMENT_HEAD,
    STATEMENT_COMMAND,
    STATEMENT_PEER,
    /* Kinds from newer protocol versions. This version verifies, stores and relays them without
     * understanding their content: 64 to 95 are operations in a log, 96 to 127 are news. */
    STATEMENT_LATER_OPERATION = 64,
    STATEMENT_LATER_NEWS = 96,
    STATEMENT_LATER_END = 128,
    STATEMENT_UNKNOWN = 255, /* any other number: we cannot know who must have signed it */
};

/* First byte of a Merkle path: the MessagePack type of a bin. No body begins with it, so readers
 * can tell whether there is a path. */
#define STATEMENT_PATH_MARK 0xc4

/* Maximum value of epochs, incarnations, versions, stamps and times in a statement. With this
 * limit, `known + 1` never overflows, and languages without unsigned 64-bit integers can read these
 * numbers. Tags and request numbers use all 64 bits. */
#define STATEMENT_NUMBER_MAX ((uint64_t)INT64_MAX)

/* An operation's seq is a stamp, followed by a turn with this many bits (conflict.h). */
#define SEQ_TURN_BITS 10
static inline uint64_t seq_stamp(uint64_t seq)
{
    return seq >> SEQ_TURN_BITS;
}

/* Value of alive.whole_at while a restarted home node is still re-issuing its leases. */
#define WHOLE_LATER STATEMENT_NUMBER_MAX
/* A bit of alive.whole_at that must be ignored. Nodes of 1.11.0 set it for the sake of members
 * below PROTOCOL_VERSION_MIN. */
#define WHOLE_NEVER_IF_OLDER (UINT64_C(1) << 62)

/* Whether a node can save its data. The numbers are part of its ALIVE. */
enum disk_state {
    DISK_OK = 0,  /* also for nodes without a data directory, and releases before 1.3.0 */
    DISK_FAILING, /* a crash would lose the changes since the last successful write */
};

/* Encoded as:
 * [1, id, epoch, incarnation, name, zone, http_url, [address...], protocol_version,
 *  oldest, release, whole_at, relay, disk]
 *
 * Version 1 has none of the last five. Of the last three, zeros at the end are left out.
 * An address is a bin of 6 (IPv4) or 18 (IPv6) bytes: IP address and port, big endian. */
struct alive {
    struct key_public id;
    uint64_t epoch;
    uint64_t incarnation;
    struct span name; /* 1 to NODE_NAME_MAX_BYTES, without control characters (text.h) */
    struct span zone;
    struct span http_url;
    struct addr addresses[NODE_ADDRESSES_MAX]; /* at least one is set */
    size_t address_count;
    uint64_t protocol_version; /* highest protocol version that this member reads */
    /* Lowest protocol version that can read everything that this member writes. 0 if not stated,
     * which means version 1. */
    uint64_t oldest;
    struct span release; /* version of the program, for display only; may be empty */
    /* Log version at which a restarted home node has re-issued all leases from its previous epoch.
     * WHOLE_LATER while it is still doing so, or 0 if there were none. */
    uint64_t whole_at;
    uint64_t relay;          /* an enum relay_mode, or a higher number from a later version */
    uint64_t disk;           /* an enum disk_state, or a higher number from a later version */
    bool is_open;            /* see gossip_config.is_open; always false before protocol version 6 */
    uint16_t disabled;       /* see gossip_config.disabled; 0 before release 1.5.0 */
    uint32_t forget_after_s; /* see gossip_config.forget_after_s; 0 before protocol version 7 */
    bool is_in_maintenance;  /* the node's whole machine is (machine.h) */
    struct span maintenance_reason;
    uint64_t stopped_wall_ms; /* when a restarted node stopped (restore_rule.h), or 0 */
    bool is_ephemeral;        /* see gossip_config.is_ephemeral */
    bool was_shut_down;       /* see gossip_config.was_shut_down */
};

/* A statement that a node is leaving the cluster. Encoded as [2, tag, epoch, incarnation]. */
struct left {
    uint64_t tag;
    uint64_t epoch;
    uint64_t incarnation;
};

/* Encoded as [3, accuser, subject, epoch, incarnation, stamp, reason].
 *
 * States that the accuser's probes of the subject have failed. `epoch` and `incarnation` are the
 * subject's. `stamp` orders accusations by the same accuser: max(last stamp + 1, wall clock in ms).
 * `reason` is 1 if is_refused, and otherwise omitted. */
struct accusation {
    uint64_t accuser;
    uint64_t subject;
    uint64_t epoch;
    uint64_t incarnation;
    uint64_t stamp;
    bool is_refused; /* the accused node's port was closed (ICMP port unreachable, twice) */
};

#define PEER_TEXTS 3 /* number of strings in a peer's description, apart from its archetypes */

/* What the node that accepted a registration knows about its address (health/placement.h). */
struct placement {
    uint32_t origin : 27;   /* placement_origin of that node, or 0 if there is no placement */
    uint32_t is_local : 1;  /* the peer is on that node's machine, and registered over loopback */
    uint32_t is_chosen : 1; /* that node has chosen the address, and may choose again */
    uint32_t is_pinned : 1; /* no other node may run the check */
    uint32_t is_connected : 1; /* the client has registered over a connection that it keeps open */
    uint32_t
        listener; /* identifies the socket that a local peer's check reaches, or 0 if unknown */
};
#define PLACEMENT_BYTES(at)  ((at).origin == 0 ? 0U : (at).listener == 0 ? 5U : 9U)
#define PLACEMENT_ORIGIN_MAX 0x7ffffffu
/* A macro, so that compilers see that the result fits its field. */
#define placement_origin(tag) ((uint32_t)((tag) % PLACEMENT_ORIGIN_MAX + 1) & PLACEMENT_ORIGIN_MAX)

/* A peer's description. The spans point into the statement or command that it was read from. */
struct peer_description {
    union {
        struct {
            struct span peer_id, address;
            struct span metadata; /* JSON text of an object; empty means {} */
            /* May contain duplicates until the registering node removes them. */
            struct span archetypes[PEER_ARCHETYPES_MAX];
        };
        struct span texts[PEER_TEXTS + PEER_ARCHETYPES_MAX]; /* all strings, as one array */
    };
    size_t archetype_count;
    uint16_t port; /* 0 if the peer has no port, like a browser tab */
    /* The peer's relative share of the traffic, or 0 if it has none, which counts as 1. The peer's
     * signature omits it, because releases before 1.5 could not verify the record otherwise. */
    uint16_t weight;
    struct placement placement; /* the peer's signature and peer_description_is_same ignore it */
    uint16_t registered_weight; /* only if `is_weight_set` */
    bool is_weight_set;         /* `weight` is an operator's, and not that of the registration */
    bool is_supervised;         /* its client, such as `aurora run`, announces each planned stop */
    bool uses_ticket;           /* and reaches other nodes than its own (gossip/lease/ticket.h) */
    /* A failed check renews the lease too. Like the placement, this is neither signed nor compared.
     */
    bool is_permanent;
    bool is_visitor; /* a client with a public token owns it; neither signed nor compared */
    uint32_t ttl_s;
    /* True if the peer's id is a key ("ed25519:" and 64 hex digits). Such a peer signs its own
     * description, and the fields below are set. */
    bool is_signed;
    uint64_t peer_version;
    uint8_t peer_signature[SIGN_BYTES];
};

/* Returns the weight that the peer has registered with. */
static inline uint16_t peer_description_weight(const struct peer_description *peer)
{
    return peer->is_weight_set ? peer->registered_weight : peer->weight;
}

/* Returns the bytes of metadata beyond the small size. Only these are exempt from
 * STATEMENT_MAX_BYTES, so that a record never stops fitting because its metadata has shrunk. */
static inline size_t peer_description_large_bytes(const struct peer_description *peer)
{
    return peer->metadata.len > PEER_METADATA_SMALL_BYTES
               ? peer->metadata.len - PEER_METADATA_SMALL_BYTES
               : 0;
}

enum record_flag { RECORD_WEIGHT_SET = 1, RECORD_SUPERVISED = 2, RECORD_USES_TICKET = 4 };

/* Encoded as:
 * [4, home, epoch, version, peer_id, [archetype...], address, port, metadata, ttl_s, seq,
 *  registered_at_ms, token_hash | nil, peer_version | nil, peer_signature | nil,
 *  weight, [weight_reason, flags, registered_weight, machine], stamps, seen, true, false]
 *
 * `weight`, the array and `stamps` (reports.h) are left out if they are 0, and `seen` if it is
 * empty (statement_observed). Only a permanent peer has `true`, and only a visitor's has `false`.
 * Both stay part of `tail`. */
struct record {
    uint64_t home;
    uint64_t epoch;
    uint64_t version;
    struct peer_description peer;
    uint64_t seq;
    uint64_t registered_at_ms; /* according to the home node's wall clock */
    bool has_token;
    uint8_t token_hash[LEASE_TOKEN_HASH_BYTES];
    struct span weight_reason;
    uint64_t machine; /* if only its machine is in maintenance, the tag of that machine's node */
    struct span tail; /* encoded elements that a newer protocol version has added */
    uint32_t tail_count;
};

/* Begins the hash of a lease token that a node has derived from its client's address. The bytes up
 * to DERIVED_TOKEN_OWN_AT identify that address. If the client has sent a token of its own, the
 * rest is the end of that token's hash. Either part proves ownership. */
#define DERIVED_TOKEN_MARK       "addr"
#define DERIVED_TOKEN_MARK_BYTES 4
#define DERIVED_TOKEN_OWN_AT     10
#define DERIVED_TOKEN_OWN_BYTES  (LEASE_TOKEN_HASH_BYTES - DERIVED_TOKEN_OWN_AT)

static inline bool record_has_derived_token(const struct record *record)
{
    return record->has_token && span_equal(span_of(record->token_hash, DERIVED_TOKEN_MARK_BYTES),
                                           span_of(DERIVED_TOKEN_MARK, DERIVED_TOKEN_MARK_BYTES));
}

static inline bool record_has_address_of(const struct record *record, const uint8_t *hash)
{
    return record_has_derived_token(record) &&
           key_equal(record->token_hash, hash, DERIVED_TOKEN_OWN_AT);
}

static inline bool record_has_own_token_of(const struct record *record, const uint8_t *hash)
{
    return record_has_derived_token(record) &&
           key_equal(record->token_hash + DERIVED_TOKEN_OWN_AT, hash + DERIVED_TOKEN_OWN_AT,
                     DERIVED_TOKEN_OWN_BYTES);
}

/* Returns true if a client that presents this hash owns the record, which must have a token. */
static inline bool record_accepts_token(const struct record *record, const uint8_t *hash)
{
    return key_equal(record->token_hash, hash, LEASE_TOKEN_HASH_BYTES) ||
           record_has_address_of(record, hash) || record_has_own_token_of(record, hash);
}

/* Returns true if the client knows a lease token for the record. Otherwise it may be a client of
 * the original service, whose heartbeats revive an expired peer. */
static inline bool record_has_client_token(const struct record *record)
{
    return record->has_token && !record_has_derived_token(record);
}

/* Why a peer's record was deleted. Treat unknown numbers, from newer versions, as
 * DELETE_DEREGISTERED. */
enum delete_reason {
    DELETE_EXPIRED = 1,      /* the lease expired */
    DELETE_DEREGISTERED = 2, /* the client deregistered the peer */
    DELETE_MOVED = 3,        /* the peer is now registered on another node */
};

/* Encoded as [5, home, epoch, version, peer_id, seq, ttl_s, reason, peer_version | nil,
 * reports, exit, [archetype_hash...]]. */
struct deletion {
    uint64_t home;
    uint64_t epoch;
    uint64_t version;
    struct span peer_id;
    uint64_t seq;   /* see conflict.h */
    uint32_t ttl_s; /* how long to remember the delete: at least the TTL of the deleted record */
    uint64_t reason;
    bool is_signed; /* true if the deleted record was signed by its peer */
    uint64_t peer_version;
    /* What the lease that has ended passes on to any others. Left out if it and `exit` are empty.
     */
    struct reports reports;
    struct span exit; /* how the peer's program has ended (loss.h), or empty */
};

/* Encoded as:
 * [64 to 95, home, epoch, version, peer_id, seq, ttl_s, peer_version | nil, ...]
 *
 * An operation from a newer protocol version. In its home node's log, it replaces the peer's record
 * or delete. */
struct later_operation {
    uint64_t home;
    uint64_t epoch;
    uint64_t version;
    struct span peer_id;
    uint64_t seq;
    uint32_t ttl_s;
    bool is_signed;
    uint64_t peer_version;
    struct span tail; /* the elements that this version does not know, still encoded */
    uint32_t tail_count;
};

/* A statement from a newer protocol version that does not belong to a log. Encoded as [96 to 127,
 * signer, epoch, ...]. */
struct later_news {
    uint64_t signer;
    uint64_t epoch;
    struct span tail; /* the elements that this version does not know, still encoded */
    uint32_t tail_count;
};

/* A home node's signed summary of its log. Encoded as [6, home, epoch, version, live_count, root,
 * wall_ms]. */
struct head {
    uint64_t home;
    uint64_t epoch;
    uint64_t version;
    uint64_t live_count;
    struct hash root; /* root of the hash tree over the log's records (root.h) */
    uint64_t wall_ms;
};

/* WRITE_AS_OWNER is any write that needs the peer's lease token even from an administrator. */
enum write_action { WRITE_AS_OWNER, WRITE_TOKENLESS_HEARTBEAT, WRITE_REMOVE, WRITE_REPORT };

/* What the client of a write may change (permit.h). Zeros add no limits. */
struct permit {
    struct span scope; /* the access token's rights with a final NUL, or empty for all peers */
    enum write_action action;
    bool is_admin;
    bool overrides_token; /* the client needs no lease token */
    /* The client's number (holder.h) if it has a public token, or else 0, and the most leases that
     * such a client may have on one node. */
    uint64_t visitor;
    uint32_t visitor_leases_max;
};

/* Commands that a client can send to its peer's home node. Any other kind is answered with
 * "invalid". */
enum command_kind { COMMAND_HEARTBEAT = 1, COMMAND_DEREGISTER = 2, COMMAND_REPORT = 3 };

/* Encoded as:
 * [7, origin, target, request, kind, peer_id, token_hash | nil, target_epoch, keeper, is_farewell,
 *  seq, [action, is_admin, overrides_token, scope, state, maintenance, reason, weight]]
 *
 * A client's command for its peer. If another node is the peer's home, the receiving node signs the
 * command and forwards it there. */
struct command {
    /* --- Set from the client's request --- */
    uint64_t kind;
    struct span peer_id;
    bool has_token;
    uint8_t token_hash[LEASE_TOKEN_HASH_BYTES];
    /* Heartbeats only: number of the set of connections that keeps the lease alive (conn_set.h), or
     * 0 if the client sent a single HTTP request. protocol.md calls this `keeper`. */
    uint64_t conn_set;
    /* True if the last connection of `conn_set` has closed. The command then does not renew the
     * lease. */
    bool is_farewell;
    /* Only a visitor's POST /heartbeat has a claim (handover.h). It is sent after the permit. */
    bool has_claim;
    uint8_t claim[LEASE_TOKEN_HASH_BYTES];
    bool may_revive; /* see command_run_expired; never sent to another node */
    struct permit permit;
    /* For COMMAND_REPORT. A deregistration or a farewell has only a reason: its exit (loss.h). */
    struct health_change change;
    /* --- Set by the node that forwards the command --- */
    uint64_t origin;
    uint64_t target;
    uint64_t request;
    /* Epoch of the home node to which the command is addressed. */
    uint64_t target_epoch;
    /* The seq for a deregistration or a report, or 0 if not stated. The forwarding node chooses it,
     * so that a delayed command cannot undo a later write. */
    uint64_t seq;
};

/* Returns the hash of the lease token, or NULL if the client sent none. */
static inline const uint8_t *command_token(const struct command *command)
{
    return command->has_token ? command->token_hash : NULL;
}

/* Returns the total length of the command's strings. */
static inline size_t command_bytes(const struct command *command)
{
    return command->peer_id.len + command->permit.scope.len + command->change.reason.len;
}

/* Copies the strings to `room`, which must be command_bytes long, and points the spans there. */
static inline void command_copy(struct command *command, uint8_t *room)
{
    span_take(&command->peer_id, &room);
    span_take(&command->permit.scope, &room);
    span_take(&command->change.reason, &room);
}

uint64_t node_tag(const struct key_public *id);
/* Returns the signature domain for statements of this kind. A signature is valid only in one
 * domain. */
enum sign_domain statement_domain(enum statement_kind);

/* Each statement_of_X encodes and signs a statement, and returns a blob that the caller owns.
 * Returns NULL if a field exceeds a limit, or if the statement is larger than STATEMENT_MAX_BYTES,
 * which can happen only to records. So every node can read what is signed here. */
struct blob *statement_of_alive(const struct alive *, const struct key_pair *,
                                const struct sign_scope *);
struct blob *statement_of_left(const struct left *, const struct key_pair *,
                               const struct sign_scope *);
struct blob *statement_of_accusation(const struct accusation *, const struct key_pair *,
                                     const struct sign_scope *);
struct blob *statement_of_record(const struct record *, const struct key_pair *,
                                 const struct sign_scope *);
/* An encoded record that is not signed yet, so that two can be signed together. */
struct statement_draft {
    /* Free space for the signature and the Merkle path, followed by the encoded body. */
    uint8_t bytes[STATEMENT_PATH_BYTES + RECORD_MAX_BYTES];
    size_t body_len;
};
/* Encodes a record. Returns false if it exceeds a limit, or if fewer than `slack_bytes` would
 * remain free. */
bool statement_draft_record(struct statement_draft *, const struct record *, size_t slack_bytes);
/* Signs up to SIGNED_TOGETHER_MAX encoded records. A single signature covers all of them if each
 * has room for its Merkle path. The caller owns the blobs. */
void statement_sign_records(struct statement_draft *, size_t count, const struct key_pair *,
                            const struct sign_scope *, struct blob **out);
/* Without a key, the signature is left empty. */
struct blob *statement_of_deletion(const struct deletion *, const struct key_pair *,
                                   const struct sign_scope *);
struct blob *statement_of_head(const struct head *, const struct key_pair *,
                               const struct sign_scope *);
struct blob *statement_of_command(const struct command *, const struct key_pair *,
                                  const struct sign_scope *);

/* Only for the simulator, to imitate nodes with a newer protocol version. */
struct blob *statement_of_later_operation(uint64_t kind, const struct later_operation *,
                                          const struct key_pair *, const struct sign_scope *);
struct blob *statement_of_later_news(uint64_t kind, const struct later_news *,
                                     const struct key_pair *, const struct sign_scope *);

/* Each statement_read_X checks a statement's structure, limits and strings, but not its signature.
 * `bytes` is the whole statement, and the result's spans point into it. Returns false if the
 * statement is malformed. */
enum statement_kind statement_kind_of(struct span bytes); /* 0 if malformed or unknown */
bool statement_read_alive(struct span bytes, struct alive *);
bool statement_read_left(struct span bytes, struct left *);
bool statement_read_accusation(struct span bytes, struct accusation *);
bool statement_read_record(struct span bytes, struct record *);
/* Reads a record that is known to be well-formed. */
void statement_record_of(const struct blob *, struct record *);
/* Returns what the peer's home node has observed about the peer, such as its health, or an empty
 * span. peer_health.h decodes it. */
struct span statement_observed(const struct record *);
/* Replaces what the peer's home node has observed about the peer. This changes the record's `tail`,
 * which then points into `room`. */
void statement_observe(struct record *, struct span seen, uint8_t *room, size_t capacity);
bool statement_read_deletion(struct span bytes, struct deletion *);
bool statement_read_head(struct span bytes, struct head *);
bool statement_read_command(struct span bytes, struct command *);
bool statement_read_later_operation(struct span bytes, struct later_operation *);
bool statement_read_later_news(struct span bytes, struct later_news *);
/* Returns true if the statement_read function for this kind accepts the statement. */
bool statement_is_readable(struct span bytes, enum statement_kind);

/* The fields that decide which operation on a peer wins. A node may hold a million operations, so
 * it reads these from the bytes when needed, instead of keeping copies. The bytes must already have
 * been checked. */
struct statement_order {
    uint64_t version;
    struct span peer_id;
    uint32_t ttl_s;
    uint64_t seq;
    uint64_t registered_at_ms; /* set for records only */
    bool is_signed;
    uint64_t peer_version;
};
struct statement_order statement_order_of(struct span bytes);
/* Returns true if this record shares its signature with another one, and so contains a Merkle
 * path. */
static inline bool statement_has_path(const uint8_t *statement)
{
    return statement[STATEMENT_SIGNATURE_BYTES] == STATEMENT_PATH_MARK;
}
/* Returns the length of the signature and, if there is one, the Merkle path. The body follows
 * them. */
static inline size_t statement_front_bytes(const uint8_t *statement)
{
    return STATEMENT_SIGNATURE_BYTES + (statement_has_path(statement) ? STATEMENT_PATH_BYTES : 0);
}
/* Returns a record's place: 1 if it was signed individually, and 2 or 3 if it is the first or
 * second of two that share a signature. Signature and place together identify a statement. */
static inline uint8_t statement_place(const uint8_t *statement)
{
    uint8_t position = statement[STATEMENT_SIGNATURE_BYTES + 2];
    return statement_has_path(statement) ? (uint8_t)(2 + position) : 1;
}
/* The facts that a record's tail states with a single element each. */
struct tail_marks {
    bool is_permanent, is_visitor;
};
struct tail_marks statement_tail_marks(const struct record *);
uint64_t statement_version_of(struct span bytes);
struct span statement_peer_id_of(struct span bytes);
/* An operation's position in its home node's log, and the peer that it belongs to. */
struct operation_key {
    enum statement_kind kind;
    uint64_t home, epoch, version;
    struct span peer_id;
};
struct operation_key operation_key_of(struct span bytes);
bool statement_has_archetype(struct span bytes, struct span archetype);
/* The part of a record that says how to reach its peer. */
struct peer_contact {
    struct span peer_id, address, metadata;
    uint16_t port;
};
struct peer_contact peer_contact_of(struct span bytes);
static inline bool statement_is_large(struct span bytes)
{
    return bytes.len > STATEMENT_SIGNATURE_BYTES + PEER_METADATA_SMALL_BYTES &&
           statement_kind_of(bytes) == STATEMENT_RECORD &&
           peer_contact_of(bytes).metadata.len > PEER_METADATA_SMALL_BYTES;
}

/* Verifies the signature and returns the statement as a blob that the caller owns, or NULL. `store`
 * may be NULL. With a store, the same bytes are verified only once. */
struct blob *statement_verify(struct blob_store *store, struct span bytes, enum statement_kind kind,
                              const struct key_public *signer, const struct sign_scope *scope);

/* Remembers the last verified signature that covers two records. The second record follows the
 * first in the log, and need not be verified again. Use one struct for each cluster. */
struct signed_root {
    struct key_public signer;
    struct hash root;
    uint8_t signature[SIGN_BYTES];
};
/* Like statement_verify, for a sequence of operations from one log. If two records share a
 * signature, `last` saves verifying it twice. It may be NULL. */
struct blob *statement_verify_next(struct blob_store *store, struct signed_root *last,
                                   struct span bytes, enum statement_kind kind,
                                   const struct key_public *signer, const struct sign_scope *scope);
/* Calculates the Merkle root that was signed (domain SIGN_RECORDS). Returns false if the record was
 * signed individually. The bytes must already have been checked. */
bool statement_root_of(struct span bytes, struct hash *root);

/* Writes the bytes that a peer signs (domain SIGN_PEER), a MessagePack array:
 *
 * [8, peer_id, address, port, [archetype...], metadata, ttl_s, peer_version]
 *
 * Returns their length, or 0 if they do not fit. */
size_t statement_peer_bytes(const struct peer_description *, uint8_t *out, size_t capacity);
/* Returns true if the peer_id is a key, "ed25519:" and 64 lower-case hex digits, and stores it in
 * *id. */
bool statement_peer_key(struct span peer_id, struct key_public *id);
/* Returns false if these bytes certainly contain no peer_id that is a key. */
bool statement_may_name_key(struct span bytes);
/* Verifies the signature of a peer whose id is a key. Returns true for all other peers. */
bool statement_peer_verify(const struct peer_description *);

/* Checks the limits of all fields, and that strings are valid UTF-8 without control characters.
 * Returns NULL if they are valid. Otherwise returns the name of the first invalid field, as in the
 * HTTP API. */
const char *statement_peer_check(const struct peer_description *);

/* Removes duplicate archetypes, keeping the first of each. The registering node does this before
 * the peer's signature is made or verified. */
void statement_peer_unique(struct peer_description *);

/* Returns true if the descriptions are equal, including the peer_version if they are signed. */
bool peer_description_is_same(const struct peer_description *, const struct peer_description *);
/* Returns the total length of the strings. */
size_t peer_description_bytes(const struct peer_description *);
/* Copies the strings to `room`, which must be at least peer_description_bytes long, and points the
 * spans there. */
void peer_description_copy(struct peer_description *, uint8_t *room);
