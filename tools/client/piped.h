// SPDX-License-Identifier: Apache-2.0
/* piped.h - finds out whether standard input was meant for this command
 *
 * In `git diff | aurora ask review 'Review this:'`, it is. But in `while read host; do aurora ask
 * check "$host"; done < hosts`, the input belongs to the loop. And commands started by cron, ssh or
 * other programs often have an open input to which nobody ever writes. */
#pragma once

#include <stdbool.h>

/* Returns true if this command should read standard input to its end. Checks which other processes
 * have it open. If that is inconclusive, waits up to half a second for data. */
bool piped_is_given(void);
/* Call this before exiting. Prints a warning if input arrived after piped_is_given returned
 * false. */
void piped_say_late(void);
