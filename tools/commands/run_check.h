// SPDX-License-Identifier: Apache-2.0
/* run_check.h - runs the --check-command of `aurora run` at intervals, without blocking */
#pragma once

#include "gossip/wire/reports.h"
#include "tools/client/command.h"
#include "tools/commands/child.h"

struct run_check {
    const char *command; /* NULL if there is none */
    long interval_s, timeout_s, failure_threshold, success_threshold;
    int events;  /* becomes readable when run_check_poll has something to do */
    int timer;   /* expires at due_ms */
    long due_ms; /* the timeout while the command runs, and otherwise its next start */
    struct child child;
    int tie[2]; /* kills the command's process group if this program ends (group_tie) */
    bool is_running, has_timed_out;
    long opposite_count; /* consecutive results that contradict is_healthy */
    bool is_healthy;
    bool wants_removal; /* the last result says that the peer should not be listed */
    char reason[HEALTH_REASON_MAX_BYTES + 1]; /* of the last failure */
};

/* Reads the options. Prints an error and returns false if one is invalid. */
bool run_check_init(struct run_check *, const struct request *);
/* Starts, reads or ends the command. Returns true if is_healthy has changed. While the server
 * `is_starting`, the command runs every second. */
bool run_check_poll(struct run_check *, bool is_starting);
/* Sets `reason` from the output of a command that has failed. */
void run_check_set_reason(struct run_check *, struct span output);
/* Counts a result. Returns true if is_healthy has changed. */
bool run_check_count(struct run_check *, bool has_passed);
