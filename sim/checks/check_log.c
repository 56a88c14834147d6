// SPDX-License-Identifier: Apache-2.0
/* check_log.c - invariant I1: a node's version of a log never decreases within one epoch of the
 * node; I3: a node that applied a deletion does not show the deleted record again
 *
 * If a node drops a log because its home node is gone, the log starts from 0 when the home node
 * returns, and so do its deletions. Logs from past epochs never return. */
#include "sim/checks/checks_impl.h"

#include "sim/base/memory.h"

#include <inttypes.h>

/* --- Invariant I1: versions do not decrease --- */

static uint64_t times_dropped(const struct node_checks *checks, uint64_t home, uint64_t epoch)
{
    const uint64_t *times = map_find(&checks->dropped, home, epoch, 0);

    return times != NULL ? *times : 0;
}

/* Returns the checker's entry for a home node's log. The pointer is valid until the next call. */
static struct known_log *known_log(struct node_checks *checks, uint64_t home, uint64_t epoch)
{
    uint64_t *index = map_put(&checks->log_of, home, epoch, 0);

    if (*index == 0) {
        checks->logs = memory_grow(checks->logs, &checks->log_capacity, checks->log_count,
                                   sizeof(*checks->logs));
        checks->logs[checks->log_count++] = (struct known_log){home, epoch, 0};
        *index = checks->log_count;
    }
    return &checks->logs[*index - 1];
}

static void log_is_at(struct world *world, size_t node, struct known_log *known, uint64_t applied)
{
    check_asked(world, I1);
    if (known->applied > applied + 1)
        check_failed(world, node, I1,
                     "the log of n%zd moved backwards from version %" PRIu64 " to %" PRIu64
                     " (epoch %" PRIu64 ")",
                     (ssize_t)world_node_of_tag(world, known->home), known->applied - 1, applied,
                     known->epoch);
    known->applied = applied + 1;
}

/* Returns the checker's entry for the core's i-th log. Tries the entry from the previous second
 * first, which usually saves a lookup. */
static struct known_log *log_at_place(struct node_checks *checks, size_t i,
                                      const struct gossip_log_info *log)
{
    checks->log_at =
        memory_grow(checks->log_at, &checks->log_at_capacity, i, sizeof(*checks->log_at));
    if (checks->log_at[i] < checks->log_count) {
        struct known_log *known = &checks->logs[checks->log_at[i]];

        if (known->home == log->home && known->epoch == log->epoch)
            return known;
    }
    struct known_log *known = known_log(checks, log->home, log->epoch);
    checks->log_at[i] = (size_t)(known - checks->logs);
    return known;
}

/* Checks all logs once a second. Checking only on events would miss changes, because the core
 * reports each log at most once a second. */
void check_log_second(struct world *world, size_t node)
{
    struct node_checks *checks = &world->checks->nodes[node];
    const struct gossip *core = world->nodes[node].core;
    struct gossip_log_info log;

    for (size_t i = 0; gossip_log_at(core, i, &log); i++)
        log_is_at(world, node, log_at_place(checks, i, &log), log.applied);
}

uint64_t check_log_applied(const struct node_checks *checks, uint64_t home, uint64_t epoch)
{
    const uint64_t *index = map_find(&checks->log_of, home, epoch, 0);

    return index != NULL ? checks->logs[*index - 1].applied : 0;
}

/* --- Invariant I3: deleted records stay away --- */

/* A deletion is stored as one number: the low bits are its log version, and the high bits the
 * simulation step in which it was applied. */
enum { VERSION_BITS = 24 };

static uint64_t deleted_version(uint64_t deleted)
{
    return deleted & ((1u << VERSION_BITS) - 1);
}

/* Records that a home node ended a lease. Any node that has applied a later version of this log has
 * the deletion. */
static void lease_ended(struct world *world, size_t node, const struct gossip_event *event)
{
    struct checks *checks = world->checks;
    const struct gossip *core = world->nodes[node].core;
    struct record record;
    struct gossip_log_info log;

    /* A restored lease that was superseded ends without a deletion in the log of its old epoch. */
    if (!statement_read_record(blob_span(event->heartbeat.record), &record) ||
        record.epoch != world->nodes[node].epoch ||
        !gossip_log_find(core, record.home, record.epoch, &log))
        return;
    size_t peer = intern_add(&world->peer_ids, record.peer.peer_id);
    uint64_t *index = map_put(&checks->ended, record.home, record.epoch, peer);
    if (*index == 0) {
        checks->ends = memory_grow(checks->ends, &checks->end_capacity, checks->end_count,
                                   sizeof(*checks->ends));
        *index = ++checks->end_count;
    }
    checks->ends[*index - 1] =
        (struct ended){record.version, log.applied, log.home, log.epoch, peer};
    checks->ended_now = memory_grow(checks->ended_now, &checks->ended_now_capacity,
                                    checks->ended_now_count, sizeof(*checks->ended_now));
    checks->ended_now[checks->ended_now_count++] = *index - 1;
}

/* Records the deletion that caused a PEER_DOWN event, unless the core already has a newer record of
 * the peer. Also stores the current simulation step: other events of this step may describe the
 * state before the deletion, so they must not be checked against it. */
static void delete_applied(struct world *world, size_t node, const struct gossip_event *event)
{
    struct node_checks *checks = &world->checks->nodes[node];
    struct gossip_peer_info peer;
    size_t number = world_peer_of(world, event->peer.record);

    if (number == INTERN_NONE ||
        !gossip_peer_find(world->nodes[node].core, intern_name(&world->peer_ids, number), &peer) ||
        statement_kind_of(blob_span(peer.record)) != STATEMENT_DELETION)
        return;
    uint64_t drops = times_dropped(checks, peer.home, peer.epoch);
    uint64_t *deleted = map_put(&checks->deleted, peer.home, peer.epoch ^ drops << 40, number);
    if (peer.version > deleted_version(*deleted))
        *deleted = world->steps << VERSION_BITS | peer.version;
}

/* Returns true if the node has forgotten the deletion with this log version. The node can then no
 * longer reject the deleted record. If a Byzantine home withheld the deletion from another node,
 * that node can bring the record back until the logs' Merkle roots are compared. */
static bool is_delete_forgotten(const struct world *world, size_t node,
                                const struct gossip_event *event, uint64_t version)
{
    struct gossip_log_info log;

    return gossip_log_find(world->nodes[node].core, event->peer.home, event->peer.epoch, &log) &&
           log.floor >= version;
}

static bool is_deleted_here(const struct world *world, size_t node,
                            const struct gossip_event *event, size_t number)
{
    const struct node_checks *checks = &world->checks->nodes[node];
    uint64_t drops = times_dropped(checks, event->peer.home, event->peer.epoch);
    const uint64_t *deleted =
        map_find(&checks->deleted, event->peer.home, event->peer.epoch ^ drops << 40, number);

    if (deleted == NULL || *deleted >> VERSION_BITS >= world->steps ||
        event->peer.version > deleted_version(*deleted))
        return false;
    return !calm_has_byzantine(world) ||
           !is_delete_forgotten(world, node, event, deleted_version(*deleted));
}

/* Returns true if the home node ended this record and the node has applied the log that far. Not
 * checked with Byzantine nodes: a relay may have left the deletion out, which only the Merkle root
 * reveals. */
static bool is_ended_by_home(const struct world *world, size_t node,
                             const struct gossip_event *event, size_t number)
{
    const struct checks *checks = world->checks;
    const uint64_t *index = map_find(&checks->ended, event->peer.home, event->peer.epoch, number);

    if (index == NULL || calm_has_byzantine(world))
        return false;
    const struct ended *ended = &checks->ends[*index - 1];
    return event->peer.version <= ended->version &&
           check_log_applied(&checks->nodes[node], ended->home, ended->epoch) > ended->applied;
}

static void delete_failed(struct world *world, size_t node, size_t peer, uint64_t home,
                          uint64_t version)
{
    struct span id = intern_name(&world->peer_ids, peer);

    check_failed(world, node, I3,
                 "peer %.*s is served at version %" PRIu64
                 " from n%zd, although this node has applied its deletion",
                 (int)id.len, (const char *)id.data, version,
                 (ssize_t)world_node_of_tag(world, home));
}

/* Stops checking a peer's deletion once the home node itself shows the peer again. The home's log
 * then has a newer record in place of the deletion. So a node that fetches the log page by page may
 * never get the deletion, and may rightly show the old record until the last page arrives. */
static void began_anew(struct world *world, const struct gossip_event *event, size_t number)
{
    const uint64_t *index =
        map_find(&world->checks->ended, event->peer.home, event->peer.epoch, number);

    if (index != NULL && event->peer.version > world->checks->ends[*index - 1].version)
        world->checks->ends[*index - 1].version = 0;
}

static void served(struct world *world, size_t node, const struct gossip_event *event)
{
    size_t number = world_peer_of(world, event->peer.record);

    if (number == INTERN_NONE)
        return;
    if (world->nodes[node].tag == event->peer.home)
        began_anew(world, event, number);
    check_asked(world, I3);
    if (!is_deleted_here(world, node, event, number) &&
        !is_ended_by_home(world, node, event, number))
        return;
    delete_failed(world, node, number, event->peer.home, event->peer.version);
}

/* Reports nodes that still show a peer although they have applied its deletion. */
static void look_for_ended(struct world *world, const struct ended *ended)
{
    for (size_t i = 0; i < world->options.nodes; i += world->checks->watch_every) {
        const struct seen_peer *seen = observe_peer(&world->nodes[i].seen, ended->peer);
        const struct node_checks *checks = &world->checks->nodes[i];

        if (world->nodes[i].core == NULL ||
            check_log_applied(checks, ended->home, ended->epoch) <= ended->applied)
            continue;
        check_asked(world, I3);
        if (seen->is_visible && seen->home == ended->home && seen->epoch == ended->epoch &&
            seen->version <= ended->version)
            delete_failed(world, i, ended->peer, ended->home, seen->version);
    }
}

void check_ends_second(struct world *world)
{
    struct checks *checks = world->checks;

    for (size_t i = 0; i < checks->ended_now_count && !calm_has_byzantine(world); i++)
        look_for_ended(world, &checks->ends[checks->ended_now[i]]);
    checks->ended_now_count = 0;
}

/* --- Called for each event --- */

static bool is_by_delete(enum peer_down_reason reason)
{
    return reason == PEER_DOWN_EXPIRED || reason == PEER_DOWN_DEREGISTERED ||
           reason == PEER_DOWN_MOVED;
}

void check_log_event(struct world *world, size_t node, const struct gossip_event *event)
{
    struct node_checks *checks = &world->checks->nodes[node];

    switch (event->kind) {
    case GOSSIP_EVENT_LOG:
        if (event->log.is_gone) {
            known_log(checks, event->log.tag, event->log.epoch)->applied = 0;
            ++*map_put(&checks->dropped, event->log.tag, event->log.epoch, 0);
        } else {
            log_is_at(world, node, known_log(checks, event->log.tag, event->log.epoch),
                      event->log.applied);
        }
        break;
    case GOSSIP_EVENT_PEER_UP:
    case GOSSIP_EVENT_PEER_UPDATE: served(world, node, event); break;
    case GOSSIP_EVENT_PEER_DOWN:
        if (is_by_delete(event->peer.reason))
            delete_applied(world, node, event);
        break;
    default: break;
    }
}

void check_lease_event(struct world *world, size_t node, const struct gossip_event *event)
{
    /* An end that is announced in advance has no deletion yet. */
    if (event->kind == GOSSIP_EVENT_LEASE_END && event->heartbeat.expires_in_ms == 0)
        lease_ended(world, node, event);
}
