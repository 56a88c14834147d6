// SPDX-License-Identifier: Apache-2.0
/* mcp_addon.c - the routes and hooks of the MCP server */
#include "addons/mcp/node/mcp.h"
#include "addons/mcp/node/peer_status.h"
#include "addons/mcp/node/routes.h"

extern const struct addon jobs_addon, messages_addon;

static const struct http_body_reader *mcp_addon_body_reader(const struct api *api,
                                                            const struct http_request *request,
                                                            struct span id)
{
    (void)api, (void)request, (void)id;
    return &rpc_body_reader;
}

static const struct route routes[] = {
    ROUTE(CAN_POST | ON_FIRST | TAKES_MESSAGES | WANTS_RPC | NEEDS_READ, "/mcp", api_mcp,
          .listed_before = "/v1/members", .body_reader = mcp_addon_body_reader),
    ROUTE(CAN_POST | ON_FIRST | TAKES_MESSAGES | WANTS_RPC | NEEDS_READ, "/mcp/{name}", api_mcp,
          .body_reader = mcp_addon_body_reader),
    {0},
};

static void mcp_addon_on_control_message(struct api *api, uint64_t node, uint8_t kind,
                                         struct span text)
{
    (void)node;
    if (kind == NOTE_PEER_STATUS)
        peer_status_on_note(api, text);
}

static uint64_t mcp_addon_turn(struct api *api)
{
    mcp_turn(api);
    return UINT64_MAX;
}

const struct addon mcp_addon = {
    .name = "mcp",
    .flag = MCP_FLAG,
    .needs = {&jobs_addon, &messages_addon},
    .routes = routes,
    .init = mcp_init,
    .free = mcp_free,
    .on_control_message = mcp_addon_on_control_message,
    .turn = mcp_addon_turn,
    .on_time = mcp_on_time,
};
