// SPDX-License-Identifier: Apache-2.0
/* job_content.h - the content of a job or an answer: a small header, and a body of bytes
 *
 * The client and the worker may each use plain HTTP or GET /v1/connect. The body always arrives
 * unchanged. Between nodes, the content is encoded as follows:
 *
 *     format (1 byte) | fields of the header | 0 (1 byte) | body
 *
 * Each field consists of its id (1 byte), its length (2 bytes) and its value. Numbers are big
 * endian. Readers skip fields that they do not know. They also accept a JSON object
 * (job_json.h), which they recognise by its "{". */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "addons/jobs/http/http_header.h"
#include "base/buffer.h"
#include "base/span.h"

/* Format of a body that has no Content-Type. */
enum job_body {
    BODY_ANY = 0, /* unknown */
    BODY_JSON,
    BODY_TEXT,
    BODY_BYTES,
    BODY_KINDS
};

struct job_content {
    struct span from;     /* peer_id of the sender, or empty if it is not a peer */
    struct span type;     /* Content-Type as it was sent, or empty */
    unsigned status;      /* HTTP status chosen by the worker, or 0 */
    struct span progress; /* progress report, sent instead of a body; otherwise data is NULL */
    struct span error;    /* error message; data is NULL if there was no error */
    const char *outcome;  /* reason to report to the client if there is no answer, otherwise NULL */
    struct span headers;  /* header lines, to be read with job_header_next */
    /* Method and path if the job is an HTTP request, such as "GET" and "/v1/models?all=1".
     * Otherwise empty. */
    struct span method, path;
    struct span model; /* the model that such a request is meant for, or empty */
    enum job_body kind;
    struct span body;
    /* A large job is sent in pieces. If `body` is only the first piece, `length` is the size of the
     * whole job. To request the next piece, the worker sends its offset in `wants`. With an
     * error, `wants` means that another worker may take the job. */
    uint32_t length, wants;
    bool is_from_stranger; /* see caller.is_stranger */

    /* The body as members of a JSON object, if job_writing.c has already encoded it for
     * job_json_put. Otherwise, data is NULL. */
    struct span written;

    uint8_t *room; /* owned buffer for decoded fields, or NULL */
};

void job_content_free(struct job_content *);

void job_content_write(struct buffer *out, const struct job_content *);
/* Decodes a job or an answer from the binary format above. The spans point into `bytes`. Returns
 * false if `bytes` is malformed or contains JSON. */
bool job_content_read(struct span bytes, struct job_content *);

/* Removes the next header from `headers`, which is a list of lines such as "name:value\n". Skips
 * headers that HTTP does not allow. Returns false at the end of the list. */
static inline bool job_header_next(struct span *headers, struct span *name, struct span *value)
{
    return header_next(headers, name, value);
}

/* Returns true if the Content-Type is `type`, ignoring parameters such as the charset. If `type`
 * ends with a slash, as in "text/", any subtype matches. */
bool job_content_is(const struct job_content *, const char *type);
/* Returns true for all JSON types, such as "application/problem+json". */
bool job_content_is_json(const struct job_content *);
