// SPDX-License-Identifier: Apache-2.0
/* dependency.h - finds the middlewares that a container uses, but does not define
 *
 * Traefik skips a router whose middleware is missing, and the container's next router then gets its
 * requests: a login for /admin would vanish with the container that defines it. So the tags of a
 * container with several routers repeat these definitions. */
#pragma once

#include "addons/consul/node/claim.h"
#include "addons/consul/node/reference.h"

struct dependency {
    struct reference reference;
    bool is_http;
    const struct container *owner; /* NULL if no container with routes defines it */
};

/* Returns the number of dependencies, including those of chains. Free *out with mem_free. */
size_t dependency_collect(const struct routing *, const struct labels *, struct dependency **out);
/* The same for one of the labels, but including the middlewares that they define themselves. */
size_t dependency_collect_label(const struct routing *, const struct labels *, const struct label *,
                                struct dependency **out);
