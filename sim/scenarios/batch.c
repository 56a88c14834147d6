// SPDX-License-Identifier: Apache-2.0
/* batch.c - starts the worlds of a batch, waits for them, and records which of them crashed */
#include "sim/scenarios/batch.h"

#include "sim/base/pool.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { LOOK_EVERY_MS = 1000 };

static size_t shared_bytes(const struct batch *batch)
{
    return batch->outcome_count * (sizeof(struct outcome) + batch->values * sizeof(double));
}

void batch_begin(struct batch *batch)
{
    batch->outcome_count = batch->reuses_outcomes ? pool_workers(batch->pool) : batch->count;
    batch->outcomes = pool_shared(shared_bytes(batch));
    double *value = (double *)(void *)(batch->outcomes + batch->outcome_count);
    for (size_t i = 0; i < batch->outcome_count; i++)
        batch->outcomes[i].value = value + i * batch->values;
    progress_begin(&batch->progress, batch->name);
    batch->progress.estimate_s = batch->estimate_s;
}

void batch_free(struct batch *batch)
{
    pool_shared_free(batch->outcomes, shared_bytes(batch));
}

static void batch_live(void *context, size_t index)
{
    const struct batch *batch = context;
    struct outcome *outcome = &batch->outcomes[index];

    batch->live(batch->context, outcome->world, outcome);
    outcome->is_done = true;
}

static bool start_next(struct batch *batch)
{
    size_t index = batch->reuses_outcomes ? 0 : batch->started;

    while (batch->outcomes[index].is_running)
        index++;
    double *value = batch->outcomes[index].value;
    memset(value, 0, batch->values * sizeof(*value));
    batch->outcomes[index] =
        (struct outcome){.value = value, .world = batch->started++, .is_running = true};
    return pool_start(batch->pool, index, batch_live, batch);
}

static const struct outcome *take_end(struct batch *batch, const struct pool_end *end)
{
    struct outcome *outcome = &batch->outcomes[end->index];

    outcome->is_running = false;
    outcome->signal = end->signal;
    outcome->is_done &= end->signal == 0 && end->status == 0;
    if (end->status != 0 && outcome->text[0] == '\0')
        snprintf(outcome->text, sizeof(outcome->text), "the process exited with status %d",
                 end->status);
    batch->ended++;
    batch->ended_s += (double)outcome->now_us / 1e6;
    return outcome;
}

static void show(struct batch *batch)
{
    double virtual_s = batch->ended_s, worlds = (double)batch->ended;

    for (size_t i = 0; i < batch->outcome_count; i++)
        if (batch->outcomes[i].is_running) {
            double now_s = (double)batch->outcomes[i].now_us / 1e6;
            double part = batch->expected_s > 0 ? now_s / batch->expected_s : 0;

            virtual_s += now_s;
            worlds += part < 0.99 ? part : 0.99;
        }
    progress_show(&batch->progress, batch->ended, batch->count, virtual_s,
                  batch->total_s > 0 ? virtual_s / batch->total_s : worlds / (double)batch->count);
}

const struct outcome *batch_next(struct batch *batch)
{
    enum pool_event event = POOL_TIME;
    struct pool_end end;

    while (event == POOL_TIME && batch->ended < batch->count) {
        while (batch->started < batch->count && pool_has_room(batch->pool))
            if (!start_next(batch)) {
                progress_clear(&batch->progress);
                fprintf(stderr, "aurora-sim: cannot start a process: %s\n", strerror(errno));
                return NULL;
            }
        show(batch);
        event = pool_wait(batch->pool, LOOK_EVERY_MS, &end);
    }
    if (event == POOL_ENDED)
        return take_end(batch, &end);
    progress_clear(&batch->progress);
    return NULL;
}

bool batch_run(struct batch *batch)
{
    batch_begin(batch);
    while (batch_next(batch) != NULL)
        ;
    return batch->ended == batch->count;
}
