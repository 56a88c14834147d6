// SPDX-License-Identifier: Apache-2.0
/* wire.h - packets and messages: encoding and decoding with fixed limits, without allocation
 *
 * A packet's plaintext is a sequence of MessagePack arrays: first the header [sender, epoch,
 * receiver, counter], then one or more messages [type, field...]. Unknown types, and unknown fields
 * at the end, are skipped.
 *
 * Lists are decoded lazily: a message holds a span of the encoded list, and wire_list_uint,
 * wire_list_bin and wire_list_list read its elements. All spans point into the packet. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/addr.h"
#include "gossip/base/limits.h"

/* Message types, with their fields in encoding order. The missing numbers belonged to protocol
 * versions before 9, and must not be reused. */
enum wire_type {
    /* --- Failure detection (ping.c) --- */
    WIRE_PING = 1,     /* fields: random, members_digest, records_digest */
    WIRE_ACK,          /* fields: random, members_digest, records_digest */
    WIRE_PING_REQUEST, /* fields: random, target */
    WIRE_NACK,         /* fields: random */
    /* --- Membership (join.c, news.c) --- */
    WIRE_NEWS, /* fields: [statement...] with ALIVE, LEFT, accusations and HEADs */
    /* Fields: statement (the joiner's ALIVE), request, padding (bin). The padding makes the message
     * as long as its answer, so that forged requests cannot amplify traffic. */
    WIRE_JOIN,
    /* Fields: request, remembered epoch, statement | nil (the ALIVE that the seed remembers for the
     * joiner's key), address from which the JOIN came (bin), statement (the seed's ALIVE). */
    WIRE_JOIN_REPLY,
    WIRE_MEMBERS_PULL,   /* fields: after (asks for the members whose tags are above it) */
    WIRE_MEMBERS,        /* fields: after, through, [[class, age_ms, [statement...]]...] */
    WIRE_MEMBERS_HASHES, /* fields: flags, [hash...] of COMPARE_BUCKETS parts of the member list */
    /* Fields: flags, buckets (bit set), [[tag, epoch, incarnation, class]...]. */
    WIRE_MEMBERS_LIST,
    /* --- Spreading (spread.c) --- */
    WIRE_SPREAD_BATCH, /* fields: token, arc_low, arc_high, batch */
    WIRE_SPREAD_NEWS,  /* fields: token, arc_low, arc_high, [statement...] */
    WIRE_HOP_ACKS,     /* fields: [token...] */
    WIRE_ANNOUNCE,     /* fields: [[home, epoch, version]...] */
    /* --- Comparing and pulling logs (sync.c, pull.c) --- */
    /* Fields: flags, [hash...] with a single hash of all logs, or hashes of COMPARE_BUCKETS parts
     * of them. */
    WIRE_LOGS_HASHES,
    /* Fields: flags (enum sync_flag), buckets (bit set; in pages: the home node after which the
     * page begins), [[home, epoch, applied, head_version, head_root, gone_ms]...]. head_root is the
     * first 8 bytes of the root. gone_ms is omitted if the home node is present. */
    WIRE_LOGS_LIST,
    WIRE_PULL,      /* fields: request, home, epoch, after, window_bytes, is_reset */
    WIRE_RANGE,     /* fields: request, is_reset, is_last, batch */
    WIRE_HEAD_PULL, /* fields: [[home, epoch]...] */
    /* --- Forwarded client commands (forward.c) --- */
    WIRE_FORWARD = 25,  /* fields: statement (a COMMAND) */
    WIRE_FORWARD_REPLY, /* fields: origin, target, request, result, expires_in_ms, seq */
    /* --- Failure detection, continued --- */
    /* Fields: random, members_digest, records_digest, address (bin). A relay's ACK with the address
     * at which it reached the target, if that is not in the target's ALIVE. */
    WIRE_ACK_MOVED,
    /* --- Pulling logs, continued --- */
    /* Signs the hashes of the next RANGE messages (manifest.c). Fields: request, hashes (bin),
     * signature (bin). */
    WIRE_MANIFEST,
    /* --- Streams of large bodies between nodes (stream.h) --- */
    WIRE_STREAM = 31, /* fields: epoch, lane, session, number, size, bytes (bin) */
    WIRE_STREAM_ACK,  /* fields: lane, session, upto, bits (bit set), room */
    /* --- Confirming writes (confirm.h, lookup.h) --- */
    WIRE_CONFIRM = 34, /* fields: request, home, epoch, version, save_from */
    WIRE_CONFIRMED,    /* fields: request, is_shown, has_more, logs */
    WIRE_REPEAT,       /* fields: request, peer_id, digest (repeat.h) */
    WIRE_JOIN_REFUSED, /* fields: request; the member table is full */
    WIRE_TYPES
};

struct wire_header {
    uint64_t sender;   /* tag of the sending node */
    uint64_t epoch;    /* the sender's epoch */
    uint64_t receiver; /* tag of the receiver; 0 in a JOIN, whose sender only knows the address */
    uint64_t counter;  /* number of packets to this receiver in this epoch, from 1 */
};

/* The unread rest of an encoded MessagePack array. */
struct wire_list {
    struct span rest;
    uint32_t count; /* number of elements left */
};

/* Encoded as [home, epoch, v0, v1, applied, floor, [statement...]].
 *
 * All records and deletes in a log's versions (v0, v1] that are still valid, oldest first.
 * `applied` is the version up to which the sender has the log. */
struct wire_batch {
    uint64_t home;
    uint64_t epoch;
    uint64_t v0;
    uint64_t v1;
    uint64_t applied;
    uint64_t floor;
    struct wire_list statements; /* each element is an encoded statement */
};

/* A part of a message body that is sent over a stream. */
struct stream_part {
    uint64_t epoch; /* epoch of the receiver that the part is meant for */
    uint64_t lane;
    /* Number of the sender's session. A new one begins whenever the sender gives up on undelivered
     * bodies. Missing parts of earlier sessions never arrive. */
    uint64_t session;
    uint64_t number; /* sequence number in this lane and session, from 1 */
    uint64_t size;   /* length of the whole body; only set in its first part */
    struct span bytes;
};

struct stream_ack {
    uint64_t lane, session;
    uint64_t upto; /* all parts up to this one have arrived */
    uint64_t bits; /* bit i is set if part upto + 1 + i has arrived */
    uint64_t room; /* number of parts after `upto` that the receiver has room for */
};

/* Asks for a response once the receiver shows a log up to `version`, or at once if that is 0. */
struct wire_confirm {
    uint64_t request, home, epoch, version;
    uint64_t save_from; /* if not 0, the receiver must first save the operations from this one on */
};

struct wire_message {
    enum wire_type type;
    union {
        struct {
            uint64_t random, members_digest, records_digest;
            struct span address; /* only in ACK_MOVED */
        } probe;                 /* used by WIRE_PING, WIRE_ACK and WIRE_ACK_MOVED */
        struct {
            uint64_t random, target;
        } ping_request;
        struct {
            uint64_t random;
        } nack;
        struct {
            struct wire_list statements;
        } news;
        struct {
            struct span statement;
            uint64_t request;
            struct span padding;
        } join;
        struct {
            uint64_t request, remembered_epoch;
            struct span remembered; /* the joining node's earlier ALIVE, if the seed has one */
            struct span seen_address;
            struct span statement;
        } join_reply;
        struct {
            uint64_t after;
        } members_pull;
        struct {
            uint64_t after, through;
            struct wire_list entries;
        } members;
        struct {
            uint64_t flags;
            struct wire_list hashes;
        } hashes; /* used by WIRE_MEMBERS_HASHES and WIRE_LOGS_HASHES */
        struct {
            uint64_t flags;
            union {
                uint64_t buckets;
                uint64_t after; /* for one page of the list: the home node after which it begins */
            };
            struct wire_list entries;
        } list; /* used by WIRE_MEMBERS_LIST and WIRE_LOGS_LIST */
        struct {
            uint64_t token, arc_low, arc_high;
            struct wire_batch batch;     /* only in SPREAD_BATCH */
            struct span head;            /* only in SPREAD_BATCH: the HEAD of version v1, if any */
            struct wire_list statements; /* only in SPREAD_NEWS */
        } spread;
        struct {
            struct wire_list tokens;
        } hop_acks;
        struct {
            struct wire_list entries;
        } announce; /* used by WIRE_ANNOUNCE and WIRE_HEAD_PULL */
        struct {
            uint64_t request, home, epoch, after, window_bytes;
            bool is_reset;
        } pull;
        struct {
            uint64_t request;
            bool is_reset, is_last;
            struct wire_batch batch;
        } range;
        struct {
            uint64_t request;
            struct span hashes; /* one of HASH_BYTES for each RANGE, concatenated */
            struct span signature;
        } manifest;
        struct {
            struct span statement;
        } forward;
        struct {
            uint64_t origin, target, request, result, expires_in_ms, seq;
        } forward_reply;
        struct wire_confirm confirm;
        struct {
            uint64_t request, digest;
            struct span peer_id;
        } repeat;
        struct {
            uint64_t request;
            bool is_shown, has_more;
            struct wire_list logs; /* [home, epoch, version], only in response to a lookup */
        } confirmed;
        struct stream_part stream;
        struct stream_ack stream_ack;
    };
};

/* --- Reading --- */

/* Reads the messages of a packet one by one. wire_read_header first checks the structure of the
 * whole packet, so the limits on depth and elements apply to all messages combined. */
struct wire_reader {
    struct span rest;
    /* True if another member relayed the packet (membership/relay.h). */
    bool is_relayed;
    /* Relayed packets: address from which the relay received the packet. Empty if it did not fit.
     */
    struct span seen_address;
};

/* Returns false if anything in the packet is malformed, or if it is longer than
 * PACKET_PLAIN_MAX_BYTES. */
bool wire_read_header(struct wire_reader *, struct span plain, struct wire_header *);
enum wire_next { WIRE_NEXT_MESSAGE, WIRE_NEXT_SKIPPED, WIRE_NEXT_END, WIRE_NEXT_BAD };
/* Reads the next message. SKIPPED means an unknown type, BAD a known type with the wrong fields,
 * which ends the packet.
 *
 * Lists in a message have at most WIRE_LIST_MAX elements of the kind given in enum wire_type: uint,
 * bin or list. The content of inner lists is not checked. */
enum wire_next wire_read_next(struct wire_reader *, struct wire_message *);

/* Each function reads the next element of a list. Returns false at the end, or if the element has a
 * different type. */
bool wire_list_uint(struct wire_list *, uint64_t *);
bool wire_list_bin(struct wire_list *, struct span *);
bool wire_list_list(struct wire_list *, struct wire_list *);

/* --- Writing --- */

/* Appends MessagePack to a buffer. If something does not fit, sets `overflowed`, leaves `len`
 * unchanged, and ignores all later calls. To continue with the same buffer, clear `overflowed`. */
struct wire_writer {
    uint8_t *data;
    size_t len;
    size_t capacity;
    bool overflowed;
};

void wire_write_header(struct wire_writer *, const struct wire_header *);
/* Writes the header of a relayed packet, with an additional element: the address from which the
 * relay received the packet, or an empty span. */
void wire_write_relayed_header(struct wire_writer *, const struct wire_header *,
                               struct span seen_address);
/* Each function appends one value. For a list, call wire_put_array, then append `count` values. */
void wire_put_array(struct wire_writer *, uint32_t count);
void wire_put_uint(struct wire_writer *, uint64_t);
/* Returns the encoded length of a number. */
size_t wire_uint_bytes(uint64_t);
void wire_put_bool(struct wire_writer *, bool);
void wire_put_bin(struct wire_writer *, struct span);
void wire_put_text(struct wire_writer *, struct span);
void wire_put_nil(struct wire_writer *);
/* Appends elements that are already encoded. */
void wire_put_encoded(struct wire_writer *, struct span elements);
/* Appends a message. Returns false and changes nothing if it does not fit, or if a list has more
 * than WIRE_LIST_MAX elements.
 *
 * To fill a wire_list field, write the elements to a scratch writer with wire_put_X, and pass
 * wire_list_of(&scratch, count). */
bool wire_write_message(struct wire_writer *, const struct wire_message *);
/* Makes a list of the `count` elements in a scratch writer. If the last element was only partly
 * written because the buffer was full, first set `len` back to the start of that element. */
struct wire_list wire_list_of(const struct wire_writer *, uint32_t count);
#define WIRE_NEWS_BYTES (STATEMENT_MAX_BYTES + 8)
/* Makes a NEWS message with one statement, encoded into `bytes`. */
struct wire_message wire_news_of(struct span statement, uint8_t bytes[WIRE_NEWS_BYTES]);

/* Writes an IP address and port as 6 or 18 bytes, as in ALIVE. Returns the length. */
size_t wire_address_write(const struct addr *, uint8_t out[18]);
bool wire_address_read(struct span, struct addr *);
