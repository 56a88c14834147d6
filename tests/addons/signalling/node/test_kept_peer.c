// SPDX-License-Identifier: Apache-2.0
/* test_kept_peer.c - the tables in which a node finds its signalling clients */
#include <criterion/criterion.h>

#include "addons/signalling/node/signal_client.h"
#include "tests/node/asking.h"

TestSuite(kept_peer, .init = stage_begin, .fini = stage_end);

/* The node visits all members of a room for each newcomer. */
Test(kept_peer, peerjs_clients_do_not_form_a_room)
{
    const struct signal_clients *clients = signal_clients_of(&stage->api);

    cr_assert(says(frames_told(conn_upgraded("/peerjs?key=peerjs&id=a&token=t", "")), "OPEN"));
    cr_assert_eq(clients->by_id.count, 1U);
    cr_assert_eq(clients->by_room.count, 0U);
}
