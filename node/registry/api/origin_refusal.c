// SPDX-License-Identifier: Apache-2.0
/* origin_refusal.c - tells a refused web page, and the log, which setting would admit it */
#include "node/registry/api/origin_refusal.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "node/system/log.h"

#define NAME_BYTES    128
#define REFUSAL_BYTES 512

/* Copies an origin or a host, or else `other`. Somebody may paste it into a configuration file, so
 * it must be nothing but one name. */
static const char *name_copy(struct span name, const char *other, char out[NAME_BYTES])
{
    if (name.len == 0 || name.len >= NAME_BYTES)
        return other;
    for (size_t i = 0; i < name.len; i++)
        if (!isalnum(name.data[i]) && (name.data[i] == 0 || !strchr("-._:/[]", name.data[i])))
            return other;
    snprintf(out, NAME_BYTES, "%.*s", (int)name.len, (const char *)name.data);
    return out;
}

static void explain_host(const struct api *api, const struct http_request *request,
                         char out[REFUSAL_BYTES])
{
    char name[NAME_BYTES];
    /* Behind a proxy, only this header shows HTTPS. */
    bool is_secure = strncmp(api->options.names.own_url, "https:", 6) == 0 ||
                     request->headers[HEADER_FETCH_SITE].len > 0;

    snprintf(out, REFUSAL_BYTES,
             "Host: unknown host name; if it belongs to this node, set `http-url = %s://%s` "
             "(--http-url)",
             is_secure ? "https" : "http", name_copy(request->headers[HEADER_HOST], "HOST", name));
}

static bool has_list(const struct api *api)
{
    return strstr(api->options.cors_origin, "://") != NULL;
}

static void explain_page(const struct api *api, const struct http_request *request,
                         char out[REFUSAL_BYTES])
{
    char name[NAME_BYTES];
    const char *origin = name_copy(request->headers[HEADER_ORIGIN], "ORIGIN", name);

    if (request->headers[HEADER_ORIGIN].len == 0)
        snprintf(out, REFUSAL_BYTES,
                 "Origin: missing in a request that another site has caused; enter the URL in the "
                 "address bar, or use fetch() from an origin in --cors-origin");
    else if (strcmp(origin, "null") == 0)
        snprintf(out, REFUSAL_BYTES,
                 "Origin: this node does not answer local files or sandboxed frames; serve the "
                 "page from localhost, or set `cors-origin = null` (--cors-origin), which any "
                 "site can then use");
    else if (!has_list(api))
        snprintf(out, REFUSAL_BYTES,
                 "Origin: this node does not answer pages of other sites; if the page is yours, "
                 "set `cors-origin = %s` (--cors-origin). That excludes all unlisted pages, even "
                 "those from localhost or with a token",
                 origin);
    else
        snprintf(out, REFUSAL_BYTES,
                 "Origin: not in this node's list; if the page is yours, append `,%s` to "
                 "--cors-origin",
                 origin);
}

/* A page that a list excludes may not read the error. The browser's console then shows the value of
 * Access-Control-Allow-Origin, so that is a hint. With a space or comma, it would be a list. */
static void refuse_unlisted(struct api *api, struct http_exchange *exchange, const char *text)
{
    struct json_writer json;

    api_json_begin(api, &json);
    writer_put_string(&json, "error", text);
    api_json_end(&json);
    struct shared_text *body = api_scratch_body(api, exchange);
    if (body == NULL)
        return;
    http_answer_begin(exchange, 403);
    http_answer_body(exchange, "application/json", body);
    HTTP_PUT_LINE(exchange, "Access-Control-Allow-Origin: not-listed;see--cors-origin");
    HTTP_PUT_LINE(exchange, "Cache-Control: no-store\r\nVary: Origin");
    http_answer_end(exchange);
}

void origin_refuse(struct api *api, const struct http_request *request,
                   struct http_exchange *exchange, enum origin_verdict verdict)
{
    static struct log_limit limits[2];
    bool is_host = verdict == ORIGIN_UNKNOWN_HOST;
    char text[REFUSAL_BYTES];
    uint64_t repeated;

    (is_host ? explain_host : explain_page)(api, request, text);
    /* Browsers hide the response to a WebSocket's handshake. This is no warning, because any site
     * could then put its own name into `aurora status`. */
    if (log_limit_pass(&limits[is_host], api->http.now_ms, &repeated))
        log_say(LOG_LEVEL_INFO, "http.page_refused", "a web page's request was refused",
                log_text("reason", text), log_number("repeated", repeated));
    if (has_list(api))
        refuse_unlisted(api, exchange, text);
    else
        api_error(api, exchange, 403, text);
}
