// SPDX-License-Identifier: Apache-2.0
/* serving_events.c - writes the events of a watch with serving=true */
#include "node/registry/lists/serving_events.h"

#include "node/registry/api/api_answer.h"
#include "node/registry/lists/watch.h"

static const char *serving_first_line(struct serving_change change)
{
    return change.kind == SERVING_DOWN ? "event: down\n"
           : change.kind == SERVING_UP ? "event: up\n"
                                       : "event: update\n";
}

/* Appends the part of an event that follows its id, and releases the change's record. */
static void serving_put_data(struct api *api, struct buffer *out, struct serving_change change)
{
    struct shared_text *text = change.text != NULL ? shared_text_retain(change.text)
                               : change.kind == SERVING_DOWN
                                   ? watch_filtered_text(api, 0, change.record)
                                   : watch_peer_text(api, 0, change.peer);
    struct span data = span_of(text->data, text->len);

    (void)take_until(&data, '\n');
    buffer_add_span(out, data);
    shared_text_release(text);
    blob_release(change.record);
    api_count(api, watch_events);
}

struct shared_text *serving_events_write(struct api *api, struct serving_watch *watch,
                                         bool may_join, const char **first_line)
{
    struct serving_change change = serving_watch_next(watch);
    struct buffer events;

    if (change.kind < SERVING_UP)
        return NULL;
    *first_line = serving_first_line(change);
    watch_put_id(api->watch, api->watch->ring.next - 1);
    struct shared_text *id = watch_text(api);
    buffer_init(&events, SIZE_MAX / 2);
    do {
        buffer_add_text(&events, events.len > 0 ? serving_first_line(change) : "");
        buffer_add(&events, id->data, id->len);
        serving_put_data(api, &events, change);
    } while (may_join && events.len < WATCHER_PAGE_BYTES &&
             (change = serving_watch_next(watch)).kind >= SERVING_UP);
    struct shared_text *text = shared_text_new(&api->http.bodies, buffer_span(&events));
    shared_text_release(id);
    buffer_free(&events);
    return text;
}
