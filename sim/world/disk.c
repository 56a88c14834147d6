// SPDX-License-Identifier: Apache-2.0
/* disk.c - holds what a node has saved, and loads it when the node starts again */
#include "sim/world/disk.h"

#include "sim/base/memory.h"

#include <assert.h>

/* Takes a reference to a core's blob. The cast is safe: only the reference count changes. */
static struct blob *blob_keep(const struct blob *lent)
{
    return blob_retain((struct blob *)(uintptr_t)lent);
}

static void entry_set(struct disk_entry *entry, struct disk_entry to)
{
    if (to.statement != NULL)
        blob_retain(to.statement);
    blob_release(entry->statement);
    *entry = to;
}

static struct statement_order order_of(const struct disk_entry *entry)
{
    return statement_order_of(blob_span(entry->statement));
}

static void earlier_add(struct disk_image *image, struct disk_earlier copy)
{
    image->earlier =
        memory_grow(image->earlier, &image->earlier_capacity, image->earlier_count, sizeof copy);
    image->earlier[image->earlier_count++] = copy;
    blob_retain(copy.entry.statement);
}

static void earlier_clear(struct disk_image *image)
{
    while (image->earlier_count > 0)
        blob_release(image->earlier[--image->earlier_count].entry.statement);
}

static void earlier_remove(struct disk_image *image, struct span peer_id)
{
    size_t kept = 0;

    for (size_t i = 0; i < image->earlier_count; i++)
        if (span_equal(order_of(&image->earlier[i].entry).peer_id, peer_id))
            blob_release(image->earlier[i].entry.statement);
        else
            image->earlier[kept++] = image->earlier[i];
    image->earlier_count = kept;
}

static struct disk_entry *table_entry(struct disk_table *table, size_t peer)
{
    table->entries = memory_grow(table->entries, &table->count, peer, sizeof *table->entries);
    return &table->entries[peer];
}

static void checkpoint_apply(struct disk_image *image, const struct save_change *save)
{
    struct disk_table *leases = &image->files[SAVE_SNAPSHOT];

    for (size_t i = 0; save->file == SAVE_SNAPSHOT && i < leases->count; i++)
        leases->entries[i].wall_ms += (uint64_t)save->clock_set_ms;
    if (save->file == SAVE_SNAPSHOT) {
        image->running_wall_ms = save->wall_ms;
        return;
    }
    image->checkpoint_wall_ms = save->wall_ms;
    if (save->is_converged)
        earlier_clear(image);
}

void disk_apply(struct disk_image *image, const struct disk_change *change)
{
    const struct save_change *save = &change->save;
    struct disk_entry to = {save->kind == SAVE_END ? NULL : save->statement, save->wall_ms};

    if (save->kind == SAVE_CHECKPOINT) {
        checkpoint_apply(image, save);
        return;
    }
    if (save->file == SAVE_ORPHANS && save->wall_ms == SAVE_REPLACED_COPY) {
        earlier_remove(image, order_of(&to).peer_id);
        to.statement = NULL;
    }
    struct disk_entry *entry = table_entry(&image->files[save->file], change->peer);
    if (save->kind == SAVE_LEASE && entry->statement != NULL &&
        order_of(entry).seq == order_of(&to).seq)
        to.wall_ms = entry->wall_ms;
    entry_set(entry, to);
}

static void members_clear(struct disk_image *image)
{
    while (image->alive_count > 0)
        blob_release(image->alives[--image->alive_count]);
    free(image->alives);
}

void disk_save_members(struct disk_image *image, const struct gossip *core)
{
    size_t count = gossip_member_count(core);
    /* A real node's journal keeps the saved members through a run in which it meets nobody. */
    if (count == 1 && gossip_expects_saved_member(core))
        return;
    members_clear(image);
    image->alives = memory_new(count, sizeof(struct blob *));
    for (size_t i = 0; i < count; i++) {
        struct gossip_member_info member;
        if (gossip_member_at(core, i, &member) && member.alive != NULL &&
            member.tag != gossip_tag(core))
            image->alives[image->alive_count++] = blob_keep(member.alive);
    }
}

void disk_copy(struct disk_image *to, const struct disk_image *from)
{
    disk_clear(to);
    to->epoch = from->epoch;
    to->running_wall_ms = from->running_wall_ms;
    to->has_lost_power = from->has_lost_power;
    to->alives = memory_new(from->alive_count, sizeof(*to->alives));
    for (; to->alive_count < from->alive_count; to->alive_count++)
        to->alives[to->alive_count] = blob_retain(from->alives[to->alive_count]);
    for (enum save_file file = 0; file < SAVE_FILES; file++)
        for (size_t i = 0; i < from->files[file].count; i++)
            entry_set(table_entry(&to->files[file], i), from->files[file].entries[i]);
    to->checkpoint_wall_ms = from->checkpoint_wall_ms;
    for (size_t i = 0; i < from->earlier_count; i++)
        earlier_add(to, from->earlier[i]);
}

/* Returns how many entries of a truncated file survive. The loader stops at the first damaged
 * entry, and entries are in no particular order, so any of them may be lost. */
static size_t keep_some(struct random *random, size_t kept_parts, size_t parts, size_t count)
{
    size_t kept = 0;

    for (size_t i = 0; i < count; i++)
        kept += random_below(random, parts) < kept_parts;
    return kept;
}

static void tear_members(struct disk_image *image, struct random *random, size_t kept)
{
    for (; image->alive_count > kept; image->alive_count--) {
        size_t lost = random_below(random, image->alive_count);

        blob_release(image->alives[lost]);
        image->alives[lost] = image->alives[image->alive_count - 1];
    }
}

/* Removes random members and entries, as if their files had been truncated. The epoch is either
 * kept or lost: its own file is replaced atomically, so a crash cannot truncate it, but a failing
 * disk may lose it. */
void disk_tear(struct disk_image *image, struct random *random)
{
    enum { PARTS = 1000 };
    size_t kept_parts = random_below(random, PARTS);
    size_t members = keep_some(random, kept_parts, PARTS, image->alive_count);

    assert(members <= image->alive_count);
    tear_members(image, random, members);
    for (struct disk_table *table = image->files; table < image->files + SAVE_FILES; table++)
        for (size_t i = 0; i < table->count; i++)
            if (table->entries[i].statement != NULL && random_below(random, PARTS) >= kept_parts)
                entry_set(&table->entries[i], (struct disk_entry){0});
    if (random_chance(random, 0.5))
        image->epoch = 0;
}

/* Returns true if the entry stays in its table. */
static bool entry_restore(struct disk_image *image, enum save_file file,
                          const struct disk_entry *entry, struct gossip *core)
{
    if (file == SAVE_ORPHANS) {
        earlier_add(image, (struct disk_earlier){*entry, image->checkpoint_wall_ms});
        return false;
    }
    if (file == SAVE_DELETIONS)
        return gossip_restore_deletion(core, blob_span(entry->statement), entry->wall_ms);
    return gossip_restore_lease(core, entry->statement, entry->wall_ms);
}

void disk_restore(struct disk_image *image, struct gossip *core)
{
    for (size_t i = 0; i < image->alive_count; i++)
        gossip_restore_member(core, blob_span(image->alives[i]));
    for (enum save_file file = 0; file < SAVE_FILES; file++)
        for (size_t i = 0; i < image->files[file].count; i++) {
            struct disk_entry *entry = &image->files[file].entries[i];

            if (entry->statement != NULL && !entry_restore(image, file, entry, core))
                entry_set(entry, (struct disk_entry){0});
        }
    for (size_t i = 0; i < image->earlier_count; i++)
        gossip_restore_copy(core, blob_span(image->earlier[i].entry.statement),
                            image->earlier[i].entry.wall_ms, image->earlier[i].stopped_wall_ms);
    gossip_restore_stop_time(core, image->earlier_count > 0 ? image->earlier[0].stopped_wall_ms
                                                            : image->checkpoint_wall_ms);
}

void disk_clear(struct disk_image *image)
{
    members_clear(image);
    for (struct disk_table *table = image->files; table < image->files + SAVE_FILES; table++) {
        for (size_t i = 0; i < table->count; i++)
            blob_release(table->entries[i].statement);
        free(table->entries);
    }
    earlier_clear(image);
    free(image->earlier);
    *image = (struct disk_image){0};
}
