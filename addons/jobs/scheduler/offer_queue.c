// SPDX-License-Identifier: Apache-2.0
/* offer_queue.c - the order in which waiting jobs get a worker */
#include "addons/jobs/scheduler/offer_queue.h"

#include "addons/jobs/scheduler/limits.h"
#include "addons/jobs/scheduler/offer.h"

/* Returns the first round that has not begun and has no job of this requester. Joining the current
 * round would let two requesters that send one job after another keep it from ever ending. */
static uint64_t round_for(const struct kind *kind, uint32_t asker)
{
    struct offer *other = TAILQ_LAST(&kind->waiting, offer_list);

    for (size_t passed = 0; other != NULL && other->round > kind->round; passed++) {
        if (other->asker == asker || passed == JOB_OVERTAKEN_MAX)
            return other->round + 1;
        other = TAILQ_PREV(other, offer_list, next);
    }
    return kind->round + 1;
}

void offer_queue_add(struct offers *offers, struct offer *offer)
{
    struct kind *kind = offer->kind;
    struct offer *other = TAILQ_LAST(&kind->waiting, offer_list);

    if (other == NULL)
        kind->turn_number = ++offers->turns;
    offer->round = round_for(kind, offer->asker);
    while (other != NULL && other->round > offer->round)
        other = TAILQ_PREV(other, offer_list, next);
    if (other == NULL)
        TAILQ_INSERT_HEAD(&kind->waiting, offer, next);
    else
        TAILQ_INSERT_AFTER(&kind->waiting, other, offer, next);
}

void offer_queue_take(struct offers *offers, struct offer *offer)
{
    struct kind *kind = offer->kind;

    TAILQ_REMOVE(&kind->waiting, offer, next);
    if (offer->round > kind->round)
        kind->round = offer->round;
    kind->turn_number = ++offers->turns;
}

void offer_queue_return(struct offer *offer)
{
    struct offer *other;

    TAILQ_FOREACH(other, &offer->kind->waiting, next)
        if (offer->round < other->round ||
            (offer->round == other->round && offer->run < other->run)) {
            TAILQ_INSERT_BEFORE(other, offer, next);
            return;
        }
    TAILQ_INSERT_TAIL(&offer->kind->waiting, offer, next);
}

bool offer_queue_is_before(const struct kind *kind, const struct kind *other)
{
    const struct offer *first = TAILQ_FIRST(&kind->waiting), *rival = TAILQ_FIRST(&other->waiting);

    return first->asker == rival->asker ? first->run < rival->run
                                        : kind->turn_number < other->turn_number;
}
