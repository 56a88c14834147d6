// SPDX-License-Identifier: Apache-2.0
/* address_reuse.c - remembers which kinds of peers have arrived at a checked address, and when */
#include "gossip/health/address_reuse.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "crypto/hash.h"

static uint64_t address_hash(const struct address_reuse *reuse, const struct addr *addr)
{
    return hash_short(addr->ip, sizeof addr->ip, reuse->hash_key) ^
           (addr->port * 0x9e3779b97f4a7c15u);
}

struct checked_address *address_reuse_find(const struct address_reuse *reuse,
                                           const struct addr *addr)
{
    struct checked_address *address;
    TABLE_FOREACH(address, &reuse->addresses, address_hash(reuse, addr))
        if (addr_equal(&address->addr, addr))
            break;
    return address;
}

struct checked_address *address_reuse_add(struct address_reuse *reuse, const struct addr *addr)
{
    struct checked_address *address = address_reuse_find(reuse, addr);
    if (address == NULL) {
        address = mem_alloc(sizeof *address);
        *address = (struct checked_address){.addr = *addr, .passed_ms = LONG_AGO};
        table_add(&reuse->addresses, address_hash(reuse, addr), address);
    }
    address->check_count++;
    return address;
}

void address_reuse_remove(struct address_reuse *reuse, struct checked_address *address)
{
    if (--address->check_count > 0)
        return;
    table_remove(&reuse->addresses, address_hash(reuse, &address->addr), address);
    mem_free(address);
}

/* Never returns 0, which marks an unused place. The order of the archetypes does not matter. */
static uint64_t kind_hash(const struct record *record)
{
    struct health health;
    (void)health_read(record, &health);
    uint64_t hash = fnv64_add(FNV64_START, health.path);
    for (size_t i = 0; i < record->peer.archetype_count; i++)
        hash += fnv64_add(FNV64_START, record->peer.archetypes[i]);
    return hash | 1;
}

static struct peer_kind *kind_find(struct checked_address *address, uint64_t hash)
{
    for (size_t i = 0; i < ADDRESS_KINDS_MAX; i++)
        if (address->kinds[i].hash == hash)
            return &address->kinds[i];
    return NULL;
}

void address_reuse_on_arrival(struct checked_address *address, const struct record *record,
                              int64_t at_ms)
{
    struct peer_kind arrival = {kind_hash(record), at_ms, at_ms};
    struct peer_kind *known = kind_find(address, arrival.hash);
    if (known == NULL)
        address->kinds[address->next_kind++ % ADDRESS_KINDS_MAX] = arrival;
    else if (at_ms > known->last_ms)
        known->last_ms = at_ms;
}

bool address_reuse_detect(struct checked_address *address, const struct record *record,
                          int64_t since_ms)
{
    struct peer_kind *own = kind_find(address, kind_hash(record));
    bool is_reused = false;
    if (own != NULL && own->last_ms > since_ms)
        return true;
    for (size_t i = 0; i < ADDRESS_KINDS_MAX; i++)
        is_reused |= address->kinds[i].hash != 0 && address->kinds[i].first_ms > since_ms;
    if (is_reused && own != NULL) /* if this kind returns, it is new to its successor */
        own->hash = 0;
    return is_reused;
}
