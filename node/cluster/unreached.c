// SPDX-License-Identifier: Apache-2.0
/* unreached.c - tracks the saved members that a restarted node has not reached */
#include "node/cluster/unreached.h"

#include "node/system/symptoms.h"

struct unreached_address {
    uint64_t tag;
    struct addr addr;
};

void unreached_free(struct unreached *unreached)
{
    buffer_free(&unreached->addresses);
}

static void unreached_add(struct unreached *unreached, const struct gossip_event *event)
{
    struct alive alive;

    /* Any host may have the address of an ephemeral member by now. */
    if (!statement_read_alive(blob_span(event->member.alive), &alive) || alive.is_ephemeral)
        return;
    if (unreached->addresses.data == NULL) {
        buffer_init(&unreached->addresses, SIZE_MAX);
        unreached->since_ms = event->mono_ms;
    }
    for (size_t i = 0; i < alive.address_count; i++) {
        struct unreached_address entry = {event->member.tag, alive.addresses[i]};

        buffer_add(&unreached->addresses, &entry, sizeof entry);
    }
}

static void unreached_remove(struct unreached *unreached, uint64_t tag)
{
    struct unreached_address *entries = (void *)unreached->addresses.data;
    size_t count = unreached->addresses.len / sizeof *entries;

    for (size_t i = count; i-- > 0;)
        if (entries[i].tag == tag)
            entries[i] = entries[--count];
    unreached->addresses.len = count * sizeof *entries;
}

void unreached_on_event(struct unreached *unreached, const struct gossip_event *event)
{
    if (event->kind != GOSSIP_EVENT_MEMBER)
        return;
    if (event->member.is_saved_only && event->member.state != MEMBER_FORGOTTEN)
        unreached_add(unreached, event);
    else
        unreached_remove(unreached, event->member.tag);
}

/* A packet with an unknown key cannot be authenticated. So that a stranger cannot keep a sole
 * survivor out of service, the packet must come from a member's address, counts only for
 * UNKNOWN_KEY_VALID_MS, and no longer counts once a running node would have forgotten the member.
 */
bool unreached_has_other_key(const struct unreached *unreached, uint64_t now_ms)
{
    const struct unreached_address *entries = (const void *)unreached->addresses.data;

    if (now_ms >= unreached->since_ms + OLD_MEMBER_FORGET_MS)
        return false;
    for (size_t i = 0; i < unreached->addresses.len / sizeof *entries; i++) {
        uint64_t sent_ms = symptoms_unknown_key_ms(&entries[i].addr);

        if (sent_ms != 0 && now_ms < sent_ms + UNKNOWN_KEY_VALID_MS)
            return true;
    }
    return false;
}
