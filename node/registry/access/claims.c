// SPDX-License-Identifier: Apache-2.0
/* claims.c - the content of an access token: its owner, rights and expiry time */
#include "node/registry/access/claims.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/digits.h"
#include "base/json_scan.h"
#include "base/json_writer.h"
#include "crypto/hex.h"
#include "crypto/key.h"
#include "crypto/number.h"
#include "gossip/lease/permit.h"

#define ID_RANDOM_BYTES 8
#define ID_TIME_DIGITS  8

/* --- Ids --- */

void claims_new_id(uint64_t ends_s, char id[CLAIMS_ID_SIZE])
{
    uint8_t random[ID_RANDOM_BYTES];

    assert(ends_s <= UINT32_MAX);
    snprintf(id, CLAIMS_ID_SIZE, "%08" PRIx32, (uint32_t)ends_s);
    key_random(random, sizeof random);
    hex_encode(random, sizeof random, id + ID_TIME_DIGITS, CLAIMS_ID_SIZE - ID_TIME_DIGITS);
}

bool claims_id_read(struct span id, uint64_t *ends_s)
{
    uint8_t bytes[ID_TIME_DIGITS / 2 + ID_RANDOM_BYTES];

    if (id.len != CLAIMS_ID_SIZE - 1 ||
        !hex_decode((const char *)id.data, id.len, bytes, sizeof bytes))
        return false;
    /* Accept only lower case, so that equal IDs are always equal strings. */
    for (size_t i = 0; i < id.len; i++)
        if (id.data[i] >= 'A' && id.data[i] <= 'F')
            return false;
    *ends_s = 0;
    for (size_t i = 0; i < ID_TIME_DIGITS / 2; i++)
        *ends_s = *ends_s << 8 | bytes[i];
    return true;
}

char *claims_who(const struct claims *claims, char out[CLAIMS_WHO_SIZE])
{
    bool has_name = claims->name[0] != '\0';

    snprintf(out, CLAIMS_WHO_SIZE, has_name ? "%s (%s)" : "%s%s", claims->name, claims->id);
    return out;
}

uint64_t claims_id_number(struct span id)
{
    uint8_t bytes[ID_TIME_DIGITS / 2 + ID_RANDOM_BYTES] = {0};

    if (id.len == 0)
        return 0;
    (void)hex_decode((const char *)id.data, id.len, bytes, sizeof bytes);
    return number_from_bytes(bytes + ID_TIME_DIGITS / 2) | 1;
}

uint64_t claims_number(const struct claims *claims)
{
    return claims_id_number(span_of(claims->id, CLAIMS_ID_SIZE - 1));
}

void claims_new_nonce(char nonce[CLAIMS_NONCE_SIZE])
{
    uint8_t random[16];

    static_assert(BASE64_SIZE(sizeof random) >= CLAIMS_NONCE_SIZE, "room for it");
    char text[BASE64_SIZE(sizeof random)];
    key_random(random, sizeof random);
    base64_encode(BASE64_URL, random, sizeof random, text, sizeof text);
    memcpy(nonce, text, CLAIMS_NONCE_SIZE);
}

/* --- JSON --- */

void claims_write(const struct claims *claims, struct buffer *out)
{
    struct json_writer json;

    writer_begin(&json, out);
    writer_object_open(&json);
    writer_put_string(&json, "iss", "aurora");
    writer_put_string(&json, "aud", claims->cluster);
    if (claims->name[0] != '\0')
        writer_put_string(&json, "sub", claims->name);
    writer_put_string(&json, "jti", claims->id);
    writer_put_number(&json, "iat", claims->made_s);
    writer_put_number(&json, "exp", claims->ends_s);
    if (claims->nonce[0] != '\0')
        writer_put_string(&json, "nonce", claims->nonce);
    if (claims->renewal != RENEWAL_UNSTATED)
        writer_put_bool(&json, "automatic", claims->renewal == RENEWAL_AUTOMATIC);
    writer_put_string(&json, claims->is_public ? "public_scope" : "scope", claims->scope);
    writer_object_close(&json);
    writer_end(&json);
}

bool claims_take_text(struct span value, char *out, size_t max)
{
    uint8_t room[CLAIMS_SCOPE_MAX_BYTES * 6 + 2];
    struct span text;

    out[0] = '\0';
    if (value.len == 0)
        return true;
    if (value.len > sizeof room || !json_scan_text(value, room, &text) || text.len > max ||
        (text.len > 0 && memchr(text.data, '\0', text.len) != NULL))
        return false;
    if (text.len > 0)
        memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    return true;
}

bool claims_read(struct span payload, struct claims *claims)
{
    const struct {
        const char *key;
        char *text;
        size_t max;
    } texts[] = {
        {"aud", claims->cluster, CLUSTER_NAME_MAX_BYTES},
        {"sub", claims->name, CLAIMS_NAME_MAX_BYTES},
        {"jti", claims->id, CLAIMS_ID_SIZE - 1},
        {"scope", claims->scope, CLAIMS_SCOPE_MAX_BYTES},
        {"nonce", claims->nonce, CLAIMS_NONCE_SIZE - 1},
    };
    uint64_t ends_s;

    memset(claims, 0, sizeof *claims);
    if (!json_scan_is_valid(payload, NULL))
        return false;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (!claims_take_text(json_scan_member(payload, texts[i].key), texts[i].text, texts[i].max))
            return false;
    struct span public_scope = json_scan_member(payload, "public_scope");
    claims->is_public = public_scope.len > 0;
    if (claims->is_public && !claims_take_text(public_scope, claims->scope, CLAIMS_SCOPE_MAX_BYTES))
        return false;
    struct span automatic = json_scan_member(payload, "automatic");
    if (automatic.len > 0)
        claims->renewal =
            span_equal(automatic, span_of_text("true")) ? RENEWAL_AUTOMATIC : RENEWAL_MANUAL;
    (void)digits_read(json_scan_member(payload, "iat"), UINT32_MAX, &claims->made_s);
    return claims->scope[0] != '\0' && claims_id_read(span_of_text(claims->id), &ends_s) &&
           digits_read(json_scan_member(payload, "exp"), UINT32_MAX, &claims->ends_s) &&
           ends_s == claims->ends_s;
}

/* --- Rights --- */

static const char register_of[] = PERMIT_REGISTER_PREFIX, send_of[] = "send:";

/* Leaves out `send:PATTERN`. This decides the order of rights in the token list, whose entries must
 * be the same text on nodes of all versions. */
static bool word_is_pattern(const char *word, size_t len)
{
    return permit_word_has_pattern(word, len, register_of);
}

const char *claims_wrong_right(const char *scope, size_t *len)
{
    const char *word = scope;

    for (*len = 0; *(word = permit_word_next(word, len)) != '\0';)
        if (!permit_word_is(word, *len, "read") && !permit_word_is(word, *len, "register") &&
            !permit_word_is(word, *len, "send") && !permit_word_is(word, *len, "admin") &&
            !permit_word_is(word, *len, "public") && !permit_word_is(word, *len, "rooms") &&
            !permit_word_is(word, *len, "signalling") && !word_is_pattern(word, *len) &&
            !permit_word_has_pattern(word, *len, send_of))
            return word;
    return NULL;
}

size_t claims_rights(const char *scope, size_t most, char out[CLAIMS_RIGHTS_SIZE])
{
    struct buffer text;
    size_t count = 0, left_out = 0;

    buffer_init_in(&text, out, CLAIMS_RIGHTS_SIZE);
    for (int patterns = 0; patterns < 2; patterns++) {
        const char *word = scope;

        for (size_t len = 0; *(word = permit_word_next(word, &len)) != '\0';) {
            if (word_is_pattern(word, len) != (patterns == 1))
                continue;
            if (count == most) {
                left_out++;
                continue;
            }
            buffer_add_text(&text, count++ > 0 ? " " : "");
            buffer_add(&text, word, len);
        }
    }
    buffer_add_text(&text, left_out == 0 ? "" : count > 0 ? " ..." : "...");
    buffer_add(&text, "", 1);
    return count;
}

bool claims_can(const struct claims *claims, const char *right)
{
    const char *word = claims->scope;
    bool is_register = strcmp(right, "register") == 0;

    for (size_t len = 0; *(word = permit_word_next(word, &len)) != '\0';)
        if (permit_word_is(word, len, right) || permit_word_is(word, len, "admin") ||
            (is_register && word_is_pattern(word, len)))
            return true;
    return false;
}

static bool pattern_is_any(struct span pattern)
{
    return span_equal(pattern, span_of("*", 1));
}

static bool pattern_is_exactly(struct span pattern, struct span text)
{
    return span_equal(pattern, text) && memchr(pattern.data, '*', pattern.len) == NULL;
}

bool claims_name_peer(const struct claims *claims, struct span peer_id)
{
    struct peer_pattern pattern;

    for (const char *at = claims->scope; permit_pattern_next(&at, register_of, &pattern);)
        if (pattern_is_exactly(pattern.id, peer_id))
            return true;
    return permit_scope_has(claims->scope, "admin");
}

bool claims_name_ice_server(const struct claims *claims)
{
    struct peer_pattern pattern;

    for (const char *at = claims->scope; permit_pattern_next(&at, register_of, &pattern);)
        if (permit_is_for_browsers(pattern.archetype))
            return true;
    return false;
}

bool claims_can_send_some(const struct claims *claims)
{
    const char *at = claims->scope;
    struct peer_pattern pattern;

    return claims_can(claims, "send") || permit_pattern_next(&at, send_of, &pattern);
}

bool claims_can_send(const struct claims *claims, const struct span *archetypes, size_t count,
                     struct span peer_id)
{
    struct peer_pattern pattern;

    for (const char *at = claims->scope; permit_pattern_next(&at, send_of, &pattern);) {
        bool fits = pattern_is_any(pattern.archetype);

        for (size_t i = 0; i < count && !fits; i++)
            fits = permit_pattern_fits(pattern.archetype, archetypes[i]);
        if (fits && (peer_id.data == NULL ? pattern_is_any(pattern.id)
                                          : permit_pattern_fits(pattern.id, peer_id)))
            return true;
    }
    return claims_can(claims, "send");
}

bool claims_can_send_to_absent(const struct claims *claims, struct span peer_id)
{
    struct peer_pattern pattern;

    for (const char *at = claims->scope; permit_pattern_next(&at, send_of, &pattern);)
        if (pattern_is_exactly(pattern.id, peer_id))
            return true;
    return claims_can_send(claims, NULL, 0, peer_id);
}
