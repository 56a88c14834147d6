// SPDX-License-Identifier: Apache-2.0
/* check_answer.c - incremental parser for the HTTP status in the response to a health check */
#include "node/registry/peers/check_answer.h"

#include <string.h>

#include "node/cluster/view/health.h"

#define VERSION_BYTES 9  /* length of "HTTP/1.1 " */
#define STATUS_BYTES  12 /* length of "HTTP/1.1 200" */

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

static unsigned status_in_line(const struct check_answer *answer)
{
    const char *line = answer->line;
    unsigned status = 0;

    if (answer->line_len < STATUS_BYTES || memcmp(line, "HTTP/1.", 7) != 0 || !is_digit(line[7]) ||
        line[8] != ' ')
        return SEEN_STRANGE;
    for (size_t i = VERSION_BYTES; i < STATUS_BYTES; i++) {
        if (!is_digit(line[i]))
            return SEEN_STRANGE;
        status = 10 * status + (unsigned)(line[i] - '0');
    }
    bool is_longer = answer->line_len > STATUS_BYTES && is_digit(line[STATUS_BYTES]);
    return is_longer || status < 100 ? (unsigned)SEEN_STRANGE : status;
}

/* Returns true for an interim status, after which another one follows. 101 (Switching Protocols) is
 * final here, because the health check does not ask to switch protocols. */
static bool is_interim(unsigned status)
{
    return status >= 100 && status < 200 && status != 101;
}

static void answer_line_end(struct check_answer *answer)
{
    bool is_empty = answer->line_len == 0 || (answer->line_len == 1 && answer->line[0] == '\r');
    unsigned status = is_empty || answer->is_interim ? 0 : status_in_line(answer);

    answer->line_len = 0;
    if (is_empty)
        answer->is_interim = false;
    else if (is_interim(status))
        answer->is_interim = true;
    else if (!answer->is_interim)
        answer->result = status;
}

/* Returns the status received so far. Accepts a status line without a line break, because some
 * servers close the connection right after the status. */
static unsigned result_so_far(const struct check_answer *answer)
{
    unsigned status = answer->result;

    if (status == 0 && !answer->is_interim && answer->line_len >= STATUS_BYTES)
        status = status_in_line(answer);
    return status == 0 || is_interim(status) ? (unsigned)SEEN_SILENT : status;
}

unsigned check_answer_read(struct check_answer *answer, const char *bytes, size_t len)
{
    for (size_t i = 0; i < len && answer->result == 0; i++) {
        if (bytes[i] == '\n') {
            answer_line_end(answer);
            continue;
        }
        if (answer->line_len < sizeof answer->line)
            answer->line[answer->line_len] = bytes[i];
        answer->line_len++;
    }
    return result_so_far(answer);
}
