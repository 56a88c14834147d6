// SPDX-License-Identifier: Apache-2.0
/* test_message_record.c - a message's data comes back from its record byte for byte */
#include "addons/messaging/node/messages/message_record.h"

#include <criterion/criterion.h>

#include "base/prng.h"

#define SEEDS 2000

/* Writes a record with this data, and checks that reading it as `kind` returns the same data. */
static bool comes_back(struct span data, enum journal_record_kind kind)
{
    struct message_record record;
    struct json_writer json;
    struct json_object whole;
    struct buffer text;

    buffer_init(&text, SIZE_MAX);
    writer_begin(&json, &text);
    writer_object_open(&json);
    writer_put_string(&json, "from", ",\"data\":");
    message_record_put_data(&json, data);
    writer_object_close(&json);
    cr_assert(json_object_read(&whole, buffer_span(&text)), "1.3.0 would delete this record");
    bool is_same =
        message_record_read(
            &record, &(struct journal_record){.kind = kind, .payload = buffer_span(&text)}) &&
        record.has_data && span_equal(record.data, data);
    message_record_free(&record);
    buffer_free(&text);
    return is_same;
}

Test(message_record, arbitrary_data_comes_back)
{
    static const char *const pieces[] = {
        "{",   "}",    "[",    "]", "\"",   "1",   ",\"data\":",
        "\n",  "\r\n", "\x1e", " ", "\xff", "\"}", "{\"aurora-base64\":\"",
        "MQ=="};

    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        struct buffer data;
        struct prng dice;

        prng_seed(&dice, (const uint8_t[32]){(uint8_t)seed, (uint8_t)(seed >> 8)});
        buffer_init(&data, SIZE_MAX);
        for (uint32_t count = prng_below(&dice, 6); count > 0; count--)
            buffer_add_text(&data, pieces[prng_below(&dice, sizeof pieces / sizeof *pieces)]);
        cr_assert(comes_back(buffer_span(&data), JOURNAL_RECORD), "seed %u", seed);
        buffer_free(&data);
    }
}

Test(message_record, data_of_the_maximum_depth_comes_back_even_after_a_rollback)
{
    char data[2 * JSON_DEPTH_MAX];

    memset(data, '[', JSON_DEPTH_MAX);
    memset(data + JSON_DEPTH_MAX, ']', JSON_DEPTH_MAX);
    cr_assert(comes_back(span_of(data, sizeof data), JOURNAL_RECORD));
    cr_assert(comes_back(span_of(data, sizeof data), JOURNAL_BARE_LINE));
}

Test(message_record, data_that_looks_wrapped_is_not_unwrapped)
{
    static const char *const texts[] = {"{\"aurora-base64\":\"MQ==\"}",
                                        "{\"aurora-base64\":\"XX0=\"}"};

    for (size_t i = 0; i < 2; i++) {
        cr_assert(comes_back(span_of_text(texts[i]), JOURNAL_RECORD));
        cr_assert(comes_back(span_of_text(texts[i]), JOURNAL_BARE_LINE));
    }
}

Test(message_record, a_bare_line_may_have_its_members_in_any_order)
{
    static const char *const lines[] = {"{\"data\":[1],\"to\":\"kai\"}",
                                        "{\"from\":\"mia\",\"data\":[1],\"to\":\"kai\"}"};
    struct message_record record;

    for (size_t i = 0; i < 2; i++) {
        struct journal_record line = {.kind = JOURNAL_BARE_LINE, .payload = span_of_text(lines[i])};

        cr_assert(message_record_read(&record, &line) && record.has_data);
        cr_assert(span_equal(record.data, span_of_text("[1]")));
        cr_assert_gt(json_object_member(&record.head, "to").len, 0U);
        message_record_free(&record);
    }
}
