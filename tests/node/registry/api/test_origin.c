// SPDX-License-Identifier: Apache-2.0
/* test_origin.c - which web pages a node answers */
#include "node/registry/api/origin.h"

#include <criterion/criterion.h>

#include "node/cluster/view/view.h"
#include "node/system/net.h"

#define NAMED "https://a.example"
#define HOST  "10.0.0.1:4780"

static struct origin_names names;
static struct view view;
static bool has_token;

static void begin(void)
{
    names = (struct origin_names){.host_name = "eu-1", .own_url = "https://node.example/aurora"};
}

TestSuite(origin, .init = begin);

static enum origin_verdict verdict(const char *host, const char *origin, const char *allowed)
{
    struct http_request request = {.method = METHOD_POST};

    request.headers[HEADER_HOST] = span_of_text(host);
    if (origin != NULL)
        request.headers[HEADER_ORIGIN] = span_of_text(origin);
    return origin_judge(&request, allowed, &names, &view, has_token);
}

static bool is_answered(const char *host, const char *origin, const char *allowed)
{
    enum origin_verdict result = verdict(host, origin, allowed);

    return result == ORIGIN_TRUSTED || result == ORIGIN_STRANGER;
}

Test(origin, programs_and_the_named_site_are_answered)
{
    cr_assert(is_answered(HOST, NULL, NAMED));
    cr_assert(is_answered(HOST, "https://a.example", NAMED));
    cr_assert(is_answered(HOST, "null", "null"), "pages from files");
}

Test(origin, pages_of_other_sites_are_not)
{
    static const char *const others[] = {
        "https://b.example",     "http://a.example",      "https://a.example:8443", "null",
        "https://a.example.org", "http://10.0.0.1:47801", "https://a.exampl",       "://"};

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        cr_assert_not(is_answered(HOST, others[i], NAMED), "%s", others[i]);
        cr_assert(is_answered(HOST, others[i], "*"), "%s", others[i]);
    }
}

Test(origin, the_nodes_own_pages_are_answered_also_behind_a_proxy)
{
    cr_assert(is_answered(HOST, "http://10.0.0.1:4780", NAMED));
    cr_assert(is_answered("[fd00::1]:4780", "http://[fd00::1]:4780", NAMED));
    cr_assert(is_answered("localhost:4780", "http://localhost:4780", NAMED));
    cr_assert(is_answered("EU-1:80", "http://eu-1", NAMED));
    cr_assert(is_answered(HOST, "https://node.example", NAMED));
    names.own_url = "https://node.example:443";
    cr_assert(is_answered(HOST, "https://node.example", NAMED));
}

/* Protects against DNS rebinding: an attacker can make the name of their own site point to this
 * node's address. */
Test(origin, a_site_that_calls_the_node_by_its_own_name_is_another_site)
{
    cr_assert_not(is_answered("evil.example:4780", "http://evil.example:4780", NAMED));
    cr_assert_not(is_answered("evil.example", "https://evil.example", NAMED));
    cr_assert_not(is_answered("eu-1.evil.example", "https://eu-1.evil.example", NAMED));
    cr_assert_eq(verdict("node1.example", "https://node1.example", ""), ORIGIN_UNKNOWN_HOST);
    cr_assert(is_answered("node1.example", NAMED, NAMED), "a listed page may use any name");
}

static enum origin_verdict get_verdict(const char *host, enum http_header header, const char *value,
                                       const char *allowed)
{
    struct http_request request = {.method = METHOD_GET};

    request.headers[HEADER_HOST] = span_of_text(host);
    request.headers[header] = span_of_text(value);
    return origin_judge(&request, allowed, &names, &view, has_token);
}

Test(origin, only_a_browser_must_call_the_node_by_its_own_name)
{
    static const char *const programs[] = {"curl/8", "node",
                                           "Mozilla/5.0 (Windows NT 10.0) WindowsPowerShell/5.1",
                                           "Mozilla/5.0 (compatible; Monitor/2.0)"};
    static const char *const own[] = {HOST, "[fd00::1]", "eu-1:4780", "node.example", "localhost"};
    static const char other[] = "evil.example:4780", browser[] = "Mozilla/5.0";

    for (size_t i = 0; i < sizeof programs / sizeof programs[0]; i++)
        cr_assert_eq(get_verdict(other, HEADER_USER_AGENT, programs[i], ""), ORIGIN_TRUSTED);
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++)
        cr_assert_eq(get_verdict(own[i], HEADER_USER_AGENT, browser, ""), ORIGIN_TRUSTED);
    cr_assert_eq(get_verdict(other, HEADER_USER_AGENT, browser, ""), ORIGIN_UNKNOWN_HOST);
    cr_assert_eq(get_verdict(other, HEADER_USER_AGENT, browser, NAMED), ORIGIN_UNKNOWN_HOST);
    cr_assert_eq(get_verdict(other, HEADER_PRIORITY, "", ""), ORIGIN_UNKNOWN_HOST);
    cr_assert_eq(get_verdict(other, HEADER_FETCH_SITE, "same-origin", ""), ORIGIN_UNKNOWN_HOST);
    cr_assert_eq(get_verdict(other, HEADER_USER_AGENT, browser, "*"), ORIGIN_TRUSTED);
    has_token = true;
    cr_assert_eq(get_verdict(other, HEADER_USER_AGENT, browser, ""), ORIGIN_TRUSTED);
}

/* Browsers send no `Origin` for an image or a link. */
Test(origin, a_page_without_an_origin_is_known_by_its_distance)
{
    cr_assert_eq(get_verdict(HOST, HEADER_FETCH_SITE, "same-origin", NAMED), ORIGIN_TRUSTED);
    cr_assert_eq(get_verdict(HOST, HEADER_FETCH_SITE, "cross-site", NAMED), ORIGIN_UNKNOWN_PAGE);
    cr_assert_eq(get_verdict(HOST, HEADER_FETCH_SITE, "cross-site", ""), ORIGIN_UNKNOWN_PAGE);
    cr_assert_eq(get_verdict(HOST, HEADER_FETCH_SITE, "cross-site", "*"), ORIGIN_STRANGER);
}

Test(origin, a_token_admits_any_page_unless_a_list_excludes_it)
{
    has_token = true;
    cr_assert_eq(verdict(HOST, "https://b.example", ""), ORIGIN_TRUSTED);
    cr_assert_eq(verdict(HOST, "https://b.example", "*"), ORIGIN_TRUSTED);
    cr_assert_eq(verdict(HOST, "null", "null"), ORIGIN_TRUSTED);
    cr_assert_eq(verdict(HOST, "https://b.example", "null"), ORIGIN_UNKNOWN_PAGE);
    cr_assert_eq(verdict(HOST, "https://b.example", NAMED), ORIGIN_UNKNOWN_PAGE);
    cr_assert_eq(verdict(HOST, "http://localhost:5173", NAMED), ORIGIN_UNKNOWN_PAGE);
}

Test(origin, the_console_of_a_running_member_is_answered)
{
    struct view_member member = {.state = MEMBER_ALIVE}, *members[] = {&member};

    member.alive.name = span_of_text("eu-2");
    member.alive.http_url = span_of_text("http://10.0.0.2:4780");
    view.members = members;
    view.member_count = 1;
    cr_assert_eq(verdict(HOST, "http://10.0.0.2:4780", ""), ORIGIN_STRANGER);
    cr_assert_eq(verdict(HOST, "http://eu-2:4780", NAMED), ORIGIN_STRANGER);
    cr_assert_eq(verdict(HOST, "http://10.0.0.2:8080", ""), ORIGIN_UNKNOWN_PAGE);
    cr_assert_eq(verdict(HOST, "http://eu-2:8080", ""), ORIGIN_UNKNOWN_PAGE);
    member.state = MEMBER_DEAD;
    cr_assert_eq(verdict(HOST, "http://10.0.0.2:4780", ""), ORIGIN_UNKNOWN_PAGE);
}

static bool get_is_strangers(const char *host, enum http_header header, const char *value,
                             const char *site)
{
    struct http_request request = {.method = METHOD_GET};

    names.port = 4780;
    request.headers[HEADER_HOST] = span_of_text(host);
    request.headers[header] = span_of_text(value);
    request.headers[HEADER_FETCH_SITE] = span_of_text(site);
    return origin_judge(&request, "", &names, &view, false) == ORIGIN_STRANGER;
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

Test(origin, at_a_node_for_one_machine_only_that_machines_pages_are_answered)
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

    names.port = 4780;
    for (size_t i = 0; i < sizeof here / sizeof here[0]; i++)
        cr_assert_eq(verdict("127.0.0.1:4780", here[i], ""), ORIGIN_TRUSTED, "%s", here[i]);
    for (size_t i = 0; i < sizeof elsewhere / sizeof elsewhere[0]; i++)
        cr_assert_eq(verdict("127.0.0.1:4780", elsewhere[i], ""), ORIGIN_UNKNOWN_PAGE, "%s",
                     elsewhere[i]);
    cr_assert(is_answered("127.0.0.1:4780", NULL, ""), "a program");
    cr_assert_eq(verdict("127.0.0.1:4780", "null", "null"), ORIGIN_STRANGER);
    cr_assert(is_answered("127.0.0.1:4780", "http://localhost:5173", "null"));
    cr_assert_not(is_answered("127.0.0.1:4780", "https://a.example", "null"));
    cr_assert(is_answered("10.0.0.1:80", "http://10.0.0.1", ""), "its own page, forwarded");
    names.host_name = "";
    cr_assert_not(is_answered("127.0.0.1:4780", "http://", ""));
}

Test(origin, beyond_loopback_another_port_of_the_nodes_machine_is_another_site)
{
    cr_assert_eq(verdict(HOST, "http://localhost:5173", ""), ORIGIN_TRUSTED);
    cr_assert_not(is_answered(HOST, "http://eu-1:8080", ""));
    cr_assert_not(is_answered(HOST, "http://node.example:81", ""));
    cr_assert_not(is_answered(HOST, "http://10.0.0.1:8080", ""));
}

static const char *setting = "*";

/* Returns true if a request with this header counts as one from this machine. */
static bool is_here(const char *from, enum http_header header, const char *value)
{
    struct http_request request = {.method = METHOD_GET};

    cr_assert(net_parse(from, 0, &request.from));
    request.headers[HEADER_HOST] = span_of_text("127.0.0.1:4780");
    request.headers[header] = span_of_text(value);
    return origin_is_this_machine(&request, setting, &names);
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
    setting = "";
    cr_assert(is_here("127.0.0.1", HEADER_ORIGIN, "http://127.0.0.1:4781"), "another node's page");
    cr_assert_not(is_here("127.0.0.1", HEADER_ORIGIN, "null"));
}
