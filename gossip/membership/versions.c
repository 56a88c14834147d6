// SPDX-License-Identifier: Apache-2.0
/* versions.c - finds out which protocol versions all members can read, and so which formats we may
 * write. */
#include "gossip/membership/versions.h"

#include "gossip/core/core.h"
#include "gossip/membership/members.h"
#include "gossip/membership/own.h"

static void versions_sum_up(const struct gossip *g)
{
    struct versions *versions = &g->members->versions;
    *versions = (struct versions){.digest = g->members->digest,
                                  .all_read = g->config.protocol_version,
                                  .active_read = g->config.protocol_version};
    for (size_t i = 0; i < g->members->count; i++) {
        const struct member *member = g->members->ring[i];
        members_on_life(g, member->life);
        if (member->is_dismissed)
            continue;
        if (member->state != MEMBER_LEFT && member->life->protocol_version < versions->active_read)
            versions->active_read = member->life->protocol_version;
        if (member->life->protocol_version < versions->all_read)
            versions->all_read = member->life->protocol_version;
        if (member->life->oldest > versions->needed && member_is_live(g, member)) {
            versions->needed = member->life->oldest;
            versions->needed_by = member->life->tag;
        }
    }
}

const struct versions *versions_now(const struct gossip *g)
{
    const struct versions *versions = &g->members->versions;
    if (versions->is_mixed && versions->digest != g->members->digest)
        versions_sum_up(g);
    return versions;
}

bool versions_all_read(const struct gossip *g, uint64_t version)
{
    return versions_now(g)->active_read >= version;
}

/* After our LEFT, we must not sign a new ALIVE, because other members would believe that this node
 * has returned. */
static bool has_said_left(const struct gossip *g)
{
    return g->is_leaving || g->is_stopped;
}

bool versions_may_write(struct gossip *g, uint64_t version)
{
    bool is_said = g->members->self->life->oldest >= version;
    if (versions_now(g)->all_read < version || (!is_said && has_said_left(g)))
        return false;
    if (!is_said)
        own_write_version(g, version);
    return true;
}

void versions_check(struct gossip *g)
{
    const struct versions *versions = versions_now(g);
    uint64_t oldest = g->members->self->life->oldest;
    if (oldest > LARGE_RECORDS_VERSION && versions->all_read < oldest && !has_said_left(g))
        own_raise_epoch(g, g->epoch + 1);
}

void versions_announce_large(struct gossip *g, bool has_large_records)
{
    uint64_t oldest = g->members->self->life->oldest;
    bool is_needed = has_large_records && !versions_all_read(g, LARGE_RECORDS_VERSION);
    if ((is_needed ? oldest < LARGE_RECORDS_VERSION : oldest == LARGE_RECORDS_VERSION) &&
        !has_said_left(g))
        own_write_version(g, is_needed ? LARGE_RECORDS_VERSION : 1);
}
