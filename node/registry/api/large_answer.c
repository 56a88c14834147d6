// SPDX-License-Identifier: Apache-2.0
/* large_answer.c - responses whose body another thread writes */
#include "node/registry/api/large_answer.h"

static struct large_answer *large_answer_of(struct background_task *task)
{
    return (struct large_answer *)(void *)task;
}

static void large_answer_write(struct background_task *task)
{
    large_answer_of(task)->write(large_answer_of(task));
}

/* Sends the body. Returns false if there is no room for it. */
static bool large_answer_send(struct large_answer *answer)
{
    struct http_exchange *exchange = answer->exchange;
    struct api *api = answer->api;

    pending_end(exchange);
    if (exchange->state == EXCHANGE_IN_PARTS) {
        bool has_room = http_answer_add(exchange, buffer_span(&answer->body));

        http_answer_finish(exchange, has_room);
        return has_room;
    }
    buffer_clear(&api->scratch);
    buffer_add_span(&api->scratch, buffer_span(&answer->body));
    struct api_answer whole = {.status = 200, .body = api_scratch_body(api, exchange)};
    if (whole.body != NULL)
        api_answer(api, exchange, &whole);
    return whole.body != NULL;
}

static void large_answer_done(struct background_task *task)
{
    struct large_answer *answer = large_answer_of(task);
    bool is_sent = answer->exchange != NULL && large_answer_send(answer);

    buffer_free(&answer->body);
    answer->end(answer, is_sent);
}

static void large_answer_cancel(struct api *api, struct http_exchange *exchange)
{
    (void)api;
    large_answer_of(pending_of(exchange)->state)->exchange = NULL;
}

void large_answer_begin(struct large_answer *answer, struct api *api,
                        struct http_exchange *exchange, size_t bytes)
{
    answer->task = (struct background_task){large_answer_write, large_answer_done};
    answer->api = api;
    answer->exchange = exchange;
    buffer_init(&answer->body, SIZE_MAX);
    pending_begin(exchange, large_answer_cancel, answer);
    if (bytes > BACKGROUND_TEXT_BYTES && background_begin(api->http.background, &answer->task))
        return;
    answer->write(answer);
    large_answer_done(&answer->task);
}
