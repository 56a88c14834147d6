// SPDX-License-Identifier: Apache-2.0
/* asked.c - jobs from clients that are connected to this node, from submission to end
 *
 * Only one node at a time has the right to start a job. At first, that is the most suitable node,
 * which usually has a free worker, so most jobs start without delay. If all its workers are busy,
 * it gives that right back. Then the job is offered to more and more nodes, and runs on the first
 * one to claim it. */
#include "addons/jobs/scheduler/asked.h"

#include <assert.h>

#include "addons/jobs/scheduler/core.h"
#include "addons/jobs/scheduler/job.h"
#include "addons/jobs/scheduler/limits.h"
#include "addons/jobs/scheduler/note.h"
#include "base/mem.h"

static_assert(JOB_WORKERS_LOST_MAX < TRIES_ROOM, "each has a number of its own");

/* --- Clients --- */

static struct client *client_find(const struct asked *asked, uint64_t id)
{
    struct client *client;

    TABLE_FOREACH(client, &asked->clients, id)
        if (client->id == id)
            break;
    return client;
}

/* Returns a hash that identifies the client in its workers' histories. It is the same on all nodes,
 * and never 0. */
static uint32_t client_asker(const struct client *client)
{
    uint32_t asker = (uint32_t)(client->id ^ client->id >> 32);

    return asker == 0 ? 1 : asker;
}

static bool has_room(const struct asked *asked, const struct job_ask *ask)
{
    const struct client *client = client_find(asked, ask->client);

    if (asked->bytes + ask->text->text_len > JOBS_MAX_BYTES)
        return false;
    return client == NULL || (client->count < JOBS_PER_CLIENT_MAX &&
                              client->bytes + ask->text->text_len <= JOBS_PER_CLIENT_MAX_BYTES);
}

static struct client *client_take(struct asked *asked, const struct job_ask *ask)
{
    struct client *client = client_find(asked, ask->client);

    if (client == NULL) {
        client = mem_alloc(sizeof *client);
        client->id = ask->client;
        table_add(&asked->clients, client->id, client);
    }
    client->count++;
    client->bytes += ask->text->text_len;
    asked->bytes += ask->text->text_len;
    return client;
}

static void client_give(struct asked *asked, struct client *client, size_t bytes)
{
    asked->bytes -= bytes;
    client->bytes -= bytes;
    if (--client->count > 0)
        return;
    table_remove(&asked->clients, client->id, client);
    mem_free(client);
}

/* --- One job --- */

struct job *job_find(const struct asked *asked, uint64_t number)
{
    struct job *job;

    number -= number % TRIES_ROOM;
    TABLE_FOREACH(job, &asked->by_number, number / TRIES_ROOM)
        if (job->number == number)
            break;
    return job;
}

static void job_look(struct jobs *jobs, struct job *job)
{
    acts_push(&jobs->acts, (struct job_action){.kind = JOB_LOOK,
                                               .job = job->number,
                                               .is_again = job->spread > 0,
                                               .text = letter_retain(job->query)});
}

uint64_t asked_enter(struct jobs *jobs, const struct job_ask *ask)
{
    struct asked *asked = &jobs->asked;

    if (!has_room(asked, ask) || ask->query.len > JOB_QUERY_MAX_BYTES + JOB_QUERY_ADDED_MAX_BYTES)
        return 0;
    struct job *job = mem_alloc(sizeof *job);
    *job = (struct job){
        .number = asked->numbers += TRIES_ROOM,
        .client = client_take(asked, ask),
        .query = letter_of_text(ask->query),
        .text = letter_retain(ask->text),
        .asked_ms = jobs->now_ms,
        .expires_ms = ask->expires_ms,
        .patience_ms = ask->expires_ms - jobs->now_ms,
        .is_open = ask->is_open,
        .waits = ask->waits,
        .waits_once_queued = ask->waits_once_queued,
        .repeats = ask->repeats,
        .look_ms = JOB_LOOK_MS,
        .moving_until_ms = jobs->now_ms + JOB_MOVING_MS,
    };
    table_add(&asked->by_number, job->number / TRIES_ROOM, job);
    LIST_INSERT_HEAD(&asked->all, job, beside);
    jobs->count.asked++;
    job_timer_set(jobs, &job->expiry, JOB_TIMER_EXPIRY, ask->expires_ms);
    if (ask->ticket.secret != 0)
        job_client_arrives(jobs, job, &ask->ticket);
    else
        job_look(jobs, job);
    return job->number;
}

static void job_drop_places(struct job *job)
{
    for (size_t i = 0; i < job->place_count; i++)
        letter_release(job->places[i].query);
    job->place_count = 0;
}

void job_free(struct jobs *jobs, struct job *job)
{
    job_drop_places(job);
    client_give(&jobs->asked, job->client, job->text->text_len);
    table_remove(&jobs->asked.by_number, job->number / TRIES_ROOM, job);
    LIST_REMOVE(job, beside);
    timer_cancel(&jobs->timers, &job->step);
    timer_cancel(&jobs->timers, &job->expiry);
    letter_release(job->query);
    letter_release(job->text);
    mem_free(job->places);
    mem_free(job);
}

void job_tell(struct jobs *jobs, const struct job *job, uint64_t node, struct note note)
{
    note.job = job->number + job->tries;
    jobs_tell(jobs, node, &note);
}

void job_withdraw(struct jobs *jobs, struct job *job, uint64_t but, bool is_over)
{
    for (size_t i = 0; i < job->place_count; i++) {
        struct place *place = &job->places[i];
        if (place->state != PLACE_ASKED || place->tag == but)
            continue;
        place->state = PLACE_NEW;
        job_tell(jobs, job, place->tag, (struct note){.kind = NOTE_GONE, .flag = is_over});
    }
}

/* Ends the job and reports the result. If an earlier attempt lost its worker, reports JOB_LOST even
 * if no worker was free this time, because the lost worker may have run the job. */
static void job_end(struct jobs *jobs, struct job *job, enum job_end end)
{
    if (job->tries > 0 && (end == JOB_NOBODY || end == JOB_BUSY))
        end = JOB_LOST;
    acts_push(&jobs->acts, (struct job_action){.kind = JOB_END, .job = job->number, .end = end});
    jobs->count.ended[end]++;
    job_free(jobs, job);
}

/* --- Choosing a node --- */

static bool job_is_offered(const struct job *job)
{
    for (size_t i = 0; i < job->place_count; i++)
        if (job->places[i].state == PLACE_ASKED)
            return true;
    return false;
}

static void job_grant(struct jobs *jobs, struct job *job, const struct place *place,
                      enum note_kind kind, uint32_t claim)
{
    struct note note = {
        .kind = kind, .flag = OFFER_MAY_START, .number = claim, .text = letter_text(job->text)};

    if (kind == NOTE_OFFER) {
        note.query = letter_text(place->query);
        note.number = client_asker(job->client);
        note.flag |= job->place_count == 1 ? OFFER_IS_ONLY : 0;
    }
    job->is_granted = true;
    job->granted_to = place->tag;
    timer_cancel(&jobs->timers, &job->step);
    job_tell(jobs, job, place->tag, note);
}

/* Offers the job to the next nodes in its list: first to a single node, which may start it
 * immediately, and later to several at a time. A job with is_loyal always goes to one node at a
 * time. Returns false once every node has an offer. */
static bool job_spread(struct jobs *jobs, struct job *job)
{
    unsigned asked = 0;

    for (size_t i = 0; i < job->place_count; i++) {
        struct place *place = &job->places[i];
        if (place->state != PLACE_NEW)
            continue;
        if (asked > 0 && asked >= job->spread)
            return true;
        asked++;
        place->state = PLACE_ASKED;
        if (job->spread == 0 || job->is_loyal) {
            job_grant(jobs, job, place, NOTE_OFFER, 0);
            return true;
        }
        job_tell(jobs, job, place->tag,
                 (struct note){.kind = NOTE_OFFER,
                               .number = client_asker(job->client),
                               .query = letter_text(place->query)});
    }
    return false;
}

/* Offers the job to more nodes, or schedules a new search if all have been asked. Call this while
 * no node has the right to start the job. */
static void job_step(struct jobs *jobs, struct job *job)
{
    bool has_more = job_spread(jobs, job);

    if (job->is_granted)
        return;
    job->spread = job->spread == 0 ? JOB_PLACES_FIRST : 2 * job->spread;
    if (has_more) {
        job_timer_set(jobs, &job->step, JOB_TIMER_STEP, jobs->now_ms + JOB_SPREAD_MS);
    } else if (job_is_offered(job) || job->waits ||
               (job->is_moving && jobs->now_ms < job->moving_until_ms)) {
        /* Search again later, because new workers may have appeared by then. */
        job_timer_set(jobs, &job->step, JOB_TIMER_STEP, jobs->now_ms + job->look_ms);
        job->look_ms = job->look_ms < JOB_LOOK_MAX_MS / 2 ? 2 * job->look_ms : JOB_LOOK_MAX_MS;
    } else {
        job_end(jobs, job, job->tries > 0 ? JOB_LOST : JOB_NOBODY);
    }
}

struct place *place_find(const struct job *job, uint64_t tag)
{
    struct place *found = NULL;

    for (size_t i = 0; i < job->place_count; i++)
        if (job->places[i].tag == tag && (found == NULL || job->places[i].state == PLACE_ASKED))
            found = &job->places[i];
    return found;
}

void job_add_place(struct job *job, const struct job_place *found)
{
    if (job->place_count == JOB_PLACES_MAX)
        return;
    job->places[job->place_count++] = (struct place){
        .tag = found->tag,
        .query = found->query.len == 0 ? letter_retain(job->query) : letter_of_text(found->query),
    };
}

/* A job that waits at the node keeps its position in the queue, unless it would miss a worker. */
static void place_renew(struct jobs *jobs, const struct job *job, struct place *place,
                        const struct job_place *found)
{
    if (place->state == PLACE_ASKED) {
        if (!found->has_new_worker || span_equal(found->query, letter_text(place->query)))
            return;
        job_tell(jobs, job, place->tag, (struct note){.kind = NOTE_GONE});
    }
    place->state = PLACE_NEW;
    if (found->query.len == 0)
        return;
    letter_release(place->query);
    place->query = letter_of_text(found->query);
}

void asked_found(struct jobs *jobs, uint64_t number, const struct job_place *places, size_t count,
                 bool is_moving)
{
    struct job *job = job_find(&jobs->asked, number);

    if (job == NULL || job->is_granted)
        return;
    /* Do not reset is_moving: a moving worker may already be registered on its new node, but not be
     * accepting jobs yet. */
    job->is_moving |= is_moving;
    job->is_loyal = count > 0 && places[0].query.len > 0 && !places[0].is_shared;
    if (job->is_loyal)
        job_drop_places(job); /* nodes must be asked in the order of the new list */
    if (count > 0)
        job->places = mem_resize(job->places, (job->place_count + count) * sizeof *job->places);
    for (size_t i = 0; i < count; i++) {
        struct place *place = job->is_loyal ? NULL : place_find(job, places[i].tag);
        if (place == NULL)
            job_add_place(job, &places[i]);
        else
            place_renew(jobs, job, place, &places[i]);
    }
    job_step(jobs, job);
}

static void job_expire(struct jobs *jobs, struct job *job)
{
    enum job_end end = job->is_granted || job->tries > 0 ? JOB_LOST
                       : job_is_offered(job)             ? JOB_BUSY
                                                         : JOB_NOBODY;

    job_withdraw(jobs, job, 0, true);
    job_end(jobs, job, end);
}

/* Handles a reply from a node that cannot start the job now. If the node had the right to start it,
 * takes that right back. `is_empty` means that the node has no suitable worker at all. */
static void hear_refusal(struct jobs *jobs, struct job *job, struct place *place, bool is_empty)
{
    if (is_empty)
        place->state = PLACE_EMPTY;
    else
        job->waits |= job->waits_once_queued;
    if (job->is_granted && job->granted_to != place->tag)
        return;
    bool was_granted = job->is_granted;
    job->is_granted = false;
    job->held_at = 0;
    /* A job with is_open ignores its expiry timer while a node has the right to start it. Now that
     * no node has, check whether the job has expired in the meantime. */
    if (jobs->now_ms >= job->expires_ms) {
        job_expire(jobs, job);
        return;
    }
    if (job->spread == 0)
        job->spread = JOB_PLACES_FIRST;
    if (job->is_loyal && !is_empty)
        return; /* the node will claim the job as soon as a worker is free */
    if (was_granted || !job_is_offered(job))
        job_step(jobs, job);
}

static void hear_claim(struct jobs *jobs, struct job *job, const struct place *place,
                       uint32_t claim)
{
    if (job->is_granted && job->granted_to != place->tag)
        return; /* no reply: another node has the job, and the claimer gets a NOTE_GONE anyway */
    job_withdraw(jobs, job, place->tag, false);
    job_grant(jobs, job, place, NOTE_GRANT, claim);
}

/* --- Progress and end --- */

/* Handles the loss of the job's worker or of the worker's node. Starts the job again if the client
 * allows that and has not received any part of the answer yet. */
static void job_lose(struct jobs *jobs, struct job *job)
{
    if (!job->repeats || job->has_spoken || job->tries + 1 == JOB_WORKERS_LOST_MAX) {
        job_end(jobs, job, JOB_LOST);
        return;
    }
    job->tries++;
    job->is_granted = false;
    job->held_at = 0;
    job->secret = 0;
    if (job->is_open) {
        job->expires_ms = jobs->now_ms + job->patience_ms;
        job_timer_set(jobs, &job->expiry, JOB_TIMER_EXPIRY, job->expires_ms);
    }
    job->spread = 0;
    /* Any of the job's nodes may be dead, so ask none of them until a new search finds it again. */
    for (size_t i = 0; i < job->place_count; i++)
        job->places[i].state = PLACE_EMPTY;
    job_look(jobs, job);
}

static void hear_part(struct jobs *jobs, struct job *job, const struct note *note)
{
    enum job_part part = (enum job_part)note->flag;

    if (part == PART_PROGRESS) {
        acts_push(&jobs->acts, (struct job_action){.kind = JOB_PART,
                                                   .job = job->number,
                                                   .has_more = true,
                                                   .is_progress = true,
                                                   .text = letter_of_text(note->text)});
        return;
    }
    job->has_spoken = true;
    acts_push(&jobs->acts,
              (struct job_action){.kind = JOB_PART,
                                  .job = job->number,
                                  .has_more = part == PART_MORE,
                                  .bytes = note->number > 0 ? note->number : note->text.len,
                                  .text = letter_of_text(note->text)});
    if (part != PART_MORE)
        job_end(jobs, job,
                part == PART_LAST      ? JOB_ANSWERED
                : part == PART_REFUSED ? JOB_REFUSED
                                       : JOB_FAILED);
}

void asked_hear(struct jobs *jobs, uint64_t node, const struct note *note)
{
    struct job *job = job_find(&jobs->asked, note->job);
    struct place *place = job == NULL ? NULL : place_find(job, node);
    uint64_t secret = note_ticket(note).secret;

    if (note->kind == NOTE_HERE && job != NULL && job->secret != 0 && job->secret == secret &&
        job->number + job->tries == note->job) {
        job_worker_arrives(jobs, job, node);
        return;
    }
    if (place == NULL || job->number + job->tries != note->job) {
        if (note->kind != NOTE_WAITS && note->kind != NOTE_NOBODY && note->kind != NOTE_LOST &&
            note->kind != NOTE_HELD)
            jobs_tell(jobs, node, &(struct note){.kind = NOTE_GONE, .job = note->job});
        return;
    }
    bool has_it = job->is_granted && job->granted_to == node;
    job->is_moving |= note->kind == NOTE_NOBODY && note->flag != 0;
    if (note->kind == NOTE_WAITS || note->kind == NOTE_NOBODY)
        hear_refusal(jobs, job, place, note->kind == NOTE_NOBODY);
    else if (note->kind == NOTE_CLAIM)
        hear_claim(jobs, job, place, note->number);
    else if (note->kind == NOTE_PART && has_it)
        hear_part(jobs, job, note);
    else if (note->kind == NOTE_LOST && has_it)
        job_lose(jobs, job);
    else if (note->kind == NOTE_MOVES && has_it && secret != 0)
        job_worker_leaves(jobs, job, place, secret);
    else if (note->kind == NOTE_HELD && has_it && job->held_at == node)
        job_client_leaves(jobs, job);
    else if (note->kind == NOTE_MOVES || note->kind == NOTE_HERE)
        job_tell(jobs, job, node, (struct note){.kind = NOTE_GONE});
}

void asked_node_gone(struct jobs *jobs, uint64_t node)
{
    struct job *next;

    for (struct job *job = LIST_FIRST(&jobs->asked.all); job != NULL; job = next) {
        next = LIST_NEXT(job, beside);
        struct place *place = place_find(job, node);
        if (place == NULL || place->state != PLACE_ASKED)
            continue;
        place->state = PLACE_EMPTY;
        job_tell(jobs, job, node, (struct note){.kind = NOTE_GONE});
        if (job->is_granted && job->granted_to == node)
            job_lose(jobs, job);
        else if (!job->is_granted && !job_is_offered(job))
            job_step(jobs, job);
    }
}

void asked_read(struct jobs *jobs, uint64_t number, size_t bytes)
{
    struct job *job = job_find(&jobs->asked, number);

    if (job == NULL || !job->is_granted)
        return;
    job->read += bytes;
    job_report_read(jobs, job);
}

void asked_send_piece(struct jobs *jobs, uint64_t number, struct span piece)
{
    const struct job *job = job_find(&jobs->asked, number);

    if (job != NULL && job->is_granted)
        job_tell(jobs, job, job->granted_to, (struct note){.kind = NOTE_READ, .text = piece});
}

void asked_forget(struct jobs *jobs, uint64_t number)
{
    struct job *job = job_find(&jobs->asked, number);

    if (job == NULL)
        return;
    job_withdraw(jobs, job, 0, false);
    job_free(jobs, job);
}

void asked_expire_all(struct jobs *jobs)
{
    while (!LIST_EMPTY(&jobs->asked.all))
        job_expire(jobs, LIST_FIRST(&jobs->asked.all));
}

void asked_on_timer(struct jobs *jobs, struct timer *timer)
{
    if (timer->kind == JOB_TIMER_EXPIRY) {
        struct job *late = TIMER_OWNER(timer, struct job, expiry);
        if (!late->is_open || !late->is_granted)
            job_expire(jobs, late);
        return;
    }
    struct job *job = TIMER_OWNER(timer, struct job, step);
    if (job->secret != 0) { /* the moving worker did not reach another node in time */
        job_lose(jobs, job);
        return;
    }
    for (size_t i = 0; i < job->place_count; i++)
        if (job->places[i].state == PLACE_NEW) {
            job_step(jobs, job);
            return;
        }
    job_look(jobs, job);
}

size_t asked_waiting(const struct asked *asked, uint64_t after, struct job_waiting *out, size_t max)
{
    const struct job *job;
    size_t count = 0, newer = 0;

    /* Count the waiting jobs first: the list is sorted newest first and `out` oldest first, so a
     * job's index in `out` depends on the total. */
    LIST_FOREACH(job, &asked->all, beside)
        count += !job->is_granted && job->number > after;
    LIST_FOREACH(job, &asked->all, beside) {
        if (job->is_granted || job->number <= after)
            continue;
        size_t at = count - ++newer;
        if (at < max)
            out[at] = (struct job_waiting){job->number, job->asked_ms, letter_text(job->query),
                                           letter_text(job->text)};
    }
    return count;
}

void asked_free(struct jobs *jobs)
{
    while (!LIST_EMPTY(&jobs->asked.all))
        job_free(jobs, LIST_FIRST(&jobs->asked.all));
    table_free(&jobs->asked.by_number);
    table_free(&jobs->asked.clients);
}
