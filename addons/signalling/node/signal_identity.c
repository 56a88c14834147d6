// SPDX-License-Identifier: Apache-2.0
/* signal_identity.c - derives a signalling client's registry entry from the names it uses */
#include "addons/signalling/node/signal_identity.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "node/system/reserved_id.h"

#define NAME_BYTES 16 /* how many bytes of a name's hash to use; 22 characters in base64url */

static void hash_put_text(struct hash_state *state, struct span text)
{
    uint32_t len = (uint32_t)text.len;

    hash_update(state, &len, sizeof len);
    hash_update(state, text.data, text.len);
}

static struct hash identity_hash(const char *domain, const char *protocol, struct span room,
                                 struct span member)
{
    struct hash_state state;
    struct hash hash;

    hash_begin(&state, domain);
    hash_put_text(&state, span_of_text(protocol));
    hash_put_text(&state, room);
    hash_put_text(&state, member);
    hash_end(&state, &hash);
    return hash;
}

static void identity_name(char out[SIGNAL_TEXT_SIZE], const char *protocol, struct hash hash)
{
    char text[BASE64_SIZE(NAME_BYTES)];

    base64_encode(BASE64_URL, hash.bytes, NAME_BYTES, text, sizeof text);
    int len = snprintf(out, SIGNAL_TEXT_SIZE, "%s-%s", protocol, text);
    assert(len < SIGNAL_TEXT_SIZE);
    (void)len;
}

void signal_identity_derive(struct signal_identity *identity, const char *protocol,
                            struct span room, struct span member)
{
    const struct span none = span_of("", 0);

    if (room.len > 0)
        identity_name(identity->archetype, protocol,
                      identity_hash("guest-room", protocol, room, none));
    else
        snprintf(identity->archetype, sizeof identity->archetype, "%s", protocol);
    identity_name(identity->peer_id, protocol,
                  identity_hash("guest-member", protocol, room, member));
    assert(reserved_id_matches(span_of_text(identity->peer_id)));
    struct hash key = identity_hash("guest-key", protocol, room, room.len > 0 ? none : member);
    memcpy(identity->key, key.bytes, sizeof identity->key);
    identity_name(
        identity->group, "room",
        identity_hash("guest-group", "", span_of(identity->key, sizeof identity->key), none));
}

void signal_identity_token(const struct signal_identity *identity, char out[TOKEN_TEXT_BYTES])
{
    char text[BASE64_SIZE(NAME_BYTES)];
    struct hash hash;

    hash = identity_hash("guest-token", identity->peer_id,
                         span_of(identity->key, sizeof identity->key), span_of("", 0));
    size_t len = base64_encode(BASE64_URL, hash.bytes, NAME_BYTES, text, sizeof text);
    assert(len == TOKEN_TEXT_BYTES - 1);
    memcpy(out, text, len + 1);
}

static void identity_keyring(struct seal_keyring *ring, const struct signal_identity *identity)
{
    seal_keyring_init(ring, "guests");
    enum seal_error error = seal_keyring_add(ring, identity->key);
    assert(error == SEAL_OK);
    (void)error;
}

struct span signal_identity_seal(const struct signal_identity *identity, struct span text,
                                 uint8_t *out)
{
    uint8_t nonce[SEAL_NONCE_BYTES];
    struct seal_keyring ring;

    identity_keyring(&ring, identity);
    key_random(nonce, sizeof nonce);
    size_t len = seal_packet(&ring, nonce, text.data, text.len, out, text.len + SEAL_OVERHEAD);
    seal_keyring_wipe(&ring);
    return span_of(out, len);
}

bool signal_identity_open(const struct signal_identity *identity, struct span letter, uint8_t *out,
                          struct span *text)
{
    struct seal_keyring ring;
    size_t len;

    identity_keyring(&ring, identity);
    enum seal_error error = seal_open(&ring, letter.data, letter.len, out, letter.len, &len);
    seal_keyring_wipe(&ring);
    *text = span_of(out, len);
    return error == SEAL_OK;
}

bool signal_identity_member(struct span peer_id, char out[SIGNAL_TEXT_SIZE])
{
    if (peer_id.len >= SIGNAL_TEXT_SIZE)
        return false;
    memcpy(out, peer_id.data, peer_id.len);
    out[peer_id.len] = '\0';
    return true;
}
