// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers of the group routes */
#pragma once

struct api;
struct api_call;

void api_v1_listen(struct api *, const struct api_call *);
void api_v1_publish(struct api *, const struct api_call *);
