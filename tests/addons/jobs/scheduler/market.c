// SPDX-License-Identifier: Apache-2.0
/* market.c - simulated nodes with workers and clients, to test the distribution of jobs */
#include "market.h"

#include <criterion/criterion.h>
#include <string.h>

#include "addons/jobs/scheduler/limits.h"
#include "base/mem.h"

/* Size that simulated workers report for each part of an answer, whatever its real size. */
#define PART_BYTES 50000
/* A client that wants to move may have to wait until its worker has arrived at another node. */
#define LEAVING_MAX_MS 2000

struct way {
    struct way *next;
    uint64_t at_ms;
    size_t from, to;
    struct letter *note;
};

struct run {
    struct run *next;
    uint64_t at_ms, run;
    size_t worker, job, said, unread;
    bool is_begun;
    /* Lets a moving worker's new node continue the job. Set once the old node has released it. */
    struct job_ticket ticket;
};

static struct market_node {
    struct jobs *jobs;
} nodes[MARKET_NODES];

static struct market_worker {
    const char *kind; /* NULL if the worker has gone */
    size_t node;
    uint64_t job_ms;
    enum job_part last;
    unsigned slots, busy;
    /* The worker is moving to node `next`, and arrives there at arrives_ms or later. */
    bool is_moving;
    size_t next;
    uint64_t arrives_ms;
} workers[MARKET_WORKERS];

static struct market_job jobs[MARKET_JOBS];
static size_t node_count, job_count;
static bool has_any_client_moved; /* if not, no job needs to be looked at in each millisecond */
static struct way *ways;          /* messages in flight between nodes, sorted by arrival time */
static struct run *runs;
uint64_t market_now_ms, market_some_take_ms, market_late_ms;
bool market_speak;

static bool suits(void *host, uint64_t worker, struct span query)
{
    (void)host;
    if (query.data[0] == '=')
        return query.data[1] == worker;
    return span_equal(span_of_text(workers[worker].kind), query);
}

void market_open(size_t count)
{
    memset(workers, 0, sizeof workers);
    memset(jobs, 0, sizeof jobs);
    job_count = 0;
    has_any_client_moved = false;
    node_count = count;
    market_now_ms = 1000;
    market_some_take_ms = market_late_ms = 0;
    market_speak = false;
    ways = NULL;
    runs = NULL;
    for (size_t i = 0; i < count; i++)
        nodes[i].jobs =
            jobs_new(&(struct jobs_config){.tag = i + 1, .seed = i, .suits = suits}, market_now_ms);
}

void market_close(void)
{
    for (size_t i = 0; i < node_count; i++)
        jobs_free(nodes[i].jobs);
    while (ways != NULL) {
        struct way *way = ways;
        ways = way->next;
        letter_release(way->note);
        mem_free(way);
    }
    while (runs != NULL) {
        struct run *run = runs;
        runs = run->next;
        mem_free(run);
    }
}

struct jobs *market_node(size_t node)
{
    return nodes[node].jobs;
}

static struct market_job *job_numbered(size_t node, uint64_t number)
{
    for (size_t i = job_count; i-- > 0;)
        if (jobs[i].node == node && jobs[i].number == number)
            return &jobs[i];
    cr_assert_fail("a job that nobody asked for");
    return NULL;
}

/* Lists every suitable worker. The job goes to the first one, which has the highest number. */
static size_t look_for_each(struct span kind, struct job_place places[MARKET_WORKERS])
{
    static uint8_t names[MARKET_WORKERS][2];
    size_t count = 0;

    for (size_t w = MARKET_WORKERS; w-- > 0;)
        if (workers[w].kind != NULL && suits(NULL, w, kind)) {
            names[w][0] = '=';
            names[w][1] = (uint8_t)w;
            places[count++] =
                (struct job_place){.tag = workers[w].node + 1, .query = span_of(names[w], 2)};
        }
    return count;
}

/* Lists every node that has a suitable worker. */
static size_t look_for_nodes(struct span kind, struct job_place places[MARKET_NODES])
{
    size_t count = 0;

    for (size_t i = 0; i < node_count; i++)
        for (size_t w = 0; w < MARKET_WORKERS; w++)
            if (nodes[i].jobs != NULL && workers[w].kind != NULL && workers[w].node == i &&
                suits(NULL, w, kind)) {
                places[count++].tag = i + 1;
                break;
            }
    return count;
}

static void look(size_t node, const struct job_action *act)
{
    struct job_place places[MARKET_WORKERS] = {0};
    size_t count = job_numbered(node, act->job)->is_loyal
                       ? look_for_each(letter_text(act->text), places)
                       : look_for_nodes(letter_text(act->text), places);

    jobs_found(nodes[node].jobs, market_now_ms, act->job, places, count, false);
}

static void send_note(size_t node, const struct job_action *act)
{
    struct way *way = mem_alloc(sizeof *way), **at = &ways;
    uint64_t at_ms = market_now_ms + MARKET_WAY_MS + (node == 1 ? market_late_ms : 0);

    while (*at != NULL && (*at)->at_ms <= at_ms)
        at = &(*at)->next;
    *way = (struct way){*at, at_ms, node, (size_t)act->node - 1, letter_retain(act->text)};
    *at = way;
}

/* Starts the worker's next job if it has a free slot. Jobs start in the order they arrived. */
static void begin_next(size_t number)
{
    struct market_worker *worker = &workers[number];
    struct run *next = NULL;

    for (struct run *run = runs; run != NULL && worker->busy < worker->slots; run = run->next)
        if (run->worker == number && !run->is_begun)
            next = run; /* the list is newest first, so the last match is the oldest */
    if (next == NULL)
        return;
    next->is_begun = true;
    if (worker->job_ms != UINT64_MAX)
        next->at_ms =
            market_now_ms + worker->job_ms + (next->job % 200 == 0 ? market_some_take_ms : 0);
    jobs[next->job].starts++;
    jobs[next->job].begun_ms = market_now_ms;
    worker->busy++;
}

/* Gives a job to a worker. The job's text is its index in `jobs`. */
static void start(const struct job_action *act)
{
    struct run *run = mem_alloc(sizeof *run);

    *run = (struct run){.next = runs, .at_ms = UINT64_MAX, .run = act->run, .worker = act->worker};
    cr_assert_eq(letter_text(act->text).len, sizeof run->job);
    memcpy(&run->job, letter_text(act->text).data, sizeof run->job);
    runs = run;
    begin_next(act->worker);
}

static void give_back(size_t node, const struct job_action *act)
{
    for (struct run **at = &runs; *at != NULL; at = &(*at)->next) {
        struct run *run = *at;
        if (run->worker != act->worker || run->run != act->run || run->is_begun)
            continue;
        *at = run->next;
        mem_free(run);
        jobs_returned(nodes[node].jobs, market_now_ms, act->worker, act->run);
        return;
    }
}

/* Saves the new ticket for a worker's job, which lets another node continue the job. Without a
 * ticket, nobody can continue it, so the worker drops it. */
static void let_go(const struct job_action *act)
{
    for (struct run **at = &runs; *at != NULL; at = &(*at)->next) {
        struct run *run = *at;
        if (run->worker != act->worker || run->run != act->run)
            continue;
        run->ticket = act->ticket;
        if (act->ticket.secret == 0) {
            workers[act->worker].busy -= run->is_begun;
            *at = run->next;
            mem_free(run);
        }
        return;
    }
    cr_assert_fail("a run that the worker does not have");
}

static void note_read(const struct job_action *act)
{
    for (struct run *run = runs; run != NULL; run = run->next)
        if (run->worker == act->worker && run->run == act->run)
            run->unread -= act->bytes;
}

static void end(size_t node, const struct job_action *act)
{
    struct market_job *job = job_numbered(node, act->job);

    job->ends++;
    job->end = act->end;
    job->ended_ms = market_now_ms;
}

static void hear_part(size_t node, const struct job_action *act)
{
    struct market_job *job = job_numbered(node, act->job);
    struct span text = letter_text(act->text);
    size_t number;

    jobs_read(nodes[node].jobs, market_now_ms, act->job, act->bytes);
    if (text.len != sizeof number) {
        job->parts++;
        return;
    }
    memcpy(&number, text.data, sizeof number);
    cr_assert(act->is_progress || number == job->heard, "part %zu came after %zu", number,
              job->heard);
    job->heard += !act->is_progress;
}

static void leave(size_t node, const struct job_action *act)
{
    struct market_job *job = job_numbered(node, act->job);

    cr_assert(job->is_moving && !job->has_left);
    job->has_left = true;
    job->number = 0;
    job->ask.ticket = act->ticket;
}

static void drain(size_t node)
{
    struct job_action act;

    while (nodes[node].jobs != NULL && jobs_next(nodes[node].jobs, market_now_ms, &act)) {
        if (act.kind == JOB_LOOK)
            look(node, &act);
        else if (act.kind == JOB_TELL)
            send_note(node, &act);
        else if (act.kind == JOB_START)
            start(&act);
        else if (act.kind == JOB_RETURN)
            give_back(node, &act);
        else if (act.kind == JOB_READ)
            note_read(&act);
        else if (act.kind == JOB_MOVED)
            let_go(&act);
        else if (act.kind == JOB_PART)
            hear_part(node, &act);
        else if (act.kind == JOB_LEFT)
            leave(node, &act);
        else if (act.kind == JOB_END)
            end(node, &act);
        letter_release(act.text);
    }
}

static void arrive(void)
{
    while (ways != NULL && ways->at_ms <= market_now_ms) {
        struct way *way = ways;
        ways = way->next;
        if (nodes[way->to].jobs != NULL && nodes[way->from].jobs != NULL) {
            jobs_receive(nodes[way->to].jobs, market_now_ms, way->from + 1, letter_text(way->note));
            drain(way->to);
        }
        letter_release(way->note);
        mem_free(way);
    }
}

static bool is_let_go(size_t worker)
{
    for (const struct run *run = runs; run != NULL; run = run->next)
        if (run->worker == worker && run->ticket.secret == 0)
            return false;
    return true;
}

static void arrive_with_jobs(size_t number)
{
    struct market_worker *worker = &workers[number];
    const uint8_t query[] = {'=', (uint8_t)number};

    jobs_worker_gone(nodes[worker->node].jobs, market_now_ms, number);
    drain(worker->node);
    worker->node = worker->next;
    worker->is_moving = false;
    jobs_worker(nodes[worker->node].jobs, market_now_ms, number, worker->slots);
    for (struct run *run = runs; run != NULL; run = run->next) {
        if (run->worker != number)
            continue;
        run->run = jobs_worker_brings(nodes[worker->node].jobs, market_now_ms, number, &run->ticket,
                                      span_of(query, sizeof query));
        cr_assert_neq(run->run, 0U);
        run->ticket = (struct job_ticket){0};
    }
    drain(worker->node);
}

static void speak(void)
{
    for (struct run *run = runs; run != NULL; run = run->next) {
        const struct market_worker *worker = &workers[run->worker];
        if (!market_speak || !run->is_begun || worker->is_moving || market_now_ms % 3 != 0 ||
            run->unread + PART_BYTES > JOB_UNREAD_MAX_BYTES)
            continue;
        const struct span text = span_of(&run->said, sizeof run->said);
        cr_assert(jobs_answer(nodes[worker->node].jobs, market_now_ms, run->worker, run->run,
                              PART_PROGRESS, text, 0));
        cr_assert(jobs_answer(nodes[worker->node].jobs, market_now_ms, run->worker, run->run,
                              PART_MORE, text, PART_BYTES));
        run->said++;
        run->unread += PART_BYTES;
        drain(worker->node);
    }
}

static void finish(void)
{
    for (struct run **at = &runs; *at != NULL;) {
        struct run *run = *at;
        if (run->at_ms > market_now_ms || workers[run->worker].is_moving) {
            at = &run->next;
            continue;
        }
        struct market_worker *worker = &workers[run->worker];
        *at = run->next;
        worker->busy--;
        jobs_answer(nodes[worker->node].jobs, market_now_ms, run->worker, run->run,
                    worker->last == PART_MORE ? PART_LAST : worker->last, span_of_text("done"), 4);
        drain(worker->node);
        begin_next(run->worker);
        mem_free(run);
        at = &runs;
    }
}

/* Sends the job again to the client's new node. If a worker has already started it, its ticket lets
 * the new node continue it. */
static void client_arrive(struct market_job *job)
{
    size_t index = (size_t)(job - jobs);
    struct job_ask ask = job->ask;

    ask.text = letter_of_text(span_of(&index, sizeof index));
    ask.expires_ms += market_now_ms;
    job->is_moving = job->has_left = false;
    job->node = job->next;
    job->number = jobs_ask(nodes[job->node].jobs, market_now_ms, &ask);
    letter_release(ask.text);
    drain(job->node);
}

static void move_clients(void)
{
    for (size_t i = 0; has_any_client_moved && i < job_count; i++) {
        struct market_job *job = &jobs[i];
        if (!job->is_moving || job->ends > 0 || job->was_forgotten)
            continue;
        if (job->has_left && market_now_ms >= job->arrives_ms) {
            client_arrive(job);
        } else if (!job->has_left && market_now_ms % 10 == 0) {
            cr_assert_lt(market_now_ms, job->moves_ms + LEAVING_MAX_MS, "job %zu cannot leave", i);
            jobs_let_client_go(nodes[job->node].jobs, market_now_ms, job->number, 7 + i);
            drain(job->node);
        }
    }
}

void market_run(uint64_t ms)
{
    for (uint64_t until = market_now_ms + ms; market_now_ms < until; market_now_ms++) {
        arrive();
        for (size_t i = 0; i < MARKET_WORKERS; i++)
            if (workers[i].is_moving && workers[i].arrives_ms <= market_now_ms && is_let_go(i))
                arrive_with_jobs(i);
        move_clients();
        speak();
        finish();
        for (size_t i = 0; i < node_count; i++)
            if (nodes[i].jobs != NULL && jobs_deadline_ms(nodes[i].jobs) <= market_now_ms) {
                jobs_tick(nodes[i].jobs, market_now_ms);
                drain(i);
            }
    }
}

void market_hire(size_t worker, size_t node, const char *kind, unsigned slots, uint64_t job_ms)
{
    workers[worker] =
        (struct market_worker){.kind = kind, .node = node, .job_ms = job_ms, .slots = slots};
    jobs_worker(nodes[node].jobs, market_now_ms, worker, slots);
    drain(node);
}

/* Like the web client, gives back the jobs that the worker has not begun. */
static void give_back_all(size_t worker)
{
    struct run *next;

    for (struct run *run = runs; run != NULL; run = next) {
        next = run->next;
        if (run->worker == worker && !run->is_begun)
            give_back(workers[worker].node,
                      &(struct job_action){.worker = worker, .run = run->run});
    }
}

void market_move(size_t worker, size_t node, uint64_t ms)
{
    struct jobs *from = nodes[workers[worker].node].jobs;

    if (workers[worker].is_moving)
        return;
    workers[worker].is_moving = true;
    workers[worker].next = node;
    workers[worker].arrives_ms = market_now_ms + ms;
    jobs_worker(from, market_now_ms, worker, 0);
    give_back_all(worker);
    jobs_worker_move(from, market_now_ms, worker, 1 + market_now_ms);
    drain(workers[worker].node);
}

void market_let_fail(size_t worker, enum job_part last)
{
    workers[worker].last = last;
}

bool market_is_busy(size_t worker)
{
    return workers[worker].busy > 0;
}

static void forget_runs(size_t worker)
{
    for (struct run **at = &runs; *at != NULL;) {
        struct run *run = *at;
        if (run->worker != worker) {
            at = &run->next;
            continue;
        }
        *at = run->next;
        mem_free(run);
    }
    workers[worker].kind = NULL;
    workers[worker].busy = 0;
    workers[worker].is_moving = false;
}

void market_fire(size_t worker)
{
    forget_runs(worker);
    jobs_worker_gone(nodes[workers[worker].node].jobs, market_now_ms, worker);
    drain(workers[worker].node);
}

uint64_t market_client = 1;

static struct market_job *ask(size_t node, struct job_ask ask, uint64_t patience_ms, bool is_loyal)
{
    size_t index = job_count++;
    struct market_job *job = &jobs[index];

    cr_assert(index < MARKET_JOBS);
    *job = (struct market_job){
        .node = node, .asked_ms = market_now_ms, .repeats = ask.repeats, .is_loyal = is_loyal};
    ask.client = market_client;
    ask.expires_ms = patience_ms;
    job->ask = ask;
    ask.text = letter_of_text(span_of(&index, sizeof index));
    ask.expires_ms = market_now_ms + patience_ms;
    job->number = jobs_ask(nodes[node].jobs, market_now_ms, &ask);
    letter_release(ask.text);
    drain(node);
    return job;
}

struct market_job *market_ask(size_t node, const char *kind, uint64_t patience_ms, bool waits,
                              bool repeats)
{
    return ask(node,
               (struct job_ask){.query = span_of_text(kind), .waits = waits, .repeats = repeats},
               patience_ms, false);
}

struct market_job *market_ask_open(size_t node, const char *kind, uint64_t patience_ms,
                                   bool repeats)
{
    return ask(node,
               (struct job_ask){.query = span_of_text(kind), .is_open = true, .repeats = repeats},
               patience_ms, false);
}

struct market_job *market_ask_highest(size_t node, const char *kind, uint64_t patience_ms)
{
    return ask(node, (struct job_ask){.query = span_of_text(kind)}, patience_ms, true);
}

struct market_job *market_continue(size_t node, struct job_ticket ticket)
{
    return ask(node,
               (struct job_ask){.query = span_of_text("x"), .is_open = true, .ticket = ticket},
               1000, false);
}

void market_forget(struct market_job *job)
{
    job->was_forgotten = true;
    jobs_forget(nodes[job->node].jobs, market_now_ms, job->number);
    drain(job->node);
}

void market_expire_all(size_t node)
{
    jobs_expire_all(nodes[node].jobs, market_now_ms);
    drain(node);
}

void market_move_client(struct market_job *job, size_t node, uint64_t ms)
{
    job->is_moving = has_any_client_moved = true;
    job->next = node;
    job->moves_ms = market_now_ms;
    job->arrives_ms = market_now_ms + ms;
}

void market_kill_node(size_t node)
{
    for (size_t i = 0; i < MARKET_WORKERS; i++)
        if (workers[i].kind != NULL && workers[i].node == node)
            forget_runs(i);
    jobs_free(nodes[node].jobs);
    nodes[node].jobs = NULL;
    for (size_t i = 0; i < node_count; i++)
        if (nodes[i].jobs != NULL) {
            jobs_node_gone(nodes[i].jobs, market_now_ms, node + 1);
            drain(i);
        }
}
