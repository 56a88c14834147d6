// SPDX-License-Identifier: Apache-2.0
/* machine.c - applies the maintenance of a whole machine to the peers that run on it */
#include "gossip/lease/machine.h"

#include "base/buffer.h"
#include "gossip/base/ip_text.h"
#include "gossip/core/core.h"
#include "gossip/membership/members.h"
#include "gossip/wire/peer_health.h"

/* Where a peer runs: the host that it is listed at, and the address that is checked. */
struct location {
    struct span name;
    struct addr listed, checked;
};

static bool ip_is_among(struct addr addr, const struct addr *all, size_t count)
{
    for (size_t i = 0; i < count && addr.family != ADDR_NONE && !addr_is_loopback(&addr); i++)
        if (addr_is_same_host(&addr, &all[i]))
            return true;
    return false;
}

static bool is_on_machine_of(const struct location *at, const struct life *node)
{
    size_t len = node->name.len;
    bool is_named = at->listed.family == ADDR_NONE && at->name.len >= len &&
                    span_equal(span_of(at->name.data, len), node->name) &&
                    (at->name.len == len || at->name.data[len] == '.');
    return is_named || ip_is_among(at->listed, node->addresses, node->address_count) ||
           ip_is_among(at->checked, node->addresses, node->address_count);
}

static bool ip_is_in_network(const struct addr *addr, const struct addr *network, unsigned bits)
{
    for (unsigned i = 0; i < bits; i++)
        if (((addr->ip[i / 8] ^ network->ip[i / 8]) & 0x80 >> i % 8) != 0)
            return false;
    return bits > 0 && addr->family == network->family;
}

/* A bridge at which the node advertises itself also leads to other nodes' peers. */
static bool is_on_own_bridge(const struct gossip *g, const struct location *at,
                             const struct interface_addr *own)
{
    return (ip_is_in_network(&at->listed, &own->addr, own->bridge_bits) ||
            ip_is_in_network(&at->checked, &own->addr, own->bridge_bits)) &&
           !ip_is_among(own->addr, g->config.addresses, g->config.address_count);
}

/* Other machines may have these addresses too, so they count only for peers that registered here.
 */
static bool is_on_own_interface(const struct gossip *g, const struct location *at)
{
    for (size_t i = 0; i < g->config.maintenance.address_count; i++) {
        const struct interface_addr *own = &g->config.maintenance.addresses[i];
        if (ip_is_among(at->listed, &own->addr, 1) || ip_is_among(at->checked, &own->addr, 1) ||
            is_on_own_bridge(g, at, own))
            return true;
    }
    return span_equal(at->name, span_of_text("localhost")) || addr_is_loopback(&at->listed) ||
           addr_is_loopback(&at->checked);
}

static const struct life *life_in_maintenance(const struct member *member)
{
    return member->life->is_in_maintenance && !member->is_dismissed ? member->life : NULL;
}

static bool node_is_running(const struct gossip *g, const struct member *member)
{
    return member == g->members->self || member_is_live(g, member);
}

/* An IP address alone is not enough, because several nodes may share one. */
static bool node_has_place_of(const struct life *node, const struct life *old,
                              const struct location *at)
{
    for (size_t i = 0; i < node->address_count && old->address_count > 0; i++)
        if (addr_equal(&node->addresses[i], &old->addresses[0]))
            return true;
    return span_equal(node->name, old->name) && is_on_machine_of(at, node);
}

/* Returns the node that has replaced `old`, or else `old`. A replacement still counts after it has
 * stopped, or its next restart would bring the old maintenance back. */
static const struct member *node_successor(const struct gossip *g, const struct member *old,
                                           const struct location *at)
{
    const struct member *latest = old;
    for (size_t i = 0; i < g->members->count && !node_is_running(g, latest); i++) {
        const struct member *each = g->members->ring[i];
        if ((node_is_running(g, each) || each->life->epoch > latest->life->epoch) &&
            node_has_place_of(each->life, old->life, at))
            latest = each;
    }
    return latest;
}

/* Returns the node that now decides on the maintenance which the node `tag` began, or NULL. If that
 * one is forgotten, only the peer's address shows where it was. */
static const struct member *node_in_charge(struct gossip *g, uint64_t tag,
                                           const struct location *at)
{
    const struct member *old = members_find_machine(g, tag);
    bool is_forgotten = machine_is_forgotten(g, tag);
    for (size_t i = 0; is_forgotten && i < g->members->count; i++) {
        const struct member *each = g->members->ring[i];
        if (node_is_running(g, each) && is_on_machine_of(at, each->life))
            return each;
    }
    return old != NULL ? node_successor(g, old, at) : NULL;
}

bool machine_is_forgotten(const struct gossip *g, uint64_t tag)
{
    const struct member *member = members_find(g, tag);
    return member == NULL || member->is_dismissed;
}

/* Returns the node of the peer's machine if that is in maintenance, or NULL. This node comes first,
 * because it may have replaced a dead one at the same address. */
static const struct life *machine_find(const struct gossip *g, struct location at,
                                       const struct health *health)
{
    const struct members *members = g->members;
    if (is_on_machine_of(&at, members->self->life) ||
        (health->check == CHECK_OWN && is_on_own_interface(g, &at)))
        return life_in_maintenance(members->self);
    const struct life *found = NULL; /* the lowest tag, so that all nodes choose the same one */
    const struct member *member;
    LIST_FOREACH(member, &members->in_maintenance, dossier->in_maintenance)
        if (!member->is_dismissed && is_on_machine_of(&at, member->life) &&
            (found == NULL || member->life->tag < found->tag) &&
            node_successor(g, member, &at) == member)
            found = member->life;
    return found;
}

/* Encoding the health data removes a character that this cuts in two. */
static struct span machine_reason(const struct life *node, struct buffer *text)
{
    buffer_add_text(text, "machine ");
    buffer_add_span(text, node->name);
    buffer_add_text(text, node->maintenance_reason.len > 0 ? ": " : "");
    buffer_add_span(text, node->maintenance_reason);
    return span_of(text->data,
                   text->len < HEALTH_REASON_MAX_BYTES ? text->len : HEALTH_REASON_MAX_BYTES);
}

bool machine_apply(struct gossip *g, struct record *record, uint64_t since_ms,
                   uint8_t room[STATEMENT_MAX_BYTES])
{
    char reason[2 * (NODE_NAME_MAX_BYTES + HEALTH_REASON_MAX_BYTES)];
    uint8_t data[OBSERVED_MAX_BYTES];
    struct buffer text;
    struct health health;
    if (record->machine == 0 && LIST_EMPTY(&g->members->in_maintenance))
        return false;
    (void)health_read(record, &health);
    struct location at = {record->peer.address, ip_text_parse(record->peer.address), health.at};
    /* An adopted peer stays in maintenance until its machine's node is known to have ended that. */
    const struct member *known =
        record->machine != 0 ? node_in_charge(g, record->machine, &at) : NULL;
    if (known == NULL && health.report.is_in_maintenance)
        return false;
    const struct life *node = known != NULL && known->life->is_in_maintenance
                                  ? known->life
                                  : machine_find(g, at, &health);
    if (node == NULL && record->machine == 0)
        return false;
    buffer_init_in(&text, reason, sizeof reason);
    uint64_t machine_before = record->machine;
    record->machine = node != NULL ? node->tag : 0;
    health.by = record->home;
    health.report.is_in_maintenance = node != NULL;
    health.report.reason = node != NULL ? machine_reason(node, &text) : (struct span){0};
    if (span_equal(health_write(&health, data), statement_observed(record)))
        return record->machine != machine_before;
    health.since_ms = since_ms;
    statement_observe(record, health_write(&health, data), room, STATEMENT_MAX_BYTES);
    return true;
}
