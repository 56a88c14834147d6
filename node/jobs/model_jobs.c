// SPDX-License-Identifier: Apache-2.0
/* model_jobs.c - keeps a model server from taking the jobs of a worker with its model's name */
#include "node/jobs/model_jobs.h"

#include "node/cluster/view/model_archetypes.h"
#include "node/cluster/view/selection.h"
#include "node/jobs/work.h"
#include "node/registry/api/api.h"
#include "node/registry/api/departures.h"

bool model_jobs_have_worker(const struct api *api, struct span archetype)
{
    const struct view_archetype *known = view_archetype_find(&api->view, archetype);

    return (known != NULL && model_archetypes_count_peers(known) < known->peers.count) ||
           departures_have_archetype(api->departures, &api->view, archetype);
}

bool model_jobs_is_shadowed(const struct api *api, const struct peer_query *query,
                            const struct view_peer *peer)
{
    for (size_t i = query->own_count; i < query->archetype_count; i++)
        if (!model_archetypes_is_own(peer, query->archetypes[i]) &&
            model_jobs_have_worker(api, query->archetypes[i]))
            return true;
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
    for (size_t i = model_archetypes_own_count(&record); i < record.peer.archetype_count; i++)
        shadowed |= (uint64_t)model_jobs_have_worker(api, record.peer.archetypes[i]) << i;
    worker->server.shadowed = shadowed;
    return shadowed != before;
}
