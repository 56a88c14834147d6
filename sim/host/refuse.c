// SPDX-License-Identifier: Apache-2.0
/* refuse.c - simulates ICMP "port unreachable" by returning the packet itself, as ICMP quotes it */
#include "sim/host/refuse.h"

#include "sim/host/host.h"

/* An ICMP error is at most 576 bytes long (RFC 1812, section 4.3.2.3), including two headers.
 * Larger packets are quoted only in part and cannot be decrypted, so their refusals are not
 * simulated. */
#define QUOTED_MAX_BYTES 520

static struct packet *send_back(struct world *world, uint32_t to, const struct addr *at,
                                const uint8_t *bytes, size_t len, uint64_t delay_us)
{
    struct packet *refusal = packet_new(&world->packets, to, to, bytes, len);

    refusal->at = *at;
    refusal->is_refusal = true;
    heap_insert(&world->heap, &refusal->entry, world->now_us + delay_us);
    return refusal;
}

void refuse_packet(struct world *world, const struct packet *packet)
{
    struct network_fate fate;

    if (world->network.faults.hides_refusals || packet->from >= NODES_MAX || packet->is_refusal ||
        packet->len > QUOTED_MAX_BYTES || world->nodes[packet->to].is_powered_off)
        return;
    network_send(&world->network, world->now_us, packet->to, packet->from, packet->len, &fate);
    if (fate.copies > 0)
        send_back(world, packet->from, &packet->at, packet->bytes, packet->len, fate.delay_us[0])
            ->is_open = packet->is_open;
}

void refuse_at_nat(struct world *world, size_t from, const struct addr *at, const uint8_t *bytes,
                   size_t len)
{
    if (!world->network.faults.hides_refusals && len <= QUOTED_MAX_BYTES)
        send_back(world, (uint32_t)from, at, bytes, len, 2ull * world->network.faults.latency_us);
}

void refuse_by_chance(struct world *world, const struct packet *packet)
{
    double chance = world->network.faults.false_refusal;

    if (chance > 0 && random_chance(&world->network.random, chance))
        refuse_packet(world, packet);
}

void refuse_arrive(struct world *world, const struct packet *refusal)
{
    const struct node *node = &world->nodes[refusal->to];

    trace_add(&world->trace, TRACE_FAULT, world->now_us, refusal->to, 'q', refusal->len, 0);
    world->sealed.laid_open = refusal->is_open ? refusal->bytes : NULL;
    gossip_refused(node->core, world_time(world, refusal->to), &refusal->at, refusal->bytes,
                   refusal->len);
    host_drain(world, refusal->to);
}
