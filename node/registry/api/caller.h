// SPDX-License-Identifier: Apache-2.0
/* caller.h - identifies the client of a request by its access token and address, and checks its
 * rights
 *
 * Clients send their access token (node/registry/access/) as "Authorization: Bearer TOKEN" or as
 * X-Api-Key. Where a browser cannot set headers, they use the query parameter `access_token`, which
 * is removed before any route sees the query. A request may also need a lease token in
 * Authorization. The two have different formats, and the access token can then be sent another way.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "crypto/hash.h"
#include "gossip/core/request.h"
#include "node/http/http_exchange.h"
#include "node/http/http_request.h"
#include "node/registry/access/access.h"
#include "node/registry/access/rate_limit.h"
#include "node/registry/api/token.h"

struct api;

struct caller {
    uint64_t address, token; /* keys for the two rate limits, or 0 if there is no limit */
    /* Key for counting the client's registrations: derived from its token, or from its address if
     * it has no token or a public one. */
    uint64_t holder;
    struct addr from;
    /* Claims of the access token, valid until the next request. NULL if there is no valid token. */
    const struct claims *claims;
    const char *fault; /* why the access token is invalid, or NULL if it is valid or missing */
    /* Any web page may have caused the request, so it must not be able to make an agent act. The
     * router sets this (origin.h). */
    bool is_stranger;
    /* Leaves WWW-Authenticate out of a 403, and answers a missing lease token with 403, not 401.
     * MCP clients would start an OAuth login on either. */
    bool omits_scope_challenge;
};

/* Returns true if the client has a public token, which makes it a visitor (visitor.h). */
static inline bool caller_is_public(const struct caller *caller)
{
    return caller->claims != NULL && caller->claims->is_public;
}

/* Error message for a stranger that tries to reach an agent. */
#define STRANGER_REFUSAL                                                                         \
    "Origin: web pages from other sites cannot use agents, their servers or mailboxes; allow "   \
    "this origin "                                                                               \
    "with --cors-origin, or set --http-url if it is the node's own. On the node's machine, use " \
    "127.0.0.1 or localhost as the address"

/* --- Cache of verified tokens: verifying one takes 40 us --- */

#define CALLERS_KEPT 256

struct callers {
    /* Value of access_version when the tokens in this cache were verified. If it has changed since,
     * they must all be verified again. */
    uint64_t moment;
    struct {
        struct hash hash;
        struct claims *claims;
    } kept[CALLERS_KEPT];
};
void callers_free(struct callers *);

/* Returns the token in "Authorization: Bearer TOKEN", or a span with NULL data. */
struct span caller_bearer(const struct http_request *);
/* Identifies the client, and counts the request towards its rate limits. Moves the query to `room`,
 * without its `access_token`. If the client has exceeded a limit, answers with 429 and returns
 * false. */
bool caller_identify(struct api *, struct http_request *, struct http_exchange *,
                     struct buffer *room, struct caller *);

/* Returns the ID of the caller's token, or "" if it has none or the node runs without --access. */
const char *caller_token_id(const struct api *, const struct caller *);

/* Names the caller for the log: by its access token, or else by its address. Returns `out`. */
char *caller_who(const struct caller *, char out[CLAIMS_WHO_SIZE]);

/* Counts an action of this kind. Returns 0 if the rate limit allows it now, or the number of
 * seconds until it does. */
unsigned caller_wait_s(struct api *, const struct caller *, enum rate_kind);
/* Like caller_wait_s, but answers with 429 and returns false if the rate limit does not allow the
 * action. */
bool caller_rate_ok(struct api *, struct http_exchange *, const struct caller *, enum rate_kind);

/* --- Rights: if the caller lacks one, these answer with 401 or 403 and return false --- */

enum right {
    RIGHT_READ = 1,
    RIGHT_REGISTER,
    RIGHT_SEND, /* to all peers and groups */
    RIGHT_ADMIN,
    /* To at least some peers. Check the recipient with caller_may_send_to or caller_may_ask. */
    RIGHT_SEND_SOME,
    RIGHT_ROOMS,
    /* To get STUN and TURN servers: `read`, `rooms`, or a visitor's permission to send. */
    RIGHT_ICE
};

bool caller_may(struct api *, struct http_exchange *, const struct caller *, enum right);
/* Answers that the caller lacks this right. */
void caller_refuse(struct api *, struct http_exchange *, const struct caller *, enum right);
/* Returns true unless the caller is a stranger (see caller.is_stranger). */
bool caller_may_reach_agents(struct api *, struct http_exchange *, const struct caller *);
/* Returns true if the caller may open a long-lived connection. Requests sent over it are checked
 * separately. */
bool caller_may_connect(struct api *, struct http_exchange *, const struct caller *);
/* Returns true if the caller may register this peer. Adds the permit for replacing a peer with the
 * same ID, and counts the registration towards the caller's quota. */
bool caller_may_register(struct api *, struct http_exchange *, const struct caller *,
                         struct gossip_registration *);

/* Returns the permit that a write must carry to the record that it changes. The view cannot decide,
 * because it lacks hidden peers and lags behind the core. The permit points into the claims. */
struct permit caller_permit(const struct api *, const struct caller *, enum write_action);

/* Both functions return true if the caller may act as this peer without having registered it. They
 * share one check: the caller needs the right to register the peer, and the peer's lease token if
 * it has one.
 *
 * caller_may_be is for naming the peer as the sender of a message or job. There, an administrator
 * and a token that names exactly this peer (`register:agent/kai`) need no lease token.
 * caller_may_read_as is for everything that can take the peer's messages. */
bool caller_may_be(struct api *, struct http_exchange *, const struct caller *, struct span peer_id,
                   struct span lease_token);
bool caller_may_read_as(struct api *, struct http_exchange *, const struct caller *,
                        struct span peer_id, struct span lease_token);

/* What a waiting read needs to repeat caller_may_read_as. hold.h checks that the token is valid. */
struct reader_credentials {
    struct claims claims; /* zeroed, which grants nothing, if there is no access token */
    size_t lease_token_len;
    char lease_token[TOKEN_MAX_BYTES];
};
void caller_keep_credentials(const struct caller *, const struct http_request *,
                             struct reader_credentials *);
/* Like caller_may_read_as, for the peer's current record. Never responds. */
bool caller_still_reads_as(const struct api *, const struct reader_credentials *,
                           struct span peer_id);

/* Returns true if the caller may send messages and jobs to this peer (`send:PATTERN`). */
bool caller_may_send_to(struct api *, struct http_exchange *, const struct caller *,
                        struct span peer_id);
/* Returns true if the caller may know which peers and archetypes exist. Never answers. */
bool caller_can_read(const struct api *, const struct caller *);
/* Returns true if the caller may send to all peers and publish to all groups. Never answers. */
bool caller_sends_anywhere(const struct api *, const struct caller *);
/* Returns true if the caller may send to all peers with this archetype. Never answers. */
bool caller_can_send_to_archetype(const struct api *, const struct caller *, struct span archetype);
struct blob;
bool caller_can_send_to_record(const struct api *, const struct caller *, const struct blob *);
bool caller_can_send_to_all(const struct api *, const struct caller *);
/* Returns true if the caller may give jobs to every peer that this query can select. The query is
 * that of struct job_request_terms. */
bool caller_may_ask(struct api *, struct http_exchange *, const struct caller *, struct span query);
