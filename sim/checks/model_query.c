// SPDX-License-Identifier: Apache-2.0
/* model_query.c - answers questions about the values and leases that the model has recorded */
#include "sim/checks/checks_impl.h"

struct write_set model_sources(const struct model_peer *peer, enum field field, uint16_t value)
{
    struct write_set sources = {{0}};

    if (field != FIELD_REGISTRATION)
        return write_set_without(peer->setting[field][value], peer->refused);
    for (size_t i = 1; i <= peer->write_count; i++)
        if (peer->writes[i].request.port == value)
            write_set_add(&sources, write_set_of(i));
    return write_set_without(write_set_common(sources, peer->registrations), peer->refused);
}

bool model_is_outdated(const struct model_peer *peer, const struct model_knowledge *knows,
                       enum field field, uint16_t value)
{
    struct write_set sources = model_sources(peer, field, value);

    /* A kept report outlasts the registrations that override other reports. */
    if (field == FIELD_HEALTH && value == HEALTH_UNHEALTHY &&
        !write_set_is_empty(
            write_set_without(model_sources(peer, FIELD_KEPT, true), knows->outdated[FIELD_KEPT])))
        return false;
    return write_set_is_empty(write_set_without(sources, knows->outdated[field]));
}

bool model_lease_runs(const struct world *world, const struct model_peer *peer,
                      const struct model_lease *lease)
{
    return lease->write != 0 && world->now_us < lease->renewed_us + bound_early_us(peer->ttl_us);
}

size_t model_listed_home(const struct world *world, const struct model_peer *peer, size_t node)
{
    const struct model_replica *replica = &peer->replicas[node];

    if (replica->listed[FIELD_REGISTRATION] == 0)
        return SIZE_MAX;
    size_t home = world_node_of_tag(world, replica->record.home);
    if (home == SIZE_MAX)
        return SIZE_MAX;
    const struct model_lease *lease = &peer->replicas[home].lease;
    bool is_listed =
        lease->epoch == replica->record.epoch && lease->version == replica->record.version;
    return is_listed && model_lease_runs(world, peer, lease) ? home : SIZE_MAX;
}

bool model_has_saved_member(const struct world *world, size_t node, size_t other)
{
    const struct disk_image *disk = &world->nodes[node].disk;
    struct alive alive;

    for (size_t i = 0; i < disk->alive_count; i++)
        if (statement_read_alive(blob_span(disk->alives[i]), &alive) &&
            node_tag(&alive.id) == world->nodes[other].tag)
            return true;
    return false;
}

bool model_is_repetition_newest(const struct model_peer *peer, const struct model_knowledge *knows)
{
    WRITE_SET_FOREACH(i, peer->renewals) {
        if (peer->writes[i].sent_us == knows->written_us)
            return peer->writes[i].request.wait != WAIT_ALL;
    }
    return false;
}
