// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers of the catalogue's routes */
#pragma once

struct api;
struct api_call;

void api_ard_catalogue(struct api *, const struct api_call *);
void api_ard_search(struct api *, const struct api_call *);
void api_v1_card(struct api *, const struct api_call *);
