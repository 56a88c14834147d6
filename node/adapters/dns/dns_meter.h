// SPDX-License-Identifier: Apache-2.0
/* dns_meter.h - limits how many bytes per second each client gets over UDP
 *
 * A client that needs more is told to use TCP instead. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/base/addr.h"
#include "node/adapters/dns/limits.h"
#include "node/system/meter.h"

/* Returns true if this address has had less than `limit_bytes` in the current second, and its /24
 * network (/48 for IPv6) less than DNS_NETWORK_SHARE times that. net_client_of defines a client. */
bool dns_meter_has_room(struct meter *, const struct addr *, uint32_t limit_bytes, uint64_t now_ms);
/* Counts the bytes of an answer towards the limits. */
void dns_meter_add(struct meter *, const struct addr *, size_t bytes, uint64_t now_ms);
