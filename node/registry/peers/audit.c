// SPDX-License-Identifier: Apache-2.0
/* audit.c - logs who changes a peer's maintenance or weight, or clears a service's losses */
#include "node/registry/peers/audit.h"

#include <stdio.h>

#include "node/system/log.h"

static char *text_of(struct span text, char *out, size_t size)
{
    snprintf(out, size, "%.*s", (int)text.len, text.len > 0 ? (const char *)text.data : "");
    return out;
}

void audit_change(const struct caller *caller, struct span peer_id,
                  const struct health_change *change)
{
    char peer[PEER_ID_MAX_BYTES + 1], reason[HEALTH_REASON_MAX_BYTES + 1], by[CLAIMS_WHO_SIZE];
    char weight[sizeof "default"] = "default";

    if (change->maintenance == MAINTENANCE_UNCHANGED && change->weight == 0)
        return;
    (void)text_of(peer_id, peer, sizeof peer);
    (void)text_of(change->reason, reason, sizeof reason);
    (void)caller_who(caller, by);
    if (change->maintenance != MAINTENANCE_UNCHANGED)
        log_say(LOG_LEVEL_INFO, "peer.maintenance",
                "a client has requested a change of a peer's maintenance", log_text("peer", peer),
                log_text("state", change->maintenance == MAINTENANCE_ON ? "on" : "off"),
                log_text("reason", reason), log_text("by", by));
    if (change->weight != WEIGHT_REGISTERED)
        snprintf(weight, sizeof weight, "%u", (unsigned)change->weight);
    if (change->weight != 0)
        log_say(LOG_LEVEL_INFO, "peer.weight", "a client has requested a change of a peer's weight",
                log_text("peer", peer), log_text("weight", weight), log_text("reason", reason),
                log_text("by", by));
}

void audit_cleared(const struct caller *caller, struct span service, size_t count)
{
    char name[PEER_ARCHETYPE_MAX_BYTES + 1], by[CLAIMS_WHO_SIZE];

    log_say(LOG_LEVEL_INFO, "service.cleared", "a client has cleared a service's lost peers",
            log_text("service", text_of(service, name, sizeof name)), log_number("peers", count),
            log_text("by", caller_who(caller, by)));
}
