// SPDX-License-Identifier: Apache-2.0
/* test_forwarded.c - finding the client's address behind trusted proxies, and ignoring forged
 * headers */
#include "node/http/forwarded.h"

#include <criterion/criterion.h>
#include <string.h>

#include "node/system/net.h"

static struct network trusted[2];

static void trust(const char *first, const char *second)
{
    cr_assert(network_parse(first, &trusted[0]) && network_parse(second, &trusted[1]));
}

static const char *client_in(struct http_request *request)
{
    static char text[NET_TEXT_BYTES];

    forwarded_resolve(request, trusted, 2);
    const struct addr *client = http_request_client(request);
    return client == NULL ? "" : net_host_text(client, text);
}

/* Returns the client's address according to these headers, or "" if it is unknown. */
static const char *client_of(const char *from, const char *usual, const char *standard,
                             const char *real_ip)
{
    const char *const values[] = {usual, standard, real_ip};
    struct http_request request = {0};

    cr_assert(net_parse(from, 0, &request.from));
    for (size_t i = 0; i < 3; i++)
        if (values[i] != NULL)
            request.headers[HEADER_FORWARDED_FOR + i] = span_of_text(values[i]);
    return client_in(&request);
}

Test(forwarded, the_last_stranger_is_the_client)
{
    trust("10.0.0.0/8", "fd00::/8");
    cr_assert_str_eq(client_of("10.1.2.3", "192.0.2.1", NULL, NULL), "192.0.2.1");
    cr_assert_str_eq(client_of("10.1.2.3", "198.51.100.1, 192.0.2.1, 10.9.9.9", NULL, NULL),
                     "192.0.2.1");
    cr_assert_str_eq(client_of("10.1.2.3", "10.9.9.9,10.8.8.8", NULL, NULL), "10.9.9.9",
                     "a client in there, too");
    cr_assert_str_eq(client_of("fd00::1", NULL, "for=\"[2001:db8::1]:7\";by=x, For=10.1.1.1", NULL),
                     "2001:db8::1");
    cr_assert_str_eq(client_of("10.1.2.3", "192.0.2.1", "for=192.0.2.1", "192.0.2.1"), "192.0.2.1");
    cr_assert_str_eq(client_of("10.1.2.3", NULL, NULL, "192.0.2.1"), "192.0.2.1");
    cr_assert_str_eq(client_of("10.1.2.3", "192.0.2.1, 10.9.9.9", NULL, "10.9.9.9"), "192.0.2.1",
                     "the nearest proxy knows no more than the one before it");
    cr_assert_str_eq(client_of("10.1.2.3", ", 192.0.2.1 ,,", NULL, NULL), "192.0.2.1");
    cr_assert_str_eq(client_of("10.1.2.3", "::ffff:192.0.2.1, ::ffff:10.0.0.9", NULL, NULL),
                     "192.0.2.1");
    cr_assert_str_eq(client_of("10.1.2.3", NULL, NULL, NULL), "10.1.2.3");
}

Test(forwarded, what_strangers_or_nobody_said_does_not_count)
{
    trust("10.0.0.0/8", "fd00::/8");
    cr_assert_str_eq(client_of("192.0.2.9", "192.0.2.1", NULL, NULL), "");
    cr_assert_str_eq(client_of("192.0.2.9", NULL, NULL, "192.0.2.9"), "");
    cr_assert_str_eq(client_of("10.1.2.3", "192.0.2.1", "for=192.0.2.2", NULL), "", "one lies");
    cr_assert_str_eq(client_of("10.1.2.3", "192.0.2.1", NULL, "192.0.2.2"), "", "one lies");
    cr_assert_str_eq(client_of("10.1.2.3", "unknown", NULL, NULL), "");
    cr_assert_str_eq(client_of("10.1.2.3", "192.0.2.1, unknown", NULL, NULL), "");
    cr_assert_str_eq(client_of("10.1.2.3", "", NULL, NULL), "");
    cr_assert_str_eq(client_of("10.1.2.3", NULL, "proto=https", NULL), "");
    cr_assert_str_eq(
        client_of("10.1.2.3", NULL, "for=192.0.2.1;host=\"a, for=192.0.2.2;b=\"", NULL), "",
        "a proxy has quoted what its client wrote");
}

Test(forwarded, a_proxy_that_only_says_that_it_is_one_names_nobody)
{
    struct http_request request = {.headers[HEADER_VIA] = span_of_text("1.1 cache")};

    trust("10.0.0.0/8", "fd00::/8");
    cr_assert(net_parse("10.1.2.3", 0, &request.from));
    cr_assert_str_eq(client_in(&request), "");
}

/* If a trusted proxy has already reported the client's address with the PROXY protocol, headers
 * cannot change it. */
Test(forwarded, whom_a_proxy_has_named_before_names_nobody_else)
{
    struct http_request request = {.is_named = true,
                                   .headers[HEADER_FORWARDED_FOR] = span_of_text("198.51.100.1"),
                                   .headers[HEADER_VIA] = span_of_text("1.1 cache")};

    trust("10.0.0.0/8", "fd00::/8");
    cr_assert(net_parse("192.0.2.1", 0, &request.from));
    cr_assert_str_eq(client_in(&request), "192.0.2.1");
    cr_assert(net_parse("10.1.2.3", 0, &request.from));
    cr_assert_str_eq(client_in(&request), "198.51.100.1", "unless it is a trusted proxy itself");
}

Test(forwarded, networks_are_read_as_people_write_them)
{
    static const char *const wrong[] = {"",       "/",          "10.0.0.0/33", "10.0.0/8",
                                        "::/129", "10.0.0.1:5", "10.0.0.0/",   "localhost"};
    struct network network;
    struct addr addr;

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert_not(network_parse(wrong[i], &network), "%s", wrong[i]);
    cr_assert(network_parse("192.0.2.128/25", &network));
    cr_assert(net_parse("192.0.2.200", 0, &addr) && network_has(&network, 1, &addr));
    cr_assert(net_parse("192.0.2.100", 0, &addr) && !network_has(&network, 1, &addr));
    cr_assert(network_parse("::/0", &network));
    cr_assert_not(network_has(&network, 1, &addr), "another family");
    cr_assert(network_parse("::ffff:192.0.2.0/120", &network));
    cr_assert(network_has(&network, 1, &addr), "the same, as IPv6 writes it");
}

static ssize_t read_header(const char *text, size_t len, const char *expected)
{
    struct addr from = {.family = ADDR_IPV4};
    char room[NET_TEXT_BYTES];
    ssize_t header = proxy_header_read(text, len, &from);

    if (expected != NULL)
        cr_assert_str_eq(net_host_text(&from, room), expected);
    return header;
}

Test(forwarded, both_versions_of_the_proxy_protocol)
{
    static const char v6[] = "PROXY TCP6 2001:db8::1 ::1 1 2\r\nGET";
    static const char v2[] =
        "\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0f\xc0\0\2\1\x7f\0\0\1\0\1\0\2\4\0\0GET";
    static const char mapped[] = "PROXY TCP6 ::ffff:192.0.2.1 ::1 1 2\r\n";
    static const char local[] = "\r\n\r\n\0\r\nQUIT\n\x20\0\0\0GET";

    cr_assert_eq(read_header(v6, sizeof v6 - 1, "2001:db8::1"), (ssize_t)sizeof v6 - 4);
    cr_assert_eq(read_header(mapped, sizeof mapped - 1, "192.0.2.1"), (ssize_t)sizeof mapped - 1);
    cr_assert_eq(read_header("PROXY UNKNOWN\r\n", 15, "0.0.0.0"), 15);
    cr_assert_eq(read_header(v2, sizeof v2 - 1, "192.0.2.1"), (ssize_t)sizeof v2 - 4);
    cr_assert_eq(read_header(local, sizeof local - 1, "0.0.0.0"), 16);
    cr_assert_eq(read_header("GET / HTTP/1.1\r\n", 16, "0.0.0.0"), 0);
    cr_assert_eq(read_header("PROXY TCP4 x y 1 2\r\n", 20, NULL), -1);
    cr_assert_eq(read_header("PROXY TCP4 192.0.2.1", 20, NULL), -1);
    cr_assert_eq(read_header(v2, 20, NULL), -1);
}
