// SPDX-License-Identifier: Apache-2.0
/* fuzz_nearby.c - packets that nodes use to find each other on the local network
 *
 * The input is received as a datagram, and then as the contents of a datagram that a member has
 * encrypted. Accepted contents must produce the same bytes when sent again. */
#include "node/cluster/nearby_packet.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

#include <string.h>

#define HEAD_BYTES (1 + SEAL_TAG_BYTES) /* header of a gossip packet, which nearby packets lack */

static struct seal_keyring ring;

static void hear(const uint8_t *datagram, size_t size)
{
    uint8_t *input = guard_copy(datagram, size);
    struct nearby_packet packet;

    require(!nearby_packet_open(&ring, input, size, &packet));
    guard_free(input, size);
}

static void hear_member(const uint8_t contents[NEARBY_PLAIN_BYTES])
{
    static const uint8_t nonce[SEAL_NONCE_BYTES] = {7};
    uint8_t sealed[NEARBY_PLAIN_BYTES + SEAL_OVERHEAD], again[sizeof sealed];
    uint8_t plain[NEARBY_PLAIN_BYTES];
    struct nearby_packet packet;
    size_t len;

    seal_packet(&ring, nonce, contents, NEARBY_PLAIN_BYTES, sealed, sizeof sealed);
    if (!nearby_packet_open(&ring, sealed + HEAD_BYTES, NEARBY_PACKET_BYTES, &packet))
        return;
    memcpy(again, sealed, HEAD_BYTES);
    nearby_packet_seal(&ring, &packet, again + HEAD_BYTES);
    require(seal_open(&ring, again, sizeof again, plain, sizeof plain, &len) == SEAL_OK);
    require(len == sizeof plain && memcmp(plain, contents, len) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (ring.count == 0) {
        seal_keyring_init(&ring, "fuzz");
        require(seal_keyring_add(&ring, (const uint8_t[SEAL_KEY_BYTES]){1}) == SEAL_OK);
    }
    hear(data, size);
    if (size == NEARBY_PLAIN_BYTES)
        hear_member(data);
    return 0;
}
