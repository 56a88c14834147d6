// SPDX-License-Identifier: Apache-2.0
/* test_event_cost.c - the work for an event about one member does not grow with the cluster */
#include <criterion/criterion.h>
#include <stdio.h>

#include "node/cluster/narrate.h"

#include "tests/node/log_heard.h"
#include "tests/node/restarts.h"
#include "tests/support/instructions.h"

TestSuite(event_cost, .init = restarts_begin, .fini = restarts_end);

#define FEW  20
#define MANY 2000

static struct gossip_event member_event(uint64_t tag, enum member_state state)
{
    return (struct gossip_event){.kind = GOSSIP_EVENT_MEMBER,
                                 .member = {.tag = tag, .state = state, .epoch = STAGE_EPOCH}};
}

/* Adds members with one peer each. */
static void members_add(struct narrator *narrator, unsigned first, unsigned last)
{
    for (unsigned tag = first; tag <= last; tag++) {
        struct gossip_event event = member_event(tag, MEMBER_ALIVE);
        char name[16];

        snprintf(name, sizeof name, "p%u", tag);
        narrate_event(narrator, &event);
        stage_event(stage, event);
        stage_peer(stage, tag, name, "web", "{}");
    }
}

static size_t departure_cost(struct narrator *narrator, uint64_t tag)
{
    struct gossip_event event = member_event(tag, MEMBER_LEFT);

    instructions_begin();
    narrate_event(narrator, &event);
    view_apply(&stage->api.view, &event);
    stage_home(stage, tag, HOME_GONE, stage->wall_ms);
    return instructions_end();
}

Test(event_cost, a_departure_visits_neither_all_members_nor_all_peers)
{
    if (!instructions_can_count())
        cr_skip_test("instructions cannot be counted in this build");
    struct narrator *narrator = narrator_new(STAGE_OWN);

    log_listen(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    members_add(narrator, 1, FEW);
    (void)departure_cost(narrator, 1); /* the first call also resolves symbols */
    size_t few = departure_cost(narrator, 2);
    members_add(narrator, FEW + 1, MANY);
    size_t many = departure_cost(narrator, 3);
    cr_assert_lt(many, few + 2 * (size_t)MANY, "%zu instructions grew to %zu", few, many);
    narrator_free(narrator);
}
