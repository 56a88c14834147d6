// SPDX-License-Identifier: Apache-2.0
/* workers.c - this node's workers, and the queries that they match */
#include "addons/jobs/scheduler/workers.h"

#include <assert.h>

#include "addons/jobs/scheduler/core.h"
#include "addons/jobs/scheduler/limits.h"
#include "addons/jobs/scheduler/offer_queue.h"
#include "base/mem.h"
#include "crypto/hash.h"

/* --- Links between queries and workers --- */

static void kind_add(struct kind *kind, struct worker *worker)
{
    if (kind->worker_count == kind->worker_capacity) {
        kind->worker_capacity = kind->worker_capacity == 0 ? 4 : 2 * kind->worker_capacity;
        kind->workers = mem_resize(kind->workers, kind->worker_capacity * sizeof *kind->workers);
    }
    if (worker->kind_count == worker->kind_capacity) {
        worker->kind_capacity = worker->kind_capacity == 0 ? 4 : 2 * worker->kind_capacity;
        worker->kinds = mem_resize(worker->kinds, worker->kind_capacity * sizeof *worker->kinds);
    }
    kind->workers[kind->worker_count] =
        (struct kind_worker){.worker = worker, .at = worker->kind_count};
    worker->kinds[worker->kind_count++] = (struct worker_kind){kind, kind->worker_count++};
}

/* Removes entry `at` from the query's list of workers, and moves the last entry into the gap. */
static void kind_forget(struct kind *kind, size_t at)
{
    struct kind_worker last = kind->workers[--kind->worker_count];

    kind->workers[at] = last;
    last.worker->kinds[last.at].at = at;
}

static void worker_forget(struct worker *worker, size_t at)
{
    struct worker_kind last = worker->kinds[--worker->kind_count];

    worker->kinds[at] = last;
    last.kind->workers[last.at].at = at;
}

static bool worker_suits(const struct jobs *jobs, const struct worker *worker,
                         const struct kind *kind)
{
    return worker->slots > 0 &&
           jobs->config.suits(jobs->config.host, worker->number, letter_text(kind->query));
}

/* --- Queries --- */

/* Returns the query's hash for the table. Its key need not be secret, because the table holds at
 * most JOB_KINDS_MAX queries. */
static uint64_t query_short(struct span query)
{
    static const uint8_t key[HASH_SHORT_KEY_BYTES];

    return hash_short(query.data, query.len, key);
}

static void kind_free(struct jobs *jobs, struct kind *kind)
{
    struct workers *workers = &jobs->workers;

    for (size_t i = 0; i < kind->worker_count; i++)
        worker_forget(kind->workers[i].worker, kind->workers[i].at);
    timer_cancel(&jobs->timers, &kind->look);
    table_remove(&workers->kinds_by_query, query_short(letter_text(kind->query)), kind);
    LIST_REMOVE(kind, beside);
    workers->kind_count--;
    letter_release(kind->query);
    mem_free(kind->workers);
    mem_free(kind);
}

/* Makes room for another query by removing the oldest one that has no jobs. Returns false if there
 * are too many queries, and all have jobs. */
static bool kinds_shrink(struct jobs *jobs)
{
    struct kind *kind, *idle = NULL;

    if (jobs->workers.kind_count < JOB_KINDS_KEPT)
        return true;
    LIST_FOREACH(kind, &jobs->workers.kinds, beside)
        if (kind->offer_count == 0)
            idle = kind;
    if (idle != NULL)
        kind_free(jobs, idle);
    return jobs->workers.kind_count < JOB_KINDS_MAX;
}

static bool host_has_time(const struct jobs *jobs)
{
    return jobs->config.has_time == NULL || jobs->config.has_time(jobs->config.host);
}

/* Searches for workers that match the query. Since there may be 10,000 workers, pauses when other
 * work is waiting. */
static void kind_look(struct jobs *jobs, struct kind *kind)
{
    do {
        for (int i = 0; kind->unseen != NULL && i < JOB_WORKERS_PER_LOOK; i++) {
            struct worker *worker = kind->unseen;
            kind->unseen = LIST_NEXT(worker, beside);
            if (worker_suits(jobs, worker, kind))
                kind_add(kind, worker);
        }
    } while (kind->unseen != NULL && host_has_time(jobs));
    if (kind->unseen != NULL)
        job_timer_set(jobs, &kind->look, JOB_TIMER_KIND, jobs->now_ms + 1);
}

void kind_on_timer(struct jobs *jobs, struct timer *timer)
{
    struct kind *kind = TIMER_OWNER(timer, struct kind, look);
    struct worker *worker;

    if (!host_has_time(jobs)) {
        job_timer_set(jobs, &kind->look, JOB_TIMER_KIND, jobs->now_ms + 1);
        return;
    }
    kind_look(jobs, kind);
    while (!TAILQ_EMPTY(&kind->waiting) && (worker = kind_free_worker(jobs, kind)) != NULL)
        offers_serve(jobs, worker);
    if (kind_is_empty(kind))
        offers_check(jobs);
}

bool kind_is_empty(const struct kind *kind)
{
    return kind->worker_count == 0 && kind->unseen == NULL;
}

static struct kind *kind_new(struct jobs *jobs, struct span query)
{
    struct kind *kind = mem_alloc(sizeof *kind);

    kind->query = letter_of_text(query);
    if (jobs->config.is_quick != NULL && jobs->config.is_quick(query))
        kind->more_slots = JOB_QUICK_SLOTS;
    TAILQ_INIT(&kind->waiting);
    table_add(&jobs->workers.kinds_by_query, query_short(query), kind);
    LIST_INSERT_HEAD(&jobs->workers.kinds, kind, beside);
    jobs->workers.kind_count++;
    kind->unseen = LIST_FIRST(&jobs->workers.all);
    kind_look(jobs, kind);
    return kind;
}

struct kind *kind_of(struct jobs *jobs, struct span query)
{
    struct kind *kind;

    TABLE_FOREACH(kind, &jobs->workers.kinds_by_query, query_short(query))
        if (span_equal(letter_text(kind->query), query))
            return kind;
    return kinds_shrink(jobs) ? kind_new(jobs, query) : NULL;
}

/* --- Choosing a worker --- */

bool worker_is_paused(const struct worker *worker, uint64_t now_ms)
{
    return worker->failures >= WORKER_FAILURES_MAX &&
           (now_ms < worker->rests_until_ms || worker->busy > worker->unwanted);
}

static bool kind_is_failing(const struct kind *kind)
{
    for (size_t i = 0; i < kind->worker_count; i++)
        if (kind->workers[i].worker->failures < WORKER_FAILURES_MAX)
            return false;
    return true;
}

/* __builtin_popcount would need a function of libgcc, which this module must not use. */
static unsigned bit_count(unsigned bits)
{
    unsigned count = 0;

    for (; bits != 0; bits &= bits - 1)
        count++;
    return count;
}

/* Returns true if `link` has refused clearly more of the query's jobs than `other`. */
static bool refuses_more(const struct kind_worker *link, const struct kind_worker *other)
{
    return link->refusals != 0 &&
           bit_count(link->refusals) >= bit_count(other->refusals) + WORKER_REFUSALS_MORE;
}

/* Returns true if the worker has refused all its last jobs with this query, and should leave the
 * next ones to a worker that does them. Refusing is quick, so it would otherwise take most jobs
 * while the others are busy. */
static bool worker_stands_aside(const struct jobs *jobs, const struct kind_worker *link,
                                const struct kind *kind)
{
    if (link->refusals != UINT16_MAX || jobs->now_ms >= link->worker->rests_until_ms)
        return false;
    for (size_t i = 0; i < kind->worker_count; i++)
        if (refuses_more(link, &kind->workers[i]) &&
            kind->workers[i].worker->failures < WORKER_FAILURES_MAX)
            return true;
    return false;
}

/* Returns true if the worker can take a job now. A worker that fails repeatedly gets no jobs for a
 * while, unless all other workers for this query are failing as well. */
static bool worker_may_take(const struct jobs *jobs, const struct kind_worker *link,
                            const struct kind *kind)
{
    const struct worker *worker = link->worker;

    return worker->busy + worker->elsewhere < worker->slots + kind->more_slots &&
           !worker->is_stalled &&
           (!worker_is_paused(worker, jobs->now_ms) || kind_is_failing(kind)) &&
           !worker_stands_aside(jobs, link, kind);
}

/* Returns the free worker whose turn it is, or NULL. */
static const struct kind_worker *kind_next_worker(const struct jobs *jobs, const struct kind *kind,
                                                  size_t *turn)
{
    for (size_t i = 0; i < kind->worker_count; i++) {
        const struct kind_worker *link = &kind->workers[(*turn)++ % kind->worker_count];
        if (worker_may_take(jobs, link, kind))
            return link;
    }
    return NULL;
}

/* Returns true if `other` will probably answer a job sooner than `worker`, by a factor of more than
 * `percent` / 100. Ignores speed if either has few answers, so that a new worker gets its share of
 * the jobs. */
static bool worker_is_better(const struct worker *other, const struct worker *worker,
                             unsigned percent)
{
    struct reputation a = other->history.sum, b = worker->history.sum;

    if (a.answered < HISTORY_PATTERN || b.answered < HISTORY_PATTERN)
        a.usual = b.usual = 0;
    return reputation_cost(&a) * percent < reputation_cost(&b) * 100;
}

/* Returns true if `other` should get the job instead of `link`. Refusals count before speed. */
static bool link_is_better(const struct kind_worker *other, const struct kind_worker *link,
                           unsigned percent)
{
    return refuses_more(link, other) ||
           (!refuses_more(other, link) && worker_is_better(other->worker, link->worker, percent));
}

/* Returns the query's entry for this worker, or NULL if the worker no longer matches the query. */
static struct kind_worker *kind_link(const struct kind *kind, const struct worker *worker)
{
    for (size_t i = 0; i < worker->kind_count; i++)
        if (worker->kinds[i].kind == kind)
            return &kind->workers[worker->kinds[i].at];
    return NULL;
}

static bool kind_gives_chance(const struct kind *kind)
{
    return kind->choices % WORKER_CHANCE_EVERY == 0;
}

static size_t kind_sample_size(const struct kind *kind)
{
    return kind->worker_count < WORKER_LOOKS ? kind->worker_count : WORKER_LOOKS;
}

/* Returns the worker with this index in a random sample. As in "the power of two choices",
 * comparing a worker with a small sample is enough. The sample is spread over the whole list,
 * because workers take turns, so that neighbours are busy at the same time. */
static const struct kind_worker *kind_sample(const struct kind *kind, size_t number)
{
    uint64_t from = kind->choices * UINT64_C(0x9e3779b97f4a7c15) >> 32;
    size_t step = number * kind->worker_count / kind_sample_size(kind);

    return &kind->workers[(from + step) % kind->worker_count];
}

struct worker *kind_free_worker(const struct jobs *jobs, struct kind *kind)
{
    kind->choices++;
    bool is_chance = kind_gives_chance(kind);
    const struct kind_worker *best =
        kind_next_worker(jobs, kind, is_chance ? &kind->chance : &kind->turn);

    if (best == NULL)
        return NULL;
    if (is_chance || jobs->takes_turns)
        return best->worker;
    for (size_t i = 0; i < kind_sample_size(kind); i++) {
        const struct kind_worker *other = kind_sample(kind, i);
        if (link_is_better(other, best, WORKER_BETTER_PCT) && worker_may_take(jobs, other, kind))
            best = other;
    }
    return best->worker;
}

bool kind_has_better(const struct jobs *jobs, const struct kind *kind, const struct worker *worker)
{
    if (jobs->takes_turns || kind_gives_chance(kind))
        return false;
    const struct kind_worker *link = kind_link(kind, worker);
    for (size_t i = 0; i < kind_sample_size(kind); i++)
        if (link_is_better(kind_sample(kind, i), link, WORKER_POOR_PCT))
            return true;
    return false;
}

/* Only the worker can give a job back, and one that is busy computing does not read its connection.
 * So if there is another worker, a job that was sent ahead might wait although that one is free. */
struct worker *kind_worker_ahead(const struct kind *kind)
{
    if (kind->worker_count != 1 || kind->unseen != NULL)
        return NULL;
    struct worker *worker = kind->workers[0].worker;
    bool has_room = worker->busy + worker->elsewhere < worker->slots + worker->ahead;
    bool is_well = !worker->is_stalled && worker->failures < WORKER_FAILURES_MAX &&
                   kind->workers[0].refusals != UINT16_MAX;
    return has_room && is_well ? worker : NULL;
}

struct kind *worker_next_kind(const struct jobs *jobs, const struct worker *worker)
{
    struct kind *next = NULL;

    for (size_t i = 0; i < worker->kind_count; i++) {
        struct kind *kind = worker->kinds[i].kind;
        if (!TAILQ_EMPTY(&kind->waiting) &&
            worker_may_take(jobs, &kind->workers[worker->kinds[i].at], kind) &&
            (next == NULL || offer_queue_is_before(kind, next)))
            next = kind;
    }
    return next;
}

uint64_t kind_wait_us(const struct kind *kind)
{
    uint64_t per_second = 1;

    for (size_t i = 0; i < kind->worker_count; i++) {
        const struct worker *worker = kind->workers[i].worker;
        if (worker->failures < WORKER_FAILURES_MAX)
            per_second += worker->slots * 1000000ull / (worker->job_us + WORKER_JOB_MIN_US);
    }
    return kind->offer_count * 1000000 / per_second;
}

/* Updates the average duration of the worker's jobs. Whole milliseconds are precise enough, because
 * rounding errors cancel out over many jobs. */
static void worker_learn_time(struct worker *worker, uint64_t took_ms)
{
    uint64_t most_ms = took_ms < WORKER_JOB_MAX_MS ? took_ms : WORKER_JOB_MAX_MS;

    worker->job_us = (uint32_t)((7 * (uint64_t)worker->job_us + most_ms * 1000) / 8);
}

void worker_job_ended(struct jobs *jobs, struct worker *worker, uint64_t took_ms)
{
    worker_learn_time(worker, took_ms);
    worker->ended_ms = jobs->now_ms;
}

void worker_remember(struct jobs *jobs, struct worker *worker, uint32_t asker,
                     enum job_outcome outcome, uint64_t took_ms)
{
    history_add(&worker->history, (int64_t)jobs->now_ms, asker, outcome, took_ms);
}

/* --- Failures --- */

static void worker_fail(struct jobs *jobs, struct worker *worker, uint32_t asker)
{
    uint64_t rest_ms = WORKER_REST_MS;

    /* If there are other requesters, count repeated failures of the same one only once: its jobs
     * may be what makes the worker fail. `asker` is 0 if no single requester is to blame. */
    if (bit_count(worker->history.sum.askers) > 1 && asker != 0 && asker == worker->failed_for)
        return;
    worker->failed_for = asker;
    worker->failures++;
    for (unsigned i = WORKER_FAILURES_MAX; i < worker->failures && rest_ms < WORKER_REST_MAX_MS;
         i++)
        rest_ms *= 2;
    rest_ms = rest_ms < WORKER_REST_MAX_MS ? rest_ms : WORKER_REST_MAX_MS;
    worker->rests_until_ms = jobs->now_ms + rest_ms;
    job_timer_set(jobs, &worker->rest, JOB_TIMER_REST, worker->rests_until_ms);
}

void worker_record(struct jobs *jobs, struct worker *worker, uint32_t asker, bool is_well)
{
    if (is_well)
        worker->failures = worker->failed_for = 0;
    else
        worker_fail(jobs, worker, asker);
}

void worker_record_refusal(struct jobs *jobs, struct worker *worker, struct kind *kind,
                           enum job_outcome outcome)
{
    struct kind_worker *link = kind_link(kind, worker);

    if (link == NULL || outcome == OUTCOME_FAILED)
        return;
    link->refusals = (uint16_t)(link->refusals << 1 | (outcome == OUTCOME_NONE));
    if (link->refusals != UINT16_MAX)
        return;
    worker->rests_until_ms = jobs->now_ms + WORKER_REST_MS;
    job_timer_set(jobs, &worker->rest, JOB_TIMER_REST, worker->rests_until_ms);
}

void worker_answers(struct worker *worker, uint64_t took_ms)
{
    worker->usual_ms = (7 * worker->usual_ms + took_ms) / 8;
    worker->silent_ms = 0;
}

/* A timeout alone does not prove a failure, because the client may have given the job too little
 * time. So timeouts only count as a failure once the worker has been silent, in total, for as long
 * as it usually takes to answer. */
bool worker_timed_out(struct jobs *jobs, struct worker *worker, uint32_t asker, uint64_t took_ms)
{
    worker->silent_ms += took_ms;
    bool has_failed =
        worker->silent_ms >= WORKER_SILENT_MS && worker->silent_ms >= worker->usual_ms;
    if (has_failed) {
        worker->silent_ms = 0;
        worker_fail(jobs, worker, asker);
    }
    if (worker->rests_until_ms <= jobs->now_ms)
        job_timer_set(jobs, &worker->rest, JOB_TIMER_REST, jobs->now_ms + WORKER_REST_MS);
    return has_failed;
}

/* If cancelled jobs take up all of a worker's slots, it gets no new jobs, so no timeout would
 * reveal that it hangs. Instead, this timer measures how long it is silent. */
void worker_on_timer(struct jobs *jobs, struct timer *timer)
{
    struct worker *worker = TIMER_OWNER(timer, struct worker, rest);

    if (worker->unwanted > 0 && worker->unwanted >= worker->slots)
        (void)worker_timed_out(jobs, worker, 0, WORKER_REST_MS);
    offers_serve(jobs, worker);
}

/* --- Adding and removing workers --- */

struct worker *worker_find(const struct workers *workers, uint64_t number)
{
    struct worker *worker;

    TABLE_FOREACH(worker, &workers->by_number, number)
        if (worker->number == number)
            break;
    return worker;
}

/* Removes the worker from the list and from all queries. A paused search that would resume at this
 * worker resumes at the next one. */
static void worker_withdraw(struct workers *workers, struct worker *worker)
{
    struct kind *kind;

    LIST_FOREACH(kind, &workers->kinds, beside)
        if (kind->unseen == worker)
            kind->unseen = LIST_NEXT(worker, beside);
    LIST_REMOVE(worker, beside);
    for (size_t i = 0; i < worker->kind_count; i++)
        kind_forget(worker->kinds[i].kind, worker->kinds[i].at);
    worker->kind_count = 0;
}

struct worker *worker_set(struct jobs *jobs, uint64_t number, unsigned slots)
{
    struct worker *worker = worker_find(&jobs->workers, number);
    struct kind *kind;

    if (worker == NULL) {
        worker = mem_alloc(sizeof *worker);
        worker->number = number;
        /* Assume that the worker is slow until its first jobs show otherwise. */
        worker->job_us = WORKER_JOB_MAX_MS * 1000;
        table_add(&jobs->workers.by_number, number, worker);
    } else {
        worker_withdraw(&jobs->workers, worker);
    }
    LIST_INSERT_HEAD(&jobs->workers.all, worker, beside);
    worker->slots = slots < JOB_SLOTS_MAX ? slots : JOB_SLOTS_MAX;
    LIST_FOREACH(kind, &jobs->workers.kinds, beside)
        if (worker_suits(jobs, worker, kind))
            kind_add(kind, worker);
    return worker;
}

void worker_remove(struct jobs *jobs, struct worker *worker)
{
    assert(LIST_EMPTY(&worker->offers));
    worker_withdraw(&jobs->workers, worker);
    timer_cancel(&jobs->timers, &worker->rest);
    table_remove(&jobs->workers.by_number, worker->number, worker);
    mem_free(worker->kinds);
    mem_free(worker);
}

void workers_free(struct jobs *jobs)
{
    struct workers *workers = &jobs->workers;

    while (!LIST_EMPTY(&workers->all)) {
        struct worker *worker = LIST_FIRST(&workers->all);
        LIST_REMOVE(worker, beside);
        mem_free(worker->kinds);
        mem_free(worker);
    }
    while (!LIST_EMPTY(&workers->kinds)) {
        struct kind *kind = LIST_FIRST(&workers->kinds);
        kind->worker_count = 0;
        kind_free(jobs, kind);
    }
    table_free(&workers->by_number);
    table_free(&workers->kinds_by_query);
}
