// SPDX-License-Identifier: Apache-2.0
/* access.c - access tokens: creating, checking, listing and revoking them, and the keys that sign
 * them */
#include "node/registry/access/access.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "crypto/hidden.h"
#include "node/registry/access/grant.h"
#include "node/registry/access/listed_peer.h"
#include "node/system/log.h"

/* Name of a short-lived token, for the log. Such tokens are not in the token list. */
struct brief {
    char id[CLAIMS_ID_SIZE];
    char name[CLAIMS_NAME_MAX_BYTES + 1];
};
#define BRIEFS_KEPT 16

struct access {
    enum access_mode mode;
    char cluster[CLUSTER_NAME_MAX_BYTES + 1];
    atomic_uint_fast64_t moment;
    pthread_mutex_t lock; /* protects everything below */
    /* Fingerprints of the cluster's keys. Listed tokens are dropped once all their keys are gone,
     * so the fingerprints are kept while there is no key file. Otherwise, starting once without
     * that file would lose the token list. */
    struct known_keys known;
    /* Keys that sign tokens and administrators' orders, derived from the cluster's keys. */
    struct key_pair pairs[SEAL_KEYS_MAX];
    /* Number of keys in the key file, or 0 if there is none. */
    size_t pair_count;
    struct revoked revoked;
    struct token_list list;
    struct brief briefs[BRIEFS_KEPT]; /* names of the latest short-lived tokens, for the log */
    size_t brief_count;
    struct loop_wake *changed;
};

struct access *access_new(const char *cluster, enum access_mode mode)
{
    struct access *access = mem_alloc(sizeof *access);

    access->mode = mode;
    snprintf(access->cluster, sizeof access->cluster, "%s", cluster);
    pthread_mutex_init(&access->lock, NULL);
    return access;
}

void access_free(struct access *access)
{
    if (access == NULL)
        return;
    pthread_mutex_destroy(&access->lock);
    revoked_free(&access->revoked);
    token_list_free(&access->list);
    key_wipe(access->pairs, sizeof access->pairs);
    mem_free(access);
}

enum access_mode access_mode(const struct access *access)
{
    return access->mode;
}

uint64_t access_version(const struct access *access)
{
    return atomic_load(&access->moment);
}

void access_set_wake(struct access *access, struct loop_wake *wake)
{
    pthread_mutex_lock(&access->lock);
    access->changed = wake;
    pthread_mutex_unlock(&access->lock);
}

/* Callers of the static functions below must hold the lock, unless a comment says otherwise. */

static void access_wake(const struct access *access)
{
    if (access->changed != NULL)
        loop_wake_send(access->changed);
}

/* --- Keys --- */

void access_set_keys(struct access *access, const struct seal_keyring *keys, uint64_t now_s)
{
    pthread_mutex_lock(&access->lock);
    access->pair_count = keys != NULL ? keys->count : 0;
    for (size_t i = 0; i < access->pair_count; i++)
        jws_pair_of(keys->keys[i].bytes, &access->pairs[i]);
    if (keys != NULL) {
        struct known_keys was = access->known;

        access->known = known_keys_next(&was, keys, now_s);
        token_list_follow(&access->list, &was, &access->known);
        token_list_expire(&access->list, now_s);
    }
    access_wake(access);
    pthread_mutex_unlock(&access->lock);
    atomic_fetch_add(&access->moment, 1);
}

struct known_keys access_known_keys(struct access *access)
{
    struct known_keys known = {0};

    pthread_mutex_lock(&access->lock);
    if (access->pair_count > 0)
        known = access->known;
    pthread_mutex_unlock(&access->lock);
    return known;
}

bool access_has_keys(struct access *access)
{
    return access_known_keys(access).count > 0;
}

/* --- Signatures --- */

static bool access_sign(const struct access *access, size_t key, const struct buffer *payload,
                        char out[JWS_SIZE])
{
    return key < access->pair_count && !payload->is_full &&
           jws_make(&access->pairs[key], payload->data, payload->len, out) > 0;
}

/* Finds the cluster key that signed this text, and writes the key's name to `name`. If there is
 * none, returns false and sets `name` to "". The caller must not hold the lock, because verifying
 * signatures is slow. */
static bool signer_find(struct access *access, struct span text,
                        char name[HEX_SIZE(SEAL_TAG_BYTES)])
{
    struct key_public keys[SEAL_KEYS_MAX];
    struct known_keys known;

    pthread_mutex_lock(&access->lock);
    size_t count = access->pair_count;
    known = access->known;
    for (size_t i = 0; i < count; i++)
        keys[i] = access->pairs[i].public;
    pthread_mutex_unlock(&access->lock);
    name[0] = '\0';
    for (size_t i = 0; i < count && name[0] == '\0'; i++)
        if (jws_verify(&keys[i], (const char *)text.data, text.len))
            memcpy(name, known.keys[i].name, sizeof known.keys[i].name);
    return name[0] != '\0';
}

/* Returns true if the key file contains a key with this name, and sets *key to its index. */
static bool access_has_key(const struct access *access, const char *name, size_t *key)
{
    *key = known_keys_find(&access->known, name);
    return *key < access->pair_count;
}

static bool token_is_lasting(const struct access *access, const struct listed *listed)
{
    return access->pair_count > 0 && listed_is_lasting(listed, &access->known);
}

/* --- Creating tokens --- */

/* Chooses the key that signs a new token, and the keys that vouch for its entry in the token list.
 * The entry is removed together with the last of these keys. `by` is the token that authorised the
 * request. The new token must never outlive it: if removing a key invalidates `by`, it must also
 * invalidate the new token. Returns false if `by` is no longer valid. */
static bool grant_authority(const struct access *access, const struct claims *by, size_t *key,
                            uint8_t *vouch)
{
    *key = 0;
    *vouch = known_keys_all(&access->known);
    if (by == NULL)
        return true;
    if (!access_has_key(access, by->signer, key)) {
        *key = 0;
        return by->is_lasting;
    }
    if (!by->is_lasting && known_keys_newest(&access->known) != 1u << *key)
        *vouch = (uint8_t)(1u << *key);
    return true;
}

/* Adds a new token to the token list. Returns false if the list is full. */
static bool token_list_new(struct access *access, const struct claims *claims, const char *token,
                           uint8_t vouch)
{
    char text[LISTED_TEXT_SIZE];

    listed_write(claims, span_of_text(token), text);
    token_list_expire(&access->list, claims->made_s);
    struct listed *listed = token_list_add(&access->list, &access->revoked, claims->id, text);
    if (listed == NULL)
        return false;
    listed->keys = vouch;
    access_wake(access);
    return true;
}

static void unlisted_log(const struct claims *claims)
{
    static struct log_limit limit;
    uint64_t repeated;

    if (log_limit_pass(&limit, claims->made_s * 1000, &repeated))
        log_say(LOG_LEVEL_WARNING, "token.unlisted",
                "the token list is full, so this access token will not survive a key rotation",
                log_private(log_text("id", claims->id)), log_number("repeated", repeated));
}

bool access_grant(struct access *access, const struct claims *by, const struct claims *claims,
                  char out[JWS_SIZE])
{
    char room[JWS_PAYLOAD_MAX_BYTES];
    struct claims whole = *claims;
    struct buffer payload;
    uint8_t vouch;
    size_t key;

    memcpy(whole.cluster, access->cluster, sizeof whole.cluster);
    claims_new_nonce(whole.nonce);
    buffer_init_in(&payload, room, sizeof room);
    claims_write(&whole, &payload);
    pthread_mutex_lock(&access->lock);
    bool is_made =
        grant_authority(access, by, &key, &vouch) && access_sign(access, key, &payload, out);
    /* An administrator's token that was requested with another token must be listed. Otherwise,
     * someone with a stolen token could create a hidden one, and keep using it after the stolen
     * token has been revoked. */
    bool must_be_seen = by != NULL && claims_can(claims, "admin");
    if (is_made && claims->ends_s <= claims->made_s + ACCESS_BRIEF_S && !must_be_seen) {
        struct brief *brief = &access->briefs[access->brief_count++ % BRIEFS_KEPT];
        memcpy(brief->id, claims->id, sizeof brief->id);
        memcpy(brief->name, claims->name, sizeof brief->name);
    } else if (is_made && !token_list_new(access, &whole, out, vouch)) {
        is_made = !must_be_seen;
        if (is_made)
            unlisted_log(claims);
    }
    pthread_mutex_unlock(&access->lock);
    return is_made;
}

bool access_is_local(struct access *access, const struct claims *claims)
{
    bool is_brief = false;

    pthread_mutex_lock(&access->lock);
    for (size_t i = 0; i < BRIEFS_KEPT; i++)
        is_brief |= strcmp(access->briefs[i].id, claims->id) == 0;
    pthread_mutex_unlock(&access->lock);
    /* An administrator's token that was requested over HTTP is listed, however brief it is. */
    return is_brief && claims_can(claims, "admin");
}

/* --- Checking tokens --- */

bool access_is_listed(struct access *access, const struct claims *claims, struct span token)
{
    char text[LISTED_TEXT_SIZE];

    listed_write(claims, token, text);
    pthread_mutex_lock(&access->lock);
    const struct listed *listed = token_list_find(&access->list, claims->id, text);
    bool is_there = listed != NULL && token_is_lasting(access, listed);
    pthread_mutex_unlock(&access->lock);
    return is_there;
}

bool access_is_signed(struct access *access, struct span token)
{
    char signer[HEX_SIZE(SEAL_TAG_BYTES)];

    return signer_find(access, token, signer);
}

const char *access_check(struct access *access, struct span token, uint64_t now_s,
                         struct claims *claims)
{
    char payload[JWS_PAYLOAD_MAX_BYTES];
    size_t len;

    if (!jws_is_one((const char *)token.data, token.len) ||
        !jws_read((const char *)token.data, token.len, payload, &len) ||
        !claims_read(span_of(payload, len), claims))
        return "it is malformed; create one with `aurora token new`";
    if (strcmp(claims->cluster, access->cluster) != 0)
        return "it is for another cluster";
    if (claims->ends_s <= now_s)
        return ACCESS_EXPIRED;
    /* Verify the signature last, because this is the slowest check. */
    bool is_signed = signer_find(access, token, claims->signer);
    claims->is_lasting = access_is_listed(access, claims, token);
    if (!is_signed && !claims->is_lasting)
        return "it is not signed with this cluster's key";
    return access_is_revoked(access, claims->id) ? "it was revoked" : NULL;
}

static bool token_id_is_lasting(const struct access *access, const char *id)
{
    for (size_t i = token_list_place(&access->list, id);
         i < access->list.count && strcmp(access->list.all[i]->id, id) == 0; i++)
        if (token_is_lasting(access, access->list.all[i]))
            return true;
    return false;
}

bool access_is_void(struct access *access, const struct claims *claims)
{
    size_t key;

    pthread_mutex_lock(&access->lock);
    bool is_good = access_has_key(access, claims->signer, &key) ||
                   (claims->is_lasting && token_id_is_lasting(access, claims->id));
    bool is_void = !is_good || revoked_has(&access->revoked, claims->id);
    pthread_mutex_unlock(&access->lock);
    return is_void;
}

/* --- Orders of administrators --- */

bool access_order(struct access *access, const struct order *order, char out[JWS_SIZE])
{
    char room[JWS_PAYLOAD_MAX_BYTES];
    struct buffer payload;

    buffer_init_in(&payload, room, sizeof room);
    order_write(order, access->cluster, &payload);
    pthread_mutex_lock(&access->lock);
    bool is_signed = access_sign(access, 0, &payload, out);
    pthread_mutex_unlock(&access->lock);
    return is_signed;
}

bool access_verify_order(struct access *access, struct span text, uint64_t now_s,
                         struct order *order)
{
    char payload[JWS_PAYLOAD_MAX_BYTES];
    char signer[HEX_SIZE(SEAL_TAG_BYTES)];
    size_t len;

    return jws_read((const char *)text.data, text.len, payload, &len) &&
           order_read(span_of(payload, len), access->cluster, order) &&
           (order->ends_s > now_s || order->kind == ORDER_REVOKE) &&
           signer_find(access, text, signer);
}

/* --- Peers that carry orders and the list of tokens --- */

static void peer_hidden_key(const struct access *access, size_t key, uint8_t out[HIDDEN_KEY_BYTES])
{
    struct hash_state state;
    struct hash hash;

    hash_begin(&state, "order-peer");
    hash_update(&state, access->pairs[key].secret, KEY_SECRET_BYTES);
    hash_update(&state, access->cluster, strlen(access->cluster));
    hash_end(&state, &hash);
    memcpy(out, hash.bytes, HIDDEN_KEY_BYTES);
    key_wipe(&hash, sizeof hash);
}

static void access_peer_make(const struct access *access, size_t key, const char *name,
                             const char *text, struct access_peer *peer)
{
    uint8_t secret[HIDDEN_KEY_BYTES], hidden[LISTED_TEXT_SIZE], tag[HIDDEN_TAG_BYTES];
    char tag_text[HEX_SIZE(HIDDEN_TAG_BYTES)];
    size_t len = strlen(text);
    struct hash lease;

    peer_hidden_key(access, key, secret);
    hidden_make(secret, name, text, len, hidden, tag);
    key_wipe(secret, sizeof secret);
    hex_encode(tag, sizeof tag, tag_text, sizeof tag_text);
    snprintf(peer->id, sizeof peer->id, "%s-%s", name, tag_text);
    base64_encode(BASE64_URL, hidden, len, peer->hidden, sizeof peer->hidden);
    hash_of("order-lease", access->pairs[key].secret, KEY_SECRET_BYTES, &lease);
    memcpy(peer->lease_hash, lease.bytes, LEASE_TOKEN_HASH_BYTES);
}

bool access_peer(struct access *access, size_t key, const char *name, const char *text,
                 struct access_peer *peer)
{
    pthread_mutex_lock(&access->lock);
    bool is_there = key < access->pair_count;
    if (is_there)
        access_peer_make(access, key, name, text, peer);
    pthread_mutex_unlock(&access->lock);
    return is_there;
}

bool access_hidden_key(struct access *access, size_t key, uint8_t out[HIDDEN_KEY_BYTES])
{
    pthread_mutex_lock(&access->lock);
    bool exists = key < access->pair_count;
    if (exists)
        peer_hidden_key(access, key, out);
    pthread_mutex_unlock(&access->lock);
    return exists;
}

/* --- Revoked tokens --- */

/* If the table of revoked IDs is full, removes an ID that is not in the token list, because an
 * attacker may have filled the table with made-up IDs. Removing the ID of a real token would make
 * that token valid again. */
static void revoked_make_room(struct access *access)
{
    size_t at = 0;

    if (access->revoked.count < REVOKED_MAX)
        return;
    static_assert(LISTED_MAX < REVOKED_MAX, "one of them is not listed");
    while (token_list_has(&access->list, access->revoked.ids[at]))
        at++;
    log_say(
        LOG_LEVEL_WARNING, "token.unrevoked",
        "the revocation list is full, so this ID was dropped; a token with this ID is valid again",
        log_private(log_text("id", access->revoked.ids[at])));
    revoked_remove(&access->revoked, at, 1);
}

bool access_revoke(struct access *access, const char *id, uint64_t now_s)
{
    uint64_t ends_s;

    if (!claims_id_read(span_of_text(id), &ends_s))
        return false;
    pthread_mutex_lock(&access->lock);
    bool is_new = !revoked_has(&access->revoked, id);
    if (is_new) {
        /* IDs stay while there is room: if the clock is ahead, their tokens only seem expired. */
        if (access->revoked.count == REVOKED_MAX)
            revoked_expire(&access->revoked, now_s);
        revoked_make_room(access);
        revoked_add(&access->revoked, id);
        access_wake(access);
    }
    pthread_mutex_unlock(&access->lock);
    if (is_new)
        atomic_fetch_add(&access->moment, 1);
    return is_new;
}

bool access_is_revoked(struct access *access, const char *id)
{
    pthread_mutex_lock(&access->lock);
    bool is_revoked = revoked_has(&access->revoked, id);
    pthread_mutex_unlock(&access->lock);
    return is_revoked;
}

size_t access_revoked(struct access *access, size_t index, char (*ids)[CLAIMS_ID_SIZE], size_t max)
{
    size_t count = 0;

    pthread_mutex_lock(&access->lock);
    for (; count < max && index + count < access->revoked.count; count++)
        memcpy(ids[count], access->revoked.ids[index + count], sizeof *ids);
    pthread_mutex_unlock(&access->lock);
    return count;
}

/* --- Listed tokens --- */

bool access_listed(struct access *access, size_t index, struct access_listed *out)
{
    pthread_mutex_lock(&access->lock);
    bool is_there = index < access->list.count;
    if (is_there) {
        out->listed = *access->list.all[index];
        out->is_lasting = token_is_lasting(access, &out->listed);
        out->is_revoked = revoked_has(&access->revoked, out->listed.id);
    }
    pthread_mutex_unlock(&access->lock);
    return is_there;
}

struct claims access_describe(struct access *access, const char *id)
{
    struct claims claims = {0};

    pthread_mutex_lock(&access->lock);
    if (token_list_has(&access->list, id))
        (void)listed_read(access->list.all[token_list_place(&access->list, id)]->text, &claims);
    for (size_t i = 0; i < BRIEFS_KEPT; i++)
        if (strcmp(access->briefs[i].id, id) == 0)
            memcpy(claims.name, access->briefs[i].name, sizeof claims.name);
    pthread_mutex_unlock(&access->lock);
    snprintf(claims.id, sizeof claims.id, "%s", id);
    return claims;
}

/* Decrypts the entry for the token list by trying all keys. Returns a set with the key that worked
 * (known_keys.h), or 0 if none did. */
static uint8_t listed_peer_decrypt(const struct access *access, struct listed_peer *listed_peer)
{
    uint8_t secret[HIDDEN_KEY_BYTES];
    struct claims claims;
    bool is_open = false;
    size_t key = 0;

    for (; key < access->pair_count && !is_open; key++) {
        peer_hidden_key(access, key, secret);
        is_open = hidden_read(secret, listed_peer->name, listed_peer->hidden, listed_peer->len,
                              listed_peer->tag, listed_peer->text);
    }
    key_wipe(secret, sizeof secret);
    listed_peer->text[listed_peer->len] = '\0';
    if (!is_open || strlen(listed_peer->text) != listed_peer->len ||
        !listed_read(listed_peer->text, &claims))
        return 0;
    return (uint8_t)(1u << (key - 1));
}

/* Returns the new entry, or NULL if the token is over or the list is full. */
static struct listed *listed_peer_add(struct access *access, const struct listed_peer *listed_peer,
                                      uint64_t now_s)
{
    struct listed heard = {0};
    uint64_t ends_s = 0;

    memcpy(heard.id, listed_peer->id, sizeof heard.id);
    memcpy(heard.text, listed_peer->text, listed_peer->len);
    if (listed_is_over(&heard, now_s))
        return NULL;
    if (access->list.count == LISTED_MAX && claims_id_read(span_of_text(heard.id), &ends_s) &&
        ends_s > now_s)
        token_list_expire(&access->list, now_s);
    return token_list_add(&access->list, &access->revoked, heard.id, heard.text);
}

bool access_hear_listed(struct access *access, struct span peer_id, struct span hidden,
                        uint64_t now_s)
{
    struct listed_peer listed_peer;

    if (!listed_peer_read(&listed_peer, peer_id, hidden, now_s))
        return false;
    pthread_mutex_lock(&access->lock);
    uint8_t key = listed_peer_decrypt(access, &listed_peer);
    struct listed *listed =
        key != 0 ? token_list_find(&access->list, listed_peer.id, listed_peer.text) : NULL;
    if (listed == NULL && key != 0)
        listed = listed_peer_add(access, &listed_peer, now_s);
    bool is_news = listed != NULL && !(listed->keys & key);
    if (is_news) {
        listed->keys |= key;
        access_wake(access);
    }
    pthread_mutex_unlock(&access->lock);
    return is_news;
}

/* --- Persistence --- */

void access_request_save(struct access *access)
{
    pthread_mutex_lock(&access->lock);
    access_wake(access);
    pthread_mutex_unlock(&access->lock);
}

void access_save(struct access *access, struct buffer *out)
{
    pthread_mutex_lock(&access->lock);
    token_list_write(&access->list, &access->known, out);
    pthread_mutex_unlock(&access->lock);
}

void access_load(struct access *access, struct span text, uint64_t now_s)
{
    pthread_mutex_lock(&access->lock);
    assert(access->known.count == 0);
    token_list_read(&access->list, &access->known, text);
    token_list_expire(&access->list, now_s);
    pthread_mutex_unlock(&access->lock);
}
