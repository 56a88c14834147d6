// SPDX-License-Identifier: Apache-2.0
/* message_clock.c - corrects the times in the message store when the system clock is set */
#include "addons/messaging/node/messages/message_clock.h"

#include "addons/messaging/node/messages/message_file.h"

/* Smaller steps do not matter for expiry, and are not worth changing a message's "sent". */
#define STEP_MIN_MS 60000
/* Allows for times that were taken just before the first call, and for drift. */
#define MARGIN_MS 2000

/* A change of the clock. The times from `first_ms` to `last_ms` were taken before it. */
struct step {
    uint64_t first_ms, last_ms;
    uint64_t by_ms; /* modulo 2^64, so that adding it can also go back */
};

static uint64_t time_corrected(const struct step *step, uint64_t wall_ms)
{
    bool is_affected = wall_ms - step->first_ms <= step->last_ms - step->first_ms;

    return wall_ms != 0 && is_affected && (int64_t)(wall_ms + step->by_ms) > 0
               ? wall_ms + step->by_ms
               : wall_ms;
}

static void queue_correct(struct message_store *store, struct receiver *receiver, uint64_t own,
                          const struct step *step)
{
    struct message *message;
    uint64_t before_ms = 0;

    TAILQ_FOREACH(message, &receiver->messages, next) {
        if (message->origin != own)
            continue;
        uint64_t written_ms = time_corrected(step, message->written_ms);

        /* The queue is sorted by this time when it is read from the file. */
        before_ms = written_ms > before_ms ? written_ms : before_ms;
        if (message->written_ms == before_ms)
            continue;
        message->written_ms = before_ms;
        message_file_update(store, message);
    }
}

static void store_correct(struct message_store *store, uint64_t own, const struct step *step)
{
    struct receiver *receiver;
    struct message *message;

    TAILQ_FOREACH(receiver, &store->receivers, next) {
        uint64_t gone_ms = time_corrected(step, receiver->gone_ms);

        receiver->is_changed |= gone_ms != receiver->gone_ms;
        receiver->gone_ms = gone_ms;
        queue_correct(store, receiver, own, step);
    }
    message_file_tidy(store);
    TAILQ_FOREACH(message, &store->ended, next) {
        uint64_t ended_ms = time_corrected(step, message->ended_ms);

        if (ended_ms == message->ended_ms)
            continue;
        message->ended_ms = ended_ms;
        message_file_end(store, message);
    }
}

void message_clock_follow(struct message_clock *clock, struct message_store *store, uint64_t own,
                          uint64_t wall_ms, uint64_t mono_ms)
{
    uint64_t ahead_ms = wall_ms - mono_ms, by_ms = ahead_ms - clock->ahead_ms;

    if (!clock->has_begun)
        clock->first_ms = mono_ms;
    else if (by_ms + STEP_MIN_MS > 2 * STEP_MIN_MS)
        store_correct(store, own,
                      &(struct step){.first_ms = clock->first_ms + clock->ahead_ms - MARGIN_MS,
                                     .last_ms = mono_ms + clock->ahead_ms + MARGIN_MS,
                                     .by_ms = by_ms});
    clock->ahead_ms = ahead_ms;
    clock->has_begun = true;
}
