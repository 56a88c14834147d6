// SPDX-License-Identifier: Apache-2.0
/* known_table.h - the services that should be running, and the rules by which nodes agree on them
 *
 * Each node has an entry for each name. Of two entries for a name, the one with the greater
 * (stamp_ms, until_s, expected) wins, so nodes may merge them in any order. Only an administrator's
 * write raises the stamp, so nothing that a node learns by itself can override one. */
#pragma once

#include "base/json_writer.h"
#include "gossip/base/limits.h"
#include "gossip/core/config.h"

/* A name without an instance after this time was a short job, and is forgotten. */
#define KNOWN_TRIAL_S 3600
/* How often each carrier is checked, and the registry is scanned during a trial. */
#define KNOWN_ROUND_MS 30000
/* A name fails the trial if its absences add up to more, or a periodic job would pass it. */
#define KNOWN_GAP_MS 900000
/* How long a retirement is kept, so that a returning node does not revive the name. */
#define KNOWN_KEEP_S (30 * 86400)
/* Each known name costs a record on every node, and a series in Prometheus. */
#define KNOWN_LEARNED_MAX  1000
#define KNOWN_DECLARED_MAX 1000
/* The table also holds retirements, and names that several nodes have learned at the same time. */
#define KNOWN_ENTRIES_MAX  8000
#define KNOWN_EXPECTED_MAX 1000000
/* The largest integer that every JSON parser reads exactly. */
#define KNOWN_FOREVER ((UINT64_C(1) << 53) - 1)
/* Enough for an entry as JSON, with a signature and a name in which every character is escaped. */
#define KNOWN_JSON_BYTES PEER_METADATA_SMALL_BYTES

struct known_entry {
    char name[PEER_ARCHETYPE_MAX_BYTES + 1];
    uint32_t expected;
    uint64_t stamp_ms; /* wall-clock time of the last administrator's write, or 0 */
    uint64_t until_s;  /* the name is known before this time; 0 if it is retired */
    /* This node's own notes, which each change resets. The times are monotonic, or 0 for none. */
    struct {
        uint64_t seen_ms;      /* when it last saw an instance during the trial */
        uint64_t seen_wall_ms; /* the same, on the wall clock */
        uint64_t absent_ms;    /* total time of the trial without an instance */
        uint64_t check_ms;     /* when to check the carrier next */
        uint64_t waiting_ms;   /* since when the carrier has been missing or outdated */
        uint64_t written_ms;   /* when it last registered or renewed the carrier */
        bool is_urgent;
    } local;
};

/* A zeroed struct is an empty table. */
struct known_table {
    struct known_entry *entries; /* sorted by name */
    size_t count;
    uint64_t changes, refusals; /* counters; a refusal is a name for which there was no room */
    /* Numbers of known names, and of those with a stamp, in the second `counted_s`. */
    size_t known_count, stamped_count;
    uint64_t counted_s;
};

void known_table_free(struct known_table *);
/* Returns NULL if there is no entry. The pointer is valid until an entry is added or dropped. */
struct known_entry *known_table_find(const struct known_table *, struct span name);
/* Returns true if the entry has changed the table. */
bool known_table_merge(struct known_table *, const struct known_entry *, uint64_t now_s);
/* Notes that an instance is running. Returns the entry if that has changed it, or else NULL. */
struct known_entry *known_table_observe(struct known_table *, struct span name,
                                        uint64_t registered_at_ms, struct gossip_time);
/* An administrator's write. Returns the new entry, or NULL if there is no room for it. */
const struct known_entry *known_table_expect(struct known_table *, struct span name,
                                             uint32_t expected, uint64_t wall_ms);
const struct known_entry *known_table_retire(struct known_table *, struct span name,
                                             uint64_t wall_ms);
/* Call this after observing all instances since `began_s`. Ends the trials that were over by then,
 * and drops obsolete entries. */
void known_table_expire(struct known_table *, uint64_t began_s);

static inline bool known_entry_is_known(const struct known_entry *entry, uint64_t now_s)
{
    return now_s < entry->until_s;
}

bool known_entry_is_obsolete(const struct known_entry *, uint64_t now_s);
int known_entry_compare(const struct known_entry *, const struct known_entry *);
/* Writes the members of the JSON object that represents an entry in files and records. */
void known_entry_put(const struct known_entry *, struct json_writer *);
/* Returns false if the text is not such an object. Ignores unknown members. */
bool known_entry_read(struct span json, struct known_entry *);
