// SPDX-License-Identifier: Apache-2.0
/* fuzz_mcp.c - MCP messages from agents: whatever they send, the answer must be JSON-RPC or an
 * error in JSON
 *
 * The first byte selects the agent's name and the headers; the rest is the body. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "addons/mcp/node/mcp.h"
#include "base/json_scan.h"
#include "tests/fuzz/fuzz.h"
#include "tests/node/http_stage.h"

static const char *const headers[] = {
    "",
    "Accept: text/event-stream\r\n",
    "MCP-Protocol-Version: 2026-07-28\r\nMcp-Method: tools/call\r\nMcp-Name: ask\r\n",
    "MCP-Protocol-Version: 2026-07-28\r\nMcp-Name: =?base64?YXNr?=\r\n",
};

static void turn(struct http_stage *stage)
{
    for (int i = 0; i < 3; i++) {
        stage_obey(stage);
        (void)work_turn(&stage->api);
        messages_turn(&stage->api);
        mcp_turn(&stage->api);
    }
}

static void check(char *answer)
{
    const char *body = strstr(answer, "\r\n\r\n");

    if (answer[0] != '\0') {
        require(strncmp(answer, "HTTP/1.1 ", 9) == 0 && body != NULL);
        require(strstr(answer, "text/event-stream") != NULL || body[4] == '\0' ||
                json_scan_is_valid(span_of_text(body + 4), NULL));
    }
    free(answer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct http_stage *stage;
    char head[400];

    if (stage == NULL)
        stage = stage_new();
    if (size == 0)
        return 0;
    struct http_conn *conn = stage_connect(stage);
    int len = snprintf(head, sizeof head,
                       "POST /mcp%s HTTP/1.1\r\nHost: n1\r\n%sContent-Length: %zu\r\n\r\n",
                       data[0] & 4 ? "/kai" : "", headers[data[0] & 3], size - 1);
    http_conn_feed(conn, head, (size_t)len);
    http_conn_feed(conn, data + 1, size - 1);
    turn(stage);
    check(stage_hear(conn));
    stage_disconnect(conn);
    turn(stage);
    return 0;
}
