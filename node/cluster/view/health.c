// SPDX-License-Identifier: Apache-2.0
/* health.c - describes a peer's health in words */
#include "node/cluster/view/health.h"

#include <stdio.h>

#include "node/system/net.h"

char *health_check_text(const struct health *health, char out[HEALTH_TEXT_BYTES])
{
    const char *scheme = health->uses_tls ? "https" : health->path.len > 0 ? "http" : "tcp";
    char address[NET_TEXT_BYTES];

    snprintf(out, HEALTH_TEXT_BYTES, "%s://%s%.*s", scheme, net_text(&health->at, address),
             (int)health->path.len, health->path.len > 0 ? (const char *)health->path.data : "");
    return out;
}

static void check_result_write(const struct health *health, char out[HEALTH_TEXT_BYTES])
{
    static const char *const texts[] = {
        [SEEN_NOTHING] = "has no result yet",
        [SEEN_OPEN] = "connected",
        [SEEN_CLOSED] = "could not connect",
        [SEEN_SILENT] = "timed out or found no route",
        [SEEN_STRANGE] = "received no valid HTTP response",
        [SEEN_NO_TLS] = "failed during the TLS handshake",
        [SEEN_BAD_CERTIFICATE] = ("could not verify the certificate (expired, wrong host name, or "
                                  "unknown certificate authority)"),
    };
    char check[HEALTH_TEXT_BYTES], status[32];
    const char *text = status;

    snprintf(status, sizeof status, "returned %u", health->sight);
    if (health->sight < sizeof texts / sizeof texts[0] && texts[health->sight] != NULL)
        text = texts[health->sight];
    if (health->sight == RELAY_NO_RESPONSE && health->path.len == 0)
        text = "connected, but one of the relay's URLs did not answer a TURN request";
    snprintf(out, HEALTH_TEXT_BYTES, "its health check of %.190s %s",
             health_check_text(health, check), text);
}

char *health_reason_text(const struct health *health, char out[HEALTH_TEXT_BYTES])
{
    const struct health_report *report = &health->report;
    struct span reason = report->reason.len > 0 ? report->reason : span_of("", 0);
    const char *text = NULL;

    if (report->is_in_maintenance || report->state == HEALTH_UNHEALTHY) {
        snprintf(out, HEALTH_TEXT_BYTES, "%s%s%.*s",
                 report->is_in_maintenance ? "in maintenance" : "reported as unhealthy",
                 reason.len > 0 ? ": " : "", (int)reason.len, (const char *)reason.data);
        return out;
    }
    if (health->sight == SEEN_FAILING)
        text = "it failed several jobs in a row, or did not finish them in time";
    else if (health->sight == SEEN_REPLACED)
        text = "it stopped accepting connections, and another peer has registered at its address";
    else if (health->sight == SEEN_NO_ADDRESS)
        text = "its host name does not resolve";
    else if (health->at.family == ADDR_NONE)
        text = report->state == HEALTH_HEALTHY ? "reported as healthy" : "it has no health check";
    if (text != NULL)
        snprintf(out, HEALTH_TEXT_BYTES, "%s", text);
    else
        check_result_write(health, out);
    return out;
}

char *health_text(const struct health *health, char out[HEALTH_TEXT_BYTES])
{
    char reason[HEALTH_TEXT_BYTES];

    snprintf(out, HEALTH_TEXT_BYTES, "is %s: %.300s", health_name(health_overall(health)),
             health_reason_text(health, reason));
    return out;
}

char *health_weight_text(const struct record *record, char out[HEALTH_TEXT_BYTES])
{
    struct span reason = record->weight_reason;
    unsigned registered = peer_description_weight(&record->peer);

    registered = registered > 0 ? registered : 1;
    if (record->peer.is_weight_set)
        snprintf(out, HEALTH_TEXT_BYTES, "its weight was changed from %u to %u%s%.*s", registered,
                 (unsigned)record->peer.weight, reason.len > 0 ? ": " : "", (int)reason.len,
                 (const char *)reason.data);
    else
        snprintf(out, HEALTH_TEXT_BYTES, "its weight is %u, as registered", registered);
    return out;
}
