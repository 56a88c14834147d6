// SPDX-License-Identifier: Apache-2.0
/* spellings.h - finds names by their canonical form (canonical_name.h)
 *
 * A DNS query for "über" must find both "Über" and "ÜBER". Most names equal their canonical form
 * and need no entry here. Entries are also indexed by name, so that removing one is fast even if
 * many names have the same canonical form.
 *
 * Computing the canonical form of non-ASCII letters is slow, and clients may register thousands of
 * such names per second. So these names are queued until the owner has time to call
 * spellings_map. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/span.h"
#include "base/table.h"
#include "crypto/hash.h"

struct spelling_group;

struct spelling {
    TAILQ_ENTRY(spelling) next; /* next name in the same group, or in `waiting` */
    struct spelling_group *group;
    struct span name;
};

/* All names with the same canonical form, except for the canonical name itself. */
struct spelling_group {
    TAILQ_HEAD(, spelling) spellings; /* oldest first */
    struct span canonical;
};

struct spellings {
    const uint8_t *key;  /* key for hashing names, HASH_SHORT_KEY_BYTES long */
    struct table names;  /* struct spelling, indexed by name */
    struct table groups; /* struct spelling_group, indexed by canonical form */
    TAILQ_HEAD(, spelling) waiting;
    struct table suffixes; /* of all names and their canonical forms (name_counts.h) */
};

/* Creates an empty index. The key must outlive it. */
void spellings_init(struct spellings *, const uint8_t key[HASH_SHORT_KEY_BYTES]);
void spellings_free(struct spellings *);
/* Adds a name, which must not be in the index yet, and copies it. Returns NULL if the name equals
 * its canonical form. If the returned entry has no group, the name is queued for spellings_map. */
const struct spelling *spellings_add(struct spellings *, struct span name);
void spellings_remove(struct spellings *, struct span name);
/* Computes the canonical form of the next queued name. Returns false if the queue is empty. Sets
 * *mapped to the name's entry, or to NULL if the name equals its canonical form and needs none. */
bool spellings_map(struct spellings *, const struct spelling **mapped);
/* Returns all names with this canonical form, apart from the canonical name itself, or NULL if
 * there are none. */
const struct spelling_group *spellings_find(const struct spellings *, struct span canonical);
