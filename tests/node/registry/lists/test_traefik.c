// SPDX-License-Identifier: Apache-2.0
/* test_traefik.c - which peers are given to Traefik as servers */
#include <criterion/criterion.h>
#include <stdio.h>
#include <time.h>

#include "tests/node/asking.h"

TestSuite(traefik, .init = stage_begin, .fini = stage_end);

Test(traefik, each_archetype_is_a_service)
{
    stage_peer(stage, STAGE_OWN, "a", "web", "{}");
    stage_peer(stage, STAGE_OTHER, "b", "gpu web", "{}");
    cr_assert(
        answers("GET", "/v1/traefik/gpu,web,none", NULL, 200,
                "{\"http\":{\"services\":{"
                "\"gpu\":{\"loadBalancer\":{\"servers\":[{\"url\":\"http://192.0.2.7:8080\"}]"
                "}},\"web\":{\"loadBalancer\":{\"servers\":[{\"url\":\"http://192.0.2.7:8080\""
                "},{\"url\":\"http://192.0.2.7:8080\"}]}},"
                "\"none\":{\"loadBalancer\":{\"servers\":[]}}}}}"));
}

/* Traefik has no priorities, so peers whose home node has died are left out, unless there are no
 * others. */
Test(traefik, peers_of_a_dead_node_are_servers_only_if_there_are_no_others)
{
    stage_peer(stage, STAGE_OTHER, "b", "web", "{}");
    stage_home(stage, STAGE_OTHER, HOME_GONE, STAGE_WALL_MS);
    cr_assert_eq(count_of(answer_to("GET", "/v1/traefik/web", NULL), "\"url\""), 1);
    stage_peer(stage, STAGE_OWN, "a", "web", "{}");
    cr_assert_eq(count_of(answer_to("GET", "/v1/traefik/web", NULL), "\"url\""), 1);
}

Test(traefik, keeps_its_servers_after_an_error)
{
    cr_assert(answers("GET", "/v1/traefik/a%40b", NULL, 400, "path: "));
    stage_status(stage, true, false);
    cr_assert(answers("GET", "/v1/traefik/web", NULL, 503, "not finished syncing"));
}

Test(traefik, isolated_node_returns_its_list_only_on_request)
{
    stage_peer(stage, STAGE_OWN, "a", "web", "{}");
    stage_status(stage, true, false);
    cr_assert(answers("GET", "/v1/traefik?allow_isolated=true", NULL, 503, ""));
    stage->api.view.status.cut_off = true;
    cr_assert(answers("GET", "/v1/traefik?allow_isolated=true", NULL, 200, "192.0.2.7"));
    cr_assert(answers("GET", "/v1/prometheus?allow_isolated=true", NULL, 200, "192.0.2.7"));
    cr_assert(answers("GET", "/v1/traefik", NULL, 503, "allow_isolated"));
    cr_assert(answers("GET", "/v1/prometheus?allow_isolated=false", NULL, 503, ""));
}

Test(traefik, names_that_differ_only_in_case_get_one_router)
{
    static const char routers[] =
        "\"routers\":{\"web\":{\"rule\":\"Host(`web.x`)\",\"service\":\"web\"},"
        "\"Db\":{\"rule\":\"Host(`Db.x`)\",\"service\":\"Db\"}}";

    cr_assert(answers("GET", "/v1/traefik/Web,web,DB,Db?domain=x", NULL, 200, routers));
    cr_assert(answers("GET", "/v1/traefik/web,Web,Db,DB?domain=x", NULL, 200, routers));
}

Test(traefik, repeated_and_empty_names_are_skipped)
{
    cr_assert(answers("GET", "/v1/traefik/a,a,,b.c%2Ca", NULL, 200,
                      "{\"http\":{\"services\":{\"a\":{\"loadBalancer\":{\"servers\":[]}},"
                      "\"b.c\":{\"loadBalancer\":{\"servers\":[]}}}}}"));
}

Test(traefik, filter_selects_services_and_routers)
{
    stage_peer(stage, STAGE_OWN, "a", "web", "{\"public\":true,\"scheme\":\"h2c\"}");
    stage_peer(stage, STAGE_OWN, "b", "db web", "{}");
    cr_assert(answers("GET", "/v1/traefik?meta.public=true&domain=x.org", NULL, 200,
                      "{\"http\":{\"services\":{\"web\":{\"loadBalancer\":{\"servers\":["
                      "{\"url\":\"h2c://192.0.2.7:8080\"}]}}},\"routers\":{"
                      "\"web\":{\"rule\":\"Host(`web.x.org`)\",\"service\":\"web\"}}}}"));
    cr_assert_eq(count_of(answer_to("GET", "/v1/traefik", NULL), "\"routers\""), 0);
}

Test(traefik, invalid_parameters_are_rejected)
{
    cr_assert(answers("GET", "/v1/traefik?domain=a%60b", NULL, 400, "domain: "));
    cr_assert(answers("GET", "/v1/traefik?limit=1", NULL, 400, "limit: "));
    cr_assert(answers("GET", "/v1/traefik/a&domain=b", NULL, 400, "path: "));
}

/* Adds 4,000 services, and returns the CPU time that the list of their routers takes. */
static clock_t routers_cost(const char *prefix)
{
    char name[32];

    for (int i = 0; i < 4000; i++) {
        snprintf(name, sizeof name, "%s%05d", prefix, i);
        stage_peer(stage, STAGE_OWN, name + strlen(prefix), name, "{}");
    }
    clock_t began = clock();
    cr_assert(answers("GET", "/v1/traefik?domain=x", NULL, 200, "03999.x"));
    return clock() - began;
}

Test(traefik, capitals_do_not_make_routers_slower)
{
    clock_t lower = routers_cost("orders");

    cr_assert_lt(routers_cost("ORDERS"), 5 * lower + CLOCKS_PER_SEC / 50);
}

static void peer_checked_with_https(uint16_t check_port)
{
    const struct health health = {.by = STAGE_OTHER,
                                  .sight = 200,
                                  .at = {ADDR_IPV4, {192, 0, 2, 7}, check_port},
                                  .path = span_of_text("/health"),
                                  .uses_tls = true};
    uint8_t room[OBSERVED_MAX_BYTES];

    stage_peer_as(stage, STAGE_OTHER,
                  &(struct gossip_registration){.peer = {.peer_id = span_of_text("a"),
                                                         .archetypes = {span_of_text("web")},
                                                         .archetype_count = 1,
                                                         .address = span_of_text("192.0.2.7"),
                                                         .port = 8080,
                                                         .metadata = span_of_text("{}"),
                                                         .ttl_s = 300},
                                                .seen = health_write(&health, room)});
}

Test(traefik, https_check_sets_the_scheme_only_for_its_own_port)
{
    peer_checked_with_https(8080);
    cr_assert(answers("GET", "/v1/traefik/web", NULL, 200, "\"https://192.0.2.7:8080\""));
    peer_checked_with_https(9443);
    cr_assert(answers("GET", "/v1/traefik/web", NULL, 200, "\"http://192.0.2.7:8080\""));
}
