// SPDX-License-Identifier: Apache-2.0
/* job_parameters.c - checks and encodes what a client requests, before it becomes a job */
#include "addons/jobs/node/job_content.h"
#include "addons/jobs/node/job_nodes.h"
#include "addons/jobs/node/job_request.h"
#include "addons/jobs/node/model_jobs.h"
#include "addons/jobs/node/work.h"
#include "node/http/http_query.h"
#include "node/registry/api/api.h"

/* Also checks the peers of continued jobs, because the client can name any peer there. */
bool job_parameters_are_allowed(struct api *api, struct http_exchange *exchange,
                                const struct caller *caller, const struct job_request_terms *terms)
{
    for (size_t i = 0; terms->is_for_all && i < terms->left.count; i++)
        if (!caller_may_send_to(api, exchange, caller, span_of_text(terms->left.list[i].peer_id)))
            return false;
    return caller_may_ask(api, exchange, caller, terms->query);
}

/* Encodes the job. Copies the body only once, because it may be large. */
struct letter *job_parameters_text(struct api *api, const struct job_content *content,
                                   const struct caller *caller)
{
    struct job_content head = *content;

    head.body = span_of("", 0);
    head.is_from_stranger = caller->is_stranger;
    buffer_clear(&api->scratch);
    job_content_write(&api->scratch, &head);
    return letter_of_parts(buffer_span(&api->scratch), content->body);
}

/* Returns the archetype that a parameter such as "archetype=gpu" selects, or an empty span. It is
 * valid until the next query is read. */
static struct span archetype_of(struct query *parsed, struct span parameter)
{
    return query_read(parsed, parameter, QUERY_ASK) && parsed->peers.archetype_count > 0
               ? parsed->peers.archetypes[0]
               : span_of("", 0);
}

static void put_parameter(struct buffer *query, struct span parameter)
{
    buffer_add(query, "&", query->len > 0);
    buffer_add_span(query, parameter);
}

/* An archetype may match the name of a model only if no worker has it, so that a model server never
 * takes a worker's jobs. Since a model's name grants no access, the caller must also be allowed to
 * send to all peers, or to all workers' archetypes in the query.
 *
 * Writes the workers' archetypes, JOB_QUERY_OWN, the other parameters, and JOB_QUERY_MODELS.
 * Returns false if no archetype may match a model. */
static bool put_query_for_models(struct api *api, const struct caller *caller, struct span text,
                                 struct buffer *query)
{
    char room[JOB_QUERY_MAX_BYTES + JOB_QUERY_ADDED_MAX_BYTES];
    bool has_model = false, may_send_to_own = true;
    struct buffer others;

    buffer_init_in(&others, room, sizeof room);
    while (text.len > 0) {
        struct span parameter = take_until(&text, '&');
        struct span name = archetype_of(work_of(api)->query, parameter);
        bool is_own = name.len > 0 && model_jobs_have_worker(api, name);

        has_model |= name.len > 0 && !is_own;
        may_send_to_own &= !is_own || caller_can_send_to_archetype(api, caller, name);
        put_parameter(is_own ? query : &others, parameter);
    }
    bool has_own = query->len > 0;
    if (has_own)
        buffer_add_text(query, JOB_QUERY_OWN);
    put_parameter(query, buffer_span(&others));
    buffer_add_text(query, JOB_QUERY_MODELS);
    return has_model && (caller_can_send_to_all(api, caller) || (has_own && may_send_to_own));
}

struct span job_parameters_query(struct api *api, const struct caller *caller,
                                 const struct job_request_terms *terms, char *room, size_t size)
{
    struct buffer query;

    if (terms->is_url || terms->query.len == 0 || terms->query.data[0] == '=')
        return terms->query;
    buffer_init_in(&query, room, size);
    if (put_query_for_models(api, caller, terms->query, &query))
        return buffer_span(&query);
    buffer_clear(&query);
    buffer_add_span(&query, terms->query);
    buffer_add_text(&query, JOB_QUERY_OWN);
    return buffer_span(&query);
}
