// SPDX-License-Identifier: Apache-2.0
/* jobs.c - the module's public functions; each calls into the file that does the work */
#include "addons/jobs/scheduler/jobs.h"

#include "addons/jobs/scheduler/core.h"
#include "addons/jobs/scheduler/limits.h"
#include "addons/jobs/scheduler/note.h"
#include "addons/jobs/scheduler/offer.h"
#include "base/mem.h"

struct jobs *jobs_new(const struct jobs_config *config, uint64_t now_ms)
{
    struct jobs *jobs = mem_alloc(sizeof *jobs);

    jobs->config = *config;
    jobs->now_ms = now_ms;
    jobs->asked.numbers = config->seed << 16 & ~UINT64_C(0xff);
    return jobs;
}

void jobs_free(struct jobs *jobs)
{
    if (jobs == NULL)
        return;
    /* Free the timers first, because timers_free accesses timers embedded in the objects below. */
    timers_free(&jobs->timers);
    asked_free(jobs);
    offers_free(jobs);
    workers_free(jobs);
    acts_free(&jobs->acts);
    mem_free(jobs);
}

void jobs_take_turns(struct jobs *jobs)
{
    jobs->takes_turns = true;
}

/* --- Messages between nodes --- */

static void jobs_hear(struct jobs *jobs, uint64_t from, struct span bytes)
{
    struct note note;

    if (!note_read(bytes, &note))
        return;
    switch (note.kind) {
    case NOTE_OFFER: offer_enter(jobs, from, &note); return;
    case NOTE_GRANT: offer_grant(jobs, from, &note); return;
    case NOTE_GONE: offer_gone(jobs, from, &note); return;
    case NOTE_READ: offer_read(jobs, from, &note); return;
    case NOTE_MOVED: offer_moved(jobs, from, &note); return;
    case NOTE_HOLD: offer_hold(jobs, from, &note); return;
    case NOTE_OWNS: offer_change_owner(jobs, from, &note); return;
    case NOTE_WAITS:
    case NOTE_NOBODY:
    case NOTE_CLAIM:
    case NOTE_PART:
    case NOTE_MOVES:
    case NOTE_HERE:
    case NOTE_HELD:
    case NOTE_LOST: asked_hear(jobs, from, &note); return;
    default: return; /* note_read accepts no other kind */
    }
}

void jobs_receive(struct jobs *jobs, uint64_t now_ms, uint64_t from, struct span note)
{
    jobs->now_ms = now_ms;
    jobs_hear(jobs, from, note);
}

void jobs_node_gone(struct jobs *jobs, uint64_t now_ms, uint64_t tag)
{
    jobs->now_ms = now_ms;
    asked_node_gone(jobs, tag);
    offers_node_gone(jobs, tag);
}

bool jobs_next(struct jobs *jobs, uint64_t now_ms, struct job_action *act)
{
    jobs->now_ms = now_ms;
    while (acts_pop(&jobs->acts, act)) {
        if (act->kind != JOB_TELL || act->node != jobs->config.tag)
            return true;
        jobs_hear(jobs, act->node, letter_text(act->text));
        letter_release(act->text);
    }
    return false;
}

/* --- Clients --- */

uint64_t jobs_ask(struct jobs *jobs, uint64_t now_ms, const struct job_ask *ask)
{
    jobs->now_ms = now_ms;
    return asked_enter(jobs, ask);
}

void jobs_leave(struct jobs *jobs)
{
    jobs->is_leaving = true;
}

void jobs_expire_all(struct jobs *jobs, uint64_t now_ms)
{
    jobs->now_ms = now_ms;
    asked_expire_all(jobs);
}

void jobs_let_client_go(struct jobs *jobs, uint64_t now_ms, uint64_t job, uint64_t secret)
{
    jobs->now_ms = now_ms;
    asked_let_go(jobs, job, secret);
}

void jobs_forget(struct jobs *jobs, uint64_t now_ms, uint64_t job)
{
    jobs->now_ms = now_ms;
    asked_forget(jobs, job);
}

void jobs_read(struct jobs *jobs, uint64_t now_ms, uint64_t job, size_t bytes)
{
    jobs->now_ms = now_ms;
    asked_read(jobs, job, bytes);
}

void jobs_send_piece(struct jobs *jobs, uint64_t now_ms, uint64_t job, struct span piece)
{
    jobs->now_ms = now_ms;
    asked_send_piece(jobs, job, piece);
}

void jobs_found(struct jobs *jobs, uint64_t now_ms, uint64_t job, const struct job_place *places,
                size_t count, bool is_moving)
{
    jobs->now_ms = now_ms;
    asked_found(jobs, job, places, count, is_moving);
}

/* --- Workers --- */

void jobs_worker(struct jobs *jobs, uint64_t now_ms, uint64_t number, unsigned slots)
{
    jobs->now_ms = now_ms;
    struct worker *worker = worker_set(jobs, number, slots);
    if (slots == 0)
        offers_return(jobs, worker);
    offers_check(jobs);
    offers_serve(jobs, worker);
}

void jobs_worker_lost(struct jobs *jobs, uint64_t now_ms, uint64_t number)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    jobs->now_ms = now_ms;
    if (worker != NULL)
        offers_lose(jobs, worker);
}

void jobs_worker_gone(struct jobs *jobs, uint64_t now_ms, uint64_t number)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    jobs->now_ms = now_ms;
    if (worker != NULL)
        offers_worker_gone(jobs, worker);
}

void jobs_worker_restore(struct jobs *jobs, uint64_t number, const struct reputation *reputation)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    if (worker != NULL)
        history_restore(&worker->history, reputation);
}

struct reputation jobs_worker_reputation(const struct jobs *jobs, uint64_t number,
                                         uint64_t *traffic_bytes)
{
    const struct worker *worker = worker_find(&jobs->workers, number);

    *traffic_bytes = worker == NULL ? 0 : worker->traffic_bytes;
    return worker == NULL ? (struct reputation){0} : worker->history.sum;
}

void jobs_worker_ahead(struct jobs *jobs, uint64_t number, unsigned ahead)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    if (worker != NULL)
        worker->ahead = ahead;
}

void jobs_worker_elsewhere(struct jobs *jobs, uint64_t number, unsigned count)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    if (worker != NULL)
        worker->elsewhere = count;
}

void jobs_returned(struct jobs *jobs, uint64_t now_ms, uint64_t worker, uint64_t run)
{
    jobs->now_ms = now_ms;
    offer_returned(jobs, worker, run);
}

void jobs_not_sent(struct jobs *jobs, uint64_t now_ms, uint64_t worker, uint64_t run)
{
    jobs->now_ms = now_ms;
    offer_not_sent(jobs, worker, run);
}

void jobs_worker_reads(struct jobs *jobs, uint64_t now_ms, uint64_t number)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    jobs->now_ms = now_ms;
    if (worker == NULL || !worker->is_stalled)
        return;
    worker->is_stalled = false;
    offers_serve(jobs, worker);
}

void jobs_answer_status(struct jobs *jobs, uint64_t worker, uint64_t run, unsigned status)
{
    offer_answer_status(jobs, worker, run, status);
}

bool jobs_answer(struct jobs *jobs, uint64_t now_ms, uint64_t worker, uint64_t run,
                 enum job_part part, struct span text, size_t bytes)
{
    jobs->now_ms = now_ms;
    return offer_answer(jobs, worker, run, part, text, bytes);
}

void jobs_worker_move(struct jobs *jobs, uint64_t now_ms, uint64_t number, uint64_t secret)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    jobs->now_ms = now_ms;
    if (worker != NULL)
        offers_move(jobs, worker, secret);
}

uint64_t jobs_worker_brings(struct jobs *jobs, uint64_t now_ms, uint64_t number,
                            const struct job_ticket *ticket, struct span query)
{
    struct worker *worker = worker_find(&jobs->workers, number);

    jobs->now_ms = now_ms;
    return worker == NULL ? 0 : offer_bring(jobs, worker, ticket, query);
}

/* --- Time --- */

uint64_t jobs_deadline_ms(const struct jobs *jobs)
{
    return timers_next_ms(&jobs->timers);
}

void jobs_tick(struct jobs *jobs, uint64_t now_ms)
{
    struct timer *timer;

    jobs->now_ms = now_ms;
    while ((timer = timers_pop(&jobs->timers, now_ms)) != NULL)
        switch ((enum job_timer)timer->kind) {
        case JOB_TIMER_STEP:
        case JOB_TIMER_EXPIRY: asked_on_timer(jobs, timer); break;
        case JOB_TIMER_CLAIM: offer_on_timer(jobs, timer); break;
        case JOB_TIMER_REST: worker_on_timer(jobs, timer); break;
        case JOB_TIMER_KIND: kind_on_timer(jobs, timer); break;
        }
}

size_t jobs_held_bytes(const struct jobs *jobs)
{
    return jobs->acts.bytes + jobs->offers.kept_bytes;
}

/* --- Statistics --- */

struct jobs_count jobs_count_now(const struct jobs *jobs)
{
    struct jobs_count count = jobs->count;

    count.open = jobs->asked.by_number.count;
    return count;
}

size_t jobs_waiting(const struct jobs *jobs, uint64_t after, struct job_waiting *out, size_t max)
{
    return asked_waiting(&jobs->asked, after, out, max);
}

bool jobs_worker_paused(const struct jobs *jobs, uint64_t number)
{
    const struct worker *worker = worker_find(&jobs->workers, number);

    return worker != NULL && worker->failures >= WORKER_FAILURES_MAX;
}

struct jobs_load jobs_worker_load(const struct jobs *jobs, uint64_t number, uint64_t node)
{
    const struct worker *worker = worker_find(&jobs->workers, number);
    const struct offer *offer;

    if (worker == NULL)
        return (struct jobs_load){0};
    struct jobs_load load = {.all = worker->busy + worker->elsewhere,
                             .of_others = worker->elsewhere,
                             .is_paused = worker_is_paused(worker, jobs->now_ms)};
    LIST_FOREACH(offer, &worker->offers, of_worker)
        load.of_others += offer->node != node;
    return load;
}
