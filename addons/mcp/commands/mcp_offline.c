// SPDX-License-Identifier: Apache-2.0
/* mcp_offline.c - answers the first requests of an MCP client while no node is reachable */
#include "addons/mcp/commands/mcp_offline.h"

#include <string.h>

#include "addons/mcp/commands/mcp_message.h"
#include "addons/mcp/http/mcp_schema.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

static json_t *parsed(const char *text)
{
    return memory_own(json_loads(text, 0, NULL));
}

static json_t *negotiate(const json_t *wanted)
{
    json_auto_t *versions = parsed("[" MCP_LEGACY "]");
    json_t *version;
    size_t i;
    json_array_foreach(versions, i, version) {
        if (json_equal(version, wanted))
            return json_incref(version);
    }
    return json_string(MCP_LEGACY_LATEST);
}

static json_t *introduction(const char *name)
{
    return memory_own(json_pack("{s:o, s:o}", "capabilities", parsed(MCP_CAPABILITIES),
                                "instructions",
                                json_sprintf(MCP_INSTRUCTIONS, (int)strlen(name), name)));
}

json_t *mcp_offline_result(const json_t *request, const char *name)
{
    const char *method = json_text_in(request, "method");
    const json_t *params = json_object_get(request, "params");
    json_t *result;
    if (strcmp(method, "initialize") == 0) {
        result = introduction(name);
        json_object_set_new(result, "protocolVersion",
                            negotiate(json_object_get(params, "protocolVersion")));
        json_object_set_new(result, "serverInfo", parsed(MCP_SERVER_INFO));
    } else if (strcmp(method, "server/discover") == 0) {
        result = introduction(name);
        json_object_set_new(result, "supportedVersions", parsed("[" MCP_MODERN "]"));
    } else if (strcmp(method, "tools/list") == 0) {
        result = parsed("{\"tools\":" MCP_TOOLS "}");
    } else {
        return NULL;
    }
    if (json_text_of(json_object_get(params, "_meta"), MCP_META "protocolVersion") != NULL)
        json_object_update_new(result, parsed("{\"resultType\":\"complete\",\"ttlMs\":0,"
                                              "\"cacheScope\":\"private\",\"_meta\":{\"" MCP_META
                                              "serverInfo\":" MCP_SERVER_INFO "}}"));
    return result;
}
