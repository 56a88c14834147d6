// SPDX-License-Identifier: Apache-2.0
/* fuzz_redirect.c - the Location with which a worker redirects its requester
 *
 * The input is a byte of flags, the request's Host, a line feed, and the Location. With a token, an
 * accepted Location must stay below the worker's prefix, if resolved as in RFC 3986, section 5.2.
 */
#include "addons/jobs/node/proxy/url_redirect.h"
#include "node/http/http_query.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

#include <string.h>
#include <strings.h>

#define PREFIX "/to/wiki"

static bool skip(struct span *text, struct span start)
{
    if (text->len < start.len ||
        strncasecmp((const char *)text->data, (const char *)start.data, start.len) != 0)
        return false;
    *text = span_of(text->data + start.len, text->len - start.len);
    return true;
}

static void require_below_prefix(const struct url_scope *scope, struct span location)
{
    struct span url = take_until(&location, '#'), path = take_until(&url, '?');
    long depth = (long)scope->depth - 1; /* of the request's folder, below the prefix */

    if (path.len == 0)
        return;
    if (skip(&path, span_of_text("https://")) || skip(&path, span_of_text("http://")) ||
        skip(&path, span_of_text("//")))
        require(skip(&path, scope->public_host) && path.len > 0 && path.data[0] == '/');
    if (path.data[0] == '/') {
        require(skip(&path, scope->prefix) && (path.len == 0 || path.data[0] == '/'));
        depth = -1; /* the empty segment before the slash makes it 0 */
    } else {
        require(depth >= 0);
    }
    while (path.len > 0) {
        struct span segment = take_until(&path, '/');

        depth +=
            span_equal(segment, span_of_text("..")) ? -1 : !span_equal(segment, span_of_text("."));
        require(depth >= 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    struct span rest = span_of(data + 1, size - 1), line = take_until(&rest, '\n');
    /* The HTTP parser lets no NUL into a header. */
    if (memchr(data + 1, '\0', size - 1) != NULL)
        return 0;
    uint8_t *host = guard_copy(line.data, line.len), *text = guard_copy(rest.data, rest.len);
    struct span location = span_of(text, rest.len);
    struct url_scope scope = {.host = span_of(host, line.len),
                              .public_host = span_of(host, line.len),
                              .prefix = span_of_text(PREFIX),
                              .depth = data[0] & 3,
                              .is_https = (data[0] & 4) != 0};

    bool is_safe = url_redirect_is_safe(&scope, location);
    scope.has_token = true;
    if (url_redirect_is_safe(&scope, location)) {
        require(is_safe);
        require_below_prefix(&scope, location);
    }
    guard_free(text, rest.len);
    guard_free(host, line.len);
    return 0;
}
