// SPDX-License-Identifier: Apache-2.0
/* test_model_request.c - which model and conversation are read from a request */
#include "addons/jobs/node/proxy/model_request.h"

#include <criterion/criterion.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/support/guard.h"

static struct model_request read_request(const char *path, const char *type, const char *body,
                                         size_t len)
{
    struct model_request request;
    uint8_t *copy = guard_copy(body, len);

    model_request_read(&request, span_of_text(path), span_of("", 0), span_of_text(type),
                       span_of(copy, len));
    guard_free(copy, len);
    return request;
}

static struct model_request read_json(const char *body)
{
    return read_request("/v1/responses", "", body, strlen(body));
}

static bool names(struct model_request request, const char *model)
{
    return span_equal(span_of(request.model, request.model_len), span_of_text(model));
}

static const char *const texts[] = {
    "model", "\\", "\"", "\\\"", "}", "]",       "{\"model\":\"x\"}",
    "a/b",   ",",  ":",  "",     " ", "\xc3\xa4"};
#define TEXT(seed) texts[(size_t)rand_r(seed) % (sizeof texts / sizeof texts[0])]

static json_t *random_value(unsigned *seed, int depth) /* NOLINT(misc-no-recursion): depth <= 4 */
{
    int kind = depth == 0 ? 0 : depth == 4 ? 2 + rand_r(seed) % 3 : rand_r(seed) % 5;
    json_t *value = kind == 0   ? json_object()
                    : kind == 1 ? json_array()
                    : kind == 2 ? json_integer(rand_r(seed))
                                : json_string(TEXT(seed));

    for (int i = rand_r(seed) % 8; kind < 2 && i > 0; i--)
        if (kind == 0)
            json_object_set_new(value, TEXT(seed), random_value(seed, depth + 1));
        else
            json_array_append_new(value, random_value(seed, depth + 1));
    return value;
}

Test(model_request, the_model_is_the_one_that_a_json_parser_finds)
{
    unsigned named = 0;

    for (unsigned first = 1; first <= 3000; first++) {
        unsigned seed = first;
        json_t *object = random_value(&seed, 0);
        const char *model = json_string_value(json_object_get(object, "model"));
        char *text =
            json_dumps(object, first % 2 ? JSON_COMPACT : JSON_INDENT(1) | JSON_ENSURE_ASCII);
        cr_assert(names(read_json(text), model != NULL ? model : ""), "seed %u: %s", first, text);
        (void)read_request("/api/chat", "", text, (size_t)rand_r(&seed) % strlen(text));
        named += model != NULL;
        free(text);
        json_decref(object);
    }
    cr_assert_gt(named, 100);
}

Test(model_request, a_form_field_is_found_after_a_file_that_imitates_it)
{
    static const char form[] =
        "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"model\"\r\n\r\n"
        "name=\"model\"\r\n\r\nfox\r\n--b\r\nContent-Disposition: form-data; name=\"model\"\r\n"
        "Content-Type: text/plain\r\n\r\nowl\r\n--b--\r\n";
    const char *type = "Multipart/Form-Data; boundary=\"b\"; charset=utf-8";

    cr_assert(names(read_request("/", type, form, sizeof form - 1), "owl"));
    for (size_t len = 0; len < sizeof form; len++)
        cr_assert_not(names(read_request("/", type, form, len), "fox"));
}

#define FORM              "multipart/form-data; boundary=XX"
#define NAMED             "Content-Disposition: form-data; name=\"model\""
#define FIELD(head, text) "--XX\r\n" head "\r\n\r\n" text "\r\n"
#define END               "--XX--\r\n"

Test(model_request, a_form_is_read_only_if_all_servers_read_it_alike)
{
    static const struct {
        const char *model, *type, *body; /* `model` is NULL if the form is refused */
    } cases[] = {
        {"owl", "multipart/form-data;Boundary=\"XX\"", "text\r\n" FIELD(NAMED, "owl") "--XX--"},
        {"owl", FORM, /* .NET and Java */
         FIELD("Content-Type: text/plain; charset=UTF-8\r\nContent-Transfer-Encoding: 8bit\r\n"
               "content-disposition: form-data; name=model",
               "owl") END},
        {"", FORM,
         FIELD("Content-Disposition: form-data; name=f; filename=\"\\\"; name=model; \xc3\xa4\"; "
               "filename*=utf-8''a",
               "fox") END},
        {"owl", "application/x-www-form-urlencoded", "a=b&mod%65l=owl"},
        {NULL, "application/x-www-form-urlencoded", "model=fox&model=owl"},
        {NULL, "text/plain", "model: owl"},
        {NULL, "multipart/form-data", FIELD(NAMED, "owl") END},
        {NULL, FORM "; boundary=YY", FIELD(NAMED, "owl") END},
        {NULL, FORM "; charset=utf-7", FIELD(NAMED, "owl") END},
        {NULL, FORM, FIELD(NAMED, "fox") FIELD(NAMED, "owl") END},
        {NULL, FORM, FIELD(NAMED, "fox") END FIELD(NAMED, "owl")},
        {NULL, FORM, FIELD(NAMED, "owl")},
        {NULL, FORM, "{}\r\n" FIELD(NAMED, "owl") END},
        {NULL, FORM, "--XX\n" NAMED "\n\nowl\n--XX--\n"},
        {NULL, FORM, FIELD(NAMED, "\xef\xbb\xbfowl") END},
        {NULL, FORM, FIELD(NAMED "\r\nContent-Transfer-Encoding: base64", "b3ds") END},
        {NULL, FORM, FIELD(NAMED "\r\nContent-Type: text/plain; charset=utf-7", "owl") END},
        {NULL, FORM, FIELD("Content-Disposition: form-data; name*=UTF-8''model", "owl") END},
        {NULL, FORM, FIELD("Content-Disposition: form-data; name = \"model\"", "owl") END},
        {NULL, FORM, FIELD("Content-Disposition: form-data; name=\"mo\\del\"", "owl") END},
        {NULL, FORM, FIELD("Content-Disposition: form-data;\r\n name=\"model\"", "owl") END},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct model_request request = read_request("/v1/audio/transcriptions", cases[i].type,
                                                    cases[i].body, strlen(cases[i].body));
        cr_assert_eq(request.fault != MODEL_FAULT_NONE, cases[i].model == NULL, "case %zu", i);
        cr_assert(cases[i].model == NULL || names(request, cases[i].model), "case %zu", i);
    }
}

Test(model_request, a_later_turn_has_the_key_of_the_earlier_request)
{
    struct model_request first = read_json("{\"input\":\"a\"}");
    struct model_request later =
        read_json("{\"input\":[{\"role\":\"user\",\"content\":[{\"text\":\"a\"}]},"
                  "{\"type\":\"function_call\"},{\"role\":\"user\",\"content\":\"c\"}]}");

    cr_assert(first.whole != 0 && first.turns[0] == 0);
    cr_assert(later.turns[0] == first.whole && later.whole != first.whole);
    cr_assert_neq(read_json("{\"input\":\"b\"}").whole, first.whole);
}

Test(model_request, a_stored_id_has_the_same_key_wherever_it_appears)
{
    struct span event = span_of_text("data: {\"item_id\":\"x\",\"response\":{\"id\": \"r_1\"}}");
    uint64_t key = model_request_next_stored(&event);

    cr_assert(key != 0 && model_request_next_stored(&event) == 0);
    cr_assert_eq(read_json("{\"previous_response_id\":\"r_1\"}").stored, key);
    cr_assert_eq(read_json("{\"conversation\":{\"id\":\"r_1\"}}").stored, key);
    cr_assert_eq(read_request("/v1/responses/r_1/cancel", "", "", 0).stored, key);
    cr_assert_eq(read_json("{\"previous_response_id\":null}").stored, 0);
}
