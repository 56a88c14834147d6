// SPDX-License-Identifier: Apache-2.0
/* problem_cause.h - finds the instance that explains a service's problem, and when that began */
#pragma once

#include "node/registry/api/api.h"

/* Whatever is unknown is "" or 0. */
struct problem_cause {
    char machine[NODE_NAME_MAX_BYTES + 1];
    char text[PEER_ID_MAX_BYTES + sizeof ": " + HEALTH_TEXT_BYTES];
    uint64_t first_failure_wall_ms; /* of the instances that are still failing or lost */
    uint64_t last_change_wall_ms;   /* when the service last had an instance taken away */
    bool is_loopback;               /* the instance works, but only at a loopback address */
    bool is_stopped_in_maintenance; /* it has no instance, and its last one left in maintenance */
    uint64_t maintenance_node;      /* the tag of the node, if that was a machine's maintenance */
};

/* `declared_wall_ms` is when an administrator set the expected number, or 0. Returns the cost of
 * the search, in visits of peers. */
size_t problem_cause_find(const struct api *, const struct service_row *, uint64_t declared_wall_ms,
                          struct problem_cause *out);
/* Describes a peer that has just been removed, or has become unhealthy. */
void problem_cause_of_event(const struct view *, const struct gossip_event *, const struct record *,
                            struct problem_cause *out);
