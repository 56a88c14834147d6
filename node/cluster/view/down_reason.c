// SPDX-License-Identifier: Apache-2.0
/* down_reason.c - names and descriptions of the reasons why peers disappear */
#include "node/cluster/view/down_reason.h"

#include <assert.h>
#include <stdio.h>

static const struct down_reason reasons[] = {
    [PEER_DOWN_EXPIRED] = {"expired", "expired: its home node received no heartbeat within the TTL",
                           "expired"},
    [PEER_DOWN_DEREGISTERED] = {"left", "was deregistered by its client", "deregistered"},
    [PEER_DOWN_MOVED] = {"moved", "moved: it has a newer registration at another node", "moved"},
    [PEER_DOWN_ORPHAN_GRACE] = {"home-dead", "its node went down", "orphan_grace"},
    [PEER_DOWN_SWEPT] = {"swept", "swept: its home node no longer has its record", "swept"},
};

struct peer_loss peer_loss_of(const struct gossip_event *event)
{
    return (struct peer_loss){event->peer.record, event->peer.failure, event->peer.reason};
}

struct peer_loss peer_loss_retain(struct peer_loss loss)
{
    blob_retain(loss.record);
    if (loss.failure != NULL)
        blob_retain(loss.failure);
    return loss;
}

void peer_loss_release(struct peer_loss loss)
{
    blob_release(loss.record);
    blob_release(loss.failure);
}

const struct down_reason *down_reason_of(enum peer_down_reason reason)
{
    assert((size_t)reason < sizeof reasons / sizeof reasons[0] && reasons[reason].name != NULL);
    return &reasons[reason];
}

static struct health last_health(const struct blob *last)
{
    struct record record;
    struct health health;

    statement_record_of(last, &record);
    (void)health_read(&record, &health);
    return health;
}

bool down_reason_is_failed_check(enum peer_down_reason reason, const struct blob *last)
{
    return reason == PEER_DOWN_EXPIRED && health_is_failed_check(last_health(last).sight);
}

const char *down_reason_text(struct peer_loss loss, char room[HEALTH_TEXT_BYTES])
{
    char result[HEALTH_TEXT_BYTES];

    if (loss.failure != NULL) {
        snprintf(room, HEALTH_TEXT_BYTES, "%.*s", (int)loss.failure->len,
                 (const char *)loss.failure->bytes);
        return room;
    }
    if (!down_reason_is_failed_check(loss.reason, loss.record))
        return down_reason_of(loss.reason)->text;
    struct health health = last_health(loss.record);
    health.report = (struct health_report){0}; /* a report would be described instead */
    snprintf(room, HEALTH_TEXT_BYTES, "expired: %.300s", health_reason_text(&health, result));
    return room;
}
