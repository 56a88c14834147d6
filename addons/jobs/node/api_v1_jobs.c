// SPDX-License-Identifier: Apache-2.0
/* api_v1_jobs.c - GET /v1/jobs: the jobs of this node's clients that wait for a worker */
#include <inttypes.h>
#include <stdio.h>

#include "addons/jobs/node/job_content.h"
#include "addons/jobs/node/job_nodes.h"
#include "addons/jobs/node/job_request.h"
#include "addons/jobs/node/metrics.h"
#include "addons/jobs/node/routes.h"
#include "addons/jobs/node/work.h"
#include "base/digits.h"
#include "base/mem.h"
#include "node/http/http_query.h"
#include "node/registry/api/api_answer.h"
#include "node/system/net.h"

#define LIMIT_DEFAULT 100
#define LIMIT_MAX     1000

struct terms {
    uint64_t after, limit; /* `after`: number of the last job on the page before */
};

/* Reads the query parameters. Returns an error, or NULL. */
static const char *terms_read(struct span query, char *room, struct terms *terms)
{
    struct http_query reader;
    struct http_parameter parameter;

    *terms = (struct terms){.limit = LIMIT_DEFAULT};
    http_query_begin(&reader, query, room);
    while (http_query_next(&reader, &parameter) == QUERY_PARAMETER) {
        if (span_equal(parameter.name, span_of_text("cursor"))) {
            if (!digits_read(parameter.value, UINT64_MAX, &terms->after))
                return "cursor: must be a cursor from a previous response";
        } else if (!span_equal(parameter.name, span_of_text("limit"))) {
            return "unknown query parameter; use limit or cursor";
        } else if (!digits_read(parameter.value, LIMIT_MAX, &terms->limit) || terms->limit == 0) {
            return "limit: must be a whole number from 1 to 1000";
        }
    }
    return NULL;
}

static void put_number_text(struct json_writer *json, const char *key, uint64_t number)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, number);
    writer_put_string(json, key, text);
}

/* Writes who submitted a waiting job, and which peers may do it. Leaves out the job's content,
 * which may be confidential. */
static void put_waiting(const struct api *api, struct json_writer *json,
                        const struct job_waiting *waiting)
{
    bool is_for_peer = waiting->query.data[0] == '=';
    char time[TIME_TEXT_ISO_BYTES], address[NET_TEXT_BYTES];
    const struct addr *client = job_requests_client(api, waiting->job);
    struct job_content content = {0};

    writer_object_open(json);
    put_number_text(json, "job", waiting->job);
    uint64_t since_ms = view_wall_ms(&api->view, (int64_t)waiting->since_ms);
    writer_put_string(json, "since", time_text_iso(since_ms * 1000, time));
    writer_key(json, "from");
    if (job_content_read(waiting->text, &content) && content.from.len > 0)
        writer_text(json, content.from);
    else
        writer_null(json);
    job_content_free(&content);
    writer_put_string(json, "address", client != NULL ? net_host_text(client, address) : NULL);
    writer_put_text(json, is_for_peer ? "to" : "query",
                    span_of(waiting->query.data + is_for_peer,
                            job_query_unmarked(waiting->query).len - is_for_peer));
    writer_object_close(json);
}

void api_v1_jobs(struct api *api, const struct api_call *call)
{
    const struct jobs *jobs = work_of(api)->jobs; /* NULL before the first job */
    struct json_writer json;
    struct terms terms;

    const char *error = terms_read(call->request->query, api->query.text, &terms);
    if (error != NULL) {
        api_error(api, call->exchange, 400, error);
        return;
    }
    struct job_waiting *waiting = mem_alloc(terms.limit * sizeof *waiting);
    size_t count = jobs == NULL ? 0 : jobs_waiting(jobs, terms.after, waiting, terms.limit);
    api_json_begin(api, &json);
    writer_put_array(&json, "jobs");
    for (size_t i = 0; i < count && i < terms.limit; i++)
        put_waiting(api, &json, &waiting[i]);
    writer_array_close(&json);
    writer_put_number(&json, "count", count);
    if (count > terms.limit)
        put_number_text(&json, "cursor", waiting[terms.limit - 1].job);
    else
        writer_put_string(&json, "cursor", NULL);
    api_json_end(&json);
    mem_free(waiting);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}

void work_publish(struct api *api)
{
    if (work_of(api)->jobs == NULL)
        return;
    struct jobs_count count = jobs_count_now(work_of(api)->jobs);

    addon_stat_set(api, METRIC_JOBS_OPEN, count.open);
    addon_stat_set(api, METRIC_JOBS_WAITING, count.waiting);
    addon_stat_set(api, METRIC_JOBS_RUNNING, count.running);
#define PUBLISH_JOB_END(end, outcome) addon_stat_set(api, METRIC_##end, count.ended[end]);
    JOB_ENDS_COUNTED(PUBLISH_JOB_END)
#undef PUBLISH_JOB_END
}

void work_put_runs(const struct api *api, struct json_writer *json)
{
    writer_key(json, "jobs");
    job_runs_put(&work_of(api)->runs, json);
}
