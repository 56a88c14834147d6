// SPDX-License-Identifier: Apache-2.0
/* test_problems.c - the list of problems, its HTTP status, and its log lines */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "node/cluster/known_services.h"

#include "tests/node/asking.h"
#include "tests/node/log_heard.h"

static void problems_begin(void)
{
    stage_begin();
    stage->api.options.services = known_services_new();
    log_listen(LOG_LEVEL_INFO, LOG_FORMAT_TEXT);
}

static void problems_end(void)
{
    known_services_free(stage->api.options.services);
    stage_end();
}

TestSuite(problems, .init = problems_begin, .fini = problems_end);

enum instance { STOPPED, PASSING, FAILING, IN_MAINTENANCE, INSTANCE_STATES };

/* Adds or updates a peer that node n2 checks, and that was registered at the node `origin`. */
static void instance_put(const char *id, const char *service, enum instance state,
                         uint64_t since_wall_ms, uint64_t origin)
{
    uint8_t room[OBSERVED_MAX_BYTES], tail[OBSERVED_MAX_BYTES + OBSERVED_HEADER_BYTES];
    struct health health = {.sight = state == FAILING ? 503 : 200,
                            .report.is_in_maintenance = state == IN_MAINTENANCE,
                            .since_ms = since_wall_ms,
                            .by = STAGE_OTHER,
                            .at = {.family = ADDR_IPV4, .ip = {192, 0, 2, 7}, .port = 80}};
    uint64_t version = ++stage->version;
    struct record record = {.home = STAGE_OTHER,
                            .epoch = STAGE_EPOCH,
                            .version = version,
                            .seq = version,
                            .registered_at_ms = stage->wall_ms,
                            .peer = {.peer_id = span_of_text(id),
                                     .address = span_of_text("192.0.2.7"),
                                     .archetypes = {span_of_text(service)},
                                     .archetype_count = 1,
                                     .placement.origin = placement_origin(origin),
                                     .metadata = span_of_text("{}"),
                                     .ttl_s = 300}};

    statement_observe(&record, health_write(&health, room), tail, sizeof tail);
    bool is_listed = view_peer_find(&stage->api.view, record.peer.peer_id) != NULL;
    stage_event(
        stage, (struct gossip_event){
                   .kind = is_listed ? GOSSIP_EVENT_PEER_UPDATE : GOSSIP_EVENT_PEER_UP,
                   .peer = {.record = statement_of_record(&record, &stage->identity, &stage->scope),
                            .home = STAGE_OTHER,
                            .epoch = STAGE_EPOCH,
                            .version = version}});
}

static void instance_set(const char *id, const char *service, enum instance state)
{
    if (state != STOPPED)
        instance_put(id, service, state, stage->wall_ms, STAGE_OTHER);
    else if (view_peer_find(&stage->api.view, span_of_text(id)) != NULL)
        stage_peer_gone(stage, id, PEER_DOWN_DEREGISTERED);
}

static void service_expect(const char *name, uint32_t count)
{
    cr_assert_not_null(known_table_expect(&stage->api.options.services->round.table,
                                          span_of_text(name), count, stage->wall_ms));
}

static void node_set(enum member_state state)
{
    stage_event(stage, (struct gossip_event){
                           .kind = GOSSIP_EVENT_MEMBER,
                           .member = {.tag = STAGE_OTHER, .epoch = STAGE_EPOCH, .state = state}});
}

static void seconds_pass(unsigned seconds)
{
    while (seconds-- > 0) {
        stage_wait(stage, 1000);
        stage_status(stage, true, true);
    }
}

static const json_t *problem_in(const json_t *response, const char *name)
{
    const json_t *all = json_object_get(response, "problems");

    for (size_t i = 0; i < json_array_size(all); i++)
        if (strcmp(json_string_value(json_object_get(json_array_get(all, i), "name")), name) == 0)
            return json_array_get(all, i);
    return NULL;
}

static bool problem_has(const char *name, const char *members)
{
    return json_has(problem_in(ask_json("GET", "/v1/problems", NULL), name), members);
}

/* --- The reference model --- */

#define MODEL_SERVICES  2
#define MODEL_INSTANCES 2

/* Levels are 0 for no problem, 1 for a warning and 2 for critical. */
struct model_service {
    char name[2];
    enum instance instances[MODEL_INSTANCES];
    unsigned expected, level, logged;
    unsigned lasted_s[3];        /* for how long it has had at least each level */
    unsigned paused_s[3];        /* for how long it has been below each */
    bool stopped_in_maintenance; /* the instance that stopped last */
};

static void model_change(struct model_service *service, struct prng *prng)
{
    size_t index = prng_below(prng, MODEL_INSTANCES + 1);
    unsigned counts[INSTANCE_STATES] = {0};

    if (index == MODEL_INSTANCES) {
        service->expected = (unsigned)prng_below(prng, 3);
        service_expect(service->name, service->expected);
    } else {
        enum instance before = service->instances[index];

        service->instances[index] = (enum instance)prng_below(prng, INSTANCE_STATES);
        if (before != STOPPED && service->instances[index] == STOPPED)
            service->stopped_in_maintenance = before == IN_MAINTENANCE;
        instance_set((char[]){service->name[0], (char)('0' + index), '\0'}, service->name,
                     service->instances[index]);
    }
    for (size_t i = 0; i < MODEL_INSTANCES; i++)
        counts[service->instances[i]]++;
    service->level = counts[FAILING] > 0 || counts[PASSING] < service->expected;
    bool is_planned = counts[IN_MAINTENANCE] > 0 || service->stopped_in_maintenance;
    if (counts[PASSING] == 0 && (counts[FAILING] > 0 || !is_planned))
        service->level *= 2;
}

static void model_check(struct model_service *service, unsigned passed_s, const json_t *response,
                        const char *log)
{
    const json_t *problem = problem_in(response, service->name);
    char text[80];

    for (unsigned level = 1; level <= 2; level++) {
        unsigned *lasted_s = &service->lasted_s[level], *paused_s = &service->paused_s[level];

        *paused_s = service->level >= level ? 0 : *paused_s + passed_s;
        *lasted_s = *paused_s == 0 || (*lasted_s > 0 && *paused_s < 10) ? *lasted_s + passed_s : 0;
    }
    snprintf(text, sizeof text, "{\"severity\":\"%s\",\"duration_s\":%u}",
             service->level == 2 ? "critical" : "warning", service->lasted_s[service->level]);
    cr_assert(service->level == 0 ? problem == NULL : json_has(problem, text), "%s", text);

    bool warns = service->level > service->logged && service->lasted_s[service->logged + 1] >= 30;
    bool recovers = service->lasted_s[1] == 0 && service->logged > 0;
    snprintf(text, sizeof text, "service=%s severity=", service->name);
    cr_assert_eq(count_of(log, text), warns, "%s", log);
    snprintf(text, sizeof text, "service=%s status=", service->name);
    cr_assert_eq(count_of(log, text), recovers, "%s", log);
    if (warns || recovers)
        service->logged = service->level;
}

Test(problems, list_status_and_log_match_a_model_after_random_changes)
{
    struct model_service services[MODEL_SERVICES] = {{.name = "a"}, {.name = "b"}};
    struct prng prng;

    prng_seed(&prng, (uint8_t[32]){7});
    for (unsigned step = 0; step < 800; step++) {
        unsigned passed_s = 1 + (unsigned)prng_below(&prng, 15);
        unsigned for_s = (unsigned)prng_below(&prng, 60), level = 1 + step % 2;
        bool fails = false;
        char target[64];

        model_change(&services[prng_below(&prng, MODEL_SERVICES)], &prng);
        stage_status(stage, true, true);
        seconds_pass(passed_s);
        snprintf(target, sizeof target, "/v1/problems?for=%u&warnings=%s", for_s,
                 level == 1 ? "true" : "false");
        const char *log = log_heard(), *response = answer_to("GET", target, NULL);
        const json_t *body = json_in(response);
        for (size_t i = 0; i < MODEL_SERVICES; i++) {
            model_check(&services[i], passed_s, body, log);
            fails |= services[i].level >= level && services[i].lasted_s[level] >= for_s;
        }
        cr_assert_eq(answer_status(response), fails ? 503 : 200, "step %u: %s", step, response);
    }
}

/* --- Single rules --- */

Test(problems, crash_stays_one_problem_after_its_loss_has_expired)
{
    instance_set("web-1", "web", FAILING);
    service_expect("web", 1);
    stage_peer_gone(stage, "web-1", PEER_DOWN_EXPIRED);
    seconds_pass(299);
    cr_assert(answers("GET", "/v1/problems", NULL, 200, "\"summary\":\"down: 1 lost\""));
    seconds_pass(1);
    cr_assert(answers("GET", "/v1/problems", NULL, 503, "\"cause\":\"web-1: expired"));
    cr_assert_eq(stat_read(api_stat(stage->api.http.stats, problem_reports)), 1);
    seconds_pass(3700);
    cr_assert(problem_has("web", "{\"status\":\"absent\",\"machine\":\"n2\",\"duration_s\":4000}"));
    cr_assert_eq(count_of(log_heard(), "service=web"), 1);
}

Test(problems, crash_loop_is_one_problem)
{
    service_expect("web", 1);
    for (unsigned i = 0; i < 26; i++) {
        instance_set("web-1", "web", PASSING);
        seconds_pass(2);
        instance_set("web-1", "web", STOPPED);
        seconds_pass(10);
    }
    cr_assert(answers("GET", "/v1/problems", NULL, 503, "\"critical\":1"));
    cr_assert_eq(count_of(log_heard(), "service=web"), 1);
}

Test(problems, cause_follows_the_instance_and_names_its_own_machine)
{
    instance_set("old", "a b", PASSING);
    instance_set("new", "a b", PASSING);
    instance_set("old", "a b", STOPPED);
    seconds_pass(1);
    service_expect("a b", 2);
    cr_assert(problem_has("a b", "{\"machine\":null,\"cause\":null}"));
    instance_set("new", "a b", IN_MAINTENANCE);
    cr_assert(answers("GET", "/v1/problems", NULL, 200, "\"n2\",\"cause\":\"new: in maintenance"));
    instance_put("new", "a b", FAILING, stage->wall_ms, STAGE_OWN);
    cr_assert(
        problem_has("a b", "{\"machine\":\"n1\",\"next_step\":\"aurora why --service 'a b'\"}"));
    instance_set("new", "a b", FAILING);
    seconds_pass(10);
    cr_assert(problem_has("a b", "{\"machine\":\"n2\"}"));
}

Test(problems, service_of_a_dead_node_names_that_machine)
{
    instance_set("web-1", "web", PASSING);
    node_set(MEMBER_DEAD);
    stage_home(stage, STAGE_OTHER, HOME_GONE, stage->wall_ms);
    seconds_pass(5);
    cr_assert(problem_has("web", "{\"machine\":\"n2\",\"cause\":\"web-1: its node is down\"}"));
}

Test(problems, start_that_the_node_has_missed_comes_from_the_instances)
{
    stage_status(stage, false, false);
    stage_wait(stage, 900000);
    instance_put("web-1", "web", FAILING, stage->wall_ms - 800000, STAGE_OTHER);
    instance_put("web-2", "web", FAILING, stage->wall_ms - 400000, STAGE_OTHER);
    seconds_pass(20);
    cr_assert(problem_has("web", "{\"duration_s\":420}"));
    cr_assert(answers("GET", "/v1/problems?for=820&warnings=true", NULL, 503, "\"complete\":true"));
}

Test(problems, wrong_clock_of_another_machine_does_not_move_the_start)
{
    instance_put("a", "behind", FAILING, stage->wall_ms - 900000, STAGE_OTHER);
    instance_put("b", "ahead", FAILING, stage->wall_ms + 900000, STAGE_OTHER);
    seconds_pass(11);
    cr_assert(problem_has("behind", "{\"duration_s\":10}"));
    cr_assert(problem_has("ahead", "{\"duration_s\":10}"));
}

Test(problems, node_is_a_warning_until_it_is_forgotten)
{
    node_set(MEMBER_SUSPECT);
    cr_assert(answers("GET", "/v1/problems", NULL, 200, "\"problems\":[]"));
    node_set(MEMBER_DEAD);
    cr_assert(problem_has("n2", "{\"kind\":\"node\",\"status\":\"dead\"}"));
    node_set(MEMBER_LEFT);
    seconds_pass(300);
    cr_assert(answers("GET", "/v1/problems", NULL, 200, "aurora forget n2"));
    stage_member(stage, 3, "n2", "1.7.0");
    cr_assert(answers("GET", "/v1/problems?warnings=true", NULL, 503, "forget 2222222222222222"));
    node_set(MEMBER_FORGOTTEN);
    cr_assert(answers("GET", "/v1/problems?warnings=true", NULL, 200, "\"problems\":[]"));
}

Test(problems, incomplete_view_fails_at_once)
{
    struct gossip_status *status = &stage->api.view.status;
    bool *reasons[] = {&status->partial, &status->cut_off, &status->awaits_members};

    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        *reasons[i] = true;
        cr_assert(answers("GET", "/v1/problems", NULL, 503, "\"complete\":false"));
        *reasons[i] = false;
    }
    service_expect("web", 1);
    stage_status(stage, false, false);
    cr_assert(answers("GET", "/v1/problems", NULL, 503, "\"problems\":[]"));
}

Test(problems, invalid_parameters_are_rejected)
{
    cr_assert(answers("GET", "/v1/problems?for=-1", NULL, 400, "for:"));
    cr_assert(answers("GET", "/v1/problems?warnings=yes", NULL, 400, "warnings:"));
    cr_assert(answers("GET", "/v1/problems?warning=true", NULL, 400, "unknown"));
    cr_assert(answers("GET", "/v1/problems?for=%", NULL, 400, "error"));
    cr_assert(answers("GET", "/v1/problems?for=4294967295", NULL, 200, "\"ok\":true"));
}

Test(problems, many_warnings_neither_flood_the_log_nor_hide_an_outage)
{
    char name[16], id[16];

    for (unsigned i = 0; i < 2 * (SERVICE_ROWS_MAX + 5); i++) {
        snprintf(name, sizeof name, "s%u", i / 2);
        snprintf(id, sizeof id, "p%u", i);
        instance_set(id, name, i % 2 == 0 ? PASSING : FAILING);
    }
    seconds_pass(40);
    instance_set("web-1", "web", FAILING);
    seconds_pass(40);
    cr_assert_eq(count_of(log_heard(), "service.problem"), 30);
    cr_assert(answers("GET", "/v1/problems?for=30", NULL, 503, "\"truncated\":true"));
    cr_assert(problem_has("web", "{\"severity\":\"critical\",\"machine\":\"n2\"}"));
    seconds_pass(20);
    cr_assert_eq(count_of(log_heard(), "service=web "), 1);
}
