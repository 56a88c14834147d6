// SPDX-License-Identifier: Apache-2.0
/* static_services.h - keeps the services in the node's configuration registered as peers
 *
 * The registry is compared with the configuration again and again, so nothing has to be remembered
 * across restarts. If several nodes declare a service with the same id, one holds it, and another
 * takes over when that node is gone. The checks themselves are run by checks.c. */
#pragma once

#include "node/registry/peers/service.h"

struct api;
struct ssl_ctx_st;

struct static_services {
    struct api *api; /* NULL before static_services_set */
    struct static_service *all;
    size_t count;
    struct resolver *resolver;     /* NULL if there are no services */
    struct ssl_ctx_st *system_tls; /* shared, because loading the system's authorities is slow */
    struct loop_timer timer;
    bool has_leftovers; /* services that are no longer declared wait for the first sync */
};

/* Replaces the services. */
void static_services_set(struct static_services *, struct api *, struct loop *,
                         const struct service_list *);
void static_services_free(struct static_services *);
void static_services_on_update(struct static_services *, const struct record *);
/* Returns true if the node that has declared this static service would take it back or remove it
 * on its return. Releases before 1.5 do neither. */
bool static_service_may_move(const struct record *);
/* Returns the TLS settings for a service's HTTPS check, or NULL if it has none. */
struct ssl_ctx_st *static_services_tls(const struct static_services *, struct span peer_id);
