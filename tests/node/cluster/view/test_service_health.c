// SPDX-License-Identifier: Apache-2.0
/* test_service_health.c - counts and outages of services, and the cause of an expiry */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "node/cluster/view/health.h"
#include "node/cluster/view/peer_machine.h"
#include "node/registry/lists/service_rows.h"

#include "tests/node/restarts.h"

TestSuite(service_health, .init = restarts_begin, .fini = restarts_end);

static const struct health passing = {.sight = 200}, unchecked = {0}, failing = {.sight = 503},
                           failing_jobs = {.sight = SEEN_FAILING},
                           paused = {.sight = 503, .report.is_in_maintenance = true};

/* Adds or updates a peer of another node. `archetypes` are separated by spaces. IDs with the
 * same first letter have the same port. */
static void peer_set(const char *id, const char *archetypes, struct health health)
{
    uint8_t room[OBSERVED_MAX_BYTES], tail[OBSERVED_MAX_BYTES + OBSERVED_HEADER_BYTES];
    struct record record = {
        .home = STAGE_OTHER,
        .epoch = STAGE_EPOCH,
        .version = ++stage->version,
        .seq = stage->version,
        .registered_at_ms = stage->wall_ms + stage->version,
        .peer = {.peer_id = span_of_text(id),
                 .address = span_of_text("192.0.2.7"),
                 .port = (uint8_t)id[0],
                 .metadata = span_of_text("{}"),
                 .ttl_s = 300},
    };

    for (struct span rest = span_of_text(archetypes); rest.len > 0;)
        record.peer.archetypes[record.peer.archetype_count++] = take_until(&rest, ' ');
    health.by = STAGE_OTHER;
    health.at = (struct addr){.family = ADDR_IPV4, .ip = {192, 0, 2, 7}, .port = 80};
    statement_observe(&record, health_write(&health, room), tail, sizeof tail);
    bool is_known = view_peer_find(&stage->api.view, record.peer.peer_id) != NULL;
    stage_event(
        stage, (struct gossip_event){
                   .kind = is_known ? GOSSIP_EVENT_PEER_UPDATE : GOSSIP_EVENT_PEER_UP,
                   .peer = {.record = statement_of_record(&record, &stage->identity, &stage->scope),
                            .home = STAGE_OTHER,
                            .epoch = STAGE_EPOCH,
                            .version = record.version}});
}

/* Adds a peer, and removes it again. */
static void peer_visit(const char *id, const char *archetypes, struct health health,
                       enum peer_down_reason reason)
{
    peer_set(id, archetypes, health);
    stage_wait(stage, 1);
    stage_peer_gone(stage, id, reason);
}

static void home_set(enum home_presence presence)
{
    stage_event(stage,
                (struct gossip_event){
                    .kind = GOSSIP_EVENT_HOME,
                    .home = {.tag = STAGE_OTHER, .epoch = STAGE_EPOCH, .presence = presence}});
}

static json_t *array_at(const char *target, const char *key)
{
    return json_object_get(ask_json("GET", target, NULL), key);
}

static const json_t *service_in(const json_t *services, const char *name)
{
    for (size_t i = 0; i < json_array_size(services); i++) {
        const json_t *service = json_array_get(services, i);

        if (strcmp(json_string_value(json_object_get(service, "name")), name) == 0)
            return service;
    }
    return NULL;
}

static bool is_outage(const char *name)
{
    const json_t *service = service_in(array_at("/v1/services", "services"), name);

    return json_object_get(service, "outage") != NULL && json_has(service, "{\"status\":\"down\"}");
}

/* --- Counts --- */

#define MODEL_PEERS    6
#define MODEL_SERVICES 3

/* A peer has archetype number i if bit i of `archetypes` is set. With none, it is absent. */
struct model {
    unsigned archetypes[MODEL_PEERS], kinds[MODEL_PEERS];
    bool is_home_gone;
};

static void model_change(struct model *model, struct prng *prng)
{
    static const char *const lists[] = {"", "a", "b", "a b", "c", "a c", "b c", "a b c"};
    const struct health kinds[] = {passing, unchecked, failing, paused};
    size_t peer = prng_below(prng, MODEL_PEERS);
    const char id[] = {(char)('p' + peer), '\0'};
    unsigned before = model->archetypes[peer];

    if (before != 0 && prng_below(prng, 4) > 0) {
        stage_peer_gone(stage, id, PEER_DOWN_DEREGISTERED);
        model->archetypes[peer] = 0;
    } else {
        model->archetypes[peer] = 1 + (unsigned)prng_below(prng, 7);
        model->kinds[peer] = (unsigned)prng_below(prng, 4);
        peer_set(id, lists[model->archetypes[peer]], kinds[model->kinds[peer]]);
    }
}

/* Compares one service with the model. Returns true if it is down. */
static bool model_check(const struct model *model, size_t index, const json_t *services)
{
    const json_t *service = service_in(services, (const char[]){(char)('a' + index), '\0'});
    unsigned counts[4] = {0};
    char expected[128];

    for (size_t peer = 0; peer < MODEL_PEERS; peer++)
        counts[model->kinds[peer]] += model->archetypes[peer] >> index & 1;
    if (model->is_home_gone) {
        counts[1] += counts[0];
        counts[0] = 0;
    }
    unsigned good = counts[0] + counts[1], all = good + counts[2] + counts[3];
    if (all == 0) {
        cr_assert_null(service);
        return false;
    }
    bool is_down = good == 0 && counts[2] > 0;
    const char *status = counts[2] > 0 ? "degraded" : good > 0 ? "up" : "maintenance";
    snprintf(expected, sizeof expected,
             "{\"status\":\"%s\",\"healthy\":%u,\"unknown\":%u,\"failing\":%u,\"maintenance\":%u}",
             is_down ? "down" : status, counts[0], counts[1], counts[2], counts[3]);
    cr_assert(json_has(service, expected), "expected %s", expected);
    return is_down;
}

Test(service_health, counts_match_a_recount_after_random_changes)
{
    struct model model = {0};
    struct prng prng;

    prng_seed(&prng, (uint8_t[32]){7});
    for (unsigned step = 0; step < 600; step++) {
        json_int_t down_count = 0;

        model_change(&model, &prng);
        model.is_home_gone = prng_below(&prng, 2) == 0;
        home_set(model.is_home_gone ? HOME_GONE : HOME_PRESENT);
        const json_t *services = array_at("/v1/services", "services");
        for (size_t i = 0; i < MODEL_SERVICES; i++)
            down_count += model_check(&model, i, services);
        const json_t *status = ask_json("GET", "/v1/status", NULL);
        cr_assert_eq(json_integer_value(json_object_get(status, "services_down")), down_count);
    }
}

Test(service_health, limits_omit_healthy_services_first)
{
    char name[16], omitted[64];

    for (unsigned i = 0; i < SERVICE_ROWS_MAX; i++) {
        snprintf(name, sizeof name, "s%u", i);
        peer_set(name, name, passing);
    }
    peer_set("p", "z-failing", failing);
    peer_visit("q", "z-lost", failing, PEER_DOWN_EXPIRED);
    const json_t *list = ask_json("GET", "/v1/services", NULL);
    const json_t *services = json_object_get(list, "services");
    cr_assert_eq(json_integer_value(json_object_get(list, "count")), SERVICE_ROWS_MAX + 2);
    cr_assert_eq(json_array_size(services), SERVICE_ROWS_MAX);
    cr_assert(json_has(json_array_get(services, 0), "{\"name\":\"z-failing\"}"));
    cr_assert(json_has(json_array_get(services, 1), "{\"name\":\"z-lost\"}"));

    const char *metrics = answer_to("GET", "/metrics", NULL);
    cr_assert_eq(count_of(metrics, "\naurora_service_"), (size_t)7 * SERVICE_METRICS_MAX);
    cr_assert(says(metrics, "\naurora_service_down{archetype=\"z-lost\"} 1\n"));
    snprintf(omitted, sizeof omitted, "\naurora_services_omitted %d\n",
             SERVICE_ROWS_MAX + 2 - SERVICE_METRICS_MAX);
    cr_assert(says(metrics, omitted));
}

Test(service_health, failing_instance_counts_as_missing)
{
    peer_set("p", "web", passing);
    peer_set("q", "web", unchecked);
    cr_assert_eq(service_rows_missing(&stage->api.view, span_of_text("web"), 2), 0);
    peer_set("p", "web", failing);
    cr_assert_eq(service_rows_missing(&stage->api.view, span_of_text("web"), 2), 1);
}

/* --- Outages --- */

Test(service_health, failed_jobs_and_internal_peers_cause_no_outage)
{
    peer_visit("p1", "orphaned", failing, PEER_DOWN_ORPHAN_GRACE);
    peer_visit("p2", "worker", failing_jobs, PEER_DOWN_EXPIRED);
    peer_visit("p3", "aurora-order", failing, PEER_DOWN_EXPIRED);
    cr_assert(is_outage("orphaned"));
    cr_assert_eq(json_array_size(array_at("/v1/services", "services")), 1);
}

static bool web_has(const char *fields)
{
    return json_has(service_in(array_at("/v1/services", "services"), "web"), fields);
}

Test(service_health, an_orphan_is_not_healthy_and_its_loss_is_an_outage)
{
    peer_set("p", "web web", passing);
    home_set(HOME_GONE);
    cr_assert(web_has("{\"healthy\":0,\"unknown\":1}"));
    home_set(HOME_PRESENT);
    cr_assert(web_has("{\"healthy\":1,\"unknown\":0}"));
    home_set(HOME_GONE);
    stage_peer_gone(stage, "p", PEER_DOWN_ORPHAN_GRACE);
    cr_assert(is_outage("web"));
}

static bool web_is(const char *status, unsigned lost)
{
    char fields[64];

    snprintf(fields, sizeof fields, "{\"status\":\"%s\",\"lost\":%u}", status, lost);
    return web_has(fields);
}

Test(service_health, lost_count_follows_random_starts_stops_losses_and_restarts)
{
    unsigned first = 0, next = 0, lost = 0; /* the running peers have the numbers in between */
    struct prng prng;
    char id[16];

    prng_seed(&prng, (uint8_t[32]){8});
    for (unsigned step = 0; step < 200; step++) {
        bool starts = prng_below(&prng, 8) >= next - first;
        unsigned number = starts ? next++ : first++;

        snprintf(id, sizeof id, "%c%u", 'a' + number % 11, number);
        if (starts) {
            peer_set(id, "web", passing);
            lost -= lost > 0;
        } else {
            bool is_lost = prng_below(&prng, 4) > 0;

            stage_peer_gone(stage, id, is_lost ? PEER_DOWN_ORPHAN_GRACE : PEER_DOWN_DEREGISTERED);
            lost += is_lost;
        }
        if (step % 50 == 49) {
            restarts_cleanly(5000, HTTP_FIRST_THREAD);
            first = next;
        }
        cr_assert_eq(is_outage("web"), lost > 0 && first == next, "step %u", step);
        if (first < next)
            cr_assert(web_is(lost > 0 ? "degraded" : "up", lost), "step %u", step);
    }
}

Test(service_health, a_peer_that_returns_or_changes_replaces_no_other)
{
    peer_set("a", "web prod", passing);
    peer_set("b", "web prod", passing);
    peer_visit("c", "web prod", failing, PEER_DOWN_EXPIRED);
    stage_peer_gone(stage, "b", PEER_DOWN_ORPHAN_GRACE);
    peer_set("a", "web prod", unchecked);
    cr_assert(web_is("degraded", 2));
    cr_assert_null(service_health_losses(&stage->api.view, span_of_text("prod")));
    peer_set("c", "web prod", passing);
    cr_assert(web_is("degraded", 1));
}

Test(service_health, a_replacement_may_arrive_before_the_removal)
{
    peer_set("a1", "web", passing);
    peer_set("b", "web", failing);
    peer_set("c", "web", passing);
    stage_peer_gone(stage, "b", PEER_DOWN_EXPIRED);
    cr_assert(web_is("up", 0), "c has arrived while b was failing");
    stage_peer_gone(stage, "c", PEER_DOWN_ORPHAN_GRACE);
    peer_set("a2", "web", passing);
    cr_assert(web_is("degraded", 1), "a2 replaces a1, and not c");
    stage_peer_gone(stage, "a1", PEER_DOWN_ORPHAN_GRACE);
    cr_assert(web_is("degraded", 1));
}

Test(service_health, a_peer_that_recovers_has_not_been_replaced)
{
    peer_set("a", "web", failing);
    peer_set("b", "web", passing);
    peer_set("a", "web", passing);
    peer_visit("a", "web", failing, PEER_DOWN_EXPIRED);
    cr_assert(web_is("degraded", 1));
}

Test(service_health, a_crash_loop_counts_once_and_is_rarely_broadcast)
{
    char body[128];

    for (unsigned i = 0; i < 8; i++) {
        snprintf(body, sizeof body,
                 "{\"peer_id\":\"p%u\",\"port\":8%u,\"archetypes\":[\"web\"],\"exit\":\"crashed\"}",
                 i, i);
        cr_assert(json_has(ask_json("POST", "/v1/losses", body), "{\"lost\":1}"));
        stage_wait(stage, 4000);
    }
    restarts_cleanly(5000, HTTP_FIRST_THREAD);
    cr_assert(web_is("down", 1) && says(answer_to("GET", "/v1/services", NULL), "\"p6\""));
    peer_set("a", "web", passing);
    cr_assert(web_is("up", 0));
}

Test(service_health, an_outage_survives_a_restart_and_ends_on_time)
{
    peer_visit("p1", "lost", failing, PEER_DOWN_EXPIRED);
    uint64_t end_ms = stage->wall_ms + OUTAGE_KEEP_MS;
    peer_visit("p2", "retired", failing, PEER_DOWN_EXPIRED);
    peer_visit("p3", "retired", passing, PEER_DOWN_DEREGISTERED);
    restarts_cleanly(5000, HTTP_FIRST_THREAD);
    cr_assert(is_outage("lost") && !is_outage("retired"));
    restarts_cleanly(5000, 1);
    stage_wait(stage, end_ms - stage->wall_ms - 1);
    stage_status(stage, true, true);
    cr_assert(is_outage("lost"));
    stage_wait(stage, 1);
    stage_status(stage, true, true);
    cr_assert(!is_outage("lost"));
}

Test(service_health, no_outage_is_pushed_out_by_later_ones)
{
    char name[16];

    for (unsigned i = 0; i <= OUTAGES_MAX; i++) {
        snprintf(name, sizeof name, "s%u", i);
        peer_visit(name, name, failing, PEER_DOWN_EXPIRED);
    }
    cr_assert_eq(service_health_total(&stage->api.view), OUTAGES_MAX);
    cr_assert(is_outage("s0") && !is_outage(name));
    snprintf(name, sizeof name, "s%u", OUTAGES_MAX - 1);
    cr_assert(says(answer_to("GET", "/metrics", NULL), name), "the newest has series");
}

/* --- The cause of an expiry --- */

#define FAILED_CHECK "{\"reason\":\"expired\",\"check_failed\":true}"

static const json_t *last_event_of(const char *target)
{
    const json_t *events = array_at(target, "events");

    for (size_t i = json_array_size(events); i-- > 0;)
        if (json_object_get(json_array_get(events, i), "reason") != NULL)
            return json_array_get(events, i);
    return NULL;
}

Test(service_health, an_expiry_names_a_failed_check)
{
    struct http_conn *watcher = conn_told("GET /v1/watch HTTP/1.1\r\nHost: n1\r\n\r\n");

    struct health http_check = paused;

    http_check.path = span_of_text("/health");
    peer_visit("checked", "web", http_check, PEER_DOWN_EXPIRED);
    peer_visit("silent", "web", failing_jobs, PEER_DOWN_EXPIRED);
    peer_visit("left", "web", failing, PEER_DOWN_DEREGISTERED);
    cr_assert_eq(count_of(answer_heard(watcher), "\"check_failed\":true"), 1);
    const char *groups = answer_to("GET", "/v1/events", NULL);
    cr_assert_eq(count_of(groups, "\"reason\":\"expired\""), 2);
    cr_assert_eq(count_of(groups, "\"check_failed\":true"), 1);
    for (unsigned run = 0; run < 2; run++) {
        const json_t *event = last_event_of("/v1/why/checked");

        cr_assert(json_has(event, FAILED_CHECK));
        cr_assert(says(json_string_value(json_object_get(event, "text")), "503"));
        cr_assert_null(json_object_get(last_event_of("/v1/why/silent"), "check_failed"));
        cr_assert_null(json_object_get(last_event_of("/v1/why/left"), "check_failed"));
        restarts_cleanly(5000, HTTP_FIRST_THREAD);
    }
}

Test(service_health, a_service_lists_its_latest_departures_on_request)
{
    char id[] = "0";

    /* Losses and planned stops are in different lists. */
    for (; id[0] < '8'; id[0]++)
        peer_set(id, "web", passing);
    for (id[0] = '0'; id[0] < '8'; id[0]++) {
        restarts_run(1);
        stage_peer_gone(stage, id, id[0] % 2 ? PEER_DOWN_ORPHAN_GRACE : PEER_DOWN_DEREGISTERED);
    }
    peer_visit("other", "db", passing, PEER_DOWN_EXPIRED);
    const json_t *latest =
        json_object_get(ask_json("GET", "/v1/services/web?details=true", NULL), "departures");
    cr_assert_eq(json_array_size(latest), 5);
    for (size_t i = 0; i < 5; i++) {
        const json_t *each = json_array_get(latest, i);

        id[0]--;
        cr_assert_str_eq(json_string_value(json_object_get(each, "peer_id")), id);
        cr_assert_str_eq(json_string_value(json_object_get(each, "machine")), "n2");
        cr_assert_eq(json_is_true(json_object_get(each, "lost")), i % 2 == 0);
    }
    cr_assert_not(says(answer_to("GET", "/v1/services/web", NULL), "departures"));
    cr_assert(answers("GET", "/v1/services/web?archetype=a", NULL, 400, "unknown query"));
}

Test(service_health, a_takeover_does_not_change_the_machine_of_a_peer)
{
    struct record record;

    peer_set("p", "web", failing);
    statement_record_of(view_peer_find(&stage->api.view, span_of_text("p"))->record, &record);
    record.peer.placement.origin = placement_origin(STAGE_OTHER);
    record.home = STAGE_OTHER ^ UINT64_MAX;
    cr_assert(span_equal(peer_machine_name(&stage->api.view, &record, span_of_text("heir")),
                         span_of_text("n2")));
}
