// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers of the message routes */
#pragma once

struct api;
struct api_call;

void api_v1_write_message(struct api *, const struct api_call *);
void api_v1_read_messages(struct api *, const struct api_call *);
void api_v1_acknowledge(struct api *, const struct api_call *);
void api_v1_reject(struct api *, const struct api_call *);
void api_v1_message(struct api *, const struct api_call *);
void api_v1_delete_message(struct api *, const struct api_call *);
void api_v1_delete_messages(struct api *, const struct api_call *);
