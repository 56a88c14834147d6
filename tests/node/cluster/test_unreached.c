// SPDX-License-Identifier: Apache-2.0
/* test_unreached.c - which packets with an unknown key keep a restarted node out of service */
#include "node/cluster/unreached.h"

#include <criterion/criterion.h>

#include "node/system/symptoms.h"
#include "tests/gossip/samples.h"

#define START_MS  1000
#define MINUTE_MS 60000ull

static struct unreached unreached;
static struct blob *statement;
static struct alive alive;

static void report(enum member_state state, bool is_saved_only)
{
    struct gossip_event event = {
        .kind = GOSSIP_EVENT_MEMBER,
        .mono_ms = START_MS,
        .member = {.tag = 7, .state = state, .is_saved_only = is_saved_only, .alive = statement}};

    unreached_on_event(&unreached, &event);
}

static bool counts_at(const struct addr *sender, uint64_t now_ms)
{
    symptoms_note_unknown_key(sender, now_ms);
    return unreached_has_other_key(&unreached, now_ms);
}

static void begin(void)
{
    const struct key_pair pair = sample_pair(1);
    const struct sign_scope scope = sample_scope();

    alive = sample_alive(&pair);
    alive.addresses[alive.address_count++] = (struct addr){ADDR_IPV4, {198, 51, 100, 1}, 4747};
    statement = statement_of_alive(&alive, &pair, &scope);
    report(MEMBER_DEAD, true);
}

static void end(void)
{
    unreached_free(&unreached);
    blob_release(statement);
}

TestSuite(unreached, .init = begin, .fini = end);

Test(unreached, packet_from_another_address_does_not_count)
{
    struct addr stranger = alive.addresses[0];

    stranger.port += 100;
    cr_assert_not(counts_at(&stranger, START_MS));
}

Test(unreached, packet_counts_for_three_minutes)
{
    cr_assert(counts_at(&alive.addresses[alive.address_count - 1], START_MS));
    cr_assert(unreached_has_other_key(&unreached, START_MS + 3 * MINUTE_MS - 1));
    cr_assert_not(unreached_has_other_key(&unreached, START_MS + 3 * MINUTE_MS));
}

Test(unreached, packets_count_only_during_the_first_day)
{
    cr_assert(counts_at(&alive.addresses[0], START_MS + MINUTE_MS * 60 * 24 - 1));
    cr_assert_not(counts_at(&alive.addresses[0], START_MS + MINUTE_MS * 60 * 24));
}

Test(unreached, forgotten_member_does_not_count)
{
    report(MEMBER_FORGOTTEN, true);
    cr_assert_not(counts_at(&alive.addresses[0], START_MS));
}

Test(unreached, member_that_was_reached_does_not_count)
{
    report(MEMBER_ALIVE, false);
    cr_assert_not(counts_at(&alive.addresses[0], START_MS));
}
