// SPDX-License-Identifier: Apache-2.0
/* service_probe.c - runs the health checks that a core requests
 *
 * Partitions and lost routes affect a check. Packet loss does not, because TCP retransmits. */
#include "sim/services/services_impl.h"

enum {
    STATUS_WORKING = 200,
    STATUS_REJECTED = 403,
    STATUS_FAILING = 500,
    LOCAL_ROUND_TRIP_US = 200
};

void service_probe_cancel(struct service *service, size_t node)
{
    struct service_probe *probe = &service->listings[node].probe;

    if (probe->done.place)
        heap_remove(&service->services->world->heap, &probe->done);
}

/* Sets the result, and returns how long it takes. */
static uint64_t probe_run(struct service_probe *probe, const struct health *health,
                          uint64_t connect_ms)
{
    const struct services *services = probe->service->services;
    struct machine machine = truth_machine(services, probe->node);
    uint64_t round_trip_us = LOCAL_ROUND_TRIP_US;

    if (probe->is_trial && !placement_is_shared(&machine, &health->at))
        return round_trip_us;
    if (probe->node != probe->service->options.node)
        round_trip_us += UINT64_C(2) * services->world->network.faults.latency_us;
    probe->result = truth_connect(services, probe->node, &health->at);
    if (probe->result != SEEN_OPEN)
        return probe->result == SEEN_SILENT ? connect_ms * 1000 : round_trip_us;
    probe->responder = truth_listener(services, probe->node, &health->at);
    probe->socket = truth_socket(probe->service, probe->node, &health->at);
    if (probe->responder->state == SERVICE_HUNG) {
        probe->result = SEEN_SILENT;
        return (uint64_t)health_check_timeout_ms(health) * 1000;
    }
    probe->result = probe->responder->state == SERVICE_WORKING ? STATUS_WORKING : STATUS_FAILING;
    if (probe->responder->options.rejects_trials && probe->node != probe->responder->options.node)
        probe->result = STATUS_REJECTED;
    return 2 * round_trip_us;
}

void service_probe_start(struct service *service, size_t node, const struct gossip_event *event)
{
    struct world *world = service->services->world;
    struct service_probe *probe = &service->listings[node].probe;
    struct record record;
    struct health health;

    service_probe_cancel(service, node);
    if (event->check.number == 0)
        return;
    statement_record_of(event->check.record, &record);
    (void)health_read(&record, &health);
    *probe = (struct service_probe){.done.kind = HEAP_GUEST,
                                    .service = service,
                                    .node = node,
                                    .number = event->check.number,
                                    .started_us = world->now_us,
                                    .is_trial = event->check.is_trial};
    heap_insert(&world->heap, &probe->done,
                world->now_us + probe_run(probe, &health, event->check.connect_ms));
}

void service_probe_finish(struct service_probe *probe)
{
    struct service *service = probe->service;
    struct world *world = service->services->world;
    size_t node = probe->node;
    struct gossip_command command = {.kind = GOSSIP_CHECK_RESULT,
                                     .check = {.peer_id = span_of_text(service->id),
                                               .number = probe->number,
                                               .result = probe->result,
                                               .has_connected = probe->responder != NULL,
                                               .listener = probe->socket}};

    if (world->nodes[node].core == NULL)
        return;
    if (world->nodes[node].is_paused) {
        heap_insert(&world->heap, &probe->done, world->now_us + SERVICES_STEP_US);
        return;
    }
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, node, "service %s is checked result=%u trial=%d",
                  service->id, probe->result, probe->is_trial);
    service->check_count++;
    check_traffic_result(probe);
    if (node == service->options.node && probe->responder == NULL)
        service_client_relocate(service);
    if (world->nodes[node].core != NULL)
        service_client_command(service->services, node, &command);
}

uint64_t service_check_count(const struct service *service)
{
    return service->check_count;
}
