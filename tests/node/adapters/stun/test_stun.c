// SPDX-License-Identifier: Apache-2.0
/* test_stun.c - responses to STUN requests: the test vectors of RFC 5769, and requests that
 * browsers send */
#include "node/adapters/stun/stun.h"

#include <criterion/criterion.h>
#include <string.h>

#include "crypto/hex.h"
#include "node/system/net.h"
#include "tests/support/guard.h"

#define COOKIE "2112a442"
#define NAME   "b7e7a701bc34d686fa87dfae" /* the transaction id in most of the RFC's test vectors */

/* RFC 5769, section 2.1: a request between ICE peers, with PRIORITY. */
#define SAMPLE_REQUEST                                                \
    "00010058" COOKIE NAME "802200105354554e207465737420636c69656e74" \
    "002400046e0001ff"                                                \
    "80290008932ff9b151263b36"                                        \
    "000600096576746a3a68367659202020"                                \
    "000800149aeaa70cbfd8cb56781ef2b5b2d3f249c1b571a2"                \
    "80280004e57a3bcf"

/* RFC 5769, section 2.4: a request with long-term credentials. */
#define AUTHENTICATED_REQUEST                                                                    \
    "00010060" COOKIE "78ad3433c6ad72c029da412e"                                                 \
    "00060012e3839ee38388e383aae38383e382afe382b90000"                                           \
    "0015001c662f2f3439396b39353464364f4c33346f4c394653547679363473410014000b6578616d706c652e6f" \
    "726700"                                                                                     \
    "00080014f67024656dd64a3e02b8e0712e85c9a28ca89666"

/* An ERROR-CODE attribute with the error 420 (Unknown Attribute). */
#define UNKNOWN_ATTRIBUTE "0009001500000414556e6b6e6f776e20417474726962757465000000"

static uint8_t answer[STUN_ANSWER_MAX_BYTES];

/* Returns the response to a request from the address `from`, in hexadecimal, or "" if there is
 * none. */
static const char *hear(const char *request, const char *from)
{
    static char text[HEX_SIZE(sizeof answer)];
    uint8_t bytes[STUN_REQUEST_MAX_BYTES];
    size_t len = strlen(request) / 2;
    struct addr addr;

    cr_assert(hex_decode(request, 2 * len, bytes, len));
    cr_assert(net_parse(from, 0, &addr));
    uint8_t *input = guard_copy(bytes, len);
    size_t answer_len = stun_answer(span_of(input, len), &addr, answer);
    guard_free(input, len);
    hex_encode(answer, answer_len, text, sizeof text);
    return text;
}

#define HEARS(request, expected) cr_assert_str_eq(hear(request, "192.0.2.1:32853"), expected)

/* Uses the addresses of RFC 5769, sections 2.2 and 2.3, so the address attributes must be the same
 * as in the RFC. */
Test(stun, a_client_hears_the_address_that_its_request_came_from)
{
    cr_assert_str_eq(hear("00010000" COOKIE NAME, "192.0.2.1:32853"),
                     "0101000c" COOKIE NAME "002000080001a147e112a643");
    cr_assert_str_eq(hear("00010000" COOKIE NAME, "[2001:db8:1234:5678:11:2233:4455:6677]:32853"),
                     "01010018" COOKIE NAME "002000140002a1470113a9faa5d3f179bc25f4b5bed2b9d9");
}

Test(stun, a_request_with_a_fingerprint_gets_one)
{
    HEARS("00010008" COOKIE NAME "80280004fdf6ae02",
          "01010014" COOKIE NAME "002000080001a147e112a643802800047d281f59");
}

Test(stun, what_had_to_be_understood_and_is_not_is_named)
{
    HEARS(SAMPLE_REQUEST,
          "0111002c" COOKIE NAME UNKNOWN_ATTRIBUTE "000a00020024000080280004bd47dc87");
    /* CHANGE-REQUEST asks for a response from a second address, which this server does not have. */
    HEARS("00010008" COOKIE NAME "0003000400000006",
          "01110024" COOKIE NAME UNKNOWN_ATTRIBUTE "000a000200030000");
}

Test(stun, credentials_are_not_asked_for_and_do_no_harm)
{
    HEARS(AUTHENTICATED_REQUEST,
          "0101000c" COOKIE "78ad3433c6ad72c029da412e002000080001a147e112a643");
}

/* Attributes after MESSAGE-INTEGRITY are not protected by it, so anybody could have added them.
 * They must be ignored. */
Test(stun, what_stands_behind_the_integrity_of_a_request_is_not_looked_at)
{
    HEARS("0001001c" COOKIE NAME "000800140000000000000000000000000000000000000000"
          "00240000",
          "0101000c" COOKIE NAME "002000080001a147e112a643");
}

/* In the old RFC 3489, transaction ids are 16 bytes long, and addresses are not XORed. */
Test(stun, a_client_of_the_first_stun_hears_its_address_as_it_is)
{
    HEARS("00010000" NAME COOKIE, "0101000c" NAME COOKIE "0001000800018055c0000201");
}

/* Sends malformed requests, and a valid request cut off at each possible length. */
Test(stun, whatever_is_no_whole_binding_request_gets_no_answer)
{
    static const char *const silent[] = {
        "",
        "00",
        "0101000c" COOKIE NAME "002000080001a147e112a643", /* a response */
        "00110000" COOKIE NAME,                            /* an indication, not a request */
        /* Allocate, which only TURN servers support. */
        "00030000" COOKIE NAME,
        "00010004" COOKIE NAME,            /* shorter than its length field claims */
        "00010000" COOKIE NAME "80220000", /* longer than its length field claims */
        "00010002" COOKIE NAME "0000",
        "00010004" COOKIE NAME "80220001", /* an attribute that is longer than the message */
        "00010004" COOKIE NAME "8022ffff",
        "00010008" COOKIE NAME "80280004fdf6ae03", /* a wrong fingerprint */
        "00010004" COOKIE NAME "80280000",         /* an empty fingerprint */
        /* A fingerprint that is not the last attribute. */
        "0001000c" COOKIE NAME "802800048efe89cd80220000",
    };
    char part[sizeof SAMPLE_REQUEST] = SAMPLE_REQUEST;

    for (size_t i = 0; i < sizeof silent / sizeof silent[0]; i++)
        HEARS(silent[i], "");
    for (size_t len = sizeof part - 1; len > 0; len -= 2) {
        part[len - 2] = '\0';
        HEARS(part, "");
    }
}

/* The request has 30 unknown attributes, of which the response lists only the first few. */
Test(stun, no_answer_is_larger_than_the_limit)
{
    char request[512] = "00010080" COOKIE NAME;

    for (int i = 0; i < 30; i++)
        memcpy(request + 40 + 8 * i, "7fff0000", 9);
    memcpy(request + 280, "80280004", 9);
    cr_assert_str_eq(hear(request, "[::1]:1"), "", "its fingerprint is missing");
    memcpy(request + 280, "80280004175ebc25", 17);
    cr_assert_eq(strlen(hear(request, "[::1]:1")), 2 * STUN_ANSWER_MAX_BYTES);
}
