// SPDX-License-Identifier: Apache-2.0
/* http_target.h - the server that `aurora serve --http` forwards to: its address and credentials */
#pragma once

#include <curl/curl.h>
#include <stdbool.h>

#include "tools/client/command.h"

#define HTTP_TARGET_OPTIONS "server-key-file server-header-file server-ca-file "

struct http_target {
    char *url;  /* for messages: has no password, and no trailing slash */
    char *host; /* for the Host header: the name, and the port if one was given */
    char *path; /* what precedes the path of each request, such as "/wiki", or "" */
    bool is_https;
    /* Headers for every request, as lines such as "name:value\n". They contain secrets. */
    char *headers;
    struct curl_slist *curl_headers; /* the same, for libcurl */
    const char *ca_file;             /* NULL for the system's certificate authorities */
    long connect_ms;
};

/* Parses --http and HTTP_TARGET_OPTIONS. If one is invalid, prints an error and returns false. */
bool http_target_read(struct http_target *, const struct request *);
void http_target_free(struct http_target *);
/* Returns a libcurl handle for a GET of `path`, such as "/v1/models", with the server's credentials
 * and certificate authority. The target must outlive it. */
CURL *http_target_handle(const struct http_target *, const char *path);
