// SPDX-License-Identifier: Apache-2.0
/* test_lease_ticket.c - only unchanged datagrams are accepted */
#include "node/registry/peers/lease_ticket.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "base/json_scan.h"
#include "base/prng.h"
#include "gossip/wire/peer_health.h"
#include "tests/gossip/lone.h"

#define SEED         1
#define EDITS_PER_ID 200

static struct api api;
static struct udp udp; /* has no socket, so responses go nowhere */
static struct prng prng;

TestSuite(lease_ticket, .fini = cast_end);

static uint8_t key[HIDDEN_KEY_BYTES];

static void keys_set(void)
{
    struct seal_keyring ring;

    seal_keyring_init(&ring, "aurora");
    cr_assert_eq(seal_keyring_add(&ring, (uint8_t[SEAL_KEY_BYTES]){1}), SEAL_OK);
    api.options.access = access_new("aurora", ACCESS_OPEN);
    access_set_keys(api.options.access, &ring, 0);
}

static struct udp_packet ticket_issue(struct cast *home, const char *id)
{
    struct udp_packet packet = {0};
    struct json_writer json;
    struct buffer out;
    char room[1024];

    buffer_init_in(&out, room, sizeof room);
    writer_begin(&json, &out);
    writer_object_open(&json);
    lease_ticket_put(&api, &json, lone_register_id(home, id, 60).record,
                     (uint8_t[LEASE_TOKEN_HASH_BYTES]){1}, NULL);
    writer_object_close(&json);
    struct span field = json_scan_member(buffer_span(&out), "lease_ticket");
    struct span quoted = json_scan_member(field, "key");
    cr_assert(hex_decode((const char *)quoted.data + 1, quoted.len - 2, key, sizeof key));
    quoted = json_scan_member(field, "ticket");
    packet.len = (size_t)snprintf((char *)packet.bytes, sizeof packet.bytes, "%.*s ",
                                  (int)quoted.len - 2, (const char *)quoted.data + 1);
    packet.len += ticket_message_seal(key, &(struct ticket_message){TICKET_EXIT, .text = "stopped"},
                                      packet.bytes + packet.len);
    return packet;
}

/* Replaces a byte, deletes some, or repeats one until the packet may be full. */
static void packet_edit(struct udp_packet *packet)
{
    uint32_t at = prng_below(&prng, (uint32_t)packet->len), rest = (uint32_t)packet->len - at;
    uint32_t kind = prng_below(&prng, 3);
    uint8_t *bytes = packet->bytes + at;

    if (kind == 0) {
        *bytes = (uint8_t)prng_next(&prng);
    } else if (kind == 1) {
        size_t count = prng_below(&prng, rest + 1);

        memmove(bytes, bytes + count, rest - count);
        packet->len -= count;
    } else {
        size_t count = prng_below(&prng, (uint32_t)(PACKET_MAX_BYTES - packet->len + 1)) >>
                       prng_below(&prng, 10);

        memmove(bytes + count, bytes, rest);
        memset(bytes, *bytes, count);
        packet->len += count;
    }
}

Test(lease_ticket, edited_datagram_is_rejected)
{
    struct cast *home = lone_new(NULL), *other = lone_new(NULL);
    char id[PEER_ID_MAX_BYTES + 1] = "";

    printf("seed %d\n", SEED);
    prng_seed(&prng, (uint8_t[32]){SEED});
    keys_set();
    for (size_t last = 0; last < PEER_ID_MAX_BYTES; last++) {
        id[last] = 'p';
        const struct udp_packet issued = ticket_issue(home, id);

        cr_assert(lease_ticket_receive(api.options.access, other->core, other->now, &udp, &issued));
        for (int i = 0; i < EDITS_PER_ID; i++) {
            struct udp_packet packet = issued;

            packet_edit(&packet);
            bool is_valid =
                span_equal(span_of(packet.bytes, packet.len), span_of(issued.bytes, issued.len));
            if (lease_ticket_receive(api.options.access, other->core, other->now, &udp, &packet) !=
                is_valid)
                cr_assert_fail("seed %d: %.*s", SEED, (int)packet.len, packet.bytes);
        }
    }
    access_free(api.options.access);
}

Test(lease_ticket, malformed_message_is_rejected)
{
    static const struct ticket_message wrong[] = {{.kind = TICKET_KINDS},
                                                  {.kind = TICKET_EXIT},
                                                  {TICKET_EXIT, .text = "\n"},
                                                  {TICKET_UNHEALTHY, .text = "\xff"}};
    uint8_t sealed[TICKET_MESSAGE_MAX_BYTES];
    struct ticket_message message;

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        cr_assert_not(ticket_message_open(
            key, span_of(sealed, ticket_message_seal(key, &wrong[i], sealed)), &message));
}
