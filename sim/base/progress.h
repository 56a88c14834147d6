// SPDX-License-Identifier: Apache-2.0
/* progress.h - a progress line on the terminal during long runs */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct progress {
    const char *name;
    double began_s, shown_s; /* real time when the run began and the line was last updated */
    double estimate_s;       /* real time that the run is expected to take, or 0 */
    bool is_terminal;        /* if false, nothing is shown */
    bool is_shown;
};

void progress_begin(struct progress *, const char *name);
/* Updates the line, at most once a second. The remaining time is estimated from `part`, the
 * completed share of the work (0 to 1). */
void progress_show(struct progress *, size_t done, size_t total, double virtual_s, double part);
/* Removes the line, so that other output can follow. */
void progress_clear(struct progress *);
/* Returns the actual (not simulated) time in seconds, from a monotonic clock. */
double progress_now_s(void);
