// SPDX-License-Identifier: Apache-2.0
/* test_large_lists.c - beyond any internal limit, a lookup is right, or reports the limit */
#include <criterion/criterion.h>
#include <stdio.h>

#include "addons/jobs/node/job_nodes.h"
#include "addons/jobs/node/model_jobs.h"
#include "addons/jobs/node/proxy/url_pool.h"
#include "addons/search/node/limits.h"
#include "node/cluster/view/health.h"
#include "tests/addons/mcp/node/calling.h"

TestSuite(large_lists, .init = stage_begin, .fini = stage_end, .timeout = 120);

#define TRUNCATED    "X-Aurora-Truncated: true"
#define WORKER       "{\"jobs\":1}"
#define MODEL_SERVER "{\"http\":true,\"model_server\":true,\"model_archetypes\":1}"

/* Adds peers whose IDs sort before "z". Without `archetypes`, each has one of its own. */
static void peers_add(size_t count, const char *archetypes, const char *metadata)
{
    static size_t number;
    char id[24];

    for (size_t i = 0; i < count; i++) {
        snprintf(id, sizeof id, "p%zu", number++);
        stage_peer(stage, STAGE_OWN, id, archetypes != NULL ? archetypes : id, metadata);
    }
}

static bool is_truncated(const char *target)
{
    return strstr(answer_to("GET", target, NULL), TRUNCATED) != NULL;
}

Test(large_lists, unhealthy_worker_yields_to_a_healthy_one_behind_many_other_peers)
{
    const struct health health = {.by = STAGE_OWN, .report = {.state = HEALTH_UNHEALTHY}};
    const struct span id = span_of_text("failing"), query = span_of_text("archetype=echo");
    uint8_t room[OBSERVED_MAX_BYTES];
    const struct gossip_registration failing = {
        .peer = {.peer_id = id,
                 .address = span_of_text("192.0.2.7"),
                 .archetypes = {span_of_text("echo")},
                 .archetype_count = 1,
                 .metadata = span_of_text(WORKER),
                 .ttl_s = 300},
        .seen = health_write(&health, room),
    };

    work_begin(&stage->api);
    stage_peer_as(stage, STAGE_OWN, &failing);
    peers_add(300, "echo", "{}");
    cr_assert(job_peer_matches(&stage->api, id, query));
    stage_peer(stage, STAGE_OTHER, "z", "echo", WORKER);
    cr_assert_not(job_peer_matches(&stage->api, id, query));
    stage_home(stage, STAGE_OTHER, HOME_GONE, STAGE_WALL_MS);
    cr_assert(job_peer_matches(&stage->api, id, query));
}

Test(large_lists, many_servers_of_a_model_do_not_count_as_its_worker)
{
    const struct span model = span_of_text("llama");

    peers_add(1100, "gpu llama", MODEL_SERVER);
    cr_assert_not(model_jobs_have_worker(&stage->api, model));
    stage_peer(stage, STAGE_OWN, "z", "llama", WORKER);
    cr_assert(model_jobs_have_worker(&stage->api, model));
}

static struct url_pool pool_of(const char *names)
{
    const struct http_request request = {.method = METHOD_GET};
    const struct api_call call = {.request = &request, .id = span_of_text(names)};
    struct url_pool pool;

    url_pool_read(&pool, &stage->api, &(struct model_call){.call = &call});
    return pool;
}

/* A POST is repeated only if all workers are model servers. */
Test(large_lists, url_describes_all_of_its_workers)
{
    peers_add(20, "gpu llama", MODEL_SERVER);
    cr_assert(pool_of("gpu").has_only_models);
    stage_peer(stage, STAGE_OWN, "z", "gpu", WORKER);
    cr_assert_not(pool_of("gpu").has_only_models);
    stage_peer_gone(stage, "z", PEER_DOWN_SWEPT);
    cr_assert(pool_of("gpu").has_only_models);

    peers_add(20, "web", WORKER);
    cr_assert_not(pool_of("web").has_server);
    stage_peer(stage, STAGE_OWN, "z", "web", "{\"http\":true}");
    cr_assert(pool_of("web").has_server);
}

Test(large_lists, url_with_too_many_archetypes_is_rejected)
{
    cr_assert(answers("GET", "/at/a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q/", NULL, 400, "path: "));
}

Test(large_lists, archetypes_and_services_report_their_limit)
{
    peers_add(SERVICE_ROWS_MAX, NULL, "{}");
    cr_assert_not(is_truncated("/v1/archetypes") || is_truncated("/v1/services"));
    peers_add(1, NULL, "{}");
    cr_assert(is_truncated("/v1/archetypes") && is_truncated("/v1/services"));
}

Test(large_lists, ice_reports_its_limit)
{
    for (uint16_t count = 1; count <= ICE_STUN_MAX + 1; count++) {
        char id[24];

        snprintf(id, sizeof id, "stun%u", count);
        const struct gossip_registration server = {
            .peer = {.peer_id = span_of_text(id),
                     .address = span_of_text("192.0.2.7"),
                     .port = count, /* the same URL would be listed only once */
                     .archetypes = {span_of_text("stun")},
                     .archetype_count = 1,
                     .metadata = span_of_text("{}"),
                     .ttl_s = 300},
        };

        stage_peer_as(stage, STAGE_OWN, &server);
        cr_assert_eq(is_truncated("/v1/ice"), count > ICE_STUN_MAX);
    }
}

Test(large_lists, catalogue_and_search_report_their_limits)
{
    peers_add(CATALOGUE_LISTED_MAX, "review", "{}");
    cr_assert_not(is_truncated("/.well-known/ard.json"));
    peers_add(1, "review", "{}");
    cr_assert(is_truncated("/.well-known/ard.json"));
    cr_assert(answers("POST", "/search", "{\"query\":{\"text\":\"review\"}}", 200, TRUNCATED));
}

Test(large_lists, search_reports_ignored_words)
{
    char body[600];
    int len = snprintf(body, sizeof body, "{\"query\":{\"text\":\"");

    for (int i = 0; i < 40; i++) {
        len += snprintf(body + len, 8, "zq%c%cx ", 'a' + i / 20, 'a' + i % 20);
        memcpy(body + len, "\"}}", 4);
        if (i == 9 || i == 39)
            cr_assert_eq(strstr(answer_to("POST", "/search", body), TRUNCATED) != NULL, i == 39);
    }
}

Test(large_lists, agents_learn_that_there_are_more_skills)
{
    peers_add(30, NULL, "{}");
    cr_assert(tells("kai", "list_peers", "{\"can\":\"none\"}", " and more"));
}

/* Sends a POST request, and lets its job's searches run for 400 ms. */
static struct http_conn *job_posted(const char *target)
{
    char request[200];

    snprintf(request, sizeof request, "POST %s HTTP/1.1\r\nHost: n1\r\n\r\n", target);
    struct http_conn *conn = conn_told(request);
    for (int i = 0; i < 400; i++) {
        stage_wait(stage, 1);
        (void)work_turn(&stage->api);
    }
    return conn;
}

Test(large_lists, job_finds_a_worker_behind_the_peers_of_its_first_search)
{
    enum { UNKNOWN_NODE = 3 }; /* cannot take jobs */
    struct http_conn *worker = conn_worker("z", 1);
    char id[24];

    for (int i = 0; i < JOB_SEARCH_MATCHES_MAX; i++) {
        snprintf(id, sizeof id, "p%d", i);
        stage_peer(stage, UNKNOWN_NODE, id, "echo", "{}");
    }
    (void)job_posted("/v1/ask?archetype=echo");
    cr_assert(says(frames_now(worker), "\"type\":\"job\""));
}

Test(large_lists, failed_job_reports_untried_candidates)
{
    peers_add(JOB_PLACES_MAX, "echo", "{}");
    const char *response = answer_heard(job_posted("/v1/ask?archetype=echo&key=k"));
    cr_assert(answer_status(response) == 404 && !says(response, TRUNCATED), "%s", response);
    peers_add(1, "echo", "{}");
    cr_assert(hears(job_posted("/v1/ask?archetype=echo&key=k"), 404, TRUNCATED));
}

Test(large_lists, url_reports_that_it_has_too_many_workers_to_route)
{
    struct http_conn *worker = conn_worker("z", 1);

    peers_add(WORKER_POLL_PEERS_MAX, "gpu", MODEL_SERVER);
    cr_assert_not(says(answer_heard(job_posted("/at/gpu/")), TRUNCATED));
    cr_assert(hears(job_posted("/at/gpu,echo/"), 503, TRUNCATED));
    struct http_conn *client = job_posted("/at/echo,gpu/");
    frame_say_text(worker, "{\"type\":\"result\",\"job\":1,\"data\":1}");
    (void)frames_told(worker);
    (void)work_turn(&stage->api);
    cr_assert(hears(client, 200, TRUNCATED));
}
