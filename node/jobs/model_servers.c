// SPDX-License-Identifier: Apache-2.0
/* model_servers.c - the cluster's model servers, and the models that this node's have recently had
 */
#include "node/jobs/model_servers.h"

#include "node/cluster/view/model_archetypes.h"
#include "node/jobs/job_peers.h"
#include "node/jobs/work.h"
#include "node/registry/api/api.h"

void model_servers_free(struct model_servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        blob_release(servers->list[i].record);
        blob_release(servers->list[i].earlier);
    }
    for (size_t i = 0; i < MODEL_LISTS_MAX; i++)
        letter_release(servers->old[i].names);
}

static void model_server_forget(struct model_servers *servers, size_t at)
{
    blob_release(servers->list[at].record);
    blob_release(servers->list[at].earlier);
    servers->list[at] = servers->list[--servers->count];
}

const struct model_servers *model_servers_of(const struct api *api)
{
    struct model_servers *servers = &work_of(api)->model_servers;

    for (size_t i = servers->count; i-- > 0;)
        if (servers->list[i].forget_ms != 0 && servers->list[i].forget_ms <= api->http.now_ms)
            model_server_forget(servers, i);
    return servers;
}

bool model_servers_may_differ(const struct api *api)
{
    const struct model_servers *servers = model_servers_of(api);

    return servers->count > 1 ||
           (servers->count == 1 && servers->list[0].settles_ms > api->http.now_ms);
}

/* If the list is full, replaces a server that has gone. Returns NULL if there is none. */
static struct model_server *model_server_add(struct model_servers *servers, uint64_t id_hash)
{
    for (size_t i = 0; i < servers->count && servers->count == WORKER_POLL_PEERS_MAX; i++)
        if (servers->list[i].forget_ms != 0)
            model_server_forget(servers, i);
    if (servers->count == WORKER_POLL_PEERS_MAX)
        return NULL;
    servers->list[servers->count] = (struct model_server){.id_hash = id_hash};
    return &servers->list[servers->count++];
}

static bool has_lost_archetype(const struct blob *before, const struct view_peer *peer)
{
    struct record record;

    statement_record_of(before, &record);
    for (size_t i = 0; i < record.peer.archetype_count; i++)
        if (!view_peer_has(peer, record.peer.archetypes[i]))
            return true;
    return false;
}

void model_servers_on_event(struct api *api, const struct gossip_event *event)
{
    static const char mark[] = "\"model_server\"";
    struct model_servers *servers = &work_of(api)->model_servers;
    struct model_server *server = NULL;
    struct record record;

    if ((event->kind != GOSSIP_EVENT_PEER_UP && event->kind != GOSSIP_EVENT_PEER_UPDATE &&
         event->kind != GOSSIP_EVENT_PEER_DOWN) ||
        event->peer.record == NULL)
        return;
    struct span bytes = blob_span(event->peer.record);
    bool has_mark = memmem(bytes.data, bytes.len, mark, sizeof mark - 1) != NULL;
    if ((!has_mark && servers->count == 0) || !statement_read_record(bytes, &record))
        return;
    uint64_t id_hash = view_hash(&api->view, record.peer.peer_id);
    for (size_t i = 0; i < servers->count && server == NULL; i++)
        server = servers->list[i].id_hash == id_hash ? &servers->list[i] : NULL;
    const struct view_peer *peer =
        has_mark ? view_peer_find(&api->view, record.peer.peer_id) : NULL;
    if (peer == NULL || job_peer_server(peer) != PEER_SERVER_MODELS) {
        if (server != NULL && server->forget_ms == 0)
            server->forget_ms = event->mono_ms + MODEL_MEMORY_MS;
        return;
    }
    if (server == NULL && (server = model_server_add(servers, id_hash)) == NULL)
        return;
    if (server->record != NULL) {
        if (has_lost_archetype(server->record, peer)) {
            server->settles_ms = event->mono_ms + MODEL_MEMORY_MS;
            blob_release(server->earlier);
            server->earlier = blob_retain(server->record);
        }
        blob_release(server->record);
    }
    server->record = blob_retain(peer->record);
    server->node = view_home_of(&api->view, peer)->tag;
    server->forget_ms = 0;
}

void model_servers_keep_list(struct api *api, struct span peer_id,
                             const struct worker_server *server)
{
    struct model_servers *servers = &work_of(api)->model_servers;
    struct old_model_list *old = NULL;

    if (server->models == NULL)
        return;
    uint64_t id_hash = view_hash(&api->view, peer_id);
    /* A worker repeats its list whenever its number of slots changes. */
    for (size_t i = 0; i < MODEL_LISTS_MAX; i++)
        if (servers->old[i].names != NULL && servers->old[i].id_hash == id_hash &&
            span_equal(letter_text(servers->old[i].names), letter_text(server->models)))
            old = &servers->old[i];
    if (old == NULL)
        old = &servers->old[servers->old_count++ % MODEL_LISTS_MAX];
    letter_release(old->names);
    *old = (struct old_model_list){letter_retain(server->models), id_hash,
                                   api->http.now_ms + MODEL_MEMORY_MS};
}

bool model_record_lists(const struct blob *blob, struct span model)
{
    struct record record;

    statement_record_of(blob, &record);
    for (size_t i = model_archetypes_own_count(&record); i < record.peer.archetype_count; i++)
        if (model_match_name(model, record.peer.archetypes[i], false) != MATCH_NONE)
            return true;
    return false;
}

bool model_servers_had(const struct api *api, struct span peer_id, struct span model)
{
    const struct model_servers *servers = model_servers_of(api);
    const struct old_model_list *old = servers->old;
    uint64_t id_hash = view_hash(&api->view, peer_id);

    for (size_t i = 0; i < servers->count && model.len > 0; i++) {
        const struct model_server *server = &servers->list[i];
        bool has_gone = server->forget_ms != 0;

        if (model_record_lists(server->record, model)
                ? has_gone
                : server->settles_ms > api->http.now_ms &&
                      model_record_lists(server->earlier, model))
            return true;
    }
    for (size_t i = 0; i < MODEL_LISTS_MAX; i++)
        if (old[i].id_hash == id_hash && old[i].forget_ms > api->http.now_ms &&
            model_match_list(model, letter_text(old[i].names), false) != MATCH_NONE)
            return true;
    return false;
}

enum model_match model_record_match(const struct blob *blob, struct span model)
{
    enum model_match best = MATCH_NONE;
    struct record record;

    statement_record_of(blob, &record);
    for (size_t i = 0; i < record.peer.archetype_count && model.len > 0; i++) {
        enum model_match match = model_match_name(model, record.peer.archetypes[i], false);
        best = match > best ? match : best;
    }
    return best;
}
