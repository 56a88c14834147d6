// SPDX-License-Identifier: Apache-2.0
/* check_traffic.c - invariants I45 to I48: a service gets traffic if, and only if, it works
 *
 * I45: a working service stays chosen. I46: a broken one does not. I47: a peer is healthy only
 * because its own process responds, at its listed address. I48: a running service is not removed.
 *
 * The checker knows the truth, the nodes' lists, and the results that it has given them. It does
 * not know how they decide. traffic_limits.c has all exceptions. */
#include "sim/checks/check.h"
#include "sim/services/services_impl.h"

static void traffic_failed(struct service *service, size_t node, enum invariant which,
                           const char *what)
{
    if (!service->is_reported[which - I45])
        check_failed(service->services->world, node, which, "%s %s", service->id, what);
    service->is_reported[which - I45] = true;
}

/* --- Each result and each change of a list --- */

void check_traffic_result(const struct service_probe *probe)
{
    struct listing *listing = &probe->service->listings[probe->node];
    bool has_passed = health_state_of(probe->result) == HEALTH_HEALTHY;

    listing->pass_count = has_passed ? listing->pass_count + 1 : 0;
    listing->has_response = probe->result != SEEN_SILENT && probe->result != SEEN_NOTHING;
    listing->checked_us = probe->service->services->world->now_us;
    if (has_passed)
        listing->failing_us = 0;
    else if (listing->failing_us == 0) /* a listed failure may date from before a restart */
        listing->failing_us = health_is_failed_check(listing->result) ? 1 : probe->started_us;
    traffic_limits_on_result(probe);
}

/* A node must have reached the service itself. One success is no reason to overrule a live node,
 * because an overloaded service responds now and then. */
static void takeover_verify(struct service *service, size_t node)
{
    const struct listing *listing = &service->listings[node];
    size_t former = listing_home(service, node);

    check_asked(service->services->world, I47);
    if (!listing->has_response)
        traffic_failed(service, node, I47, "was taken over by a node that cannot reach it");
    else if (former != SIZE_MAX && !listing->is_paused && listing->result == SEEN_SILENT &&
             listing->pass_count < 2 && contact_is_steady(service->services, node, former))
        traffic_failed(service, node, I47, "was taken from a live node after a single success");
}

static void publication_verify(struct service *service, size_t node, const struct blob *blob)
{
    const struct listing *listing = &service->listings[node];
    struct record record;
    struct health health;

    statement_record_of(blob, &record);
    (void)health_read(&record, &health);
    if (health.check == CHECK_TAKEN_OVER && listing->record != NULL &&
        listing->home != record.home && listing->checked_us == service->services->world->now_us)
        takeover_verify(service, node);
    traffic_limits_on_publication(service, node, &health);
    if (health.sight != SEEN_REPLACED || service_has_ended(service))
        return;
    if (!service->may_be_replaced)
        traffic_failed(service, node, I48, "was marked as replaced, but still has its address");
    service->may_be_lost = true;
}

static void removal_verify(struct service *service, size_t node, const struct gossip_event *event)
{
    const struct node *it = &service->services->world->nodes[node];
    struct gossip_member_info home;

    if (traffic_limits_must_stay(service) && node == service->options.node &&
        event->peer.reason == PEER_DOWN_EXPIRED)
        traffic_failed(service, node, I48, "is permanent, but has expired at its own node");
    if (service_has_ended(service) || service->may_be_lost)
        return;
    if (event->peer.reason == PEER_DOWN_ORPHAN_GRACE && it->seen.is_cut_off &&
        truth_is_working(service) && gossip_member_find(it->core, event->peer.home, &home) &&
        home.epoch == event->peer.epoch && home.state < MEMBER_DEAD)
        service->listings[node].was_dropped = true;
    if (traffic_limits_may_expire(service, node))
        service->may_be_lost = true;
}

/* A node reports the end of its isolation only after the first packets have changed its list. */
static void drops_verify(struct service *service)
{
    for (size_t node = 0; node < service->services->nodes; node++) {
        struct listing *listing = &service->listings[node];

        if (listing->was_dropped &&
            (listing->record == NULL || service->services->world->nodes[node].seen.is_cut_off))
            traffic_failed(service, node, I48, "was removed by an isolated node");
        listing->was_dropped = false;
    }
}

void check_traffic_event(struct service *service, size_t node, const struct gossip_event *event)
{
    const struct node *it = &service->services->world->nodes[node];

    if (event->kind == GOSSIP_EVENT_PEER_DOWN) {
        removal_verify(service, node, event);
    } else if (event->peer.home == it->tag && event->peer.epoch == it->epoch) {
        publication_verify(service, node, event->peer.record);
    }
}

/* --- Comparing each node's choice with the truth --- */

static bool listing_is_usable(const struct service *service, size_t node)
{
    struct addr address = truth_address(service);

    return truth_is_working(service) && addr_equal(&address, &service->listings[node].address);
}

/* Updates which nodes know the service, and can tell that it works. */
static void witnesses_update(struct service *service)
{
    bool is_due = traffic_limits_is_established(service);

    for (size_t i = 0; i < service->services->nodes; i++) {
        struct listing *listing = &service->listings[i];

        if (!is_due || !contact_is_steady(service->services, i, i) ||
            !contact_can_check(service, i))
            listing->is_witness = false;
        else if ((i == service->options.node && !service->has_left_home) ||
                 (listing->record != NULL && listing_is_usable(service, i)))
            listing->is_witness = true;
    }
}

static bool has_witness(const struct service *service, size_t node)
{
    for (size_t i = 0; i < service->services->nodes; i++) {
        /* Its own node comes first, because that one is the cheapest to confirm. */
        size_t witness = (service->options.node + i) % service->services->nodes;

        if (service->listings[witness].is_witness &&
            contact_is_steady(service->services, node, witness) &&
            traffic_limits_must_help(service, witness, node))
            return true;
    }
    return false;
}

static void working_verify(struct service *service, size_t node, bool is_chosen)
{
    struct listing *listing = &service->listings[node];

    check_asked(service->services->world, I45);
    check_asked(service->services->world, I48);
    if (is_chosen && listing_is_usable(service, node)) {
        listing->gap_us = listing->gap_limit_us = 0;
        return;
    }
    uint64_t limit_us = traffic_limits_gap_us(service, node);
    if (limit_us > listing->gap_limit_us)
        listing->gap_limit_us = limit_us;
    listing->gap_us += SERVICES_STEP_US;
    if (listing->gap_us <= listing->gap_limit_us)
        return;
    if (listing->record == NULL)
        traffic_failed(service, node, I48, "is running, but is not listed");
    else if (!listing_is_usable(service, node))
        traffic_failed(service, node, I47, "is not listed where it listens");
    else
        traffic_failed(service, node, I45, "works, but gets no traffic");
}

static void broken_verify(struct service *service, size_t node, bool gets_traffic)
{
    struct listing *listing = &service->listings[node];

    check_asked(service->services->world, I46);
    if (!traffic_limits_can_notice(service, node))
        return;
    listing->stale_us += gets_traffic ? SERVICES_STEP_US : 0;
    if (service_has_ended(service) && !traffic_limits_must_stay(service) &&
        !service->services->world->nodes[node].seen.is_cut_off)
        listing->ghost_us += SERVICES_STEP_US;
    if (listing->ghost_us > bound_served_us(&service->services->world->config,
                                            service->services->nodes, service->options.ttl_s))
        traffic_failed(service, node, I46, "is still listed long after it has ended");
    uint64_t limit_us = traffic_limits_stale_us(service, node);
    if (limit_us > listing->stale_limit_us)
        listing->stale_limit_us = limit_us;
    if (listing->stale_us <= listing->stale_limit_us)
        return;
    if (truth_is_working(service))
        traffic_failed(service, node, I47, "is healthy at an address where it does not listen");
    else if (service->is_fooled)
        traffic_failed(service, node, I47, "is healthy because another process responds");
    else
        traffic_failed(service, node, I46, "does not work, but still gets traffic");
}

static void choice_verify(struct services *services, size_t node)
{
    enum choice_grade best[SERVICE_ARCHETYPES];
    bool has_working[SERVICE_ARCHETYPES] = {false};

    check_asked(services->world, I47);
    for (size_t i = 0; i < SERVICE_ARCHETYPES; i++)
        best[i] = CHOICE_FAILING;
    for (size_t i = 0; i < services->count; i++) {
        struct listing *listing = &services->all[i]->listings[node];
        uint8_t archetype = services->all[i]->options.archetype;

        listing->grade = service_grade(services->all[i], node);
        listing->is_owed = has_witness(services->all[i], node);
        has_working[archetype] |= listing->is_owed && listing->grade != CHOICE_FAILING;
        if (listing->grade < best[archetype])
            best[archetype] = listing->grade;
    }
    for (size_t i = 0; i < services->count; i++) {
        struct service *service = services->all[i];
        struct listing *listing = &service->listings[node];
        bool is_chosen = listing->grade == best[service->options.archetype];

        if (listing->is_owed)
            working_verify(service, node, is_chosen);
        else
            listing->gap_us = 0;
        if (listing->record != NULL && !listing_is_usable(service, node))
            broken_verify(service, node,
                          listing->grade == CHOICE_GOOD ||
                              (is_chosen && has_working[service->options.archetype]));
    }
}

void check_traffic_step(struct services *services)
{
    for (size_t i = 0; i < services->count; i++) {
        struct service *service = services->all[i];

        traffic_limits_step(service);
        witnesses_update(service);
        drops_verify(service);
        /* Each change of the truth gives the nodes new time to notice it. */
        bool has_changed =
            service->server->changed_us + SERVICES_STEP_US >= services->world->now_us;
        for (size_t node = 0; has_changed && node < services->nodes; node++)
            service->listings[node].stale_us = service->listings[node].stale_limit_us = 0;
    }
    for (size_t node = 0; node < services->nodes; node++)
        if (contact_is_steady(services, node, node))
            choice_verify(services, node);
}
