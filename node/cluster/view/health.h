// SPDX-License-Identifier: Apache-2.0
/* health.h - describes a peer's health in words */
#pragma once

#include "gossip/gossip.h"

#define HEALTH_TEXT_BYTES 320
/* The result of a relay's check without a TURN response. It is an error status, so that no node
 * gives a second opinion: one of release 1.11.0 would only connect, and find the relay healthy. */
#define RELAY_NO_RESPONSE 503
/* Writes what is checked, such as "http://192.0.2.7:8080/health". Returns `out`. */
char *health_check_text(const struct health *, char out[HEALTH_TEXT_BYTES]);
/* Writes why the peer has its health, such as "in maintenance: new disk". Returns `out`. */
char *health_reason_text(const struct health *, char out[HEALTH_TEXT_BYTES]);
/* Writes a description such as "is unhealthy: its check of http://192.0.2.7:8080/health returned
 * 503". Returns `out`. */
char *health_text(const struct health *, char out[HEALTH_TEXT_BYTES]);
char *health_weight_text(const struct record *, char out[HEALTH_TEXT_BYTES]);

/* Returns the health that GET /v1/peers shows. An orphan may have died with its host since it was
 * last found healthy. */
static inline enum health_state health_in_inventory(enum health_state last, bool is_orphaned)
{
    return is_orphaned && last == HEALTH_HEALTHY ? HEALTH_UNKNOWN : last;
}
