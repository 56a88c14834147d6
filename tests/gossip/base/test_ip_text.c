// SPDX-License-Identifier: Apache-2.0
/* test_ip_text.c - the core parses IP addresses as the system does */
#include <arpa/inet.h>
#include <criterion/criterion.h>

#include "gossip/base/ip_text.h"

Test(ip_text, agrees_with_inet_pton)
{
    static const char *const texts[] = {"",
                                        "10.0.0.1",
                                        "255.255.255.255",
                                        "256.0.0.1",
                                        "1.2.3",
                                        "1.2.3.4.",
                                        "1..3.4",
                                        "db.example",
                                        "a.b.c.d",
                                        "::",
                                        "::1",
                                        "fd00::",
                                        "FD00:1::aB",
                                        "1:2:3:4:5:6:7:8",
                                        "1:2:3:4:5:6:7",
                                        "1:2:3:4:5:6:7:8:9",
                                        "1:2:3:4::5:6:7:8",
                                        "1::2::3",
                                        ":::",
                                        ":1",
                                        "12345::",
                                        "g::"};

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct addr parsed = ip_text_parse(span_of_text(texts[i])), expected = {0};

        if (inet_pton(AF_INET, texts[i], expected.ip) == 1)
            expected.family = ADDR_IPV4;
        else if (inet_pton(AF_INET6, texts[i], expected.ip) == 1)
            expected.family = ADDR_IPV6;
        cr_assert(addr_equal(&parsed, &expected), "%s", texts[i]);
    }
}
