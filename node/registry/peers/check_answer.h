// SPDX-License-Identifier: Apache-2.0
/* check_answer.h - incremental parser for the HTTP status in the response to a health check
 *
 * Any number of interim responses (status 100 to 199) may precede the final one (RFC 9110, section
 * 15.2). Lines may end in a bare LF, and any HTTP/1.x version is accepted (RFC 9112, section 2). */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Parser state. Initialise it with zeros. */
struct check_answer {
    char line[sizeof "HTTP/1.1 200 "]; /* first bytes of the current line */
    size_t line_len;                   /* bytes of the current line received so far */
    bool is_interim;                   /* the current line belongs to an interim response */
    unsigned result;
};

/* Parses the next bytes. Returns the final status, SEEN_STRANGE (health.h) if the response is not
 * HTTP, or SEEN_SILENT if more bytes are needed. Ignores everything after the status. */
unsigned check_answer_read(struct check_answer *, const char *bytes, size_t len);
