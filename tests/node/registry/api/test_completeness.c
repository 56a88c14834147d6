// SPDX-License-Identifier: Apache-2.0
/* test_completeness.c - what a node claims in each state, as docs/reference/consistency.md lists
 * it. tests/integration/registry/test_denials.py tries every route with real nodes. */
#include "node/registry/api/completeness.h"

#include <criterion/criterion.h>

#include "tests/node/asking.h"

TestSuite(completeness, .init = stage_begin, .fini = stage_end);

#define IN_SYNC .synced = true, .converged = true

static const struct row {
    struct gossip_status status;
    enum unready why;
    int unknown_peer, empty_list, list, accepted_list;
    bool has_nxdomain;
} rows[] = {
    {{IN_SYNC}, READY, 404, 200, 200, 200, true},
    {{IN_SYNC}, UNREADY_STARTING, 404, 200, 200, 200, true},
    {{IN_SYNC}, UNREADY_LEAVING, 404, 200, 200, 200, true},
    {{IN_SYNC, .awaits_members = AWAITS_LOST_SEED}, READY, 404, 200, 200, 200, true},
    {{IN_SYNC, .awaits_members = AWAITS_FIRST_SEED}, READY, 503, 503, 200, 200, false},
    {{IN_SYNC, .awaits_members = AWAITS_OTHER_MEMBERS}, READY, 503, 503, 200, 200, false},
    {{IN_SYNC, .awaits_members = AWAITS_ANY_MEMBER}, READY, 503, 503, 503, 200, false},
    {{.synced = true, .cut_off = true, .awaits_members = AWAITS_ANY_MEMBER},
     READY,
     503,
     503,
     503,
     200,
     false},
    {{.synced = true, .cut_off = true, .awaits_members = AWAITS_FIRST_SEED},
     READY,
     503,
     503,
     200,
     200,
     false},
    {{IN_SYNC}, UNREADY_UNHEARD, 503, 503, 503, 200, false},
    {{IN_SYNC}, UNREADY_BEHIND, 503, 503, 503, 200, false},
    {{IN_SYNC}, UNREADY_CUT_OFF, 503, 503, 503, 200, false},
    {{.synced = true, .cut_off = true, .lookups_fail = true}, READY, 503, 503, 503, 200, false},
    {{.synced = true, .cut_off = true}, READY, 404, 503, 503, 200, false},
    {{.synced = true}, READY, 503, 503, 503, 503, false},
    {{.synced = true, .outdated.tag = 1}, READY, 503, 503, 503, 503, false},
    {{IN_SYNC, .partial = true}, READY, 503, 503, 503, 503, false},
    {{.synced = false}, READY, 503, 503, 503, 503, false},
};

Test(completeness, each_state_denies_only_what_the_node_knows)
{
    static struct ready_sign sign;

    stage->api.options.ready = &sign;
    stage_peer(stage, STAGE_OTHER, "web-1", "web", "{}");
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct row *row = &rows[i];
        const char *converged = i < 3 ? "\"converged\":true" : "\"converged\":false";

        stage->api.view.status = row->status;
        sign.why = row->why;
        cr_assert(answers("GET", "/v1/status", NULL, 200, converged), "row %zu", i);
        cr_assert(answers("GET", "/v1/peers/web-1", NULL, 200, ""), "row %zu", i);
        cr_assert(answers("GET", "/v1/peers/db-1", NULL, row->unknown_peer, ""), "row %zu", i);
        cr_assert(answers("GET", "/v1/prometheus?archetype=db", NULL, row->empty_list, ""),
                  "row %zu", i);
        cr_assert(answers("GET", "/v1/traefik/db", NULL, row->empty_list, ""), "row %zu", i);
        cr_assert(answers("GET", "/v1/prometheus", NULL, row->list, ""), "row %zu", i);
        cr_assert(answers("GET", "/v1/traefik", NULL, row->list, ""), "row %zu", i);
        cr_assert(
            answers("GET", "/v1/traefik/db?allow_isolated=true", NULL, row->accepted_list, ""),
            "row %zu", i);
        enum completeness state = completeness_of(&row->status, row->why, false);
        cr_assert_eq(completeness_allows(state, CLAIM_NO_NAME), row->has_nxdomain, "row %zu", i);
    }
}

Test(completeness, unheard_node_has_a_stale_list_only_if_it_has_met_a_member)
{
    for (uint32_t members = 1; members <= 2; members++) {
        struct gossip_status status = {IN_SYNC, .members = members,
                                       .awaits_members = AWAITS_LOST_SEED};
        enum completeness state = completeness_of(&status, UNREADY_UNHEARD, false);

        cr_assert_not(completeness_allows(state, CLAIM_ABSENT | CLAIM_NO_NAME | CLAIM_LIST));
        cr_assert_eq(completeness_allows(state, CLAIM_STALE_LIST), members == 2);
    }
}

Test(completeness, refusal_names_the_cause_and_the_next_step)
{
    stage->api.view.status.awaits_members = AWAITS_FIRST_SEED;
    cr_assert(answers("GET", "/v1/peers/db-1", NULL, 503, "its seeds, so it may lack peers; run"));
    cr_assert(answers("GET", "/v1/traefik", NULL, 503, "Add allow_isolated=true"));
}
