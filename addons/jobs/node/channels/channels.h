// SPDX-License-Identifier: Apache-2.0
/* channels.h - sends notes to other nodes over TCP connections, which cost less than packets
 *
 * The gossip core can carry every note (gossip/host_note.h), but it has to split it into packets of
 * 1,200 bytes and encrypt, send, receive and acknowledge each of them. For the answers of HTTP
 * servers, this takes several times as long as all other work. So a node opens a TCP connection, a
 * channel, to the nodes that it sends notes to. Where a firewall stops it, or the other node is
 * behind NAT, notes go through the core.
 *
 * A channel goes one way, from the node that opened it. It uses the same port number as the core's
 * packets.
 *
 * All notes arrive once and in order, whichever way they take. When a channel is open, the sender
 * puts a mark into each of the core's queues (GOSSIP_NOTE_QUEUES), and the receiver reads the
 * channel after the last mark. When it breaks, the sender sends the notes that were not
 * acknowledged through the core, with their numbers, so that the receiver can skip those that it
 * knows.
 *
 *     sender                             receiver
 *       |------ TCP: hello ----------------->|
 *       |<----- TCP: accepted ---------------|
 *       |------ core: marks ---------------->|   earlier notes have arrived
 *       |------ TCP: notes ----------------->|
 *       |<----- TCP: number taken -----------|
 *       |              (breaks)              |
 *       |------ core: notes not taken ------>| */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "node/registry/api/addon.h"
#include "node/system/loop.h"

struct gossip_event;
struct gossip_note;

ADDON_STATE(channels);
#define METRIC_CHANNELS 0 /* see struct addon_metric */

void channels_init(struct api *);
/* Enables channels on this thread, and takes ownership of the listening sockets. `on_note` gets the
 * notes from other nodes. */
void channels_begin(struct api *, struct loop *, const int *listeners, size_t count,
                    void (*on_note)(struct api *, uint64_t node, struct span text));
void channels_free(struct api *);

enum channels_result {
    CHANNELS_NONE = 0, /* send the note through the gossip core */
    CHANNELS_SENT,
    CHANNELS_BUSY, /* try again in a few milliseconds */
};
/* Sends a note if there is a channel to its node. Otherwise may open one, for later notes. */
enum channels_result channels_send(struct api *, const struct gossip_note *);

/* Handles a NOTE_CHANNEL. */
void channels_on_note(struct api *, uint64_t node, struct span text);
/* Call this when notes to a node may have been lost in the gossip core. */
void channels_renew(struct api *, uint64_t node);
/* Call this when a node's process seems to have ended. Drops all notes to it. */
void channels_lose_node(struct api *, uint64_t node);
/* Passes on the notes that have arrived. Call this in each loop iteration. Returns true if there
 * are more. */
bool channels_turn(struct api *);
/* Sends queued notes. Call this in each loop iteration, after all of them were queued. */
void channels_flush(struct api *);
/* Returns the size of all notes that were not sent yet. */
size_t channels_unsent_bytes(const struct api *);
size_t channels_unsent_bytes_to(const struct api *, uint64_t node);
