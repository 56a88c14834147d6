// SPDX-License-Identifier: Apache-2.0
/* traffic_limits.c - what health checks cannot promise: the only exceptions to I45 to I48
 *
 * Each section is one item of the list in docs/internals/simulation.md. */
#include "sim/services/services_impl.h"

/* Returns the longest time from a change of the service until a check has shown it. */
static uint64_t check_period_us(const struct service *service)
{
    const struct service_options *options = &service->options;
    uint64_t run_us =
        (options->interval_s > 0 ? options->interval_s * BOUND_SECOND_US
                                 : BOUND_CHECK_INTERVAL_US) +
        (options->timeout_s > 0 ? options->timeout_s * BOUND_SECOND_US : BOUND_CHECK_TIMEOUT_US);
    uint8_t runs = options->failure_threshold > options->success_threshold
                       ? options->failure_threshold
                       : options->success_threshold;

    return run_us * (runs > 1 ? runs : 1);
}

/* --- 1. A node learns of a change by a check, or by detecting that the checking node is gone. ---
 */

bool traffic_limits_is_established(const struct service *service)
{
    uint64_t since_us = service->server->changed_us > service->registered_us
                            ? service->server->changed_us
                            : service->registered_us;

    return truth_is_working(service) && service->registered_us != 0 && !service->may_be_lost &&
           !service->server->is_displaced &&
           service->services->world->now_us > since_us + check_period_us(service);
}

/* A home node that is only partly reachable neither delivers its results, nor counts as gone. */
bool traffic_limits_can_notice(const struct service *service, size_t node)
{
    const struct services *services = service->services;
    size_t home = listing_home(service, node);

    return !service->is_masked && !service->awaits_successor &&
           (home == SIZE_MAX || services->hosts[home].audible_us < services->world->now_us ||
            contact_is_steady(services, node, home));
}

uint64_t traffic_limits_stale_us(const struct service *service, size_t node)
{
    const struct services *services = service->services;
    size_t home = listing_home(service, node);
    uint64_t limit_us = check_period_us(service) + BOUND_GAP_US;

    if (home != SIZE_MAX && contact_is_steady(services, node, home))
        return limit_us;
    return limit_us + bound_detect_us(&services->world->config, services->nodes);
}

/* --- 2. If a live node has lost its route to a service, its failed check counts until a second
 * opinion has passed twice. Only a limited number of nodes try a check. --- */

bool traffic_limits_must_help(const struct service *service, size_t witness, size_t node)
{
    size_t unable_count = 0;
    size_t tries_max = service->listings[witness].result == SEEN_SILENT ? 1 + BOUND_SECOND_OPINIONS
                                                                        : BOUND_TAKEOVER_NODES;

    for (size_t i = 0; witness != service->options.node && i < service->services->nodes; i++)
        unable_count +=
            !service->listings[i].is_witness || !contact_is_steady(service->services, node, i);
    return unable_count < tries_max;
}

uint64_t traffic_limits_gap_us(const struct service *service, size_t node)
{
    const struct listing *listing = &service->listings[node];
    size_t home = listing_home(service, node);

    /* The last result of a node that is gone counts until that is detected (1). */
    if (listing->record != NULL && listing->attended_grade > CHOICE_ORPHANED &&
        (home == SIZE_MAX || !contact_is_steady(service->services, node, home)))
        return traffic_limits_stale_us(service, node);
    return BOUND_GAP_US + (listing->result == SEEN_SILENT ? 2 * check_period_us(service) : 0);
}

/* --- 3. A service is removed after a TTL of failed checks, or with the last copy of its record.
 * --- */

static bool has_failed_for_ttl(const struct service *service, size_t node)
{
    uint64_t failing_us = service->listings[node].failing_us;
    uint64_t slack_us = BOUND_CHECK_INTERVAL_US + BOUND_SECOND_US + SERVICES_STEP_US;

    return failing_us != 0 && service->services->world->now_us + slack_us >=
                                  failing_us + service->options.ttl_s * BOUND_SECOND_US;
}

bool traffic_limits_must_stay(const struct service *service)
{
    return service->options.is_permanent && !service->options.is_supervised &&
           !service->is_unsaved && !service->was_replaced;
}

bool traffic_limits_may_expire(const struct service *service, size_t node)
{
    const struct services *services = service->services;

    if (traffic_limits_must_stay(service))
        return false;
    for (size_t i = 0; i < services->nodes; i++)
        if (listing_home(service, i) == i && service->listings[i].pass_count > 0)
            return false;
    return (service->listings[node].home == services->world->nodes[node].tag ||
            node == service->options.node) &&
           has_failed_for_ttl(service, node);
}

void traffic_limits_on_lease_end(struct service *service, size_t node)
{
    if (traffic_limits_must_stay(service))
        return;
    service->may_be_lost |= traffic_limits_may_expire(service, node);
    service->has_left_home |= node == service->options.node && has_failed_for_ttl(service, node);
}

void traffic_limits_on_start(struct service *service, size_t node)
{
    const struct world *world = service->services->world;
    const struct node *it = &world->nodes[node];

    if (node == service->options.node &&
        (it->started_with != DISK_LATEST || it->drive.lost_count > 0))
        service->may_be_lost = service->is_unsaved = true;
}

/* --- 4. A check cannot tell processes apart, so a successor is recognised by its registration. ---
 */

/* A kind of peer that has been at this address before counts as the same server, restarted. */
static bool is_familiar(const struct service *successor, const struct service *service)
{
    struct addr address = truth_address(successor);

    for (size_t i = 0; i < successor->index; i++) {
        const struct service *earlier = service->services->all[i];
        struct addr earlier_address = truth_address(earlier);

        if (earlier->options.archetype == successor->options.archetype &&
            earlier->options.node == successor->options.node &&
            addr_equal(&earlier_address, &address))
            return successor->options.archetype != service->options.archetype;
    }
    return false;
}

/* Call this when a successor has responded to the check of a service that has ended. */
static void successor_excuse(struct service *service, const struct service *successor, size_t node)
{
    uint64_t now_us = service->services->world->now_us;

    service->awaits_successor = successor->listings[node].record == NULL;
    bool is_seamless = service->interrupted_us < service->server->changed_us;
    bool is_late = service->awaits_successor &&
                   now_us + BOUND_CHECK_INTERVAL_US > service->interrupted_us + BOUND_DOUBT_US;

    /* A client's closed connection is an interruption that does not end. */
    if ((!service->options.is_supervised && (is_seamless || is_late)) || !service->has_responded ||
        successor == service->server || is_familiar(successor, service))
        service->is_masked = true;
}

/* --- 5. A new ID that a process adds during or just after an interruption looks like a successor,
 * unless its node sees that the socket is the same. --- */

static bool is_in_doubt(const struct service *service, uint64_t since_us)
{
    return since_us != 0 &&
           service->services->world->now_us < since_us + BOUND_DOUBT_US + BOUND_SECOND_US;
}

void traffic_limits_on_registration(const struct service *service)
{
    const struct services *services = service->services;
    const struct listing *listing = &service->listings[service->options.node];
    struct addr address = truth_address(service);

    if (!service->server->has_second_id ||
        (listing->record != NULL && addr_equal(&listing->address, &address)))
        return;
    for (size_t i = 0; i < services->count; i++) {
        struct service *sibling = services->all[i];

        if (sibling == service || sibling->server != service->server ||
            (service->registered_socket != 0 && !sibling->options.is_supervised &&
             sibling->registered_socket == service->registered_socket))
            continue;
        sibling->sibling_us = services->world->now_us;
        if (is_in_doubt(sibling, sibling->interrupted_us) ||
            is_in_doubt(sibling, sibling->resumed_us))
            sibling->may_be_replaced = true;
    }
}

/* --- The observations on which the exceptions depend --- */

void traffic_limits_on_result(const struct service_probe *probe)
{
    struct service *service = probe->service;
    const struct service *responder = probe->responder;
    uint64_t now_us = service->services->world->now_us;
    bool is_hung = (is_in_doubt(service, service->interrupted_us) ||
                    is_in_doubt(service, service->resumed_us)) &&
                   probe->result == SEEN_SILENT;

    if (!probe->is_trial && (responder == NULL || is_hung)) {
        service->interrupted_us = now_us;
        service->may_be_replaced |= service->sibling_us > service->server->passed_us ||
                                    service->sibling_us >= probe->started_us;
    }
    service->has_responded |= responder == service->server;
    if (responder == service->server && health_state_of(probe->result) == HEALTH_HEALTHY)
        service->server->passed_us = probe->started_us;
    if (responder == NULL || !service_has_ended(service))
        return;
    service->is_fooled = true;
    if (responder->options.node == service->options.node || service->options.binding == BIND_REMOTE)
        successor_excuse(service, responder, probe->node);
}

void traffic_limits_on_publication(struct service *service, size_t node,
                                   const struct health *health)
{
    const struct world *world = service->services->world;

    service->has_left_home &= node != service->options.node;
    /* Only the saved lease permits a node to check its own machine again (3). */
    service->may_be_lost |= service->is_unsaved && health_is_paused(health);
    service->was_replaced |= health->sight == SEEN_REPLACED;
    bool resumes = service->listings[node].is_paused && !health_is_paused(health);
    if (service->registered_us == 0 || (listing_home(service, node) == node && !resumes))
        return;
    service->resumed_us = world->now_us;
    /* Other nodes know only roughly when the home node stopped checking (5). */
    if (listing_home(service, node) != SIZE_MAX &&
        contact_is_steady(service->services, node, listing_home(service, node)))
        return;
    service->may_be_replaced |= is_in_doubt(service, service->sibling_us);
}

void traffic_limits_step(struct service *service)
{
    const struct services *services = service->services;
    const struct world *world = services->world;
    size_t origin = service->options.node;
    bool is_attended = false;

    for (size_t i = 0; i < services->nodes && !is_attended; i++)
        is_attended =
            service->listings[i].home == world->nodes[i].tag && listing_home(service, i) == i;
    if (!is_attended && service->registered_us != 0)
        service->interrupted_us = world->now_us;
    if (service->is_displaced && contact_is_steady(services, origin, origin))
        service->is_displaced = false;
}
