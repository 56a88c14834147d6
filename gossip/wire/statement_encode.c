// SPDX-License-Identifier: Apache-2.0
/* statement_encode.c - encodes and signs statements
 *
 *      0                        64
 *     +-------------------------+----------------------------------------------+
 *     | Ed25519 signature       | body: MessagePack [kind, ...]                |
 *     +-------------------------+----------------------------------------------+
 *
 * Two records that were signed together have a path, the proof that the signed root covers them:
 *
 *     +-------------------------+---------------------------+------------------+
 *     | signature of the root   | path: bin [position,      | body             |
 *     |                         | 1 hash]                   |                  |
 *     +-------------------------+---------------------------+------------------+
 */
#include <assert.h>
#include <string.h>

#include "gossip/wire/statement.h"
#include "gossip/wire/wire.h"

static_assert((int)STATEMENT_ALIVE == (int)SIGN_ALIVE && (int)STATEMENT_LEFT == (int)SIGN_LEFT &&
                  (int)STATEMENT_ACCUSATION == (int)SIGN_ACCUSE &&
                  (int)STATEMENT_RECORD == (int)SIGN_RECORD &&
                  (int)STATEMENT_DELETION == (int)SIGN_DELETE &&
                  (int)STATEMENT_HEAD == (int)SIGN_HEAD &&
                  (int)STATEMENT_COMMAND == (int)SIGN_FORWARD &&
                  (int)STATEMENT_PEER == (int)SIGN_PEER,
              "a statement's kind is its signature's domain");
static_assert(STATEMENT_SIGNATURE_BYTES == SIGN_BYTES, "limits.h knows no crypto");
static_assert(RECORD_MAX_BYTES <= SIGN_MESSAGE_MAX, "any record can be signed");

/* A statement that is being written. The first 64 bytes are kept free for the signature. */
struct draft {
    uint8_t bytes[STATEMENT_MAX_BYTES];
    struct wire_writer writer;
};

static struct wire_writer *draft_begin(struct draft *draft, uint64_t kind, uint32_t count)
{
    draft->writer = (struct wire_writer){draft->bytes + STATEMENT_SIGNATURE_BYTES, 0,
                                         STATEMENT_MAX_BYTES - STATEMENT_SIGNATURE_BYTES, false};
    wire_put_array(&draft->writer, count);
    wire_put_uint(&draft->writer, kind);
    return &draft->writer;
}

/* Signs the statement. Returns NULL if readers would reject it. */
static struct blob *draft_sign(struct draft *draft, const struct key_pair *pair,
                               const struct sign_scope *scope)
{
    struct span body = span_of(draft->writer.data, draft->writer.len);
    struct span statement = span_of(draft->bytes, STATEMENT_SIGNATURE_BYTES + body.len);
    enum statement_kind kind = statement_kind_of(statement);
    if (draft->writer.overflowed || !statement_is_readable(statement, kind))
        return NULL;
    if (pair != NULL)
        sign_make(pair, scope, statement_domain(kind), body.data, body.len, draft->bytes);
    else
        memset(draft->bytes, 0, STATEMENT_SIGNATURE_BYTES);
    return blob_new(statement);
}

static void put_key(struct wire_writer *writer, const struct key_public *key)
{
    wire_put_bin(writer, span_of(key->bytes, sizeof key->bytes));
}

static void put_token_hash(struct wire_writer *writer, bool has_token, const uint8_t *hash)
{
    if (has_token)
        wire_put_bin(writer, span_of(hash, LEASE_TOKEN_HASH_BYTES));
    else
        wire_put_nil(writer);
}

static void put_addresses(struct wire_writer *writer, const struct addr *addresses, size_t count)
{
    wire_put_array(writer, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        uint8_t bytes[18];
        size_t len = wire_address_write(&addresses[i], bytes);
        wire_put_bin(writer, span_of(bytes, len));
    }
}

struct blob *statement_of_alive(const struct alive *alive, const struct key_pair *pair,
                                const struct sign_scope *scope)
{
    struct draft draft;
    assert(alive->address_count >= 1 && alive->address_count <= NODE_ADDRESSES_MAX);
    const uint64_t last[] = {alive->whole_at, alive->relay,          alive->disk,
                             alive->is_open,  alive->forget_after_s, alive->disabled};
    uint32_t last_count = sizeof last / sizeof last[0];
    uint32_t tail_count = alive->stopped_wall_ms != 0 ? 2 : alive->is_in_maintenance;
    if (alive->is_ephemeral || alive->was_shut_down)
        tail_count = alive->was_shut_down ? 4 : 3;
    while (last_count > 0 && last[last_count - 1] == 0 && tail_count == 0)
        last_count--;
    assert(alive->oldest > 0 || last_count == 0);
    uint32_t count = alive->oldest == 0 ? 9 : 11 + last_count + tail_count;
    struct wire_writer *writer = draft_begin(&draft, STATEMENT_ALIVE, count);
    put_key(writer, &alive->id);
    wire_put_uint(writer, alive->epoch);
    wire_put_uint(writer, alive->incarnation);
    wire_put_text(writer, alive->name);
    wire_put_text(writer, alive->zone);
    wire_put_text(writer, alive->http_url);
    put_addresses(writer, alive->addresses, alive->address_count);
    wire_put_uint(writer, alive->protocol_version);
    if (alive->oldest > 0) {
        wire_put_uint(writer, alive->oldest);
        wire_put_text(writer, alive->release);
    }
    for (uint32_t i = 0; i < last_count; i++)
        wire_put_uint(writer, last[i]);
    if (alive->is_in_maintenance)
        wire_put_text(writer, alive->maintenance_reason);
    else if (tail_count > 0)
        wire_put_nil(writer);
    if (tail_count > 1)
        wire_put_uint(writer, alive->stopped_wall_ms);
    if (tail_count > 2)
        wire_put_uint(writer, alive->is_ephemeral);
    if (tail_count > 3)
        wire_put_uint(writer, 1);
    return draft_sign(&draft, pair, scope);
}

struct blob *statement_of_left(const struct left *left, const struct key_pair *pair,
                               const struct sign_scope *scope)
{
    struct draft draft;
    struct wire_writer *writer = draft_begin(&draft, STATEMENT_LEFT, 4);
    wire_put_uint(writer, left->tag);
    wire_put_uint(writer, left->epoch);
    wire_put_uint(writer, left->incarnation);
    return draft_sign(&draft, pair, scope);
}

struct blob *statement_of_accusation(const struct accusation *accusation,
                                     const struct key_pair *pair, const struct sign_scope *scope)
{
    struct draft draft;
    struct wire_writer *writer =
        draft_begin(&draft, STATEMENT_ACCUSATION, accusation->is_refused ? 7 : 6);
    wire_put_uint(writer, accusation->accuser);
    wire_put_uint(writer, accusation->subject);
    wire_put_uint(writer, accusation->epoch);
    wire_put_uint(writer, accusation->incarnation);
    wire_put_uint(writer, accusation->stamp);
    if (accusation->is_refused)
        wire_put_uint(writer, 1);
    return draft_sign(&draft, pair, scope);
}

static void put_peer_archetypes(struct wire_writer *writer, const struct peer_description *peer)
{
    assert(peer->archetype_count <= PEER_ARCHETYPES_MAX);
    wire_put_array(writer, (uint32_t)peer->archetype_count);
    for (size_t i = 0; i < peer->archetype_count; i++)
        wire_put_text(writer, peer->archetypes[i]);
}

static void put_peer_version(struct wire_writer *writer, bool is_signed, uint64_t version)
{
    if (is_signed)
        wire_put_uint(writer, version);
    else
        wire_put_nil(writer);
}

static void put_record(struct wire_writer *writer, const struct record *record)
{
    struct placement at = record->peer.placement;
    unsigned flags = (record->peer.is_weight_set ? RECORD_WEIGHT_SET : 0U) |
                     (record->peer.is_supervised ? RECORD_SUPERVISED : 0U) |
                     (record->peer.uses_ticket ? RECORD_USES_TICKET : 0U);
    bool has_management = flags != 0 || record->machine != 0;
    struct tail_marks marks = statement_tail_marks(record);
    bool adds_permanent = record->peer.is_permanent && !marks.is_permanent;
    bool adds_visitor =
        record->peer.is_visitor && !marks.is_visitor && !record_has_derived_token(record);
    wire_put_array(writer, 15U + (record->peer.weight > 0) + (at.origin != 0) + has_management +
                               record->tail_count + adds_permanent + adds_visitor);
    wire_put_uint(writer, STATEMENT_RECORD);
    wire_put_uint(writer, record->home);
    wire_put_uint(writer, record->epoch);
    wire_put_uint(writer, record->version);
    wire_put_text(writer, record->peer.peer_id);
    put_peer_archetypes(writer, &record->peer);
    wire_put_text(writer, record->peer.address);
    wire_put_uint(writer, record->peer.port);
    wire_put_text(writer, record->peer.metadata);
    wire_put_uint(writer, record->peer.ttl_s);
    wire_put_uint(writer, record->seq);
    wire_put_uint(writer, record->registered_at_ms);
    put_token_hash(writer, record->has_token, record->token_hash);
    put_peer_version(writer, record->peer.is_signed, record->peer.peer_version);
    if (record->peer.is_signed)
        wire_put_bin(writer, span_of(record->peer.peer_signature, SIGN_BYTES));
    else
        wire_put_nil(writer);
    if (record->peer.weight > 0)
        wire_put_uint(writer, record->peer.weight);
    if (at.origin != 0)
        wire_put_uint(writer, (uint64_t)at.listener << 32 | 1u << 31 |
                                  (uint32_t)(at.origin << 4 | at.is_connected << 3 |
                                             at.is_pinned << 2 | at.is_chosen << 1 | at.is_local));
    if (has_management) {
        wire_put_array(writer, 4);
        wire_put_text(writer, record->weight_reason);
        wire_put_uint(writer, flags);
        wire_put_uint(writer, record->peer.registered_weight);
        wire_put_uint(writer, record->machine);
    }
    wire_put_encoded(writer, record->tail);
    if (adds_permanent)
        wire_put_bool(writer, true);
    if (adds_visitor)
        wire_put_bool(writer, false);
}

/* Offset of the body in a struct statement_draft. The space before it is for the signature and the
 * Merkle path. */
#define DRAFT_FRONT_BYTES (STATEMENT_SIGNATURE_BYTES + STATEMENT_PATH_BYTES)

static struct span draft_body(const struct statement_draft *draft)
{
    return span_of(draft->bytes + DRAFT_FRONT_BYTES, draft->body_len);
}

bool statement_draft_record(struct statement_draft *draft, const struct record *record,
                            size_t slack_bytes)
{
    struct record check;
    struct wire_writer writer = {draft->bytes + DRAFT_FRONT_BYTES, 0,
                                 RECORD_MAX_BYTES - STATEMENT_SIGNATURE_BYTES, false};
    put_record(&writer, record);
    draft->body_len = writer.len;
    return !writer.overflowed &&
           STATEMENT_SIGNATURE_BYTES + writer.len + slack_bytes <=
               STATEMENT_MAX_BYTES + peer_description_large_bytes(&record->peer) &&
           statement_read_record(
               span_of(draft->bytes + STATEMENT_PATH_BYTES, STATEMENT_SIGNATURE_BYTES + writer.len),
               &check);
}

/* Puts the signature in front of the body. If a Merkle path of `front_len` bytes goes between them,
 * it must already have been written. */
static struct blob *draft_finish(struct statement_draft *draft, size_t front_len,
                                 const uint8_t signature[SIGN_BYTES])
{
    uint8_t *at = draft->bytes + DRAFT_FRONT_BYTES - front_len - SIGN_BYTES;
    memcpy(at, signature, SIGN_BYTES);
    return blob_new(span_of(at, SIGN_BYTES + front_len + draft->body_len));
}

static struct blob *sign_one(struct statement_draft *draft, const struct key_pair *pair,
                             const struct sign_scope *scope)
{
    uint8_t signature[SIGN_BYTES];
    struct span body = draft_body(draft);
    sign_make(pair, scope, SIGN_RECORD, body.data, body.len, signature);
    return draft_finish(draft, 0, signature);
}

static void put_path(struct statement_draft *draft, uint8_t position, const struct hash *other)
{
    uint8_t *path = draft->bytes + SIGN_BYTES;
    path[0] = STATEMENT_PATH_MARK;
    path[1] = 1 + HASH_BYTES;
    path[2] = position;
    memcpy(path + 3, other->bytes, HASH_BYTES);
}

static void sign_two(struct statement_draft *drafts, const struct key_pair *pair,
                     const struct sign_scope *scope, struct blob **out)
{
    struct hash leaves[2], root;
    uint8_t signature[SIGN_BYTES];
    merkle_leaf(draft_body(&drafts[0]), &leaves[0]);
    merkle_leaf(draft_body(&drafts[1]), &leaves[1]);
    merkle_root(&leaves[0], &leaves[1], &root);
    sign_make(pair, scope, SIGN_RECORDS, root.bytes, sizeof root.bytes, signature);
    for (uint8_t i = 0; i < 2; i++) {
        put_path(&drafts[i], i, &leaves[1 - i]);
        out[i] = draft_finish(&drafts[i], STATEMENT_PATH_BYTES, signature);
    }
}

static bool has_room_for_path(const struct statement_draft *draft)
{
    return DRAFT_FRONT_BYTES + draft->body_len <= STATEMENT_MAX_BYTES;
}

void statement_sign_records(struct statement_draft *drafts, size_t count,
                            const struct key_pair *pair, const struct sign_scope *scope,
                            struct blob **out)
{
    static_assert(SIGNED_TOGETHER_MAX == 2, "a tree has two leaves");
    assert(count <= SIGNED_TOGETHER_MAX);
    if (count == 2 && has_room_for_path(&drafts[0]) && has_room_for_path(&drafts[1])) {
        sign_two(drafts, pair, scope, out);
        return;
    }
    for (size_t i = 0; i < count; i++)
        out[i] = sign_one(&drafts[i], pair, scope);
}

struct blob *statement_of_record(const struct record *record, const struct key_pair *pair,
                                 const struct sign_scope *scope)
{
    struct statement_draft draft;
    return statement_draft_record(&draft, record, 0) ? sign_one(&draft, pair, scope) : NULL;
}

struct blob *statement_of_deletion(const struct deletion *deletion, const struct key_pair *pair,
                                   const struct sign_scope *scope)
{
    struct draft draft;
    const struct archetype_hashes *owner = &deletion->reports.owner;
    bool has_owner = owner->count > 0 && reports_have_decision(&deletion->reports);
    bool has_exit = deletion->exit.len > 0 || has_owner;
    bool has_reports = has_exit || reports_highest_stamp(&deletion->reports) != 0 ||
                       reports_have_decision(&deletion->reports);
    struct wire_writer *writer =
        draft_begin(&draft, STATEMENT_DELETION, 9U + has_reports + has_exit + has_owner);
    wire_put_uint(writer, deletion->home);
    wire_put_uint(writer, deletion->epoch);
    wire_put_uint(writer, deletion->version);
    wire_put_text(writer, deletion->peer_id);
    wire_put_uint(writer, deletion->seq);
    wire_put_uint(writer, deletion->ttl_s);
    wire_put_uint(writer, deletion->reason);
    put_peer_version(writer, deletion->is_signed, deletion->peer_version);
    if (has_reports)
        reports_write(writer, &deletion->reports);
    if (has_exit)
        wire_put_text(writer, deletion->exit);
    if (has_owner)
        wire_put_array(writer, (uint32_t)owner->count);
    for (size_t i = 0; has_owner && i < owner->count; i++)
        wire_put_uint(writer, owner->all[i]);
    return draft_sign(&draft, pair, scope);
}

struct blob *statement_of_head(const struct head *head, const struct key_pair *pair,
                               const struct sign_scope *scope)
{
    struct draft draft;
    struct wire_writer *writer = draft_begin(&draft, STATEMENT_HEAD, 7);
    wire_put_uint(writer, head->home);
    wire_put_uint(writer, head->epoch);
    wire_put_uint(writer, head->version);
    wire_put_uint(writer, head->live_count);
    wire_put_bin(writer, span_of(head->root.bytes, sizeof head->root.bytes));
    wire_put_uint(writer, head->wall_ms);
    return draft_sign(&draft, pair, scope);
}

static void put_command_details(struct wire_writer *writer, const struct command *command)
{
    bool has_visitor = command->permit.visitor != 0;
    bool has_weight = has_visitor || command->change.weight != 0;
    bool has_claim = has_visitor && command->has_claim;
    wire_put_array(writer, 7U + has_weight + 2U * has_visitor + has_claim);
    wire_put_uint(writer, command->permit.action);
    wire_put_uint(writer, command->permit.is_admin);
    wire_put_uint(writer, command->permit.overrides_token);
    wire_put_bin(writer, command->permit.scope);
    wire_put_uint(writer, command->change.is_kept ? HEALTH_KEPT : command->change.state);
    wire_put_uint(writer, command->change.maintenance);
    wire_put_text(writer, command->change.reason);
    if (has_weight)
        wire_put_uint(writer, command->change.weight);
    if (has_visitor) {
        wire_put_uint(writer, command->permit.visitor);
        wire_put_uint(writer, command->permit.visitor_leases_max);
    }
    if (has_claim)
        put_token_hash(writer, true, command->claim);
}

struct blob *statement_of_command(const struct command *command, const struct key_pair *pair,
                                  const struct sign_scope *scope)
{
    struct draft draft;
    uint64_t tail[] = {command->target_epoch, command->conn_set, command->is_farewell,
                       command->seq};
    uint32_t count = sizeof tail / sizeof *tail;
    while (count > 0 && tail[count - 1] == 0)
        count--;
    bool has_details = command->change.state != HEALTH_UNKNOWN ||
                       command->change.maintenance != MAINTENANCE_UNCHANGED ||
                       command->change.weight != 0 || command->change.reason.len > 0 ||
                       command->permit.scope.len > 0 || command->permit.action != WRITE_AS_OWNER ||
                       command->permit.visitor != 0;
    struct wire_writer *writer = draft_begin(&draft, STATEMENT_COMMAND, 7 + count + has_details);
    wire_put_uint(writer, command->origin);
    wire_put_uint(writer, command->target);
    wire_put_uint(writer, command->request);
    wire_put_uint(writer, command->kind);
    wire_put_text(writer, command->peer_id);
    put_token_hash(writer, command->has_token, command->token_hash);
    for (uint32_t i = 0; i < count; i++)
        wire_put_uint(writer, tail[i]);
    if (has_details)
        put_command_details(writer, command);
    return draft_sign(&draft, pair, scope);
}

struct blob *statement_of_later_operation(uint64_t kind, const struct later_operation *operation,
                                          const struct key_pair *pair,
                                          const struct sign_scope *scope)
{
    struct draft draft;
    struct wire_writer *writer = draft_begin(&draft, kind, 8 + operation->tail_count);
    wire_put_uint(writer, operation->home);
    wire_put_uint(writer, operation->epoch);
    wire_put_uint(writer, operation->version);
    wire_put_text(writer, operation->peer_id);
    wire_put_uint(writer, operation->seq);
    wire_put_uint(writer, operation->ttl_s);
    put_peer_version(writer, operation->is_signed, operation->peer_version);
    wire_put_encoded(writer, operation->tail);
    return draft_sign(&draft, pair, scope);
}

struct blob *statement_of_later_news(uint64_t kind, const struct later_news *news,
                                     const struct key_pair *pair, const struct sign_scope *scope)
{
    struct draft draft;
    struct wire_writer *writer = draft_begin(&draft, kind, 3 + news->tail_count);
    wire_put_uint(writer, news->signer);
    wire_put_uint(writer, news->epoch);
    wire_put_encoded(writer, news->tail);
    return draft_sign(&draft, pair, scope);
}

size_t statement_peer_bytes(const struct peer_description *peer, uint8_t *out, size_t capacity)
{
    struct wire_writer writer = {out, 0, capacity, false};
    wire_put_array(&writer, 8);
    wire_put_uint(&writer, STATEMENT_PEER);
    wire_put_text(&writer, peer->peer_id);
    wire_put_text(&writer, peer->address);
    wire_put_uint(&writer, peer->port);
    put_peer_archetypes(&writer, peer);
    wire_put_text(&writer, peer->metadata);
    wire_put_uint(&writer, peer->ttl_s);
    wire_put_uint(&writer, peer->peer_version);
    return writer.overflowed ? 0 : writer.len;
}
