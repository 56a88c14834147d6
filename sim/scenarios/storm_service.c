// SPDX-License-Identifier: Apache-2.0
/* storm_service.c - the services of a storm, and their faults */
#include "sim/scenarios/storm_impl.h"

#include "sim/base/memory.h"

enum { CONTAINER_PORT = 8080, STORM_ARCHETYPES = 2 };

static struct service_options options_draw(const struct storm *storm, struct random *random)
{
    struct service_options options = {.ttl_s = (uint32_t)setting(storm->settings, SET_TTL_S)};

    options.node = random_below(random, storm->nodes);
    options.archetype = (uint8_t)random_below(random, STORM_ARCHETYPES);
    if (random_chance(random, 0.6))
        options.binding = (enum service_binding)random_below(random, BINDINGS);
    options.is_supervised = options.binding != BIND_REMOTE && random_chance(random, 0.5);
    options.uses_ticket =
        options.is_supervised && options.binding == BIND_ANY && random_chance(random, 0.75);
    if (options.binding == BIND_BRIDGE)
        options.port = CONTAINER_PORT;
    return options;
}

void storm_service_start_all(struct storm *storm)
{
    struct random random = random_stream(storm->seed, 'v');
    size_t count = setting_count(storm->settings, SET_SERVICES);

    if (count == 0)
        return;
    storm->services = services_new(storm->cluster);
    storm->instances = memory_new(count, sizeof(struct service *));
    if (random_chance(&random, 0.5))
        services_ignore_partitions(storm->services);
    for (size_t i = 0; i < count; i++) {
        struct service_options options = options_draw(storm, &random);

        storm->instances[i] = service_start(storm->services, &options);
    }
}

/* Picks an instance for a fault. One that has died with its host is first deployed again. */
static bool instance_pick(struct storm *storm, struct fault *fault, struct random *random)
{
    if (storm->services == NULL)
        return false;
    fault->instance = random_below(random, setting_count(storm->settings, SET_SERVICES));
    storm_service_deploy(storm, fault);
    return !service_has_ended(storm->instances[fault->instance]);
}

bool storm_service_break(struct storm *storm, struct fault *fault, struct random *random)
{
    static const enum service_state states[] = {SERVICE_STOPPED, SERVICE_STOPPED, SERVICE_FAILING,
                                                SERVICE_HUNG};

    return instance_pick(storm, fault, random) &&
           service_set_state(storm->instances[fault->instance], states[random_below(random, 4)]);
}

void storm_service_repair(struct storm *storm, struct fault *fault)
{
    service_set_state(storm->instances[fault->instance], SERVICE_WORKING);
}

bool storm_service_end(struct storm *storm, struct fault *fault, struct random *random)
{
    if (!instance_pick(storm, fault, random))
        return false;
    service_end(storm->instances[fault->instance]);
    return true;
}

void storm_service_deploy(struct storm *storm, struct fault *fault)
{
    struct service **instance = &storm->instances[fault->instance];
    struct service_options options = service_options_of(*instance);

    options.archetype = (uint8_t)random_below(&fault->source->random, STORM_ARCHETYPES);
    if (service_has_ended(*instance))
        *instance = service_start(storm->services, &options);
}

bool storm_service_add_id(struct storm *storm, struct fault *fault, struct random *random)
{
    if (!instance_pick(storm, fault, random))
        return false;
    struct service_options options = service_options_of(storm->instances[fault->instance]);
    options.server = storm->instances[fault->instance];
    options.archetype = STORM_ARCHETYPES;
    service_start(storm->services, &options);
    return true;
}

bool storm_service_set_weight(struct storm *storm, struct fault *fault, struct random *random)
{
    fault->node = storm_pick(storm, random);
    if (fault->node == SIZE_MAX || !instance_pick(storm, fault, random))
        return false;
    service_set_weight(storm->instances[fault->instance], fault->node,
                       (uint16_t)(1 + random_below(random, 100)));
    return true;
}

bool storm_service_break_host(struct storm *storm, struct fault *fault, struct random *random)
{
    if (storm->services == NULL)
        return false;
    fault->node = random_below(random, storm->nodes);
    switch (fault->source->kind->setting) {
    case SET_HOST_DEATH: services_kill_host(storm->services, fault->node); break;
    case SET_HOST_ADDRESS: services_readdress(storm->services, fault->node); break;
    default: services_set_route(storm->services, fault->node, false); break;
    }
    return true;
}

void storm_service_restore_route(struct storm *storm, struct fault *fault)
{
    services_set_route(storm->services, fault->node, true);
}

void storm_service_heal(struct storm *storm)
{
    for (size_t i = 0; storm->services != NULL && i < storm->nodes; i++)
        services_set_route(storm->services, i, true);
    for (size_t i = 0; i < setting_count(storm->settings, SET_SERVICES); i++)
        service_set_state(storm->instances[i], SERVICE_WORKING);
}
