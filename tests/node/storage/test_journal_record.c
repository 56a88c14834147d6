// SPDX-License-Identifier: Apache-2.0
/* test_journal_record.c - records come back unchanged or not at all, and payloads cannot pose as
 * records */
#include "node/storage/journal_record.h"

#include <criterion/criterion.h>
#include <string.h>

#include "base/prng.h"

#define SEEDS   200
#define RECORDS 8

static struct buffer file, found;

static void begin(void)
{
    buffer_init(&file, SIZE_MAX);
    buffer_init(&found, SIZE_MAX);
}

static void end(void)
{
    buffer_free(&file);
    buffer_free(&found);
}

TestSuite(journal_record, .init = begin, .fini = end);

static void put(const char *payload)
{
    journal_record_put(&file, span_of_text(payload));
}

/* Describes the first `len` bytes of the file: [record], (bare line), and ! for damage. */
static const char *described(size_t len, enum journal_lines lines)
{
    struct journal_reader reader;
    struct journal_record record;

    buffer_clear(&found);
    journal_reader_begin(&reader, span_of(file.data, len), lines);
    while (journal_reader_next(&reader, &record)) {
        buffer_add(&found, &"[(!"[record.kind], 1);
        buffer_add_span(&found, record.payload);
        buffer_add(&found, &"])"[record.kind], record.kind != JOURNAL_DAMAGE);
    }
    buffer_add(&found, "", 1);
    return found.data;
}

/* The example in docs/internals/protocol.md. Files on disk depend on these bytes. */
Test(journal_record, format_is_stable)
{
    put("{\"name\":\"kai\",\"gone\":1798270000000}");
    put("a\n\r\x1e");
    buffer_add(&file, "", 1);
    cr_assert_str_eq(file.data,
                     "\x1e"
                     "00000023 41e08efbb3fcbc8b\n{\"name\":\"kai\",\"gone\":1798270000000}\n\x1e"
                     "00000007 d453f2c031c5c229\na\r \r\t\r^\n");
}

Test(journal_record, arbitrary_payloads_come_back_unchanged)
{
    static const char special[] = "\n\r\x1e \t^-0";

    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        uint8_t payloads[RECORDS][64];
        size_t lens[RECORDS], count = 0;
        struct journal_reader reader;
        struct journal_record record;
        struct prng dice;

        prng_seed(&dice, (const uint8_t[32]){(uint8_t)seed});
        buffer_clear(&file);
        for (size_t i = 0; i < RECORDS; i++) {
            lens[i] = 1 + prng_below(&dice, sizeof payloads[i]);
            for (size_t at = 0; at < lens[i]; at++)
                payloads[i][at] = prng_below(&dice, 2) == 0
                                      ? (uint8_t)special[prng_below(&dice, sizeof special)]
                                      : (uint8_t)prng_below(&dice, 256);
            journal_record_put(&file, span_of(payloads[i], lens[i]));
        }
        journal_reader_begin(&reader, buffer_span(&file), (enum journal_lines)(seed % 3));
        for (; journal_reader_next(&reader, &record); count++)
            cr_assert(count < RECORDS && record.kind == JOURNAL_RECORD &&
                          span_equal(record.payload, span_of(payloads[count], lens[count])),
                      "seed %u, record %zu", seed, count);
        cr_assert_eq(count, RECORDS, "seed %u", seed);
    }
}

Test(journal_record, any_changed_byte_loses_only_its_record_and_releases_no_record_inside_it)
{
    struct buffer inner;

    buffer_init(&inner, SIZE_MAX);
    buffer_add_text(&inner, "\n");
    journal_record_put(&inner, span_of_text("forged"));
    put("");
    size_t first = file.len;
    journal_record_put(&file, buffer_span(&inner));
    size_t last = file.len;
    put("after");
    for (size_t at = first; at < last; at++) {
        for (int change = 1; change < 256; change++) {
            file.data[at] ^= (char)change;
            const char *text = described(file.len, JOURNAL_LINES_JSON);
            if (text[0] != '!' || strcmp(text + strspn(text, "!"), "[after]") != 0)
                cr_assert_fail("byte %zu xor %d: %s", at, change, text);
            file.data[at] ^= (char)change;
        }
    }
    buffer_free(&inner);
}

Test(journal_record, a_record_can_follow_a_torn_one)
{
    for (size_t cut = 1; cut < JOURNAL_HEADER_BYTES + sizeof "torn"; cut++) {
        buffer_clear(&file);
        put("before");
        put("torn");
        file.len -= cut;
        cr_assert_str_eq(described(file.len, JOURNAL_LINES_FIRST), "[before]!");
        put("after");
        cr_assert_str_eq(described(file.len, JOURNAL_LINES_FIRST), "[before]![after]");
    }
}

Test(journal_record, bare_lines_count_only_where_the_old_release_wrote_them)
{
    buffer_add_text(&file, "one\n\ntor");
    put("two");
    buffer_add_text(&file, "three\n");
    put("torn");
    file.len -= 2;
    buffer_add_text(&file, "\nfour\n");
    cr_assert_str_eq(described(file.len, JOURNAL_LINES_FIRST), "(one)(tor)[two]!!");
    cr_assert_str_eq(described(file.len, JOURNAL_LINES_ANYWHERE), "(one)(tor)[two](three)!(four)");
}

Test(journal_record, a_line_inside_bare_json_is_never_an_entry)
{
    buffer_add_text(&file, "{\"data\":[\n{\"x\":1}\n,\r\n{\"x\":2}\n\n]\n}\n{\"next\":1}\n");
    cr_assert_str_eq(described(file.len, JOURNAL_LINES_JSON),
                     "({\"data\":[\n{\"x\":1}\n,\r\n{\"x\":2}\n\n]\n})({\"next\":1})");
    for (size_t len = 1; len < file.len; len++)
        cr_assert_null(strstr(described(len, JOURNAL_LINES_JSON), "({\"x\""), "cut at %zu", len);
}

Test(journal_record, a_gap_is_skipped_unless_its_header_is_damaged)
{
    put("before");
    size_t at = file.len;
    put("outdated");
    journal_record_gap(file.data + at, file.len - at);
    put("after");
    cr_assert_str_eq(described(file.len, JOURNAL_LINES_FIRST), "[before][after]");
    file.data[at + 7] = '2';
    cr_assert_str_eq(described(file.len, JOURNAL_LINES_FIRST), "[before]![after]");
}
