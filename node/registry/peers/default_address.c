// SPDX-License-Identifier: Apache-2.0
/* default_address.c - chooses the address of a peer that registers over loopback without one */
#include "node/registry/peers/default_address.h"

#include "node/system/listening.h"

/* Members that are down count too, so that a peer's address does not depend on which machines were
 * running when it registered. */
static bool has_other_machine(const struct view *view)
{
    for (size_t i = 0; i < view->member_count; i++) {
        const struct view_member *member = view->members[i];

        if (!member->is_self && member->addr.family != ADDR_NONE &&
            !net_is_loopback(&member->addr) && !net_is_own(&member->addr))
            return true;
    }
    return false;
}

/* Returns the first advertised address that belongs to this machine, or NULL. Unless `port` is 0,
 * something must listen there. Skips a router's address, which may forward only the node's port. */
static const struct addr *advertised_find(const struct alive *self, uint16_t port)
{
    for (size_t i = 0; i < self->address_count; i++) {
        struct addr addr = self->addresses[i];

        addr.port = port;
        if (!net_is_loopback(&addr) && net_is_own(&addr) && (port == 0 || listening_at(&addr)))
            return &self->addresses[i];
    }
    return NULL;
}

void default_address_choose(const struct view *view, struct registration_body *body)
{
    struct peer_description *peer = &body->registration.peer;
    struct addr loopback = body->default_loopback;

    if (loopback.family == ADDR_NONE || !has_other_machine(view))
        return;
    const struct view_member *self = view_member_find(view, view->own_tag);
    if (self == NULL)
        return;
    const struct addr *chosen = advertised_find(&self->alive, peer->port);
    loopback.port = peer->port;
    if (chosen != NULL) {
        if (!net_is_own(&self->alive.addresses[0]))
            body->address_doubt = "this machine is behind NAT";
    } else if (!listening_at(&loopback) && (chosen = advertised_find(&self->alive, 0)) != NULL) {
        body->address_doubt = "nothing listens on its port there yet";
    } else {
        chosen = &loopback;
        body->address_doubt = "only this machine can reach it there";
    }
    peer->address = span_of_text(net_host_text(chosen, body->from));
}
