// SPDX-License-Identifier: Apache-2.0
/* byzantine.c - attacks that a Byzantine node sends through its own gossip core, which is otherwise
 * honest */
#include "sim/byzantine/byzantine.h"

#include "gossip/lease/batch.h"
#include "gossip/lease/lease.h"
#include "gossip/records/log_state.h"
#include "gossip/records/logs.h"
#include "gossip/records/registry.h"
#include "gossip/records/root.h"
#include "sim/base/memory.h"
#include "sim/byzantine/byzantine_impl.h"
#include "sim/checks/checks.h"

#include <assert.h>

#define FORGED_PEER "forged"
enum { TTL_S = 60 };

/* --- Shared by the files of sim/byzantine/ --- */

void byzantine_trace(struct cluster *cluster, size_t liar, char what, uint64_t about)
{
    struct world *world = cluster_world(cluster);
    uint64_t kind = (uint64_t)'T' << 8 | (uint8_t)what;

    if (liar != SIZE_MAX)
        checks_on_lie(world, liar);
    trace_add(&world->trace, TRACE_FAULT, world->now_us, liar, kind, about, 0);
}

struct gossip *byzantine_core(struct cluster *cluster, size_t liar)
{
    struct gossip *core = cluster_core(cluster, liar);

    if (core == NULL || cluster_world(cluster)->nodes[liar].is_paused || core->is_stopped ||
        core->is_leaving)
        return NULL;
    core->now = cluster_time(cluster, liar);
    return core;
}

struct member *byzantine_member(struct cluster *cluster, struct gossip *core, size_t node)
{
    return core == NULL ? NULL : members_find(core, cluster_tag(cluster, node));
}

/* --- Sending through the core --- */

void byzantine_send_each(struct cluster *cluster, size_t liar, const struct node_set *to,
                         size_t except, const struct wire_message *message)
{
    struct gossip *core = byzantine_core(cluster, liar);

    for (size_t i = 0; core != NULL && i < cluster_nodes(cluster); i++) {
        struct member *member = byzantine_member(cluster, core, i);

        if (i != liar && i != except && member != NULL && member != core->members->self &&
            (to == NULL || node_set_has(to, i)))
            outbox_send(core, member, PRIORITY_PROBE, message);
    }
    if (core != NULL)
        cluster_drain(cluster, liar);
}

/* Sends statements as NEWS, in as few packets as possible, to the nodes in `to`, or to all if it is
 * NULL. Skips the node `except`. Releases the statements. */
static void byzantine_say(struct cluster *cluster, size_t liar, const struct node_set *to,
                          size_t except, struct blob *const *statements, size_t count)
{
    uint8_t bytes[PACKET_MAX_BYTES];

    for (size_t i = 0; i < count;) {
        struct wire_writer list = {bytes, 0, MESSAGE_MAX_BYTES - 8, false};
        uint32_t put = 0;

        while (i < count && put < WIRE_LIST_MAX) {
            wire_put_bin(&list, blob_span(statements[i]));
            if (list.overflowed)
                break;
            put++, i++;
        }
        assert(put > 0);
        struct wire_message news = {.type = WIRE_NEWS, .news.statements = wire_list_of(&list, put)};
        byzantine_send_each(cluster, liar, to, except, &news);
    }
    for (size_t i = 0; i < count; i++)
        blob_release(statements[i]);
}

/* Sends a batch with one operation to a single node. The batch's arc (the range of nodes to which
 * the receiver relays it) covers only that node, so nobody else gets the operation. */
static void send_operation(struct cluster *cluster, size_t liar, size_t to, uint64_t home,
                           uint64_t epoch, uint64_t version, struct blob *statement)
{
    uint8_t bytes[RECORD_MAX_BYTES + 8];
    struct wire_writer list = {bytes, 0, sizeof(bytes), false};
    uint64_t tag = cluster_tag(cluster, to);
    struct node_set only = NODES(to);

    wire_put_bin(&list, blob_span(statement));
    struct wire_message message = {.type = WIRE_SPREAD_BATCH,
                                   .spread = {.token = version,
                                              .arc_low = tag,
                                              .arc_high = tag + 1,
                                              .batch = {.home = home,
                                                        .epoch = epoch,
                                                        .v0 = version - 1,
                                                        .v1 = version,
                                                        .applied = version,
                                                        .statements = wire_list_of(&list, 1)}}};
    byzantine_send_each(cluster, liar, &only, SIZE_MAX, &message);
}

/* --- Forged statements --- */

static struct blob *lie_of_life(struct cluster *cluster, struct gossip *core,
                                const struct member *member, enum byzantine_lie lie, size_t subject)
{
    size_t next = (subject + 1) % cluster_nodes(cluster);
    const struct member *other = byzantine_member(cluster, core, next);
    struct left left = {member->life->tag, member->life->epoch, member->life->incarnation};
    struct alive alive;

    if (lie == LIE_LEFT)
        return statement_of_left(&left, &core->config.identity, &core->scope);
    if (lie == LIE_ACCUSATION && other != NULL) {
        struct accusation accusation = {member->life->tag,  other->life->tag,
                                        other->life->epoch, other->life->incarnation,
                                        core->now.wall_ms,  false};
        return statement_of_accusation(&accusation, &core->config.identity, &core->scope);
    }
    if (!statement_read_alive(blob_span(member->life->statement), &alive))
        return NULL;
    alive.incarnation++;
    return statement_of_alive(&alive, &core->config.identity, &core->scope);
}

static struct blob *lie_of_head(const struct gossip *core, const struct member *member,
                                uint64_t version)
{
    struct head head = {.home = member->life->tag,
                        .epoch = member->life->epoch,
                        .version = version,
                        .wall_ms = core->now.wall_ms};

    return statement_of_head(&head, &core->config.identity, &core->scope);
}

/* Returns the peer_id of a peer in this log, or an invented one if the log has no peers. */
static struct span peer_in(const struct log *log)
{
    for (size_t i = 0; log != NULL && i < log->slot_count; i++)
        if (slot_entry(log, i) != NULL && !slot_entry(log, i)->is_delete)
            return entry_peer_id(slot_entry(log, i));
    return span_of_text(FORGED_PEER);
}

static struct peer_description describe(struct span peer_id)
{
    return (struct peer_description){
        .peer_id = peer_id, .address = span_of_text("10.66.6.6"), .port = 666, .ttl_s = TTL_S};
}

/* Gives a forged record the signature and Merkle path of a genuine record that was signed in a
 * batch. Returns the forged record unchanged if the log has no such record. */
static struct blob *disguise(const struct log *log, struct blob *forged)
{
    uint8_t bytes[RECORD_MAX_BYTES + STATEMENT_PATH_BYTES];
    size_t body_len = forged->len - STATEMENT_SIGNATURE_BYTES;

    for (size_t i = 0; log != NULL && i < log->slot_count; i++) {
        const struct entry *entry = slot_entry(log, i);
        size_t front = entry == NULL ? 0 : statement_front_bytes(entry->blob->bytes);

        if (front <= STATEMENT_SIGNATURE_BYTES)
            continue;
        memcpy(bytes, entry->blob->bytes, front);
        memcpy(bytes + front, forged->bytes + STATEMENT_SIGNATURE_BYTES, body_len);
        blob_release(forged);
        return blob_new(span_of(bytes, front + body_len));
    }
    return forged;
}

static struct blob *lie_of_log(const struct gossip *core, const struct member *member,
                               uint64_t version, enum byzantine_lie lie)
{
    struct deletion deletion = {.home = member->life->tag,
                                .epoch = member->life->epoch,
                                .version = version,
                                .peer_id = peer_in(member_logs(member)),
                                .seq = core->now.wall_ms * 2,
                                .ttl_s = TTL_S,
                                .reason = DELETE_DEREGISTERED};
    struct record record = {.home = member->life->tag,
                            .epoch = member->life->epoch,
                            .version = version,
                            .peer = describe(span_of_text(FORGED_PEER)),
                            .seq = core->now.wall_ms * 2,
                            .registered_at_ms = core->now.wall_ms};

    if (lie == LIE_DELETE)
        return statement_of_deletion(&deletion, &core->config.identity, &core->scope);
    return disguise(member_logs(member),
                    statement_of_record(&record, &core->config.identity, &core->scope));
}

void byzantine_forge(struct cluster *cluster, size_t liar, enum byzantine_lie lie, size_t subject)
{
    struct gossip *core = byzantine_core(cluster, liar);
    const struct member *member = byzantine_member(cluster, core, subject);

    if (member == NULL)
        return;
    const struct log *log = logs_find(core, member->life->tag, member->life->epoch);
    uint64_t epoch = member->life->epoch, version = (log != NULL ? log->applied : 0) + 1;
    bool is_operation = lie == LIE_RECORD || lie == LIE_DELETE;
    struct blob *blob = is_operation      ? lie_of_log(core, member, version, lie)
                        : lie == LIE_HEAD ? lie_of_head(core, member, version)
                                          : lie_of_life(cluster, core, member, lie, subject);
    byzantine_trace(cluster, liar, 'f', subject << 8 | (size_t)lie);
    for (size_t i = 0; is_operation && blob != NULL && i < cluster_nodes(cluster); i++)
        if (i != liar)
            send_operation(cluster, liar, i, cluster_tag(cluster, subject), epoch, version, blob);
    if (is_operation)
        blob_release(blob);
    else if (blob != NULL)
        byzantine_say(cluster, liar, NULL, SIZE_MAX, &blob, 1);
}

/* --- Epochs and incarnations --- */

void byzantine_inflate(struct cluster *cluster, size_t liar, uint64_t by)
{
    struct gossip *core = byzantine_core(cluster, liar);

    if (core == NULL || core->members->self->life->incarnation + by > STATEMENT_NUMBER_MAX / 2)
        return;
    byzantine_trace(cluster, liar, 'n', by);
    own_refute(core, core->members->self->life->incarnation + by);
    effects_run(core);
    cluster_drain(cluster, liar);
}

void byzantine_inflate_epoch(struct cluster *cluster, size_t liar, uint64_t by)
{
    struct gossip *core = byzantine_core(cluster, liar);

    if (core == NULL || by == 0 || core->epoch + by > STATEMENT_NUMBER_MAX / 2)
        return;
    byzantine_trace(cluster, liar, 'e', by);
    own_raise_epoch(core, core->epoch + by);
    effects_run(core);
    cluster_drain(cluster, liar);
}

/* Creates an accusation. About half of them also claim that the subject's host answered with ICMP
 * "port unreachable". */
static struct blob *accusation_of(struct cluster *cluster, struct gossip *core, size_t subject,
                                  uint64_t epoch, uint64_t incarnation)
{
    core->stamp = core->stamp + 1 > core->now.wall_ms ? core->stamp + 1 : core->now.wall_ms;
    struct accusation accusation = {core->tag,   cluster_tag(cluster, subject), epoch, incarnation,
                                    core->stamp, core->stamp % 2 == 0};
    return statement_of_accusation(&accusation, &core->config.identity, &core->scope);
}

void byzantine_inflate_other(struct cluster *cluster, size_t liar, size_t subject, uint64_t by)
{
    struct gossip *core = byzantine_core(cluster, liar);
    const struct member *member = byzantine_member(cluster, core, subject);
    struct alive alive;

    if (member == NULL || member->life->incarnation + by > STATEMENT_NUMBER_MAX ||
        !statement_read_alive(blob_span(member->life->statement), &alive))
        return;
    alive.incarnation += by;
    struct blob *lies[] = {
        statement_of_alive(&alive, &core->config.identity, &core->scope),
        accusation_of(cluster, core, subject, alive.epoch, alive.incarnation),
        accusation_of(cluster, core, subject, alive.epoch + 1, 1),
    };
    byzantine_trace(cluster, liar, 'o', subject);
    for (size_t i = 0; i < sizeof(lies) / sizeof(*lies); i++)
        byzantine_say(cluster, liar, NULL, SIZE_MAX, &lies[i], 1);
}

void byzantine_announce(struct cluster *cluster, size_t liar, size_t subject, uint64_t version)
{
    uint8_t bytes[64];
    struct wire_writer list = {bytes, 0, sizeof(bytes), false};

    if (byzantine_core(cluster, liar) == NULL)
        return;
    wire_put_array(&list, 3);
    wire_put_uint(&list, cluster_tag(cluster, subject));
    wire_put_uint(&list, cluster_epoch(cluster, subject));
    wire_put_uint(&list, version);
    struct wire_message lie = {.type = WIRE_ANNOUNCE, .announce.entries = wire_list_of(&list, 1)};
    byzantine_trace(cluster, liar, 'a', subject);
    byzantine_send_each(cluster, liar, NULL, SIZE_MAX, &lie);
}

/* --- False accusations --- */

void byzantine_accuse(struct cluster *cluster, size_t liar, size_t subject,
                      const struct node_set *to)
{
    struct gossip *core = byzantine_core(cluster, liar);
    const struct member *member = byzantine_member(cluster, core, subject);

    if (member == NULL)
        return;
    struct blob *lie =
        accusation_of(cluster, core, subject, member->life->epoch, member->life->incarnation);
    byzantine_trace(cluster, liar, 'c', subject);
    byzantine_say(cluster, liar, to, to == NULL ? subject : SIZE_MAX, &lie, 1);
}

void byzantine_accuse_life(struct cluster *cluster, size_t liar, size_t subject, uint64_t epoch,
                           uint64_t incarnation)
{
    struct gossip *core = byzantine_core(cluster, liar);

    if (core == NULL)
        return;
    struct blob *lie = accusation_of(cluster, core, subject, epoch, incarnation);
    byzantine_trace(cluster, liar, 'l', subject);
    byzantine_say(cluster, liar, NULL, SIZE_MAX, &lie, 1);
}

void byzantine_collude(struct cluster *cluster, const size_t *liars, size_t count, size_t subject)
{
    for (size_t i = 0; i < count; i++)
        byzantine_accuse(cluster, liars[i], subject, NULL);
}

void byzantine_accuse_often(struct cluster *cluster, size_t liar, size_t subject, size_t at,
                            size_t times)
{
    struct gossip *core = byzantine_core(cluster, liar);
    const struct member *member = byzantine_member(cluster, core, subject);
    struct node_set only = NODES(at);

    if (member == NULL || times == 0)
        return;
    struct blob **lies = memory_new(times, sizeof(struct blob *));
    for (size_t i = 0; i < times; i++)
        lies[i] =
            accusation_of(cluster, core, subject, member->life->epoch, member->life->incarnation);
    byzantine_trace(cluster, liar, 'q', subject);
    byzantine_say(cluster, liar, &only, SIZE_MAX, lies, times);
    free(lies);
}

/* --- Contradictions in its own log --- */

static struct node_set parity(const struct cluster *cluster, size_t remainder)
{
    struct node_set set = {{0}};

    for (size_t i = remainder; i < cluster_nodes(cluster); i += 2)
        node_set_add(&set, i);
    return set;
}

/* Signs two different HEADs (log summaries) for one version of the node's log. Also stores both in
 * the node's own core as known evidence. Otherwise the core would discover the second one and begin
 * a new epoch, which would end the attack. */
bool byzantine_equivocate(struct cluster *cluster, size_t liar)
{
    struct gossip *core = byzantine_core(cluster, liar);
    struct log *own = core != NULL ? core->registry->own : NULL;
    struct node_set even = parity(cluster, 0), odd = parity(cluster, 1);

    if (own == NULL || own->applied == 0 || own->evidence != NULL)
        return false;
    struct head head = {.home = own->home,
                        .epoch = own->epoch,
                        .version = own->applied,
                        .live_count = own->live_count,
                        .wall_ms = core->now.wall_ms};
    root_compute(&core->registry->pools.entries, &own->root, &head.root);
    if (own->head_blob == NULL || own->head.version < head.version) {
        blob_release(own->head_blob);
        own->head = head;
        own->head_blob = statement_of_head(&head, &core->config.identity, &core->scope);
    }
    struct blob *first = blob_retain(own->head_blob);
    head.root.bytes[0] ^= 1;
    own->evidence = statement_of_head(&head, &core->config.identity, &core->scope);
    own->state = LOG_EQUIVOCATING;
    struct blob *second = blob_retain(own->evidence);
    log_state_check(core, own);
    byzantine_trace(cluster, liar, 'h', head.version);
    byzantine_say(cluster, liar, &even, SIZE_MAX, &first, 1);
    byzantine_say(cluster, liar, &odd, SIZE_MAX, &second, 1);
    return true;
}

static struct blob *record_of_own(struct gossip *core, uint64_t version, const char *peer_id,
                                  uint16_t port)
{
    struct record record = {.home = core->tag,
                            .epoch = core->epoch,
                            .version = version,
                            .peer = describe(span_of_text(peer_id)),
                            .seq = core->now.wall_ms,
                            .registered_at_ms = core->now.wall_ms};

    record.peer.port = port;
    return statement_of_record(&record, &core->config.identity, &core->scope);
}

/* Appends an operation to the Byzantine node's own log, but sends it only to the nodes in
 * `told`. */
static void byzantine_log_go_on(struct cluster *cluster, size_t liar, const struct node_set *told)
{
    struct gossip *core = byzantine_core(cluster, liar);
    struct log *own = core->registry->own;
    uint64_t version = own->applied + 1;
    struct blob *blob = record_of_own(core, version, "late", 1);

    log_append(core, own, blob_retain(blob), 0);
    batch_skip(core);
    for (size_t i = 0; i < cluster_nodes(cluster); i++)
        if (i != liar && node_set_has(told, i))
            send_operation(cluster, liar, i, own->home, own->epoch, version, blob);
    blob_release(blob);
}

bool byzantine_equivocate_late(struct cluster *cluster, size_t liar)
{
    struct gossip *core = byzantine_core(cluster, liar);
    struct log *own = core != NULL ? core->registry->own : NULL;
    struct node_set even = parity(cluster, 0), odd = parity(cluster, 1);

    if (own == NULL || own->head_blob == NULL || own->head.version != own->applied ||
        own->evidence != NULL)
        return false;
    struct head head = own->head;
    head.root.bytes[0] ^= 1;
    struct blob *two[] = {
        blob_retain(own->head_blob),
        statement_of_head(&head, &core->config.identity, &core->scope),
    };
    blob_retain(two[1]);
    batch_flush(core);
    byzantine_log_go_on(cluster, liar, &odd);
    head.version = own->applied;
    head.live_count = own->live_count;
    root_compute(&core->registry->pools.entries, &own->root, &head.root);
    blob_release(own->head_blob);
    own->head = head;
    own->head_blob = statement_of_head(&head, &core->config.identity, &core->scope);
    own->evidence = two[1];
    own->state = LOG_EQUIVOCATING;
    struct blob *last = blob_retain(own->head_blob);
    log_state_check(core, own);
    byzantine_trace(cluster, liar, 'j', head.version);
    byzantine_say(cluster, liar, &even, SIZE_MAX, two, 2);
    byzantine_say(cluster, liar, &odd, SIZE_MAX, &last, 1);
    return true;
}

bool byzantine_equivocate_record(struct cluster *cluster, size_t liar, const char *peer_id)
{
    struct gossip *core = byzantine_core(cluster, liar);
    struct log *own = core != NULL ? core->registry->own : NULL;

    if (own == NULL || own->state == LOG_EQUIVOCATING)
        return false;
    batch_flush(core);
    uint64_t version = own->applied + 1;
    struct blob *two[] = {record_of_own(core, version, peer_id, 1),
                          record_of_own(core, version, peer_id, 2)};
    log_append(core, own, blob_retain(two[0]), 0);
    batch_skip(core);
    head_touch(core);
    byzantine_trace(cluster, liar, 'r', version);
    for (size_t i = 0; i < cluster_nodes(cluster); i++)
        if (i != liar)
            send_operation(cluster, liar, i, own->home, own->epoch, version, two[i % 2]);
    blob_release(two[0]);
    blob_release(two[1]);
    return true;
}

bool byzantine_end(struct cluster *cluster, size_t liar, const char *peer_id, uint64_t by)
{
    struct gossip *core = byzantine_core(cluster, liar);
    const struct peer *peer = core == NULL ? NULL : registry_peer(core, span_of_text(peer_id));

    if (peer == NULL || !peer_is_visible(core, peer) ||
        entry_log(core, peer_winner(core, peer)) == core->registry->own)
        return false;
    struct statement_order order = entry_order(peer_winner(core, peer));
    struct deletion deletion = {.home = core->tag,
                                .epoch = core->epoch,
                                .version = core->registry->own->applied + 1,
                                .peer_id = span_of_text(peer_id),
                                .seq = order.seq + by,
                                .ttl_s = order.ttl_s,
                                .reason = DELETE_DEREGISTERED,
                                .is_signed = order.is_signed,
                                .peer_version = order.peer_version + by};
    byzantine_trace(cluster, liar, 'E', by);
    batch_flush(core);
    log_append(core, core->registry->own,
               statement_of_deletion(&deletion, &core->config.identity, &core->scope), 0);
    lease_operation_made(core);
    batch_flush(core);
    effects_run(core);
    cluster_drain(cluster, liar);
    return true;
}

void byzantine_withhold(struct cluster *cluster, size_t liar, const struct node_set *from)
{
    struct node *node = &cluster_world(cluster)->nodes[liar];

    byzantine_trace(cluster, liar, 'w', from != NULL);
    free(node->withheld_from);
    node->withheld_from = NULL;
    if (from != NULL) {
        node->withheld_from = memory_new(1, sizeof(*from));
        *node->withheld_from = *from;
    }
}
