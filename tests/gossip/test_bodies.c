// SPDX-License-Identifier: Apache-2.0
/* test_bodies.c - a stream's BODY_LOG must be a whole SPREAD_BATCH or RANGE */
#include <criterion/criterion.h>

#include "gossip/state.h"
#include "tests/gossip/cast.h"

TestSuite(bodies, .fini = cast_end);

Test(bodies, truncated_and_other_messages_are_dropped)
{
    static const uint8_t nack[] = {BODY_LOG, 0x92, WIRE_NACK, 1};
    struct gossip_config config;
    cast_config(&config);
    struct cast *cast = cast_new(&config, 1, 1);
    struct wire_message part = {.type = WIRE_STREAM,
                                .stream = {.epoch = cast->core->epoch, .session = 1}};
    for (size_t len = 1; len <= sizeof nack; len++) {
        part.stream.number = part.stream.size = len;
        part.stream.bytes = span_of(nack, len);
        cast_say(cast, 0, &part);
    }
    cr_assert_eq(cast->core->stats.drops[DROP_MALFORMED], 3U);
    cr_assert_eq(cast->core->stats.drops[DROP_UNKNOWN_TYPE], 1U);
}
