// SPDX-License-Identifier: Apache-2.0
/* traefik.h - writes the configuration for Traefik's HTTP provider, as one kind of search
 *
 *     {"http":{"services":{"web":{"loadBalancer":{"servers":[{"url":"http://192.0.2.7:80"}]}}},
 *              "routers":{"web":{"rule":"Host(`web.example.com`)","service":"web"}}}}
 *
 * Traefik supports only one such provider, and rejects a whole service for one invalid URL, or the
 * whole response for one repeated key. */
#pragma once

#include "base/json_writer.h"
#include "node/cluster/view/choice.h"

struct api;
struct http_exchange;
struct listing;

/* A position in the response, to which the writer can return. */
struct traefik_mark {
    struct json_writer json;
    size_t len;
};

struct traefik_list {
    /* The services, each followed by a comma. This is a copy because the view's table of archetypes
     * may be reordered between two steps. */
    struct buffer names;
    /* For each host name, the entry of `names` that gets its router; indexed by host_hash. */
    struct table hosts;
    size_t at; /* offset in `names` of the current service */
    bool is_in_service, is_in_routers;
    bool has_peer;           /* the current service has a peer, even if only in maintenance */
    enum choice_grade grade; /* of the servers that the current service has so far */
    struct traefik_mark document, service, servers;
};

/* Returns true if api->query can be answered. Otherwise responds with an error. */
bool traefik_check_query(struct api *, struct http_exchange *);
void traefik_begin(struct api *, struct listing *);
/* Continues the response. Returns false if the step's time runs out before it is complete. */
bool traefik_advance(struct api *, struct listing *);
