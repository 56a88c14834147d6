// SPDX-License-Identifier: Apache-2.0
/* path.c - path validation: finds an address at which a member answers. Tries others if the member
 * is silent at the current one, or if its packets come from a different one. */
#include "gossip/membership/path.h"

#include "gossip/core/core.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/own.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/suspicion.h"

/* Maximum size of a packet with an ACK and a PING. */
#define ANSWER_AND_QUESTION_BYTES 220
/* Size of a packet that contains only a PING with a short counter. */
#define QUESTION_BYTES 90

/* While a member is reached by a longer way, how often to try its address in our own network. */
#define LOCAL_TRY_MS 10000

/* Returns true if the address is probably in the same local network as one of ours. The core does
 * not know the netmask, so it compares the first 16 bits of private IPv4 addresses, and the first
 * 64 bits of IPv6 addresses. A wrong guess costs one PING every LOCAL_TRY_MS. */
static bool is_in_our_network(const struct gossip *g, const struct addr *addr)
{
    const uint8_t *ip = addr->ip;
    bool is_v6 = addr->family == ADDR_IPV6;
    bool is_private =
        ip[0] == 10 || (ip[0] == 172 && (ip[1] & 0xf0) == 16) || (ip[0] == 192 && ip[1] == 168);
    for (size_t i = 0; i < g->config.address_count && (is_v6 || is_private); i++) {
        const struct addr *own = &g->config.addresses[i];
        if (own->family == addr->family && memcmp(own->ip, ip, is_v6 ? 8 : 2) == 0)
            return !own_has_address(g, addr);
    }
    return false;
}

/* Returns true if the member announces this address, and it is in our own network. */
static bool is_local(const struct gossip *g, const struct member *member, const struct addr *addr)
{
    return addr_among(addr, member->life->addresses, member->life->address_count) &&
           is_in_our_network(g, addr);
}

struct addr path_address(const struct gossip *g, const struct member *member)
{
    if (member == g->members->self)
        return g->config.addresses[0];
    if (member->link != NULL && member->link->addr.family != ADDR_NONE)
        return member->link->addr;
    return life_address(member->life, &g->config);
}

bool path_is_known(const struct member *member, const struct addr *addr)
{
    const struct link *link = member->link;
    const struct life *life = member->life;
    bool names_it = addr_among(addr, life->addresses, life->address_count);
    return link != NULL &&
           (addr_equal(&link->addr, addr) ||
            (link->is_verified && member_class_of(member->state) == CLASS_ALIVE && names_it));
}

/* Probes a member at an address that its packets came from. Ends any open probe of a different
 * address first, because the member may not be reachable there. */
static void path_probe(struct gossip *g, struct member *member, const struct addr *addr)
{
    struct probe *open = probes_open(g, PROBE_PATH, member);
    if (open != NULL && !addr_equal(&open->addr, addr))
        probes_end(g, open);
    if (!probes_path(g, member, addr))
        probes_path_again(g, member);
}

/* Returns true if anybody has reported that the member's address refuses packets, even if the
 * member has refuted this since. */
static bool path_is_refused(const struct member *member)
{
    return suspicion_has_refusal(member_suspicion(member)) ||
           (member->link != NULL && member->link->is_refuted);
}

void path_on_refutation(struct gossip *g, struct member *member)
{
    if (path_is_refused(member))
        link_of(g, member)->is_refuted = true;
}

/* If the member's packets come from a new address, probes the member there. This is unnecessary
 * while its known address is verified and does not refuse packets, unless it belongs to a relay and
 * the packet came directly. Small packets do not count, because our PING, together with any ACK,
 * must not be larger than the packet that it answers. */
void path_on_packet(struct gossip *g, struct member *member, const struct addr *from, size_t len)
{
    const struct link *link = link_of(g, member);
    if (addr_equal(&link->addr, from))
        return;
    bool is_refused = path_is_refused(member);
    bool is_shorter = link->is_relayed && g->relay.family == ADDR_NONE;
    if (link->is_verified && !is_refused && !is_shorter)
        return;
    /* This packet is itself an answer, and path_on_answer has kept the better address. Another
     * probe would get another such answer, and so on without end. */
    if (link->is_verified && !is_shorter && link->answered_ms == g->now.mono_ms)
        return;
    bool is_ping_alone = is_refused && !outbox_has_probe(g, from, member->life->tag);
    if (len < (is_ping_alone ? QUESTION_BYTES : ANSWER_AND_QUESTION_BYTES))
        return;
    if (!probes_open_at(g, PROBE_PATH, member, from))
        path_probe(g, member, from);
}

void path_on_join(struct gossip *g, struct member *member, const struct addr *from)
{
    const struct link *link = link_of(g, member);
    if (!link->is_verified)
        path_probe(g, member, from);
    else if (!path_is_known(member, from))
        probes_at(g, PROBE_MOVED, member, from);
}

/* Returns true if we sent a JOIN to this address ourselves, so that an attacker cannot have chosen
 * it. */
static bool has_asked_at(const struct gossip *g, const struct addr *addr)
{
    const struct join *join = g->join;
    return addr_among(addr, join->seeds, join->seed_count) ||
           addr_among(addr, join->extra, join->extra_count);
}

void path_on_join_reply(struct gossip *g, struct member *member, const struct addr *from)
{
    struct link *link = link_of(g, member);
    if (path_is_known(member, from))
        return;
    if (!link->is_verified && has_asked_at(g, from)) {
        link->addr = *from;
        link->unanswered_bytes = 0;
    } else {
        probes_at(g, PROBE_MOVED, member, from);
    }
}

/* Switches to an address at which the member has answered. Ends probes of the old address, because
 * their failure would say nothing about the member. */
static void path_migrate(struct gossip *g, struct member *member, const struct addr *addr)
{
    static const enum probe_purpose turns[] = {PROBE_ROUND, PROBE_OBSERVER};
    struct probe *probe;
    member->link->addr = *addr;
    for (size_t i = 0; i < sizeof turns / sizeof *turns; i++)
        while ((probe = probes_open(g, turns[i], member)) != NULL)
            probes_end(g, probe);
}

void path_on_answer(struct gossip *g, struct member *member, const struct probe *probe)
{
    struct link *link = link_of(g, member);
    bool is_here = addr_equal(&link->addr, &probe->addr);
    /* The member answers a PING on the path on which it arrived. Do not compare the addresses: a
     * relay behind a NAT has two. */
    bool is_relayed = g->relay.family != ADDR_NONE;
    /* A relay is needed only if the member has not answered elsewhere since the probe began.
     * Otherwise the packet to its own address was just lost or late. */
    if (is_relayed && !is_here && link->answered_ms >= probe->began_ms)
        return;
    /* The same holds for a way through a router or the internet, if the member is next to us. */
    bool leaves_local = !is_here && link->is_verified && !link->is_relayed &&
                        is_local(g, member, &link->addr) && !is_local(g, member, &probe->addr);
    if (leaves_local && link->answered_ms >= probe->began_ms)
        return;
    bool has_moved = !is_here && (probe_is_elsewhere(probe) || link->is_relayed);
    bool was_direct = link->is_verified && !link->is_relayed;
    struct addr before = link->addr;
    if (has_moved)
        path_migrate(g, member, &probe->addr);
    if (has_moved && is_relayed && was_direct)
        probes_return(g, member, &before);
    else if (has_moved && leaves_local)
        probes_try_at(g, member, &before);
    if (is_here || has_moved) {
        link->is_verified = true;
        link->is_relayed = is_relayed;
    }
    if (addr_among(&probe->addr, member->life->addresses, member->life->address_count))
        link->is_refuted = false;
    if (has_moved)
        member_report(g, member);
}

bool path_has_family(const struct gossip *g, uint8_t family)
{
    for (size_t i = 0; i < g->config.address_count; i++)
        if (g->config.addresses[i].family == family)
            return true;
    return false;
}

void path_try_others(struct gossip *g, struct member *member)
{
    const struct life *life = member->life;
    struct addr known = path_address(g, member);
    for (size_t i = 0; i < life->address_count; i++)
        if (!addr_equal(&life->addresses[i], &known) && !own_has_address(g, &life->addresses[i]) &&
            path_has_family(g, life->addresses[i].family))
            probes_try_at(g, member, &life->addresses[i]);
}

void path_try_local(struct gossip *g, struct member *member)
{
    const struct life *life = member->life;
    struct link *link = link_of(g, member);
    if ((life->address_count == 1 && addr_equal(&link->addr, &life->addresses[0])) ||
        (link->direct_ms != 0 && g->now.mono_ms < link->direct_ms + LOCAL_TRY_MS) ||
        link->is_relayed || is_local(g, member, &link->addr))
        return;
    for (size_t i = 0; i < life->address_count; i++) {
        if (!is_in_our_network(g, &life->addresses[i]))
            continue;
        link->direct_ms = g->now.mono_ms;
        probes_at(g, PROBE_MOVED, member, &life->addresses[i]);
    }
}

void path_on_new_addresses(struct gossip *g, struct member *member)
{
    if (member->link != NULL)
        path_try_others(g, member);
}

void path_on_relayed(struct gossip *g, struct member *member, struct span seen_address)
{
    struct link *link = link_of(g, member);
    struct addr seen;
    if (link->direct_ms != 0 && g->now.mono_ms < link->direct_ms + RELAY_DIRECT_MS)
        return;
    link->direct_ms = g->now.mono_ms;
    if (wire_address_read(seen_address, &seen) && path_has_family(g, seen.family) &&
        !own_has_address(g, &seen))
        probes_at(g, PROBE_MOVED, member, &seen);
    path_try_others(g, member);
}

void path_on_relayed_ping(struct gossip *g, struct member *member, const struct addr *relay)
{
    const struct link *link = link_of(g, member);
    if (link->addr.family != ADDR_NONE && !link->is_relayed)
        probes_at(g, PROBE_MOVED, member, &link->addr);
    path_probe(g, member, relay);
}
