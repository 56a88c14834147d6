// SPDX-License-Identifier: Apache-2.0
/* job_peers.c - queries that name several peers, and what a record says about a peer's server */
#include "addons/jobs/node/job_peers.h"

#include "addons/jobs/node/work.h"
#include "base/json_scan.h"
#include "node/http/http_query.h"
#include "node/registry/api/api.h"

#define HEAD_BYTES 3

static bool is_set(struct span query)
{
    return query.len >= HEAD_BYTES && query.data[0] == '=' && query.data[1] == '\0';
}

void job_peer_set_begin(struct buffer *query, bool is_quick)
{
    buffer_add(query, (char[]){'=', '\0', is_quick ? 'q' : 's'}, HEAD_BYTES);
}

bool job_peer_set_add(struct buffer *query, struct span peer_id)
{
    if (query->len + peer_id.len + 1 > query->max)
        return false;
    buffer_add_span(query, peer_id);
    buffer_add(query, "", 1);
    return true;
}

bool job_peer_set_has(struct span query, struct span peer_id)
{
    if (!is_set(query))
        return false;
    for (struct span ids = span_of(query.data + HEAD_BYTES, query.len - HEAD_BYTES); ids.len > 0;)
        if (span_equal(take_until(&ids, '\0'), peer_id))
            return true;
    return false;
}

bool job_peer_set_is_quick(struct span query)
{
    return is_set(query) && query.data[2] == 'q';
}

static_assert(PEER_SERVERS <= VIEW_CATEGORIES, "the view counts each kind of server");

unsigned job_peer_category(const struct record *record)
{
    const struct span yes = span_of_text("true");

    if (!span_equal(json_scan_member(record->peer.metadata, "http"), yes))
        return PEER_SERVER_NONE;
    struct span has_models = json_scan_member(record->peer.metadata, "model_server");
    return span_equal(has_models, yes)                     ? PEER_SERVER_MODELS
           : span_equal(has_models, span_of_text("false")) ? PEER_SERVER_OTHER
                                                           : PEER_SERVER_UNKNOWN;
}

enum peer_server job_peer_server(const struct view_peer *peer)
{
    struct record record;

    statement_record_of(peer->record, &record);
    return (enum peer_server)job_peer_category(&record);
}

bool job_peer_offer_quick(struct api *api, uint64_t job, struct span query)
{
    char room[HEAD_BYTES + PEER_ID_MAX_BYTES + 1];
    struct buffer quick;

    if (query.len == 0 || query.data[0] != '=')
        return false;
    const struct view_peer *peer =
        view_peer_find(&api->view, span_of(query.data + 1, query.len - 1));
    if (peer == NULL || job_peer_server(peer) != PEER_SERVER_MODELS)
        return false;
    const struct view_member *home =
        view_member_find(&api->view, view_home_of(&api->view, peer)->tag);
    if (home == NULL || home->state > MEMBER_SUSPECT || addon_is_off_at(home, JOBS_FLAG))
        return false;
    buffer_init_in(&quick, room, sizeof room);
    job_peer_set_begin(&quick, true);
    (void)job_peer_set_add(&quick, view_peer_id(peer));
    jobs_found(work_of(api)->jobs, api->http.now_ms, job,
               &(struct job_place){home->tag, buffer_span(&quick), .is_shared = true}, 1, false);
    return true;
}
