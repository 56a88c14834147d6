// SPDX-License-Identifier: Apache-2.0
/* sealed.h - lets simulated nodes read each other's packets without decrypting them
 *
 * The simulator may replace a packet's ciphertext with the plaintext, if the packet is exactly the
 * last one that a node encrypted. All other packets, such as damaged, forged or repeated ones, are
 * decrypted as usual. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "gossip/base/limits.h"

/* The last packet that a node encrypted, and its plaintext, which saves the receiver from
 * decrypting it. All zero if there is none. Not thread-safe. */
struct sealed_last {
    uint16_t packet_len, plain_len;
    uint8_t packet[PACKET_MAX_BYTES];
    uint8_t plain[PACKET_PLAIN_MAX_BYTES];
    /* Packet in which the simulator has replaced the ciphertext with the plaintext, or NULL. */
    const uint8_t *laid_open;
};

/* --- For the gossip core --- */
void sealed_remember(struct sealed_last *, struct span packet, struct span plain);
/* Returns the plaintext, or an empty span if the packet must be decrypted. */
struct span sealed_plain(const struct sealed_last *, struct span packet);

/* --- For the simulator ---
 *
 * Replaces the ciphertext with the plaintext if this is the last encrypted packet, byte for byte.
 * Otherwise changes nothing and returns false. The packet may then only go to a node with the same
 * key and cluster, unchanged. */
bool sealed_lay_open(const struct sealed_last *, uint8_t *packet, size_t len);
