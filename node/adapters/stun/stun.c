// SPDX-License-Identifier: Apache-2.0
/* stun.c - answers STUN Binding requests (RFC 8489)
 *
 * Clients that use the old RFC 3489 send random bytes instead of the magic cookie. The answer to
 * them repeats these bytes, and its address is not XORed (RFC 5389, section 12.2). */
#include "node/adapters/stun/stun.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

#define HEADER_BYTES 20 /* type, length, cookie, and a 12-byte transaction id */
#define COOKIE       0x2112a442u
/* XORed with the fingerprint's CRC-32, as RFC 8489 requires, to distinguish it from the CRC of
 * another protocol in the same packet. */
#define CRC_MASK 0x5354554eu

enum {
    BINDING_REQUEST = 0x0001,
    BINDING_SUCCESS = 0x0101,
    BINDING_ERROR = 0x0111,
};

enum {
    MAPPED_ADDRESS = 0x0001,
    MESSAGE_INTEGRITY = 0x0008,
    ERROR_CODE = 0x0009,
    UNKNOWN_ATTRIBUTES = 0x000a,
    MESSAGE_INTEGRITY_SHA256 = 0x001c,
    XOR_MAPPED_ADDRESS = 0x0020,
    FINGERPRINT = 0x8028,
    /* Unknown attributes may be ignored if their type is at least this. */
    COMPREHENSION_OPTIONAL = 0x8000,
};

struct request {
    struct span bytes;
    /* Unknown attributes that the client requires the server to understand. */
    uint16_t unknown[STUN_UNKNOWN_MAX];
    size_t unknown_count;
    bool has_fingerprint;
};

static uint16_t get_16(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

static uint32_t get_32(const uint8_t *at)
{
    return (uint32_t)get_16(at) << 16 | get_16(at + 2);
}

/* Computes a CRC-32 (ISO 3309) bit by bit. For such short messages, a lookup table would be slower
 * unless it is already in the cache. */
static uint32_t fingerprint_of(const uint8_t *bytes, size_t len)
{
    uint32_t crc = 0xffffffffu;

    for (size_t i = 0; i < len; i++) {
        crc ^= bytes[i];
        for (int bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (crc & 1 ? 0xedb88320u : 0);
    }
    return ~crc ^ CRC_MASK;
}

/* --- Requests --- */

/* Returns true if the server may accept this attribute: it is optional, or defined by the RFC. Most
 * of those in the RFC are for authentication, which this server does not require. */
static bool attribute_is_known(uint16_t type)
{
    static const uint16_t known[] = {
        MAPPED_ADDRESS,
        0x0006 /* USERNAME */,
        MESSAGE_INTEGRITY,
        ERROR_CODE,
        UNKNOWN_ATTRIBUTES,
        0x0014 /* REALM */,
        0x0015 /* NONCE */,
        MESSAGE_INTEGRITY_SHA256,
        0x001d /* PASSWORD-ALGORITHM */,
        0x001e /* USERHASH */,
        XOR_MAPPED_ADDRESS,
    };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (known[i] == type)
            return true;
    return type >= COMPREHENSION_OPTIONAL;
}

static bool header_is_fine(struct span datagram)
{
    return datagram.len >= HEADER_BYTES && datagram.len % 4 == 0 &&
           get_16(datagram.data) == BINDING_REQUEST &&
           get_16(datagram.data + 2) == datagram.len - HEADER_BYTES;
}

/* Returns true if the fingerprint at offset `at` is correct and is the last attribute. */
static bool fingerprint_is_fine(struct span datagram, size_t at)
{
    return datagram.len - at == 8 && get_16(datagram.data + at + 2) == 4 &&
           get_32(datagram.data + at + 4) == fingerprint_of(datagram.data, at);
}

/* Parses a request. Returns false if it is malformed. */
static bool stun_request_read(struct request *request, struct span datagram)
{
    /* true after MESSAGE-INTEGRITY, which does not protect later attributes */
    bool is_sealed = false;

    *request = (struct request){.bytes = datagram};
    if (!header_is_fine(datagram))
        return false;
    for (size_t at = HEADER_BYTES; at < datagram.len;) {
        uint16_t type = get_16(datagram.data + at);
        size_t bytes = 4 + ((size_t)get_16(datagram.data + at + 2) + 3) / 4 * 4;

        if (bytes > datagram.len - at)
            return false;
        if (type == FINGERPRINT) {
            request->has_fingerprint = true;
            return fingerprint_is_fine(datagram, at);
        }
        if (!attribute_is_known(type) && !is_sealed && request->unknown_count < STUN_UNKNOWN_MAX)
            request->unknown[request->unknown_count++] = type;
        is_sealed |= type == MESSAGE_INTEGRITY || type == MESSAGE_INTEGRITY_SHA256;
        at += bytes;
    }
    return true;
}

/* --- Answers --- */

struct answer {
    uint8_t *bytes;
    size_t len;
};

static void answer_put_16(struct answer *answer, size_t value)
{
    assert(answer->len + 2 <= STUN_ANSWER_MAX_BYTES && value <= 0xffff);
    answer->bytes[answer->len++] = (uint8_t)(value >> 8);
    answer->bytes[answer->len++] = (uint8_t)value;
}

static void answer_put_32(struct answer *answer, uint32_t value)
{
    answer_put_16(answer, value >> 16);
    answer_put_16(answer, value & 0xffff);
}

static void answer_put_bytes(struct answer *answer, const void *bytes, size_t len)
{
    assert(answer->len + len <= STUN_ANSWER_MAX_BYTES);
    memcpy(answer->bytes + answer->len, bytes, len);
    answer->len += len;
}

static void answer_put_padding(struct answer *answer)
{
    static const uint8_t zeros[3];

    answer_put_bytes(answer, zeros, (4 - answer->len % 4) % 4);
}

/* Updates the length field in the answer's header. */
static void answer_measure(struct answer *answer)
{
    struct answer field = {answer->bytes, 2};

    answer_put_16(&field, answer->len - HEADER_BYTES);
}

/* Adds the client's address. If `is_masked`, XORs it with the cookie and transaction id, because
 * some NATs rewrite any address that they find in a packet. */
static void answer_put_address(struct answer *answer, const struct addr *from, bool is_masked)
{
    static const uint8_t zeros[16];
    size_t len = from->family == ADDR_IPV6 ? 16 : 4;
    const uint8_t *mask = is_masked ? answer->bytes + 4 : zeros;

    answer_put_16(answer, is_masked ? XOR_MAPPED_ADDRESS : MAPPED_ADDRESS);
    answer_put_16(answer, 4 + len);
    answer_put_16(answer, from->family == ADDR_IPV6 ? 2 : 1);
    answer_put_16(answer, from->port ^ get_16(mask));
    for (size_t i = 0; i < len; i++) {
        uint8_t byte = from->ip[i] ^ mask[i];

        answer_put_bytes(answer, &byte, 1);
    }
}

static void answer_put_unknown(struct answer *answer, const struct request *request)
{
    static const char reason[] = "Unknown Attribute";

    answer_put_16(answer, ERROR_CODE);
    answer_put_16(answer, 4 + sizeof reason - 1);
    answer_put_32(answer, 4 << 8 | 20);
    answer_put_bytes(answer, reason, sizeof reason - 1);
    answer_put_padding(answer);
    answer_put_16(answer, UNKNOWN_ATTRIBUTES);
    answer_put_16(answer, 2 * request->unknown_count);
    for (size_t i = 0; i < request->unknown_count; i++)
        answer_put_16(answer, request->unknown[i]);
    answer_put_padding(answer);
}

/* Adds the fingerprint. Updates the header's length first, because the CRC covers it and it must
 * include the fingerprint. */
static void answer_put_fingerprint(struct answer *answer)
{
    size_t covered = answer->len;

    answer_put_16(answer, FINGERPRINT);
    answer_put_16(answer, 4);
    answer_put_32(answer, 0);
    answer_measure(answer);
    answer->len -= 4;
    answer_put_32(answer, fingerprint_of(answer->bytes, covered));
}

size_t stun_answer(struct span datagram, const struct addr *from,
                   uint8_t out[STUN_ANSWER_MAX_BYTES])
{
    struct answer answer = {out, 0};
    struct request request;

    assert(from->family == ADDR_IPV4 || from->family == ADDR_IPV6);
    if (!stun_request_read(&request, datagram))
        return 0;
    answer_put_16(&answer, request.unknown_count > 0 ? BINDING_ERROR : BINDING_SUCCESS);
    answer_put_16(&answer, 0); /* filled in by answer_measure */
    answer_put_bytes(&answer, request.bytes.data + 4, HEADER_BYTES - 4);
    if (request.unknown_count > 0)
        answer_put_unknown(&answer, &request);
    else
        answer_put_address(&answer, from, get_32(datagram.data + 4) == COOKIE);
    answer_measure(&answer);
    if (request.has_fingerprint)
        answer_put_fingerprint(&answer);
    return answer.len;
}
