// SPDX-License-Identifier: Apache-2.0
/* test_url_redirect.c - where a worker may redirect its requester */
#include "addons/jobs/node/proxy/url_redirect.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "tests/node/answering.h"

/* The request is GET http://node.example:4780/to/wiki/a/b. */
static struct url_scope scope;

static void begin(void)
{
    scope = (struct url_scope){.host = span_of_text("node.example:4780"),
                               .public_host = span_of_text("node.example:4780"),
                               .prefix = span_of_text("/to/wiki"),
                               .depth = 2};
}

TestSuite(url_redirect, .init = begin);

static void expect(bool is_safe, const char *const *locations)
{
    struct url_scope *copy = url_scope_copy(&scope);

    for (; *locations != NULL; locations++)
        cr_expect_eq(url_redirect_is_safe(copy, span_of_text(*locations)), is_safe, "%s",
                     *locations);
    mem_free(copy);
}
#define EXPECT(is_safe, ...) expect(is_safe, (const char *const[]){__VA_ARGS__, NULL})

Test(url_redirect, the_workers_own_path_is_allowed)
{
    scope.has_token = true;
    EXPECT(true, "", "?page=2", "#top", "c", "./c", "../c", "..", "c/d:e", "/to/wiki", "/to/wiki/",
           "/to/wiki/a..b/...", "/to/wiki/x?next=../../\\", "/to/wiki/a b",
           "http://node.example:4780/to/wiki/x", "//NODE.example:4780/to/wiki");
}

Test(url_redirect, other_routes_of_the_node_are_refused)
{
    for (int has_token = 0; has_token < 2; has_token++) {
        scope.has_token = has_token;
        EXPECT(false, "/v1/peers", "/to/wiki2", "/to/kai/", "/to/wiki/../kai/", "../../kai/",
               "/to/wiki/%2e%2E/kai", "/to/wiki/..%2fkai", "c/../../../kai", ".%2e/.%2e/kai",
               "/to/wiki/..\\kai", "/to/wiki/.\t./kai", "/to/wiki/.. ", " /v1", "\\v1", "http:/v1",
               "http:v1", "///node.example:4780/v1", "http://node.example:4780",
               "HTTP://node.example:4780/v1", "//node.example:4780/v1", "http://localhost:4780/v1",
               "http://0x7f.1:4780/v1", "http://[::1]:4780/v1", "http://node.example:04780/v1",
               "http://x@node.example:4780/v1", "http://node.example:4780@x/to/wiki");
    }
    scope.depth = 0;
    EXPECT(false, "kai/"); /* at /to/wiki, without a slash, this is /to/kai/ */
}

Test(url_redirect, other_servers_are_allowed_only_without_a_token)
{
    for (int has_token = 0; has_token < 2; has_token++) {
        scope.has_token = has_token;
        EXPECT(!has_token, "https://example.com/x", "//example.com", "http://node.example:8080/",
               "http://node.example/", "app://done");
    }
}

Test(url_redirect, behind_a_proxy_both_names_are_the_nodes)
{
    scope.public_host = span_of_text("aurora.example");
    scope.is_https = true;
    EXPECT(true, "https://aurora.example/to/wiki/", "https://example.com/");
    EXPECT(false, "http://aurora.example/to/wiki/", "https://aurora.example:443/v1",
           "https://aurora.example./v1", "http://node.example:4780/v1");
}

/* Resolves a path as RFC 3986 does, after decoding. Returns true if it is below /to/wiki. */
static bool resolves_below(const char *location)
{
    char whole[256], *rest = whole;
    const char *segments[128];
    size_t count = 0, len = 0;

    if (location[0] != '/')
        len = (size_t)snprintf(whole, sizeof whole, "/to/wiki/a/");
    for (const char *at = location; *at != '\0' && *at != '?'; at += *at == '%' ? 3 : 1)
        whole[len++] = *at != '%' ? *at : at[2] == 'e' ? '.' : '/';
    whole[len] = '\0';
    for (const char *segment; (segment = strsep(&rest, "/\\")) != NULL;)
        if (strcmp(segment, "..") == 0)
            count -= count > 0;
        else if (segment[0] != '\0' && strcmp(segment, ".") != 0)
            segments[count++] = segment;
    return count >= 2 && strcmp(segments[0], "to") == 0 && strcmp(segments[1], "wiki") == 0;
}

Test(url_redirect, no_accepted_path_resolves_outside_the_prefix)
{
    static const char *const pieces[] = {"/to/wiki", "/",   "/", "..", "../", ".",
                                         "%2e",      "%2f", "x", "?",  "\\"};
    unsigned accepted = 0;

    scope.has_token = true;
    for (uint32_t seed = 1; seed <= 20000; seed++) {
        struct prng dice = dice_of(seed);
        char text[128] = "";

        for (uint32_t i = prng_below(&dice, 9); i > 0; i--)
            snprintf(text + strlen(text), sizeof text - strlen(text), "%s",
                     pieces[prng_below(&dice, sizeof pieces / sizeof pieces[0])]);
        if (!url_redirect_is_safe(&scope, span_of_text(text)))
            continue;
        accepted++;
        if (!resolves_below(text))
            cr_assert_fail("seed %u: %s", seed, text);
    }
    cr_assert_gt(accepted, 1000);
}
