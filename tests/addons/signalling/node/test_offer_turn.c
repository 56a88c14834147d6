// SPDX-License-Identifier: Apache-2.0
/* test_offer_turn.c - a client's offers reach all other members of a torrent in turn */
#include <criterion/criterion.h>
#include <stdio.h>

#include "addons/signalling/node/signal_client.h"
#include "tests/node/asking.h"

#define CLIENTS_MAX 6

TestSuite(offer_turn, .init = stage_begin, .fini = stage_end);

static struct http_conn *clients[CLIENTS_MAX];
static int client_count;

static void announce(int sender, const char *offers)
{
    char message[256];

    snprintf(message, sizeof message,
             "{\"action\":\"announce\",\"info_hash\":\"iiiiiiiiiiiiiiiiiiii\","
             "\"peer_id\":\"%020d\",\"offers\":[%s]}",
             sender, offers);
    frame_say_text(clients[sender], message);
    frames_told(clients[sender]);
    frames_told(clients[sender]); /* lets the node deliver the offers */
}

static void join(int count)
{
    while (count-- > 0) {
        clients[client_count] = conn_upgraded("/tracker", "");
        frames_told(clients[client_count]);
        announce(client_count++, "");
    }
}

/* Sends one offer. Returns a bit for each client that has received it. */
static unsigned recipients_of(int sender, int offer_id)
{
    unsigned recipients = 0;
    char offer[64];

    snprintf(offer, sizeof offer, "{\"offer\":1,\"offer_id\":\"%d\"}", offer_id);
    announce(sender, offer);
    for (int i = 0; i < client_count; i++)
        recipients |= count_of(frames_told(clients[i]), "\"offer\"") > 0 ? 1U << i : 0;
    return recipients;
}

Test(offer_turn, offers_of_other_clients_do_not_affect_the_turn)
{
    unsigned reached[5] = {0};

    join(5);
    for (int offer_id = 0; offer_id < 4; offer_id++)
        for (int sender = 0; sender < 5; sender++)
            reached[sender] |= recipients_of(sender, offer_id);
    for (int sender = 0; sender < 5; sender++)
        cr_assert_eq(reached[sender], 0x1FU & ~(1U << sender));
}

Test(offer_turn, a_newcomer_makes_no_member_lose_its_turn)
{
    join(4);
    for (int offer_id = 1; recipients_of(0, offer_id) != 1U << 1; offer_id++)
        cr_assert_lt(offer_id, 3);
    join(1);
    cr_assert_eq(recipients_of(0, 10), 1U << 2);
    join(1);
    for (int member = 3; member < 6; member++)
        cr_assert_eq(recipients_of(0, 10 + member), 1U << member);
}

Test(offer_turn, a_repeated_offer_moves_on_only_after_a_while)
{
    struct offer_turn turn = {0};
    uint64_t first = offer_turn_take(&turn, 4, 1, 7, 1000).first;

    cr_assert_eq(offer_turn_take(&turn, 4, 1, 7, 1233).first, first);
    cr_assert_eq(offer_turn_take(&turn, 4, 1, 7, 1766).first, (first + 1) % 4);
    cr_assert_eq(offer_turn_take(&turn, 4, 1, 8, 1767).first, (first + 2) % 4, "another offer");
}

Test(offer_turn, clients_start_at_different_members)
{
    struct offer_turn turns[3] = {0};

    for (int i = 0; i < 3; i++)
        (void)offer_turn_take(&turns[i], 1000000, 1, 7, 1000);
    cr_assert(turns[0].first != turns[1].first || turns[0].first != turns[2].first);
}

Test(offer_turn, every_announce_is_spread_over_the_nodes)
{
    const uint32_t members[] = {100, 0, 300, 100};
    struct offer_turn turn = {0};
    uint64_t skipped;

    for (uint64_t hash = 0; hash < 50; hash++) {
        struct offer_choice choice = offer_turn_take(&turn, 500, 10, hash, 1000);

        for (int node = 0; node < 4; node++)
            cr_assert_eq(offer_choice_among(&choice, members[node], &skipped), members[node] / 50);
    }
}
