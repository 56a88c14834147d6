// SPDX-License-Identifier: Apache-2.0
/* url_pool.h - the peers that a URL such as /at/gpu,laptop/ can reach */
#pragma once

#include "addons/jobs/node/job_nodes.h"
#include "addons/jobs/node/job_peers.h"
#include "addons/jobs/node/proxy/model_call.h"
#include "addons/jobs/node/worker_poll.h"
#include "node/registry/api/api_answer.h"

#define URL_KINDS_MAX 16

/* A list of archetypes in order of preference. */
struct url_kinds {
    struct url_kind {
        uint8_t len, name[PEER_ARCHETYPE_MAX_BYTES];
        bool takes_models; /* also reaches peers that only have a model of this name */
    } list[URL_KINDS_MAX];
    size_t count;
};

struct url_pool {
    struct url_kinds kinds; /* those that the caller may use */
    struct span first;      /* the first of them that has peers; otherwise one to fail with */
    bool first_takes_models;
    const struct view_peer *only_peer; /* valid if peer_count is 1 */
    size_t kinds_in_use, peer_count;
    bool is_forbidden;   /* there are peers, but only of archetypes that the caller may not use */
    bool has_more_names; /* the URL has more than URL_KINDS_MAX */
    /* What the peers' records say. */
    bool has_server, may_have_models, has_models, has_only_models;
};

void url_pool_read(struct url_pool *, const struct api *, struct model_call *);

struct url_peer {
    const struct view_peer *peer; /* valid until the next event */
    size_t kind;                  /* index of the first archetype in the list that it has */
};
/* Finds the peers, each once, and returns their number. */
size_t url_kinds_peers(const struct url_kinds *, const struct api *,
                       struct url_peer peers[WORKER_POLL_PEERS_MAX]);
/* Writes a query for the peers with this archetype that can take a request with this method. */
void url_pool_put_query(struct buffer *query, struct span archetype, bool takes_models,
                        bool is_post);
