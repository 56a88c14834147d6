// SPDX-License-Identifier: Apache-2.0
/* default_address.c - applies the rules of gossip/health/placement.h to this machine */
#include "node/registry/peers/default_address.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "node/cluster/cluster_network.h"
#include "node/cluster/view/choice.h"
#include "node/cluster/view/loopback_address.h"
#include "node/registry/api/api_command.h"
#include "node/system/listening.h"
#include "node/system/own_address.h"

/* The work of one follow_step, which takes about a millisecond, in peers that it skips. A peer
 * costs more if its record must be read, or if it is registered here. */
#define FOLLOW_BUDGET      32768
#define FOLLOW_RECORD_COST 8
#define FOLLOW_LEASE_COST  1024

static bool machine_source_of(void *context, const struct addr *to, struct addr *source)
{
    (void)context;
    return own_address_towards(to, source);
}

static bool machine_listens_at(void *context, bool is_udp, const struct addr *addr)
{
    (void)context;
    return listening_at(is_udp ? IPPROTO_UDP : IPPROTO_TCP, addr);
}

static void machine_each_socket(void *context, bool is_udp, uint16_t port, socket_visitor *visit,
                                void *visit_context)
{
    (void)context;
    listening_each(is_udp ? IPPROTO_UDP : IPPROTO_TCP, port, visit, visit_context);
}

static struct machine this_machine(const struct api *api)
{
    static const struct alive unknown = {.addresses = {{ADDR_IPV4, {127, 0, 0, 1}, 0}},
                                         .address_count = 1};
    const struct view_member *self = view_member_find(&api->view, api->view.own_tag);
    const struct alive *alive = self != NULL && self->statement != NULL ? &self->alive : &unknown;

    return (struct machine){.advertised = alive->addresses,
                            .advertised_count = alive->address_count,
                            .source_of = machine_source_of,
                            .listens_at = machine_listens_at,
                            .each_socket = machine_each_socket,
                            .default_address = own_address_default,
                            .interface_ipv6 = own_address_interface_ipv6,
                            .is_internal = own_address_is_internal,
                            .has = net_is_own};
}

/* Members that are down count too, and so do seeds that have yet to respond, so that a peer's
 * address does not depend on which machines are running. */
static bool has_other_machine(const struct api *api)
{
    return choice_has_other_machine(&api->view) ||
           (api->view.member_count <= 1 && api->options.has_remote_seed);
}

bool default_address_is_unreachable(const struct api *api, const struct peer_description *peer)
{
    return loopback_address_matches(peer->address) && has_other_machine(api);
}

static bool address_parse(const struct peer_description *peer, struct addr *out)
{
    char text[NET_TEXT_BYTES];

    snprintf(text, sizeof text, "%.*s", (int)peer->address.len, (const char *)peer->address.data);
    return peer->address.len < sizeof text && net_parse(text, peer->port, out);
}

bool default_address_is_shared(const struct api *api, const struct peer_description *peer,
                               const struct addr *target)
{
    struct machine machine = this_machine(api);
    struct addr listed;

    return (!address_parse(peer, &listed) || addr_is_same_host(&listed, target)) &&
           placement_is_shared(&machine, target);
}

void default_address_place(const struct api *api, struct gossip_registration *registration)
{
    struct placement *placement = &registration->peer.placement;
    struct health health;

    if (!health_of_seen(registration->seen, api->view.own_tag, &health) ||
        health.at.family == ADDR_NONE || health.check != CHECK_OWN)
        return;
    if (placement->origin != placement_origin(api->view.own_tag))
        *placement = (struct placement){.origin = placement_origin(api->view.own_tag)};
    placement->is_pinned = !default_address_is_shared(api, &registration->peer, &health.at);
    if (placement->is_local && placement->listener == 0)
        placement->listener = listening_socket(&health.at, 0);
}

/* Without --trust-proxy, the node checks no address that might be a proxy's (peer_record.h). */
static void target_choose(const struct api *api, const struct addr *listed, struct addr *target)
{
    struct machine machine = this_machine(api);
    struct addr chosen = *target;

    placement_choose_target(&machine, listed, &chosen);
    if (api->options.knows_proxies || net_is_loopback(&chosen) || net_is_own(&chosen))
        *target = chosen;
}

static void address_replace(const struct machine *machine, struct registration_body *body,
                            struct addr *listed)
{
    struct peer_description *peer = &body->registration.peer;
    struct addr chosen = *listed;

    /* A loopback address is only where the request came from, unless the port is open there. */
    if (net_is_loopback(listed) && !listening_at(IPPROTO_TCP, listed))
        chosen = (struct addr){.port = peer->port};
    bool is_open = placement_choose_address(machine, &chosen);
    if (chosen.family == ADDR_NONE)
        chosen = *listed;
    if (peer->is_signed && !addr_equal(&chosen, listed))
        body->address_doubt = "the node cannot replace a signed address with a better one";
    else if (net_is_loopback(&chosen))
        body->address_doubt = "only this machine can reach it there";
    else if (!is_open)
        body->address_doubt = listening_is_available()
                                  ? "nothing listens on its port there yet"
                                  : "without sock_diag, the node cannot see where it listens";
    else if (!net_is_own(&machine->advertised[0]))
        body->address_doubt = "this machine is behind NAT";
    for (size_t i = 0; i < machine->advertised_count; i++)
        body->is_at_advertised |= addr_is_same_host(&chosen, &machine->advertised[i]);
    if (peer->is_signed)
        return;
    *listed = chosen;
    peer->address = span_of_text(net_host_text(listed, body->from));
}

/* Returns true if only another loopback address than the checked one has the port open, such as
 * 127.0.1.1, which Debian gives to the host's own name. */
static bool is_on_other_loopback(const struct addr *listed, const struct addr *target)
{
    return net_is_loopback(listed) && listening_at(IPPROTO_TCP, listed) &&
           !listening_at(IPPROTO_TCP, target);
}

void default_address_choose(const struct api *api, struct registration_body *body)
{
    struct gossip_registration *registration = &body->registration;
    struct peer_description *peer = &registration->peer;
    struct machine machine = this_machine(api);
    uint8_t room[OBSERVED_MAX_BYTES];
    struct health health;
    struct addr listed;

    (void)health_of_seen(registration->seen, 0, &health);
    bool has_check = health.at.family != ADDR_NONE, is_local = net_is_loopback(&body->source);
    /* Lookups must know whose loopback address this is, even without a check. */
    if (is_local && !has_check && peer->port > 0 && loopback_address_matches(peer->address))
        peer->placement =
            (struct placement){.origin = placement_origin(api->view.own_tag), .is_local = true};
    if ((!has_check && !body->has_default_address) || !address_parse(peer, &listed))
        return;
    /* A fallback of another machine stays, because the request then came through a tunnel. */
    bool is_chosen =
        is_local && body->has_default_address && (net_is_loopback(&listed) || net_is_own(&listed));
    bool has_others = has_other_machine(api);
    if (is_chosen && has_others)
        address_replace(&machine, body, &listed);
    body->is_private = has_others && !net_is_loopback(&listed) &&
                       (has_check || is_chosen || addr_is_same_host(&listed, &body->source)) &&
                       !placement_is_shared(&machine, &listed);
    is_local = is_local && (!has_check || net_is_own(&body->source));
    if (is_local && peer->port > 0 &&
        (is_chosen ||
         (has_check && (net_is_own(&listed) || is_on_other_loopback(&listed, &health.at)))))
        peer->placement = (struct placement){.origin = placement_origin(api->view.own_tag),
                                             .is_local = true,
                                             .is_chosen = is_chosen && !peer->is_signed};
    /* A container on this machine has registered a port that the machine publishes for it. */
    bool is_published = body->is_checked_elsewhere && api->options.knows_proxies &&
                        addr_is_routable(&body->source) && !net_is_own(&body->source) &&
                        !placement_is_shared(&machine, &body->source) &&
                        !net_is_loopback(&listed) && net_is_own(&listed);
    body->is_checked_elsewhere &= !is_published;
    body->is_checked_on_bridge = is_published && has_others && health.at.port != peer->port;
    if (is_published && health.at.port == peer->port)
        health.at = listed;
    else if (has_check && peer->placement.is_local &&
             (has_others || listening_at(IPPROTO_TCP, &listed)))
        target_choose(api, &listed, &health.at);
    else
        return;
    body->is_checked_elsewhere &= !addr_is_same_host(&health.at, &listed);
    struct span seen = health_write(&health, room);
    registration->seen = span_of(memcpy(body->seen, seen.data, seen.len), seen.len);
}

bool default_address_warning(const struct registration_body *body, char out[BODY_WARNING_MAX_BYTES])
{
    struct span address = body->registration.peer.address;
    char text[CLUSTER_NETWORK_WARNING_BYTES];

    if (body->registration.peer.port == 0)
        return false;
    /* While the node advertises the wrong network, it takes the right one for a private one. */
    bool is_affected =
        body->is_at_advertised || (body->is_private && body->registration.peer.placement.is_chosen);
    if (is_affected && cluster_network_warning(text) != NULL)
        snprintf(out, BODY_WARNING_MAX_BYTES, "address: %s", text);
    else if (body->address_doubt != NULL)
        snprintf(
            out, BODY_WARNING_MAX_BYTES,
            "address: the peer is listed at %.*s, but %s. Make the service listen on an address "
            "that other machines can reach before it registers, or specify its address.",
            (int)address.len, (const char *)address.data, body->address_doubt);
    else if (body->is_private)
        snprintf(out, BODY_WARNING_MAX_BYTES,
                 "address: %.*s is not on the nodes' network, so other machines may not reach it, "
                 "and no other node takes over its check. For a container, publish the port, and "
                 "set address and port to the host's (--address, --port). If the node is in a "
                 "container, it needs the host's network.",
                 (int)address.len, (const char *)address.data);
    else
        return false;
    return true;
}

/* Behind NAT or a host name, only the check's address shows where the server is. */
static bool is_reachable_here(const struct api *api, const struct view_peer *peer)
{
    struct record record;
    struct health health;
    struct addr listed;

    statement_record_of(peer->record, &record);
    (void)health_read(&record, &health);
    if (record.peer.port == 0 || record.peer.is_visitor ||
        loopback_address_matches(record.peer.address))
        return false;
    if (!address_parse(&record.peer, &listed) || choice_is_remote(&listed)) {
        if (record.home != api->view.own_tag || health.at.family == ADDR_NONE ||
            choice_is_remote(&health.at))
            return false;
        listed = health.at;
    }
    /* A port that the firewall forwards to a container has no socket. */
    return listening_at(IPPROTO_TCP, &listed) || listening_at(IPPROTO_UDP, &listed) ||
           (!peer->is_unhealthy && (health_state_of(health.sight) == HEALTH_HEALTHY ||
                                    health.report.state == HEALTH_HEALTHY));
}

const struct view_peer *default_address_find_better(const struct api *api,
                                                    const struct registration_body *body)
{
    const struct peer_description *peer = &body->registration.peer;

    if (peer->port == 0 || !loopback_address_matches(peer->address) ||
        choice_is_remote(&body->source) || !has_other_machine(api))
        return NULL;
    const struct view_peer *other = view_peer_find(&api->view, peer->peer_id);
    /* An instance that was accepted before may reconnect. */
    if (other != NULL && choice_has_loopback_address(other))
        return NULL;
    if (other != NULL && is_reachable_here(api, other))
        return other;
    const struct view_archetype *service =
        peer->archetype_count > 0 ? view_archetype_find(&api->view, peer->archetypes[0]) : NULL;
    if (service == NULL)
        return NULL;
    struct peer_order_place place = peer_order_after(view_instances_of(service), span_of("", 0));
    while ((other = peer_order_next(view_instances_of(service), &place)) != NULL)
        if (is_reachable_here(api, other))
            return other;
    return NULL;
}

void default_address_update(struct api *api, const struct record *record)
{
    struct machine machine = this_machine(api);
    struct peer_description peer = record->peer;
    char text[NET_TEXT_BYTES];
    struct addr before, listed;
    struct health health;

    (void)health_read(record, &health);
    bool is_local = (peer.placement.is_local || peer.placement.is_chosen) &&
                    peer.placement.origin == placement_origin(api->view.own_tag);
    if (!(is_local || health_data_lacks_placement(record, api->view.own_tag)) ||
        !address_parse(&peer, &before) || !has_other_machine(api) ||
        !(is_local ||
          (!net_is_loopback(&before) && net_is_own(&before) && listening_at(IPPROTO_TCP, &before))))
        return;
    listed = before;
    if (peer.placement.is_chosen)
        (void)placement_choose_address(&machine, &listed);
    struct addr target = health.at;
    if (target.family != ADDR_NONE)
        target_choose(api, &listed, &target);
    if (!addr_equal(&listed, &before))
        peer.address = span_of_text(net_host_text(&listed, text));
    bool is_pinned = target.family != ADDR_NONE && !default_address_is_shared(api, &peer, &target);
    if (!addr_equal(&listed, &before) || !addr_equal(&target, &health.at) ||
        is_pinned != peer.placement.is_pinned)
        (void)api_tell_core(
            api, &(struct gossip_command){
                     .kind = GOSSIP_RELOCATE,
                     .relocation = {peer.peer_id, record->seq, peer.address, target, is_pinned}});
}

/* Continues a pass over the peers that have a lease here, or else over all others. */
static void follow_step(struct api *api, struct blob **last, bool has_lease)
{
    const struct view_peer *peer = NULL;
    struct record record;
    struct peer_order_place place = peer_order_after(
        &api->view.peers, *last != NULL ? statement_peer_id_of(blob_span(*last)) : span_of("", 0));

    for (size_t work = 0; work < FOLLOW_BUDGET; work++) {
        if ((peer = peer_order_next(&api->view.peers, &place)) == NULL)
            break;
        if ((peer->lease != 0) != has_lease)
            continue;
        statement_record_of(peer->record, &record);
        default_address_update(api, &record);
        work += has_lease || record.peer.placement.origin == placement_origin(api->view.own_tag)
                    ? FOLLOW_LEASE_COST
                    : FOLLOW_RECORD_COST;
    }
    blob_release(*last);
    *last = peer != NULL ? blob_retain(peer->record) : NULL;
}

void default_address_follow(struct api *api, struct address_follower *follower)
{
    if (!view_is_complete(&api->view) || !has_other_machine(api))
        return;
    follow_step(api, &follower->last_leased, true);
    /* Other nodes may have adopted peers of this machine. Finding those takes reading all records,
     * so do it only once for each address of this node. */
    const struct addr *advertised = this_machine(api).advertised;
    if (follower->last_adopted == NULL) {
        if (addr_equal(&follower->advertised, advertised))
            return;
        follower->advertised = *advertised;
    }
    follow_step(api, &follower->last_adopted, false);
}
