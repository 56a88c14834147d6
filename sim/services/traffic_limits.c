// SPDX-License-Identifier: Apache-2.0
/* traffic_limits.c - what health checks cannot promise: the only exceptions to I45 to I48
 *
 * Each section is one item of the list in docs/internals/simulation.md. */
#include "sim/checks/checks_impl.h"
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
           !identity_is_byzantine(services->world, service->listings[node].home) &&
           (home == SIZE_MAX || services->hosts[home].audible_us < services->world->now_us ||
            contact_is_steady(services, node, home));
}

/* A home node may have refuted a suspicion just before it failed. If a cut delays that news, the
 * node that gets it cannot tell its age, and must detect the failure a second time. */
bool traffic_limits_must_detect_again(const struct service *service, size_t node)
{
    const struct world *world = service->services->world;
    const struct listing *listing = &service->listings[node];
    size_t home = listing->record == NULL ? SIZE_MAX : world_node_of_tag(world, listing->home);

    if (home == SIZE_MAX)
        return false;
    const struct seen_member *member =
        observe_member(&world->nodes[node].seen, world->nodes[home].number);
    return member->is_known && member->state == MEMBER_ALIVE &&
           member->since_us + SERVICES_STEP_US >= world->now_us &&
           member->since_us > service->services->hosts[home].audible_us;
}

/* A witness has no reason to take over from a node that it still reaches. */
static bool is_home_partly_reachable(const struct service *service, size_t witness, size_t node)
{
    const struct services *services = service->services;
    size_t home = listing_home(service, witness);
    uint64_t now_us = services->world->now_us;

    return home != SIZE_MAX && services->cut_us[witness * services->nodes + home] < now_us &&
           services->cut_us[node * services->nodes + home] + BOUND_STEADY_US > now_us;
}

uint64_t traffic_limits_stale_us(const struct service *service, size_t node)
{
    const struct services *services = service->services;
    size_t home = listing_home(service, node);
    uint64_t limit_us = check_period_us(service) + BOUND_GAP_US;

    if (home != SIZE_MAX && contact_is_steady(services, node, home))
        return limit_us;
    limit_us += bound_detect_us(&services->world->config, services->nodes);
    /* A suspicion lasts longer if other nodes cannot confirm it. */
    for (size_t i = 0; i < services->nodes; i++)
        if (services->world->nodes[i].tag != service->listings[node].home &&
            !contact_is_steady(services, node, i))
            return limit_us + bound_suspicion_max_us(&services->world->config, services->nodes);
    return limit_us;
}

/* --- 2. If a live node has lost its route to a service, its failed check counts until a second
 * opinion has passed twice. Only a limited number of nodes try a check. --- */

/* Once a node has lost sight of a service since its own node last held it, only the ticket shows
 * that it is the same one (4). */
static bool misses_ticket(const struct service *service, size_t witness)
{
    const struct services *services = service->services;
    size_t own = service->options.node;
    uint64_t since_us = service->listings[witness].at_home_us;
    bool has_failed = false;

    for (size_t i = 0; service->options.uses_ticket && i < services->nodes; i++)
        has_failed |= i != own && service->listings[i].failed_us > since_us;
    return service->options.uses_ticket && witness != own &&
           services->cut_us[witness * services->nodes + own] + BOUND_STEADY_US >
               services->world->now_us &&
           (has_failed || services->hosts[witness].stopped_us > since_us ||
            services->hosts[own].stopped_us > since_us);
}

bool traffic_limits_must_help(const struct service *service, size_t witness, size_t node)
{
    size_t unable_count = 0;
    size_t tries_max = service->listings[witness].result == SEEN_SILENT ? 1 + BOUND_SECOND_OPINIONS
                                                                        : BOUND_TAKEOVER_NODES;

    for (size_t i = 0; witness != service->options.node && i < service->services->nodes; i++)
        unable_count +=
            !service->listings[i].is_witness || !contact_is_steady(service->services, node, i);
    return unable_count < tries_max && !misses_ticket(service, witness) &&
           !is_home_partly_reachable(service, witness, node);
}

uint64_t traffic_limits_gap_us(const struct service *service, size_t node)
{
    const struct listing *listing = &service->listings[node];
    size_t home = listing_home(service, node);

    /* The last result of a node that is gone counts until that is detected (1). */
    if (listing->record != NULL && listing->attended_grade > CHOICE_ORPHANED &&
        (home == SIZE_MAX || !contact_is_steady(service->services, node, home)))
        return traffic_limits_stale_us(service, node);
    /* Without a route, it must wait until another node also finds a running home node gone (1). */
    if (home != SIZE_MAX && !contact_is_steady(service->services, node, home) &&
        service->services->hosts[node].unrouted_us + BOUND_STEADY_US >
            service->services->world->now_us)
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

/* Returns true if the node has just returned, and one that ran meanwhile has given up the check. */
static bool was_given_up(const struct service *service, size_t node)
{
    const struct services *services = service->services;
    const struct node *nodes = services->world->nodes;

    if (service->listings[node].checked_us != 0 ||
        (service->options.binding != BIND_ANY && service->options.binding != BIND_REMOTE))
        return false;
    for (size_t i = 0; i < services->nodes; i++)
        if (i != node && nodes[i].core != NULL &&
            nodes[i].started_us < services->hosts[node].stopped_us &&
            service->listings[i].record == NULL)
            return true;
    return false;
}

void traffic_limits_on_lease_end(struct service *service, size_t node)
{
    if (traffic_limits_must_stay(service))
        return;
    service->may_be_lost |= traffic_limits_may_expire(service, node) || was_given_up(service, node);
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

/* A failure of both a service and its successor is no evidence against either. That takes silence,
 * or a successor that has already passed its check. */
static bool fails_after_seamless_change(const struct service_probe *probe)
{
    const struct service *service = probe->service;

    if (!service_has_ended(service) || service->options.is_supervised ||
        service->interrupted_us >= service->server->changed_us)
        return false;
    const struct service *successor = truth_port_owner(service);
    return successor != NULL && successor != service->server && successor->registered_us != 0 &&
           successor->registered_us <= probe->started_us + SERVICES_STEP_US &&
           (probe->result == SEEN_SILENT || successor->passed_us != 0);
}

/* Call this when a successor has responded to the check of a service that has ended. */
static void successor_excuse(struct service *service, const struct service *successor, size_t node)
{
    uint64_t now_us = service->services->world->now_us;

    /* Only the node that had not heard of the successor knew that its pass was in doubt. */
    bool has_moved = service->awaits_successor && listing_home(service, node) != node &&
                     successor->listings[node].record != NULL &&
                     health_state_of(service->listings[node].result) == HEALTH_HEALTHY;

    service->is_masked |= has_moved;
    service->successor = successor;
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
        service->is_masked |= fails_after_seamless_change(probe);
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
    /* An expiry ends only one node's lease, so a node that was away may take over its own copy of
     * the record, unless the peer was replaced (4). */
    service->was_replaced |= health->sight == SEEN_REPLACED;
    if (service->has_expired && !service->was_replaced && listing_home(service, node) != node)
        service->is_masked = true;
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
    bool is_registering = service->registered_us == 0
                              ? service->life != 0
                              : world->now_us < service->registered_us + check_period_us(service);

    for (size_t i = 0; i < services->nodes && !is_attended; i++)
        is_attended =
            service->listings[i].home == world->nodes[i].tag && listing_home(service, i) == i;
    for (size_t i = 0; service->options.uses_ticket && i < services->nodes; i++)
        if (listing_home(service, i) == origin && contact_is_steady(services, i, origin))
            service->listings[i].at_home_us = world->now_us;
    if (!is_attended && service->registered_us != 0)
        service->interrupted_us = world->now_us;
    /* Only a check can end the doubt, and a paused node runs none (5). */
    if (world->nodes[origin].is_paused && (is_in_doubt(service, service->interrupted_us) ||
                                           is_in_doubt(service, service->resumed_us)))
        service->resumed_us = world->now_us;
    if (is_registering &&
        (!world_is_present(world, origin) || world->nodes[origin].lives != service->life ||
         network_is_bad_at(&world->network, origin)))
        service->may_be_overlooked = true;
    if (service->successor != NULL && service->successor->may_be_overlooked)
        service->is_masked = true;
    if (service->is_displaced && contact_is_steady(services, origin, origin))
        service->is_displaced = false;
}
