// SPDX-License-Identifier: Apache-2.0
/* usage.c - reports the sizes of the gossip core's queues, and how much memory it uses */
#include "gossip/lease/reissue.h"
#include "gossip/records/entries.h"
#include "gossip/state.h"

/* --- Queues --- */

/* Counts open probes. Excludes two kinds that are always open: probes of members that are gone, at
 * any of their addresses, and the one that waits for the next scheduled PING. */
static uint32_t count_probes(const struct gossip *g)
{
    uint32_t count = 0;
    for (size_t i = 0; i < PROBES_MAX && g->detector->probes[i] != NULL; i++) {
        const struct probe *probe = g->detector->probes[i];
        const struct member *target = probe->is_used ? members_find(g, probe->target) : NULL;
        bool is_of_gone =
            probe->purpose == PROBE_OLD ||
            (probe->purpose == PROBE_MOVED && target != NULL && !member_is_live(g, target));
        count += probe->is_used && !is_of_gone && probe->purpose != PROBE_ASKER;
    }
    return count;
}

static uint32_t count_wanted(const struct puller *puller)
{
    uint32_t count = 0;
    const struct log *log;
    STAILQ_FOREACH(log, &puller->wanted, wanted.next)
        count++;
    return count;
}

static uint32_t count_reissues(const struct gossip *g)
{
    int64_t heartbeat_ms;
    uint32_t count = 0;
    while (reissue_at(g, count, &heartbeat_ms) != NULL)
        count++;
    return count;
}

void gossip_queues_now(const struct gossip *g, struct gossip_queues *out)
{
    *out = (struct gossip_queues){
        .packets = (uint32_t)g->outbox->count,
        .events = (uint32_t)g->events.count,
        .hops = (uint32_t)g->spread->hop_count,
        .announcements = (uint32_t)g->puller->pending_count,
        .member_updates = (uint32_t)g->spread->member_update_count,
        .probes = count_probes(g),
        .suspicions =
            (uint32_t)(g->members->counts[MEMBER_SUSPECT] + g->members->counts[MEMBER_UNREACHABLE]),
        .gaps = (uint32_t)g->puller->gap_count,
        .pulls = (uint32_t)g->puller->pull_count + count_wanted(g->puller),
        .reorder_batches = (uint32_t)g->registry->reorder_count,
        .forwards = (uint32_t)g->forwards->count,
        .letters = (uint32_t)letters_count(g),
        .bodies = (uint32_t)stream_waiting(g),
        .replies = (uint32_t)(g->leases->waiting_count - g->leases->waiting_first),
        .reissues = count_reissues(g),
        .refutations = g->damping->is_held,
        .health = g->detector->health.doubts,
        .is_paced = outbox_is_paced(g),
    };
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
    size_t bytes = members->capacity *
                   (sizeof *members->ring + sizeof *members->tags + sizeof *members->marks);
    for (size_t i = 0; i < members->count; i++) {
        const struct member *member = members->ring[i];
        bytes += sizeof *member + sizeof *member->life + blob_bytes(member->life->statement) +
                 dossier_bytes(member->dossier);
        bytes += member->link != NULL ? sizeof *member->link : 0;
        out->suspicions += member_suspicion(member) != NULL;
    }
    if (members->forgotten.lives != NULL)
        bytes += FORGOTTEN_MAX * sizeof *members->forgotten.lives;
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
}

void gossip_memory_now(const struct gossip *g, struct gossip_memory *out)
{
    *out = (struct gossip_memory){0};
    weigh_members(g, out);
    weigh_records(g, out);
    out->stream_bytes = stream_bytes(g);
}
