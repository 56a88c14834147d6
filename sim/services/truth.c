// SPDX-License-Identifier: Apache-2.0
/* truth.c - which processes run, where they listen, and which hosts can reach them */
#include "sim/services/services_impl.h"

/* The first byte of an address. On the LAN, the second is LAN_HOSTS or LAN_REMOTE. */
enum { NET_LAN = 10, NET_LOOPBACK = 127, NET_BRIDGE = 172, NET_SECOND = 192 };
enum { LAN_HOSTS = 101, LAN_REMOTE = 102 };

static struct addr address_in(uint8_t network, uint8_t subnet, size_t number)
{
    return (struct addr){ADDR_IPV4, {network, subnet, (uint8_t)(number >> 8), (uint8_t)number}, 0};
}

static struct addr bound_address(const struct service_host *host, enum service_binding binding,
                                 uint16_t port)
{
    struct addr all[BINDINGS] = {
        [BIND_ANY] = host->address,
        [BIND_LOOPBACK] = address_in(NET_LOOPBACK, 0, 1),
        [BIND_SECOND_NETWORK] = address_in(NET_SECOND, 168, host->node + 1),
        [BIND_BRIDGE] = address_in(NET_BRIDGE, 17, 2),
        [BIND_REMOTE] = address_in(NET_LAN, LAN_REMOTE, port),
    };

    all[binding].port = port;
    return all[binding];
}

static enum service_binding binding_of(const struct addr *addr)
{
    switch (addr->ip[0]) {
    case NET_LOOPBACK: return BIND_LOOPBACK;
    case NET_BRIDGE: return BIND_BRIDGE;
    case NET_SECOND: return BIND_SECOND_NETWORK;
    default: return addr->ip[1] == LAN_REMOTE ? BIND_REMOTE : BIND_ANY;
    }
}

/* Returns the host that gets the packets from `node` to this address, or SIZE_MAX. All remote
 * machines count as the host after the last node's. */
static size_t host_at(const struct services *services, size_t node, const struct addr *addr)
{
    if (binding_of(addr) == BIND_REMOTE)
        return services->nodes;
    for (size_t i = 0; i < services->nodes; i++) {
        const struct service_host *host = &services->hosts[(node + i) % services->nodes];
        struct addr own = bound_address(host, binding_of(addr), addr->port);

        if (addr_equal(&own, addr))
            return host->node;
    }
    return SIZE_MAX;
}

static const struct service *bound_process(const struct services *services, size_t host,
                                           enum service_binding binding, uint16_t port)
{
    const uint64_t *number = map_find(&services->listeners, host, binding, port);
    const struct service *owner =
        number == NULL || *number == 0 ? NULL : services->all[*number - 1];

    return owner == NULL || owner->state == SERVICE_STOPPED ? NULL : owner;
}

bool truth_is_working(const struct service *service)
{
    return !service->has_ended && service->server->state == SERVICE_WORKING;
}

struct addr truth_address(const struct service *service)
{
    const struct service_options *options = &service->options;

    return bound_address(&service->services->hosts[options->node], options->binding, options->port);
}

const struct service *truth_listener(const struct services *services, size_t node,
                                     const struct addr *addr)
{
    size_t host = host_at(services, node, addr);
    const struct service *exact = bound_process(services, host, binding_of(addr), addr->port);

    if (exact != NULL || binding_of(addr) >= BIND_BRIDGE)
        return exact;
    return bound_process(services, host, BIND_ANY, addr->port);
}

const struct service *truth_port_owner(const struct service *service)
{
    const struct services *services = service->services;
    const struct service_options *options = &service->options;
    size_t host = options->binding == BIND_REMOTE ? services->nodes : options->node;
    const uint64_t *number = map_find(&services->listeners, host, options->binding, options->port);

    return number == NULL || *number == 0 ? NULL : services->all[*number - 1];
}

static bool host_is_reachable(const struct services *services, size_t node, size_t host)
{
    const struct world *world = services->world;

    if (host == node)
        return true;
    if (host == SIZE_MAX || services->hosts[node].has_no_route)
        return false;
    if (host == services->nodes)
        return services->ignores_partitions || !services->hosts[node].is_isolated;
    return !world->nodes[host].is_powered_off &&
           (services->ignores_partitions || (!network_is_cut(&world->network, node, host) &&
                                             !network_is_cut(&world->network, host, node)));
}

unsigned truth_connect(const struct services *services, size_t node, const struct addr *addr)
{
    if (!host_is_reachable(services, node, host_at(services, node, addr)))
        return SEEN_SILENT;
    if (truth_listener(services, node, addr) != NULL)
        return SEEN_OPEN;
    return binding_of(addr) >= BIND_BRIDGE ? SEEN_SILENT : SEEN_CLOSED;
}

/* --- What a node can find out about its machine --- */

uint32_t truth_socket(const struct service *service, size_t node, const struct addr *addr)
{
    const struct service *owner = truth_listener(service->services, node, addr);

    return owner != NULL && node == service->options.node && service->options.binding < BIND_BRIDGE
               ? owner->socket
               : 0;
}

static bool host_source_of(void *context, const struct addr *to, struct addr *source)
{
    enum service_binding binding = binding_of(to);

    *source = binding == BIND_BRIDGE
                  ? address_in(NET_BRIDGE, 17, 1)
                  : bound_address(context, binding == BIND_REMOTE ? BIND_ANY : binding, 0);
    return true;
}

static bool host_listens_at(void *context, bool is_udp, const struct addr *addr)
{
    const struct service_host *host = context;

    return !is_udp && binding_of(addr) < BIND_BRIDGE &&
           (bound_process(host->services, host->node, BIND_ANY, addr->port) != NULL ||
            bound_process(host->services, host->node, binding_of(addr), addr->port) != NULL);
}

static void host_each_socket(void *context, bool is_udp, uint16_t port, socket_visitor *visit,
                             void *visit_context)
{
    for (enum service_binding binding = BIND_LOOPBACK; binding < BIND_BRIDGE; binding++) {
        struct addr candidate = bound_address(context, binding, port);

        if (host_listens_at(context, is_udp, &candidate))
            visit(visit_context, &candidate);
    }
}

struct machine truth_machine(const struct services *services, size_t node)
{
    return (struct machine){.advertised = &services->hosts[node].address,
                            .advertised_count = 1,
                            .context = &services->hosts[node],
                            .source_of = host_source_of,
                            .listens_at = host_listens_at,
                            .each_socket = host_each_socket};
}

/* --- Faults --- */

static void service_changed(struct service *service, const char *what)
{
    struct world *world = service->services->world;

    service->changed_us = world->now_us;
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, service->options.node, "service %s %s", service->id,
                  what);
}

bool service_set_state(struct service *service, enum service_state state)
{
    static const char *const names[] = {"works", "stops", "fails", "hangs"};
    struct services *services = service->services;
    struct service *server = service->server;
    const struct service_options *options = &server->options;
    size_t host = options->binding == BIND_REMOTE ? services->nodes : options->node;
    uint64_t *listener = map_put(&services->listeners, host, options->binding, options->port);

    if (server->has_ended ||
        (*listener != 0 && *listener != server->index + 1 &&
         !services->all[*listener - 1]->has_ended) ||
        (host < services->nodes && services->world->nodes[host].is_powered_off))
        return false;
    *listener = server->index + 1;
    if (state != server->state)
        service_changed(server, names[state]);
    if (server->state == SERVICE_STOPPED)
        server->socket = ++services->socket_count;
    server->state = state;
    return true;
}

void service_end(struct service *service)
{
    if (service->server == service)
        service_set_state(service, SERVICE_STOPPED);
    service->has_ended = true;
}

void service_lend_port(struct service *service)
{
    const struct service_options *options = &service->options;
    size_t host = options->binding == BIND_REMOTE ? service->services->nodes : options->node;

    service_set_state(service, SERVICE_STOPPED);
    *map_put(&service->services->listeners, host, options->binding, options->port) = 0;
    service->may_be_replaced = true;
}

bool service_has_ended(const struct service *service)
{
    return service->has_ended || service->server->has_ended;
}

void services_kill_host(struct services *services, size_t node)
{
    for (size_t i = 0; i < services->count; i++)
        if (services->all[i]->options.node == node &&
            services->all[i]->options.binding != BIND_REMOTE)
            service_end(services->all[i]);
    if (cluster_is_running(services->cluster, node))
        cluster_power_cut(services->cluster, node);
    services->world->nodes[node].is_powered_off = true;
}

void services_readdress(struct services *services, size_t node)
{
    services->hosts[node].address = address_in(NET_LAN, LAN_HOSTS, ++services->address_count);
    for (size_t i = 0; i < services->count; i++) {
        struct service *service = services->all[i];

        if (service->options.node == node && service->options.binding == BIND_ANY &&
            !service_has_ended(service)) {
            service->is_displaced = true;
            service_changed(service, "changes its address");
        }
    }
}

void services_set_route(struct services *services, size_t node, bool has_route)
{
    struct world *world = services->world;

    services->hosts[node].has_no_route = !has_route;
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, node, "service routes are %s",
                  has_route ? "restored" : "lost");
}

void services_ignore_partitions(struct services *services)
{
    services->ignores_partitions = true;
}
