// SPDX-License-Identifier: Apache-2.0
/* replica.h - compares the requests that two containers' routers ask for */
#pragma once

#include "addons/consul/node/labels.h"

struct replica_requests {
    /* Sorted. There is one for each alternative of each rule, on each of its entry points. */
    uint64_t *hashes;
    size_t count, capacity;
    uint64_t default_rule; /* a hash of what Traefik's default rule can read */
    bool uses_default_rule, has_several_ports;
};

/* `labels` must come from labels_read_with_names. Free `hashes` with mem_free. */
struct replica_requests replica_read_requests(const struct labels *);
/* Returns true if `own` has all of `wanted`. */
bool replica_asks_for(const struct replica_requests *own, const struct replica_requests *wanted);
/* Returns true if `own` has each Traefik service of `definition`, with a port label in both or in
 * neither. */
bool replica_has_ports(const struct labels *own, const struct labels *definition);
