// SPDX-License-Identifier: Apache-2.0
/* url_pool.c - the peers that a URL such as /at/gpu,laptop/ can reach */
#include "addons/jobs/node/proxy/url_pool.h"

#include "addons/jobs/http/model_paths.h"
#include "addons/jobs/node/model_match.h"
#include "node/cluster/view/own_archetypes.h"
#include "node/http/http_query.h"

static void url_pool_describe(struct url_pool *pool, const struct view_archetype *known,
                              bool takes_models)
{
    for (size_t server = 0; server < PEER_SERVERS; server++) {
        size_t count =
            known->categories[false][server] + (takes_models ? known->categories[true][server] : 0);

        if (count == 0)
            continue;
        pool->peer_count += count;
        pool->has_server |= server != PEER_SERVER_NONE;
        pool->may_have_models |= server >= PEER_SERVER_UNKNOWN;
        pool->has_models |= server == PEER_SERVER_MODELS;
        pool->has_only_models &= server == PEER_SERVER_MODELS;
    }
    if (pool->peer_count != 1)
        return;
    struct peer_order_place place = peer_order_after(&known->peers, span_of("", 0));
    do
        pool->only_peer = peer_order_next(&known->peers, &place);
    while (!takes_models && !own_archetypes_include(pool->only_peer, known->name));
}

static bool call_runs_model(struct model_call *model_call, struct span model)
{
    const struct api_call *call = model_call->call;

    if (call->request->method != METHOD_POST || !model_path_is_inference(call->path))
        return false;
    const struct model_request *named = model_call_read(model_call);
    return model_match_name(span_of(named->model, named->model_len), model, false) != MATCH_NONE;
}

/* A model's name grants nothing, so it counts as an archetype only for a caller that may send to
 * all peers. For others, model_route_new_named looks among the servers that they may use. */
static bool reaches_models(const struct api *api, struct model_call *model, struct span name,
                           bool has_own)
{
    return caller_can_send_to_all(api, &model->call->caller) &&
           (!has_own || call_runs_model(model, name));
}

/* Returns NULL for an archetype that the caller may neither use nor read about. Its request then
 * gets the same response as if that did not exist. */
static const struct view_archetype *visible_archetype(const struct api *api,
                                                      const struct api_call *call, struct span name)
{
    const struct view_archetype *known = view_archetype_find(&api->view, name);

    return known != NULL && (caller_can_read(api, &call->caller) ||
                             caller_can_send_to_archetype(api, &call->caller, name))
               ? known
               : NULL;
}

static void url_pool_add(struct url_pool *pool, const struct api *api, struct model_call *model,
                         struct span name)
{
    const struct api_call *call = model->call;
    const struct view_archetype *known = visible_archetype(api, call, name);

    if (name.len == 0 || name.len > PEER_ARCHETYPE_MAX_BYTES)
        return;
    size_t models = known != NULL ? own_archetypes_derived_peers(known) : 0;
    bool has_own = known != NULL && models < known->peers.count;
    bool takes_models = models > 0 && reaches_models(api, model, name, has_own);
    if (!has_own && !takes_models)
        known = NULL;
    if (!caller_can_send_to_archetype(api, &call->caller, name)) {
        if (known != NULL && pool->kinds_in_use == 0 && !pool->is_forbidden) {
            pool->first = name;
            pool->is_forbidden = true;
        }
        return;
    }
    struct url_kind *kind = &pool->kinds.list[pool->kinds.count++];
    kind->len = (uint8_t)name.len;
    memcpy(kind->name, name.data, name.len);
    kind->takes_models = takes_models;
    if (pool->kinds_in_use == 0 && (known != NULL || !pool->is_forbidden)) {
        pool->first = name;
        pool->first_takes_models = takes_models;
    }
    if (known == NULL)
        return;
    pool->is_forbidden = false;
    pool->has_only_models |= pool->kinds_in_use == 0;
    pool->kinds_in_use++;
    url_pool_describe(pool, known, takes_models);
}

void url_pool_read(struct url_pool *pool, const struct api *api, struct model_call *model)
{
    const struct api_call *call = model->call;
    struct span names = call->id;

    *pool = (struct url_pool){.first = names};
    /* The name of a single archetype may contain commas. */
    if (visible_archetype(api, call, names) != NULL) {
        url_pool_add(pool, api, model, names);
        return;
    }
    for (int i = 0; i < URL_KINDS_MAX && names.len > 0; i++)
        url_pool_add(pool, api, model, take_until(&names, ','));
    pool->has_more_names = names.len > 0;
}

size_t url_kinds_peers(const struct url_kinds *kinds, const struct api *api,
                       struct url_peer peers[WORKER_POLL_PEERS_MAX])
{
    size_t count = 0;

    for (size_t kind = 0; kind < kinds->count; kind++) {
        const struct view_archetype *known =
            view_archetype_find(&api->view, span_of(kinds->list[kind].name, kinds->list[kind].len));
        const struct view_peer *peer;
        if (known == NULL)
            continue;
        struct peer_order_place place = peer_order_after(&known->peers, span_of("", 0));
        while (count < WORKER_POLL_PEERS_MAX && (peer = peer_order_next(&known->peers, &place))) {
            size_t at = 0;
            while (at < count && peers[at].peer != peer)
                at++;
            if (at == count &&
                (kinds->list[kind].takes_models || own_archetypes_include(peer, known->name)))
                peers[count++] = (struct url_peer){peer, kind};
        }
    }
    return count;
}

void url_pool_put_query(struct buffer *query, struct span archetype, bool takes_models,
                        bool is_post)
{
    buffer_add_text(query, "archetype=");
    percent_encode(query, archetype);
    if (!takes_models)
        buffer_add_text(query, JOB_QUERY_OWN);
    /* Workers without an HTTP server accept nothing but POST (see api_to). */
    if (!is_post)
        buffer_add_text(query, "&meta.http=true");
}
