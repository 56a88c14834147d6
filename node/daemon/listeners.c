// SPDX-License-Identifier: Apache-2.0
/* listeners.c - decides whether the node can listen on its addresses, at startup and for --check */
#include "node/daemon/listeners.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/daemon/config/data_choice.h"
#include "node/daemon/config/service_unit.h"
#include "node/daemon/roaming.h"
#include "node/system/net.h"

#define PRIVILEGED_PORTS 1024

const char *listeners_explain(int error)
{
    switch (error) {
    case EADDRINUSE:
        return "the port is already in use; choose other ports with --http and --bind to run "
               "a second node on this host";
    case EADDRNOTAVAIL: return "cannot listen: this host does not have that address";
    case EAFNOSUPPORT: return "cannot listen: this host does not support that address family";
    case EACCES:
    case EPERM: return "cannot listen: ports below 1024 require root or CAP_NET_BIND_SERVICE";
    default: return "cannot listen on that address";
    }
}

bool listeners_http_successor(const struct node_config *config, struct addr *addr)
{
    static const struct addr ipv4 = {.family = ADDR_IPV4, .ip = {127, 0, 0, 1}};
    struct addr next = *addr;

    if (config->access == ACCESS_OPEN || !roaming_successor(config, &next)) {
        if (!roaming_is_frozen(config, addr))
            return false;
        next = ipv4;
        next.port = addr->port;
    }
    if (addr_among(&next, config->http, config->http_count))
        return false;
    *addr = next;
    return true;
}

bool listeners_http_may_be_absent(const struct node_config *config)
{
    return net_is_loopback(&config->http[0]) || roaming_is_frozen(config, &config->http[0]);
}

/* As for --http, a loopback address in first place means that the others are optional. A member
 * with a key and saved data also starts without any, so that a late container bridge cannot keep it
 * out of its cluster. For other nodes, a missing address is more likely a mistake. */
bool listeners_dns_may_be_absent(const struct node_config *config)
{
    return net_is_loopback(&config->dns[0]) ||
           (config->key_file[0] != '\0' && config->data[0] != '\0');
}

bool listeners_check_interfaces(struct node_config *config, char error[ERROR_MAX_BYTES])
{
    for (size_t i = 0; i < config->interface_count; i++) {
        const struct config_interface *interface = &config->interfaces[i];

        if (interface->addr.family != ADDR_NONE)
            continue;
        (void)snprintf(error, ERROR_MAX_BYTES, "%s: the interface \"%s\" %s at the moment",
                       interface->option, interface->name,
                       if_nametoindex(interface->name) == 0 ? "does not exist"
                                                            : "has no usable address");
        if (interface->is_required)
            return false;
        config_warn(config, "%s; the node will listen on it when it is up", error);
    }
    return true;
}

/* --- Checking without starting --- */

struct listener {
    const char *option;
    int type;
    struct addr addr;
};

struct listeners {
    struct listener all[HTTP_LISTENERS_MAX + 2 * DNS_LISTENERS_MAX + 2 * NODE_ADDRESSES_MAX];
    size_t count;
};

static void listeners_add(struct listeners *listeners, const char *option, int type,
                          const struct addr *addrs, size_t count)
{
    for (size_t i = 0; i < count; i++)
        listeners->all[listeners->count++] = (struct listener){option, type, addrs[i]};
}

static bool listener_overlaps(const struct listener *a, const struct listener *b)
{
    return a->type == b->type && a->addr.family == b->addr.family && a->addr.port != 0 &&
           a->addr.port == b->addr.port &&
           (net_is_wildcard(&a->addr) || net_is_wildcard(&b->addr) ||
            memcmp(a->addr.ip, b->addr.ip, sizeof a->addr.ip) == 0);
}

void listeners_warn_of_shared_port(struct node_config *config)
{
    char text[NET_TEXT_BYTES];

    for (size_t i = 0; i < config->bind_count; i++)
        for (size_t k = 0; k < config->http_count; k++)
            if (listener_overlaps(&(struct listener){.addr = config->bind[i]},
                                  &(struct listener){.addr = config->http[k]}))
                config_warn(config,
                            "--http %s: --bind needs this TCP port for large transfers between "
                            "nodes; choose another port",
                            net_text(&config->http[k], text));
}

/* Binds a socket for a moment, and returns the errno or 0. The port may belong to the node that is
 * being checked, unless that is known to be stopped. */
static int listener_try(const struct listener *listener, bool is_stopped)
{
    struct addr addr = listener->addr;

    if (!is_stopped && addr.port >= PRIVILEGED_PORTS)
        addr.port = 0;
    int fd = net_open(listener->type, &addr);
    if (fd < 0)
        return errno == EADDRINUSE && !is_stopped ? 0 : errno;
    close(fd);
    return 0;
}

bool listeners_is_absent(struct addr addr)
{
    addr.port = 0;
    return listener_try(&(struct listener){.type = SOCK_DGRAM, .addr = addr}, false) ==
           EADDRNOTAVAIL;
}

/* Returns true if the node starts although this machine lacks the address. */
static bool listener_may_be_absent(const struct node_config *config, struct listener listener)
{
    if (strcmp(listener.option, "--bind") == 0)
        return roaming_gossip_successor(config, &listener.addr);
    if (strcmp(listener.option, "--dns") == 0)
        return listeners_dns_may_be_absent(config);
    return strcmp(listener.option, "--http") == 0 &&
           (listeners_http_may_be_absent(config) ||
            listeners_http_successor(config, &listener.addr));
}

static bool listener_check(struct node_config *config, const struct listener *listener, char *error)
{
    char text[NET_TEXT_BYTES];
    int why =
        listener_try(listener, config->data[0] != '\0' && !data_choice_is_in_use(config->data));

    (void)net_text(&listener->addr, text);
    if (why == EADDRINUSE) {
        config_warn(config,
                    "%s %s: another program is using this port; stop it before you start "
                    "the node",
                    listener->option, text);
    } else if (why == EADDRNOTAVAIL && listener_may_be_absent(config, *listener)) {
        /* --dns has a listener of each type, but needs only one warning. */
        if (listener->type == SOCK_DGRAM || strcmp(listener->option, "--dns") != 0)
            config_warn(config,
                        "%s %s: this host does not currently have that address; the node "
                        "starts without it",
                        listener->option, text);
    } else if (why != 0) {
        (void)snprintf(error, ERROR_MAX_BYTES, "%s %s: %s", listener->option, text,
                       listeners_explain(why));
        return service_unit_excuses(config, error);
    }
    return true;
}

bool listeners_check(struct node_config *config, char *error)
{
    struct listeners listeners = {.count = 0};
    char text[NET_TEXT_BYTES], other[NET_TEXT_BYTES];

    listeners_add(&listeners, "--bind", SOCK_DGRAM, config->bind, config->bind_count);
    listeners_add(&listeners, "--http", SOCK_STREAM, config->http, config->http_count);
    listeners_add(&listeners, "--stun", SOCK_DGRAM, config->stun, config->stun_count);
    listeners_add(&listeners, "--dns", SOCK_DGRAM, config->dns, config->dns_count);
    listeners_add(&listeners, "--dns", SOCK_STREAM, config->dns, config->dns_count);
    for (size_t i = 0; i < listeners.count; i++) {
        const struct listener *listener = &listeners.all[i];

        for (const struct listener *earlier = listeners.all; earlier < listener; earlier++) {
            if (!listener_overlaps(earlier, listener))
                continue;
            (void)snprintf(error, ERROR_MAX_BYTES, "%s %s: %s %s already uses this port",
                           listener->option, net_text(&listener->addr, text), earlier->option,
                           net_text(&earlier->addr, other));
            return false;
        }
        if (!listener_check(config, listener, error))
            return false;
    }
    return true;
}
