// SPDX-License-Identifier: Apache-2.0
/* model_elsewhere.c - decides about a request for a model that its chosen workers do not list */
#include "node/jobs/proxy/model_route_state.h"

/* Within this time, every worker reads its server's list (tools/proxy/server_watch.c). */
#define NEW_LIST_MS 2300

/* Returns when the workers' lists will be newer than this node's first request for the model. */
static uint64_t unknown_model_certain_ms(struct api *api, uint64_t key)
{
    struct work_routes *routes = work_routes(api);

    for (size_t i = 0; i < routes->unknown_count && i < UNKNOWN_MODELS_MAX; i++)
        if (routes->unknown[i].key == key)
            return routes->unknown[i].certain_ms;
    struct unknown_model *added = &routes->unknown[routes->unknown_count++ % UNKNOWN_MODELS_MAX];
    *added = (struct unknown_model){key, api->http.now_ms + NEW_LIST_MS};
    return added->certain_ms;
}

static void route_on_waited(struct api *api, struct worker_poll *poll, bool is_final)
{
    struct model_route *route = route_of_search(poll);

    (void)is_final;
    route->router.find(api, &route->router, route->job);
}

/* A server may have loaded the model since its worker last read its list. The first requests for an
 * unknown name therefore wait for new lists before they go to a server that ignores names. */
static void route_offer_unknown(struct api *api, struct model_route *route)
{
    bool may_wait = false;

    for (size_t i = 0; i < route->choice.count; i++)
        may_wait |= (route->candidates[route->choice.order[i]].status.flags &
                     (WORKER_HAS_LIST | WORKER_OLLAMA)) == WORKER_HAS_LIST;
    may_wait = (may_wait && route->poll.count > 1) || api->options.has_strict_models;
    may_wait &= api->http.now_ms < route->begun_ms + NEW_LIST_MS;
    uint64_t certain_ms = may_wait ? unknown_model_certain_ms(api, route->request.named) : 0;
    if (certain_ms <= api->http.now_ms) {
        if (api->options.has_strict_models)
            route_refuse(api, route, 404, "no server lists the requested model; see /v1/models");
        else
            route_offer(api, route);
        return;
    }
    model_search_reset(&route->search, route->poll.question.model);
    route->search.poll.on_result = route_on_waited;
    worker_poll_wait(api, &route->search.poll, certain_ms);
}

/* Does not wait for late nodes: they are not needed for this request, and their records will do. */
static void route_on_elsewhere(struct api *api, struct worker_poll *poll, bool is_final)
{
    struct model_route *route = route_of_search(poll);
    uint8_t here = route->candidates[route->choice.order[0]].status.match;
    bool is_elsewhere = false, has_stopped = false, was_removed = false;
    bool is_latest = here == MATCH_SIMILAR;

    (void)is_final;
    worker_poll_end(poll);
    for (size_t i = 0; i < route->choice.count; i++) {
        const struct view_peer *peer =
            view_peer_find(&api->view, polled_id(&route->poll.workers[route->choice.order[i]]));
        is_latest &= peer != NULL && model_search_has_latest(peer->record, poll->question.model);
    }
    for (size_t i = 0; i < poll->count + route->poll.count; i++) {
        struct worker_status status = i < poll->count ? model_search_result(&route->search, i)
                                                      : route->candidates[i - poll->count].status;
        bool has_list = (status.flags & WORKER_HAS_LIST) != 0, has_it = status.match > here;
        bool had_it = here == MATCH_NONE && (status.flags & WORKER_HAD_MODEL) != 0;
        /* For Ollama, MODEL means MODEL:latest, which the chosen workers have too. */
        if (is_latest && i < poll->count &&
            (has_list ? (status.flags & WORKER_OLLAMA) != 0 : route->search.has_latest[i]))
            continue;
        is_elsewhere |= has_list && has_it;
        has_stopped |= !has_list && (has_it || had_it);
        was_removed |= had_it;
    }
    if (is_elsewhere)
        route_refuse(
            api, route, 404,
            "the requested model is on a machine that this URL or your token does not reach");
    else if (has_stopped)
        route_refuse(
            api, route, 503,
            "the worker with the requested model has stopped or is unreachable; try again later");
    else if (was_removed)
        route_refuse(api, route, 404, "the requested model has been removed from its server");
    else if (here == MATCH_NONE)
        route_offer_unknown(api, route);
    else
        route_offer(api, route);
}

void route_look_elsewhere(struct api *api, struct model_route *route)
{
    const struct model_servers *servers = model_servers_of(api);
    struct span model = route->poll.question.model;
    uint64_t polled[WORKER_POLL_PEERS_MAX];
    bool is_kind = false;

    for (size_t i = 0; i < route->kinds.count; i++)
        is_kind |= span_equal(model, span_of(route->kinds.list[i].name, route->kinds.list[i].len));
    for (size_t i = 0; i < route->poll.count; i++)
        polled[i] = view_hash(&api->view, polled_id(&route->poll.workers[i]));
    model_search_reset(&route->search, model);
    for (size_t i = 0; i < servers->count; i++)
        if (!hash_is_among(servers->list[i].id_hash, polled, route->poll.count))
            model_search_add(&route->search, api, &servers->list[i], !is_kind);
    route->search.poll.on_result = route_on_elsewhere;
    worker_poll_begin(api, &route->search.poll);
}
