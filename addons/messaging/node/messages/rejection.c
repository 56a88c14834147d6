// SPDX-License-Identifier: Apache-2.0
/* rejection.c - delays a message that its recipient has rejected, or that keeps crashing it
 *
 * The count travels with every copy and report, and the highest one wins, so it keeps growing while
 * the recipient moves between nodes. */
#include "addons/messaging/node/messages/delivery.h"
#include "addons/messaging/node/messages/recipient.h"
#include "base/input.h"
#include "node/http/http_query.h"
#include "node/system/log.h"

static uint32_t rejection_delay_ms(struct message_retry retry)
{
    if (retry.delay_ms <= MESSAGE_DELAY_MAX_S * 1000)
        return retry.delay_ms;
    return retry.attempts < MESSAGE_FAILING_ATTEMPTS
               ? (uint32_t)MESSAGE_DELAY_FIRST_MS << (retry.attempts - 1)
               : MESSAGE_DELAY_CAP_MS;
}

/* Counts a new failure, which no other node knows of yet. */
static void rejection_count(struct api *api, const struct message *message,
                            struct message_retry *retry)
{
    static struct log_limit limit;
    uint64_t repeated;

    retry->attempts = message->attempts + 1;
    addon_stat_set(api, METRIC_MESSAGE_RETRIES, ++messages_of(api)->retry_count);
    if (retry->attempts < MESSAGE_FAILING_ATTEMPTS || api->options.discards_failing)
        return;
    if (retry->delay_ms == 0)
        retry->delay_ms = MESSAGE_DELAY_FIRST_MS;
    if (log_limit_pass(&limit, api->http.now_ms, &repeated))
        log_say(LOG_LEVEL_WARNING, "message.failing",
                "a message keeps failing, and is retried until it is acknowledged or expires",
                log_private(log_text("id", message->id)),
                log_private(log_text("to", message->to->name)),
                log_number("attempts", retry->attempts), log_number("repeated", repeated));
}

void rejection_merge(struct api *api, struct message *message, struct message_retry retry,
                     uint64_t source)
{
    struct receiver *receiver = message->to;

    /* A repeated rejection, such as a retried request, finds the message delayed already. */
    if (receiver == NULL || message_state_is_unchecked(message->state) ||
        (retry.attempts == ATTEMPTS_UNKNOWN && message->state == MESSAGE_DELAYED))
        return;
    if (retry.attempts == ATTEMPTS_UNKNOWN)
        rejection_count(api, message, &retry);
    if (retry.attempts <= message->attempts)
        return;
    if (api->options.discards_failing && retry.attempts >= MESSAGE_FAILING_ATTEMPTS) {
        message_conclude(api, message, MESSAGE_OUTCOME_FAILED, 0);
        return;
    }
    retry.delay_ms = rejection_delay_ms(retry);
    message->redeliver_ms = api->http.now_ms + retry.delay_ms;
    receiver->has_delayed = true;
    message_advance(api, message, ON_REJECTED);
    if (retry.delay_ms == 0) {
        message_apply(&messages_of(api)->store, message, ON_DELAY_ENDED);
        messages_due(api, 0);
    }
    message_set_attempts(&messages_of(api)->store, message, retry.attempts);
    report_add_everywhere(api, message, receiver->home, source);
}

/* A consumer gets its whole backlog at once, so only the first one that it got is a suspect. */
void rejection_on_disconnect(struct api *api, const struct receiver *receiver)
{
    struct message *message, *first = NULL;

    TAILQ_FOREACH(message, &receiver->messages, next)
        if (message->state == MESSAGE_TAKEN &&
            (first == NULL || message->taken_number < first->taken_number))
            first = message;
    if (first == NULL || api->options.discards_failing ||
        ++first->interruptions < MESSAGE_INTERRUPTIONS_MAX)
        return;
    if (first->interruptions == MESSAGE_INTERRUPTIONS_MAX)
        log_say(LOG_LEVEL_WARNING, "message.interrupted",
                "a consumer keeps disconnecting at this message, so later ones now overtake it",
                log_private(log_text("id", first->id)),
                log_private(log_text("to", receiver->name)));
    /* Earlier rejections, as during an outage, do not lengthen this delay. */
    uint32_t count = first->interruptions - MESSAGE_INTERRUPTIONS_MAX + 1;
    uint32_t delay_ms = rejection_delay_ms((struct message_retry){count, DELAY_DEFAULT});
    rejection_merge(api, first, (struct message_retry){ATTEMPTS_UNKNOWN, delay_ms}, 0);
}

/* The home node may have failed, so the report to it is not enough. */
static void rejection_remember(struct api *api, struct span peer_id, struct span id,
                               uint32_t delay_ms)
{
    struct early_ack *early =
        early_acks_get(&messages_of(api)->early_acks, &api->view, peer_id, id);

    early->is_rejected = true;
    early->rejected_ms = api->http.now_ms;
    early->delay_ms = delay_ms;
}

struct message_retry rejection_pending(struct api *api, struct span peer_id, struct span id)
{
    const struct early_ack *early =
        early_acks_find(&messages_of(api)->early_acks, &api->view, peer_id, id);

    if (early == NULL || !early->is_rejected)
        return (struct message_retry){0};
    uint64_t passed_ms =
        early->delay_ms == DELAY_DEFAULT ? 0 : api->http.now_ms - early->rejected_ms;
    return (struct message_retry){
        ATTEMPTS_UNKNOWN, passed_ms < early->delay_ms ? early->delay_ms - (uint32_t)passed_ms : 0};
}

void rejection_forget(struct api *api, struct span peer_id, struct span id)
{
    struct early_ack *early =
        early_acks_find(&messages_of(api)->early_acks, &api->view, peer_id, id);

    if (early != NULL)
        early->is_rejected = false;
}

void rejections_on_time(const struct api *api, struct receiver *receiver)
{
    struct message *message;

    if (!receiver->has_delayed)
        return;
    receiver->has_delayed = false;
    TAILQ_FOREACH(message, &receiver->messages, next) {
        if (message->redeliver_ms <= api->http.now_ms)
            message_apply(&messages_of(api)->store, message, ON_DELAY_ENDED);
        receiver->has_delayed |= message->state == MESSAGE_DELAYED;
    }
}

bool mailbox_read_delay(struct api *api, struct http_exchange *exchange, struct span value,
                        uint32_t *delay_ms)
{
    uint64_t delay_s;

    *delay_ms = DELAY_DEFAULT;
    if (value.len == 0 || span_equal(value, span_of_text("null")))
        return true;
    if (!input_number(value, MESSAGE_DELAY_MAX_S, &delay_s)) {
        api_error(api, exchange, 400, "delay: must be a whole number of seconds, up to 3600");
        return false;
    }
    *delay_ms = (uint32_t)delay_s * 1000;
    return true;
}

void mailbox_reject(struct api *api, struct span peer_id, struct permit permit, struct span ids,
                    uint32_t delay_ms)
{
    const struct message_retry retry = {ATTEMPTS_UNKNOWN, delay_ms};

    while (ids.len > 0) {
        struct span id = take_until(&ids, ',');
        struct message *message = message_find(&messages_of(api)->store, id);

        if (id.len == 0 || id.len >= TOKEN_TEXT_BYTES)
            continue;
        if (message == NULL) {
            rejection_remember(api, peer_id, id, delay_ms);
            report_add_unknown(api, peer_id, id, retry);
        } else if (span_equal(letter_to(message->letter), peer_id) &&
                   recipient_is_covered(permit, peer_id, message->archetypes)) {
            rejection_merge(api, message, retry, 0);
        }
    }
}
