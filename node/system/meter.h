// SPDX-License-Identifier: Apache-2.0
/* meter.h - counts UDP replies per second to each address
 *
 * The source address of a UDP request can be spoofed, to make us send the reply to a victim. So
 * each address gets only a few replies per second. The counters are in a fixed-size hash table,
 * where several addresses may share one. The hash has a secret key, so attackers cannot choose an
 * address that shares a counter with their victim. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "crypto/hash.h"

#define METER_CELLS 4096 /* number of counters, which take 64 KiB */

struct meter {
    uint8_t key[HASH_SHORT_KEY_BYTES]; /* random secret */
    struct meter_cell {
        uint64_t second;
        uint32_t used;
    } cells[METER_CELLS];
};

/* Returns the counter for this address (or network, or other name) for the current second. The
 * caller must increment it. */
uint32_t *meter_of(struct meter *, const void *name, size_t len, uint64_t now_ms);
