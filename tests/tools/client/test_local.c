// SPDX-License-Identifier: Apache-2.0
/* test_local.c - finding a node on this machine by its ports.json, in the format of every
 * release */
#include "tools/client/local.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/folder.h"

TestSuite(local, .init = folder_begin, .fini = folder_end);

/* Writes a ports.json, and returns the URL found in it. `more` is the rest of the JSON object. */
static const char *url_of(const char *http, const char *http_url, const char *more)
{
    char text[512];
    int len = snprintf(text, sizeof text, "{\"http\": \"%s\", \"http_url\": \"%s\"%s}\n", http,
                       http_url, more);
    folder_put("ports.json", text, (size_t)len);
    return local_find(folder);
}

Test(local, a_node_is_asked_where_it_listens_and_not_at_its_proxy)
{
    const char *more = ", \"certificate\": null";
    cr_expect_str_eq(url_of("127.0.0.1:4780", "https://a.example", more), "http://127.0.0.1:4780");
    cr_expect_str_eq(url_of("127.0.0.1:443", "https://a.example", more), "http://127.0.0.1:443");
}

Test(local, a_node_that_listens_everywhere_listens_here)
{
    cr_expect_str_eq(url_of("0.0.0.0:1", "http://10.0.0.1:1", ""), "http://127.0.0.1:1");
    cr_expect_str_eq(url_of("[::]:1", "http://10.0.0.1:1", ""), "http://[::1]:1");
}

Test(local, a_certificate_is_for_the_name_that_clients_use)
{
    const char *more = ", \"certificate\": \"/none\"";
    cr_expect_str_eq(url_of("10.0.0.1:4780", "https://a.example/x?y", more), "https://a.example");
    cr_expect_str_eq(url_of("10.0.0.1:1", "https://a.example:1", more), "https://a.example:1");
    cr_expect_str_eq(url_of("10.0.0.1:1", "http://a.example", more), "https://10.0.0.1:1");
}

Test(local, all_names_of_a_node_are_known)
{
    url_of("127.0.0.1:4780", "https://proxy.example/aurora", ", \"certificate\": null");
    cr_expect(local_is("http://127.0.0.1:4780"));
    cr_expect(local_is("http://localhost:4780"));
    cr_expect(local_is("https://proxy.example/aurora"));
    cr_expect_not(local_is("http://localhost:47801"));
    url_of("10.0.0.1:443", "https://a.example", ", \"certificate\": \"/none\"");
    cr_expect(local_is("https://a.example"));
    cr_expect(local_is("https://10.0.0.1:443"));
    cr_expect_not(local_is("https://b.example"));
    cr_expect_not(local_is("http://10.0.0.1:4780"));
}

Test(local, what_is_no_json_is_no_node)
{
    static const char *const texts[] = {"", "null", "{", "{\"http\": 1}", "{\"http\": \"x\"}"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        folder_put("ports.json", texts[i], strlen(texts[i]));
        cr_expect_null(local_find(folder), "%s", texts[i]);
        cr_expect_eq(errno, ENOENT);
    }
}
