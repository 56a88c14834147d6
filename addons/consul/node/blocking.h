// SPDX-License-Identifier: Apache-2.0
/* blocking.h - responds to requests for Consul's lists, at once or when the list has changed */
#pragma once

#include "addons/consul/node/parameters.h"
#include "node/registry/api/addon.h"

ADDON_STATE(blocking);

/* `service` and `status` restrict the list unless they are empty. */
void blocking_request(struct api *, const struct api_call *, enum consul_list, struct span service,
                      struct span status);
/* Responds to a read of a key with 404, after a delay if it is a blocking query. */
void blocking_request_key(struct api *, const struct api_call *);

/* The add-on's hooks. */
void blocking_init(struct api *);
void blocking_free(struct api *);
void blocking_on_event(struct api *, const struct gossip_event *, const struct record *);
uint64_t blocking_turn(struct api *);
void blocking_find_problems(struct api *, struct node_problems *);
void blocking_stop(struct api *);
void blocking_refuse_all(struct api *, unsigned status, const char *text);
