// SPDX-License-Identifier: Apache-2.0
/* invite_addresses.c - lists every address at which an invited machine may reach this node */
#include "node/daemon/invite_addresses.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "node/daemon/config/advertise_choice.h"
#include "node/daemon/config/advertised.h"
#include "node/system/net.h"
#include "node/system/own_address.h"

/* Addresses to list for a wildcard. A host with containers can have dozens, and an invited machine
 * waits for each one that it cannot reach. */
#define PER_FAMILY_MAX 4
/* Leaves room for a host name and a public address of each family. */
#define LOCAL_MAX (PLACES_MAX - 3)

static void place_add(struct places *places, const char *host, unsigned port)
{
    if (places->count == PLACES_MAX)
        return;
    char *text = places->all[places->count];
    snprintf(text, sizeof places->all[0], strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host,
             port);
    for (size_t i = 0; i < places->count; i++)
        if (strcmp(places->all[i], text) == 0)
            return;
    places->count++;
}

/* Adds the address of a socket. For a wildcard, adds this machine's current addresses instead,
 * beginning with that of the default route. */
static void places_add_bound(struct places *places, const struct addr *bound)
{
    struct addr own[1 + PER_FAMILY_MAX] = {*bound};
    char host[NET_TEXT_BYTES];
    size_t count = 1;

    if (net_is_wildcard(bound)) {
        count = own_address_default(bound->family, own) ? 1 : 0;
        count += own_address_list(NULL, bound->family, own + count, PER_FAMILY_MAX);
    }
    for (size_t i = 0; i < count && places->count < LOCAL_MAX; i++)
        place_add(places, net_host_text(&own[i], host), bound->port);
}

/* Adds what --advertise names: with this port, or with the advertised one if `port` is 0. */
static void places_add_public(struct places *places, const struct daemon *daemon, unsigned port)
{
    const char *name = daemon->config->advertise_name.host;
    bool is_host_name = name[0] != '\0' && if_nametoindex(name) == 0;
    unsigned named_port = port != 0 ? port : daemon->config->advertise_name.port;
    char host[NET_TEXT_BYTES];

    for (size_t i = 0; i < daemon->udp->count; i++) {
        const struct addr *addr = &daemon->roaming.advertised[i];
        /* An own address is listed already if the HTTP port is open there. */
        bool is_listed = port != 0 && !is_host_name && net_is_own(addr);

        if (is_host_name && daemon->roaming.is_pending)
            place_add(places, name, named_port != 0 ? named_port : addr->port);
        else if (!daemon->roaming.follows_local[i] && !net_is_loopback(addr) && !is_listed)
            place_add(places, is_host_name ? name : net_host_text(addr, host),
                      port != 0 ? port : addr->port);
    }
}

void invite_addresses_gossip(const struct daemon *daemon, struct places *places)
{
    const struct http_options *http = &daemon->http_options;
    const struct udp *udp = daemon->udp;
    char host[NET_TEXT_BYTES];

    places->count = 0;
    /* The new node gets its invitation from an HTTP address, so that one is certain to work. */
    for (size_t i = 0; i < http->listener_count && places->count < PER_FAMILY_MAX; i++) {
        const struct addr *addr = &http->http[i];
        const struct addr *bound = net_of_family(udp->addrs, udp->count, addr->family);

        if (bound != NULL && net_is_wildcard(bound) && !net_is_wildcard(addr) &&
            advertised_is_open(addr))
            place_add(places, net_host_text(addr, host), bound->port);
    }
    /* A node that joined through another network would take that for the cluster's. */
    bool is_enough = advertise_choice_is_automatic(daemon->config) && places->count > 0;
    for (size_t i = 0; i < udp->count && !is_enough; i++)
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): udp_open limits the count */
        places_add_bound(places, &udp->addrs[i]);
    places_add_public(places, daemon, 0);
    if (places->count == 0) /* the machine is offline */
        place_add(places, net_host_text(&http->api.gossip[0], host), http->api.gossip[0].port);
    for (size_t i = 0; i < daemon->config->seed_count; i++)
        place_add(places, daemon->config->seeds[i].host, daemon->config->seeds[i].port);
}

void invite_addresses_http(const struct daemon *daemon, struct places *places)
{
    const struct http_options *http = &daemon->http_options;

    places->count = 0;
    for (size_t i = 0; i < http->listener_count; i++)
        if (advertised_is_open(&http->http[i]))
            places_add_bound(places, &http->http[i]);
    if (places->count > 0)
        places_add_public(places, daemon, advertised_http(http->http, http->listener_count)->port);
}
