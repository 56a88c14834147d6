// SPDX-License-Identifier: Apache-2.0
/* log_heard.h - captures log lines for tests */
#pragma once

#include "node/system/log.h"

/* Starts capturing log lines at this level and in this format. */
void log_listen(enum log_level, enum log_format);
/* Returns all lines logged since the last call. The text is valid until the next call. */
char *log_heard(void);
