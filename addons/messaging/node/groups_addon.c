// SPDX-License-Identifier: Apache-2.0
/* groups_addon.c - the routes and hooks of groups */
#include "addons/messaging/node/addons.h"
#include "addons/messaging/node/groups/group_subscription.h"
#include "addons/messaging/node/groups/local_groups.h"
#include "addons/messaging/node/groups/routes.h"
#include "addons/messaging/node/large_letters.h"

static const struct route routes[] = {
    ROUTE(CAN_GET | ON_FIRST | NEEDS_READ, "/v1/groups/{name}", api_v1_listen,
          .listed_before = "/v1/members"),
    ROUTE(CAN_POST | TAKES_MESSAGES | WANTS_JSON | NEEDS_SEND, "/v1/groups/{name}", api_v1_publish),
    {0},
};

static void groups_addon_init(struct api *api)
{
    groups_init(api);
    large_letters_init(api);
}

static void groups_addon_free(struct api *api)
{
    large_letters_free(api);
    groups_clear(api);
}

static void groups_addon_after_event(struct api *api, const struct gossip_event *event)
{
    if (event->kind == GOSSIP_EVENT_PUBLISHED)
        groups_on_published(api, event);
}

static uint64_t groups_addon_turn(struct api *api)
{
    uint64_t wait_ms = groups_turn(api);

    return group_subscriptions_join(api) || wait_ms < GROUPS_REPORT_MS ? wait_ms : GROUPS_REPORT_MS;
}

const struct addon groups_addon = {
    .name = "messages",
    .routes = routes,
    .connect = &connect_groups_hooks,
    .event_delay = &large_letters_delay,
    .init = groups_addon_init,
    .free = groups_addon_free,
    .after_event = groups_addon_after_event,
    .turn = groups_addon_turn,
    .on_time = group_subscriptions_on_time,
};
