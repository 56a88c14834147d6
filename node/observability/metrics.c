// SPDX-License-Identifier: Apache-2.0
/* metrics.c - GET /metrics: all counters in Prometheus' text format 0.0.4 */
#include "node/observability/metrics.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/http/http_query.h"
#include "node/http/tls.h"
#include "node/jobs/work.h"
#include "node/observability/routes.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/watch.h"
#include "node/system/counters.h"
#include "node/system/turns.h"
#include "version.h"

#define LINES_MAX_BYTES 512
#define SECONDS         "%" PRIu64 ".%06" PRIu64 /* prints microseconds as seconds */

/* Appends one or two lines to the response. Does not escape values, so any that users can choose
 * must go through info_text_put. */
__attribute__((format(printf, 2, 3))) static void metrics_put(struct buffer *out,
                                                              const char *format, ...)
{
    char lines[LINES_MAX_BYTES];
    va_list arguments;

    va_start(arguments, format);
    int len = vsnprintf(lines, sizeof lines, format, arguments);
    va_end(arguments);
    assert(len > 0 && (size_t)len < sizeof lines);
    buffer_add(out, lines, (size_t)len);
}

static void head_put(struct buffer *out, const char *name, const char *type, const char *help)
{
    metrics_put(out, "# HELP aurora_%s %s\n# TYPE aurora_%s %s\n", name, help, name, type);
}

static void gauge_put(struct buffer *out, const char *name, const char *help, uint64_t value)
{
    head_put(out, name, "gauge", help);
    metrics_put(out, "aurora_%s %" PRIu64 "\n", name, value);
}

static void counter_put(struct buffer *out, const char *name, const char *help, uint64_t value)
{
    head_put(out, name, "counter", help);
    metrics_put(out, "aurora_%s %" PRIu64 "\n", name, value);
}

/* --- The core --- */

static void put_drops(struct buffer *out, const struct gossip_stats *stats)
{
    head_put(out, "drops_total", "counter", "Packets, messages and statements dropped, by reason");
    for (size_t i = 1; i < DROP_REASONS; i++)
        metrics_put(out, "aurora_drops_total{reason=\"%s\"} %" PRIu64 "\n",
                    gossip_drop_name((enum gossip_drop)i), stats->drops[i]);
}

/* Each X(field, help) defines the metric aurora_<field>_total. */
#define GOSSIP_COUNTERS(X)                                                     \
    X(packets_in, "Datagrams received")                                        \
    X(bytes_in, "Bytes of datagrams received")                                 \
    X(packets_out, "Datagrams sent")                                           \
    X(bytes_out, "Bytes of datagrams sent")                                    \
    X(signatures_verified, "Signatures verified")                              \
    X(signatures_made, "Statements signed")                                    \
    X(probes_sent, "Direct probes sent")                                       \
    X(probes_answered, "Probes answered, directly or through others")          \
    X(probes_failed, "Probes without any answer")                              \
    X(indirect_probes_sent, "Requests to others to probe for us")              \
    X(nacks_in, "Answers of others that they could not reach it either")       \
    X(accusations_made, "Accusations that this node signed")                   \
    X(refutations_made, "Accusations of this node that it refuted")            \
    X(deaths_declared, "Members that this node counted dead")                  \
    X(spread_payloads_in, "Batches of records received")                       \
    X(spread_payloads_duplicate, "Batches of records that were known already") \
    X(spread_sent, "Batches handed on along the tree")                         \
    X(spread_resent, "Batches sent again for want of an acknowledgement")      \
    X(announced, "Batches announced")                                          \
    X(missing_pulled, "Announced batches that had to be pulled")               \
    X(compares, "Comparisons with another node")                               \
    X(pulls, "Pulls begun")                                                    \
    X(pull_bytes_in, "Bytes of statements pulled")                             \
    X(sweeps, "Logs swept after a pull from their beginning")                  \
    X(repairs, "Logs pulled anew because their root differed")                 \
    X(outbox_dropped, "Packets of bulk dropped from a full outbox")            \
    X(events_held, "Times that the queue of events was half full")             \
    X(forwards, "Heartbeats and deregistrations forwarded to their home")      \
    X(adoptions, "Peers adopted from a home that is gone")                     \
    X(letters_sent, "Messages between peers that entered at this node")        \
    X(letters_bytes, "Bytes of these")                                         \
    X(letters_delivered, "Of these, those that their receivers have")          \
    X(letters_absent, "Those whose receivers were not connected")              \
    X(letters_unknown, "Those to peers that nobody knows")                     \
    X(letters_lost, "Those given up, which may have arrived or not")           \
    X(letters_refused, "Those refused, mostly for want of room")               \
    X(letters_taken, "Messages handed to peers that are connected here")       \
    X(packets_relayed, "Packets forwarded between nodes that need a relay")    \
    X(parts_sent, "Parts of what nodes send each other in streams")            \
    X(published, "Messages to groups that entered at this node")               \
    X(published_here, "Messages from other nodes to groups with members here") \
    X(published_missed, "Those that did not come, though members were here")

static void put_core_counters(struct buffer *out, const struct gossip_stats *stats)
{
#define PUT_GOSSIP(field, help) counter_put(out, #field "_total", help, stats->field);
    GOSSIP_COUNTERS(PUT_GOSSIP)
#undef PUT_GOSSIP
    put_drops(out, stats);
}

/* --- State --- */

static void put_member_states(struct buffer *out, const struct view *view)
{
    uint64_t counts[MEMBER_FORGOTTEN] = {0};

    for (size_t i = 0; i < view->member_count; i++)
        counts[view->members[i]->state]++;
    head_put(out, "members", "gauge", "Members known, this node included, by state");
    for (size_t i = 0; i < MEMBER_FORGOTTEN; i++)
        metrics_put(out, "aurora_members{state=\"%s\"} %" PRIu64 "\n",
                    member_state_name((enum member_state)i), counts[i]);
}

static void put_logs(struct buffer *out, const struct view *view)
{
    uint64_t counts[LOG_EQUIVOCATING + 1] = {0};

    for (size_t i = 0; i < view->home_count; i++)
        if (view->homes[i]->has_log)
            counts[view->homes[i]->log_state]++;
    head_put(out, "logs", "gauge", "Logs held, one per home and epoch, by state");
    for (size_t i = 0; i <= LOG_EQUIVOCATING; i++)
        metrics_put(out, "aurora_logs{state=\"%s\"} %" PRIu64 "\n",
                    log_state_name((enum log_state)i), counts[i]);
}

static void put_state(struct buffer *out, const struct api *api)
{
    const struct gossip_status *status = &api->view.status;
    enum mixture_kind mixture = view_mixture(&api->view);
    uint64_t wall_ms = api->http.wall_us / 1000;

    gauge_put(out, "converged", "1: this node's view is whole, as far as it can know",
              status->converged);
    gauge_put(out, "synced", "1: the first sync is done", status->synced);
    gauge_put(out, "cut_off", "1: nothing is heard from any other node", status->cut_off);
    gauge_put(out, "leaving", "1: this node is leaving the cluster", status->leaving);
    gauge_put(out, "mixed", "1: the members run different releases", mixture != MIXTURE_NONE);
    gauge_put(out, "compatible", "1: each member reads all that the others write",
              mixture != MIXTURE_INCOMPATIBLE);
    gauge_put(out, "health", "Lifeguard's local health multiplier, 0 is well", status->health);
    gauge_put(out, "epoch", "This node's epoch", status->epoch);
    gauge_put(out, "members_alive", "Members that are alive, this node included",
              status->members_alive);
    gauge_put(out, "peers", "Peers visible here", view_peer_count(&api->view));
    gauge_put(out, "records", "Records held, hidden ones included", status->records_held);
    gauge_put(out, "outbox_packets", "Packets waiting to be sent", status->outbox_packets);
    gauge_put(out, "stream_bytes", "Bytes of messages on their way between nodes, held here",
              status->stream_bytes);
    gauge_put(out, "letters_waiting", "Messages between peers that are on their way here",
              status->letters);
    gauge_put(out, "start_time_seconds", "When this node started, seconds since 1970",
              view_wall_ms(&api->view, (int64_t)api->options.started_ms) / 1000);
    /* Lets Prometheus detect clock skew. */
    head_put(out, "time_seconds", "gauge", "This node's clock, seconds since 1970");
    metrics_put(out, "aurora_time_seconds %" PRIu64 ".%03" PRIu64 "\n", wall_ms / 1000,
                wall_ms % 1000);
    put_member_states(out, &api->view);
    put_logs(out, &api->view);
}

/* Escapes a label value, since names may contain quotes and backslashes. */
static void info_text_put(struct buffer *out, const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\')
            buffer_add(out, "\\", 1);
        buffer_add(out, text, 1);
    }
}

static void info_put(struct buffer *out, const struct api *api)
{
    head_put(out, "info", "gauge", "Who this node is");
    buffer_add_text(out, "aurora_info{version=\"" AURORA_VERSION "\",name=\"");
    info_text_put(out, api->options.name);
    buffer_add_text(out, "\",cluster=\"");
    info_text_put(out, api->options.cluster);
    buffer_add_text(out, "\",zone=\"");
    info_text_put(out, api->options.zone);
    buffer_add_text(out, "\"} 1\n");
}

/* --- The daemon and HTTP --- */

static void put_daemon(struct buffer *out)
{
#define PUT_COUNTER(name, help) counter_put(out, #name "_total", help, counter_read(name));
    COUNTERS(PUT_COUNTER)
#undef PUT_COUNTER
}

/* Writes the number of connections per thread. The first thread has the most, because it also
 * serves all WebSockets and event streams. */
static void put_threads(struct buffer *out, struct http_team *team)
{
    head_put(out, "http_thread_connections", "gauge", "Connections open now, by thread");
    for (size_t i = 0; i < http_team_size(team); i++)
        metrics_put(out, "aurora_http_thread_connections{thread=\"%zu\"} %" PRIu64 "\n", i,
                    stat_read(&http_team_stats(team, i)->connections));
}

/* Writes both the start and the end of the certificate's validity, so that an alert can distinguish
 * an overdue renewal from a certificate that is only valid for a day. */
static void put_certificate_times(struct buffer *out, const struct tls_certificate *certificate)
{
    gauge_put(out, "http_certificate_begin_seconds",
              "Since when the node's certificate is valid, seconds since 1970",
              tls_certificate_begins_s(certificate));
    gauge_put(out, "http_certificate_end_seconds",
              "When the node's certificate ends, seconds since 1970",
              tls_certificate_ends_s(certificate));
}

void api_publish(struct api *api)
{
    work_publish(api);
    watch_publish(api);
    api_stat_now(api, waiting, api->waiting.by_number.count);
    api_stat_now(api, connects, api->connect_count);
    api_stat_now(api, bodies_bytes, api->http.bodies.bytes);
    api_stat_now(api, unread_bytes, api->http.unread.bytes);
    api_stat_now(api, fragments_bytes, api->view.fragments.bytes);
}

static void put_job_ends(struct buffer *out, const struct http_stats *sum)
{
    head_put(out, "jobs_total", "counter", "Jobs that entered at this node and ended, by outcome");
#define PUT_JOB_END(end, outcome)                                                 \
    metrics_put(out, "aurora_jobs_total{outcome=\"" #outcome "\"} %" PRIu64 "\n", \
                stat_read(api_stat(sum, jobs_##outcome)));
    API_JOB_ENDS(PUT_JOB_END)
#undef PUT_JOB_END
}

static void put_http(struct buffer *out, struct api *api)
{
    struct http_stats sum;

    api_publish(api);
    http_team_sum(api->http.team, &sum);
#define PUT_COUNTED(name, help) \
    counter_put(out, "http_" #name "_total", help, stat_read(&sum.name));
#define PUT_OTHER(name, help) \
    counter_put(out, "http_" #name "_total", help, stat_read(api_stat(&sum, name)));
#define PUT_GAUGE(name, metric, help) \
    gauge_put(out, #metric, help, stat_read(api_stat(&sum, name)));
    HTTP_COUNTERS(PUT_COUNTED)
    API_COUNTERS(PUT_OTHER)
    gauge_put(out, "http_connections", "Connections open now", stat_read(&sum.connections));
    API_GAUGES(PUT_GAUGE)
    put_job_ends(out, &sum);
    gauge_put(out, "http_message_bytes", "Bytes of large messages that are being received",
              atomic_load(http_team_message_bytes(api->http.team)));
    if (http_team_certificate(api->http.team) != NULL)
        put_certificate_times(out, http_team_certificate(api->http.team));
#undef PUT_COUNTED
#undef PUT_OTHER
#undef PUT_GAUGE
    put_threads(out, api->http.team);
    head_put(out, "http_responses_total", "counter", "Answers, by status");
    for (unsigned i = 0; i < HTTP_STATUS_END - HTTP_STATUS_FIRST; i++) {
        uint64_t count = stat_read(&sum.by_status[i]);

        if (count > 0)
            metrics_put(out, "aurora_http_responses_total{status=\"%u\"} %" PRIu64 "\n",
                        i + HTTP_STATUS_FIRST, count);
    }
}

/* Writes a histogram. `loop` is the value of its "loop" label, or NULL for no label. */
static void histogram_put(struct buffer *out, const char *name, const char *loop, struct turns *of)
{
    static const char *const bounds[] = {
#define BOUND_TEXT(us, seconds) seconds,
        TURNS_BUCKETS(BOUND_TEXT)
#undef BOUND_TEXT
            "+Inf"};
    char label[32] = "", labels[32] = "";
    uint64_t count = 0, sum_us = stat_read(&of->sum_us);

    if (loop != NULL) {
        snprintf(label, sizeof label, "loop=\"%s\",", loop);
        snprintf(labels, sizeof labels, "{loop=\"%s\"}", loop);
    }
    for (size_t i = 0; i < TURNS_BUCKET_COUNT; i++) {
        count += stat_read(&of->buckets[i]);
        metrics_put(out, "aurora_%s_bucket{%sle=\"%s\"} %" PRIu64 "\n", name, label, bounds[i],
                    count);
    }
    metrics_put(out, "aurora_%s_sum%s " SECONDS "\n", name, labels, sum_us / 1000000,
                sum_us % 1000000);
    metrics_put(out, "aurora_%s_count%s %" PRIu64 "\n", name, labels, count);
}

/* Writes histograms of the durations of event loop iterations and HTTP requests. A long iteration
 * delays everything else on the same thread. */
static void put_turns(struct buffer *out, bool has_deprecated)
{
    static const char *const loops[] = {[TURNS_GOSSIP] = "gossip", [TURNS_HTTP] = "http"};
    uint64_t most_us[TURNS_LOOPS];

    head_put(out, "loop_turn_seconds", "histogram",
             "How long an event loop took from one wait to the next");
    for (size_t i = 0; i < TURNS_LOOPS; i++) {
        histogram_put(out, "loop_turn_seconds", loops[i], &turns_by_loop[i]);
        most_us[i] = stat_read(&turns_by_loop[i].most_us);
    }
    if (has_deprecated)
        head_put(out, "loop_turn_most_microseconds", "gauge",
                 "Deprecated: read aurora_loop_turn_most_seconds");
    for (size_t i = 0; has_deprecated && i < TURNS_LOOPS; i++)
        metrics_put(out, "aurora_loop_turn_most_microseconds{loop=\"%s\"} %" PRIu64 "\n", loops[i],
                    most_us[i]);
    head_put(out, "loop_turn_most_seconds", "gauge", "The longest of them since the start");
    for (size_t i = 0; i < TURNS_LOOPS; i++)
        metrics_put(out, "aurora_loop_turn_most_seconds{loop=\"%s\"} " SECONDS "\n", loops[i],
                    most_us[i] / 1000000, most_us[i] % 1000000);
    head_put(out, "http_request_seconds", "histogram",
             "Of one request in 16: from its last byte to its answer");
    histogram_put(out, "http_request_seconds", NULL, &request_times);
}

/* Returns false for "?deprecated=no", which omits metrics kept only for the dashboards of earlier
 * releases. */
static bool wants_deprecated(struct span query, char *room)
{
    struct http_query reader;
    struct http_parameter parameter;

    http_query_begin(&reader, query, room);
    while (http_query_next(&reader, &parameter) == QUERY_PARAMETER) {
        if (span_equal(parameter.name, span_of_text("deprecated")))
            return !span_equal(parameter.value, span_of_text("no"));
    }
    return true;
}

void api_metrics(struct api *api, const struct api_call *call)
{
    struct api_answer answer = {
        .status = 200,
        .type = "text/plain; version=0.0.4; charset=utf-8",
    };

    buffer_clear(&api->scratch);
    info_put(&api->scratch, api);
    put_state(&api->scratch, api);
    put_core_counters(&api->scratch, &api->view.status.stats);
    put_daemon(&api->scratch);
    put_http(&api->scratch, api);
    put_turns(&api->scratch, wants_deprecated(call->request->query, api->query.text));
    api_answer_scratch(api, call->exchange, answer);
}
