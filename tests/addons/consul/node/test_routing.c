// SPDX-License-Identifier: Apache-2.0
/* test_routing.c - routes that follow changes equal those from scratch, and cost little work */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "addons/consul/node/clash.h"
#include "addons/consul/node/missing.h"
#include "addons/consul/node/overlap.h"
#include "addons/consul/node/router_index.h"
#include "addons/consul/node/scan.h"
#include "base/json_scan.h"
#include "node/cluster/view/health.h"
#include "node/observability/node_problems.h"
#include "node/system/log.h"
#include "tests/node/asking.h"

#define SEEDS          60
#define ROUNDS         100
#define PEERS          10
#define PICK(choices)  ((choices)[roll(sizeof(choices) / sizeof((choices)[0]))])
#define ADD(text, ...) (void)snprintf((text) + strlen(text), TEXT_BYTES - strlen(text), __VA_ARGS__)
#define TEXT_BYTES     2048

static unsigned seed;
static struct routing routing;

static void routes_begin(void)
{
    stage_begin();
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT); /* hides thousands of conflicts */
}

static void routes_end(void)
{
    routing_free(&routing);
    routing = (struct routing){0};
    stage_end();
}

TestSuite(consul_routing, .init = routes_begin, .fini = routes_end);

static unsigned roll(size_t count)
{
    return (unsigned)((size_t)rand_r(&seed) / 16 % count);
}

/* Resolves in the smallest steps. Returns the work of the largest one. */
static uint64_t routes_resolve(struct routing *chosen)
{
    uint64_t largest = 0;

    for (bool is_done = false; !is_done;) {
        uint64_t before = chosen->work_count;

        is_done = routing_resolve(chosen, &stage->api.view, chosen->generation, 0);
        largest = chosen->work_count - before > largest ? chosen->work_count - before : largest;
    }
    return largest;
}

static void site_put(const char *id, const char *service, uint64_t home, const char *metadata,
                     bool is_healthy)
{
    const struct health health = {
        .by = home, .sight = is_healthy ? 200 : 503, .at = {ADDR_IPV4, {192, 0, 2, 7}, 80}};
    uint8_t room[OBSERVED_MAX_BYTES];

    stage_peer_as(stage, home,
                  &(struct gossip_registration){.peer = {.peer_id = span_of_text(id),
                                                         .archetypes = {span_of_text(service)},
                                                         .archetype_count = 1,
                                                         .address = span_of_text("192.0.2.7"),
                                                         .port = 80,
                                                         .metadata = span_of_text(metadata),
                                                         .ttl_s = 300},
                                                .seen = health_write(&health, room)});
    routing_on_peer(&routing, &stage->api.view, span_of_text(id));
}

static void site_remove(const char *id)
{
    if (view_peer_find_operators(&stage->api.view, span_of_text(id)) != NULL)
        stage_peer_gone(stage, id, PEER_DOWN_DEREGISTERED);
    routing_on_peer(&routing, &stage->api.view, span_of_text(id));
}

/* --- Random histories --- */

static void random_router(char *text, unsigned name)
{
    static const char *const rules[] = {
        "Host(`a`)",
        "Host(`A`)",
        "Host(`bb`)",
        "Host(`a`) && PathPrefix(`/x`)",
        "Host(`a`) && PathPrefix(`/xy`)",
        "Host(`bb`) && PathPrefix(`/z`)",
        "PathPrefix(`/`)",
        "PathPrefix(`/x`)",
        "HostRegexp(`.+`)",
        "Host(`*.a`)",
        "Host(`c`) && PathPrefix(`/x`) || Host(`bb`) && PathPrefix(`/y`)"};
    static const char *const fields[][2] = {{"priority", "1"},
                                            {"priority", "2"},
                                            {"priority", "8"},
                                            {"priority", "9"},
                                            {"priority", "10"},
                                            {"entrypoints", "web"},
                                            {"entrypoints", "tls,web"},
                                            {"tls", "true"},
                                            {"middlewares", "m0"},
                                            {"middlewares", "m1,m2@docker"},
                                            {"middlewares", "auth@file"},
                                            {"service", "s0"},
                                            {"service", "s1@docker"},
                                            {"service", "a"},
                                            {"parentrefs", "r0"}};
    const char *protocol = roll(12) == 0 ? "tcp" : "http";

    if (roll(6) != 0)
        ADD(text, ",\"traefik.%s.routers.r%u.rule\":\"%s\"", protocol, name, PICK(rules));
    for (size_t i = 0, last = 0; i < sizeof fields / sizeof fields[0]; i++)
        if (roll(7) == 0 && (i == 0 || strcmp(fields[last][0], fields[i][0]) != 0)) {
            ADD(text, ",\"traefik.%s.routers.r%u.%s\":\"%s\"", protocol, name, fields[i][0],
                fields[i][1]);
            last = i;
        }
}

static void random_labels(char *text, unsigned router_names)
{
    static const char *const definitions[] = {"basicauth.users\":\"u", "basicauth.users\":\"u",
                                              "chain.middlewares\":\"m1", "errors.service\":\"a",
                                              "chain.middlewares\":\"m2@docker"};

    (void)snprintf(text, TEXT_BYTES, "\"traefik.enable\":\"true\"");
    for (unsigned name = roll(router_names), count = roll(4); count > 0; count--)
        random_router(text, name++);
    if (roll(4) == 0)
        ADD(text, ",\"traefik.http.services.s%u.loadbalancer.server.port\":\"80\"", roll(2));
    if (roll(3) == 0)
        ADD(text, ",\"traefik.http.middlewares.m%u.%s\"", roll(3), PICK(definitions));
}

/* A peer often takes the labels and the service of an earlier one, which makes it a replica. */
static void random_change(unsigned router_names)
{
    static const char *const services[] = {"a", "a", "A", "b", "c", "d", "e"};
    static const char *const projects[] = {"", "p", "p", "q"};
    static const char *const bound[] = {"null", "[\"http.m0\"]", "[\"http.m1\",\"http.m2\",1]"};
    static struct {
        char labels[TEXT_BYTES];
        const char *service;
    } recent[4];
    unsigned slot = roll(4);
    char id[8], metadata[2 * TEXT_BYTES];

    snprintf(id, sizeof id, "p%u", roll(PEERS));
    if (roll(6) == 0) {
        site_remove(id);
        return;
    }
    if (recent[slot].service == NULL || roll(3) != 0) {
        random_labels(recent[slot].labels, router_names);
        recent[slot].service = PICK(services);
    }
    (void)snprintf(metadata, sizeof metadata,
                   "{\"created\":\"%u\",\"compose_project\":\"%s\",\"compose_middlewares\":%s,"
                   "\"labels\":{%s}}",
                   roll(6), PICK(projects), PICK(bound), recent[slot].labels);
    site_put(id, recent[slot].service, roll(4) == 0 ? STAGE_OTHER : STAGE_OWN, metadata,
             roll(4) != 0);
}

/* Returns a hash of the peer's tags, or 0 if it does not exist. */
static uint64_t tags_hash(const struct routing *chosen, unsigned number, unsigned *part)
{
    const struct view *view = &stage->api.view;
    struct record record;
    struct tags_guards guards = {0};
    struct buffer tags;
    char id[8];

    snprintf(id, sizeof id, "p%u", number);
    const struct view_peer *peer = view_peer_find_operators(view, span_of_text(id));
    if (peer == NULL)
        return 0;
    statement_record_of(peer->record, &record);
    *part = view_stamp_of(view, record.peer.archetypes[0]).part;
    buffer_init(&tags, SIZE_MAX / 2);
    (void)tags_collect(&tags, &guards, chosen, view, &record.peer);
    (void)tags_add_guards(&tags, &guards, UINT64_MAX);
    uint64_t hash = fnv64_add(FNV64_START, buffer_span(&tags));
    buffer_free(&tags);
    return hash;
}

static uint64_t problems_hash(const struct routing *chosen)
{
    struct node_problems list = {0};
    uint64_t hash = 0;

    node_problems_begin(&stage->api, &list);
    clash_find_problems(chosen, &list);
    missing_find_problems(chosen, &list);
    node_problems_end(&list);
    for (size_t i = 0; i < list.count; i++)
        hash += fnv64_add(FNV64_START, span_of_text(list.items[i].cause));
    node_problems_free(&list);
    return hash;
}

/* Also changes peers, and reads the problems, in the middle of a round. */
static void history_advance(unsigned router_names)
{
    for (unsigned count = roll(4) == 0 ? 4 : 1; count > 0; count--)
        random_change(router_names);
    if (roll(4) == 0) {
        for (unsigned steps = roll(200); steps > 0; steps--)
            (void)routing_resolve(&routing, &stage->api.view, routing.generation, 0);
        (void)problems_hash(&routing);
        random_change(router_names);
    }
    (void)routes_resolve(&routing);
}

Test(consul_routing, any_history_gives_the_result_from_scratch)
{
    uint64_t before[PEERS] = {0};

    for (unsigned round = 0; round < SEEDS * ROUNDS; round++) {
        unsigned history = round / ROUNDS + 1, part = 0;
        uint64_t generation = routing.resolved_generation;
        struct routing fresh = {0};

        seed = round % ROUNDS == 0 ? history : seed;
        history_advance(history % 2 == 0 ? 6 : 60);
        (void)routing_resolve(&fresh, &stage->api.view, 0, UINT64_MAX);
        for (unsigned i = 0; i < PEERS; i++) {
            uint64_t hash = tags_hash(&routing, i, &part);

            if (hash != tags_hash(&fresh, i, &part))
                cr_assert_fail("seed %u, round %u: p%u has other tags", history, round, i);
            if (round > 0 && hash != 0 && hash != before[i] &&
                routing_is_unchanged(&routing, part, generation))
                cr_assert_fail("seed %u, round %u: p%u has stale lists", history, round, i);
            before[i] = hash;
        }
        if (problems_hash(&routing) != problems_hash(&fresh))
            cr_assert_fail("seed %u, round %u: the problems differ", history, round);
        routing_free(&fresh);
    }
}

/* --- The index --- */

static bool pair_is_below(const struct guard_router *lower, const struct guard_router *upper)
{
    return overlap_may_be_below(lower, upper);
}

static bool pair_is_unguarded(const struct guard_router *lower, const struct guard_router *upper)
{
    return overlap_may_be_below(lower, upper) && overlap_is_unguarded(lower, upper, NULL, false);
}

static bool entry_is_wanted(struct router_search *search, const struct router_entry *entry)
{
    return entry->router == search->context;
}

Test(consul_routing, index_finds_each_pair_that_overlaps)
{
    enum { SITES = 150 };
    const struct container *all[SITES];
    struct router_entry *entries = NULL;
    struct table index = {0};
    size_t count = 0, found = 0;

    seed = 1;
    for (unsigned i = 0; i < SITES; i++) {
        char id[8], metadata[TEXT_BYTES] = "{\"labels\":{\"traefik.enable\":\"true\"";

        snprintf(id, sizeof id, "p%u", i);
        random_router(metadata, i);
        ADD(metadata, "}}");
        site_put(id, id, STAGE_OWN, metadata, true);
    }
    (void)routes_resolve(&routing);
    for (size_t i = 0; i < routing.by_id.capacity; i++) {
        struct container *one = routing.by_id.slots[i].item;

        if (one == NULL || one->router_count == 0)
            continue;
        all[count++] = one;
        router_index_add(&index, &entries,
                         &(struct router_entry){.router = one->routers, .member = one});
    }
    for (size_t i = 0; i < count * count; i++) {
        struct guard_router *lower = all[i / count]->routers, *upper = all[i % count]->routers;
        struct router_search search = {lower, pair_is_below, entry_is_wanted, upper};

        if (!overlap_is_below(lower, upper))
            continue;
        if (pair_is_unguarded(lower, upper))
            search.accepts = pair_is_unguarded;
        if (!router_index_search(&index, 0, &search))
            cr_assert_fail("seed 1: pair %zu is missing", i);
        found++;
    }
    cr_assert_gt(found, SITES);
    router_index_remove(&index, &entries);
    cr_assert_eq(index.count, 0);
    table_free(&index);
}

/* --- Costs --- */

struct shape {
    const char *name, *before, *after; /* the last two surround the site's number in its rule */
    bool has_one_project, shares_middleware, has_equal_priorities, has_catch_all;
};

static void shape_put(const struct shape *shape, unsigned number, unsigned version)
{
    char id[16], metadata[TEXT_BYTES] = "";

    snprintf(id, sizeof id, "site%u", number);
    ADD(metadata, "{\"created\":\"%05u\",\"compose_project\":\"%s\",\"labels\":{", number,
        shape->has_one_project ? "all" : id);
    for (int is_tls = 0; is_tls < 2; is_tls++) {
        char router[48];

        snprintf(router, sizeof router, "\"traefik.http.routers.%s-%d", id, is_tls);
        ADD(metadata, "%s.rule\":\"%s%.*s%u%s\",", router, shape->before, (int)(number % 4), "www",
            number, shape->after);
        ADD(metadata, "%s.entrypoints\":\"%s\",", router, is_tls ? "tls" : "web");
        ADD(metadata, "%s.middlewares\":\"login,v%u@file\",", router, version);
        if (shape->has_equal_priorities)
            ADD(metadata, "%s.priority\":\"%d\",", router, 50 + is_tls);
    }
    if (shape->shares_middleware || number == 0)
        ADD(metadata, "\"traefik.http.middlewares.login.basicauth.users\":\"u\",");
    ADD(metadata, "\"traefik.enable\":\"true\"}}");
    site_put(id, id, STAGE_OWN, metadata, true);
}

static void catch_all_put(void)
{
    site_put("rest", "rest", STAGE_OWN,
             "{\"compose_project\":\"all\",\"labels\":{\"traefik.http.routers.rest.rule\":"
             "\"PathPrefix(`/`)\",\"traefik.http.routers.rest.priority\":\"1\"}}",
             true);
}

/* Returns the work for changes of the oldest site, and for other sites that go and return. */
static uint64_t shape_cost(const struct shape *shape, unsigned count)
{
    char id[16];

    for (unsigned i = 0; i < count; i++)
        shape_put(shape, i, 0);
    if (shape->has_catch_all)
        catch_all_put();
    uint64_t largest = routes_resolve(&routing), before = routing.work_count;
    cr_assert_lt(largest, 20, "%s: a step of the first load", shape->name);
    for (unsigned i = 1; i <= 8; i++) {
        shape_put(shape, 0, i);
        (void)routes_resolve(&routing);
        snprintf(id, sizeof id, "site%u", i);
        site_remove(id);
        (void)routes_resolve(&routing);
        shape_put(shape, i, 0);
        (void)routes_resolve(&routing);
    }
    uint64_t cost = routing.work_count - before;
    for (unsigned i = 0; i < count; i++) {
        snprintf(id, sizeof id, "site%u", i);
        site_remove(id);
    }
    cr_assert_lt(routes_resolve(&routing), 20, "%s: a step of a host's death", shape->name);
    routes_end();
    routes_begin();
    return cost;
}

Test(consul_routing, change_costs_the_same_among_ten_times_as_many_sites)
{
    static const struct shape shapes[] = {
        {"many projects", "Host(`", "`)", .has_one_project = false},
        {"one project", "Host(`", "`)", .has_one_project = true},
        {"shared middleware", "Host(`", "`)", .shares_middleware = true},
        {"paths", "Host(`a`) && PathPrefix(`/", "/`)", .has_one_project = true},
        {"wildcards", "HostRegexp(`.+", "`)", .has_one_project = false},
        {"equal wildcards", "HostRegexp(`.+", "`)", .has_one_project = true,
         .has_equal_priorities = true},
        {"catch-all", "Host(`", "`)", .has_one_project = true, .has_catch_all = true},
    };

    for (const struct shape *one = shapes; one < shapes + sizeof shapes / sizeof shapes[0]; one++) {
        uint64_t few = shape_cost(one, 100), many = shape_cost(one, 1000);

        cr_expect_leq(many, 2 * few, "%s: %lu, then %lu", one->name, (unsigned long)few,
                      (unsigned long)many);
    }
}

Test(consul_routing, catch_all_gets_its_guards_in_steps_while_their_sites_go)
{
    enum { SITES = 1000 };
    const struct shape shape = {"", "Host(`", "`)", .has_one_project = true};
    const struct parameters wanted = {.list = LIST_INSTANCES, .service = span_of_text("rest")};
    unsigned steps = 0;
    struct scan scan;
    char id[16];

    catch_all_put();
    for (unsigned i = 0; i < SITES; i++)
        shape_put(&shape, i, 0);
    (void)routes_resolve(&routing);
    scan_begin(&scan, &stage->api, &routing, &wanted);
    for (; !scan_advance(&scan, &stage->api, 0); steps++) {
        snprintf(id, sizeof id, "site%u", steps % SITES);
        site_remove(id);
        (void)routes_resolve(&routing);
    }
    cr_assert_gt(steps, 2 * SITES + 2);
    cr_assert(json_scan_is_valid(buffer_span(&scan.body), NULL));
    unsigned guard_count = 0;
    for (size_t at = 0; at + 5 < scan.body.len; at++)
        guard_count += memcmp(scan.body.data + at, "noop@", 5) == 0;
    cr_assert_eq(guard_count, 2 * SITES);
    scan_end(&scan);
}

Test(consul_routing, router_above_many_others_outdates_all_their_lists)
{
    const struct shape shape = {"", "Host(`", "`)", .has_one_project = true};
    char id[16];

    for (unsigned i = 0; i < 100; i++)
        shape_put(&shape, i, 0);
    (void)routes_resolve(&routing);
    uint64_t generation = routing.resolved_generation;
    site_put("login", "login", STAGE_OWN,
             "{\"compose_project\":\"all\",\"labels\":{\"traefik.http.routers.login.rule\":"
             "\"PathPrefix(`/admin`)\",\"traefik.http.routers.login.priority\":\"999\"}}",
             true);
    (void)routes_resolve(&routing);
    for (unsigned i = 0; i < 100; i++) {
        snprintf(id, sizeof id, "site%u", i);
        unsigned part = view_stamp_of(&stage->api.view, span_of_text(id)).part;
        cr_assert_not(routing_is_unchanged(&routing, part, generation), "%s", id);
    }
}
