// SPDX-License-Identifier: Apache-2.0
/* drive.c - saves what a core's events ask for, on a disk that can be slow or full, or lose power
 */
#include "sim/host/drive.h"

#include "sim/base/memory.h"

#define PAUSED_RETRY_US 10000 /* how often the disk checks whether its node has been resumed */
#define DELAY_US        (SAVE_DELAY_MS * UINT64_C(1000))

/* --- Writing --- */

/* A sync covers all earlier writes to its file. */
static void sync_schedule(struct disk_queue *queue, size_t at, uint64_t synced_us)
{
    for (size_t i = at + 1; i-- > queue->first && queue->changes[i].synced_us > synced_us;)
        queue->changes[i].synced_us = synced_us;
}

/* A write cannot overtake the previous one to the same file. */
static void change_schedule(const struct drive *drive, struct disk_queue *queue, size_t at,
                            uint64_t issued_us)
{
    struct disk_change *change = &queue->changes[at];

    change->issued_us = issued_us;
    change->written_us = change->synced_us = UINT64_MAX;
    if (drive->faults.is_full)
        return;
    change->written_us = issued_us + drive->faults.delay_ms * UINT64_C(1000);
    if (at > queue->first && change[-1].written_us > change->written_us)
        change->written_us = change[-1].written_us;
    if (!change->save.is_lazy)
        sync_schedule(queue, at, change->written_us + (drive->faults.is_batching ? 0 : DELAY_US));
}

static void apply_synced(const struct world *world, struct node *node, enum save_file file)
{
    struct disk_queue *queue = &node->drive.queues[file];

    while (queue->first < queue->count && queue->changes[queue->first].synced_us <= world->now_us) {
        disk_apply(&node->disk, &queue->changes[queue->first]);
        blob_release(queue->changes[queue->first++].save.statement);
        queue->synced_count++;
    }
    if (queue->first <= queue->count / 2)
        return;
    queue->count -= queue->first;
    memmove(queue->changes, queue->changes + queue->first, queue->count * sizeof *queue->changes);
    queue->first = 0;
}

/* Takes over the caller's reference to the statement. */
static void change_add(struct world *world, struct node *node, struct save_change save)
{
    struct drive *drive = &node->drive;
    struct disk_queue *queue = &drive->queues[save.file];
    struct disk_change change = {.save = save};

    apply_synced(world, node, save.file);
    if (save.statement != NULL)
        change.peer = intern_add(&world->peer_ids, statement_peer_id_of(blob_span(save.statement)));
    queue->changes = memory_grow(queue->changes, &queue->capacity, queue->count, sizeof change);
    queue->changes[queue->count] = change;
    change_schedule(drive, queue, queue->count++,
                    world->now_us + (drive->faults.is_batching ? DELAY_US : 0));
    if (!save.is_lazy)
        queue->needs_sync = queue->synced_count + queue->count - queue->first;
}

/* Has the file's changes so far written at once, and then synced if they need it. */
static void queue_hurry(const struct world *world, struct drive *drive, enum save_file file,
                        bool must_sync)
{
    struct disk_queue *queue = &drive->queues[file];
    size_t at = queue->count;

    while (at > queue->first && queue->changes[at - 1].issued_us > world->now_us)
        at--;
    for (; at < queue->count; at++)
        change_schedule(drive, queue, at, world->now_us);
    if (must_sync && queue->needs_sync > queue->synced_count)
        sync_schedule(queue, at - 1, queue->changes[at - 1].written_us);
}

void drive_set_faults(struct world *world, struct node *node, struct disk_faults faults)
{
    struct drive *drive = &node->drive;

    drive->faults = faults;
    for (struct disk_queue *queue = drive->queues; queue < drive->queues + SAVE_FILES; queue++)
        for (size_t i = queue->first; i < queue->count; i++)
            if (queue->changes[i].written_us == UINT64_MAX)
                change_schedule(drive, queue, i, world->now_us);
}

/* --- Waiting for the disk --- */

/* Tells gossip/saving.h how far the files have got. Returns when that changes next. */
static uint64_t progress_report(const struct world *world, struct node *node)
{
    uint64_t next_us = UINT64_MAX;

    for (enum save_file file = 0; file < SAVE_FILES; file++) {
        const struct disk_queue *queue = &node->drive.queues[file];
        struct save_progress *progress = &node->drive.saving.files[file];

        apply_synced(world, node, file);
        size_t end = queue->count;
        for (; end > queue->first && queue->changes[end - 1].written_us > world->now_us; end--)
            if (queue->changes[end - 1].written_us < next_us)
                next_us = queue->changes[end - 1].written_us;
        if (queue->first < queue->count && queue->changes[queue->first].synced_us < next_us)
            next_us = queue->changes[queue->first].synced_us;
        uint64_t written = queue->synced_count + end - queue->first;
        node->drive.saving.is_stuck &= written == progress->written;
        *progress = (struct save_progress){
            .queued = written + queue->count - end,
            .written = written,
            .synced = queue->needs_sync > queue->synced_count ? queue->synced_count : written,
            .is_failing =
                end < queue->count && queue->changes[queue->count - 1].written_us == UINT64_MAX};
    }
    return next_us;
}

static void hurry_all(const struct world *world, struct node *node)
{
    for (enum save_file file = 0; file < SAVE_FILES; file++)
        queue_hurry(world, &node->drive, file, true);
}

static bool ends_write(struct world *world, struct node *node)
{
    struct save_change end;
    bool has_written = false;

    if (TAILQ_EMPTY(&node->drive.saving.ends))
        return false;
    hurry_all(world, node);
    (void)progress_report(world, node);
    for (; saving_next_end(&node->drive.saving, &end); has_written = true)
        if (end.kind != SAVE_NOTHING)
            change_add(world, node, end);
    hurry_all(world, node);
    return has_written;
}

void drive_on_drained(struct world *world, struct node *node)
{
    struct drive *drive = &node->drive;
    bool has_written = ends_write(world, node);

    if (TAILQ_EMPTY(&drive->saving.ends) && TAILQ_EMPTY(&drive->saving.barriers))
        return;
    uint64_t due_us = has_written ? world->now_us : progress_report(world, node);
    /* Like the daemon, look for barriers that have timed out a few times in each timeout. */
    uint64_t latest_us = world->now_us + DISK_TIMEOUT_MS * UINT64_C(1000) / 4;
    due_us = due_us < latest_us ? due_us : latest_us;
    drive->due.kind = HEAP_DISK;
    if (!drive->due.place)
        heap_insert(&world->heap, &drive->due, due_us);
    else if (due_us < heap_due_us(&world->heap, &drive->due))
        heap_move(&world->heap, &drive->due, due_us);
}

static bool barriers_follow(struct world *world, struct node *node,
                            const struct gossip_barrier *added)
{
    for (enum save_file file = 0; added != NULL && file < SAVE_FILES; file++)
        if (saving_awaits(added, file))
            queue_hurry(world, &node->drive, file, added->must_sync || file != SAVE_SNAPSHOT);
    (void)progress_report(world, node);
    return saving_follow_barriers(&node->drive.saving, added, world_time(world, node->index));
}

bool drive_on_due(struct world *world, struct node *node)
{
    if (node->is_paused) {
        heap_insert(&world->heap, &node->drive.due, world->now_us + PAUSED_RETRY_US);
        return false;
    }
    bool has_reported = barriers_follow(world, node, NULL);
    drive_on_drained(world, node);
    return has_reported;
}

/* --- Events --- */

/* The epoch is saved at once (host.c), and the members when the node stops (disk.h). */
bool drive_on_event(struct world *world, struct node *node, const struct gossip_event *event)
{
    struct save_change change = saving_on_event(&node->drive.saving, event);

    switch (change.kind) {
    case SAVE_LEASE:
    case SAVE_RENEWAL:
    case SAVE_STATEMENT:
    case SAVE_END:
        blob_retain(change.statement);
        change_add(world, node, change);
        break;
    case SAVE_CHECKPOINT:
        change_add(world, node, change);
        change.file = SAVE_SNAPSHOT;
        if (!change.is_lazy)
            change_add(world, node, change);
        break;
    default: break;
    }
    if (event->kind != GOSSIP_EVENT_BARRIER)
        return false;
    bool has_reported = barriers_follow(world, node, NULL); /* earlier ones may be complete too */
    return barriers_follow(world, node, &event->barrier) || has_reported;
}

/* --- Stopping --- */

void drive_copy(const struct world *world, const struct node *node, struct disk_image *image)
{
    disk_copy(image, &node->disk);
    if (node->core != NULL)
        disk_save_members(image, node->core);
    for (enum save_file file = 0; file < SAVE_FILES; file++) {
        const struct disk_queue *queue = &node->drive.queues[file];

        for (size_t i = queue->first; i < queue->count; i++)
            if (queue->changes[i].written_us <= world->now_us)
                disk_apply(image, &queue->changes[i]);
    }
}

void drive_stop(struct world *world, struct node *node, bool has_power)
{
    struct drive *drive = &node->drive;
    size_t lost_count = 0;

    node->disk.has_lost_power = !has_power;
    if (has_power && node->seen.has_left)
        hurry_all(world, node);
    for (enum save_file file = 0; file < SAVE_FILES; file++) {
        struct disk_queue *queue = &drive->queues[file];

        apply_synced(world, node, file);
        for (size_t i = queue->first; i < queue->count; i++) {
            const struct disk_change *change = &queue->changes[i];
            bool is_written = change->written_us <= world->now_us;

            if (is_written && has_power)
                disk_apply(&node->disk, change);
            else /* the core must allow for the lazy changes that a power cut loses */
                lost_count += !(is_written && change->save.is_lazy);
            blob_release(change->save.statement);
        }
        free(queue->changes);
    }
    if (drive->due.place)
        heap_remove(&world->heap, &drive->due);
    saving_free(&drive->saving);
    *drive = (struct drive){.faults = drive->faults, .lost_count = lost_count};
}
