// SPDX-License-Identifier: Apache-2.0
/* upstream_text.h - converts a job to the HTTP request that it describes, and a response's headers
 * to those of the job's answer */
#pragma once

#include "node/jobs/job_content.h"

/* Writes the request for a job, without its body. `host` is the server's name and port. Returns
 * false if only the worker can handle this job. */
bool upstream_request_write(struct buffer *out, const struct job_content *job, struct span host);

/* Converts the server's headers, which are lines such as "name:value\n". Sets the answer's
 * Content-Type, and writes all other headers to `out`. If the server redirects the client to
 * itself, rewrites the URL to go through this node. */
void upstream_headers_write(struct buffer *out, struct job_content *answer, struct span headers,
                            const struct job_content *job, struct span host);
