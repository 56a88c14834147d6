// SPDX-License-Identifier: Apache-2.0
/* host.h - does for a core what the daemon does in a real node: sends its packets, delivers
 * incoming ones, and wakes it when a timer is due */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "sim/world/world.h"

/* Takes all packets and events out of the core and schedules its next tick. Call this after any
 * input to the core. Also stops the node if it has left or its key is in use elsewhere. */
void host_drain(struct world *, size_t node);
/* Sends a packet through the network, which may lose it. Takes ownership. */
void host_send(struct world *, struct packet *);
/* Delivers forged bytes after the network's latency, as if `from` had sent them. `from` may be a
 * node's address or any other. */
void host_inject(struct world *, const struct addr *from, size_t to, const uint8_t *bytes,
                 size_t len);

/* Encrypts a header and messages with the cluster's key and delivers them like host_inject. */
void host_inject_sealed(struct world *, const struct addr *from, size_t to, const uint8_t *plain,
                        size_t len);

/* --- Called for due heap entries --- */

/* Delivers a packet. If the node is paused, blocked or busy, the packet waits in its socket. */
void host_deliver(struct world *, struct packet *);
/* Runs the core's tick if its deadline has passed, and otherwise reschedules this call. Waking up
 * early costs the node no simulated CPU time, since a real event loop would still be asleep. */
void host_wake(struct world *, struct node *);
/* Handles the next input of a node with a slow CPU. Packets and ticks alternate, as in a loop that
 * polls its socket and its timers. */
void host_finish(struct world *, struct node *);

/* --- Stopping a node --- */

/* Stops a running node without warning. Its disk keeps what has been written. */
void host_stop(struct world *, size_t node);
/* Like host_stop, but does not save the members, which would only cost time at the end of a
 * simulation. Without power, the disk keeps only what has been synced. */
void host_end(struct world *, size_t node, bool has_power);
/* Cancels the work that a slow CPU is doing. Packets stay in the socket. */
void host_drop_work(struct world *, struct node *);
