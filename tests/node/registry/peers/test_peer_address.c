// SPDX-License-Identifier: Apache-2.0
/* test_peer_address.c - only addresses that other peers can connect to are accepted */
#include "node/registry/peers/peer_address.h"

#include <criterion/criterion.h>
#include <string.h>

#include "tests/support/guard.h"

/* Returns the cleaned-up address, or the error message if it is refused. */
static const char *cleaned(const char *text)
{
    static char out[256];
    size_t len = strlen(text);
    uint8_t *copy = guard_copy(text, len);
    struct span address = span_of(copy, len);
    const char *fault = peer_address_clean(&address);

    memcpy(out, address.data, address.len);
    out[address.len] = '\0';
    guard_free(copy, len);
    return fault != NULL ? fault : out;
}

Test(peer_address, what_is_right_stays_as_it_is)
{
    static const char *const right[] = {
        "192.0.2.1",
        "::1",
        "2001:db8::7",
        "::ffff:192.0.2.1",
        "fe80::1%eth0",
        "printer",
        "printer-1.example.net.",
        "my_printer.local",
        "k\xc3\xb6ln.example",
        "4f1c2d",
        "unreachable.invalid",
    };

    for (size_t i = 0; i < sizeof right / sizeof right[0]; i++)
        cr_assert_str_eq(cleaned(right[i]), right[i]);
}

Test(peer_address, blanks_and_brackets_are_taken_off)
{
    cr_assert_str_eq(cleaned(" 192.0.2.1\r\n"), "192.0.2.1");
    cr_assert_str_eq(cleaned("[2001:db8::7]"), "2001:db8::7");
    cr_assert_str_eq(cleaned("\xc2\xa0printer "), "printer");
}

Test(peer_address, all_addresses_of_a_host_are_none)
{
    cr_assert_str_eq(cleaned("0.0.0.0"), "");
    cr_assert_str_eq(cleaned("[::]"), "");
    cr_assert_str_eq(cleaned("  "), "");
}

Test(peer_address, what_leads_nowhere_is_refused_with_its_cause)
{
    static const struct {
        const char *text, *cause;
    } cases[] = {
        {"http://192.0.2.1", "URL"},
        {"HTTPS://printer/", "URL"},
        {"192.0.2.1:9000", "port"},
        {"printer:9000", "port"},
        {"[::1]:9000", "port"},
        {"2001:db8::7::1", "IPv6"},
        {"300.1.1.1", "IPv4"},
        {"192.0.2", "IPv4"},
        {"192.0.2.1, 192.0.2.2", "character"},
        {"192.0.2.0/24", "character"},
        {"two words", "character"},
        {"printer/jobs", "character"},
        {"[printer", "character"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        cr_assert(strstr(cleaned(cases[i].text), cases[i].cause) != NULL, "%s: %s", cases[i].text,
                  cleaned(cases[i].text));
}
