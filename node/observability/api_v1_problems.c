// SPDX-License-Identifier: Apache-2.0
/* api_v1_problems.c - GET /v1/problems: the cluster's problems, with a status for monitors */
#include "base/duration.h"
#include "base/mem.h"
#include "node/http/http_query.h"
#include "node/observability/node_problems.h"
#include "node/observability/routes.h"
#include "node/registry/api/api_answer.h"

/* Long enough for a reboot. */
#define PROBLEM_DEFAULT_FOR_S 300
/* Problems in one response, which is written in one step. The status covers the others too. */
#define PROBLEMS_SHOWN_MAX 256

/* The response has status 503 once a problem has had this severity for this long. */
struct threshold {
    enum severity severity;
    uint64_t for_s;
};

/* Returns an error message, or NULL. */
static const char *threshold_read(struct api *api, struct span query, struct threshold *out)
{
    struct http_query reader;
    struct http_parameter parameter;
    enum http_query_next next;

    *out = (struct threshold){SEVERITY_CRITICAL, PROBLEM_DEFAULT_FOR_S};
    http_query_begin(&reader, query, api->query.text);
    while ((next = http_query_next(&reader, &parameter)) == QUERY_PARAMETER) {
        if (span_equal(parameter.name, span_of_text("for"))) {
            if (!duration_read_s(parameter.value, UINT32_MAX, &out->for_s))
                return "for: must be a number of seconds, or a duration such as 5m";
        } else if (span_equal(parameter.name, span_of_text("warnings"))) {
            bool is_true = span_equal(parameter.value, span_of_text("true"));

            if (!is_true && !span_equal(parameter.value, span_of_text("false")))
                return "warnings: must be true or false";
            out->severity = is_true ? SEVERITY_WARNING : SEVERITY_CRITICAL;
        } else {
            return "unknown query parameter; this route accepts `for` and `warnings`";
        }
    }
    return next == QUERY_END ? NULL : "the query has an invalid percent-encoding";
}

static uint64_t seconds_since(const struct api *api, int64_t since_ms)
{
    int64_t age_ms = (int64_t)api->http.now_ms - since_ms;

    return age_ms > 0 ? (uint64_t)age_ms / 1000 : 0;
}

static void problem_put(const struct api *api, const struct problem *problem,
                        struct json_writer *json)
{
    const struct problem_cause *cause = problem->cause;
    int64_t since_ms = problem->since_ms[problem->severity];
    char text[PROBLEM_TEXT_BYTES];

    writer_object_open(json);
    writer_put_string(json, "severity", problem_severity_name(problem));
    writer_put_string(json, "kind", problem->node != NULL ? "node" : "service");
    writer_put_text(json, "name", problem->name);
    writer_put_string(json, "status", problem_status_name(problem));
    if (problem->node != NULL) {
        writer_put_string(json, "summary", problem->node->summary);
        writer_put_text(json, "machine",
                        problem->node->machine.len > 0 ? problem->node->machine : problem->name);
        writer_put_string(json, "cause", problem->node->cause);
        writer_put_string(json, "next_step", problem->node->next_step);
    } else {
        writer_put_string(json, "summary", problem_summary(&api->view, problem, text));
        writer_put_string(json, "machine", cause->machine[0] != '\0' ? cause->machine : NULL);
        writer_put_string(json, "cause", cause->text[0] != '\0' ? cause->text : NULL);
        writer_put_string(json, "next_step", problem_next_step(problem, text));
        writer_put_number(json, "failures", problem->failures);
    }
    writer_put_string(json, "since",
                      time_text_iso(view_wall_ms(&api->view, since_ms) * 1000, text));
    writer_put_number(json, "duration_s", seconds_since(api, since_ms));
    writer_object_close(json);
}

void api_v1_problems(struct api *api, const struct api_call *call)
{
    struct threshold threshold;
    const char *error = threshold_read(api, call->request->query, &threshold);
    size_t counts[SEVERITIES] = {0};
    struct json_writer json;

    if (error != NULL) {
        api_error(api, call->exchange, 400, error);
        return;
    }
    struct problem_list list = problems_list(api);
    bool is_truncated = list.is_truncated || list.count > PROBLEMS_SHOWN_MAX;
    error = problems_why_incomplete(api);
    bool is_complete = error == NULL;
    for (const struct problem *each = list.items; each < list.items + list.count; each++) {
        counts[each->severity]++;
        if (error == NULL && each->severity >= threshold.severity &&
            problem_lasted_ms(api, each, threshold.severity) / 1000 >= threshold.for_s)
            error = "the cluster has a problem that needs attention";
    }
    api_json_begin(api, &json);
    writer_put_bool(&json, "ok", error == NULL);
    if (error != NULL)
        writer_put_string(&json, "error", error);
    writer_put_bool(&json, "complete", is_complete);
    writer_put_number(&json, "critical", counts[SEVERITY_CRITICAL]);
    writer_put_number(&json, "warnings", counts[SEVERITY_WARNING]);
    writer_put_bool(&json, "truncated", is_truncated);
    writer_put_array(&json, "problems");
    for (size_t i = 0; i < list.count && i < PROBLEMS_SHOWN_MAX; i++)
        problem_put(api, &list.items[i], &json);
    writer_array_close(&json);
    api_json_end(&json);
    mem_free(list.items);
    if (error != NULL) /* lets alert rules tell this 503 from an overloaded node's */
        api_count(api, problem_reports);
    api_answer_scratch(api, call->exchange,
                       (struct api_answer){.status = error == NULL ? 200 : 503,
                                           .is_about_peers = true,
                                           .is_cut = is_truncated});
}
