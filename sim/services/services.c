// SPDX-License-Identifier: Apache-2.0
/* services.c - creates services, and passes the nodes' events and the time on to them */
#include "sim/services/services_impl.h"

#include "sim/base/memory.h"

#include <stdio.h>

enum { NODE_CHECK_PLACES = 64, SERVICE_TTL_S = 15, FIRST_PORT = 10000 };

static void listing_clear(struct service *service, size_t node)
{
    service_probe_cancel(service, node);
    blob_release(service->listings[node].record);
    service->listings[node] = (struct listing){0};
}

/* Forgets what a node knew before it stopped. */
static void life_follow(struct services *services, size_t node)
{
    const struct node *it = &services->world->nodes[node];
    struct service_host *host = &services->hosts[node];
    uint64_t life = it->core == NULL ? 0 : it->lives;

    if (host->life == life)
        return;
    host->life = life;
    host->impaired_us = services->world->now_us;
    for (size_t i = 0; i < services->count; i++) {
        if (life != 0)
            traffic_limits_on_start(services->all[i], node);
        listing_clear(services->all[i], node);
    }
}

static bool services_on_event(struct guest *guest, size_t node, const struct gossip_event *event)
{
    struct services *services = (struct services *)guest;
    struct service *service = NULL;

    if (node >= services->nodes)
        return false;
    life_follow(services, node);
    switch (event->kind) {
    case GOSSIP_EVENT_HOME: listing_on_home(services, node, event); break;
    case GOSSIP_EVENT_CHECK:
        service = listing_service(services, event->check.record);
        if (service != NULL)
            service_probe_start(service, node, event);
        break;
    case GOSSIP_EVENT_LEASE_END:
        service = listing_service(services, event->heartbeat.record);
        if (service != NULL)
            traffic_limits_on_lease_end(service, node);
        break;
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE:
    case GOSSIP_EVENT_PEER_DOWN:
        service = listing_service(services, event->peer.record);
        if (service == NULL)
            break;
        check_traffic_event(service, node, event);
        listing_set(service, node,
                    event->kind == GOSSIP_EVENT_PEER_DOWN ? NULL : event->peer.record);
        break;
    default: break;
    }
    return false;
}

static void services_on_due(struct guest *guest, struct heap_entry *entry)
{
    struct services *services = (struct services *)guest;

    if (entry != &services->step) {
        service_probe_finish((struct service_probe *)entry);
        return;
    }
    heap_insert(&services->world->heap, entry, services->world->now_us + SERVICES_STEP_US);
    for (size_t i = 0; i < services->count; i++)
        service_client_step(services->all[i]);
    for (size_t i = 0; i < services->nodes; i++)
        life_follow(services, i);
    contact_step(services);
    check_traffic_step(services);
    wrong_traffic_step(services);
}

static void services_free(struct guest *guest)
{
    struct services *services = (struct services *)guest;

    for (size_t i = 0; i < services->count; i++) {
        for (size_t node = 0; node < services->nodes; node++)
            listing_clear(services->all[i], node);
        free(services->all[i]->listings);
        free(services->all[i]);
    }
    heap_remove(&services->world->heap, &services->step);
    map_free(&services->service_of);
    map_free(&services->listeners);
    map_free(&services->home_of);
    free(services->homes);
    free(services->cut_us);
    free(services->hosts);
    free(services->all);
    free(services);
}

struct services *services_new(struct cluster *cluster)
{
    struct services *services = memory_new(1, sizeof(*services));
    struct world *world = cluster_world(cluster);
    size_t nodes = world->options.nodes - world->options.foreign;

    assert(world->running == 0 && world->guest == NULL);
    *services = (struct services){.guest = {services_on_event, services_on_due, services_free},
                                  .step.kind = HEAP_GUEST,
                                  .cluster = cluster,
                                  .world = world,
                                  .random = random_stream(cluster_seed(cluster), 'V'),
                                  .nodes = nodes,
                                  .hosts = memory_new(nodes, sizeof(*services->hosts)),
                                  .cut_us = memory_new(nodes * nodes, sizeof(uint64_t))};
    for (size_t i = 0; i < nodes; i++) {
        services->hosts[i] = (struct service_host){.services = services, .node = i};
        services->hosts[i].address = address_of_node(i);
    }
    world->guest = &services->guest;
    world->config.check_places = NODE_CHECK_PLACES;
    world->config.takes_over_checks = true;
    heap_insert(&world->heap, &services->step, world->now_us + SERVICES_STEP_US);
    return services;
}

static struct service_options options_complete(struct service_options options, size_t index)
{
    assert(options.archetype < SERVICE_ARCHETYPES);
    if (options.server != NULL) {
        options.node = options.server->options.node;
        options.binding = options.server->options.binding;
        options.port = options.server->options.port;
    }
    if (options.port == 0)
        options.port = (uint16_t)(FIRST_PORT + index);
    if (options.ttl_s == 0)
        options.ttl_s = SERVICE_TTL_S;
    return options;
}

struct service *service_start(struct services *services, const struct service_options *options)
{
    struct service *service = memory_new(1, sizeof(*service));

    *service = (struct service){.services = services,
                                .options = options_complete(*options, services->count),
                                .index = services->count,
                                .server = options->server != NULL ? options->server : service,
                                .state = SERVICE_STOPPED,
                                .changed_us = services->world->now_us,
                                .listings = memory_new(services->nodes, sizeof(struct listing))};
    snprintf(service->id, sizeof(service->id), "service-%zu", service->index);
    size_t number = intern_add(&services->world->peer_ids, span_of_text(service->id));
    *map_put(&services->service_of, number, 0, 0) = service->index;
    services->all =
        memory_grow(services->all, &services->capacity, services->count, sizeof(struct service *));
    services->all[services->count++] = service;
    if (options->server != NULL)
        options->server->has_second_id = true;
    else
        service->has_ended =
            !service_set_state(service, options->is_late ? SERVICE_STOPPED : SERVICE_WORKING);
    return service;
}

const char *service_id(const struct service *service)
{
    return service->id;
}

struct service_options service_options_of(const struct service *service)
{
    return service->options;
}
