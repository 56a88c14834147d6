// SPDX-License-Identifier: Apache-2.0
/* serve_warning.h - warns if `aurora serve` offers more than its user probably intends */
#pragma once

#include "tools/client/session.h"

/* Warns if strangers can use this worker, or if its command runs as root. Only the first call has
 * an effect. Call this after "ID serves ...", which scripts expect as the first line. */
void serve_warning_print(const struct session *);
