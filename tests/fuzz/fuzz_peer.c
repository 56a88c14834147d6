// SPDX-License-Identifier: Apache-2.0
/* fuzz_peer.c - peer descriptions from clients: it must be possible to sign, store and read
 * whatever the node accepts
 *
 * The input starts with port (2 bytes), ttl_s (2) and flags (1). The strings follow, each preceded
 * by a length byte: first peer_id, address and metadata, then archetypes. */
#include "gossip/wire/statement.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

#include <string.h>

#define FIXED_BYTES 5

static struct span field_next(struct span *rest)
{
    if (rest->len == 0)
        return span_of(rest->data, 0);
    size_t len = rest->data[0];
    struct span field = span_of(rest->data + 1, len < rest->len ? len : rest->len - 1);
    *rest = span_of(field.data + field.len, rest->len - 1 - field.len);
    return field;
}

static struct peer_description peer_of(struct span input)
{
    struct span rest = span_of(input.data + FIXED_BYTES, input.len - FIXED_BYTES);
    struct peer_description peer = {
        .port = (uint16_t)(input.data[0] << 8 | input.data[1]),
        .ttl_s = (uint32_t)(input.data[2] << 8 | input.data[3]),
        .is_signed = input.data[4] & 1,
        .peer_version = input.data[4] >> 1,
    };

    for (size_t i = 0; i < PEER_TEXTS; i++)
        peer.texts[i] = field_next(&rest);
    while (rest.len > 0 && peer.archetype_count < PEER_ARCHETYPES_MAX)
        peer.archetypes[peer.archetype_count++] = field_next(&rest);
    return peer;
}

static void carry(const struct peer_description *peer)
{
    static const uint8_t seed[KEY_SEED_BYTES] = {42};
    struct record record = {.home = 1, .epoch = 1, .version = 1, .peer = *peer}, read;
    struct key_pair pair;
    struct sign_scope scope = {{0}};
    uint8_t bytes[RECORD_MAX_BYTES];

    require(key_library_init());
    key_pair_from_seed(seed, &pair);
    size_t len = statement_peer_bytes(peer, bytes, sizeof bytes);
    struct blob *blob = statement_of_record(&record, &pair, &scope);
    /* A peer signs fewer fields than its node does. So if the node's signed record is within the
     * size limit, the part that the peer signs must also be. */
    require(blob == NULL || len > 0);
    if (blob == NULL)
        return;
    require(statement_read_record(blob_span(blob), &read));
    require(peer_description_is_same(&read.peer, peer));
    blob_release(blob);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct key_public key;

    if (size < FIXED_BYTES)
        return 0;
    uint8_t *copy = guard_copy(data, size);
    struct peer_description peer = peer_of(span_of(copy, size));
    const char *wrong = statement_peer_check(&peer);
    bool is_key = statement_peer_key(peer.peer_id, &key);
    /* The input has no valid signature, so verification must fail for peers that need one. */
    require(statement_peer_verify(&peer) == !is_key);
    if (wrong == NULL)
        carry(&peer);
    else
        require(strlen(wrong) > 3);
    guard_free(copy, size);
    return 0;
}
