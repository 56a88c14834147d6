// SPDX-License-Identifier: Apache-2.0
/* overload.h - decides which requests an overloaded node still serves */
#pragma once

#include <stdbool.h>

struct api;
struct http_exchange;

enum overload_work {
    WORK_RENEWAL, /* a heartbeat for a lease that this node holds */
    WORK_OTHER
};

/* Returns true if the node may do this work for the request. Otherwise answers with 503. */
bool overload_admit(struct api *, struct http_exchange *, enum overload_work);
