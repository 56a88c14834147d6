// SPDX-License-Identifier: Apache-2.0
/* metrics.c - GET /metrics: all counters in Prometheus' text format 0.0.4 */
#include "node/observability/metrics.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/cluster/known_services.h"
#include "node/connect/call_reports.h"
#include "node/connect/connect.h"
#include "node/http/http_query.h"
#include "node/http/tls.h"
#include "node/observability/node_problems.h"
#include "node/observability/routes.h"
#include "node/registry/access/token_expiry.h"
#include "node/registry/api/addon.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/service_rows.h"
#include "node/registry/lists/watch.h"
#include "node/system/counters.h"
#include "node/system/turns.h"
#include "version.h"

#define LINES_MAX_BYTES 512
#define SECONDS         "%" PRIu64 ".%06" PRIu64 /* prints microseconds as seconds */

/* Appends one or two lines to the response. Does not escape values, so any that users can choose
 * must go through label_value_put. */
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
    head_put(out, "drops_total", "counter",
             "Gossip packets, messages and signed records dropped, by reason");
    for (size_t i = 1; i < DROP_REASONS; i++)
        metrics_put(out, "aurora_drops_total{reason=\"%s\"} %" PRIu64 "\n",
                    gossip_drop_name((enum gossip_drop)i), stats->drops[i]);
}

/* Each X(field, help) defines the metric aurora_<field>_total. */
#define GOSSIP_COUNTERS(X)                                                                     \
    X(packets_in, "Gossip packets received")                                                   \
    X(bytes_in, "Bytes of gossip packets received")                                            \
    X(packets_out, "Gossip packets sent")                                                      \
    X(bytes_out, "Bytes of gossip packets sent")                                               \
    X(signatures_verified, "Signatures verified")                                              \
    X(signatures_made, "Signatures created")                                                   \
    X(probes_sent, "Direct probes sent")                                                       \
    X(probes_answered, "Probes acknowledged, directly or indirectly")                          \
    X(probes_failed, "Probes that were not acknowledged")                                      \
    X(indirect_probes_sent, "Indirect probe requests sent to other members")                   \
    X(nacks_in, "Replies from members whose indirect probe also failed")                       \
    X(accusations_made, "Suspicions that this node raised about other members")                \
    X(refutations_made, "Suspicions about this node that it refuted")                          \
    X(deaths_declared, "Members that this node declared dead")                                 \
    X(spread_payloads_in, "Batches of records received")                                       \
    X(spread_payloads_duplicate, "Duplicate batches of records received")                      \
    X(spread_sent, "Batches forwarded along the broadcast tree")                               \
    X(spread_resent, "Batches resent because they were not acknowledged")                      \
    X(announced, "Batches of records announced to other members")                              \
    X(missing_pulled, "Announced batches that had to be fetched")                              \
    X(compares, "Anti-entropy comparisons with other nodes")                                   \
    X(pulls, "Pulls of missing records started")                                               \
    X(pull_bytes_in, "Bytes of records pulled from other nodes")                               \
    X(sweeps, "Logs cleared of stale records after a full pull")                               \
    X(repairs, "Logs fetched again because their root hash did not match")                     \
    X(outbox_dropped, "Bulk packets dropped because the send queue was full")                  \
    X(events_held, "Number of times the event queue became half full")                         \
    X(forwards, "Heartbeats and deregistrations forwarded to a home node")                     \
    X(adoptions, "Peers adopted from a home node that died or left")                           \
    X(letters_sent, "Direct messages that peers sent through this node")                       \
    X(letters_bytes, "Bytes of direct messages sent through this node")                        \
    X(letters_delivered, "Direct messages delivered to their recipients")                      \
    X(letters_absent, "Direct messages not delivered because the recipient was not connected") \
    X(letters_unknown, "Direct messages addressed to an unknown peer")                         \
    X(letters_lost, "Direct messages abandoned without confirmation of delivery")              \
    X(letters_refused, "Direct messages rejected, usually because a queue was full")           \
    X(letters_taken, "Direct messages delivered to peers connected to this node")              \
    X(packets_relayed, "Packets forwarded between nodes that need a relay")                    \
    X(parts_sent, "Stream segments sent to other nodes")                                       \
    X(published, "Group messages published through this node")                                 \
    X(published_here, "Group messages received from other nodes for local subscribers")        \
    X(published_missed, "Group messages from other nodes that local subscribers missed")

static void put_core_counters(struct buffer *out, const struct gossip_stats *stats)
{
#define PUT_GOSSIP(field, help) counter_put(out, #field "_total", help, stats->field);
    GOSSIP_COUNTERS(PUT_GOSSIP)
#undef PUT_GOSSIP
    put_drops(out, stats);
}

/* --- State --- */

static void put_state_counts(struct buffer *out, const char *name,
                             const uint64_t counts[MEMBER_FORGOTTEN])
{
    for (size_t i = 0; i < MEMBER_FORGOTTEN; i++)
        metrics_put(out, "aurora_%s{state=\"%s\"} %" PRIu64 "\n", name,
                    member_state_name((enum member_state)i), counts[i]);
}

static void put_member_states(struct buffer *out, const struct view *view)
{
    uint64_t all[MEMBER_FORGOTTEN] = {0}, permanent[MEMBER_FORGOTTEN] = {0};

    for (size_t i = 0; i < view->member_count; i++) {
        all[view->members[i]->state]++;
        permanent[view->members[i]->state] += !view->members[i]->alive.is_ephemeral;
    }
    head_put(out, "members", "gauge", "Known members including this node, by state");
    put_state_counts(out, "members", all);
    head_put(out, "permanent_members", "gauge", "Known members that are not ephemeral, by state");
    put_state_counts(out, "permanent_members", permanent);
}

static void put_logs(struct buffer *out, const struct view *view)
{
    uint64_t counts[LOG_EQUIVOCATING + 1] = {0};

    for (size_t i = 0; i < view->home_count; i++)
        if (view->homes[i]->has_log)
            counts[view->homes[i]->log_state]++;
    head_put(out, "logs", "gauge", "Replicated logs (one per home node and epoch), by state");
    for (size_t i = 0; i <= LOG_EQUIVOCATING; i++)
        metrics_put(out, "aurora_logs{state=\"%s\"} %" PRIu64 "\n",
                    log_state_name((enum log_state)i), counts[i]);
}

static void put_state(struct buffer *out, const struct api *api)
{
    const struct gossip_status *status = &api->view.status;
    enum mixture_kind mixture = view_mixture(&api->view);
    uint64_t wall_ms = api->http.wall_us / 1000;

    gauge_put(out, "converged", "1 if this node's registry is up to date, as far as it can tell",
              api_has_all_peers(api));
    gauge_put(out, "synced", "1 if this node has completed its initial sync", status->synced);
    gauge_put(out, "cut_off", "1 if this node receives no packets from any other node",
              status->cut_off);
    gauge_put(out, "leaving", "1 if this node is leaving the cluster", status->leaving);
    gauge_put(out, "mixed", "1 if the members run different releases", mixture != MIXTURE_NONE);
    gauge_put(out, "compatible", "1 if the releases of all members are compatible",
              mixture != MIXTURE_INCOMPATIBLE);
    gauge_put(out, "guarantees_suspended",
              "1 if a running node is too old to be a member, so that its peers are missing",
              view_outdated_member(&api->view) != NULL);
    gauge_put(out, "health", "Lifeguard local health multiplier; 0 is healthy", status->health);
    gauge_put(out, "epoch", "This node's epoch, which increases at every start", status->epoch);
    gauge_put(out, "members_alive", "Live members, including this node", status->members_alive);
    gauge_put(out, "peers", "Peers visible on this node", view_peer_count(&api->view));
    gauge_put(out, "records", "Peer records stored, including hidden ones", status->records_held);
    gauge_put(out, "deletions", "Deregistrations and expiries that this node remembers",
              status->deletions_held);
    gauge_put(out, "large_metadata_bytes",
              "Size of the cluster's registrations with large metadata", status->large_bytes);
    gauge_put(out, "large_metadata_limit_bytes", "Quota for the registrations with large metadata",
              LARGE_RECORDS_MAX_BYTES);
    gauge_put(out, "outbox_packets", "Packets waiting to be sent", status->outbox_packets);
    gauge_put(out, "stream_bytes", "Bytes buffered for messages in transit between nodes",
              status->stream_bytes);
    gauge_put(out, "letters_waiting", "Direct messages currently in transit on this node",
              status->letters);
    gauge_put(out, "start_time_seconds", "Start time of this node, in seconds since the Unix epoch",
              view_wall_ms(&api->view, (int64_t)api->options.started_ms) / 1000);
    /* Lets Prometheus detect clock skew. */
    head_put(out, "time_seconds", "gauge",
             "Current time on this node, in seconds since the Unix epoch");
    metrics_put(out, "aurora_time_seconds %" PRIu64 ".%03" PRIu64 "\n", wall_ms / 1000,
                wall_ms % 1000);
    put_member_states(out, &api->view);
    put_logs(out, &api->view);
}

/* Escapes a label value, since names may contain quotes and backslashes. */
static void label_value_put(struct buffer *out, struct span value)
{
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] == '"' || value.data[i] == '\\')
            buffer_add(out, "\\", 1);
        buffer_add(out, &value.data[i], 1);
    }
}

static void info_put(struct buffer *out, const struct api *api)
{
    head_put(out, "info", "gauge", "Version, name, cluster and zone of this node");
    buffer_add_text(out, "aurora_info{version=\"" AURORA_VERSION "\",name=\"");
    label_value_put(out, span_of_text(api->options.name));
    buffer_add_text(out, "\",cluster=\"");
    label_value_put(out, span_of_text(api->options.cluster));
    buffer_add_text(out, "\",zone=\"");
    label_value_put(out, span_of_text(api->options.zone));
    buffer_add_text(out, "\"} 1\n");
}

static void service_value_put(struct buffer *out, const char *metric, const struct service_row *row,
                              uint64_t value)
{
    metrics_put(out, "aurora_service_%s{archetype=\"", metric);
    label_value_put(out, row->name);
    metrics_put(out, "\"} %" PRIu64 "\n", value);
}

static void put_services(struct buffer *out, const struct view *view)
{
    struct service_row rows[SERVICE_METRICS_MAX];
    size_t count = service_health_list(view, rows, SERVICE_METRICS_MAX);

    head_put(out, "service_peers", "gauge", "Peers, by archetype and health");
    for (size_t i = 0; i < count; i++) {
        for (enum peer_class each = 0; each < PEER_CLASSES; each++) {
            buffer_add_text(out, "aurora_service_peers{archetype=\"");
            label_value_put(out, rows[i].name);
            metrics_put(out, "\",health=\"%s\"} %" PRIu32 "\n", service_health_class_name(each),
                        rows[i].counts[each]);
        }
    }
    head_put(out, "service_down", "gauge",
             "1 if failures have left the archetype without a healthy peer");
    for (size_t i = 0; i < count; i++)
        service_value_put(out, "down", &rows[i], rows[i].status == SERVICE_DOWN);
    head_put(out, "service_lost_peers", "gauge",
             "Peers that ended without a planned stop, and have not been replaced");
    for (size_t i = 0; i < count; i++)
        service_value_put(out, "lost_peers", &rows[i],
                          rows[i].losses != NULL ? rows[i].losses->count : 0);
    head_put(out, "service_losses_total", "counter",
             "Listed peers that ended without a planned stop, by their first archetype");
    for (size_t i = 0; i < count; i++)
        service_value_put(out, "losses_total", &rows[i],
                          service_health_loss_total(view, rows[i].name));
    gauge_put(out, "services_omitted",
              "Archetypes that have no series because of the limit on series",
              service_health_total(view) - count);
}

/* Every known service has a series, because an omitted one could not alert. */
static void put_missing(struct buffer *out, const struct api *api)
{
    struct known_table known = known_services_copy(api->options.services, false);

    head_put(out, "service_missing_peers", "gauge",
             "Expected instances of a known service, minus those that it has");
    for (size_t i = 0; i < known.count; i++) {
        const struct service_row row = {.name = span_of_text(known.entries[i].name)};

        service_value_put(out, "missing_peers", &row,
                          service_rows_missing(&api->view, row.name, known.entries[i].expected));
    }
    /* Most services expect one instance, so leaving those out saves a series for each. */
    head_put(out, "service_expected_peers", "gauge",
             "Expected instances of a known service, if more than one");
    for (size_t i = 0; i < known.count; i++) {
        const struct service_row row = {.name = span_of_text(known.entries[i].name)};

        if (known.entries[i].expected > 1)
            service_value_put(out, "expected_peers", &row, known.entries[i].expected);
    }
    known_table_free(&known);
}

/* --- The daemon and HTTP --- */

static void put_daemon(struct buffer *out)
{
#define PUT_COUNTER(name, help) counter_put(out, #name "_total", help, counter_read(name));
    COUNTERS(PUT_COUNTER)
#undef PUT_COUNTER
#define PUT_PROBLEMS(name, status, help) gauge_put(out, #name, help, node_problems_count(status));
    PROBLEM_GAUGES(PUT_PROBLEMS)
#undef PUT_PROBLEMS
}

/* Writes the number of connections per thread. The first thread has the most, because it also
 * serves all WebSockets and event streams. */
static void put_threads(struct buffer *out, struct http_team *team)
{
    head_put(out, "http_thread_connections", "gauge", "Open HTTP connections, by thread");
    for (size_t i = 0; i < http_team_size(team); i++)
        metrics_put(out, "aurora_http_thread_connections{thread=\"%zu\"} %" PRIu64 "\n", i,
                    stat_read(&http_team_stats(team, i)->connections));
}

/* Writes both the start and the end of the certificate's validity, so that an alert can distinguish
 * an overdue renewal from a certificate that is only valid for a day. */
static void put_certificate_times(struct buffer *out, const struct tls_certificate *certificate)
{
    gauge_put(out, "http_certificate_begin_seconds",
              "Start of the TLS certificate's validity, in seconds since the Unix epoch",
              tls_certificate_begins_s(certificate));
    gauge_put(out, "http_certificate_end_seconds",
              "Expiry time of the TLS certificate, in seconds since the Unix epoch",
              tls_certificate_ends_s(certificate));
}

void api_publish(struct api *api)
{
    ADDONS_CALL(api, publish, api);
    watch_publish(api);
    api_stat_now(api, waiting, api->waiting.by_number.count);
    api_stat_now(api, connects, api->connect_count);
    api_stat_now(api, pages, connects_page_count(api));
    api_stat_now(api, streams, api->http.stream_count);
    api_stat_now(api, bodies_bytes, api->http.bodies.bytes);
    api_stat_now(api, unread_bytes, api->http.unread.bytes);
    api_stat_now(api, fragments_bytes, api->view.fragments.bytes);
}

static void put_addons(struct buffer *out, const struct api *api, const struct http_stats *sum)
{
    const struct addon_metric *series[ADDON_METRICS_MAX] = {0};
    const char *name = "";

    ADDON_FOREACH(at, api->options.addon_table)
        for (const struct addon_metric *one = (*at)->metrics; one != NULL && one->name != NULL;
             one++) {
            assert(one->position < ADDON_METRICS_MAX && series[one->position] == NULL);
            series[one->position] = one;
        }
    for (size_t i = 0; i < ADDON_METRICS_MAX; i++) {
        if (series[i] == NULL)
            continue;
        if (strcmp(name, series[i]->name) != 0)
            head_put(out, series[i]->name, series[i]->type, series[i]->help);
        name = series[i]->name;
        metrics_put(out, "aurora_%s%s %" PRIu64 "\n", name, series[i]->labels,
                    stat_read(&sum->others[API_STATS + i]));
    }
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
    gauge_put(out, "http_connections", "Open HTTP connections", stat_read(&sum.connections));
    API_GAUGES(PUT_GAUGE)
    gauge_put(out, "http_streams_limit",
              "Open WebSockets and event streams at which the node refuses further ones",
              STREAM_SHARE(api->options.connections_max));
    put_addons(out, api, &sum);
    gauge_put(out, "http_message_bytes", "Bytes of large messages that are being received",
              atomic_load(http_team_message_bytes(api->http.team)));
    gauge_put(out, "token_end_seconds",
              "Earliest expiry of the access tokens in use that expire soon, in seconds since the "
              "Unix epoch, or 0",
              token_expiry_next_s(api_now_s(api)));
    if (http_team_certificate(api->http.team) != NULL)
        put_certificate_times(out, http_team_certificate(api->http.team));
#undef PUT_COUNTED
#undef PUT_OTHER
#undef PUT_GAUGE
    put_threads(out, api->http.team);
    head_put(out, "http_responses_total", "counter", "HTTP responses, by status code");
    for (unsigned i = 0; i < HTTP_STATUS_END - HTTP_STATUS_FIRST; i++) {
        uint64_t count = stat_read(&sum.by_status[i]);

        if (count > 0)
            metrics_put(out, "aurora_http_responses_total{status=\"%u\"} %" PRIu64 "\n",
                        i + HTTP_STATUS_FIRST, count);
    }
}

/* Writes every series from the start, because Prometheus misses a new series' first increase. */
static void put_calls(struct buffer *out)
{
    struct call_totals totals = call_reports_totals();
    uint64_t count = 0;

    head_put(out, "calls_total", "counter", "WebRTC calls that callers have reported, by outcome");
    for (size_t i = 0; i < CALL_OUTCOMES; i++)
        metrics_put(out, "aurora_calls_total{outcome=\"%s\"} %" PRIu64 "\n", call_outcome_names[i],
                    totals.counts.outcomes[i]);
    head_put(out, "call_failures_total", "counter", "Reported calls that failed, by reason");
    for (size_t i = 0; i < CALL_REASONS; i++)
        metrics_put(out, "aurora_call_failures_total{reason=\"%s\"} %" PRIu64 "\n",
                    call_reason_names[i], totals.counts.reasons[i]);
    head_put(out, "call_connect_seconds", "histogram", "Time that reported calls took to connect");
    for (size_t i = 0; i < CALL_BUCKETS; i++) {
        count += totals.counts.buckets[i];
        metrics_put(out, "aurora_call_connect_seconds_bucket{le=\"%s\"} %" PRIu64 "\n",
                    call_buckets[i].seconds, count);
    }
    metrics_put(out, "aurora_call_connect_seconds_sum %" PRIu64 ".%03" PRIu64 "\n",
                totals.connect_ms / 1000, totals.connect_ms % 1000);
    metrics_put(out, "aurora_call_connect_seconds_count %" PRIu64 "\n", count);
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
static void put_turns(struct buffer *out)
{
    static const char *const loops[] = {[TURNS_GOSSIP] = "gossip", [TURNS_HTTP] = "http"};
    uint64_t most_us[TURNS_LOOPS];

    head_put(out, "loop_turn_seconds", "histogram", "Duration of event loop iterations, by loop");
    for (size_t i = 0; i < TURNS_LOOPS; i++) {
        histogram_put(out, "loop_turn_seconds", loops[i], &turns_by_loop[i]);
        most_us[i] = stat_read(&turns_by_loop[i].most_us);
    }
    head_put(out, "loop_turn_most_seconds", "gauge",
             "Longest event loop iteration since the node started, by loop");
    for (size_t i = 0; i < TURNS_LOOPS; i++)
        metrics_put(out, "aurora_loop_turn_most_seconds{loop=\"%s\"} " SECONDS "\n", loops[i],
                    most_us[i] / 1000000, most_us[i] % 1000000);
    head_put(out, "http_request_seconds", "histogram",
             "Time from the end of a request to its response, sampled for 1 request in 16");
    histogram_put(out, "http_request_seconds", NULL, &request_times);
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
    put_services(&api->scratch, &api->view);
    put_missing(&api->scratch, api);
    put_core_counters(&api->scratch, &api->view.status.stats);
    put_daemon(&api->scratch);
    put_http(&api->scratch, api);
    put_calls(&api->scratch);
    put_turns(&api->scratch);
    api_answer_scratch(api, call->exchange, answer);
}
