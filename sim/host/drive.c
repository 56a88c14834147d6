// SPDX-License-Identifier: Apache-2.0
/* drive.c - saves what a core's events ask for, on a disk that can be slow or full, or lose power
 */
#include "sim/host/drive.h"

#include "sim/base/memory.h"

#define PAUSED_RETRY_US 10000 /* how often a barrier checks whether its node has been resumed */

/* --- Writing --- */

/* A write cannot overtake the previous one to the same file. */
static void change_schedule(const struct world *world, const struct drive *drive,
                            struct disk_queue *queue, size_t at)
{
    struct disk_change *change = &queue->changes[at];

    change->written_us = world->now_us + drive->faults.delay_ms * UINT64_C(1000);
    if (at > queue->first && change[-1].written_us > change->written_us)
        change->written_us = change[-1].written_us;
    change->synced_us = change->written_us + DISK_SYNC_MS * UINT64_C(1000);
    if (drive->faults.is_full)
        change->written_us = change->synced_us = UINT64_MAX;
}

static void apply_synced(const struct world *world, struct node *node, enum disk_file file)
{
    struct disk_queue *queue = &node->drive.queues[file];

    while (queue->first < queue->count && queue->changes[queue->first].synced_us <= world->now_us) {
        disk_apply(&node->disk, file, &queue->changes[queue->first]);
        blob_release(queue->changes[queue->first++].entry.statement);
    }
    if (queue->first <= queue->count / 2)
        return;
    queue->count -= queue->first;
    memmove(queue->changes, queue->changes + queue->first, queue->count * sizeof *queue->changes);
    queue->first = 0;
}

static void change_add(const struct world *world, struct node *node, enum disk_file file,
                       struct disk_change change)
{
    struct disk_queue *queue = &node->drive.queues[file];

    apply_synced(world, node, file);
    if (change.entry.statement != NULL)
        blob_retain(change.entry.statement);
    queue->changes = memory_grow(queue->changes, &queue->capacity, queue->count, sizeof change);
    queue->changes[queue->count] = change;
    change_schedule(world, &node->drive, queue, queue->count++);
}

void drive_set_faults(struct world *world, struct node *node, struct disk_faults faults)
{
    struct drive *drive = &node->drive;

    drive->faults = faults;
    for (struct disk_queue *queue = drive->queues; queue < drive->queues + DISK_FILES; queue++)
        for (size_t i = queue->first; i < queue->count; i++)
            if (queue->changes[i].written_us == UINT64_MAX)
                change_schedule(world, drive, queue, i);
}

/* --- Barriers --- */

/* Returns when the file's changes so far are written, and has them synced then if necessary. */
static uint64_t queue_hurry(struct disk_queue *queue, bool must_sync)
{
    for (size_t i = queue->first; must_sync && i < queue->count; i++)
        queue->changes[i].synced_us = queue->changes[i].written_us;
    return queue->first < queue->count ? queue->changes[queue->count - 1].written_us : 0;
}

static bool barrier_add(struct world *world, struct node *node,
                        const struct gossip_barrier *barrier)
{
    const bool is_awaited[DISK_FILES] = {[DISK_LEASES] = barrier->saves_records,
                                         [DISK_DELETIONS] = barrier->saves_deletions,
                                         [DISK_COPIES] = barrier->saves_copies};
    struct drive *drive = &node->drive;
    uint64_t due_us = 0, timeout_us = world->now_us + DISK_TIMEOUT_MS * UINT64_C(1000);

    for (enum disk_file file = 0; file < DISK_FILES; file++) {
        uint64_t at_us =
            is_awaited[file] ? queue_hurry(&drive->queues[file], barrier->must_sync) : 0;

        due_us = at_us > due_us ? at_us : due_us;
    }
    bool is_saved = due_us <= timeout_us;
    if (due_us <= world->now_us || due_us == UINT64_MAX) {
        gossip_barrier_done(node->core, world_time(world, node->index), barrier, is_saved);
        return true;
    }
    struct disk_barrier held = {*barrier, is_saved ? due_us : timeout_us, is_saved};
    drive->barriers =
        memory_grow(drive->barriers, &drive->barrier_capacity, drive->barrier_count, sizeof held);
    drive->barriers[drive->barrier_count++] = held;
    drive->due.kind = HEAP_DISK;
    if (!drive->due.place)
        heap_insert(&world->heap, &drive->due, held.due_us);
    return false;
}

bool drive_on_due(struct world *world, struct node *node)
{
    struct drive *drive = &node->drive;
    struct disk_barrier *first = drive->barriers;

    if (node->is_paused) {
        heap_insert(&world->heap, &drive->due, world->now_us + PAUSED_RETRY_US);
        return false;
    }
    gossip_barrier_done(node->core, world_time(world, node->index), &first->barrier,
                        first->is_saved);
    memmove(first, first + 1, --drive->barrier_count * sizeof *first);
    if (drive->barrier_count > 0)
        heap_insert(&world->heap, &drive->due,
                    first->due_us > world->now_us ? first->due_us : world->now_us);
    return true;
}

/* --- Events --- */

static struct disk_change removal_of(struct world *world, const struct blob *statement)
{
    return (struct disk_change){
        .peer = intern_add(&world->peer_ids, statement_peer_id_of(blob_span(statement)))};
}

static struct disk_change put_of(struct world *world, struct blob *statement, uint64_t wall_ms)
{
    struct disk_change change = removal_of(world, statement);

    change.entry = (struct disk_entry){statement, wall_ms};
    return change;
}

static void save_lease(struct world *world, struct node *node, enum disk_change_kind kind,
                       struct blob *record, uint64_t expires_wall_ms)
{
    uint64_t ttl_ms = statement_order_of(blob_span(record)).ttl_s * UINT64_C(1000);
    struct disk_change change = put_of(world, record, expires_wall_ms - ttl_ms);

    change.kind = kind;
    change_add(world, node, DISK_LEASES, change);
}

static void save_checkpoint(struct world *world, struct node *node,
                            const struct gossip_event *event)
{
    bool is_converged = event->kind == GOSSIP_EVENT_STATUS && event->status->converged;

    change_add(world, node, DISK_COPIES,
               (struct disk_change){.kind = is_converged ? DISK_CONVERGED : DISK_CHECKPOINT,
                                    .entry.wall_ms = event->wall_ms});
}

static void save_shown(struct world *world, struct node *node, const struct gossip_event *event)
{
    if (event->peer.home != node->tag) {
        save_checkpoint(world, node, event);
        change_add(world, node, DISK_COPIES, put_of(world, event->peer.record, 0));
    } else if (event->peer.epoch == node->epoch) {
        save_lease(world, node, DISK_PUT_SIGNED, event->peer.record,
                   event->wall_ms + event->peer.expires_in_ms);
    }
}

static void follow_clock(struct world *world, struct node *node, const struct gossip_event *event)
{
    int64_t by_ms = (int64_t)(event->wall_ms - event->mono_ms) - node->drive.wall_ahead_ms;

    node->drive.wall_ahead_ms += by_ms;
    if (by_ms != 0)
        change_add(world, node, DISK_LEASES,
                   (struct disk_change){.kind = DISK_CLOCK_SET, .entry.wall_ms = (uint64_t)by_ms});
}

bool drive_on_event(struct world *world, struct node *node, const struct gossip_event *event)
{
    follow_clock(world, node, event);
    switch (event->kind) {
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE: save_shown(world, node, event); break;
    case GOSSIP_EVENT_PEER_DOWN:
        change_add(world, node, DISK_COPIES, removal_of(world, event->peer.record));
        break;
    case GOSSIP_EVENT_STANDBY:
    case GOSSIP_EVENT_HEARTBEAT:
        save_lease(world, node, DISK_PUT, event->heartbeat.record,
                   event->wall_ms + event->heartbeat.expires_in_ms);
        break;
    case GOSSIP_EVENT_LEASE_END:
        change_add(world, node, DISK_LEASES, removal_of(world, event->heartbeat.record));
        break;
    case GOSSIP_EVENT_DELETION:
    case GOSSIP_EVENT_ORPHAN:
        change_add(world, node, event->kind == GOSSIP_EVENT_ORPHAN ? DISK_COPIES : DISK_DELETIONS,
                   put_of(world, event->kept.statement,
                          event->kept.keep_ms == 0 ? 0 : event->wall_ms + event->kept.keep_ms));
        break;
    case GOSSIP_EVENT_STATUS: save_checkpoint(world, node, event); break;
    case GOSSIP_EVENT_BARRIER: return barrier_add(world, node, &event->barrier);
    default: break;
    }
    return false;
}

/* --- Stopping --- */

void drive_copy(const struct world *world, const struct node *node, struct disk_image *image)
{
    disk_copy(image, &node->disk);
    if (node->core != NULL)
        disk_save_members(image, node->core);
    for (enum disk_file file = 0; file < DISK_FILES; file++) {
        const struct disk_queue *queue = &node->drive.queues[file];

        for (size_t i = queue->first; i < queue->count; i++)
            if (queue->changes[i].written_us <= world->now_us)
                disk_apply(image, file, &queue->changes[i]);
    }
}

void drive_stop(struct world *world, struct node *node, bool has_power)
{
    struct drive *drive = &node->drive;
    size_t lost_count = 0;

    for (enum disk_file file = 0; file < DISK_FILES; file++) {
        struct disk_queue *queue = &drive->queues[file];

        queue_hurry(queue, has_power);
        apply_synced(world, node, file);
        for (size_t i = queue->first; i < queue->count; i++, lost_count++)
            blob_release(queue->changes[i].entry.statement);
        free(queue->changes);
    }
    if (drive->due.place)
        heap_remove(&world->heap, &drive->due);
    free(drive->barriers);
    *drive = (struct drive){.faults = drive->faults, .lost_count = lost_count};
}
