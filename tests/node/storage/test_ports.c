// SPDX-License-Identifier: Apache-2.0
/* test_ports.c - the exact format of ports.json, which scripts parse with sed */
#include "node/storage/ports.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/support/folder.h"

TestSuite(ports, .init = folder_begin, .fini = folder_end);

Test(ports, the_file_is_one_line_of_json)
{
    const struct ports ports = {
        .name = "a\"b \xc3\xa9",
        .id = {{0xab, 0x01}},
        .gossip = {.family = ADDR_IPV4, .ip = {10, 0, 0, 1}, .port = 4747},
        .http = {.family = ADDR_IPV6, .ip = {[15] = 1}, .port = 4780},
        .http_url = "http://a.example.net",
    };
    char text[1024], expected[1024];

    cr_assert(ports_write(folder_at, &ports));
    folder_read(PORTS_NAME, text, sizeof text);
    snprintf(expected, sizeof expected,
             "{\"pid\": %ld, \"name\": \"a\\\"b \xc3\xa9\", \"id\": \"ab01%060d\", "
             "\"gossip\": \"10.0.0.1:4747\", \"http\": \"[::1]:4780\", "
             "\"http_url\": \"http://a.example.net\"}\n",
             (long)getpid(), 0);
    cr_assert_str_eq(text, expected);
    ports_remove(folder_at);
    cr_assert_eq(folder_size(PORTS_NAME), 0);
}

static const char *told(const char *certificate)
{
    static char text[1024];
    const struct ports ports = {.name = "a",
                                .gossip = {.family = ADDR_IPV4},
                                .http = {.family = ADDR_IPV4},
                                .http_url = "",
                                .certificate = certificate};

    cr_assert(ports_write(folder_at, &ports));
    folder_read(PORTS_NAME, text, sizeof text);
    return strstr(text, ", \"certificate\"");
}

Test(ports, a_certificate_is_found_from_everywhere)
{
    char here[512], expected[600];

    cr_assert_null(told(NULL));
    cr_assert_str_eq(told(""), ", \"certificate\": null}\n");
    cr_assert_str_eq(told("/etc/c.pem"), ", \"certificate\": \"/etc/c.pem\"}\n");
    cr_assert_not_null(getcwd(here, sizeof here));
    snprintf(expected, sizeof expected, ", \"certificate\": \"%s/c.pem\"}\n", here);
    cr_assert_str_eq(told("c.pem"), expected);
}
