// SPDX-License-Identifier: Apache-2.0
/* listing.c - what each node lists about a service, and how it grades that for its clients */
#include "sim/services/services_impl.h"

#include "sim/base/memory.h"

#include <stdio.h>

struct service *listing_service(struct services *services, const struct blob *record)
{
    const uint64_t *index =
        map_find(&services->service_of, world_peer_of(services->world, record), 0, 0);

    return index == NULL ? NULL : services->all[*index];
}

static struct addr listed_address(const struct peer_description *peer)
{
    struct addr addr = {.family = ADDR_IPV4, .port = peer->port};

    for (size_t i = 0, part = 0; i < peer->address.len && part < 4; i++)
        if (peer->address.data[i] == '.')
            part++;
        else
            addr.ip[part] = (uint8_t)(addr.ip[part] * 10 + peer->address.data[i] - '0');
    return addr;
}

static struct known_home *known_home_of(struct services *services, size_t node, uint64_t tag,
                                        uint64_t epoch)
{
    uint64_t *number =
        map_put(&services->home_of, services->hosts[node].life << 32 | node, tag, epoch);

    if (*number == 0) {
        services->homes = memory_grow(services->homes, &services->home_capacity,
                                      services->home_count, sizeof(*services->homes));
        *number = ++services->home_count;
    }
    return &services->homes[*number - 1];
}

void listing_set(struct service *service, size_t node, struct blob *blob)
{
    struct world *world = service->services->world;
    struct listing *listing = &service->listings[node];
    struct record record;
    struct health health;

    blob_release(listing->record);
    listing->record = blob == NULL ? NULL : blob_retain(blob);
    if (blob == NULL)
        return;
    statement_record_of(blob, &record);
    (void)health_read(&record, &health);
    known_home_of(service->services, node, record.home, record.epoch)->has_had_peers = true;
    listing->home = record.home;
    listing->epoch = record.epoch;
    listing->address = listed_address(&record.peer);
    listing->result = health.sight;
    listing->is_paused = health_is_paused(&health);
    listing->attended_grade = grade_of(&record, NULL);
    if (world->trace.file != NULL)
        trace_say(&world->trace, world->now_us, node,
                  "service %s is listed at %.*s:%u home=n%zu result=%u check=%u", service->id,
                  (int)record.peer.address.len, (const char *)record.peer.address.data,
                  record.peer.port, world_node_of_tag(world, record.home), health.sight,
                  health.check);
}

void listing_on_home(struct services *services, size_t node, const struct gossip_event *event)
{
    struct known_home *home = known_home_of(services, node, event->home.tag, event->home.epoch);

    if (!home->has_had_peers) /* as in view_on_home */
        home->noticed_ms = event->home.since_ms;
    else if (!home->is_gone)
        home->noticed_ms = (int64_t)event->mono_ms;
    home->is_gone = event->home.presence == HOME_GONE;
    home->since_ms = event->home.since_ms;
}

size_t listing_home(const struct service *service, size_t node)
{
    const struct world *world = service->services->world;
    const struct listing *listing = &service->listings[node];
    size_t home = listing->record == NULL ? SIZE_MAX : world_node_of_tag(world, listing->home);

    if (home == SIZE_MAX || world->nodes[home].core == NULL ||
        world->nodes[home].tag != listing->home || world->nodes[home].epoch != listing->epoch)
        return SIZE_MAX;
    return home;
}

enum choice_grade service_grade(const struct service *service, size_t node)
{
    const struct world *world = service->services->world;
    const struct listing *listing = &service->listings[node];
    struct gossip_member_info member;
    struct record record;

    if (listing->record == NULL || world->nodes[node].core == NULL)
        return CHOICE_NEVER;
    const struct known_home *home =
        known_home_of(service->services, node, listing->home, listing->epoch);
    if (!home->is_gone)
        return listing->attended_grade;
    int64_t now_ms = (int64_t)world_time(world, node).mono_ms;
    struct absence absence = {
        .gone_ms = now_ms - home->since_ms,
        .noticed_ms = now_ms - home->noticed_ms,
        .is_restarting = gossip_member_find(world->nodes[node].core, listing->home, &member) &&
                         (member.state == MEMBER_LEFT || member.epoch > listing->epoch),
        .expects_takeover = true};
    statement_record_of(listing->record, &record);
    return grade_of(&record, &absence);
}
