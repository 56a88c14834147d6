// SPDX-License-Identifier: Apache-2.0
/* stun_peers.c - registers this node's STUN servers as peers, so that other nodes can list them */
#include "node/daemon/stun_peers.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/daemon/config/limits.h"
#include "node/system/net.h"

/* Registers a peer for one of the STUN server's addresses. A peer can have only one address, so
 * IPv4 and IPv6 need separate peers. */
static void register_one(const struct stun_peers *peers, const struct addr *addr)
{
    struct gossip_registration registration = {0};
    char peer_id[64], host[NET_TEXT_BYTES];

    snprintf(peer_id, sizeof peer_id, "stun-ipv%c-%016" PRIx64,
             addr->family == ADDR_IPV6 ? '6' : '4', peers->tag);
    registration.peer = (struct peer_description){
        .peer_id = span_of_text(peer_id),
        .archetypes = {span_of_text("stun")},
        .archetype_count = 1,
        .address = span_of_text(net_host_text(addr, host)),
        .port = addr->port,
        .ttl_s = STUN_PEER_TTL_S,
    };
    driver_register(peers->driver, &registration);
}

static void stun_peers_on_time(void *context)
{
    struct stun_peers *peers = context;

    if (!driver_is_synced(peers->driver)) {
        loop_timer_start(&peers->timer, STUN_PEER_RETRY_MS);
        return;
    }
    for (size_t i = 0; i < peers->count; i++)
        register_one(peers, &peers->addrs[i]);
    loop_timer_start(&peers->timer, STUN_PEER_TTL_S * 1000 / 3);
}

void stun_peers_start(struct stun_peers *peers, struct loop *loop, struct driver *driver,
                      uint64_t tag, const struct addr *addrs, size_t count)
{
    assert(count <= NODE_ADDRESSES_MAX);
    peers->driver = driver;
    peers->tag = tag;
    peers->count = count;
    memcpy(peers->addrs, addrs, count * sizeof *addrs);
    loop_timer_init(&peers->timer, loop, stun_peers_on_time, peers);
    if (count > 0)
        loop_timer_start(&peers->timer, 0);
}

void stun_peers_stop(struct stun_peers *peers)
{
    if (peers->driver != NULL)
        loop_timer_stop(&peers->timer);
}
