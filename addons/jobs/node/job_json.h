// SPDX-License-Identifier: Apache-2.0
/* job_json.h - converts jobs and answers to and from members of a JSON object
 *
 * Clients of GET /v1/connect read and write this format. A node of 1.11.0 also sends it to a
 * node that is missing from its view:
 *
 *     {"from": peer_id, "data": any JSON, "encoding": "base64", "content_type": ..., "status": ...,
 *      "headers": {...}, "error": "a sentence"}
 *
 * A job that is an HTTP request also has "method" and "path".
 *
 * In `data`, a JSON body is embedded unchanged, text becomes a string, and other bytes are written
 * as base64. */
#pragma once

#include "addons/jobs/node/job_content.h"
#include "base/json_object.h"
#include "base/json_writer.h"

/* Reads a job or an answer from a JSON object. The spans point into the object's text. Call
 * job_content_free afterwards. Returns NULL on success, or an error message for the sender. */
const char *job_json_read(struct job_content *, const struct json_object *);

/* Writes the content as members of an object that the caller has opened. Omits an empty body. */
void job_json_put(struct json_writer *, const struct job_content *);
/* Like job_json_put, but for a job. If it has no body, writes "data": null and "empty": true. */
void job_json_put_job(struct json_writer *, const struct job_content *);

/* Writes only the members that represent the body: "data" and, if necessary, "encoding". Writes
 * nothing if there is no body. */
void job_json_write_body(struct buffer *, const struct job_content *);

/* Reads a job or an answer from another node, which may be in binary format or JSON. Returns false
 * if it is neither. Call job_content_free afterwards. */
bool job_text_read(struct job_content *, struct span text);
