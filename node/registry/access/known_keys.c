// SPDX-License-Identifier: Apache-2.0
/* known_keys.c - fingerprints of the cluster's keys, and when this node first saw each key */
#include "node/registry/access/known_keys.h"

#include <string.h>

size_t known_keys_find(const struct known_keys *known, const char *name)
{
    size_t at = 0;

    while (at < known->count && strcmp(known->keys[at].name, name) != 0)
        at++;
    return at;
}

void known_keys_remember(struct known_keys *known, const struct known_key *key)
{
    size_t oldest_removed = 0;

    for (size_t i = known->history_count; i-- > 0;) {
        if (strcmp(known->history[i].name, key->name) == 0)
            return;
        if (known_keys_find(known, known->history[i].name) == known->count)
            oldest_removed = i;
    }
    if (known->history_count == KEY_HISTORY_MAX)
        memmove(known->history + oldest_removed, known->history + oldest_removed + 1,
                (--known->history_count - oldest_removed) * sizeof *key);
    known->history[known->history_count++] = *key;
}

struct known_keys known_keys_next(const struct known_keys *was, const struct seal_keyring *keys,
                                  uint64_t now_s)
{
    struct known_keys next = *was;

    next.count = keys->count;
    /* Make sure that new keys count as newer than existing ones, even if the clock was set back. */
    for (size_t i = 0; i < was->count; i++)
        if (was->keys[i].since_s >= now_s)
            now_s = was->keys[i].since_s + 1;
    for (size_t i = 0; i < next.count; i++) {
        hex_encode(keys->keys[i].tag, SEAL_TAG_BYTES, next.keys[i].name, sizeof next.keys[i].name);
        size_t place = known_keys_find(was, next.keys[i].name);
        next.keys[i].since_s = place < was->count ? was->keys[place].since_s : now_s;
    }
    for (size_t i = 0; i < next.count; i++)
        known_keys_remember(&next, &next.keys[i]);
    return next;
}

uint8_t known_keys_all(const struct known_keys *known)
{
    return (uint8_t)((1u << known->count) - 1);
}

uint8_t known_keys_newest(const struct known_keys *known)
{
    uint64_t last_s = 0;
    unsigned newest = 0;

    for (size_t i = 0; i < known->count; i++) {
        uint64_t since_s = known->keys[i].since_s;

        if (since_s > last_s)
            newest = 0;
        if (since_s >= last_s)
            newest |= 1u << i;
        last_s = since_s > last_s ? since_s : last_s;
    }
    return (uint8_t)newest;
}
