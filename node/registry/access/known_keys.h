// SPDX-License-Identifier: Apache-2.0
/* known_keys.h - fingerprints of the cluster's keys, and when this node first saw each key
 *
 * None of this is secret. A set of keys is stored in a byte, with one bit for each position in the
 * list. */
#pragma once

#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/hex.h"
#include "crypto/seal.h"

static_assert(SEAL_KEYS_MAX <= 8, "each key has its bit");

#define KEY_HISTORY_MAX 16 /* room for a full key file, and as many removed keys */

struct known_key {
    char name[HEX_SIZE(SEAL_TAG_BYTES)]; /* the key's fingerprint, which is also in each packet */
    uint64_t since_s;
};

struct known_keys {
    struct known_key keys[SEAL_KEYS_MAX];
    size_t count;
    /* The latest keys, including removed ones, oldest first. Unlike in `keys`, a key that returns
     * keeps its time, so that restoring an old key file does not make a retired key look new. */
    struct known_key history[KEY_HISTORY_MAX];
    size_t history_count;
};

/* Returns the new list after the key file has changed. Keys that were already in the old list keep
 * the time they were first seen (`since_s`). */
struct known_keys known_keys_next(const struct known_keys *, const struct seal_keyring *,
                                  uint64_t now_s);
/* Adds a key to the history, unless it is there. */
void known_keys_remember(struct known_keys *, const struct known_key *);
/* Returns the key's position in the list, or `count` if it is not in the list. */
size_t known_keys_find(const struct known_keys *, const char *name);
uint8_t known_keys_all(const struct known_keys *);
/* Returns a bit set with the position of the newest key. Several bits are set if several keys were
 * added at the same time. */
uint8_t known_keys_newest(const struct known_keys *);
