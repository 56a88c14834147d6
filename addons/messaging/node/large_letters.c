// SPDX-License-Identifier: Apache-2.0
/* large_letters.c - parses large messages between peers on another thread */
#include "addons/messaging/node/large_letters.h"

#include <assert.h>
#include <sys/queue.h>

#include "addons/messaging/node/groups/local_groups.h"
#include "addons/messaging/node/messages/message_head.h"
#include "base/mem.h"
#include "gossip/core/letter.h"
#include "node/registry/api/api.h"
#include "node/system/background.h"

struct waiting_event {
    STAILQ_ENTRY(waiting_event) next;
    const struct gossip_event *event; /* to be passed to bridge_event_done later */
};

struct large_letters {
    struct background_task task;
    struct api *api;
    STAILQ_HEAD(, waiting_event) events; /* oldest first */
    size_t count;
    bool is_running;             /* another thread is validating the oldest message */
    struct checked_text checked; /* result of parsing the oldest message */
    struct span from;            /* the oldest message's sender */
};

static struct large_letters *letters_of(struct background_task *task)
{
    return (struct large_letters *)(void *)task;
}

static const struct letter *letter_of(const struct gossip_event *event)
{
    return event->kind == GOSSIP_EVENT_LETTER      ? event->letter.letter
           : event->kind == GOSSIP_EVENT_PUBLISHED ? event->published.letter
                                                   : NULL;
}

static void letters_run(struct background_task *task)
{
    const struct large_letters *letters = letters_of(task);
    struct checked_text *checked = &letters_of(task)->checked;
    struct group_reading *reading = (struct group_reading *)(void *)checked->reading;

    checked->is_json = json_scan_is_valid(checked->text, NULL);
    if (checked->is_json && checked->reading != NULL)
        reading->read(reading, letters->from, checked->text);
}

static void letters_done(struct background_task *task)
{
    struct large_letters *letters = letters_of(task);

    letters->is_running = false;
    bridge_events_again(letters->api->options.bridge);
}

static void checked_clear(struct checked_text *checked)
{
    if (checked->reading != NULL)
        checked->reading->free(checked->reading);
    *checked = (struct checked_text){0};
}

/* If the oldest waiting message is large, starts parsing it on another thread. */
static void validate_first(struct large_letters *letters)
{
    const struct waiting_event *first = STAILQ_FIRST(&letters->events);
    struct message_head head;

    letters->checked = (struct checked_text){0};
    if (first == NULL || letter_of(first->event)->text_len <= BACKGROUND_TEXT_BYTES)
        return;
    struct span text = letter_text(letter_of(first->event));
    if (first->event->kind == GOSSIP_EVENT_LETTER && !message_head_read(text, &head, &text))
        return;
    letters->checked.text = text;
    letters->from = letter_from(letter_of(first->event));
    if (first->event->kind == GOSSIP_EVENT_PUBLISHED)
        letters->checked.reading = (struct text_reading *)(void *)group_reading_begin(
            letters->api, letter_of(first->event));
    letters->task = (struct background_task){letters_run, letters_done};
    letters->is_running = background_begin(letters->api->http.background, &letters->task);
    if (!letters->is_running)
        checked_clear(&letters->checked);
}

static bool large_letters_wait(struct api *api, const struct gossip_event *event)
{
    struct large_letters *letters = large_letters_of(api);
    const struct letter *letter = letter_of(event);

    /* Only the first thread has clients that receive messages. */
    if (letter == NULL || api->http.background == NULL || api->http.thread != HTTP_FIRST_THREAD ||
        (STAILQ_EMPTY(&letters->events) && letter->text_len <= BACKGROUND_TEXT_BYTES))
        return false;
    struct waiting_event *waiting = mem_alloc(sizeof *waiting);
    waiting->event = event;
    STAILQ_INSERT_TAIL(&letters->events, waiting, next);
    letters->count++;
    if (waiting == STAILQ_FIRST(&letters->events))
        validate_first(letters);
    return true;
}

static const struct gossip_event *large_letters_next(struct api *api)
{
    struct large_letters *letters = large_letters_of(api);

    if (letters->is_running || STAILQ_EMPTY(&letters->events))
        return NULL;
    api->checked = letters->checked;
    letters->checked = (struct checked_text){0};
    return STAILQ_FIRST(&letters->events)->event;
}

static void large_letters_done(struct api *api)
{
    struct large_letters *letters = large_letters_of(api);
    struct waiting_event *first = STAILQ_FIRST(&letters->events);

    checked_clear(&api->checked);
    bridge_event_done(first->event);
    STAILQ_REMOVE_HEAD(&letters->events, next);
    letters->count--;
    mem_free(first);
    validate_first(letters);
}

static size_t large_letters_count(const struct api *api)
{
    return large_letters_of(api)->count;
}

const struct event_delay large_letters_delay = {large_letters_wait, large_letters_next,
                                                large_letters_done, large_letters_count};

void large_letters_init(struct api *api)
{
    addon_state_new(api, &large_letters_slot, sizeof(struct large_letters));
    large_letters_of(api)->api = api;
    STAILQ_INIT(&large_letters_of(api)->events);
}

void large_letters_free(struct api *api)
{
    assert(!large_letters_of(api)->is_running);
    while (large_letters_next(api) != NULL)
        large_letters_done(api);
    mem_free(large_letters_of(api));
}
