// SPDX-License-Identifier: Apache-2.0
/* leftovers.h - kills what remains of a stopped command's process group when its time is up
 *
 * The group's ID can be reused once its leader has been reaped, so SIGKILL is sent through
 * group_tie, which refers to the group itself. */
#pragma once

#include <sys/types.h>

/* Takes ownership of `tie`, which group_tie has made for SIGKILL. Returns at once. */
void leftovers_kill_at(pid_t group, const int tie[2], long kill_ms);
/* Waits until all groups are empty or killed. Exiting any earlier would kill them at once. */
void leftovers_finish(void);
