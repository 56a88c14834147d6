// SPDX-License-Identifier: Apache-2.0
/* loss_sync.c - sends a member that starts or returns the departures that it has missed */
#include "node/registry/api/loss_sync.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/digits.h"
#include "base/mem.h"
#include "node/registry/api/departure_line.h"
#include "node/registry/api/losses.h"

#define SHARE_DELAY_MS 2000 /* lets the member catch up with the peers first */
#define SHARED_MAX     256  /* of lost peers, and again of other departures */

/* --- NOTE_DEPARTURES: a line with the sender's wall time, and one for each payload --- */

void loss_sync_begin(struct buffer *note, uint64_t wall_ms)
{
    char head[32];

    snprintf(head, sizeof head, "%c%" PRIu64, NOTE_DEPARTURES, wall_ms);
    buffer_init(note, SIZE_MAX);
    buffer_add_text(note, head);
}

/* Many large records need several notes, each with the same first line. */
static void note_add(struct buffer *note, const struct departure *departure,
                     struct bridge_end *bridge, uint64_t node)
{
    struct span text = buffer_span(note);

    if (text.len > STREAM_TEXT_MAX_BYTES / 2) {
        (void)control_message_send(bridge, node, 0, text);
        note->len = take_until(&text, '\n').len;
    }
    departure_encode(note, departure, 0);
}

/* Sends the lost peers, and what may end a loss there: those that are over, and planned stops. */
static void departures_send(const struct departures *departures, struct bridge_end *bridge,
                            uint64_t node, uint64_t wall_ms)
{
    size_t count, losses = 0, stops = 0;
    struct departure **recent = departures_recent(departures, wall_ms, &count);
    struct record record;
    struct buffer note;

    loss_sync_begin(&note, wall_ms);
    while (count-- > 0 && stops < SHARED_MAX) {
        const struct peer_loss *loss = &recent[count]->loss;

        statement_record_of(loss->record, &record);
        if (recent[count]->ended != 0 || (loss->reason == PEER_DOWN_DEREGISTERED &&
                                          loss->failure == NULL && record_is_service(&record))) {
            note_add(&note, recent[count], bridge, node);
            stops++;
        }
    }
    for (const struct departure *lost = departures_first_lost(departures);
         lost != NULL && losses++ < SHARED_MAX; lost = TAILQ_NEXT(lost, in_list))
        note_add(&note, lost, bridge, node);
    if (losses + stops > 0)
        (void)control_message_send(bridge, node, 0, buffer_span(&note));
    buffer_free(&note);
    mem_free(recent);
}

void loss_sync_receive(struct departures *departures, const struct view *view, struct span text,
                       uint64_t now_ms)
{
    uint64_t sent_ms, wall_ms = view_wall_ms(view, (int64_t)now_ms);

    if (text.len == 0 || text.data[0] != NOTE_DEPARTURES)
        return;
    text = span_of(text.data + 1, text.len - 1);
    if (!digits_read(take_until(&text, '\n'), UINT64_MAX / 1000, &sent_ms))
        return;
    for (int i = 0; i < 2 * SHARED_MAX && text.len > 0; i++) {
        struct departure *told = departure_parse(departures, take_until(&text, '\n'));

        if (told == NULL)
            continue;
        uint64_t age_ms = sent_ms > told->wall_ms ? sent_ms - told->wall_ms : 0;
        told->wall_ms = wall_ms > age_ms ? wall_ms - age_ms : 0;
        losses_merge(departures, view, told);
    }
}

static void departures_schedule(struct loss_sync *sync, const struct view *view, uint64_t tag,
                                uint64_t now_ms)
{
    size_t closer = 0, slot = 0, own = view_member_rank(view, view->own_tag);

    for (size_t i = 0; i < view->member_count && closer <= NEIGHBOURS_MAX; i++) {
        const struct view_member *member = view->members[(own + i) % view->member_count];

        if (member->tag - view->own_tag >= tag - view->own_tag)
            break;
        closer += member->state == MEMBER_ALIVE;
    }
    while (slot < NEIGHBOURS_MAX && sync->returned[slot].tag != 0 &&
           sync->returned[slot].tag != tag)
        slot++;
    if (tag == view->own_tag || closer > NEIGHBOURS_MAX || slot == NEIGHBOURS_MAX)
        return;
    sync->returned[slot].tag = tag;
    sync->returned[slot].due_ms = now_ms + SHARE_DELAY_MS;
}

static bool member_has_returned(const struct view *view, const struct gossip_event *event)
{
    const struct view_member *known = view_member_find(view, event->member.tag);

    return event->member.state == MEMBER_ALIVE &&
           (known == NULL || known->state >= MEMBER_UNREACHABLE ||
            known->epoch != event->member.epoch);
}

void loss_sync_on_event(struct loss_sync *sync, struct departures *departures, struct view *view,
                        struct bridge_end *bridge, const struct gossip_event *event)
{
    int64_t now_ms = (int64_t)event->mono_ms;

    if (event->kind == GOSSIP_EVENT_NOTE && event->note.letter != NULL) {
        loss_sync_receive(departures, view, letter_text(event->note.letter), event->mono_ms);
    } else if (event->kind == GOSSIP_EVENT_MEMBER && bridge != NULL &&
               member_has_returned(view, event)) {
        departures_schedule(sync, view, event->member.tag, event->mono_ms);
    } else if (event->kind == GOSSIP_EVENT_STATUS && bridge != NULL && view->status.synced) {
        /* A node that is cut off declares nobody dead, so it sees no member return. */
        for (size_t i = 0;
             view->status.cut_off && !event->status->cut_off && i < view->member_count; i++)
            if (view->members[i]->state < MEMBER_UNREACHABLE)
                departures_schedule(sync, view, view->members[i]->tag, event->mono_ms);
        for (size_t i = 0; i < NEIGHBOURS_MAX; i++) {
            uint64_t tag = sync->returned[i].tag;

            if (tag == 0 || event->mono_ms < sync->returned[i].due_ms)
                continue;
            sync->returned[i].tag = 0;
            if (view_member_find(view, tag) != NULL)
                departures_send(departures, bridge, tag, view_wall_ms(view, now_ms));
        }
    }
}
