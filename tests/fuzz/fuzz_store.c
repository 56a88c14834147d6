// SPDX-License-Identifier: Apache-2.0
/* fuzz_store.c - damaged or random snapshot files
 *
 * A file is read up to its end or the first damaged entry. Entries of unknown kinds are kept as
 * they are. Writing everything to a new snapshot and reading that must give the same entries. If
 * the first byte is 0, the rest is the file. If it is 1, the rest is a list of entries (kind, wall
 * ms in 8 bytes, length in 2, bytes), to which valid checksums are added, because a fuzzer would
 * never guess them. Kinds 250 and up are used as they are, and others are mapped to a known
 * kind. */
#include "base/mem.h"
#include "crypto/key.h"
#include "node/storage/limits.h"
#include "node/storage/mirror.h"
#include "node/storage/snapshot.h"
#include "node/storage/unread.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

#include <string.h>

#define ENTRY_HEAD 11

struct contents {
    struct mirror *mirror;
    struct unread unread;
};

/* Loads all entries of a file. Returns their number. */
static size_t load(struct span file, struct contents *out)
{
    struct snapshot_reader reader;
    struct snapshot_entry entry;
    size_t count = 0;

    out->mirror = mirror_new();
    unread_init(&out->unread);
    if (!snapshot_open(&reader, file))
        return 0;
    for (; snapshot_next(&reader, &entry); count++) {
        require(entry.bytes.len <= SNAPSHOT_BYTES_MAX);
        require(reader.offset + reader.rest.len == file.len);
        if (!mirror_load(out->mirror, &entry))
            require(unread_add(&out->unread, &entry));
    }
    return count;
}

static void drop(struct contents *contents)
{
    mirror_free(contents->mirror);
    unread_free(&contents->unread);
}

/* Writes a snapshot of all entries, including those of unknown kinds. `*entries` is an upper bound
 * on their number, and is set to the actual number. The caller frees the result. */
static uint8_t *save(const struct contents *contents, size_t *len, size_t *entries)
{
    uint8_t *out = mem_alloc(SNAPSHOT_MAGIC_BYTES + *entries * SNAPSHOT_ENTRY_MAX_BYTES +
                             contents->unread.bytes.len);
    struct mirror *mirror = contents->mirror;
    struct snapshot_reader reader = unread_read(&contents->unread);
    struct snapshot_entry unread;
    struct snapshot_chain chain;
    struct mirror_entry entry;

    snapshot_begin(out, &chain);
    *len = SNAPSHOT_MAGIC_BYTES;
    *entries = 0;
    mirror_walk_begin(mirror);
    while (mirror_walk_next(mirror, &entry, 1) == 1) {
        struct snapshot_entry view = {(uint8_t)entry.kind, entry.wall_ms, entry.bytes};

        *len += snapshot_put(out + *len, &chain, &view);
        mirror_entries_release(&entry, 1);
        ++*entries;
    }
    for (; snapshot_next(&reader, &unread); ++*entries)
        *len += snapshot_put(out + *len, &chain, &unread);
    return out;
}

static void try_file(const uint8_t *data, size_t size)
{
    uint8_t *file = guard_copy(data, size);
    struct contents first, second;
    size_t entries = load(span_of(file, size), &first), len;
    uint8_t *saved = save(&first, &len, &entries);

    require(load(span_of(saved, len), &second) == entries);
    require(mirror_lease_count(second.mirror) == mirror_lease_count(first.mirror));
    require(mirror_bytes(second.mirror) == mirror_bytes(first.mirror));
    require(second.unread.count == first.unread.count);
    mirror_find_expired(first.mirror, UINT64_MAX);
    size_t leases = mirror_lease_count(first.mirror);
    require(leases == 0 || mirror_expired_at(first.mirror, leases - 1) != NULL);
    drop(&first);
    drop(&second);
    mem_free(saved);
    guard_free(file, size);
}

static void try_entries(const uint8_t *data, size_t size)
{
    uint8_t *file = mem_alloc(SNAPSHOT_MAGIC_BYTES + 4 * size + SNAPSHOT_ENTRY_MAX_BYTES);
    size_t len = SNAPSHOT_MAGIC_BYTES, count = 0;
    struct snapshot_chain chain;
    struct contents contents;

    snapshot_begin(file, &chain);
    while (size > ENTRY_HEAD) {
        struct snapshot_entry entry = {.kind = data[0] < 250 ? data[0] % 5 + 1 : data[0]};
        size_t wanted = (size_t)data[9] << 8 | data[10];

        memcpy(&entry.wall_ms, data + 1, 8);
        wanted = wanted % STATEMENT_MAX_BYTES + 1;
        entry.bytes =
            span_of(data + ENTRY_HEAD, wanted < size - ENTRY_HEAD ? wanted : size - ENTRY_HEAD);
        len += snapshot_put(file + len, &chain, &entry);
        data += ENTRY_HEAD + entry.bytes.len;
        size -= ENTRY_HEAD + entry.bytes.len;
        count++;
    }
    require(load(span_of(file, len), &contents) == count);
    drop(&contents);
    try_file(file, len);
    mem_free(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 1 || !key_library_init())
        return 0;
    if (data[0] % 2 == 0)
        try_file(data + 1, size - 1);
    else
        try_entries(data + 1, size - 1);
    return 0;
}
