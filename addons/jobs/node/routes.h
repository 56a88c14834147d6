// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers of the job routes */
#pragma once

struct api;
struct api_call;

void api_v1_ask(struct api *, const struct api_call *);
void api_v1_ask_peer(struct api *, const struct api_call *);
void api_v1_jobs(struct api *, const struct api_call *);
