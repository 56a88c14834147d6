// SPDX-License-Identifier: Apache-2.0
/* group_subscription.c - streams a group's messages over plain HTTP, as server-sent events */
#include "addons/messaging/node/groups/group_subscription.h"

#include <string.h>

#include "addons/messaging/node/groups/local_groups.h"
#include "base/mem.h"
#include "node/http/client_outbox.h"
#include "node/registry/api/api_answer.h"

struct group_subscription {
    /* must be first, because group_subscription_of casts to this struct */
    struct http_stream stream;
    struct group_member member; /* the client's membership in the group */
    LIST_ENTRY(group_subscription) next;
    LIST_ENTRY(group_subscription) next_early;
    struct api *api;
    struct hold hold;
    /* The request to join the group while it is pending, otherwise NULL. */
    struct http_exchange *joining;
    bool is_early; /* the client has to wait for the node's first sync before it can join */
    struct client_outbox outbox;
    /* text to send before `line`: "data: " or a keep-alive; NULL if there is nothing to send */
    const char *prefix;
    struct span line;
    size_t sent;       /* how many bytes of prefix, line and LINE_END have been sent */
    uint64_t spoke_ms; /* when the last line was sent */
    size_t name_len;
    char name[];
};

#define LINE_END "\n\n"

static struct group_subscription *group_subscription_of(struct http_stream *stream)
{
    return (struct group_subscription *)(void *)stream;
}

/* --- Joining and receiving --- */

static bool group_subscription_hears(struct group_member *member, struct shared_text *text)
{
    struct group_subscription *subscription =
        (struct group_subscription *)(void *)((char *)member -
                                              offsetof(struct group_subscription, member));

    if (subscription->stream.is_ending || !client_outbox_offer(&subscription->outbox, text))
        return false;
    http_stream_wake(&subscription->stream);
    return true;
}

static void group_subscription_join(struct group_subscription *subscription)
{
    subscription->joining = http_stream_ask(&subscription->stream);
    (void)group_join(subscription->api, subscription->joining, &subscription->member,
                     span_of(subscription->name, subscription->name_len));
}

static void group_subscription_wait(struct group_subscription *subscription)
{
    subscription->is_early = true;
    LIST_INSERT_HEAD(&local_groups_of(subscription->api)->early, subscription, next_early);
}

static void group_subscription_wait_no_more(struct group_subscription *subscription)
{
    if (subscription->is_early)
        LIST_REMOVE(subscription, next_early);
    subscription->is_early = false;
}

bool group_subscriptions_join(struct api *api)
{
    struct group_subscription *subscription = LIST_FIRST(&local_groups_of(api)->early);

    for (size_t i = 0; i < GROUPS_REPORTED_AT_ONCE && subscription != NULL; i++) {
        if (!api->view.status.synced)
            return true; /* wait for the first sync, whose event wakes this thread */
        group_subscription_wait_no_more(subscription);
        group_subscription_join(subscription);
        subscription = LIST_FIRST(&local_groups_of(api)->early);
    }
    return subscription == NULL;
}

/* Sends {"type":"joined","group":...} if joining has succeeded. Otherwise sends the error and ends
 * the stream. */
static void say_joined(struct group_subscription *subscription)
{
    struct http_exchange *answer = subscription->joining;
    struct buffer *scratch = &subscription->api->scratch;
    bool is_joined = answer->status == 200;

    buffer_clear(scratch);
    buffer_add_text(scratch, is_joined ? "{\"type\":\"joined\"," : "{");
    buffer_add(scratch, answer->body->data + 1, answer->body->len - 1);
    struct shared_text *text =
        shared_text_new(&subscription->api->http.unread, buffer_span(scratch));
    client_outbox_add(&subscription->outbox, text);
    shared_text_release(text);
    http_stream_asked(&subscription->stream, answer);
    subscription->joining = NULL;
    if (!is_joined)
        http_stream_end(&subscription->stream);
}

/* --- The stream --- */

static int group_subscription_output(struct http_stream *stream, struct iovec *iov, int max)
{
    struct group_subscription *subscription = group_subscription_of(stream);

    if (subscription->joining != NULL && subscription->joining->state == EXCHANGE_READY)
        say_joined(subscription);
    if (subscription->prefix == NULL) {
        subscription->line = client_outbox_next(&subscription->outbox);
        subscription->prefix = subscription->line.data != NULL ? "data: " : NULL;
    }
    if (subscription->prefix == NULL)
        return 0;
    size_t skip = subscription->sent;
    int count = http_put_piece(iov, subscription->prefix, strlen(subscription->prefix), &skip);
    count += http_put_piece(iov + count, (const char *)subscription->line.data,
                            subscription->line.len, &skip);
    return count == max ? count : count + http_put_piece(iov + count, LINE_END, 2, &skip);
}

static void group_subscription_sent(struct http_stream *stream, size_t len)
{
    struct group_subscription *subscription = group_subscription_of(stream);

    subscription->sent += len;
    if (subscription->sent <
        strlen(subscription->prefix) + subscription->line.len + strlen(LINE_END))
        return;
    subscription->prefix = NULL;
    subscription->sent = 0;
    subscription->spoke_ms = subscription->api->http.now_ms;
}

static void group_subscription_stop(struct http_stream *stream, bool is_slow)
{
    (void)is_slow;
    http_stream_end(stream);
}

static void group_subscription_free(struct http_stream *stream)
{
    struct group_subscription *subscription = group_subscription_of(stream);

    if (subscription->joining != NULL)
        http_stream_asked(stream, subscription->joining);
    group_subscription_wait_no_more(subscription);
    group_leave(subscription->api, &subscription->member);
    hold_end(&subscription->hold);
    client_outbox_free(&subscription->outbox);
    LIST_REMOVE(subscription, next);
    mem_free(subscription);
}

static const struct http_stream_functions functions = {
    .output = group_subscription_output,
    .sent = group_subscription_sent,
    .stop = group_subscription_stop,
    .free = group_subscription_free,
};

static void group_subscription_end_with_token(struct hold *hold)
{
    struct group_subscription *subscription =
        (struct group_subscription *)(void *)((char *)hold -
                                              offsetof(struct group_subscription, hold));

    http_stream_end(&subscription->stream);
}

void group_subscription_open(struct api *api, const struct api_call *call)
{
    struct group_subscription *subscription = mem_alloc(sizeof *subscription + call->id.len);

    subscription->api = api;
    subscription->member.hear = group_subscription_hears;
    subscription->member.hears_missed = true;
    subscription->spoke_ms = api->http.now_ms;
    subscription->name_len = call->id.len;
    memcpy(subscription->name, call->id.data, call->id.len);
    LIST_INSERT_HEAD(&local_groups_of(api)->subscriptions, subscription, next);
    hold_begin(api, &subscription->hold, &call->caller, group_subscription_end_with_token);
    http_stream_open(call->exchange, &subscription->stream, &functions);
    client_outbox_init(&subscription->outbox, &api->http,
                       http_stream_client(&subscription->stream));
    if (api->view.status.synced)
        group_subscription_join(subscription);
    else
        group_subscription_wait(subscription);
}

/* --- Keep-alives --- */

void group_subscriptions_on_time(struct api *api)
{
    struct group_subscription *subscription;

    LIST_FOREACH(subscription, &local_groups_of(api)->subscriptions, next) {
        if (subscription->prefix != NULL || subscription->outbox.bytes > 0 ||
            api->http.now_ms - subscription->spoke_ms < WATCHER_KEEP_ALIVE_MS)
            continue;
        subscription->prefix = ": keep-alive";
        subscription->line = span_of("", 0);
        http_stream_wake(&subscription->stream);
    }
}
