// SPDX-License-Identifier: Apache-2.0
/* offers.c - all nodes' jobs that are waiting for this node's workers or running on them */
#include "addons/jobs/scheduler/offers.h"

#include <assert.h>

#include "addons/jobs/scheduler/core.h"
#include "addons/jobs/scheduler/limits.h"
#include "addons/jobs/scheduler/note.h"
#include "addons/jobs/scheduler/offer.h"
#include "addons/jobs/scheduler/offer_queue.h"
#include "base/mem.h"

/* --- One offer --- */

static uint64_t job_hash(uint64_t node, uint64_t job)
{
    return node ^ job * UINT64_C(0x9e3779b97f4a7c15);
}

struct offer *offer_find(const struct offers *offers, uint64_t node, uint64_t job)
{
    struct offer *offer;

    TABLE_FOREACH(offer, &offers->by_job, job_hash(node, job))
        if (offer->node == node && offer->job == job)
            break;
    return offer;
}

struct offer *offer_new(struct jobs *jobs, uint64_t node, uint64_t job, struct kind *kind,
                        uint32_t asker)
{
    struct offer *offer = mem_alloc(sizeof *offer);

    *offer = (struct offer){.node = node,
                            .job = job,
                            .run = ++jobs->offers.runs,
                            .kind = kind,
                            .asker = asker != 0 ? asker : (uint32_t)node};
    table_add(&jobs->offers.by_job, job_hash(node, job), offer);
    table_add(&jobs->offers.by_run, offer->run, offer);
    LIST_INSERT_HEAD(&jobs->offers.all, offer, beside);
    offer_queue_add(&jobs->offers, offer);
    kind->offer_count++;
    jobs->count.waiting++;
    return offer;
}

void offer_take(struct jobs *jobs, struct offer *offer, struct worker *worker)
{
    assert(offer->state == OFFER_WAITS);
    offer_queue_take(&jobs->offers, offer);
    jobs->count.waiting--;
    offer->worker = worker;
    worker->busy++;
    jobs->count.running++;
    LIST_INSERT_HEAD(&worker->offers, offer, of_worker);
}

/* Releases the offer's worker. The caller must then look for another job for that worker. */
static void offer_leave_worker(struct jobs *jobs, struct offer *offer)
{
    LIST_REMOVE(offer, of_worker);
    offer->worker->busy--;
    offer->worker->unwanted -= offer->state == OFFER_STOPPED;
    offer->worker = NULL;
    jobs->count.running--;
    timer_cancel(&jobs->timers, &offer->timer);
}

/* Puts an offer back in the queue, in its old position. */
static void offer_return(struct jobs *jobs, struct offer *offer)
{
    offer_leave_worker(jobs, offer);
    offer->state = OFFER_WAITS;
    jobs->count.waiting++;
    offer_queue_return(offer);
}

/* Returns the job's content, or NULL if this node does not have it. The caller must release it. */
static struct letter *offer_text_take(struct jobs *jobs, struct offer *offer)
{
    struct letter *text = offer->text;

    if (text != NULL)
        jobs->offers.kept_bytes -= text->text_len;
    offer->text = NULL;
    return text;
}

void offer_rename(struct jobs *jobs, struct offer *offer, uint64_t node, uint64_t job)
{
    table_remove(&jobs->offers.by_job, job_hash(offer->node, offer->job), offer);
    offer->node = node;
    offer->job = job;
    table_add(&jobs->offers.by_job, job_hash(node, job), offer);
}

void offer_free(struct jobs *jobs, struct offer *offer)
{
    if (offer->is_held)
        offer_drop_parts(jobs, offer);
    letter_release(offer_text_take(jobs, offer));
    timer_cancel(&jobs->timers, &offer->timer);
    if (offer->worker != NULL) {
        offer_leave_worker(jobs, offer);
    } else if (offer->state == OFFER_WAITS) {
        TAILQ_REMOVE(&offer->kind->waiting, offer, next);
        jobs->count.waiting--;
    }
    offer->kind->offer_count--;
    table_remove(&jobs->offers.by_job, job_hash(offer->node, offer->job), offer);
    table_remove(&jobs->offers.by_run, offer->run, offer);
    LIST_REMOVE(offer, beside);
    mem_free(offer);
}

static void offer_tell(struct jobs *jobs, const struct offer *offer, enum note_kind kind,
                       uint32_t number)
{
    jobs_tell(jobs, offer->node, &(struct note){.kind = kind, .job = offer->job, .number = number});
}

void offer_give_back(struct jobs *jobs, struct offer *offer)
{
    timer_cancel(&jobs->timers, &offer->timer);
    letter_release(offer_text_take(jobs, offer));
    offer_tell(jobs, offer, NOTE_WAITS, 0);
}

void tell_nobody(struct jobs *jobs, uint64_t node, uint64_t job)
{
    jobs_tell(jobs, node,
              &(struct note){.kind = NOTE_NOBODY, .flag = jobs->is_leaving, .job = job});
}

/* --- Messages from the owner --- */

static void offer_start(struct jobs *jobs, struct offer *offer, struct letter *text)
{
    offer->state = OFFER_RUNS;
    offer->begun_ms = jobs->now_ms;
    offer->worker->traffic_bytes += text->text_len + JOB_TRAFFIC_BYTES;
    timer_cancel(&jobs->timers, &offer->timer);
    acts_push(&jobs->acts, (struct job_action){.kind = JOB_START,
                                               .worker = offer->worker->number,
                                               .run = offer->run,
                                               .text = text});
}

static void offer_claim(struct jobs *jobs, struct offer *offer)
{
    offer->state = OFFER_CLAIMED;
    offer_tell(jobs, offer, NOTE_CLAIM, ++offer->claim);
    job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + JOB_CLAIM_MS);
}

/* Sends waiting jobs ahead of time to a busy worker, if no other worker could run them. */
static void offers_send_ahead(struct jobs *jobs, struct kind *kind)
{
    struct offer *offer;
    struct worker *worker;

    while ((offer = TAILQ_FIRST(&kind->waiting)) != NULL && offer->text != NULL &&
           offer->may_go_ahead && (worker = kind_worker_ahead(kind))) {
        offer->is_ahead = true;
        offer_take(jobs, offer, worker);
        offer_start(jobs, offer, offer_text_take(jobs, offer));
        job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + JOB_KEPT_MS);
    }
}

/* Decides whether to keep a job even though no worker is free yet. If one will probably be free
 * soon, this is faster than giving the job back to the client's node and claiming it later. Keeps
 * it longer if no other node has suitable workers. Returns false if the job must be given back. */
static bool offer_keep(struct jobs *jobs, struct offer *offer, const struct note *note)
{
    uint64_t most_us = (note->flag & OFFER_IS_ONLY) != 0 ? JOB_KEPT_MS * 1000 / 2 : JOB_CLAIM_US;

    if (kind_wait_us(offer->kind) > most_us ||
        jobs->offers.kept_bytes + note->text.len > JOBS_KEPT_MAX_BYTES)
        return false;
    offer->text = letter_of_text(note->text);
    offer->may_go_ahead = (note->flag & OFFER_IS_ONLY) && note->text.len <= JOB_AHEAD_MAX_BYTES;
    jobs->offers.kept_bytes += note->text.len;
    job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + JOB_KEPT_MS);
    offers_send_ahead(jobs, offer->kind);
    return true;
}

/* Gives a job that was waiting for a better worker to any free one. Call this when no node has
 * claimed the job in time, or when it would hold up others. `offer` may be NULL. */
static void offer_stop_choosing(struct jobs *jobs, struct offer *offer)
{
    if (offer == NULL || !offer->is_choosy)
        return;
    offer->is_choosy = false;
    struct worker *worker = kind_free_worker(jobs, offer->kind);
    if (worker != NULL)
        offers_serve(jobs, worker);
}

void offer_enter(struct jobs *jobs, uint64_t node, const struct note *note)
{
    if (offer_find(&jobs->offers, node, note->job) != NULL)
        return; /* a duplicate message */
    struct kind *kind =
        jobs->offers.by_run.count < JOB_OFFERS_MAX ? kind_of(jobs, note->query) : NULL;
    if (kind == NULL || kind_is_empty(kind)) {
        tell_nobody(jobs, node, note->job);
        return;
    }
    offer_stop_choosing(jobs, TAILQ_FIRST(&kind->waiting));
    struct offer *offer = offer_new(jobs, node, note->job, kind, note->number);
    /* Start the new job only if no other one is ahead of it for the same workers. */
    struct worker *worker =
        TAILQ_FIRST(&kind->waiting) == offer ? kind_free_worker(jobs, kind) : NULL;
    if (worker != NULL && (note->flag & OFFER_IS_ONLY) == 0 &&
        kind_has_better(jobs, kind, worker)) {
        if (note->flag != 0)
            offer_tell(jobs, offer, NOTE_WAITS, 0);
        offer->is_choosy = true;
        job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + WORKER_POOR_MS);
    } else if (worker != NULL) {
        offer_take(jobs, offer, worker);
        if (note->flag != 0)
            offer_start(jobs, offer, letter_of_text(note->text));
        else
            offer_claim(jobs, offer);
    } else if (note->flag != 0 && !offer_keep(jobs, offer, note)) {
        offer_tell(jobs, offer, NOTE_WAITS, 0);
    }
}

/* Starts a job that this node has claimed. If the reserved worker has since left, uses another free
 * worker, or else gives back the right to start the job. */
void offer_grant(struct jobs *jobs, uint64_t node, const struct note *note)
{
    struct offer *offer = offer_find(&jobs->offers, node, note->job);

    if (offer == NULL) {
        tell_nobody(jobs, node, note->job);
        return;
    }
    if (offer->claim != note->number || offer->state >= OFFER_RUNS)
        return;
    struct worker *worker =
        offer->state == OFFER_WAITS ? kind_free_worker(jobs, offer->kind) : offer->worker;
    if (worker == NULL) {
        offer_tell(jobs, offer, NOTE_WAITS, 0);
        return;
    }
    if (offer->state == OFFER_WAITS)
        offer_take(jobs, offer, worker);
    offer_start(jobs, offer, letter_of_text(note->text));
}

/* Estimates how long the worker has been working on this job. A job that was sent to a busy worker
 * only starts when an earlier one ends. */
static uint64_t offer_took_ms(const struct jobs *jobs, const struct offer *offer)
{
    uint64_t ended_ms = offer->worker->ended_ms, took_ms = jobs->now_ms - offer->begun_ms;

    if (!offer->is_ahead || ended_ms <= offer->begun_ms)
        return took_ms;
    uint64_t since_ms = (jobs->now_ms - ended_ms) * offer->worker->slots;
    return since_ms < took_ms ? since_ms : took_ms;
}

/* Marks the job as cancelled. It occupies its worker until the worker reports the job's end. */
static void offer_stop(struct offer *offer)
{
    offer->state = OFFER_STOPPED;
    offer->worker->unwanted++;
}

static void offer_drop(struct jobs *jobs, struct offer *offer, bool is_over)
{
    struct worker *worker = offer->worker;

    if (offer->state == OFFER_STOPPED)
        return;
    if (offer->state == OFFER_MOVES) {
        offer_let_go(jobs, offer, 0);
        return;
    }
    if (offer->state == OFFER_RUNS) {
        offer_stop(offer);
        uint64_t took_ms = offer_took_ms(jobs, offer);
        bool is_silent =
            is_over && !offer->has_spoken && worker_timed_out(jobs, worker, offer->asker, took_ms);
        if (is_silent)
            worker_remember(jobs, worker, offer->asker, OUTCOME_LATE, took_ms);
        acts_push(&jobs->acts, (struct job_action){.kind = JOB_STOP,
                                                   .worker = worker->number,
                                                   .run = offer->run,
                                                   .is_silent = is_silent});
        return;
    }
    offer_free(jobs, offer);
    if (worker != NULL)
        offers_serve(jobs, worker);
}

void offer_gone(struct jobs *jobs, uint64_t node, const struct note *note)
{
    struct offer *offer = offer_find(&jobs->offers, node, note->job);

    if (offer != NULL)
        offer_drop(jobs, offer, note->flag != 0);
}

void offer_read(struct jobs *jobs, uint64_t node, const struct note *note)
{
    struct offer *offer = offer_find(&jobs->offers, node, note->job);

    if (offer == NULL || (offer->state != OFFER_RUNS && offer->state != OFFER_MOVES))
        return;
    size_t bytes = note->number < offer->unread ? note->number : offer->unread;
    offer->unread -= bytes;
    if (offer->was_brought)
        bytes = note->number; /* also counts bytes that the worker sent from its previous node */
    acts_push(&jobs->acts,
              (struct job_action){.kind = JOB_READ,
                                  .worker = offer->worker->number,
                                  .run = offer->run,
                                  .bytes = bytes,
                                  .text = note->text.len > 0 ? letter_of_text(note->text) : NULL});
}

void offers_node_gone(struct jobs *jobs, uint64_t node)
{
    struct offer *next;

    for (struct offer *offer = LIST_FIRST(&jobs->offers.all); offer != NULL; offer = next) {
        next = LIST_NEXT(offer, beside);
        if (offer->node != node || offer->state == OFFER_STOPPED || offer->is_held)
            continue;
        if (offer->state == OFFER_RUNS)
            offer_tell(jobs, offer, NOTE_LOST, 0);
        else
            tell_nobody(jobs, node, offer->job);
        offer_drop(jobs, offer, false);
    }
}

/* --- Workers --- */

void offers_serve(struct jobs *jobs, struct worker *worker)
{
    struct kind *kind;

    while ((kind = worker_next_kind(jobs, worker)) != NULL) {
        struct offer *offer = TAILQ_FIRST(&kind->waiting);
        struct letter *text = offer_text_take(jobs, offer);
        offer_take(jobs, offer, worker);
        if (text != NULL)
            offer_start(jobs, offer, text);
        else
            offer_claim(jobs, offer);
    }
    for (size_t i = 0; i < worker->kind_count; i++)
        offers_send_ahead(jobs, worker->kinds[i].kind);
}

/* Handles the end of a job. Counts it as a success or failure of the worker only if the job was not
 * cancelled, since a cancelled job may end either way. */
static void offer_end(struct jobs *jobs, struct offer *offer, enum job_part last)
{
    struct worker *worker = offer->worker;
    uint64_t took_ms = offer_took_ms(jobs, offer);
    uint32_t asker = offer->asker;
    bool is_wanted = offer->state == OFFER_RUNS;

    if (is_wanted) {
        worker_remember(jobs, worker, asker, offer_outcome(offer, last), took_ms);
        worker_record_refusal(jobs, worker, offer->kind, offer_outcome(offer, last));
    }
    if (is_wanted && offer->is_held) {
        offer_leave_worker(jobs, offer);
        offer->state = OFFER_ENDED;
        job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + JOB_MOVE_MS);
    } else {
        offer_free(jobs, offer);
    }
    worker_job_ended(jobs, worker, took_ms);
    if (is_wanted)
        worker_record(jobs, worker, asker, last != PART_FAILED);
    offers_serve(jobs, worker);
}

/* Returns the job with this run number, or NULL if it is not running on this worker. The check
 * matters because run numbers are consecutive, so a worker could guess those of other workers. */
static struct offer *offer_find_run(const struct offers *offers, uint64_t worker, uint64_t run)
{
    struct offer *offer;

    TABLE_FOREACH(offer, &offers->by_run, run)
        if (offer->run == run)
            break;
    bool is_its_own = offer != NULL && offer->worker != NULL && offer->worker->number == worker;
    return is_its_own && (offer->state == OFFER_RUNS || offer->state == OFFER_STOPPED) ? offer
                                                                                       : NULL;
}

/* Gives the job to another worker, because the current one has not started it. If the client is
 * moving, only marks the job as returned: the client's next node will offer it again. */
static void offer_pass_on(struct jobs *jobs, struct offer *offer)
{
    struct worker *worker = offer->worker, *other = NULL;

    if (offer->state == OFFER_STOPPED) {
        offer_free(jobs, offer);
    } else if (offer->is_held) {
        offer_leave_worker(jobs, offer);
        offer->state = OFFER_RETURNED;
        job_timer_set(jobs, &offer->timer, JOB_TIMER_CLAIM, jobs->now_ms + JOB_MOVE_MS);
    } else {
        offer->is_ahead = false;
        offer_return(jobs, offer);
        offer_tell(jobs, offer, NOTE_WAITS, 0);
        other = kind_free_worker(jobs, offer->kind);
    }
    if (other != NULL)
        offers_serve(jobs, other);
    offers_serve(jobs, worker);
    offers_check(jobs); /* reject jobs that no longer have a suitable worker */
}

void offer_returned(struct jobs *jobs, uint64_t worker, uint64_t run)
{
    struct offer *offer = offer_find_run(&jobs->offers, worker, run);

    if (offer != NULL && !offer->has_spoken)
        offer_pass_on(jobs, offer);
}

void offer_not_sent(struct jobs *jobs, uint64_t worker, uint64_t run)
{
    struct offer *offer = offer_find_run(&jobs->offers, worker, run);

    if (offer == NULL)
        return;
    offer->worker->is_stalled = true;
    offer_pass_on(jobs, offer);
}

/* Records that the worker has started to answer, and how long that took. */
static void offer_speaks(const struct jobs *jobs, struct offer *offer)
{
    if (!offer->has_spoken)
        worker_answers(offer->worker, offer_took_ms(jobs, offer));
    offer->has_spoken = true;
}

static void offer_progress(struct jobs *jobs, struct offer *offer, struct span text)
{
    if (jobs->now_ms >= offer->progress_ms + 1000) {
        offer->progress_ms = jobs->now_ms;
        offer->progress_bytes = 0;
    }
    if (offer->state != OFFER_RUNS || offer->is_held ||
        offer->progress_bytes + text.len > JOB_PROGRESS_MAX_BYTES)
        return;
    offer_speaks(jobs, offer);
    offer->progress_bytes += text.len;
    jobs_tell(
        jobs, offer->node,
        &(struct note){.kind = NOTE_PART, .job = offer->job, .flag = PART_PROGRESS, .text = text});
}

void offer_answer_status(struct jobs *jobs, uint64_t worker, uint64_t run, unsigned status)
{
    struct offer *offer = offer_find_run(&jobs->offers, worker, run);

    if (offer != NULL)
        offer->status = status;
}

bool offer_answer(struct jobs *jobs, uint64_t worker, uint64_t run, enum job_part part,
                  struct span text, size_t bytes)
{
    struct offer *offer = offer_find_run(&jobs->offers, worker, run);

    if (offer == NULL)
        return true;
    if (part == PART_PROGRESS) {
        offer_progress(jobs, offer, text);
        return true;
    }
    bool is_hasty = offer->state == OFFER_RUNS && part == PART_MORE &&
                    offer->unread + bytes > JOB_UNREAD_MAX_BYTES;
    if (is_hasty) {
        offer_tell(jobs, offer, NOTE_LOST, 0);
        offer_stop(offer);
    } else if (offer->state == OFFER_RUNS) {
        offer_speaks(jobs, offer);
        offer->worker->traffic_bytes += text.len;
        offer->unread += bytes;
        if (offer->is_held)
            offer_keep_part(jobs, offer, part, text, bytes);
        else
            jobs_tell(jobs, offer->node,
                      &(struct note){.kind = NOTE_PART,
                                     .job = offer->job,
                                     .flag = (uint8_t)part,
                                     .number = (uint32_t)bytes,
                                     .text = text});
    }
    if (part != PART_MORE)
        offer_end(jobs, offer, part);
    return !is_hasty;
}

void offers_check(struct jobs *jobs)
{
    struct kind *kind;

    LIST_FOREACH(kind, &jobs->workers.kinds, beside)
        while (kind_is_empty(kind) && !TAILQ_EMPTY(&kind->waiting)) {
            struct offer *offer = TAILQ_FIRST(&kind->waiting);
            tell_nobody(jobs, offer->node, offer->job);
            offer_free(jobs, offer);
        }
}

void offers_return(struct jobs *jobs, struct worker *worker)
{
    struct offer *next;

    for (struct offer *offer = LIST_FIRST(&worker->offers); offer != NULL; offer = next) {
        next = LIST_NEXT(offer, of_worker);
        if (offer->state == OFFER_CLAIMED)
            offer_return(jobs, offer);
    }
}

void offers_lose(struct jobs *jobs, struct worker *worker)
{
    offers_return(jobs, worker);
    while (!LIST_EMPTY(&worker->offers)) {
        struct offer *offer = LIST_FIRST(&worker->offers);
        if (offer->state == OFFER_RUNS) {
            offer_tell(jobs, offer, NOTE_LOST, 0);
            if (!jobs->is_leaving) /* a stopping node closed the connection itself */
                worker_remember(jobs, worker, offer->asker, OUTCOME_LOST,
                                offer_took_ms(jobs, offer));
        }
        offer_free(jobs, offer);
    }
}

void offers_worker_gone(struct jobs *jobs, struct worker *worker)
{
    offers_lose(jobs, worker);
    worker_remove(jobs, worker);
    offers_check(jobs);
}

void offer_on_timer(struct jobs *jobs, struct timer *timer)
{
    struct offer *offer = TIMER_OWNER(timer, struct offer, timer);

    if (offer->is_held) { /* the moving client did not reach another node in time */
        offer_drop(jobs, offer, false);
    } else if (offer->state == OFFER_CLAIMED) {
        offer_claim(jobs, offer);
    } else if (offer->state == OFFER_WAITS && offer->is_choosy) {
        offer_stop_choosing(jobs, offer);
    } else if (offer->state == OFFER_WAITS) { /* no worker became free in time */
        offer_give_back(jobs, offer);
    } else {
        acts_push(&jobs->acts, (struct job_action){.kind = JOB_RETURN,
                                                   .worker = offer->worker->number,
                                                   .run = offer->run});
    }
}

void offers_free(struct jobs *jobs)
{
    while (!LIST_EMPTY(&jobs->offers.all))
        offer_free(jobs, LIST_FIRST(&jobs->offers.all));
    table_free(&jobs->offers.by_job);
    table_free(&jobs->offers.by_run);
}
