// SPDX-License-Identifier: Apache-2.0
/* test_message_retry.c - the encoding of a message's number of attempts */
#include <criterion/criterion.h>

#include "addons/messaging/node/messages/message_retry.h"

Test(message_retry, only_large_counts_need_the_wide_form)
{
    static const uint32_t cases[][2] = {{1, 6},    {253, 6},    {254, 10},
                                        {255, 10}, {70000, 10}, {ATTEMPTS_UNKNOWN, 6}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char room[16];
        struct buffer out;

        buffer_init_in(&out, room, sizeof room);
        message_retry_put(&out, 0, (struct message_retry){cases[i][0], 7});
        struct bytes_reader reader = {.rest = buffer_span(&out)};
        struct message_retry read = message_retry_take(&reader, 0);
        cr_assert(out.len == cases[i][1] && !reader.is_short);
        cr_assert(read.attempts == cases[i][0] && read.delay_ms == 7);
    }
}
