// SPDX-License-Identifier: Apache-2.0
/* saver.c - saves what a node needs after a restart, as the gossip core reports it */
#include "node/cluster/saver.h"

#include <stdlib.h>
#include <string.h>

#include "node/storage/statement_file.h"
#include "node/storage/store.h"
#include "node/system/clock.h"
#include "node/system/log.h"

void saver_init(struct saver *saver, struct gossip *gossip, uint64_t epoch, struct store *store)
{
    *saver = (struct saver){
        .gossip = gossip, .store = store, .self = gossip_tag(gossip), .epoch = epoch};
    (void)clock_follow(&saver->wall_ahead_ms, clock_mono_ms(), clock_wall_us() / 1000);
}

static void deletion_take_back(void *context, struct span statement, uint64_t until_wall_ms,
                               uint64_t stopped_wall_ms)
{
    struct saver *saver = context;

    (void)stopped_wall_ms;
    if (!gossip_restore_deletion(saver->gossip, statement, until_wall_ms))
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

static void save_member(struct saver *saver, const struct gossip_event *event)
{
    if (event->member.is_self)
        return;
    if (!gossip_must_save_member(saver->gossip, event->member.tag))
        store_member_end(saver->store, event->member.tag);
    else if (event->member.alive != NULL)
        store_member(saver->store, event->member.alive);
}

/* If the system clock was changed, shifts the times in the store, so that no lease ends early or
 * late after a restart. */
static void follow_clock(struct saver *saver, const struct gossip_event *event)
{
    int64_t before_ms = saver->wall_ahead_ms;

    if (!clock_follow(&saver->wall_ahead_ms, event->mono_ms, event->wall_ms))
        return;
    int64_t by_ms = saver->wall_ahead_ms - before_ms;
    log_say(LOG_LEVEL_INFO, "clock.set", "the system clock was changed; leases are not affected",
            log_text("direction", by_ms > 0 ? "forward" : "back"),
            log_number("ms", (uint64_t)llabs(by_ms)));
    store_clock_set(saver->store, by_ms);
}

static uint64_t event_wall_ms(const struct saver *saver, const struct gossip_event *event)
{
    return event->mono_ms + (uint64_t)saver->wall_ahead_ms;
}

/* Returns when the client sent its last heartbeat, computed from the lease's remaining time. */
static uint64_t heartbeat_wall_ms(const struct saver *saver, const struct gossip_event *event,
                                  const struct blob *record, uint64_t left_ms)
{
    uint64_t ttl_ms = statement_order_of(blob_span(record)).ttl_s * 1000ull;

    return event_wall_ms(saver, event) - (ttl_ms > left_ms ? ttl_ms - left_ms : 0);
}

void saver_on_event(struct saver *saver, const struct gossip_event *event)
{
    if (saver->former_members.len > 0)
        follow_cluster(saver, event);
    switch (event->kind) {
    case GOSSIP_EVENT_MEMBER: save_member(saver, event); break;
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE:
        if (event->peer.home != saver->self)
            statement_file_add(saver->orphans, event->peer.record, 0);
        /* Save only leases that this process has signed. Other members may still send older ones,
         * whose clients have not contacted us since the restart. */
        else if (event->peer.epoch == saver->epoch)
            store_lease(
                saver->store, event->peer.record,
                heartbeat_wall_ms(saver, event, event->peer.record, event->peer.expires_in_ms));
        break;
    case GOSSIP_EVENT_PEER_DOWN:
        statement_file_end(saver->orphans, statement_peer_id_of(blob_span(event->peer.record)));
        break;
    case GOSSIP_EVENT_STANDBY:
        store_heartbeat(saver->store, event->heartbeat.record,
                        heartbeat_wall_ms(saver, event, event->heartbeat.record,
                                          event->heartbeat.expires_in_ms));
        break;
    case GOSSIP_EVENT_HEARTBEAT:
        store_heartbeat(saver->store, event->heartbeat.record, event_wall_ms(saver, event));
        break;
    case GOSSIP_EVENT_LEASE_END: store_lease_end(saver->store, event->heartbeat.record); break;
    case GOSSIP_EVENT_DELETION:
    case GOSSIP_EVENT_ORPHAN:
        statement_file_add(event->kind == GOSSIP_EVENT_ORPHAN ? saver->orphans : saver->deletions,
                           event->kept.statement,
                           event->kept.keep_ms == 0 ? 0 : event->wall_ms + event->kept.keep_ms);
        break;
    case GOSSIP_EVENT_LOG:
        if (event->log.live_count == 0 && !gossip_must_save_member(saver->gossip, event->log.tag))
            store_member_end(saver->store, event->log.tag);
        break;
    case GOSSIP_EVENT_EPOCH:
        saver->epoch = event->epoch.epoch;
        store_set_epoch(saver->store, saver->epoch);
        break;
    case GOSSIP_EVENT_STATUS:
        follow_clock(saver, event);
        statement_file_checkpoint(saver->orphans, event->status->converged,
                                  event->status->peers_visible);
        break;
    default: break;
    }
}
