// SPDX-License-Identifier: Apache-2.0
/* clone.h - duplicate identity: another process uses our key, and only one of the two processes may
 * continue */
#pragma once

#include <stdbool.h>

struct addr;
struct alive;
struct blob;
struct gossip;
struct wire_header;
struct wire_reader;

/* clone_seek() prepares to search for another process with our key, at this address and through the
 * seed `via`, which remembers it. Each clone_ask() then sends one more PING, or returns false if
 * enough of them have gone unanswered. */
void clone_seek(struct gossip *, const struct addr *, const struct addr *via);
bool clone_ask(struct gossip *);
/* Handles a packet that names our own key as its sender. If another process is asking whether its
 * key is in use, or wants to join through us, answers it. If the packet is an ACK to our own
 * question, the key is in use, and this node stops. Returns false for any other packet. */
bool clone_on_packet(struct gossip *, const struct wire_header *, const struct addr *from,
                     struct wire_reader *);
/* Relays a PING or ACK between two processes that use the same key and cannot reach each other
 * because of a NAT. */
bool clone_pass_on(struct gossip *, const struct wire_header *, const struct addr *from,
                   struct wire_reader *);
/* Handles an ALIVE that another process signed with our key. Its epoch and incarnation are equal to
 * ours or higher. */
void clone_on_alive(struct gossip *, const struct alive *, struct blob *);
