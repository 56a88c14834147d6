// SPDX-License-Identifier: Apache-2.0
/* model_guess.c - decides about a request for a model that its chosen workers do not list */
#include "addons/jobs/node/proxy/model_guess.h"

#include "addons/jobs/node/work.h"

/* Within this time, every worker reads its server's list (addons/jobs/proxy/server_watch.c). */
#define NEW_LIST_MS 2300

static struct unknown_model *unknown_model_find(struct work_routes *routes, uint64_t key)
{
    for (size_t i = 0; i < routes->unknown_count && i < UNKNOWN_MODELS_MAX; i++)
        if (routes->unknown[i].key == key)
            return &routes->unknown[i];
    return NULL;
}

/* `certain_ms` is when the workers' lists will be newer than this node's first request for it. */
static struct unknown_model *unknown_model_add(struct api *api, uint64_t key)
{
    struct work_routes *routes = work_routes(api);
    struct unknown_model *model = unknown_model_find(routes, key);

    if (model == NULL) {
        model = &routes->unknown[routes->unknown_count++ % UNKNOWN_MODELS_MAX];
        *model = (struct unknown_model){.key = key, .certain_ms = api->http.now_ms + NEW_LIST_MS};
    }
    return model;
}

bool model_guess_is_placeholder(struct api *api, const struct model_guess *guess)
{
    const struct unknown_model *model = unknown_model_find(work_routes(api), guess->name_key);

    return model != NULL && model->is_placeholder;
}

/* Returns the peer's status if it has got the request without a sign that it has the model. */
static const struct worker_status *guess_status_of(const struct model_guess *guess,
                                                   struct span peer)
{
    for (size_t i = 0; i < guess->poll->count && guess->choice->is_guess; i++)
        if (span_equal(polled_id(&guess->poll->workers[i]), peer) &&
            guess->candidates[i].status.match == MATCH_NONE)
            return &guess->candidates[i].status;
    return NULL;
}

void model_guess_note_success(struct api *api, const struct model_guess *guess, struct span peer)
{
    const struct worker_status *status = guess_status_of(guess, peer);
    bool ignores_name =
        status != NULL && (status->flags & (WORKER_HAS_LIST | WORKER_OLLAMA)) == WORKER_HAS_LIST;

    if (ignores_name != model_guess_is_placeholder(api, guess))
        unknown_model_add(api, guess->name_key)->is_placeholder = ignores_name;
}

bool model_guess_was_wrong(const struct model_guess *guess, struct span peer, unsigned http_status)
{
    /* Other errors, such as 400 and 429, come from a working server that may well have the model.
     */
    if (http_status < 500 && (http_status < 401 || http_status > 405))
        return false;
    const struct worker_status *status = guess_status_of(guess, peer);
    if (status == NULL || (status->flags & WORKER_HAS_LIST) != 0 ||
        (status->recalled & RECALLED_STORED) != 0)
        return false;
    for (size_t i = 0; i < guess->poll->count; i++) {
        const struct worker_status *other = &guess->candidates[i].status;
        if (other != status && (other->flags & (WORKER_READY | WORKER_OLLAMA)) == WORKER_READY)
            return true;
    }
    return false;
}

static struct model_guess *guess_of_search(struct worker_poll *poll)
{
    return (struct model_guess *)(void *)((char *)poll - offsetof(struct model_guess, search.poll));
}

static void guess_on_waited(struct api *api, struct worker_poll *poll, bool is_final)
{
    struct model_guess *guess = guess_of_search(poll);

    (void)is_final;
    guess->on_new_lists(api, guess);
}

/* A server may have loaded the model since its worker last read its list. The first requests for an
 * unknown name therefore wait for new lists before they go to a server that ignores names. */
static void guess_check_unknown(struct api *api, struct model_guess *guess)
{
    bool may_wait = false;

    for (size_t i = 0; i < guess->choice->count; i++)
        may_wait |= (guess->candidates[guess->choice->order[i]].status.flags &
                     (WORKER_HAS_LIST | WORKER_OLLAMA)) == WORKER_HAS_LIST;
    may_wait = (may_wait && guess->poll->count > 1) || api->options.has_strict_models;
    may_wait &= api->http.now_ms < guess->begun_ms + NEW_LIST_MS;
    uint64_t certain_ms = may_wait ? unknown_model_add(api, guess->name_key)->certain_ms : 0;
    if (certain_ms <= api->http.now_ms) {
        if (api->options.has_strict_models)
            guess->on_result(api, guess, 404,
                             "no server lists the requested model; see /v1/models");
        else
            guess->on_result(api, guess, 0, NULL);
        return;
    }
    model_search_reset(&guess->search, guess->poll->question.model);
    guess->search.poll.on_result = guess_on_waited;
    worker_poll_wait(api, &guess->search.poll, certain_ms);
}

/* Does not wait for late nodes: they are not needed for this request, and their records will do. */
static void guess_on_elsewhere(struct api *api, struct worker_poll *poll, bool is_final)
{
    struct model_guess *guess = guess_of_search(poll);
    uint8_t here = guess->candidates[guess->choice->order[0]].status.match;
    bool is_elsewhere = false, has_stopped = false, was_removed = false;
    bool is_latest = here == MATCH_SIMILAR;

    (void)is_final;
    worker_poll_end(poll);
    for (size_t i = 0; i < guess->choice->count; i++) {
        const struct view_peer *peer =
            view_peer_find(&api->view, polled_id(&guess->poll->workers[guess->choice->order[i]]));
        is_latest &= peer != NULL && model_search_has_latest(peer->record, poll->question.model);
    }
    for (size_t i = 0; i < poll->count + guess->poll->count; i++) {
        struct worker_status status = i < poll->count ? model_search_result(&guess->search, i)
                                                      : guess->candidates[i - poll->count].status;
        bool has_list = (status.flags & WORKER_HAS_LIST) != 0, has_it = status.match > here;
        bool had_it = here == MATCH_NONE && (status.flags & WORKER_HAD_MODEL) != 0;
        /* For Ollama, MODEL means MODEL:latest, which the chosen workers have too. */
        if (is_latest && i < poll->count &&
            (has_list ? (status.flags & WORKER_OLLAMA) != 0 : guess->search.has_latest[i]))
            continue;
        is_elsewhere |= has_list && has_it;
        has_stopped |= !has_list && (has_it || had_it);
        was_removed |= had_it;
    }
    if (is_elsewhere)
        guess->on_result(
            api, guess, 404,
            "the requested model is on a machine that this URL or your token does not reach");
    else if (has_stopped)
        guess->on_result(
            api, guess, 503,
            "the worker with the requested model has stopped or is unreachable; try again later");
    else if (was_removed)
        guess->on_result(api, guess, 404, "the requested model has been removed from its server");
    else if (here == MATCH_NONE)
        guess_check_unknown(api, guess);
    else
        guess->on_result(api, guess, 0, NULL);
}

void model_guess_check(struct api *api, struct model_guess *guess, const struct url_kinds *kinds)
{
    const struct model_servers *servers = model_servers_of(api);
    struct span model = guess->poll->question.model;
    uint64_t polled[WORKER_POLL_PEERS_MAX];
    bool is_kind = false;

    for (size_t i = 0; i < kinds->count; i++)
        is_kind |= span_equal(model, span_of(kinds->list[i].name, kinds->list[i].len));
    for (size_t i = 0; i < guess->poll->count; i++)
        polled[i] = view_hash(&api->view, polled_id(&guess->poll->workers[i]));
    model_search_reset(&guess->search, model);
    for (size_t i = 0; i < servers->count; i++)
        if (!hash_is_among(servers->list[i].id_hash, polled, guess->poll->count))
            model_search_add(&guess->search, api, &servers->list[i], !is_kind);
    guess->search.poll.on_result = guess_on_elsewhere;
    worker_poll_begin(api, &guess->search.poll);
}
