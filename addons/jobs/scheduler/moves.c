// SPDX-License-Identifier: Apache-2.0
/* moves.c - lets workers and clients take their running jobs with them to another node
 *
 * A worker moves to another node like this:
 *
 *     owner                          the worker's node, which stops
 *                          <------   MOVES, with a secret that the worker will show
 *       MOVED              ------>   the worker may go
 *                                    the worker's next node
 *                          <------   HERE, with the secret; parts of the answer follow
 *
 * The old node sends MOVES only after all its parts of the answer, and the worker waits for MOVED.
 * So parts from the next node cannot overtake earlier ones. A client moves like this:
 *
 *     owner, which stops             the worker's node
 *       HOLD, with a secret  ---->   it keeps the answer
 *                            <----   HELD: the client may go
 *     the client's next node
 *       OWNS, with the secret  -->   it sends what it has kept, and the rest */
#include "addons/jobs/scheduler/core.h"
#include "addons/jobs/scheduler/limits.h"
#include "addons/jobs/scheduler/note.h"
#include "addons/jobs/scheduler/offer.h"
#include "base/mem.h"

/* --- The node that the worker leaves --- */

static void offer_move(struct jobs *jobs, struct offer *offer)
{
    uint8_t room[NOTE_TICKET_BYTES];

    timer_cancel(&jobs->timers, &offer->timer);
    offer->state = OFFER_MOVES;
    jobs_tell(jobs, offer->node,
              &(struct note){.kind = NOTE_MOVES,
                             .job = offer->job,
                             .text = note_secret_text(offer->worker->secret, room)});
}

/* Starts moving the worker's jobs to another node. Skips jobs whose client is moving as well: they
 * follow once the client has arrived. */
void offers_move(struct jobs *jobs, struct worker *worker, uint64_t secret)
{
    struct offer *next;

    worker->secret = secret;
    for (struct offer *offer = LIST_FIRST(&worker->offers); offer != NULL; offer = next) {
        next = LIST_NEXT(offer, of_worker);
        if (offer->state == OFFER_STOPPED)
            offer_let_go(jobs, offer, 0);
        else if (offer->state == OFFER_RUNS && !offer->is_held)
            offer_move(jobs, offer);
    }
}

void offer_let_go(struct jobs *jobs, struct offer *offer, uint64_t secret)
{
    acts_push(
        &jobs->acts,
        (struct job_action){.kind = JOB_MOVED,
                            .worker = offer->worker->number,
                            .run = offer->run,
                            .ticket = {.owner = offer->node, .job = offer->job, .secret = secret}});
    offer_free(jobs, offer);
}

void offer_moved(struct jobs *jobs, uint64_t node, const struct note *note)
{
    struct offer *offer = offer_find(&jobs->offers, node, note->job);

    if (offer != NULL && offer->state == OFFER_MOVES)
        offer_let_go(jobs, offer, offer->worker->secret);
}

/* --- The node where it arrives --- */

uint64_t offer_bring(struct jobs *jobs, struct worker *worker, const struct job_ticket *ticket,
                     struct span query)
{
    struct kind *kind = jobs->offers.by_run.count < JOB_OFFERS_MAX ? kind_of(jobs, query) : NULL;
    uint8_t room[NOTE_TICKET_BYTES];

    if (kind == NULL || offer_find(&jobs->offers, ticket->owner, ticket->job) != NULL)
        return 0;
    struct offer *offer = offer_new(jobs, ticket->owner, ticket->job, kind, 0);
    offer_take(jobs, offer, worker);
    offer->state = OFFER_RUNS;
    offer->begun_ms = jobs->now_ms;
    offer->was_brought = offer->has_spoken = true;
    jobs_tell(jobs, ticket->owner,
              &(struct note){.kind = NOTE_HERE,
                             .job = ticket->job,
                             .text = note_secret_text(ticket->secret, room)});
    return offer->run;
}

/* --- The client goes to another node --- */

void offer_hold(struct jobs *jobs, uint64_t node, const struct note *note)
{
    struct offer *offer = offer_find(&jobs->offers, node, note->job);
    uint64_t secret = note_ticket(note).secret;

    if (offer != NULL && offer->state == OFFER_WAITS && offer->text != NULL)
        offer_give_back(jobs, offer); /* the client can request the job again on its next node */
    if (offer == NULL || offer->state != OFFER_RUNS || offer->is_held || secret == 0)
        return;
    offer->is_held = true;
    offer->secret = secret;
    STAILQ_INIT(&offer->held);
    job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + JOB_MOVE_MS);
    jobs_tell(jobs, node, &(struct note){.kind = NOTE_HELD, .job = offer->job});
}

void offer_keep_part(struct jobs *jobs, struct offer *offer, enum job_part part, struct span text,
                     size_t bytes)
{
    struct held_part *held = mem_alloc(sizeof *held);

    *held = (struct held_part){.part = part, .bytes = bytes, .text = letter_of_text(text)};
    jobs->offers.kept_bytes += text.len;
    STAILQ_INSERT_TAIL(&offer->held, held, next);
}

void offer_drop_parts(struct jobs *jobs, struct offer *offer)
{
    struct held_part *held;

    while ((held = STAILQ_FIRST(&offer->held)) != NULL) {
        STAILQ_REMOVE_HEAD(&offer->held, next);
        jobs->offers.kept_bytes -= held->text->text_len;
        letter_release(held->text);
        mem_free(held);
    }
    offer->is_held = false;
}

/* Sends the client's new node the parts of the answer that were held back. Reports all earlier
 * parts as read, because the client received them before it moved. */
static void offer_send_parts(struct jobs *jobs, struct offer *offer)
{
    const struct held_part *held;
    size_t read = offer->unread;

    STAILQ_FOREACH(held, &offer->held, next) {
        read -= held->bytes;
        jobs_tell(jobs, offer->node,
                  &(struct note){.kind = NOTE_PART,
                                 .job = offer->job,
                                 .flag = (uint8_t)held->part,
                                 .number = (uint32_t)held->bytes,
                                 .text = letter_text(held->text)});
    }
    offer->unread -= read;
    if (offer->state == OFFER_RUNS && read > 0)
        acts_push(&jobs->acts, (struct job_action){.kind = JOB_READ,
                                                   .worker = offer->worker->number,
                                                   .run = offer->run,
                                                   .bytes = read});
    offer_drop_parts(jobs, offer);
}

void offer_change_owner(struct jobs *jobs, uint64_t node, const struct note *note)
{
    const struct job_ticket ticket = note_ticket(note);
    struct offer *offer = offer_find(&jobs->offers, ticket.owner, ticket.job);

    if (offer == NULL || !offer->is_held || offer->secret != ticket.secret ||
        offer->state == OFFER_STOPPED || offer_find(&jobs->offers, node, note->job) != NULL) {
        jobs_tell(jobs, node, &(struct note){.kind = NOTE_LOST, .job = note->job});
        return;
    }
    timer_cancel(&jobs->timers, &offer->timer);
    offer_rename(jobs, offer, node, note->job);
    offer_send_parts(jobs, offer);
    if (offer->state == OFFER_RETURNED)
        tell_nobody(jobs, node, note->job);
    if (offer->state == OFFER_ENDED || offer->state == OFFER_RETURNED)
        offer_free(jobs, offer);
    else if (offer->worker->secret != 0)
        offer_move(jobs, offer);
    else if (offer->is_ahead) /* sent early to a busy worker: recall it if it does not start soon */
        job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + JOB_KEPT_MS);
}
