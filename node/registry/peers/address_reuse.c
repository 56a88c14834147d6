// SPDX-License-Identifier: Apache-2.0
/* address_reuse.c - detects that another service has taken the address and port of a dead peer */
#include "node/registry/peers/address_reuse.h"

#include "base/mem.h"
#include "crypto/key.h"
#include "node/registry/api/limits.h"

struct checked_address {
    struct addr addr;
    size_t user_count;
    uint64_t claimed_ms; /* when the newest peer at this address was registered */
    uint64_t claimed_at; /* the node where it was registered, or 0 if that is unknown */
};

void address_reuse_init(struct address_reuse *reuse)
{
    key_random(reuse->hash_key, sizeof reuse->hash_key);
}

void address_reuse_free(struct address_reuse *reuse)
{
    table_free(&reuse->addresses);
}

static uint64_t address_hash(const struct address_reuse *reuse, const struct addr *addr)
{
    return hash_short(addr->ip, sizeof addr->ip, reuse->hash_key) ^
           (addr->port * 0x9e3779b97f4a7c15u);
}

static struct checked_address *checked_address_find(const struct address_reuse *reuse,
                                                    const struct addr *addr)
{
    struct checked_address *address;
    uint64_t hash = address_hash(reuse, addr);

    TABLE_FOREACH(address, &reuse->addresses, hash)
        if (addr_equal(&address->addr, addr))
            break;
    return address;
}

void address_reuse_add(struct address_reuse *reuse, struct address_user *user,
                       const struct addr *addr)
{
    *user = (struct address_user){.address = checked_address_find(reuse, addr)};
    if (user->address == NULL) {
        user->address = mem_alloc(sizeof *user->address);
        user->address->addr = *addr;
        table_add(&reuse->addresses, address_hash(reuse, addr), user->address);
    }
    user->address->user_count++;
}

void address_reuse_remove(struct address_reuse *reuse, struct address_user *user)
{
    if (--user->address->user_count > 0)
        return;
    table_remove(&reuse->addresses, address_hash(reuse, &user->address->addr), user->address);
    mem_free(user->address);
}

void address_reuse_claim(struct address_reuse *reuse, const struct addr *addr,
                         uint64_t registered_ms, uint64_t node)
{
    struct checked_address *address = checked_address_find(reuse, addr);

    if (address == NULL || registered_ms <= address->claimed_ms)
        return;
    address->claimed_ms = registered_ms;
    address->claimed_at = node;
}

void address_reuse_resume(struct address_user *user, struct check_gap gap, uint64_t now_ms)
{
    user->gap = gap;
    user->passed_ms = gap.latest_ms;
    user->failed_ms = now_ms;
}

void address_reuse_on_silence(struct address_user *user, uint64_t started_ms, uint64_t now_ms)
{
    if (user->passed_ms == 0)
        return;
    /* A peer that has registered from this address before has gone silent too. */
    if (user->failed_ms == 0)
        user->passed_ms = started_ms;
    user->failed_ms = now_ms;
}

bool address_reuse_detect(struct address_user *user, bool has_connected, bool has_passed,
                          uint64_t now_ms)
{
    if (user->passed_ms > 0 && !has_passed && (!has_connected || user->failed_ms > 0))
        user->failed_ms = now_ms;
    /* A peer that the failed node has accepted was there before the gap, but any other may not. */
    const struct checked_address *address = user->address;
    bool is_foreign =
        user->gap.node != 0 && address->claimed_at != 0 && address->claimed_at != user->gap.node;
    if (user->failed_ms > 0 &&
        address->claimed_ms > (is_foreign ? user->gap.earliest_ms : user->passed_ms))
        return true;
    if (has_passed && now_ms - user->failed_ms > CHECK_REUSE_MS) {
        user->passed_ms = now_ms;
        user->failed_ms = user->gap.node = 0;
    }
    return false;
}
