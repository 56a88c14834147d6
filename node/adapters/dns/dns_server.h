// SPDX-License-Identifier: Apache-2.0
/* dns_server.h - opens the sockets for --dns, and runs the thread that serves them
 *
 * The thread runs at a lower priority, so that a flood of questions does not delay probes or
 * heartbeats. */
#pragma once

#include <stddef.h>

#include "gossip/base/addr.h"
#include "node/adapters/dns/dns_responder.h"

struct dns_server;

/* Opens UDP and TCP sockets on up to DNS_LISTENERS_MAX addresses, and updates these with the ports
 * that are actually bound. An address that the machine lacks is served once it arrives. No
 * questions are answered before dns_server_start. Returns NULL on failure, and sets errno and
 * *failed. */
struct dns_server *dns_server_open(struct addr *, size_t count, struct addr *failed);
/* Starts the thread. Returns false if the system cannot create one. */
bool dns_server_start(struct dns_server *, const struct dns_options *, struct bridge_end *);
/* Call this after the HTTP threads have ended. Until then, the gossip core may still send events,
 * which this thread has to consume. NULL is allowed. */
void dns_server_stop(struct dns_server *);
