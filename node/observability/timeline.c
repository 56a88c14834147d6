// SPDX-License-Identifier: Apache-2.0
/* timeline.c - GET /v1/events: what happened in the cluster, grouped by cause */
#include "node/observability/timeline.h"

#include <string.h>

#include "base/fnv.h"
#include "base/mem.h"
#include "node/cluster/view/down_reason.h"
#include "node/observability/past.h"
#include "node/observability/routes.h"
#include "node/observability/why.h"
#include "node/registry/api/api_answer.h"
#include "node/system/unlisted.h"

/* Peer events with the same cause are reported as one group. A group ends once it has had no new
 * event for this long. */
#define GROUP_QUIET_MS 60000
/* Maximum duration of a group of events. Later events begin a new group. */
#define GROUP_MAX_MS 3600000
/* How often unfinished groups of events are saved. A crash loses at most this much of them. */
#define GROUP_SAVE_MS 5000
#define GROUPS_MAX    32 /* maximum number of open groups; to begin another one, the oldest ends */
/* If many nodes write, nearly every event would end a group and save it. Once a minute has begun
 * as many groups as the history holds, routine events are therefore counted under this node. */
#define OTHER_NODES 0
/* Shorter stalls of this node are common on a busy machine, and are not recorded. */
#define PAUSE_MIN_MS 10000

/* Peers with the same event, reason and node. They are reported as one event. */
struct group {
    const char *event;  /* name of the event, or NULL if this entry is unused */
    const char *reason; /* why the peers went down, or NULL */
    uint64_t node;      /* the peers' home node, or the previous one if they have moved */
    bool check_failed;  /* the peers expired while their health checks were failing */
    bool failed;        /* the peers were deregistered because their programs had failed */
    bool is_routine;    /* clients registered or deregistered the peers */
    uint64_t first_ms, last_ms;
    uint64_t count;
    uint64_t saved_count; /* `count` when the group was last saved */
    uint64_t key;         /* key under which past_keep saves this group */
    size_t id_bytes;
    char id[PEER_ID_MAX_BYTES]; /* id of the latest peer */
};

struct timeline {
    struct group groups[GROUPS_MAX];
    uint64_t next_event; /* number of the next event to read from the ring buffer in why.h */
    uint64_t last_key;   /* key of the newest group */
    uint64_t save_ms;    /* earliest time to save open groups again (monotonic clock) */
    uint64_t minute;     /* of the monotonic clock */
    size_t begun_count;  /* groups that were begun in that minute */
};

void timeline_init(struct api *api)
{
    api->timeline = mem_alloc(sizeof *api->timeline);
}

/* --- Groups of peers --- */

static void group_put(const struct api *api, struct json_writer *json, const struct group *group)
{
    char time[TIME_TEXT_ISO_BYTES], room[NUMBER_HEX_SIZE];

    writer_object_open(json);
    writer_put_string(json, "time", time_text_iso(group->first_ms * 1000, time));
    writer_put_string(json, "until", time_text_iso(group->last_ms * 1000, time));
    writer_put_string(json, "event", group->event);
    if (group->reason != NULL)
        writer_put_string(json, "reason", group->reason);
    if (group->check_failed)
        writer_put_bool(json, "check_failed", true);
    if (group->failed)
        writer_put_bool(json, "failed", true);
    writer_put_text(json, "node",
                    group->node == OTHER_NODES ? span_of_text("other nodes")
                                               : view_node_name(&api->view, group->node, room));
    writer_put_number(json, "count", group->count);
    writer_put_text(json, "peer_id", span_of(group->id, group->id_bytes));
    writer_object_close(json);
}

static void group_save(struct api *api, struct group *group, bool is_finished)
{
    struct buffer text;
    struct json_writer json;

    buffer_init(&text, PAST_OBJECT_MAX_BYTES);
    writer_begin(&json, &text);
    group_put(api, &json, group);
    if (is_finished)
        past_keep(api, PAST_PEERS, group->key, buffer_span(&text));
    else
        past_keep_draft(api, PAST_PEERS, group->key, buffer_span(&text));
    buffer_free(&text);
    group->saved_count = group->count;
}

static void cause_end(struct api *api, struct group *group)
{
    if (group->event != NULL)
        group_save(api, group, true);
    group->event = NULL;
}

/* Ends the groups that are over, and saves those that have changed. */
static void groups_on_time(struct api *api)
{
    uint64_t now_ms = api->http.wall_us / 1000;
    bool may_save = api->http.now_ms >= api->timeline->save_ms;

    for (size_t i = 0; i < GROUPS_MAX; i++) {
        struct group *group = &api->timeline->groups[i];

        if (now_ms - group->last_ms > GROUP_QUIET_MS || now_ms - group->first_ms > GROUP_MAX_MS)
            cause_end(api, group);
        if (may_save && group->count != group->saved_count) {
            group_save(api, group, false);
            api->timeline->save_ms = api->http.now_ms + GROUP_SAVE_MS;
        }
    }
}

/* Returns the group with the same event, reason and node as `cause`, or begins a new group. */
static struct group *group_of(struct api *api, const struct group *cause)
{
    struct group *groups = api->timeline->groups, *oldest = &groups[0];

    for (size_t i = 0; i < GROUPS_MAX; i++) {
        struct group *group = &groups[i];

        if (group->event == cause->event && group->reason == cause->reason &&
            group->check_failed == cause->check_failed && group->failed == cause->failed &&
            group->node == cause->node)
            return group;
        if (group->event == NULL || (oldest->event != NULL && group->first_ms < oldest->first_ms))
            oldest = group;
    }
    if (api->timeline->minute != api->http.now_ms / 60000) {
        api->timeline->minute = api->http.now_ms / 60000;
        api->timeline->begun_count = 0;
    }
    if (api->timeline->begun_count >= PAST_EVENTS_MAX && cause->is_routine &&
        cause->node != OTHER_NODES) {
        struct group shared = *cause;

        shared.node = OTHER_NODES;
        return group_of(api, &shared);
    }
    api->timeline->begun_count++;
    cause_end(api, oldest);
    *oldest = *cause;
    oldest->first_ms = api->http.wall_us / 1000;
    /* Keys start at the current time, so that they differ from the keys of earlier runs. */
    if (api->timeline->last_key == 0)
        api->timeline->last_key = api->http.wall_us;
    oldest->key = ++api->timeline->last_key;
    return oldest;
}

static void group_add(struct api *api, const struct gossip_event *event, const struct group *cause)
{
    struct span id = statement_peer_id_of(blob_span(event->peer.record));
    struct group *group = group_of(api, cause);

    group->count++;
    group->last_ms = api->http.wall_us / 1000;
    group->id_bytes = id.len;
    memcpy(group->id, id.data, id.len);
}

/* Returns true for internal peers, with which nodes distribute cluster-wide commands. */
static bool is_internal(const struct record *record)
{
    return is_unlisted(record->peer.archetypes, record->peer.archetype_count);
}

/* Counts a peer that another node has taken over, or that has registered there. */
static void count_move(struct api *api, const struct gossip_event *event)
{
    const struct view_peer *peer =
        view_peer_find(&api->view, statement_peer_id_of(blob_span(event->peer.record)));
    const struct view_home *before = peer != NULL ? view_home_of(&api->view, peer) : NULL;

    if (before != NULL && before->tag != event->peer.home)
        group_add(api, event, &(struct group){.event = "peer.moved", .node = before->tag});
}

bool timeline_is_registration(const struct api *api, const struct record *record)
{
    uint64_t started_ms = view_wall_ms(&api->view, (int64_t)api->options.started_ms);

    return !api->view.status.partial && (record == NULL || record->registered_at_ms >= started_ms);
}

/* Ignores events until the first sync is done: peers that arrive during the sync are not new to the
 * cluster. */
void timeline_count(struct api *api, const struct gossip_event *event, const struct record *record)
{
    bool is_peer = event->kind == GOSSIP_EVENT_PEER_UP || event->kind == GOSSIP_EVENT_PEER_UPDATE ||
                   event->kind == GOSSIP_EVENT_PEER_DOWN;

    if (api->http.thread != HTTP_FIRST_THREAD || !api->view.status.synced ||
        (is_peer && (record == NULL || is_internal(record))))
        return;
    switch (event->kind) {
    case GOSSIP_EVENT_PEER_UP:
        if (timeline_is_registration(api, record))
            group_add(
                api, event,
                &(struct group){.event = "peer.up", .is_routine = true, .node = event->peer.home});
        break;
    case GOSSIP_EVENT_PEER_UPDATE: count_move(api, event); break;
    case GOSSIP_EVENT_PEER_DOWN:
        group_add(api, event,
                  &(struct group){.event = "peer.down",
                                  .reason = down_reason_of(event->peer.reason)->name,
                                  .is_routine = event->peer.reason == PEER_DOWN_DEREGISTERED,
                                  .check_failed = down_reason_is_failed_check(event->peer.reason,
                                                                              event->peer.record),
                                  .failed = event->peer.failure != NULL,
                                  .node = event->peer.home});
        break;
    case GOSSIP_EVENT_STATUS: groups_on_time(api); break;
    default: break;
    }
}

/* --- Nodes --- */

/* Saves the new events about nodes. If `may_wait` is set, stops before an event that may still turn
 * out to be false (why_is_tentative). */
static void nodes_save(struct api *api, bool may_wait)
{
    uint64_t *at = &api->timeline->next_event, end = api->why->count;
    struct json_writer json;
    struct buffer text;

    if (api->http.thread != HTTP_FIRST_THREAD)
        return;
    buffer_init(&text, PAST_OBJECT_MAX_BYTES);
    for (; *at < end; ++*at) {
        if (may_wait && why_is_tentative(api->why, *at) && end - *at < WHY_TENTATIVE_EVENTS)
            break;
        buffer_clear(&text);
        writer_begin(&json, &text);
        if (why_put_news(api->why, &api->view, *at, &json))
            past_keep(api, PAST_NODES, 0, buffer_span(&text));
    }
    buffer_free(&text);
}

void timeline_keep(struct api *api, const struct gossip_event *event)
{
    nodes_save(api, event->kind != GOSSIP_EVENT_STATUS);
}

/* Saves an event about a time at which this node could not record anything. */
static void own_event_keep(struct api *api, struct span time, const char *event, const char *words)
{
    char room[NUMBER_HEX_SIZE];
    struct json_writer json;
    struct buffer text;

    buffer_init(&text, PAST_OBJECT_MAX_BYTES);
    writer_begin(&json, &text);
    writer_object_open(&json);
    writer_put_text(&json, "time", time);
    writer_put_string(&json, "event", event);
    writer_put_string(&json, "text", words);
    writer_put_text(&json, "node", view_node_name(&api->view, api->view.own_tag, room));
    writer_object_close(&json);
    /* The key keeps a node that crashes again and again from repeating the event. */
    past_keep(api, PAST_NODES, fnv32_add(FNV32_START, buffer_span(&text)), buffer_span(&text));
    buffer_free(&text);
}

void timeline_keep_stop(struct api *api, struct span time)
{
    own_event_keep(api, time, "node.stopped",
                   "stopped at this time, or crashed within the next minute");
}

static struct span time_of(const struct api *api, uint64_t mono_ms, char room[TIME_TEXT_ISO_BYTES])
{
    return span_of_text(time_text_iso(view_wall_ms(&api->view, (int64_t)mono_ms) * 1000, room));
}

void timeline_keep_pause(struct api *api, uint64_t from_ms, uint64_t to_ms)
{
    char room[TIME_TEXT_ISO_BYTES];

    if (api->http.thread != HTTP_FIRST_THREAD || to_ms - from_ms < PAUSE_MIN_MS)
        return;
    own_event_keep(api, time_of(api, from_ms, room), "node.paused",
                   "did not run: its process or machine was suspended or overloaded");
    own_event_keep(api, time_of(api, to_ms, room), "node.resumed", "is running again");
}

void timeline_free(struct api *api)
{
    nodes_save(api, false);
    for (size_t i = 0; i < GROUPS_MAX; i++)
        cause_end(api, &api->timeline->groups[i]);
    mem_free(api->timeline);
}

/* --- GET /v1/events --- */

void api_v1_events(struct api *api, const struct api_call *call)
{
    struct json_writer json;

    nodes_save(api, false);
    api_json_begin(api, &json);
    writer_put_array(&json, "nodes");
    past_put(api, PAST_NODES, &json);
    writer_array_close(&json);
    writer_put_array(&json, "peers");
    past_put(api, PAST_PEERS, &json);
    for (size_t i = 0; i < GROUPS_MAX; i++)
        if (api->timeline->groups[i].event != NULL)
            group_put(api, &json, &api->timeline->groups[i]);
    writer_array_close(&json);
    api_json_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}
