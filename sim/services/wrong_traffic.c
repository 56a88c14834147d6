// SPDX-License-Identifier: Apache-2.0
/* wrong_traffic.c - adds up for how long each node's choice of peers is wrong
 *
 * Unlike the invariants, this excuses nothing, not even the time until the next check. So it can
 * compare two sets of rules, although none would reach zero. */
#include "sim/services/services_impl.h"

/* Returns true if the process of another archetype has the port of a service that has ended. */
static bool is_misrouted(const struct service *service)
{
    const struct service *owner = truth_port_owner(service);

    return service_has_ended(service) && owner != NULL && owner->state != SERVICE_STOPPED &&
           owner->options.archetype != service->server->options.archetype;
}

static void wrong_traffic_count(struct services *services, size_t node)
{
    const double step_s = (double)SERVICES_STEP_US / BOUND_SECOND_US;
    enum choice_grade best[SERVICE_ARCHETYPES];

    for (size_t i = 0; i < SERVICE_ARCHETYPES; i++)
        best[i] = CHOICE_FAILING;
    for (size_t i = 0; i < services->count; i++) {
        struct service *service = services->all[i];

        service->listings[node].grade = service_grade(service, node);
        if (service->listings[node].grade < best[service->options.archetype])
            best[service->options.archetype] = service->listings[node].grade;
    }
    for (size_t i = 0; i < services->count; i++) {
        const struct service *service = services->all[i];
        const struct listing *listing = &service->listings[node];
        struct addr address = truth_address(service);
        bool is_offered = listing->grade == best[service->options.archetype] &&
                          addr_equal(&address, &listing->address);

        if (truth_is_working(service) && service->registered_us != 0 && !is_offered)
            services->wrong.missing_s += step_s;
        else if (listing->grade == CHOICE_GOOD && is_misrouted(service))
            services->wrong.misrouted_s += step_s;
    }
}

/* A node that is down, isolated or still starting has no clients that rely on it. */
void wrong_traffic_step(struct services *services)
{
    for (size_t node = 0; node < services->nodes; node++)
        if (world_is_present(services->world, node) && !services->hosts[node].is_isolated &&
            services->world->nodes[node].seen.is_synced)
            wrong_traffic_count(services, node);
}

struct wrong_traffic services_wrong_traffic(const struct services *services)
{
    return services->wrong;
}
