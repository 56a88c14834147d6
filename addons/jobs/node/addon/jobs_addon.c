// SPDX-License-Identifier: Apache-2.0
/* jobs_addon.c - the routes, metrics and hooks of jobs and the proxy */
#include "addons/jobs/node/addon/connect_jobs.h"
#include "addons/jobs/node/channels/channels.h"
#include "addons/jobs/node/job_peers.h"
#include "addons/jobs/node/metrics.h"
#include "addons/jobs/node/model_match.h"
#include "addons/jobs/node/proxy/a2a.h"
#include "addons/jobs/node/proxy/routes.h"
#include "addons/jobs/node/routes.h"
#include "addons/jobs/scheduler/note.h"
#include "node/http/http_query.h"

extern const struct addon jobs_addon;

static_assert(MODEL_NAME_MAX_BYTES == ROUTE_ID_MAX_BYTES, "/at/ takes a model's name");

static const struct http_body_reader *jobs_addon_body_reader(const struct api *api,
                                                             const struct http_request *request,
                                                             struct span id)
{
    char text[3 * PEER_ID_MAX_BYTES];
    size_t len;

    if (id.len > sizeof text || !percent_decode(id, false, text, &len))
        return NULL;
    return a2a_body_reader(api, request, span_of(text, len));
}

static const struct route routes[] = {
    ROUTE(CAN_POST | TAKES_PAYLOAD | NEEDS_SEND_SOME, "/v1/ask", api_v1_ask,
          .listed_before = "/v1/archetypes"),
    ROUTE(CAN_POST | TAKES_PAYLOAD | NEEDS_SEND_SOME, "/v1/peers/{id}/ask", api_v1_ask_peer),
    ROUTE(CAN_GET | ON_FIRST | READS_QUERY | OPEN_ON_HOST | NEEDS_ADMIN, "/v1/jobs", api_v1_jobs,
          .listed_before = "/v1/why/{peer or node}"),
    ROUTE(CAN_GET | TAKES_REQUESTS | HAS_LONG_ID | NEEDS_SEND_SOME, "/at/{archetype}/{path}",
          api_at, .listed_before = "/v1"),
    ROUTE(CAN_GET | TAKES_REQUESTS | NEEDS_SEND_SOME, "/to/{id}/{path}", api_to,
          .body_reader = jobs_addon_body_reader),
    {0},
};

#define JOB_END_METRIC(end, outcome)        \
    {METRIC_##end, "jobs_total", "counter", \
     "Finished jobs that were submitted to this node, by outcome", "{outcome=\"" #outcome "\"}"},
static const struct addon_metric metrics[] = {
    {METRIC_CHANNELS, "channels", "gauge", "Open TCP connections to and from other nodes", ""},
    {METRIC_JOBS_OPEN, "jobs_open", "gauge", "Unfinished jobs that were submitted to this node",
     ""},
    {METRIC_JOBS_WAITING, "jobs_waiting", "gauge",
     "Jobs waiting for a worker connected to this node", ""},
    {METRIC_JOBS_RUNNING, "jobs_running", "gauge", "Jobs running on workers connected to this node",
     ""},
    JOB_ENDS_COUNTED(JOB_END_METRIC){0},
};

static void jobs_addon_init(struct api *api)
{
    api->view.category_of = job_peer_category;
    work_init(api);
    upstreams_init(api);
    channels_init(api);
}

static void jobs_addon_begin(struct api *api, struct loop *loop)
{
    if (addon_is_off(api, &jobs_addon))
        return;
    upstreams_begin(api, loop);
    channels_begin(api, loop, api->options.channel_listeners, api->options.channel_listener_count,
                   work_hear);
}

static void jobs_addon_free(struct api *api)
{
    upstreams_free(api);
    channels_free(api);
    work_free(api);
}

static void jobs_addon_after_event(struct api *api, const struct gossip_event *event)
{
    if (event->kind == GOSSIP_EVENT_STATUS)
        workers_check_health(api);
}

static bool jobs_addon_on_reply(struct api *api, const struct gossip_reply *reply)
{
    return send_queue_on_reply(api, reply->request);
}

static void jobs_addon_on_control_message(struct api *api, uint64_t node, uint8_t kind,
                                          struct span text)
{
    if (kind == NOTE_CHANNEL)
        channels_on_note(api, node, text);
    else if (kind < NOTE_JOB_KINDS || (kind >= NOTE_POLL && kind <= NOTE_SERVED))
        work_hear(api, node, text);
}

static void jobs_addon_on_node_lost(struct api *api, uint64_t node, bool is_gone)
{
    (is_gone ? channels_lose_node : channels_renew)(api, node);
    work_lose_node(api, node);
}

static uint64_t jobs_addon_turn(struct api *api)
{
    upstreams_turn(api);
    bool is_more = channels_turn(api);
    uint64_t wait_ms = work_turn(api);
    channels_flush(api);
    return is_more ? 0 : wait_ms;
}

/* Runs again at once if a client has read all parts of a job's answer that were sent so far. The
 * worker is paused until then, and should be resumed without delay. */
static uint64_t jobs_addon_flush(struct api *api)
{
    return job_requests_are_read(api) || upstreams_are_due(api) || send_queue_is_due(api)
               ? 0
               : UINT64_MAX;
}

const struct addon jobs_addon = {
    .name = "jobs",
    .flag = JOBS_FLAG,
    .refuses_when_off = true, /* it has no workers then */
    .routes = routes,
    .metrics = metrics,
    .connect = &connect_jobs_hooks,
    .accepts_channels = true,
    .init = jobs_addon_init,
    .begin = jobs_addon_begin,
    .free = jobs_addon_free,
    .on_view_change = model_servers_on_event,
    .after_event = jobs_addon_after_event,
    .on_reply = jobs_addon_on_reply,
    .on_control_message = jobs_addon_on_control_message,
    .on_node_lost = jobs_addon_on_node_lost,
    .turn = jobs_addon_turn,
    .flush = jobs_addon_flush,
    .publish = work_publish,
    .put_usage = work_put_runs,
    .stop = work_stop,
    .expire_all = work_expire_all,
};
