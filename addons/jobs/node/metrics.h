// SPDX-License-Identifier: Apache-2.0
/* metrics.h - positions of the metrics of jobs (struct addon_metric) */
#pragma once

/* X(end, outcome): the ways a job can end (enum job_end), each with a counter. A job is counted on
 * the node that received it from its requester. */
#define JOB_ENDS_COUNTED(X)   \
    X(JOB_ANSWERED, answered) \
    X(JOB_REFUSED, refused)   \
    X(JOB_FAILED, failed)     \
    X(JOB_NOBODY, nobody)     \
    X(JOB_BUSY, busy)         \
    X(JOB_LOST, lost)

#define JOB_END_POSITION(end, outcome) METRIC_##end,
enum {
    METRIC_JOBS_OPEN = 2,
    METRIC_JOBS_WAITING,
    METRIC_JOBS_RUNNING,
    JOB_ENDS_COUNTED(JOB_END_POSITION)
};
