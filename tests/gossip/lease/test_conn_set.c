// SPDX-License-Identifier: Apache-2.0
/* test_conn_set.c - a peer that is kept alive by several connections is removed when the last of
 * them has closed, no matter which nodes they go to */
#include "gossip/lease/conn_set.h"

#include <criterion/criterion.h>

#include "gossip/lease/command.h"
#include "gossip/lease/lease.h"
#include "tests/gossip/lone.h"

static struct cast *cast;

/* Registers a peer that is kept alive by a connection to this node. Actor 0 is another node. */
static void begin(void)
{
    cast = cast_new(NULL, 1, 1);
    cast_answer_all(cast, true);
    cast_run(cast, 2000);
    struct gossip_registration registration = lone_registration("p", 15);
    registration.conn_set = 1;
    cr_assert_eq(lone_register(cast, &registration).result, RESULT_OK);
}

TestSuite(conn_set, .init = begin, .fini = cast_end);

/* Runs a heartbeat at the peer's home node, as if `node` had forwarded it for the connection set
 * `conn_set`. If `is_farewell`, it reports that the set's last connection has closed. */
static struct gossip_reply says(uint64_t node, uint64_t conn_set, bool is_farewell)
{
    struct command command = {.kind = COMMAND_HEARTBEAT,
                              .peer_id = span_of_text("p"),
                              .origin = node,
                              .conn_set = conn_set,
                              .is_farewell = is_farewell};
    struct gossip_reply reply = {0};
    cast->core->now = cast->now;
    command_run(cast->core, registry_peer(cast->core, command.peer_id), &command, &reply);
    blob_release(reply.record);
    reply.record = NULL;
    cast_drain(cast);
    return reply;
}

Test(conn_set, the_only_one_ends_the_peer)
{
    cr_assert_eq(says(cast->core->tag, 1, true).expires_in_ms, 0U);
    cr_assert_not(cast_sees(cast, "p"));
}

Test(conn_set, the_last_one_ends_the_peer)
{
    says(cast->actors[0].tag, 1, false);
    says(cast->core->tag, 2, false);
    cr_assert_gt(says(cast->core->tag, 1, true).expires_in_ms, 0U);
    cr_assert_gt(says(cast->actors[0].tag, 1, true).expires_in_ms, 0U);
    cr_assert(cast_sees(cast, "p"));
    says(cast->core->tag, 2, true);
    cr_assert_not(cast_sees(cast, "p"));
}

Test(conn_set, one_that_is_not_known_ends_nothing)
{
    says(cast->core->tag, 2, true);
    cr_assert(cast_sees(cast, "p"));
    lone_register_id(cast, "p", 15); /* a new registration, without a connection */
    says(cast->core->tag, 1, true);
    cr_assert(cast_sees(cast, "p"));
}

Test(conn_set, one_that_is_silent_for_a_ttl_does_not_count)
{
    says(cast->actors[0].tag, 1, false);
    cast_run(cast, 10000);
    says(cast->core->tag, 1, false);
    cast_run(cast, 5000);
    says(cast->core->tag, 1, true);
    cr_assert_not(cast_sees(cast, "p"));
}

Test(conn_set, a_node_that_is_dead_keeps_nothing)
{
    says(cast->actors[0].tag, 1, false);
    cast_set_state(cast, 0, MEMBER_DEAD);
    says(cast->core->tag, 1, true);
    cr_assert_not(cast_sees(cast, "p"));
}

Test(conn_set, newer_set_on_an_unreachable_node_keeps_the_lease)
{
    cast_run(cast, 1000);
    says(cast->actors[0].tag, 1, false);
    cast_set_state(cast, 0, MEMBER_DEAD);
    says(cast->core->tag, 1, false);
    cr_assert_gt(says(cast->core->tag, 1, true).expires_in_ms, 0U);
    cr_assert(cast_sees(cast, "p"));
}

/* The client moves here and back again. Its farewell from the other node was lost in between. */
Test(conn_set, older_set_on_an_unreachable_node_keeps_the_lease_if_it_has_renewed_since)
{
    says(cast->actors[0].tag, 1, false);
    says(cast->core->tag, 1, true);
    cast_run(cast, 1000);
    says(cast->core->tag, 1, false);
    cast_run(cast, 1000);
    says(cast->actors[0].tag, 1, false);
    cast_set_state(cast, 0, MEMBER_DEAD);
    cr_assert_gt(says(cast->core->tag, 1, true).expires_in_ms, 0U);
    cr_assert(cast_sees(cast, "p"));
}

Test(conn_set, set_on_a_dead_node_keeps_nothing_after_the_client_has_reconnected)
{
    says(cast->actors[0].tag, 1, false);
    says(cast->core->tag, 1, true);
    cast_run(cast, 1000);
    says(cast->actors[0].tag, 1, false);
    cast_run(cast, 1000);
    says(cast->core->tag, 1, false);
    cast_set_state(cast, 0, MEMBER_DEAD);
    says(cast->core->tag, 1, true);
    cr_assert_not(cast_sees(cast, "p"));
}
