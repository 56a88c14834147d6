// SPDX-License-Identifier: Apache-2.0
/* inspect.c - access to a core's state, and shorthands for commands. For tests and the simulator
 * only. */
#include "gossip/inspect.h"

#include <assert.h>

#include "gossip/records/entries.h"
#include "gossip/records/logs.h"
#include "gossip/records/sync_first.h"
#include "gossip/state.h"

const struct gossip_stats *gossip_stats_now(const struct gossip *g)
{
    return &g->stats;
}

void gossip_view_digest(const struct gossip *g, uint64_t out[2])
{
    out[0] = g->registry->view_digest[0];
    out[1] = g->registry->view_digest[1];
}

size_t gossip_operation_count(const struct gossip *g)
{
    return g->registry->records_held + g->registry->deletes_held;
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
        .accusers = (uint32_t)detector_accusers(g, member),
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

/* --- Setting up a simulated node --- */

void gossip_share_sealed(struct gossip *g, struct sealed_last *sealed)
{
    g->config.sealed = sealed;
    g->outbox->sealed_remember = sealed_remember;
    g->outbox->sealed_plain = sealed_plain;
}

/* Allocates all tables at their final size, and parses each ALIVE only once for all cores, because
 * the simulator calls this for ten thousand nodes with ten thousand members each. */
void gossip_begin_known(struct gossip *g, struct gossip_time now, struct blob *const *alives,
                        size_t count)
{
    struct members *members = g->members;
    assert(now.mono_ms == g->now.mono_ms && members->count == 1 && "right after gossip_new");
    members_reserve(members, count);
    refs_free(&members->by_mark);
    for (size_t i = 0; i < count; i++) {
        struct life *life = life_read(alives[i]);
        assert(life != NULL && (i == 0 || life->tag > members->tags[i - 1]) && "in order");
        members->tags[i] = life->tag;
        members->ring[i] = life->tag == g->tag ? members->self : cells_new(&members->cells);
        if (life->tag == g->tag) {
            members->own_index = i;
            continue;
        }
        blob_retain(alives[i]);
        *members->ring[i] = (struct member){.life = life,
                                            .since_ms = (int64_t)now.mono_ms,
                                            .state = MEMBER_ALIVE,
                                            .knows_our_life = true};
        member_tally(g, members->ring[i], 1);
    }
    members->count = count;
    assert(members_find(g, g->tag) == members->self && "ours is among them");
    join_begin_known(g);
    sync_first_begin(g, NULL);
}

/* --- Memory --- */

static size_t blob_bytes(const struct blob *blob)
{
    return blob == NULL ? 0 : sizeof *blob + blob->len;
}

static size_t suspicion_bytes(const struct suspicion *s)
{
    size_t bytes = s == NULL ? 0 : sizeof *s + s->capacity * sizeof *s->held;
    for (size_t i = 0; s != NULL && i < s->count; i++)
        bytes += blob_bytes(s->held[i].blob);
    return bytes;
}

static size_t dossier_bytes(const struct dossier *dossier)
{
    return dossier == NULL
               ? 0
               : sizeof *dossier + blob_bytes(dossier->left) + suspicion_bytes(dossier->suspicion);
}

static void weigh_members(const struct gossip *g, struct gossip_memory *out)
{
    const struct members *members = g->members;
    size_t bytes = members->capacity * (sizeof *members->ring + sizeof *members->tags) +
                   refs_bytes(&members->by_mark) + refs_bytes(&members->forgotten.by_tag);
    for (size_t i = 0; i < members->count; i++) {
        const struct member *member = members->ring[i];
        bytes += sizeof *member + sizeof *member->life + blob_bytes(member->life->statement) +
                 dossier_bytes(member->dossier);
        bytes += member->link != NULL ? sizeof *member->link : 0;
        out->suspicions += member_suspicion(member) != NULL;
    }
    if (members->forgotten.lives != NULL)
        bytes += members->forgotten.capacity * sizeof *members->forgotten.lives;
    out->members = members->count;
    out->member_bytes = bytes;
}

static size_t log_bytes(const struct log *log)
{
    size_t bytes = sizeof *log + log->slot_capacity * sizeof *log->slots +
                   blob_bytes(log->head_blob) + blob_bytes(log->evidence);
    for (size_t i = 0; i < log->slot_count; i++) {
        const struct entry *entry = slot_entry(log, i);
        bytes += entry == NULL ? 0 : blob_bytes(entry->blob);
    }
    return bytes + root_bytes(&log->root);
}

static size_t count_lasting_deletes(const struct log *log)
{
    size_t count = 0;
    for (size_t i = 0; i < log->slot_count; i++) {
        const struct entry *entry = slot_entry(log, i);
        count += entry != NULL && entry->is_delete && entry_order(entry).ttl_s > PEER_TTL_MAX_S / 2;
    }
    return count;
}

static void weigh_records(const struct gossip *g, struct gossip_memory *out)
{
    const struct registry *registry = g->registry;
    size_t bytes = registry->log_capacity * sizeof *registry->logs + refs_bytes(&registry->by_id) +
                   cells_bytes(&registry->peers) + cells_bytes(&registry->pools.entries) +
                   cells_bytes(&registry->pools.holes) + cells_bytes(&registry->log_pointers) +
                   cells_bytes(&registry->leased) + g->leases->capacity * sizeof *g->leases->all +
                   g->leases->count * sizeof(struct lease);
    for (size_t i = 0; i < registry->log_count; i++) {
        const struct log *log = registry->logs[i];
        bytes += log_bytes(log);
        out->slots += log->slot_capacity;
        out->lasting_deletes += count_lasting_deletes(log);
    }
    out->lasting_deletes += count_lasting_deletes(&registry->kept);
    out->logs = registry->log_count;
    out->records = registry->records_held;
    out->deletes = registry->deletes_held;
    out->record_bytes = bytes;
    out->large_bytes = g->registry->large_bytes;
}

void gossip_memory_now(const struct gossip *g, struct gossip_memory *out)
{
    *out = (struct gossip_memory){0};
    weigh_members(g, out);
    weigh_records(g, out);
    out->stream_bytes = stream_bytes(g);
}
