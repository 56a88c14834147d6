// SPDX-License-Identifier: Apache-2.0
/* test_pages.c - the built-in web pages: paths, headers and caching */
#include "node/daemon/app/pages.h"

#include <criterion/criterion.h>
#include <string.h>

#include "node/http/answer_file.h"
#include "tests/node/asking.h"

TestSuite(pages, .init = stage_begin, .fini = stage_end);

/* Sends a GET request with additional header lines. Returns true if the response has this status
 * and contains the text. */
static bool serves(const char *target, const char *headers, int status, const char *text)
{
    return answers_to(headers, "GET", target, NULL, status, text);
}

Test(pages, they_have_short_names)
{
    cr_assert(serves("/", "", 200, "Content-Type: text/html; charset=utf-8"));
    cr_assert(serves("/demo", "", 200, "<!doctype html>"));
    cr_assert(serves("/clients/web/pages/try.js", "", 200, "Content-Type: text/javascript;"));
    cr_assert(serves("/sim", "", 200, "<title>Aurora simulator"));
}

/* A URL with a trailing slash must redirect, because the page's relative links would not work
 * there. */
Test(pages, a_slash_at_the_end_leads_to_the_page_without)
{
    cr_assert(serves("/demo/", "", 308, "Location: ../demo\r\n"));
    cr_assert(serves("/dev/demo/", "", 308, "Location: ../demo\r\n"));
    cr_assert(serves("/sim/", "", 308, "Location: ../sim\r\n"));
    cr_assert(serves("/dev/", "", 200, "<!doctype html>"));
}

Test(pages, who_wants_json_gets_the_list_of_routes)
{
    cr_assert(serves("/", "Accept: application/json\r\n", 200, "\"GET /discover\""));
    cr_assert(serves("/", "Accept: text/html, application/json\r\n", 200, "<!doctype html>"));
    cr_assert(serves("/", "Accept: */*\r\n", 200, "Vary: Accept, "));
    cr_assert(serves("/v1", "", 200, "\"GET /discover\""));
}

Test(pages, an_accept_header_in_two_lines_is_no_mistake)
{
    cr_assert(serves("/", "Accept: text/html\r\nAccept: text/plain\r\n", 200, "<!doctype html>"));
}

Test(pages, no_page_may_load_anything_from_another_host)
{
    cr_assert(serves("/demo", "", 200, "Content-Security-Policy: default-src 'none'; "));
    cr_assert(serves("/demo", "", 200, "script-src 'self' 'sha256-"));
    cr_assert(serves("/demo", "", 200, "connect-src 'self' http: https: ws: wss:;"));
    cr_assert(serves("/demo", "", 200, "X-Content-Type-Options: nosniff\r\n"));
}

Test(pages, only_scripts_that_the_build_has_put_into_a_page_may_run_there)
{
    cr_assert(serves("/sim", "", 200, "script-src 'self' 'sha256-"));
    cr_assert(serves("/sim", "", 200, " 'wasm-unsafe-eval'; "));
    cr_assert(serves("/sim", "", 200, "style-src 'self' 'sha256-"));
    cr_assert(serves("/clients/web/pages/mark.svg", "", 200, "script-src 'self'; "));
}

Test(pages, what_a_browser_has_is_not_sent_again)
{
    const struct page_file *file = pages_find(span_of_text("/demo"));

    cr_assert(etag_holds("/demo", file->etag));
    cr_assert(serves("/demo", "If-None-Match: \"other\"\r\n", 200, file->etag));
}

Test(pages, files_are_whole_and_named_for_what_they_are)
{
    cr_assert_gt(page_files_count, 1);
    for (size_t i = 0; i < page_files_count; i++) {
        const struct page_file *file = &page_files[i];

        cr_assert_gt(file->end, file->data, "%s", file->path);
        cr_assert_eq(*file->end, '\0', "%s", file->path);
        cr_assert_eq(pages_find(span_of_text(file->path)), file, "%s", file->path);
        for (size_t j = 0; j < i; j++)
            cr_assert_str_neq(file->path, page_files[j].path);
    }
}

Test(pages, bodies_are_in_memory_and_in_no_file)
{
    for (size_t i = 0; i < page_files_count; i++)
        for (int use = 0; use < 2 * ANSWER_FILE_MIN_USES; use++)
            cr_assert_not(answer_file_count_use(&stage->api.pages->bodies[i]));
}

Test(pages, the_module_is_among_them)
{
    cr_assert(serves("/clients/web/aurora.js", "", 200, "Content-Type: text/javascript;"));
}

Test(pages, only_reading_is_possible)
{
    char *answer = answer_to("POST", "/demo", "{}");

    cr_assert_eq(answer_status(answer), 405);
    cr_assert_not_null(strstr(answer, "Allow: GET, HEAD, OPTIONS"));
    answer = answer_to("HEAD", "/demo", NULL);
    cr_assert_eq(answer_status(answer), 200);
    cr_assert_null(strstr(answer, "<!doctype"));
    cr_assert_null(strstr(answer, "Content-Length: 0\r\n"));
}

Test(pages, other_paths_are_unknown_as_ever)
{
    cr_assert(serves("/demonstration", "", 404, "no such path"));
    cr_assert(serves("/clients/web/pages", "", 404, "no such path"));
    cr_assert(serves("/clients/web/pages/../../../etc/passwd", "", 404, "no such path"));
}

Test(pages, an_operator_may_switch_them_off)
{
    stage->api.options.has_pages = false;
    cr_assert(serves("/demo", "", 404, "no such path"));
    cr_assert(serves("/clients/web/pages/try.js", "", 404, "no such path"));
    cr_assert(serves("/", "", 200, "\"GET /discover\""));
}

Test(pages, who_understands_gzip_gets_less_to_read)
{
    const char *asked = "Accept-Encoding: deflate, gzip\r\n";

    cr_assert(serves("/", asked, 200, "Content-Encoding: gzip\r\n"));
    cr_assert_null(strstr(answer_to("GET", "/", NULL), "Content-Encoding"));
    for (size_t i = 0; i < page_files_count; i++) {
        const struct page_file *file = &page_files[i];

        cr_assert_eq(memcmp(file->packed, "\x1f\x8b", 2), 0, "%s", file->path);
        cr_assert_eq(*file->packed_end, '\0', "%s", file->path);
    }
}
