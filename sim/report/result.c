// SPDX-License-Identifier: Apache-2.0
/* result.c - combines the outcomes of all worlds in a run */
#include "sim/report/result.h"

#include "sim/world/trace.h"

void result_sum(struct result *result, const struct outcome *outcomes)
{
    result->trace_hash = result->events = 0;
    result->status = EXIT_HELD;
    for (size_t i = 0; i < result->cells; i++) {
        const struct outcome *outcome = &outcomes[i];
        enum exit_status status = outcome_status(outcome);

        /* If only one world ran, report its trace hash unmixed, so that it matches the hash that a
         * replay of this world shows. */
        result->trace_hash = result->cells == 1
                                 ? outcome->trace_hash
                                 : trace_mix(result->trace_hash, outcome->trace_hash);
        result->events += outcome->events;
        result->is_trace_lost |= outcome->is_trace_lost;
        for (enum invariant k = I_NONE; k < INVARIANTS; k++) {
            result->broken[k] += outcome->broken[k];
            result->asked[k] += outcome->asked[k];
        }
        if (outcome_worse(result->status, status) != result->status) {
            result->status = status;
            result->worst = outcome;
            result->worst_cell = result->first_cell + i;
        }
    }
}
