// SPDX-License-Identifier: Apache-2.0
/* json_body.h - accepts a request body as JSON, or converts any other text to a JSON string
 *
 * This way, `curl -d hello` works without quotes. With the Content-Type text/plain, the body always
 * becomes a string, even if it looks like a number. */
#pragma once

#include "base/buffer.h"
#include "node/registry/api/api_answer.h"

/* Sets *data to the body as JSON. It points to the request's own body or to `room`, which the
 * caller must free. Answers with 400 and returns false if the body is neither JSON nor UTF-8. */
bool api_json_body(struct api *, const struct api_call *, struct buffer *room, struct span *data);
/* Does the work of api_json_body for a large body on another thread. */
extern const struct http_body_reader json_body_reader;
