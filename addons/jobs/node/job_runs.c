// SPDX-License-Identifier: Apache-2.0
/* job_runs.c - remembers the latest jobs of this node's workers, for GET /v1/usage */
#include "addons/jobs/node/job_runs.h"

#include <assert.h>
#include <string.h>

#include "node/system/time_text.h"

static const char running[] = "running";

void job_runs_begin(struct job_runs *runs, uint64_t worker, uint64_t run, struct span peer_id,
                    uint64_t wall_ms)
{
    struct job_run *place = &runs->all[runs->count++ % JOB_RUNS_KEPT];

    assert(peer_id.len <= sizeof place->peer_id);
    *place = (struct job_run){.worker = worker,
                              .run = run,
                              .began_ms = wall_ms,
                              .state = running,
                              .peer_id_len = peer_id.len};
    memcpy(place->peer_id, peer_id.data, peer_id.len);
}

void job_runs_end(struct job_runs *runs, uint64_t run, const char *state)
{
    for (uint64_t i = 1; i <= JOB_RUNS_KEPT && i <= runs->count; i++) {
        struct job_run *one = &runs->all[(runs->count - i) % JOB_RUNS_KEPT];

        if (one->run == run && one->state == running) {
            one->state = state;
            return;
        }
    }
}

void job_runs_lose(struct job_runs *runs, uint64_t worker)
{
    for (size_t i = 0; i < JOB_RUNS_KEPT; i++)
        if (runs->all[i].worker == worker && runs->all[i].state == running)
            runs->all[i].state = "lost";
}

void job_runs_put(const struct job_runs *runs, struct json_writer *json)
{
    char time[TIME_TEXT_ISO_BYTES];

    writer_array_open(json);
    for (uint64_t i = 1; i <= JOB_RUNS_KEPT && i <= runs->count; i++) {
        const struct job_run *run = &runs->all[(runs->count - i) % JOB_RUNS_KEPT];

        writer_object_open(json);
        writer_put_string(json, "time", time_text_iso(run->began_ms * 1000, time));
        writer_put_text(json, "peer_id", span_of(run->peer_id, run->peer_id_len));
        writer_put_string(json, "state", run->state);
        writer_object_close(json);
    }
    writer_array_close(json);
}
