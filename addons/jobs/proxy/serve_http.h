// SPDX-License-Identifier: Apache-2.0
/* serve_http.h - aurora serve --http URL: a peer that forwards requests to an HTTP server */
#pragma once

#include "addons/jobs/proxy/http_target.h"

enum exit_status serve_http(const struct request *);
/* Returns the name of a given option that only makes sense with --http, or NULL. */
const char *serve_http_option(const struct request *);
