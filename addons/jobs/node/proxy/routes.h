// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers for /at and /to */
#pragma once

struct api;
struct api_call;

void api_at(struct api *, const struct api_call *);
void api_to(struct api *, const struct api_call *);
