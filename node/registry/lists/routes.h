// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers of the routes that list peers or report changes to them; their paths are in
 * node/daemon/app/routes.h */
#pragma once

struct api;
struct api_call;

void api_legacy_health(struct api *, const struct api_call *);
void api_legacy_discover(struct api *, const struct api_call *);
void api_v1_peers(struct api *, const struct api_call *);
void api_v1_archetypes(struct api *, const struct api_call *);
void api_v1_services(struct api *, const struct api_call *);
void api_v1_service(struct api *, const struct api_call *);
void api_targets(struct api *, const struct api_call *);
void api_traefik(struct api *, const struct api_call *);

void api_v1_watch(struct api *, const struct api_call *);

void api_v1_ice(struct api *, const struct api_call *);
