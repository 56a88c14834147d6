// SPDX-License-Identifier: Apache-2.0
/* dns_seen.h - a set of numbers, for detecting duplicate peers and addresses in an answer */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct dns_seen {
    /* multiplier of the hash function; odd, and random so that clients cannot cause collisions */
    uint64_t factor;
    unsigned bits; /* the hash table has 2^bits slots */
    uint64_t *all; /* hash table, which the owner frees; 0 marks an empty slot */
};

/* Empties the set, and makes room for `most` numbers. */
void dns_seen_begin(struct dns_seen *, size_t most);
/* Adds a number, which must not be 0. Returns false if it is already in the set. */
bool dns_seen_add(struct dns_seen *, uint64_t number);
