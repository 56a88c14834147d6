// SPDX-License-Identifier: Apache-2.0
/* dns_meter.h - limits how many bytes per second each client gets over UDP
 *
 * A client that needs more is told to use TCP instead. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gossip/base/addr.h"
#include "node/adapters/dns/limits.h"
#include "node/system/meter.h"

enum dns_share {
    DNS_WHOLE = 0, /* send the full answer */
    DNS_CUT,       /* send a short answer that only asks the client to use TCP */
    DNS_SILENCE,
};

/* Returns what may be sent to this address now. There is one limit per client, as defined by
 * net_client_of, and a higher one for each /24 network (/48 for IPv6). Loopback is unlimited,
 * because its addresses cannot be forged from outside. */
enum dns_share dns_meter_ask(struct meter *, const struct addr *, uint64_t now_ms);
/* Counts the bytes of an answer towards the limits. */
void dns_meter_add(struct meter *, const struct addr *, size_t bytes, uint64_t now_ms);
