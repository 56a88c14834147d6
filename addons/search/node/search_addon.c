// SPDX-License-Identifier: Apache-2.0
/* search_addon.c - the routes and hooks of the search for peers */
#include "addons/search/node/catalogue.h"
#include "addons/search/node/routes.h"

static const struct route routes[] = {
    ROUTE(CAN_GET | NEEDS_READ, "/v1/peers/{id}/card", api_v1_card, .listed_before = "/v1/members"),
    ROUTE(CAN_GET | ON_FIRST | NEEDS_READ, "/.well-known/ard.json", api_ard_catalogue),
    ROUTE(CAN_GET | ON_FIRST | NEEDS_READ, "/.well-known/ai-catalog.json", api_ard_catalogue),
    ROUTE(CAN_POST | ON_FIRST | NEEDS_READ, "/search", api_ard_search),
    {0},
};

static void search_addon_on_event(struct api *api, const struct gossip_event *event,
                                  const struct record *record)
{
    if (record != NULL)
        catalogue_on_update(api, event);
}

const struct addon search_addon = {
    .name = "search",
    .flag = 8,
    .routes = routes,
    .init = catalogue_init,
    .free = catalogue_free,
    .on_event = search_addon_on_event,
    .refuse_all = catalogue_refuse_all,
};
