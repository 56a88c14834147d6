// SPDX-License-Identifier: Apache-2.0
/* service_client.c - registers services, and chooses their addresses as a real node does */
#include "sim/services/services_impl.h"

#include <stdio.h>

enum {
    RECONNECT_MAX_US = 4000000, /* the longest pause of `aurora run` between two attempts */
    PINGS_PER_TTL = 5,
    IP_TEXT_BYTES = 16,
};

static struct span ip_text(const struct addr *addr, char text[IP_TEXT_BYTES])
{
    snprintf(text, IP_TEXT_BYTES, "%u.%u.%u.%u", addr->ip[0], addr->ip[1], addr->ip[2],
             addr->ip[3]);
    return span_of_text(text);
}

static bool node_accepts_commands(const struct service *service)
{
    const struct node *node = &service->services->world->nodes[service->options.node];

    return node->core != NULL && !node->is_paused;
}

void service_client_command(struct services *services, size_t node, struct gossip_command *command)
{
    gossip_command(cluster_core(services->cluster, node), world_time(services->world, node),
                   &command, 1);
    cluster_drain(services->cluster, node);
}

static void service_request(struct service *service, struct gossip_command *command)
{
    struct world *world = service->services->world;

    service->request = command->request = world_request(world);
    service->life = world->nodes[service->options.node].lives;
    service_client_command(service->services, service->options.node, command);
}

/* A registration with the same check keeps the last result. */
static void result_carry_over(const struct listing *listing, struct health *health)
{
    struct record record;
    struct health known;

    if (listing->record == NULL)
        return;
    statement_record_of(listing->record, &record);
    if (health_read(&record, &known) && health_is_same_check(&known, health) &&
        known.sight != SEEN_REPLACED) {
        health->sight = known.sight;
        health->since_ms = known.since_ms;
    }
}

static void service_register(struct service *service)
{
    const struct service_options *options = &service->options;
    struct world *world = service->services->world;
    struct machine machine = truth_machine(service->services, options->node);
    struct gossip_registration registration = cluster_registration(service->id, options->ttl_s);
    bool is_local = options->binding < BIND_BRIDGE;
    struct addr listed =
        is_local ? (struct addr){ADDR_IPV4, {127, 0, 0, 1}, options->port} : truth_address(service);
    struct health health = {.by = world->nodes[options->node].tag,
                            .since_ms = world_time(world, options->node).wall_ms,
                            .at = listed,
                            .path = span_of_text("/"),
                            .success_threshold = options->success_threshold,
                            .failure_threshold = options->failure_threshold,
                            .interval_s = options->interval_s,
                            .timeout_s = options->timeout_s};
    char address[IP_TEXT_BYTES], archetype[16];
    uint8_t seen[OBSERVED_MAX_BYTES];

    if (is_local) {
        (void)placement_choose_address(&machine, &listed);
        placement_choose_target(&machine, &listed, &health.at);
    }
    snprintf(archetype, sizeof(archetype), "kind-%u", options->archetype);
    registration.peer.archetypes[0] = span_of_text(archetype);
    registration.peer.address = ip_text(&listed, address);
    registration.peer.port = options->port;
    registration.peer.is_permanent = options->is_permanent;
    cluster_add_metadata(service->services->cluster, &registration.peer);
    registration.peer.placement.origin = placement_origin(health.by);
    registration.peer.placement.is_local = registration.peer.placement.is_chosen = is_local;
    registration.peer.placement.is_pinned = !placement_is_shared(&machine, &health.at);
    service->registered_socket = truth_socket(service, options->node, &health.at);
    registration.peer.placement.listener = service->registered_socket;
    registration.conn_set = registration.peer.is_supervised = options->is_supervised;
    registration.has_token = registration.has_shown = registration.peer.uses_ticket =
        options->uses_ticket;
    result_carry_over(&service->listings[options->node], &health);
    registration.seen = health_write(&health, seen);
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, options->node,
                  "service %s registers %s supervised=%d process=%s", service->id, archetype,
                  options->is_supervised, service->server->id);
    service->ticket = (struct ticket){.peer_id = span_of_text(service->id),
                                      .issuer = health.by,
                                      .registered_at_ms = world_time(world, options->node).wall_ms,
                                      .digest = ticket_digest(&registration.peer)};
    traffic_limits_on_registration(service);
    service_request(service, &(struct gossip_command){.kind = GOSSIP_REGISTER,
                                                      .registration = &registration,
                                                      .wait = WAIT_NEARBY});
}

static void service_ping(struct service *service, bool is_farewell)
{
    service_request(service,
                    &(struct gossip_command){.kind = GOSSIP_TELL_HOME,
                                             .to_home = {.kind = COMMAND_HEARTBEAT,
                                                         .peer_id = span_of_text(service->id),
                                                         .has_token = true,
                                                         .conn_set = 1,
                                                         .is_farewell = is_farewell}});
}

void service_close(struct service *service)
{
    service_ping(service, false);
    cluster_run_for(service->services->cluster, SERVICES_STEP_US / 1000);
    service_end(service);
    service_ping(service, true);
}

/* Once no node has run its check, `aurora run` does, and verifies the listed address too. */
static enum ticket_kind service_own_verdict(const struct service *service, size_t node)
{
    struct addr address = truth_address(service);

    if (!service->checks_itself)
        return TICKET_ALIVE;
    return truth_is_working(service) && addr_equal(&address, &service->listings[node].address)
               ? TICKET_HEALTHY
               : TICKET_UNHEALTHY;
}

/* Sends the ticket to the next node that the host reaches, and again if that has a challenge. */
static void service_send_ticket(struct service *service)
{
    struct services *services = service->services;
    struct world *world = services->world;
    size_t own = service->options.node;
    struct ticket_message message = {.kind = TICKET_CHALLENGE};

    for (size_t i = 0; i < services->nodes && message.kind == TICKET_CHALLENGE; i++) {
        size_t node = (world->now_us / BOUND_SECOND_US + i) % services->nodes;

        if (node == own || network_is_cut(&world->network, own, node) ||
            network_is_cut(&world->network, node, own))
            continue;
        while (message.kind == TICKET_CHALLENGE && world_is_present(world, node)) {
            message.kind = service_own_verdict(service, node);
            (void)gossip_ticket(world->nodes[node].core, world_time(world, node), &service->ticket,
                                &message);
            cluster_drain(services->cluster, node);
        }
    }
    service->checks_itself |= message.kind == TICKET_UNCHECKED;
}

/* Reports over the connection once the node checks the service again. */
static void service_withdraw_verdict(struct service *service)
{
    size_t node = service->options.node;

    if (!service->checks_itself || listing_home(service, node) != node)
        return;
    service->checks_itself = false;
    service_client_command(
        service->services, node,
        &(struct gossip_command){.request = world_request(service->services->world),
                                 .kind = GOSSIP_TELL_HOME,
                                 .to_home = {.kind = COMMAND_REPORT,
                                             .peer_id = span_of_text(service->id),
                                             .has_token = true,
                                             .change.state = HEALTH_HEALTHY}});
}

void service_deregister(struct service *service, size_t node)
{
    struct gossip_command command = {
        .request = world_request(service->services->world),
        .kind = GOSSIP_TELL_HOME,
        .to_home = {.kind = COMMAND_DEREGISTER, .peer_id = span_of_text(service->id)}};

    service_end(service);
    service_client_command(service->services, node, &command);
}

void service_set_weight(struct service *service, size_t node, uint16_t weight)
{
    struct gossip_command command = {.request = world_request(service->services->world),
                                     .kind = GOSSIP_TELL_HOME,
                                     .to_home = {.kind = COMMAND_REPORT,
                                                 .peer_id = span_of_text(service->id),
                                                 .has_token = true,
                                                 .change.weight = weight}};

    service_client_command(service->services, node, &command);
}

void service_client_relocate(struct service *service)
{
    size_t node = service->options.node;
    const struct listing *listing = &service->listings[node];
    struct machine machine = truth_machine(service->services, node);
    char text[IP_TEXT_BYTES];
    struct record record;
    struct health health;

    if (listing->record == NULL || !node_accepts_commands(service))
        return;
    statement_record_of(listing->record, &record);
    if (!health_read(&record, &health) || !record.peer.placement.is_chosen ||
        record.peer.placement.origin != placement_origin(service->services->world->nodes[node].tag))
        return;
    struct addr listed = listing->address, target = health.at;
    (void)placement_choose_address(&machine, &listed);
    placement_choose_target(&machine, &listed, &target);
    if (addr_equal(&listed, &listing->address) && addr_equal(&target, &health.at))
        return;
    struct gossip_command command = {
        .kind = GOSSIP_RELOCATE,
        .relocation = {.peer_id = span_of_text(service->id),
                       .seq = record.seq,
                       .address = ip_text(&listed, text),
                       .target = target,
                       .is_pinned = !placement_is_shared(&machine, &target)}};
    service_client_command(service->services, node, &command);
}

/* Handles the reply to the last request, or the end of its connection. */
static void service_read_reply(struct service *service)
{
    struct world *world = service->services->world;
    const struct node *node = &world->nodes[service->options.node];
    const struct answer *answer = service->request == 0 ? NULL : &world->answers[service->request];
    bool is_connected =
        answer != NULL || (service->is_registered && service->options.is_supervised);

    if (is_connected && (node->core == NULL || node->lives != service->life)) {
        service->is_registered = false;
        service->request = 0;
    }
    if (service->request == 0 || answer == NULL || !answer->is_done)
        return;
    service->request = 0;
    if (answer->result == RESULT_UNKNOWN_PEER) {
        service->is_registered = false;
        service->due_us = world->now_us;
    } else if (answer->result == RESULT_OK && !service->is_registered) {
        service->is_registered = true;
        if (service->registered_us == 0 || service->may_be_lost)
            service->registered_us = world->now_us;
        service->may_be_lost = false;
    }
}

void service_client_step(struct service *service)
{
    struct services *services = service->services;
    uint64_t now_us = services->world->now_us;
    bool is_connected = service->options.is_supervised;

    service_read_reply(service);
    is_connected &= service->is_registered;
    if (now_us % BOUND_SECOND_US < SERVICES_STEP_US &&
        listing_home(service, service->options.node) == service->options.node)
        service_client_relocate(service);
    if (service_has_ended(service)) {
        if (is_connected && node_accepts_commands(service)) {
            service_ping(service, true);
            service->is_registered = false;
            service->request = 0;
        }
        return;
    }
    if (service->options.uses_ticket && service->registered_us != 0 &&
        now_us % BOUND_SECOND_US < SERVICES_STEP_US)
        service_send_ticket(service);
    if (service->request != 0 || now_us < service->due_us)
        return;
    if (is_connected && node_accepts_commands(service)) {
        service_withdraw_verdict(service);
        service->due_us = now_us + service->options.ttl_s * BOUND_SECOND_US / PINGS_PER_TTL;
        service_ping(service, false);
    } else if (!service->is_registered && !service->options.is_unregistered) {
        service->due_us = now_us + random_below(&services->random, RECONNECT_MAX_US);
        if (node_accepts_commands(service))
            service_register(service);
    }
}
