// SPDX-License-Identifier: Apache-2.0
/* later_log.c - writes operations, deletions and records that only a later release can fully read
 * into the node's own log, using the core's functions */
#include "gossip/core/signing.h"
#include "gossip/lease/batch.h"
#include "gossip/records/conflict.h"
#include "sim/checks/checks.h"
#include "sim/later/later_impl.h"

#include <assert.h>

enum {
    OPERATION_KINDS = STATEMENT_LATER_NEWS - STATEMENT_LATER_OPERATION,
    REASONS = 5, /* number of reasons for deletions that only a later release knows */
};

static void log_append_later(struct cluster *cluster, size_t node, struct blob *statement)
{
    struct gossip *core = cluster_core(cluster, node);

    assert(statement != NULL);
    signing_made(core, statement);
    check_later_wrote(cluster_world(cluster), node, statement);
    batch_grow(core, statement->len);
    log_append(core, core->registry->own, statement, 0);
    lease_operation_made(core);
    effects_run(core);
}

/* Ends the core's lease of this peer without informing other nodes. The deletion joins the same
 * batch as the operation that replaces it, so it is never sent. */
static void end_silently(struct cluster *cluster, size_t node, const char *peer_id)
{
    struct gossip *core = cluster_core(cluster, node);
    struct peer *peer = registry_peer(core, span_of_text(peer_id));

    if (peer == NULL || !peer->is_leased)
        return;
    uint64_t on_way = core->spread->flow.on_way;
    core->spread->flow.on_way = UINT64_MAX; /* a full window holds the deletion back */
    cluster_ask_deregister(cluster, node, peer_id);
    core->spread->flow.on_way = on_way;
}

bool later_log_operation(struct cluster *cluster, const struct later_writer *writer,
                         const char *peer_id)
{
    struct gossip *core = later_core(cluster, writer->node);
    uint8_t bytes[LATER_TAIL_BYTES];
    struct key_public key;

    end_silently(cluster, writer->node, peer_id);
    struct peer *peer = registry_peer(core, span_of_text(peer_id));
    uint64_t seq = conflict_write_seq(core, conflict_known_seq(core, peer));
    struct later_operation operation = {
        .home = core->tag,
        .epoch = core->registry->own->epoch,
        .version = core->registry->own->applied + 1,
        .peer_id = span_of_text(peer_id),
        .seq = seq,
        .ttl_s = writer->ttl_s,
        .is_signed = statement_peer_key(span_of_text(peer_id), &key),
        /* peer_version must increase with each operation, even across restarts, so use `seq`, which
         * is at least the wall-clock time. */
        .peer_version = seq,
        .tail = later_tail(core, bytes),
        .tail_count = LATER_TAIL_ELEMENTS,
    };
    uint64_t kind = STATEMENT_LATER_OPERATION + operation.version % OPERATION_KINDS;
    log_append_later(
        cluster, writer->node,
        statement_of_later_operation(kind, &operation, &core->config.identity, &core->scope));
    return true;
}

bool later_log_end(struct cluster *cluster, const struct later_writer *writer, const char *peer_id)
{
    struct gossip *core = later_core(cluster, writer->node);
    struct peer *peer = registry_peer(core, span_of_text(peer_id));
    const struct entry *entry = peer == NULL ? NULL : log_entry_of(core, core->registry->own, peer);

    if (entry == NULL || entry->is_delete)
        return false;
    struct statement_order order = entry_order(entry);
    struct deletion deletion = {
        .home = core->tag,
        .epoch = core->registry->own->epoch,
        .peer_id = span_of_text(peer_id),
        .seq = order.seq,
        .ttl_s = order.ttl_s,
        .is_signed = order.is_signed,
        .peer_version = order.peer_version,
        .reason = DELETE_MOVED + 1 + order.version % REASONS,
    };
    end_silently(cluster, writer->node, peer_id);
    deletion.version = core->registry->own->applied + 1;
    log_append_later(cluster, writer->node,
                     statement_of_deletion(&deletion, &core->config.identity, &core->scope));
    return true;
}

bool later_log_tail(struct cluster *cluster, const struct later_writer *writer, const char *peer_id)
{
    struct gossip *core = later_core(cluster, writer->node);
    struct peer *peer = registry_peer(core, span_of_text(peer_id));
    uint8_t bytes[LATER_TAIL_BYTES];
    struct record record;

    if (peer == NULL || !peer->is_leased ||
        entry_log(core, peer_winner(core, peer)) != core->registry->own ||
        !statement_read_record(blob_span(peer_winner(core, peer)->blob), &record))
        return false;
    record.seq = conflict_write_seq(core, conflict_known_seq(core, peer));
    record.tail = later_tail(core, bytes);
    record.tail_count = LATER_TAIL_ELEMENTS;
    uint64_t runs_ms = peer_expires_in_ms(core, peer);
    lease_issue(core, &record, runs_ms > 0 ? runs_ms : 1, peer_lease(core, peer)->heartbeat_ms);
    check_later_wrote(cluster_world(cluster), writer->node,
                      lease_record(core, peer_lease(core, peer)));
    lease_operation_made(core);
    effects_run(core);
    return true;
}

bool later_log_is_outdated(struct cluster *cluster, size_t node, const char *peer_id)
{
    struct gossip *core = later_core(cluster, node);
    const struct peer *peer = registry_peer(core, span_of_text(peer_id));

    return peer != NULL && peer_winner(core, peer)->is_newer &&
           entry_log(core, peer_winner(core, peer))->home == core->tag &&
           entry_log(core, peer_winner(core, peer)) != core->registry->own;
}
