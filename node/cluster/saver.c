// SPDX-License-Identifier: Apache-2.0
/* saver.c - carries out the decisions of gossip/saving.h in the files of the data directory, and
 * watches the speed and health of the disk */
#include "node/cluster/saver.h"

#include <stdlib.h>
#include <string.h>

#include "node/cluster/driver.h"
#include "node/cluster/limits.h"
#include "node/storage/statement_file.h"
#include "node/storage/store.h"
#include "node/system/counters.h"
#include "node/system/log.h"

/* The disk is reported as slow if the previous probe is this old, and still incomplete. */
#define DISK_SLOW_MS 750
/* Typical size of a deletion in its file. */
#define DELETION_BYTES 160

/* --- Changes --- */

static void deletion_take_back(void *context, struct span statement, uint64_t until_wall_ms,
                               uint64_t stopped_wall_ms)
{
    struct saver *saver = context;

    (void)stopped_wall_ms;
    if (!gossip_restore_deletion(saver->saving.gossip, statement, until_wall_ms))
        return;
    struct blob *blob = blob_new(statement);
    statement_file_add(saver->deletions, blob, until_wall_ms);
    blob_release(blob);
}

/* A node that converges with former members, and meets no other, has not been moved. */
static void follow_cluster(struct saver *saver, const struct gossip_event *event)
{
    struct buffer *former = &saver->former_members;
    bool is_same = event->kind == GOSSIP_EVENT_STATUS && event->status->converged &&
                   event->status->members_alive > 1;
    bool is_other = event->kind == GOSSIP_EVENT_MEMBER && !event->member.is_self &&
                    event->member.state == MEMBER_ALIVE &&
                    memmem(former->data, former->len, &event->member.tag, sizeof(uint64_t)) == NULL;

    if (!is_same && !is_other)
        return;
    statement_file_settle(saver->deletions, is_same ? deletion_take_back : NULL, saver);
    buffer_free(former);
    buffer_init(former, SIZE_MAX);
}

static void checkpoint_write(struct saver *saver, const struct save_change *change,
                             const struct gossip_status *status)
{
    if (change->clock_set_ms != 0)
        log_say(LOG_LEVEL_INFO, "clock.set",
                "the system clock was changed; leases are not affected",
                log_text("direction", change->clock_set_ms > 0 ? "forward" : "back"),
                log_number("ms", (uint64_t)llabs(change->clock_set_ms)));
    if (saver->store == NULL)
        return;
    if (!change->is_lazy)
        store_change(saver->store, change);
    /* The other members have copies of our peers, and will want to know when this node stopped. */
    if (status->members > 1 && status->peers_visible + status->deletions_held > 0)
        statement_file_begin(saver->orphans);
    if (status->peers_visible > 0 || !change->is_lazy)
        statement_file_checkpoint(saver->orphans, change->is_converged, !change->is_lazy);
    statement_file_compact_if_due(saver->orphans, change->number);
    statement_file_compact_if_due(saver->deletions, status->deletions_held * DELETION_BYTES);
}

static void change_write(struct saver *saver, const struct save_change *change)
{
    struct statement_file *file = change->file == SAVE_ORPHANS ? saver->orphans : saver->deletions;

    if (change->kind == SAVE_STATEMENT)
        statement_file_add(file, change->statement, change->wall_ms);
    else if (change->kind == SAVE_END && change->file != SAVE_SNAPSHOT)
        statement_file_end(file, statement_peer_id_of(blob_span(change->statement)));
    else if (change->kind != SAVE_NOTHING && change->file == SAVE_SNAPSHOT)
        store_change(saver->store, change);
}

/* --- Waiting for the disk --- */

static const struct gossip_barrier all_files = {
    .saves_records = true, .saves_copies = true, .saves_deletions = true, .must_sync = true};

static void progress_read(struct saver *saver)
{
    saver->saving.files[SAVE_SNAPSHOT] = store_progress(saver->store);
    saver->saving.files[SAVE_ORPHANS] = statement_file_progress(saver->orphans);
    saver->saving.files[SAVE_DELETIONS] = statement_file_progress(saver->deletions);
}

static void files_hurry(struct saver *saver, const struct gossip_barrier *barrier)
{
    if (saver->store == NULL)
        return;
    if (saving_awaits(barrier, SAVE_SNAPSHOT))
        store_hurry(saver->store, barrier->must_sync);
    if (saving_awaits(barrier, SAVE_ORPHANS))
        statement_file_flush(saver->orphans);
    if (saving_awaits(barrier, SAVE_DELETIONS))
        statement_file_flush(saver->deletions);
    progress_read(saver);
}

static bool ends_write(struct saver *saver)
{
    struct save_change change;
    bool has_written = false;

    for (; saving_next_end(&saver->saving, &change); has_written = true) {
        change_write(saver, &change);
        blob_release(change.statement);
    }
    return has_written;
}

void saver_write_ends(struct saver *saver)
{
    if (TAILQ_EMPTY(&saver->saving.ends))
        return;
    files_hurry(saver, &all_files);
    if (!ends_write(saver) || saver->store == NULL)
        return;
    files_hurry(saver, &all_files);
    loop_wake_send(&saver->progress); /* for the barriers, even if the ends have changed nothing */
}

static void barriers_follow(struct saver *saver, const struct gossip_barrier *added)
{
    (void)saving_follow_barriers(&saver->saving, added, driver_now());
    if (!TAILQ_EMPTY(&saver->saving.barriers) && !loop_timer_is_running(&saver->timeout))
        loop_timer_start(&saver->timeout, DISK_TIMEOUT_MS / 4);
}

static void on_timeout(void *context)
{
    struct saver *saver = context;

    progress_read(saver);
    barriers_follow(saver, NULL);
    saver->on_saved(saver->context);
}

static void on_disk_progress(void *context)
{
    struct saver *saver = context;

    saver->saving.is_stuck = false;
    on_timeout(saver);
}

static void barrier_add(struct saver *saver, const struct gossip_barrier *barrier)
{
    if (saver->store == NULL) {
        /* Our own clients expect no disk, but another node must not rely on our copy. */
        gossip_barrier_done(saver->saving.gossip, driver_now(), barrier,
                            barrier->node == 0 || !barrier->saves_copies);
        return;
    }
    files_hurry(saver, barrier);
    barriers_follow(saver, barrier);
}

/* Reports a slow or failing disk to store_set_health. */
static void disk_probe(struct saver *saver)
{
    uint64_t now_ms = driver_now().mono_ms, waited_ms = now_ms - saver->probe.began_ms;

    if (saver->store == NULL || waited_ms < DISK_SLOW_MS)
        return;
    if (store_is_failing(saver->store)) { /* the store reports that, and its end, by itself */
        saver->probe.began_ms = now_ms;
        return;
    }
    progress_read(saver);
    enum save_state state = saving_state(&saver->saving, &saver->probe);
    bool was_slow = now_ms < saver->slow_until_ms;
    if (state == SAVE_PENDING && store_health(saver->store) == SAVE_FAILED)
        return; /* a failed write is being retried */
    store_set_health(saver->store, state == SAVE_DONE && was_slow ? SAVE_PENDING : state);
    if (state != SAVE_PENDING) {
        files_hurry(saver, &all_files);
        saver->probe = saving_begin_wait(&saver->saving, all_files, now_ms);
        return;
    }
    counter_add(store_dropped, 1);
    saver->slow_until_ms = now_ms + DISK_WELL_MS;
    if (!was_slow)
        log_say(LOG_LEVEL_WARNING, "store.slow",
                "the disk of the data directory is slow, which delays writes at this node",
                log_number("ms", waited_ms));
}

/* --- Called by the driver --- */

void saver_on_event(struct saver *saver, const struct gossip_event *event)
{
    if (saver->former_members.len > 0)
        follow_cluster(saver, event);
    struct save_change change = saving_on_event(&saver->saving, event);
    change_write(saver, &change);
    if (event->kind == GOSSIP_EVENT_BARRIER)
        barrier_add(saver, &event->barrier);
    if (change.kind == SAVE_CHECKPOINT) {
        checkpoint_write(saver, &change, event->status);
        disk_probe(saver);
    }
}

void saver_init(struct saver *saver, struct loop *loop, struct gossip *gossip, struct store *store,
                void (*on_saved)(void *), void *context)
{
    *saver = (struct saver){
        .store = store, .self = gossip_tag(gossip), .on_saved = on_saved, .context = context};
    saving_init(&saver->saving, gossip);
    loop_wake_init(&saver->progress, loop, on_disk_progress, saver);
    loop_timer_init(&saver->timeout, loop, on_timeout, saver);
}

void saver_use_files(struct saver *saver, struct statement_file *deletions,
                     struct statement_file *orphans, struct buffer former_members)
{
    saver->former_members = former_members;
    saver->deletions = deletions;
    saver->orphans = orphans;
    store_report_to(saver->store, &saver->progress);
    statement_file_report_to(deletions, &saver->progress);
    statement_file_report_to(orphans, &saver->progress);
}

void saver_free(struct saver *saver)
{
    if (saver->store != NULL)
        store_report_to(saver->store, NULL);
    statement_file_close(saver->deletions);
    statement_file_close(saver->orphans);
    for (enum save_file file = 0; file < SAVE_FILES; file++)
        saver->saving.files[file].synced = UINT64_MAX;
    (void)ends_write(saver);
    saving_free(&saver->saving);
    buffer_free(&saver->former_members);
    loop_wake_stop(&saver->progress);
    loop_timer_stop(&saver->timeout);
}

/* A nearly full disk may fail intermittently, so it only counts as recovered after DISK_WELL_MS
 * without failures. */
void saver_announce_health(struct saver *saver, struct gossip *gossip, struct gossip_time now)
{
    if (saver->store != NULL && store_health(saver->store) == SAVE_FAILED) {
        saver->failed_ms = now.mono_ms;
        gossip_set_disk(gossip, now, DISK_FAILING);
    } else if (saver->failed_ms != 0 && now.mono_ms - saver->failed_ms >= DISK_WELL_MS) {
        saver->failed_ms = 0;
        gossip_set_disk(gossip, now, DISK_OK);
    }
}
