// SPDX-License-Identifier: Apache-2.0
/* acts.c - queue of actions for the host (the program that uses this module) */
#include "addons/jobs/scheduler/acts.h"

#include "addons/jobs/scheduler/core.h"
#include "addons/jobs/scheduler/note.h"
#include "base/mem.h"

static void acts_grow(struct acts *acts)
{
    size_t capacity = acts->capacity == 0 ? 16 : 2 * acts->capacity;
    struct job_action *ring = mem_alloc(capacity * sizeof *ring);

    for (size_t i = 0; i < acts->count; i++)
        ring[i] = acts->ring[(acts->first + i) & (acts->capacity - 1)];
    mem_free(acts->ring);
    acts->ring = ring;
    acts->first = 0;
    acts->capacity = capacity;
}

static size_t text_bytes(const struct job_action *act)
{
    return act->text == NULL ? 0 : act->text->text_len;
}

void acts_push(struct acts *acts, struct job_action act)
{
    acts->bytes += text_bytes(&act);
    if (acts->count == acts->capacity)
        acts_grow(acts);
    acts->ring[(acts->first + acts->count++) & (acts->capacity - 1)] = act;
}

bool acts_pop(struct acts *acts, struct job_action *act)
{
    if (acts->count == 0)
        return false;
    *act = acts->ring[acts->first];
    acts->first = (acts->first + 1) & (acts->capacity - 1);
    acts->count--;
    acts->bytes -= text_bytes(act);
    return true;
}

void acts_free(struct acts *acts)
{
    struct job_action act;

    while (acts_pop(acts, &act))
        letter_release(act.text);
    mem_free(acts->ring);
    *acts = (struct acts){0};
}

/* Queues a message to a node. If the receiver is this node, jobs_next handles the message instead
 * of returning it. */
void jobs_tell(struct jobs *jobs, uint64_t node, const struct note *note)
{
    acts_push(&jobs->acts,
              (struct job_action){
                  .kind = JOB_TELL, .node = node, .job = note->job, .text = note_write(note)});
}
