// SPDX-License-Identifier: Apache-2.0
/* model_jobs.c - keeps a model server from taking the jobs of a worker with its model's name */
#include "addons/jobs/node/model_jobs.h"

#include "addons/jobs/node/job_peers.h"
#include "addons/jobs/node/work.h"
#include "node/cluster/view/own_archetypes.h"
#include "node/cluster/view/selection.h"
#include "node/http/http_query.h"
#include "node/registry/api/api.h"
#include "node/registry/api/departures.h"

bool model_jobs_have_worker(const struct api *api, struct span archetype)
{
    const struct view_archetype *known = view_archetype_find(&api->view, archetype);

    return (known != NULL && own_archetypes_derived_peers(known) < known->peers.count) ||
           departures_have_archetype(api->departures, &api->view, archetype);
}

bool model_jobs_is_shadowed(const struct api *api, const struct peer_query *query,
                            const struct view_peer *peer)
{
    for (size_t i = query->own_count; i < query->archetype_count; i++)
        if (!own_archetypes_include(peer, query->archetypes[i]) &&
            model_jobs_have_worker(api, query->archetypes[i]))
            return true;
    return false;
}

/* Precedes a model's name in a set of peers. No ID has this byte. */
#define MODEL_MARK '\1'

bool model_jobs_put_query(struct buffer *out, const struct api *api, const struct peer_query *query,
                          const struct view_peer *peer)
{
    const struct view_member *home =
        view_member_find(&api->view, view_home_of(&api->view, peer)->tag);

    job_peer_set_begin(out, false);
    (void)job_peer_set_add(out, view_peer_id(peer));
    size_t plain_len = out->len;
    for (size_t i = query->own_count; i < query->archetype_count; i++)
        if (!own_archetypes_include(peer, query->archetypes[i])) {
            buffer_add(out, &(char){MODEL_MARK}, 1);
            (void)job_peer_set_add(out, query->archetypes[i]);
        }
    return out->len > plain_len && home != NULL;
}

bool model_jobs_query_is_shadowed(const struct api *api, struct span query)
{
    while (query.len > 0) {
        struct span entry = take_until(&query, '\0');

        if (entry.len > 0 && entry.data[0] == MODEL_MARK &&
            model_jobs_have_worker(api, span_of(entry.data + 1, entry.len - 1)))
            return true;
    }
    return false;
}

static_assert(PEER_ARCHETYPES_MAX <= 64, "each archetype has a bit in worker_server.shadowed");

bool model_jobs_refresh(const struct api *api, struct connected_worker *worker)
{
    uint64_t before = worker->server.shadowed, shadowed = 0;
    struct record record;

    if (worker->server.models == NULL)
        return false;
    const struct view_peer *peer = view_peer_find(&api->view, worker->peer_id);
    if (peer == NULL)
        return false;
    statement_record_of(peer->record, &record);
    for (size_t i = own_archetypes_count(&record); i < record.peer.archetype_count; i++)
        shadowed |= (uint64_t)model_jobs_have_worker(api, record.peer.archetypes[i]) << i;
    worker->server.shadowed = shadowed;
    return shadowed != before;
}
