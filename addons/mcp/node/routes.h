// SPDX-License-Identifier: Apache-2.0
/* routes.h - handlers of the MCP routes */
#pragma once

struct api;
struct api_call;

void api_mcp(struct api *, const struct api_call *);
