// SPDX-License-Identifier: Apache-2.0
/* test_payload.c - jobs and answers arrive unchanged, whatever bytes they contain */
#include "addons/jobs/client/payload.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tools/client/json_text.h"

static const char *const contents[] = {
    "",
    "Guten Tag",
    "1.10",
    "1.10\n",
    "18446744073709551617",
    "1e400",
    "true",
    "null",
    "null\n",
    "\"x\"",
    "\"\"",
    "\"42\"",
    "{\"price\": 0.10}",
    "{\"price\": 0.10}\r\n",
    " [1, 2]",
    "Gr\xc3\xbc\xc3\x9f\x65\n",
    "\xff\x01",
    "\"half",
    "{\"a\"",
};
#define CONTENTS (sizeof contents / sizeof *contents)

/* Returns a message with these bytes as its payload. The caller frees it. */
static char *message_of(const char *bytes, enum payload_form form)
{
    char *message;
    size_t len;
    FILE *out = open_memstream(&message, &len);
    fputs("{\"type\":\"x\"", out);
    payload_write(out, bytes, strlen(bytes), form);
    fputc('}', out);
    fclose(out);
    return message;
}

typedef char *reader(const char *message, const json_t *said, size_t *len);

static void expect(reader *read, const char *message, const char *bytes)
{
    json_t *said = json_text_read(message, 0);
    size_t len;
    char *got = read(message, said, &len);
    cr_expect_str_eq(got, bytes, "%s", message);
    cr_expect_eq(len, strlen(bytes));
    free(got);
    json_decref(said);
}

static void expect_job(const char *message, const char *bytes)
{
    expect(payload_read_job, message, bytes);
}

/* Returns the message as a node forwards it: a JSON payload becomes a plain member. The caller
 * frees the message. */
static char *handed_on(const char *message, const char *bytes)
{
    char *own;
    if (strstr(message, "application/json") == NULL)
        return strdup(message);
    cr_assert(asprintf(&own, "{\"content_type\":\"application/json\",\"data\":%s}", bytes) > 0);
    return own;
}

Test(payload, jobs_and_answers_arrive_as_they_were_written)
{
    static const enum payload_form forms[] = {PAYLOAD_EXACT, PAYLOAD_BYTES};
    for (size_t i = 0; i < 2 * CONTENTS; i++) {
        const char *bytes = contents[i / 2];
        char *message = message_of(bytes, forms[i % 2]), *heard = handed_on(message, bytes);
        expect(payload_read_job, heard, bytes);
        free(message);
        free(heard);
    }
}

Test(payload, a_job_that_is_json_is_json_at_nodes_of_the_last_release)
{
    char *object = message_of("{\"price\": 0.10}", PAYLOAD_EXACT);
    char *longer = message_of("{\"price\": 0.10}\n", PAYLOAD_SHORT);
    cr_expect_str_eq(object, "{\"type\":\"x\",\"data\":{\"price\": 0.10}}");
    cr_expect_str_eq(longer, "{\"type\":\"x\",\"data\":{\"price\": 0.10}\n}");
    free(object);
    free(longer);
}

Test(payload, the_body_of_a_request_keeps_every_byte)
{
    expect_job("{\"data\":null,\"empty\":true}", "");
    expect_job("{\"data\":null}", "null");
    expect_job("{\"data\":{\"a\": 1.10}\n,\"job\":1}", "{\"a\": 1.10}\n");
    expect_job("{\"data\":\"x\",\"content_type\":\"Application/JSON; charset=utf-8\"}", "\"x\"");
    expect_job("{\"data\":\"x\",\"content_type\":\"text/plain\"}", "x");
    expect_job("{\"data\":\"eA==\",\"encoding\":\"base64\",\"content_type\":\"a/b+json\"}", "x");
    expect_job("{\"job\":1}", "");
}

Test(payload, json_is_returned_exactly_as_it_was_written)
{
    static const char *const answers[][2] = {
        {"{\"data\":1.10}", "1.10"},
        {"{\"data\":{\"a\":1}\n,\"content_type\":\"application/json\"}", "{\"a\":1}\n"},
        {"{\"data\":\"{\\\"a\\\":1}\\n\",\"content_type\":\"application/json\"}",
         "\"{\\\"a\\\":1}\\n\""},
        {"{\"data\":\"x\",\"content_type\":\"application/json\"}", "\"x\""},
    };
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++)
        expect_job(answers[i][0], answers[i][1]);
}
