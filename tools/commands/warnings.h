// SPDX-License-Identifier: Apache-2.0
/* warnings.h - prints the recent warnings and errors of nodes */
#pragma once

#include <jansson.h>

/* `nodes` is an array of {"status": a response of GET /v1/status}. Prints nothing unless standard
 * output is a terminal, because scripts parse these commands' output. */
void warnings_show(const json_t *nodes);
