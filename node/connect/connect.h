// SPDX-License-Identifier: Apache-2.0
/* connect.h - implements GET /v1/connect, a WebSocket over which a client registers a peer, watches
 * others, and exchanges messages and jobs with them
 *
 * Messages are JSON objects with a `type`; connect_types.c has a table of the types, and add-ons
 * have further ones (struct connect_hooks). The same code answers a client's request here and over
 * HTTP, and the answer becomes a message. The node reads the next request only after that, except
 * if the answer depends on other clients, as for messages and jobs.
 *
 * While the client answers pings, the node sends the peer's heartbeats on its behalf, because
 * browsers suspend background pages but still answer pings for them. The lease ends when the client
 * says goodbye, when it expires or, if the client has asked for this, when its page or connection
 * closes. If several connections have the same peer, its messages go to the one that registered it
 * last. Each thread knows its own connections, and the peer's home (the node that holds its lease)
 * knows which other nodes have connections for it.
 *
 * A connection keeps its peer only as long as the home would accept its heartbeats. If another
 * client has protected the peer with its own token, or the peer has ended, the connection loses the
 * peer immediately, and the client gets the same error as for a rejected heartbeat.
 *
 * A node that is stopping sends its clients to another one. A connection with unfinished jobs,
 * whether the client has requested them or is working on them, stays open until they are done, but
 * gets no new ones. Workers that support it take their jobs to the next node instead
 * (connect_moving.c). Then the node sends all outstanding answers and messages, and closes the
 * connection with CLOSE_RESTART. Until then it still answers heartbeats, so that the client does
 * not think it is dead. It ignores all other requests, which the client can repeat on the next
 * node. */
#pragma once

#include "base/json_object.h"
#include "node/connect/refused_start.h"
#include "node/registry/api/addon.h"
#include "node/registry/api/client_conn.h"

struct connect;

/* All connections that belong to this thread. */
struct connects {
    struct table by_peer_id;
    /* Counts registrations, to find the newest of several connections of the same peer. */
    uint64_t registrations;
    size_t program_count; /* connections that are not pages */
};

void connects_init(struct api *);
void connects_free(struct api *);
/* Returns the number of WebSockets that web pages have open, whether or not they have a peer. */
size_t connects_page_count(const struct api *);
/* More pages than this are a crowd, whose heartbeats and reconnections must be spread out. */
#define CONNECT_CROWD_PAGES 250

/* "Service Restart" in IANA's registry of WebSocket close codes. */
#define CLOSE_RESTART 1012

/* A type of message that clients send, or of a request that the node makes on behalf of a
 * client. */
struct connect_type {
    const char *name;
    /* Handles a message, which is a valid JSON object. Sends the answer immediately or later. */
    void (*ask)(struct connect *, struct http_exchange *, const struct json_object *message);
    const char *answer; /* `type` of the answer if the request succeeds */
    /* Called with the answer, before the client gets it. Returns false to keep it from the client.
     * May be NULL. */
    bool (*answered)(struct connect *, struct http_exchange *, unsigned status);
    unsigned flags;
};

enum {
    CONNECT_LARGE = 1,         /* may have HTTP_MESSAGE_MAX_BYTES, instead of HTTP_BODY_MAX_BYTES */
    CONNECT_ANY_SIZE = 2,      /* may be as large as the WebSocket allows */
    CONNECT_IN_PARTS = 4,      /* the response follows all texts in the client's outbox */
    CONNECT_LASTING = 8,       /* keeps the client here, so a stopping node ignores it */
    CONNECT_TO_THE_END = 16,   /* handled even when the client must go to another node */
    CONNECT_FOR_VISITORS = 32, /* open to public tokens, which all other types refuse */
    CONNECT_PER_CALL = 64,     /* counts towards a visitor's rate of messages, not of requests */
    CONNECT_ANNOUNCES = 128,   /* the response says that this node accepts call reports */
    CONNECT_COUNTS_PAGES = 256 /* the response tells a page the size of the node's crowd */
};

enum connect_change {
    CONNECT_OPENED,
    CONNECT_PEER_TAKEN,
    CONNECT_PEER_ENDING, /* the connection is about to drop its peer, if it has one */
    CONNECT_PEER_DROPPED,
    CONNECT_SENT_ON, /* is_sent_on has been set */
    CONNECT_MUST_GO, /* must_go has been set */
    CONNECT_CLOSED,
};

/* An add-on's part of the WebSocket API. The functions after on_change are optional. */
struct connect_hooks {
    const struct connect_type *types;                         /* ends with zeros */
    void (*on_change)(struct connect *, enum connect_change); /* runs in reverse table order */
    /* Returns the next text for the client, or one whose data is NULL. */
    struct span (*speak)(struct connect *);
    /* Returns true if a client that is sent on must stay, and tries to move its work. */
    bool (*holds)(struct connect *);
    /* Can add a warning to exchange->note, for the response to this `register` message. */
    void (*on_register)(struct connect *, struct http_exchange *,
                        const struct json_object *message);
    /* The client must repeat this message on the next node. */
    void (*on_postponed)(struct connect *, const struct json_object *message);
    /* The message is rejected for this reason. Parts of it may be invalid. */
    void (*on_rejected)(struct connect *, const struct json_object *message, const char *why);
    /* Parses a large message further, on another thread. Returns NULL for others' messages. */
    void *(*read)(const struct json_object *message);
    void (*read_free)(void *);
};

/* Calls a function of all started add-ons that have it. */
#define CONNECT_HOOKS_CALL(connect, hook, ...)                                             \
    do {                                                                                   \
        for (size_t i_ = (connect)->conn.api->addon_count; i_-- > 0;) {                    \
            const struct connect_hooks *hooks_ = (connect)->conn.api->addons[i_]->connect; \
            if (hooks_ != NULL && hooks_->hook != NULL)                                    \
                hooks_->hook(connect, __VA_ARGS__);                                        \
        }                                                                                  \
    } while (0)

struct connect_request {
    /* must be first, because the result of client_request_replied is cast to this struct */
    struct client_request ask;
    const struct connect_type *type; /* NULL if the type is unknown */
    /* `id` that the client gave this request, to be repeated in the answer; may be empty */
    char id[CONNECT_ID_MAX_BYTES + 1];
    bool can_move; /* the client can get this job's answer from another node */
};

/* Options that the client chose when it registered. */
struct connect_terms {
    uint32_t ttl_s;
    bool ends_with_page, ends_with_connection;
    bool ends_at_once; /* after a broken connection, do not wait for the client to reconnect */
    bool uses_ticket;  /* the client sends its lease ticket to other nodes */
    bool confirms;     /* the client confirms messages with an id; they are stored until then */
    bool is_deaf;  /* the client does not listen: messages with an id must wait for one that does */
    bool is_agent; /* the client gets no jobs or messages from strangers (caller.is_stranger) */
    bool refuses_loopback; /* the peer must not be listed where other machines cannot reach it */
};

/* Returns how often the lease is renewed. A peer that ends with its connection is renewed more
 * often, so that at least four fifths of its TTL are left at any time. It can then survive 10 s
 * without a connection. */
static inline uint64_t connect_renew_ms(const struct connect_terms *terms)
{
    return (uint64_t)terms->ttl_s * 1000 / (terms->ends_with_connection ? 5 : 3);
}

struct connect {
    struct client_conn conn; /* must be first, because connect_of casts to this struct */
    struct addr from;        /* address for a peer that is registered without one */
    bool has_from; /* false if the client's address is unknown, as behind an untrusted proxy */
    /* The client is connected directly (through no known proxy), so a broken connection means that
     * the client itself has gone. */
    bool is_direct;
    bool is_page; /* the client has sent an Origin header, as browsers do, or a public token */

    /* The request that is being handled, or NULL. The next message is not read until it is
     * answered. */
    struct connect_request *asked;
    struct connect_terms asked_terms;
    struct refused_start start;
    struct watcher *watcher; /* owned; NULL if the client watches no peers */
    /* What the add-ons keep for this connection, in the same slots as in struct api. */
    void *addon_states[ADDON_SLOTS_MAX];
    bool is_sent_on; /* the client must go to another node as soon as its jobs are done */

    /* Heartbeat that this node sends on behalf of the client to the node that holds the peer's
     * lease. peer_id is empty if no peer is registered over this connection. */
    struct command heartbeat;
    /* Key in connects.by_peer_id: the peer that the client last tried to register. */
    char peer_id[PEER_ID_MAX_BYTES];
    size_t peer_id_bytes; /* 0 if the connection is not in by_peer_id */
    char token[TOKEN_MAX_BYTES + 1];
    struct connect_terms terms;
    /* increases with each registration; the connection with the highest value is the latest */
    uint64_t registration;
    /* tag (short id) of the node that holds the peer's lease, as far as known */
    uint64_t home;
    uint64_t other_node; /* tag of another node that has a connection for the peer, or 0 */
    /* When to ask a second time whether the node that holds the peer's lease has a connection for
     * the peer, or 0. */
    uint64_t ask_home_at_ms;
    /* When to take over the peer's lease, because the node that holds it has no connection for the
     * peer, or 0. */
    uint64_t take_at_ms;
    bool is_given;       /* the node that held the peer's lease has handed it to this node */
    uint64_t taken_from; /* tag of the node that this node took the lease over from, or 0 */
    uint64_t renewed_ms;
    /* Where this node's check has passed since the last registration, or ADDR_NONE. The record
     * shows no pass before its success_threshold is reached. */
    struct addr passed_target;
    /* Reason why the lease was lost, if the client has not been told yet. Otherwise RESULT_OK. */
    enum gossip_result lost;
    bool must_renew; /* send a heartbeat as soon as no request is pending */
    /* close the connection after the remaining messages, so that the client goes to another node */
    bool must_go;
};

/* Sends the client to another node, unless it has unfinished jobs. In that case, call this again
 * until they are done. Returns false if this stream is not a connection of GET /v1/connect. */
bool connect_hand_over(struct http_stream *);
/* Returns true if this stream is a web page's connection of GET /v1/connect. */
bool connect_is_page(const struct http_stream *);

/* Assigns a newly registered peer to this connection. If other connections have the same peer, its
 * messages now go to this one. */
void connect_take_peer(struct connect *, const struct pending *registration);
/* Hashes the lease token that protects the connection's peer. `token` is the client's, or "". */
void connect_token_hash(const struct connect *, const char *token,
                        uint8_t hash[LEASE_TOKEN_HASH_BYTES]);
/* Forgets the connection's peer without notifying the client. */
void connect_drop_peer(struct connect *);

/* --- The peer's connections and its home node (connect_home.c) --- */

/* Lists this connection in api->connects under the peer's ID, instead of under the previous one.
 * Call this before registering the peer. */
void connect_list(struct connect *, struct span peer_id);
void connect_unlist(struct connect *);
/* Returns this thread's latest connection for the peer, or NULL if there is none. */
struct connect *connect_find(const struct api *, struct span peer_id);
/* Like connect_find, but skips connections whose clients do not listen for messages. */
struct connect *connect_find_listener(const struct api *, struct span peer_id);
/* Returns true if the peer that the command `end` would remove is still registered over a
 * connection, or is being registered with the same token. Ignores the connection `but`, which may
 * be NULL. */
bool connect_in_use(const struct api *, const struct command *end, const struct connect *but);
/* Returns the registration that is pending, or complete but not yet reported to the client.
 * Otherwise returns NULL. */
const struct pending *connect_registration(const struct connect *);
/* Call this after a registration. Drops the peer if another client has taken it over in the
 * meantime. */
void connect_check_lease(struct connect *);
/* Handles the event that a peer has appeared, changed or ended. Tells the peer's clients if they
 * have lost its lease. If another node now holds the lease, sends a heartbeat there. */
void connect_on_update(struct api *, const struct gossip_event *);
/* Reports a check's first pass to the peer's supervisor, without waiting for the next renewal. */
void connect_on_check_pass(struct api *, struct span peer_id, const struct addr *target);
/* Handles the notes in which other nodes report whether they have a connection for a peer. */
void connect_on_note(struct api *, uint64_t node, struct span text);
/* Reports to the peer's home node, which holds its lease, that this node has a connection for the
 * peer. */
void connect_tell_home(struct connect *);
/* Returns true if this node should take the peer over, because the peer's home node has been asked
 * twice and has not reported a connection for it. The caller must then send connect_takeover
 * once. */
bool connect_must_take(struct connect *);
/* Call this when the connection closes but its peer remains. If another node has a connection for
 * the peer, asks that node to take over the peer's lease. */
void connect_pass_on(struct connect *);
/* Renews the lease like connect_renewal, but also moves it to this node. */
extern const struct connect_type connect_takeover;

/* --- Parts of a message (connect_message.c) --- */

/* Sets a span to the raw JSON of a member of the message, or its data to NULL if the member is
 * missing. Returns false after answering with 400 if the member occurs twice. */
bool connect_value(struct connect *, struct http_exchange *, const struct json_object *message,
                   const char *name, struct span *value);
/* Like connect_value, but for a string. Decodes escapes into `room`, which has `size` bytes. */
bool connect_text(struct connect *, struct http_exchange *, const struct json_object *message,
                  const char *name, struct span *text, void *room, size_t size);
/* Stores the message's id for the answer. Returns false after answering with 400. */
bool connect_take_id(struct connect *, struct http_exchange *, const struct json_object *message);
/* Determines the sender of a message: the peer named in it, or else the connection's peer, or else
 * nobody. Returns false, after answering with an error, if the client may not use that name. */
bool connect_read_from(struct connect *, struct http_exchange *, const struct caller *,
                       const struct json_object *message, struct span *from,
                       char from_room[PEER_ID_MAX_BYTES + 2]);
/* Allows the next message to be read before this one is answered, so that the client can send many
 * quickly. */
void connect_unblock(struct connect *);

/* --- Parsing (connect_reading.c) --- */

/* Parses a large message on another thread. See websocket_functions. */
void connect_read(void *read, struct span text);
void *connect_read_begin(struct websocket *);
void connect_read_free(void *read);
/* Like json_object_read, but does not parse a large message again if connect_read has already
 * parsed it on another thread. `text` must be the client's current message. */
bool connect_read_object(const struct connect *, struct json_object *message, struct span text);
/* Returns what connect_hooks.read has made of the current message, which must be a large one. */
void *connect_read_result(const struct connect *);

/* --- Types of messages (connect_types.c) --- */

/* Finds the type of the client's message and handles it. */
void connect_hear(struct connect *, struct http_exchange *, struct span message);
/* Rejects a message that the node had too little memory for. `message` contains only the beginning,
 * which the node has kept. */
void connect_refuse(struct connect *, struct http_exchange *, struct span message);
/* connect_renewal is the heartbeat that the node sends on behalf of the client. connect_loss
 * reports a lost lease to the client, with the same error that a heartbeat would get. */
extern const struct connect_type connect_renewal, connect_loss;
