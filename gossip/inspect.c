// SPDX-License-Identifier: Apache-2.0
/* inspect.c - access to a core's state, and shorthands for commands. For tests and the simulator
 * only. */
#include "gossip/inspect.h"

#include "gossip/records/entries.h"
#include "gossip/records/logs.h"
#include "gossip/state.h"

uint64_t gossip_tag(const struct gossip *g)
{
    return g->tag;
}

const struct gossip_stats *gossip_stats_now(const struct gossip *g)
{
    return &g->stats;
}

size_t gossip_operation_count(const struct gossip *g)
{
    return g->registry->records_held + g->registry->deletes_held;
}

const struct blob *gossip_next_deletion(const struct gossip *g, struct gossip_position *at,
                                        uint64_t *until_wall_ms)
{
    const struct registry *registry = g->registry;
    for (; at->log <= registry->log_count; at->log++, at->slot = 0) {
        const struct log *log =
            at->log < registry->log_count ? registry->logs[at->log] : &registry->kept;
        while (at->slot < log->slot_count) {
            const struct entry *entry = slot_entry(log, at->slot++);
            if (entry == NULL || !entry->is_delete || peer_winner(g, entry_peer(g, entry)) != entry)
                continue;
            *until_wall_ms = lease_wall_ms(g, (int64_t)entry->applied_ms) +
                             registry_keep_ms(g, entry_order(entry).ttl_s);
            return entry->blob;
        }
    }
    return NULL;
}

size_t gossip_member_count(const struct gossip *g)
{
    return g->members->count;
}

bool gossip_member_at(const struct gossip *g, size_t index, struct gossip_member_info *out)
{
    if (index >= g->members->count)
        return false;
    const struct member *member = g->members->ring[index];
    *out = (struct gossip_member_info){
        .tag = member->life->tag,
        .state = member->is_dismissed ? MEMBER_FORGOTTEN : member->state,
        .epoch = member->life->epoch,
        .incarnation = member->life->incarnation,
        .accusers = (uint32_t)accusation_accusers(g, member),
        .alive = member->life->statement,
    };
    return true;
}

bool gossip_member_find(const struct gossip *g, uint64_t tag, struct gossip_member_info *out)
{
    const struct member *member = members_find(g, tag);
    return member != NULL && !member->is_dismissed &&
           gossip_member_at(g, members_index(g->members, tag), out);
}

size_t gossip_log_count(const struct gossip *g)
{
    return g->registry->log_count;
}

static void describe_log(const struct log *log, struct gossip_log_info *out)
{
    *out = (struct gossip_log_info){
        .home = log->home,
        .epoch = log->epoch,
        .applied = log->applied,
        .floor = log->floor,
        .head_version = log->head.version,
        .live_count = log->live_count,
        .state = log->state,
        .presence = log->home_state.is,
        .is_resetting = log->pull != NULL && log->pull->kind == PULL_RESET,
    };
}

bool gossip_log_at(const struct gossip *g, size_t index, struct gossip_log_info *out)
{
    if (index >= g->registry->log_count)
        return false;
    describe_log(g->registry->logs[index], out);
    return true;
}

bool gossip_log_find(const struct gossip *g, uint64_t home, uint64_t epoch,
                     struct gossip_log_info *out)
{
    const struct log *log = logs_find(g, home, epoch);
    if (log == NULL)
        return false;
    describe_log(log, out);
    return true;
}

bool gossip_peer_find(const struct gossip *g, struct span peer_id, struct gossip_peer_info *out)
{
    const struct peer *peer = registry_peer(g, peer_id);
    if (peer == NULL || peer_winner(g, peer) == NULL)
        return false;
    *out = (struct gossip_peer_info){
        .visible = peer_is_visible(g, peer),
        .home = entry_log(g, peer_winner(g, peer))->home,
        .epoch = entry_log(g, peer_winner(g, peer))->epoch,
        .version = entry_version(peer_winner(g, peer)),
        .record = peer_winner(g, peer)->blob,
    };
    return true;
}

/* --- Commands --- */

static void core_ask(struct gossip *g, struct gossip_time now, struct gossip_command command)
{
    gossip_command(g, now, &(struct gossip_command *){&command}, 1);
}

void gossip_register(struct gossip *g, struct gossip_time now, uint64_t request,
                     const struct gossip_registration *registration)
{
    core_ask(g, now,
             (struct gossip_command){request, GOSSIP_REGISTER, .registration = registration});
}

static void core_ask_home(struct gossip *g, struct gossip_time now, uint64_t request,
                          enum command_kind kind, struct span peer_id, const uint8_t *token_hash)
{
    struct command command = {.kind = kind, .peer_id = peer_id, .has_token = token_hash != NULL};
    if (command.has_token)
        memcpy(command.token_hash, token_hash, sizeof command.token_hash);
    core_ask(g, now, (struct gossip_command){request, GOSSIP_TELL_HOME, .to_home = command});
}

void gossip_heartbeat(struct gossip *g, struct gossip_time now, uint64_t request,
                      struct span peer_id, const uint8_t *token_hash)
{
    core_ask_home(g, now, request, COMMAND_HEARTBEAT, peer_id, token_hash);
}

void gossip_deregister(struct gossip *g, struct gossip_time now, uint64_t request,
                       struct span peer_id, const uint8_t *token_hash)
{
    core_ask_home(g, now, request, COMMAND_DEREGISTER, peer_id, token_hash);
}

void gossip_send(struct gossip *g, struct gossip_time now, uint64_t request, struct span from,
                 struct span to, struct span text, bool is_patient)
{
    core_ask(g, now,
             (struct gossip_command){request, GOSSIP_SEND,
                                     .letter = {from, to, text, .is_patient = is_patient}});
}

void gossip_set_group(struct gossip *g, struct gossip_time now, uint64_t request,
                      const struct gossip_group_size *attendance)
{
    core_ask(g, now, (struct gossip_command){request, GOSSIP_SET_GROUP, .attendance = *attendance});
}

void gossip_publish(struct gossip *g, struct gossip_time now, uint64_t request,
                    const struct gossip_publication *publication)
{
    core_ask(g, now, (struct gossip_command){request, GOSSIP_PUBLISH, .publication = *publication});
}

void gossip_check_all(struct gossip *g, struct gossip_time now)
{
    struct gossip_check *check;
    while ((check = gossip_next_check(g)) != NULL) {
        gossip_check_run(check);
        gossip_checked(g, now, check);
    }
}
