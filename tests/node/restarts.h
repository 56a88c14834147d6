// SPDX-License-Identifier: Apache-2.0
/* restarts.h - test fixture: a stage (asking.h) that has a data directory, and can be restarted
 *
 * Use it as TestSuite(name, .init = restarts_begin, .fini = restarts_end). */
#pragma once

#include "tests/node/asking.h"

void restarts_begin(void);
void restarts_end(void);

/* Stops the node, and starts it again after `down_ms`, as HTTP thread number `thread`. It has then
 * completed its first sync, and knows no other member. */
void restarts_cleanly(uint64_t down_ms, size_t thread);
/* Waits until the file in the data directory contains the words. Then restarts the node at once, as
 * if it had crashed: everything that it writes to the file later is lost. */
void restarts_after_crash(const char *file, const char *words);
/* Lets time pass, with a status event every second. */
void restarts_run(unsigned seconds);
