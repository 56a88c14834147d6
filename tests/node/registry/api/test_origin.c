// SPDX-License-Identifier: Apache-2.0
/* test_origin.c - which websites may send requests that change something */
#include "node/registry/api/origin.h"

#include <criterion/criterion.h>

#include "node/system/net.h"

#define NAMED "https://a.example"
#define HOST  "10.0.0.1:4780"

static struct origin_names names;

static void begin(void)
{
    names = (struct origin_names){.host_name = "eu-1", .own_url = "https://node.example/aurora"};
}

TestSuite(origin, .init = begin);

/* Returns the error if a page from `origin` sends a request to `host`, or NULL if that is
 * allowed. */
static const char *refusal(const char *host, const char *origin, const char *allowed)
{
    struct http_request request = {.method = METHOD_POST};

    request.headers[HEADER_HOST] = span_of_text(host);
    if (origin != NULL)
        request.headers[HEADER_ORIGIN] = span_of_text(origin);
    return origin_refusal(&request, allowed, &names);
}

static bool may_write(const char *host, const char *origin, const char *allowed)
{
    return refusal(host, origin, allowed) == NULL;
}

Test(origin, programs_and_the_named_site_may_write)
{
    cr_assert(may_write(HOST, NULL, NAMED));
    cr_assert(may_write(HOST, "https://a.example", NAMED));
    cr_assert(may_write(HOST, "null", "null"), "pages from files");
}

Test(origin, pages_of_other_sites_may_not)
{
    static const char *const others[] = {
        "https://b.example",     "http://a.example",      "https://a.example:8443", "null",
        "https://a.example.org", "http://10.0.0.1:47801", "https://a.exampl",       "://"};

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        cr_assert_not(may_write(HOST, others[i], NAMED), "%s", others[i]);
        cr_assert(may_write(HOST, others[i], "*"), "%s", others[i]);
    }
}

Test(origin, the_nodes_own_pages_may_write_also_behind_a_proxy)
{
    cr_assert(may_write(HOST, "http://10.0.0.1:4780", NAMED));
    cr_assert(may_write("[fd00::1]:4780", "http://[fd00::1]:4780", NAMED));
    cr_assert(may_write("localhost:4780", "http://localhost:4780", NAMED));
    cr_assert(may_write("EU-1:80", "http://eu-1", NAMED));
    cr_assert(may_write(HOST, "https://node.example", NAMED));
    names.own_url = "https://node.example:443";
    cr_assert(may_write(HOST, "https://node.example", NAMED));
}

/* Protects against DNS rebinding: an attacker can make the name of their own site point to this
 * node's address. */
Test(origin, a_site_that_calls_the_node_by_its_own_name_is_another_site)
{
    cr_assert_not(may_write("evil.example:4780", "http://evil.example:4780", NAMED));
    cr_assert_not(may_write("evil.example", "https://evil.example", NAMED));
    cr_assert_not(may_write("eu-1.evil.example", "https://eu-1.evil.example", NAMED));
    cr_assert_not_null(
        strstr(refusal("node1.example", "https://node1.example", NAMED), "--http-url"));
}

/* Some browsers send no `Origin` header. For those, `Sec-Fetch-Site` tells whether the page belongs
 * to the same site. */
Test(origin, a_page_without_an_origin_is_known_by_its_distance)
{
    struct http_request request = {.method = METHOD_POST};

    request.headers[HEADER_FETCH_SITE] = span_of_text("same-origin");
    cr_assert_null(origin_refusal(&request, NAMED, &names));
    request.headers[HEADER_FETCH_SITE] = span_of_text("cross-site");
    cr_assert_not_null(origin_refusal(&request, NAMED, &names));
    cr_assert_null(origin_refusal(&request, "*", &names));
}

static bool get_is_strangers(const char *host, enum http_header header, const char *value,
                             const char *site)
{
    struct http_request request = {.method = METHOD_GET};

    names.is_local = true;
    names.port = 4780;
    request.headers[HEADER_HOST] = span_of_text(host);
    request.headers[header] = span_of_text(value);
    request.headers[HEADER_FETCH_SITE] = span_of_text(site);
    return origin_is_stranger(&request, "*", &names);
}

Test(origin, a_prefetch_or_a_redirected_visit_counts_as_another_sites)
{
    cr_assert(get_is_strangers("127.0.0.1:4780", HEADER_PURPOSE, "prefetch;prerender", "none"));
    cr_assert(get_is_strangers("127.0.0.1:4780", HEADER_PURPOSE, "prefetch", ""));
    cr_assert(get_is_strangers("127.0.0.1:4780", HEADER_ACCEPT, "text/html,*/*", "none"));
    cr_assert_not(get_is_strangers("127.0.0.1:4780", HEADER_PURPOSE, "prefetch", "same-origin"));
    cr_assert_not(get_is_strangers("127.0.0.1:4780", HEADER_ACCEPT, "*/*", "none"), "an extension");
}

Test(origin, addresses_that_get_no_fetch_metadata_count_as_another_sites)
{
    static const char *const hiding[] = {"0.0.0.0:4780", "[::ffff:7f00:1]:4780", "[::]:4780",
                                         "eu-1:4780", "node.example:4780"};
    static const char *const telling[] = {"127.0.0.1:4780", "[::1]:4780", "localhost:4780"};

    for (size_t i = 0; i < sizeof hiding / sizeof hiding[0]; i++)
        cr_assert(get_is_strangers(hiding[i], HEADER_USER_AGENT, "Mozilla/5.0", ""), "%s",
                  hiding[i]);
    /* PowerShell also calls itself Mozilla. */
    for (size_t i = 0; i < sizeof telling / sizeof telling[0]; i++)
        cr_assert_not(get_is_strangers(telling[i], HEADER_USER_AGENT, "Mozilla/5.0", ""));
    for (size_t i = 0; i < sizeof hiding / sizeof hiding[0]; i++)
        cr_assert_not(get_is_strangers(hiding[i], HEADER_USER_AGENT, "curl/8", ""));
}

Test(origin, at_a_node_for_one_machine_only_its_own_pages_may_write)
{
    static const char *const here[] = {
        "http://localhost:5173", "https://LOCALHOST",      "http://app.localhost:8080",
        "http://127.0.0.1:8000", "http://127.1.2.3",       "http://[::1]:3000",
        "http://0.0.0.0:8000",   "http://eu-1:8080",       "tauri://localhost",
        "https://node.example",  "http://node.example:81", "http://127.0.0.1:4780"};
    static const char *const elsewhere[] = {
        "https://a.example",
        "http://localhost.evil.example",
        "http://evil-localhost",
        "http://127.0.0.1.evil.example",
        "http://10.0.0.7:8000",
        "http://[fd00::1]",
        "http://eu-10",
        "https://node.example.evil.example",
        "null",
        "file://",
        "://",
        "localhost",
    };

    names.is_local = true;
    for (size_t i = 0; i < sizeof here / sizeof here[0]; i++)
        cr_assert(may_write("127.0.0.1:4780", here[i], "*"), "%s", here[i]);
    for (size_t i = 0; i < sizeof elsewhere / sizeof elsewhere[0]; i++) {
        const char *text = refusal("127.0.0.1:4780", elsewhere[i], "*");

        cr_assert_not_null(text, "%s", elsewhere[i]);
        cr_assert_not_null(strstr(text, "--cors-origin"), "%s", text);
    }
    cr_assert(may_write("127.0.0.1:4780", NULL, "*"), "a program");
    cr_assert(may_write("127.0.0.1:4780", "null", "null"), "a page from a file");
    cr_assert(may_write("127.0.0.1:4780", "http://localhost:5173", "null"));
    cr_assert_not(may_write("127.0.0.1:4780", "https://a.example", "null"));
    cr_assert(may_write("10.0.0.1:80", "http://10.0.0.1", "*"), "its own page, forwarded");
    names.host_name = "";
    cr_assert_not(may_write("127.0.0.1:4780", "http://", "*"));
}

/* A web page cannot send the headers of agent protocols, such as A2A-Extensions, because the
 * browser's preflight for them is refused. So a client that sends them is a program, and
 * allowed. */
Test(origin, programs_that_name_a_site_are_known_by_the_headers_of_agents)
{
    struct http_request request = {.method = METHOD_POST};

    names.is_local = true;
    request.headers[HEADER_HOST] = span_of_text("127.0.0.1:4780");
    request.headers[HEADER_ORIGIN] = span_of_text("https://a.example");
    cr_assert_not_null(origin_refusal(&request, "*", &names));
    request.headers[HEADER_AGENTS] = span_of_text("a2a-extensions: x\n");
    cr_assert_null(origin_refusal(&request, "*", &names));
    request.headers[HEADER_FETCH_SITE] = span_of_text("cross-site");
    cr_assert_not_null(origin_refusal(&request, "*", &names), "a browser's word");
    request.headers[HEADER_FETCH_SITE] = span_of("", 0);
    request.headers[HEADER_ORIGIN] = span_of_text("http://a.example:4780");
    request.headers[HEADER_HOST] = span_of_text("a.example:4780");
    cr_assert_not_null(origin_refusal(&request, "*", &names), "no preflight stands before that");
}

/* Returns true if a request with this header counts as one from this machine. */
static bool is_here(const char *from, enum http_header header, const char *value)
{
    struct http_request request = {.method = METHOD_GET};

    cr_assert(net_parse(from, 0, &request.from));
    request.headers[HEADER_HOST] = span_of_text("127.0.0.1:4780");
    request.headers[header] = span_of_text(value);
    return origin_is_this_machine(&request, &names);
}

Test(origin, this_machine_is_no_other_sites_page_and_no_proxy)
{
    cr_assert(is_here("127.0.0.1", HEADER_HOST, "localhost:4780"));
    cr_assert(is_here("::1", HEADER_HOST, "[::1]:4780"));
    cr_assert(is_here("127.0.0.1", HEADER_ORIGIN, "http://127.0.0.1:4780"));
    cr_assert_not(is_here("192.0.2.7", HEADER_HOST, "127.0.0.1:4780"));
    cr_assert_not(is_here("127.0.0.1", HEADER_HOST, "node.example"), "a proxy, or DNS rebinding");
    cr_assert_not(is_here("127.0.0.1", HEADER_HOST, "192.0.2.1:4780"));
    cr_assert_not(is_here("127.0.0.1", HEADER_FORWARDED_FOR, "192.0.2.7"));
    cr_assert_not(is_here("127.0.0.1", HEADER_VIA, "1.1 proxy"));
    cr_assert_not(is_here("127.0.0.1", HEADER_FETCH_SITE, "cross-site"));
    cr_assert_not(is_here("127.0.0.1", HEADER_ORIGIN, "https://a.example"));
    cr_assert_not(is_here("127.0.0.1", HEADER_ORIGIN, "null"));
    cr_assert_not(is_here("127.0.0.1", HEADER_ORIGIN, "http://127.0.0.1:3000"), "another server");
    names.is_local = true;
    cr_assert(is_here("127.0.0.1", HEADER_ORIGIN, "http://127.0.0.1:4781"), "another node's page");
    cr_assert_not(is_here("127.0.0.1", HEADER_ORIGIN, "null"));
}
