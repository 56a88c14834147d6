// SPDX-License-Identifier: Apache-2.0
/* model_route_state.h - the state that model_route.c and model_elsewhere.c share */
#pragma once

#include "node/jobs/proxy/model_choice.h"
#include "node/jobs/proxy/model_route.h"
#include "node/jobs/proxy/model_search.h"
#include "node/jobs/work.h"

/* How many ids of one response to remember. The response's own is among the first. */
#define STORED_IDS_MAX 8

struct model_route {
    struct job_router router; /* must be first: route_of casts the pointer */
    struct worker_poll poll;
    struct model_candidate *candidates; /* one for each of poll.workers */
    struct url_kinds kinds;
    /* If there are no `kinds`: the peers that the URL may reach, as hashes of their ids. */
    uint64_t allowed[WORKER_POLL_PEERS_MAX];
    size_t allowed_count;
    bool allows_all;     /* also servers that appear while the request waits */
    struct letter *name; /* the peer or model that such a URL names */
    bool is_to;
    uint64_t holder; /* hash of the peer that has the model which an upload replaces, or 0 */
    struct model_search search;
    struct model_choice choice; /* waits here for the end of the search */
    bool is_moving;
    enum model_api api;
    struct model_request request;
    bool is_post, is_quick, runs_model, stores;
    uint64_t job, begun_ms;
    /* Hashes of the peers that the job was offered to. The first `refused_count` have refused. */
    uint64_t offered[WORKER_POLL_PEERS_MAX];
    size_t offered_count, refused_count;
    uint64_t counted_for; /* hash of the peer whose load includes this request, or 0 */
    bool has_answer, has_failed;
    uint64_t stored[STORED_IDS_MAX];
    size_t stored_count;
    char refusal[128 + 3 * PEER_ID_MAX_BYTES];
};

static inline bool hash_is_among(uint64_t number, const uint64_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (numbers[i] == number)
            return true;
    return false;
}

static inline struct model_route *route_of_search(struct worker_poll *poll)
{
    return (struct model_route *)(void *)((char *)poll - offsetof(struct model_route, search.poll));
}

/* Offers the job to the workers of route->choice. */
void route_offer(struct api *, struct model_route *);
void route_refuse(struct api *, struct model_route *, unsigned status, const char *why);
/* Offers the job unless the cluster has, or recently had, another model under this name. */
void route_look_elsewhere(struct api *, struct model_route *);
