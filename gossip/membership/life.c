// SPDX-License-Identifier: Apache-2.0
/* life.c - parsing ALIVE statements. */
#include "gossip/membership/life.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "crypto/number.h"
#include "gossip/core/config.h"
#include "gossip/wire/statement.h"

int life_compare(uint64_t epoch, uint64_t incarnation, const struct life *life)
{
    if (epoch != life->epoch)
        return epoch < life->epoch ? -1 : 1;
    return (incarnation > life->incarnation) - (incarnation < life->incarnation);
}

/* Returns what an incarnation contributes to the member table's digest. All nodes must compute the
 * same digest, so the hash key is public. A node could choose an identity whose digest collides
 * with another one, but that would only hide its own changes. */
static uint64_t life_digest(const struct life *life, enum member_class class)
{
    static const uint8_t key[HASH_SHORT_KEY_BYTES] = "aurora-members1";
    uint8_t bytes[3 * NUMBER_BYTES + 1];
    number_to_bytes(life->tag, bytes);
    number_to_bytes(life->epoch, bytes + NUMBER_BYTES);
    number_to_bytes(life->incarnation, bytes + 2 * NUMBER_BYTES);
    bytes[3 * NUMBER_BYTES] = (uint8_t) class;
    return hash_short(bytes, sizeof bytes, key);
}

static uint32_t mark_hash(const void *bytes, size_t len, uint16_t port)
{
    const uint8_t key[HASH_SHORT_KEY_BYTES] = {(uint8_t)(port >> 8), (uint8_t)port};
    return (uint32_t)hash_short(bytes, len, key) | UINT32_C(1) << 31;
}

struct life *life_read(struct blob *statement)
{
    struct alive alive;
    struct life **place = blob_life(statement);
    if (place == NULL)
        return NULL;
    if (*place != NULL || !statement_read_alive(blob_span(statement), &alive))
        return *place;
    struct life *life = mem_alloc(sizeof *life);
    *life = (struct life){
        .statement = statement,
        .tag = node_tag(&alive.id),
        .epoch = alive.epoch,
        .incarnation = alive.incarnation,
        .id = alive.id,
        .address_count = alive.address_count,
        .protocol_version = alive.protocol_version,
        .oldest = alive.oldest > 0 ? alive.oldest : 1,
        .whole_at =
            alive.whole_at == WHOLE_LATER ? WHOLE_LATER : alive.whole_at & ~WHOLE_NEVER_IF_OLDER,
        .relay = alive.relay,
        .is_in_maintenance = alive.is_in_maintenance,
        .maintenance_reason = alive.maintenance_reason,
        .stopped_wall_ms = alive.stopped_wall_ms,
        .name = alive.name,
        .zone = alive.zone,
        .marks[MARK_NAME] = mark_hash(alive.name.data, alive.name.len, 0),
    };
    /* Backwards, because the first address of each family counts, as in life_address(). */
    for (size_t i = alive.address_count; i-- > 0;) {
        const struct addr *addr = &alive.addresses[i];
        life->marks[addr->family == ADDR_IPV4 ? MARK_IPV4 : MARK_IPV6] =
            mark_hash(addr->ip, sizeof addr->ip, addr->port);
    }
    memcpy(life->addresses, alive.addresses, sizeof life->addresses);
    for (enum member_class class = CLASS_ALIVE; class < MEMBER_CLASSES; class ++)
        life->digests[class] = life_digest(life, class);
    *place = life;
    return life;
}

/* Returns the member's first address in a family (IPv4 or IPv6) that this node also uses. */
struct addr life_address(const struct life *life, const struct gossip_config *own)
{
    for (size_t i = 0; i < life->address_count; i++)
        for (size_t k = 0; k < own->address_count; k++)
            if (life->addresses[i].family == own->addresses[k].family)
                return life->addresses[i];
    return life->address_count > 0 ? life->addresses[0] : (struct addr){.family = ADDR_NONE};
}
