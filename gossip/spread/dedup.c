// SPDX-License-Identifier: Apache-2.0
/* dedup.c - recognizes duplicates in the broadcast tree, by remembering to which arcs of the ring
 * this node has recently forwarded each broadcast
 *
 * An entry must be kept for as long as a packet of the broadcast may be resent. Otherwise, a late
 * copy would be forwarded to the whole arc again, by this node and then by all others. The extra
 * traffic would be worst when the cluster is already busy. So the table grows with the load, and is
 * small when idle. */
#include "gossip/spread/dedup.h"

#include <assert.h>

#include "base/mem.h"
#include "gossip/base/limits.h"
#include "gossip/spread/arc.h"

#define FIRST_SETS 4
#define SETS_MAX   (DEDUP_MAX / DEDUP_WAYS)
static_assert((SETS_MAX & (SETS_MAX - 1)) == 0 && SETS_MAX >= FIRST_SETS, "sets are masked");

static uint64_t not_free(uint64_t key)
{
    return key + (key == 0);
}

static struct handled *set_of(const struct dedup_table *table, uint64_t key)
{
    return table->places + (key & (table->set_count - 1)) * DEDUP_WAYS;
}

bool dedup_has(const struct dedup_table *table, uint64_t key, struct arc arc)
{
    if (table->set_count == 0)
        return false;
    key = not_free(key);
    const struct handled *set = set_of(table, key);
    for (size_t i = 0; i < DEDUP_WAYS; i++)
        if (set[i].key == key && arc_within(arc, set[i].arc))
            return true;
    return false;
}

/* Returns a free entry in this set or, if there is none, the oldest entry. */
static struct handled *oldest_of(struct handled *set)
{
    struct handled *oldest = set;
    for (size_t i = 0; i < DEDUP_WAYS; i++) {
        if (set[i].key == 0)
            return &set[i];
        if (set[i].at_ms < oldest->at_ms)
            oldest = &set[i];
    }
    return oldest;
}

static bool is_wanted(const struct handled *one, uint64_t now_ms)
{
    return one->key != 0 && now_ms - one->at_ms < DEDUP_KEEP_MS;
}

/* Doubles the number of sets. The entries of each set are distributed over two new ones, so there
 * is always room. */
static void grow(struct dedup_table *table, uint64_t now_ms)
{
    struct dedup_table grown = {
        .set_count = table->set_count == 0 ? FIRST_SETS : 2 * table->set_count,
        .newest_ms = table->newest_ms,
    };
    grown.places = mem_alloc(grown.set_count * DEDUP_WAYS * sizeof *grown.places);
    for (size_t i = 0; i < table->set_count * DEDUP_WAYS; i++)
        if (is_wanted(&table->places[i], now_ms))
            *oldest_of(set_of(&grown, table->places[i].key)) = table->places[i];
    mem_free(table->places);
    *table = grown;
}

/* Adds an entry, which replaces the oldest one in its set. If that one is still needed, the table
 * grows first. But if both entries have the same key, it does not grow, because they would end up
 * in the same set again. */
void dedup_add(struct dedup_table *table, uint64_t key, struct arc arc, uint64_t now_ms)
{
    key = not_free(key);
    if (now_ms - table->newest_ms >= DEDUP_KEEP_MS)
        dedup_free(table); /* free the memory that was needed for a burst */
    table->newest_ms = now_ms;
    if (table->set_count == 0)
        grow(table, now_ms);
    struct handled *place = oldest_of(set_of(table, key));
    while (is_wanted(place, now_ms) && place->key != key && table->set_count < SETS_MAX) {
        grow(table, now_ms);
        place = oldest_of(set_of(table, key));
    }
    *place = (struct handled){key, arc, now_ms};
}

void dedup_free(struct dedup_table *table)
{
    mem_free(table->places);
    *table = (struct dedup_table){0};
}
