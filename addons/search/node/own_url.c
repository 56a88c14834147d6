// SPDX-License-Identifier: Apache-2.0
/* own_url.c - determines the URL that a client uses to reach this node */
#include "addons/search/node/own_url.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static const char *own_prefix(const struct api_options *options, struct span path)
{
    for (size_t i = 0; i < options->prefix_count; i++) {
        size_t len = strlen(options->prefixes[i]);

        if (path.len > len && memcmp(path.data, options->prefixes[i], len) == 0 &&
            path.data[len] == '/')
            return options->prefixes[i];
    }
    return "";
}

void own_url_write(char out[OWN_URL_BYTES], const struct api *api,
                   const struct http_request *request)
{
    const char *configured = api->options.http_url;
    struct span host = request->headers[HEADER_HOST];
    const char *prefix = own_prefix(&api->options, request->path);
    const char *scheme = strncmp(configured, "https:", 6) == 0 ? "https" : "http";
    int len = snprintf(out, OWN_URL_BYTES, "%s://%.*s%s", scheme, (int)host.len,
                       (const char *)host.data, prefix);

    if (host.len == 0 || len >= OWN_URL_BYTES)
        snprintf(out, OWN_URL_BYTES, "%s", configured);
}

struct span own_url_host(const char *own_url)
{
    const char *begin = strstr(own_url, "://"), *end;

    begin = begin != NULL ? begin + 3 : own_url;
    for (end = begin; isalnum((unsigned char)*end) || *end == '-' || *end == '.'; end++)
        ;
    if (end == begin || strchr(":/", *end) == NULL)
        return span_of_text("localhost");
    return span_of(begin, (size_t)(end - begin));
}
