// SPDX-License-Identifier: Apache-2.0
/* http_stage.h - test fixture: the HTTP API without real sockets, and without a gossip core
 *
 * A stage is an API with its view of all peers, and a clock. The test sets the clock, and plays the
 * gossip core: it creates events, and replies to commands. The stage is node "n1" with the tag
 * STAGE_OWN. Peers can also belong to node "n2" with the tag STAGE_OTHER. */
#pragma once

#include "addons/jobs/node/limits.h"
#include "addons/messaging/node/groups/limits.h"
#include "addons/messaging/node/messages/limits.h"
#include "addons/signalling/node/limits.h"
#include "node/daemon/app/app.h"
#include "node/http/http_conn.h"
#include "node/registry/lists/watcher.h"

#define STAGE_OWN      0x1111111111111111u
#define STAGE_OTHER    0x2222222222222222u
#define STAGE_EPOCH    7u
#define STAGE_MONO_MS  1000u
#define STAGE_WALL_MS  1795348800123u /* 2026-11-22T12:00:00.123 */
#define STAGE_WALL_ISO "2026-11-22T12:00:00.123000"

struct http_stage {
    size_t observed;     /* number of GOSSIP_OBSERVE commands */
    bool keeps_observed; /* apply GOSSIP_OBSERVE commands instead of only counting them */
    struct bridge *bridge;
    struct http_team *team;
    struct loop *loop;
    struct turn_secret turn_secret;
    struct access *access;
    struct invitations *invitations;
    struct limiter *pace;
    struct api api;
    struct key_pair identity;
    struct sign_scope scope;
    uint64_t mono_ms, wall_ms;
    uint64_t version;
    /* The number of members in each group, as reported to the gossip core. */
    struct gossip_group_size groups[KEPT_PEERS_MAX + 1];
    LIST_HEAD(, stage_conn) conns; /* open connections */
    /* Another stage that plays the node STAGE_OTHER, and receives messages about jobs. Each stage
     * points to the other. If this is NULL, these messages are lost. */
    struct http_stage *other;
    /* If not NULL, this function receives all messages that the node sends to other nodes. */
    void (*on_note)(struct span note);
};

/* Creates a node that has completed its first sync. The nodes "n1" and "n2" are members, and there
 * are no peers. The caller frees the result with stage_free. */
struct http_stage *stage_new(void);
/* Like stage_new, but the node has `threads` HTTP threads, of which this is number `thread`. */
struct http_stage *stage_new_on(size_t threads, size_t thread);
/* Like stage_new_on, but the node starts at `wall_ms`, has a data directory if `store` is not NULL,
 * and has not had any event yet. */
struct http_stage *stage_new_bare(size_t threads, size_t thread, struct store *, uint64_t wall_ms);
void stage_free(struct http_stage *);
void stage_wait(struct http_stage *, uint64_t ms);
/* Delivers an event, as if it came from the gossip core, and releases the event's content. */
void stage_event(struct http_stage *, struct gossip_event);
void stage_status(struct http_stage *, bool synced, bool converged);
/* Reports that a member is alive. */
void stage_member(struct http_stage *, uint64_t tag, const char *name, const char *release);
void stage_home(struct http_stage *, uint64_t tag, enum home_presence, uint64_t since_wall_ms);

/* Adds or updates a peer. `archetypes` is a list separated by spaces. */
void stage_peer(struct http_stage *, uint64_t home, const char *peer_id, const char *archetypes,
                const char *metadata);
void stage_peer_as(struct http_stage *, uint64_t home, const struct gossip_registration *);
void stage_peer_gone(struct http_stage *, const char *peer_id, enum peer_down_reason);
/* Reports a heartbeat from one of this node's peers. */
void stage_heartbeat(struct http_stage *, const char *peer_id);

/* Returns the next command that the API has sent to the gossip core, or NULL. The caller frees it
 * with bridge_command_free. */
struct gossip_command *stage_command(struct http_stage *);
/* Carries out all commands, like a gossip core without limits. Returns errors for wrong lease
 * tokens, for unknown peers, and for messages to receivers that are not connected to this stage. */
void stage_obey(struct http_stage *);
/* Replies to all commands with this result, without carrying them out. */
void stage_reply(struct http_stage *, enum gossip_result, const char *field);

/* Opens a connection. Close it with stage_disconnect, or leave that to stage_free. */
struct http_conn *stage_connect(struct http_stage *);
/* Like stage_connect, but from the address 198.51.100.`client`. (stage_connect uses 9.) */
struct http_conn *stage_connect_from(struct http_stage *, uint8_t client);
void stage_disconnect(struct http_conn *);
/* Returns everything that the connection has to send. The caller frees the text. */
char *stage_hear(struct http_conn *);
/* Runs one step of the next unfinished response. Returns false if there is none. */
bool stage_step(struct http_stage *);
/* Sends a request on a new connection, and runs all commands and searches to completion. Returns
 * the response, which the caller frees. */
char *stage_ask(struct http_stage *, const char *request);
/* Like stage_ask, but builds the request. `headers` holds additional header lines, each ending in
 * CRLF. `body` may be NULL. */
char *stage_request(struct http_stage *, const char *method, const char *target,
                    const char *headers, const char *body);

/* Returns the status code of a response. */
int answer_status(const char *answer);
/* Returns a pointer to the start of a response's body. */
const char *answer_body_text(const char *answer);
