// SPDX-License-Identifier: Apache-2.0
/* address_reuse.c - remembers which kinds of peers have arrived at a checked address, and when */
#include "gossip/health/address_reuse.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "crypto/hash.h"
#include "gossip/wire/health_data.h"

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
        *address = (struct checked_address){
            .addr = *addr, .hash_key = reuse->hash_key, .responded_ms = LONG_AGO};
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

static uint64_t arrival_id_hash(const struct checked_address *address, const struct record *record)
{
    return hash_short(record->peer.peer_id.data, record->peer.peer_id.len, address->hash_key);
}

/* The result is odd, and 0 marks an unused place. The order of the archetypes does not matter. */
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

static void kind_add(struct checked_address *address, struct peer_kind kind)
{
    struct peer_kind *known = kind_find(address, kind.hash);
    kind.first_ms = known != NULL ? known->first_ms : kind.first_ms;
    if (known == NULL)
        address->kinds[address->next_kind++ % ADDRESS_KINDS_MAX] = kind;
    else if (kind.last_ms > known->last_ms)
        *known = kind;
    else if (known->gone_ms != NOT_YET && kind.gone_ms == NOT_YET) {
        known->last_id = kind.last_id;
        known->gone_ms = NOT_YET;
    }
}

struct checked_address *address_reuse_move(struct address_reuse *reuse,
                                           struct checked_address *from, const struct addr *addr)
{
    struct checked_address *to = address_reuse_add(reuse, addr);
    for (size_t i = 0; i < ADDRESS_KINDS_MAX; i++)
        if (from->kinds[i].hash != 0)
            kind_add(to, from->kinds[i]);
    to->responded_ms = from->responded_ms;
    address_reuse_remove(reuse, from);
    return to;
}

void address_reuse_on_arrival(struct checked_address *address, const struct record *record,
                              int64_t at_ms)
{
    kind_add(address, (struct peer_kind){kind_hash(record), arrival_id_hash(address, record), at_ms,
                                         at_ms, NOT_YET, record->peer.placement.listener,
                                         health_data_is_static(record)});
}

bool address_reuse_on_departure(struct checked_address *address, const struct record *record,
                                int64_t at_ms)
{
    uint64_t id = arrival_id_hash(address, record);
    bool was_latest = false;
    for (struct peer_kind *it = address->kinds; it < address->kinds + ADDRESS_KINDS_MAX; it++) {
        was_latest |= it->last_id == id;
        it->gone_ms = it->last_id == id ? at_ms : it->gone_ms;
    }
    return was_latest;
}

void address_reuse_on_replacement(struct checked_address *address, const struct record *record)
{
    struct peer_kind *own = kind_find(address, kind_hash(record));
    if (own != NULL &&
        (own->last_id == arrival_id_hash(address, record) || own->gone_ms != NOT_YET)) {
        own->hash++; /* matches no kind, but the peer still keeps its own predecessors out */
        own->first_ms = LONG_AGO;
    }
}

int64_t address_reuse_vacated_ms(const struct checked_address *address, int64_t since_ms,
                                 uint32_t listener)
{
    int64_t vacated_ms = LONG_AGO;
    for (size_t i = 0; i < ADDRESS_KINDS_MAX; i++) {
        const struct peer_kind *it = &address->kinds[i];
        int64_t gone_ms = listener != 0 && it->listener == listener ? NOT_YET : it->gone_ms;
        if (it->hash != 0 && (it->last_ms > since_ms || since_ms == LONG_AGO) &&
            gone_ms > vacated_ms)
            vacated_ms = gone_ms;
    }
    return vacated_ms;
}

bool address_reuse_detect(struct checked_address *address, const struct record *record,
                          int64_t since_ms, bool has_stopped)
{
    struct peer_kind *own = kind_find(address, kind_hash(record));
    uint32_t listener = record->peer.placement.listener;
    bool is_reused = false;
    if (own != NULL && own->last_ms > since_ms && (has_stopped || !own->is_static)) {
        /* systemd may keep a socket for the next start, so a lost connection outweighs it. */
        if (own->last_id != arrival_id_hash(address, record) &&
            (listener == 0 || own->listener != listener || record->peer.placement.is_connected))
            return true;
        since_ms = own->last_ms; /* a peer is not its own successor */
    }
    for (struct peer_kind *it = address->kinds; it < address->kinds + ADDRESS_KINDS_MAX; it++)
        is_reused |= it->hash != 0 && it->first_ms > since_ms &&
                     (listener == 0 || it->listener != listener) && (has_stopped || !it->is_static);
    return is_reused;
}
