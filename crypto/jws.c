// SPDX-License-Identifier: Apache-2.0
/* jws.c - creates and verifies JSON Web Tokens that are signed with Ed25519 */
#include "crypto/jws.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#include "base/base64.h"
#include "crypto/hash.h"

static const char header[] = "{\"alg\":\"EdDSA\",\"typ\":\"JWT\"}";

static_assert(BASE64_SIZE(sizeof header) + BASE64_SIZE(JWS_PAYLOAD_MAX_BYTES) +
                      BASE64_SIZE(SIGN_BYTES) <=
                  JWS_SIZE,
              "room for the largest");

void jws_pair_of(const uint8_t cluster_key[SEAL_KEY_BYTES], struct key_pair *out)
{
    struct hash seed;

    hash_of("jws-seed", cluster_key, SEAL_KEY_BYTES, &seed);
    key_pair_from_seed(seed.bytes, out);
    key_wipe(&seed, sizeof seed);
}

size_t jws_make(const struct key_pair *pair, const void *payload, size_t len, char out[JWS_SIZE])
{
    uint8_t signature[SIGN_BYTES];
    size_t at;

    assert(len <= JWS_PAYLOAD_MAX_BYTES);
    at = base64_encode(BASE64_URL, header, sizeof header - 1, out, JWS_SIZE);
    out[at++] = '.';
    at += base64_encode(BASE64_URL, payload, len, out + at, JWS_SIZE - at);
    crypto_sign_detached(signature, NULL, (const uint8_t *)out, at, pair->secret);
    out[at++] = '.';
    return at + base64_encode(BASE64_URL, signature, sizeof signature, out + at, JWS_SIZE - at);
}

/* Positions in a token: the dot before the payload, the dot before the signature, and the end. */
struct parts {
    const char *payload, *signature, *end;
};

static bool parts_find(const char *text, size_t len, struct parts *parts)
{
    const char *first = len > 0 ? memchr(text, '.', len) : NULL;
    const char *end = text + len;

    if (first == NULL)
        return false;
    const char *second = memchr(first + 1, '.', (size_t)(end - first - 1));
    if (second == NULL || memchr(second + 1, '.', (size_t)(end - second - 1)) != NULL)
        return false;
    *parts = (struct parts){first, second, end};
    return true;
}

bool jws_is_one(const char *text, size_t len)
{
    struct parts parts;

    return len > 3 && memcmp(text, "eyJ", 3) == 0 && parts_find(text, len, &parts);
}

bool jws_read(const char *text, size_t len, char payload[JWS_PAYLOAD_MAX_BYTES],
              size_t *payload_len)
{
    struct parts parts;

    *payload_len = 0;
    return parts_find(text, len, &parts) &&
           base64_decode(BASE64_URL, parts.payload + 1,
                         (size_t)(parts.signature - parts.payload - 1), payload,
                         JWS_PAYLOAD_MAX_BYTES, payload_len);
}

bool jws_verify(const struct key_public *key, const char *text, size_t len)
{
    uint8_t signature[SIGN_BYTES];
    size_t signature_len;
    struct parts parts;

    return parts_find(text, len, &parts) &&
           base64_decode(BASE64_URL, parts.signature + 1, (size_t)(parts.end - parts.signature - 1),
                         signature, sizeof signature, &signature_len) &&
           signature_len == sizeof signature &&
           crypto_sign_verify_detached(signature, (const uint8_t *)text,
                                       (size_t)(parts.signature - text), key->bytes) == 0;
}
