// SPDX-License-Identifier: Apache-2.0
/* known_carrier.c - the internal peer that carries one entry of the known services to all nodes */
#include "gossip/known/known_carrier.h"

#include <assert.h>
#include <string.h>

#include "base/json_scan.h"
#include "crypto/hash.h"
#include "crypto/key.h"
#include "crypto/number.h"
#include "gossip/records/carrier_mark.h"

#define DIGEST_BYTES   16
#define SIGNATURE_SIZE HEX_SIZE(DIGEST_BYTES)

static_assert(sizeof CARRIER_TOKEN_HASH == LEASE_TOKEN_HASH_BYTES + 1, "it replaces a whole hash");
static_assert(sizeof CARRIER_ID_PREFIX - 1 + SIGNATURE_SIZE <= KNOWN_CARRIER_ID_SIZE, "an ID fits");

struct span known_carrier_id(const char *name, char room[KNOWN_CARRIER_ID_SIZE])
{
    struct hash hash;
    hash_of("known-service", name, strlen(name), &hash);
    memcpy(room, CARRIER_ID_PREFIX, sizeof CARRIER_ID_PREFIX);
    hex_encode(hash.bytes, DIGEST_BYTES, room + strlen(CARRIER_ID_PREFIX), HEX_SIZE(DIGEST_BYTES));
    return span_of_text(room);
}

/* A keyed hash suffices, because every node that verifies has the key that signs. */
static void entry_sign(const struct known_entry *entry, const uint8_t key[HIDDEN_KEY_BYTES],
                       char out[SIGNATURE_SIZE])
{
    uint8_t numbers[3][NUMBER_BYTES];
    struct hash_state state;
    struct hash hash;
    number_to_bytes(entry->stamp_ms, numbers[0]);
    number_to_bytes(entry->until_s, numbers[1]);
    number_to_bytes(entry->expected, numbers[2]);
    hash_begin(&state, "known-entry");
    hash_update(&state, key, HIDDEN_KEY_BYTES);
    hash_update(&state, numbers, sizeof numbers);
    hash_update(&state, entry->name, strlen(entry->name));
    hash_end(&state, &hash);
    hex_encode(hash.bytes, DIGEST_BYTES, out, SIGNATURE_SIZE);
}

void known_carrier_make(struct known_carrier *carrier, const struct known_entry *entry,
                        const struct known_signer *signer, const struct blob *current)
{
    struct gossip_registration *registration = &carrier->registration;
    char signature[SIGNATURE_SIZE];
    struct json_writer json;
    struct buffer metadata;
    struct record record;
    buffer_init_in(&metadata, carrier->metadata, sizeof carrier->metadata);
    writer_begin(&json, &metadata);
    writer_object_open(&json);
    known_entry_put(entry, &json);
    if (signer->count > 0) {
        entry_sign(entry, signer->keys[0], signature);
        writer_put_string(&json, "signature", signature);
    }
    writer_object_close(&json);
    assert(!metadata.is_full);
    *registration = (struct gossip_registration){.has_token = true, .has_shown = true};
    /* Every release hides this archetype, and the address is a reserved name. */
    registration->peer.archetypes[registration->peer.archetype_count++] =
        span_of_text(KNOWN_CARRIER_ARCHETYPE);
    registration->peer.address = span_of_text("order.invalid");
    registration->peer.peer_id = known_carrier_id(entry->name, carrier->id);
    registration->peer.metadata = buffer_span(&metadata);
    registration->peer.ttl_s = KNOWN_CARRIER_TTL_S;
    memcpy(registration->token_hash, CARRIER_TOKEN_HASH, LEASE_TOKEN_HASH_BYTES);
    bool has_current = current != NULL && statement_read_record(blob_span(current), &record);
    memcpy(registration->shown_hash, has_current ? record.token_hash : registration->token_hash,
           LEASE_TOKEN_HASH_BYTES);
}

bool known_carrier_read(const struct blob *blob, const struct known_signer *signer,
                        struct known_entry *entry)
{
    char id[KNOWN_CARRIER_ID_SIZE], signature[SIGNATURE_SIZE];
    struct record record;
    if (!carrier_mark_read(blob_span(blob), &record) ||
        !known_entry_read(record.peer.metadata, entry) ||
        !span_equal(record.peer.peer_id, known_carrier_id(entry->name, id)))
        return false;
    struct span quoted = json_scan_member(record.peer.metadata, "signature");
    for (size_t i = 0; i < signer->count && quoted.len == SIGNATURE_SIZE + 1; i++) {
        entry_sign(entry, signer->keys[i], signature);
        if (key_equal(quoted.data + 1, signature, SIGNATURE_SIZE - 1))
            return true;
    }
    return signer->count == 0;
}
