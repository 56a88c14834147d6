// SPDX-License-Identifier: Apache-2.0
/* history.c - GET /v1/history: samples of the last 24 hours, and of the last week */
#include "node/observability/history.h"

#include <assert.h>
#include <string.h>

#include "base/json_scan.h"
#include "base/mem.h"
#include "node/connect/call_reports.h"
#include "node/connect/connect.h"
#include "node/http/http_query.h"
#include "node/observability/deaths.h"
#include "node/observability/past.h"
#include "node/observability/recent_calls.h"
#include "node/observability/routes.h"
#include "node/observability/timeline.h"
#include "node/registry/api/addon.h"
#include "node/registry/api/api_answer.h"
#include "node/system/turns.h"
#include "node/system/unlisted.h"

static const uint64_t lengths_ms[] = {
    [PAST_SAMPLES] = HISTORY_STEP_S * 1000,
    [PAST_HOURS] = HISTORY_HOUR_S * 1000,
};
static_assert(PAST_SAMPLES == 0 && PAST_HOURS == 1, "they are the indexes of history.periods");

void history_init(struct api *api)
{
    api->history = mem_alloc(sizeof *api->history);
    api->history->before.calls = call_reports_totals().counts;
}

/* --- Samples --- */

static void sample_put_archetypes(struct history_sample *sample, const struct view *view)
{
    struct archetype_size most[HISTORY_ARCHETYPES];
    size_t count = visitor_index_largest(view, most, HISTORY_ARCHETYPES);

    for (size_t i = 0; i < count; i++) {
        memcpy(sample->most[i].archetype, most[i].name.data, most[i].name.len);
        sample->most[i].archetype[most[i].name.len] = '\0';
        sample->most[i].peers = (uint32_t)most[i].peer_count;
    }
}

static struct history_sample sums_now(const struct api *api)
{
    struct history_sample sums = {0};
    struct http_stats stats;

    http_team_sum(api->http.team, &stats);
    sums.requests = stat_read(&stats.requests);
    /* Count only requests that this node itself has refused. Counting responses with status 429
     * would be wrong, because workers may also answer jobs with that status. */
    sums.refused = stat_read(api_stat(&stats, refused)) + stat_read(&stats.connections_refused);
    sums.unauthorized = stat_read(&stats.by_status[401 - HTTP_STATUS_FIRST]) +
                        stat_read(&stats.by_status[403 - HTTP_STATUS_FIRST]);
    sums.calls = call_reports_totals().counts;
    sums.messages = api->view.status.stats.letters_delivered;
    sums.jobs = addon_metric_read(api->options.addon_table, &stats, "jobs_total"); /* answered */
    sums.timed_us = stat_read(&request_times.sum_us);
    for (size_t i = 0; i < TURNS_BUCKET_COUNT; i++)
        sums.timed += stat_read(&request_times.buckets[i]);
    return sums;
}

/* Returns the counts since the five-minute and hourly samples were last saved. */
static struct history_sample sample_now(const struct api *api, const struct history_sample *sums)
{
    const struct history *history = api->history;
    struct history_sample sample = history->now;

    sample.wall_ms = api->http.wall_us / 1000;
    sample.peers = (uint32_t)view_peer_count(&api->view);
    sample.requests = sums->requests - history->before.requests;
    sample.refused = sums->refused - history->before.refused;
    sample.unauthorized = sums->unauthorized - history->before.unauthorized;
    sample.pages = (uint32_t)connects_page_count(api);
    sample.calls = sums->calls;
    call_counts_subtract(&sample.calls, &history->before.calls);
    sample.messages = sums->messages - history->before.messages;
    sample.jobs = sums->jobs - history->before.jobs;
    sample.timed = sums->timed - history->before.timed;
    sample.timed_us = sums->timed_us - history->before.timed_us;
    sample_put_archetypes(&sample, &api->view);
    return sample;
}

static void put_sample(struct json_writer *json, const struct history_sample *sample)
{
    char time[TIME_TEXT_ISO_BYTES];

    writer_object_open(json);
    writer_put_string(json, "time", time_text_iso(sample->wall_ms * 1000, time));
    writer_put_number(json, "peers", sample->peers);
    writer_put_array(json, "archetypes");
    for (size_t i = 0; i < HISTORY_ARCHETYPES && sample->most[i].peers > 0; i++) {
        writer_object_open(json);
        writer_put_string(json, "name", sample->most[i].archetype);
        writer_put_number(json, "peers", sample->most[i].peers);
        writer_object_close(json);
    }
    writer_array_close(json);
    writer_put_number(json, "came", sample->came);
    writer_put_number(json, "went", sample->went);
    writer_put_number(json, "deaths", sample->deaths);
    writer_put_number(json, "requests", sample->requests);
    writer_put_number(json, "refused", sample->refused);
    writer_put_number(json, "messages", sample->messages);
    writer_put_number(json, "jobs", sample->jobs);
    writer_key(json, "mean_ms");
    if (sample->timed == 0)
        writer_null(json);
    else
        writer_decimal(json, sample->timed_us / sample->timed, 3);
    writer_put_number(json, "unauthorized", sample->unauthorized);
    writer_put_number(json, "pages", sample->pages);
    call_counts_put(json, "calls", &sample->calls);
    writer_object_close(json);
}

/* Reads the counts of a saved sample. The mean time of requests is saved without the number of
 * timed requests, so that number is estimated: one request in 16 is timed. */
static struct history_sample sample_read(struct span object)
{
    struct history_sample sample = {
        .came = (uint32_t)past_number(object, "came"),
        .went = (uint32_t)past_number(object, "went"),
        .deaths = (uint32_t)past_number(object, "deaths"),
        .requests = past_number(object, "requests"),
        .refused = past_number(object, "refused"),
        .unauthorized = past_number(object, "unauthorized"),
        .calls = call_counts_read(json_scan_member(object, "calls")),
        .messages = past_number(object, "messages"),
        .jobs = past_number(object, "jobs"),
    };
    struct span mean_ms = json_scan_member(object, "mean_ms");
    uint64_t mean_us = 0;

    /* mean_ms has three decimals, so its digits without the point are microseconds. */
    for (size_t i = 0; i < mean_ms.len; i++)
        if (mean_ms.data[i] >= '0' && mean_ms.data[i] <= '9')
            mean_us = 10 * mean_us + (uint64_t)(mean_ms.data[i] - '0');
    sample.timed = mean_us > 0 ? sample.requests / 16 + 1 : 0;
    sample.timed_us = sample.timed * mean_us;
    return sample;
}

/* Adds up two consecutive samples. The time and the numbers of peers and pages are those of the
 * later one. */
static struct history_sample sample_sum(const struct history_sample *earlier,
                                        const struct history_sample *later)
{
    struct history_sample sum = *later;

    sum.came += earlier->came;
    sum.went += earlier->went;
    sum.deaths += earlier->deaths;
    sum.requests += earlier->requests;
    sum.refused += earlier->refused;
    sum.unauthorized += earlier->unauthorized;
    call_counts_add(&sum.calls, &earlier->calls);
    sum.messages += earlier->messages;
    sum.jobs += earlier->jobs;
    sum.timed += earlier->timed;
    sum.timed_us += earlier->timed_us;
    return sum;
}

/* --- Periods --- */

static void period_begin(struct api *api, enum past_kind kind, uint64_t age_ms)
{
    api->history->periods[kind] = (struct history_period){
        .begun_wall_ms = api->http.wall_us / 1000 - age_ms,
        .ends_ms = api->http.now_ms + lengths_ms[kind] - age_ms,
    };
}

static void period_save(struct api *api, enum past_kind kind, bool is_finished)
{
    const struct history_period *period = &api->history->periods[kind];
    struct buffer text;
    struct json_writer json;

    buffer_init(&text, PAST_OBJECT_MAX_BYTES);
    writer_begin(&json, &text);
    put_sample(&json, &period->sum);
    if (is_finished)
        past_keep(api, kind, period->begun_wall_ms, buffer_span(&text));
    else
        past_keep_draft(api, kind, period->begun_wall_ms, buffer_span(&text));
    buffer_free(&text);
}

/* After a restart, resumes the sampling period that was saved last, or begins a new period if the
 * saved one has ended. */
static void period_resume(struct api *api, enum past_kind kind)
{
    uint64_t now_ms = api->http.wall_us / 1000, begun_ms;
    struct span saved = past_latest(api, kind, &begun_ms);

    if (begun_ms == 0 || begun_ms > now_ms || now_ms - begun_ms >= lengths_ms[kind]) {
        period_begin(api, kind, 0);
        return;
    }
    period_begin(api, kind, now_ms - begun_ms);
    api->history->periods[kind].sum = sample_read(saved);
    /* Mark the saved sample as unfinished, or /v1/history would list it beside its continuation. */
    past_keep_draft(api, kind, begun_ms, saved);
}

/* The last saved sample tells how long the previous run lasted. Continuing it erases that. */
static void history_note_stop(struct api *api)
{
    uint64_t begun_ms;
    struct span time = json_scan_member(past_latest(api, PAST_SAMPLES, &begun_ms), "time");

    if (time.len > 2) /* with its quotes */
        timeline_keep_stop(api, span_of(time.data + 1, time.len - 2));
}

/* Starts the five-minute and hourly sampling periods, on the first call only. history_init cannot
 * do this, because the time and the saved samples are not known yet when it runs. */
static void history_begin(struct api *api)
{
    if (api->history->has_begun)
        return;
    api->history->has_begun = true;
    api->history->saved_ms = api->http.now_ms;
    history_note_stop(api);
    period_resume(api, PAST_SAMPLES);
    period_resume(api, PAST_HOURS);
    recent_calls_update(api, &api->history->before.calls);
}

/* Adds the latest counts to the current five-minute and hourly samples, and saves both. Starts a
 * new sample for a period that has ended. */
static void history_save(struct api *api)
{
    struct history *history = api->history;
    struct history_sample sums = sums_now(api), sample = sample_now(api, &sums);

    for (enum past_kind kind = PAST_SAMPLES; kind <= PAST_HOURS; kind++) {
        struct history_period *period = &history->periods[kind];
        bool is_over = api->http.now_ms >= period->ends_ms;

        period->sum = sample_sum(&period->sum, &sample);
        period_save(api, kind, is_over);
        if (is_over)
            period_begin(api, kind, 0);
    }
    history->now = (struct history_sample){0};
    history->before = sums;
    recent_calls_update(api, &sums.calls);
    history->saved_ms = api->http.now_ms;
}

static void history_on_time(struct api *api)
{
    const struct history *history = api->history;
    uint64_t now_ms = api->http.now_ms;

    if (now_ms >= history->saved_ms + HISTORY_SAVE_S * 1000 ||
        now_ms >= history->periods[PAST_SAMPLES].ends_ms ||
        now_ms >= history->periods[PAST_HOURS].ends_ms)
        history_save(api);
}

void history_free(struct api *api)
{
    if (api->http.thread == HTTP_FIRST_THREAD && api->view.status.synced) {
        history_begin(api);
        history_save(api);
    }
    mem_free(api->history);
}

/* Ignores events until the first sync is done: peers that arrive during the sync are not new to the
 * cluster. Also ignores internal peers, such as those that distribute access tokens. */
void history_note(struct api *api, const struct gossip_event *event, const struct record *record)
{
    struct history *history = api->history;
    const struct view_member *member;

    if (api->http.thread != HTTP_FIRST_THREAD || !api->view.status.synced ||
        (record != NULL && is_unlisted(record->peer.archetypes, record->peer.archetype_count)))
        return;
    history_begin(api);
    switch (event->kind) {
    case GOSSIP_EVENT_PEER_UP: history->now.came += timeline_is_registration(api, record); break;
    case GOSSIP_EVENT_PEER_DOWN: history->now.went++; break;
    case GOSSIP_EVENT_MEMBER:
        member = view_member_find(&api->view, event->member.tag);
        history->now.deaths += event->member.state == MEMBER_DEAD && member != NULL &&
                               member->state != MEMBER_DEAD &&
                               deaths_compare(api, event, NULL) != DEATH_REPEATED;
        break;
    case GOSSIP_EVENT_STATUS: history_on_time(api); break;
    default: break;
    }
}

/* --- GET /v1/history --- */

/* Reads the query's only parameter, the length of a sample. Returns an error, or NULL. */
static const char *seconds_read(struct span query, char *room, unsigned *seconds)
{
    struct http_query reader;
    struct http_parameter parameter;

    *seconds = HISTORY_STEP_S;
    http_query_begin(&reader, query, room);
    while (http_query_next(&reader, &parameter) == QUERY_PARAMETER) {
        if (!span_equal(parameter.name, span_of_text("seconds")))
            return "unknown query parameter: only seconds is supported";
        if (span_equal(parameter.value, span_of_text("3600")))
            *seconds = HISTORY_HOUR_S;
        else if (!span_equal(parameter.value, span_of_text("300")))
            return "seconds: must be 300 or 3600";
    }
    return NULL;
}

void api_v1_history(struct api *api, const struct api_call *call)
{
    unsigned seconds;
    const char *error = seconds_read(call->request->query, api->query.text, &seconds);
    struct json_writer json;

    if (error != NULL) {
        api_error(api, call->exchange, 400, error);
        return;
    }
    history_begin(api);
    enum past_kind kind = seconds == HISTORY_HOUR_S ? PAST_HOURS : PAST_SAMPLES;
    struct history_sample sums = sums_now(api), now = sample_now(api, &sums);

    now = sample_sum(&api->history->periods[kind].sum, &now);
    api_json_begin(api, &json);
    writer_put_number(&json, "seconds", seconds);
    writer_put_array(&json, "samples");
    past_put(api, kind, &json);
    put_sample(&json, &now);
    writer_array_close(&json);
    api_json_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}
