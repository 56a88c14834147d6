// SPDX-License-Identifier: Apache-2.0
/* asked_moves.c - what the client's node does when a worker or client moves to another node */
#include "addons/jobs/scheduler/core.h"
#include "addons/jobs/scheduler/job.h"
#include "addons/jobs/scheduler/limits.h"
#include "addons/jobs/scheduler/note.h"
#include "base/mem.h"

/* --- The worker goes to another node (moves.c) --- */

void job_worker_leaves(struct jobs *jobs, struct job *job, struct place *place, uint64_t secret)
{
    place->state = PLACE_EMPTY;
    job->granted_to = job->held_at = 0;
    job->secret = secret;
    job_timer_set(jobs, &job->step, JOB_TIMER_STEP, jobs->now_ms + JOB_MOVE_MS);
    job_tell(jobs, job, place->tag, (struct note){.kind = NOTE_MOVED});
}

void job_report_read(struct jobs *jobs, struct job *job)
{
    if (job->read < JOB_UNREAD_MAX_BYTES / 4 || job->granted_to == 0)
        return;
    job_tell(jobs, job, job->granted_to,
             (struct note){.kind = NOTE_READ, .number = (uint32_t)job->read});
    job->read = 0;
}

static void job_grant_to(struct job *job, uint64_t node)
{
    struct place *place = place_find(job, node);

    if (place == NULL) {
        if (job->place_count == JOB_PLACES_MAX)
            letter_release(job->places[--job->place_count].query);
        job->places = mem_resize(job->places, (job->place_count + 1) * sizeof *job->places);
        job_add_place(job, &(struct job_place){.tag = node});
        place = &job->places[job->place_count - 1];
    }
    place->state = PLACE_ASKED;
    job->is_granted = true;
    job->granted_to = node;
}

void job_worker_arrives(struct jobs *jobs, struct job *job, uint64_t node)
{
    job_grant_to(job, node);
    job->secret = 0;
    timer_cancel(&jobs->timers, &job->step);
    job_report_read(jobs, job);
}

/* --- The client goes to another node --- */

static void job_leave(struct jobs *jobs, struct job *job, const struct job_ticket *ticket)
{
    acts_push(&jobs->acts,
              (struct job_action){.kind = JOB_LEFT, .job = job->number, .ticket = *ticket});
    job_free(jobs, job);
}

/* Lets the client continue its job on another node. If no worker has started the job, the client
 * just submits it again there. Otherwise, the worker's node must first agree to hold back the
 * answer until the client has arrived. That is impossible while the worker itself is moving. */
void asked_let_go(struct jobs *jobs, uint64_t number, uint64_t secret)
{
    struct job *job = job_find(&jobs->asked, number);
    uint8_t room[NOTE_TICKET_BYTES];

    if (job == NULL)
        return;
    if (!job->is_granted && job->tries == 0) {
        job_withdraw(jobs, job, 0, false);
        job_leave(jobs, job, &(struct job_ticket){0});
        return;
    }
    if (!job->is_granted || job->granted_to == 0 || job->granted_to == job->held_at)
        return;
    job->held_at = job->granted_to;
    job->hold_secret = secret;
    job_tell(jobs, job, job->held_at,
             (struct note){.kind = NOTE_HOLD, .text = note_secret_text(secret, room)});
}

void job_client_leaves(struct jobs *jobs, struct job *job)
{
    job_leave(jobs, job,
              &(struct job_ticket){.owner = jobs->config.tag,
                                   .job = job->number + job->tries,
                                   .secret = job->hold_secret,
                                   .at = job->held_at});
}

/* Takes over a job that the client started on another node. Starts it again only if its worker has
 * given it back, because the client may already have received a part of the answer. */
void job_client_arrives(struct jobs *jobs, struct job *job, const struct job_ticket *ticket)
{
    uint8_t room[NOTE_TICKET_BYTES];

    job->has_spoken = true;
    job->is_moving = true; /* if no worker is free, search for a while before giving up */
    job_grant_to(job, ticket->at);
    job_tell(jobs, job, ticket->at,
             (struct note){.kind = NOTE_OWNS, .text = note_ticket_text(ticket, room)});
}
