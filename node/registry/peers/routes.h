// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers of the routes that register, read, renew and deregister a peer; their paths
 * are in node/daemon/app/routes.h */
#pragma once

struct api;
struct api_call;

void api_legacy_register(struct api *, const struct api_call *);
void api_legacy_heartbeat(struct api *, const struct api_call *);

void api_v1_register(struct api *, const struct api_call *);
void api_v1_peer(struct api *, const struct api_call *);
void api_v1_delete(struct api *, const struct api_call *);
void api_v1_report_health(struct api *, const struct api_call *);
void api_v1_heartbeat(struct api *, const struct api_call *);

void api_v1_report_loss(struct api *, const struct api_call *);
void api_v1_clear_losses(struct api *, const struct api_call *);
