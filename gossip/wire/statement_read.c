// SPDX-License-Identifier: Apache-2.0
/* statement_read.c - reads statements with fixed limits, and verifies their signatures */
#include <assert.h>
#include <string.h>

#include "base/text.h"
#include "crypto/number.h"
#include "gossip/wire/cursor.h"
#include "gossip/wire/peer_health.h"
#include "gossip/wire/statement.h"
#include "gossip/wire/wire.h"

/* The body of a statement that is being read. */
struct body {
    struct cursor cursor;
    uint32_t unknown; /* number of elements that this version does not know */
};

/* Finds the body of a statement that has not been checked yet. Returns an empty span if there is
 * none. */
static struct span body_find(struct span bytes)
{
    const struct span none = {0};
    if (bytes.len <= STATEMENT_SIGNATURE_BYTES || bytes.len > RECORD_MAX_BYTES)
        return none;
    const uint8_t *path = bytes.data + STATEMENT_SIGNATURE_BYTES;
    if (path[0] != STATEMENT_PATH_MARK)
        return span_of(path, bytes.len - STATEMENT_SIGNATURE_BYTES);
    if (bytes.len <= STATEMENT_SIGNATURE_BYTES + STATEMENT_PATH_BYTES ||
        path[1] != 1 + HASH_BYTES || path[2] > 1)
        return none;
    return span_of(path + STATEMENT_PATH_BYTES,
                   bytes.len - STATEMENT_SIGNATURE_BYTES - STATEMENT_PATH_BYTES);
}

/* Only records may have a Merkle path. Otherwise other statements would have two valid
 * encodings. And only records may exceed a packet. */
static bool kind_allows(struct span bytes, struct span body, uint64_t kind)
{
    return kind == STATEMENT_RECORD || (body.data == bytes.data + STATEMENT_SIGNATURE_BYTES &&
                                        bytes.len <= STATEMENT_MAX_BYTES);
}

static bool is_kind(uint64_t number, enum statement_kind kind)
{
    if (kind == STATEMENT_LATER_OPERATION)
        return number >= kind && number < STATEMENT_LATER_NEWS;
    if (kind == STATEMENT_LATER_NEWS)
        return number >= kind && number < STATEMENT_LATER_END;
    return number == kind;
}

/* Starts reading a body of this kind. `known` is the number of elements that this version knows,
 * including the kind. A newer version may have added more, which are skipped. */
static struct body body_open(struct span bytes, enum statement_kind kind, uint32_t known)
{
    struct span found = body_find(bytes);
    struct body body = {.cursor = cursor_of(found)};
    uint32_t count = cursor_array(&body.cursor);
    if (!is_kind(cursor_uint(&body.cursor), kind) || count < known ||
        !kind_allows(bytes, found, kind))
        body.cursor.is_bad = true;
    else
        body.unknown = count - known;
    return body;
}

/* Sets *tail to the elements at the end that this version does not know, so that they are kept if
 * the statement is reissued. */
static void read_tail(struct body *body, struct span *tail, uint32_t *count)
{
    const uint8_t *from = body->cursor.rest.data;
    *count = body->unknown;
    for (; body->unknown > 0 && !body->cursor.is_bad; body->unknown--)
        cursor_skip(&body->cursor);
    *tail = body->cursor.is_bad ? (struct span){0}
                                : span_of(from, (size_t)(body->cursor.rest.data - from));
}

static bool body_close(struct body *body)
{
    for (; body->unknown > 0 && !body->cursor.is_bad; body->unknown--)
        cursor_skip(&body->cursor);
    return !body->cursor.is_bad && cursor_at_end(&body->cursor);
}

static void require(struct body *body, bool truth)
{
    if (!truth)
        body->cursor.is_bad = true;
}

static uint64_t body_tag(struct body *body)
{
    return cursor_uint(&body->cursor);
}

static uint64_t body_number(struct body *body, uint64_t min, uint64_t max)
{
    uint64_t number = cursor_uint(&body->cursor);
    require(body, number >= min && number <= max);
    return number;
}

static struct span body_text(struct body *body, size_t min_bytes, size_t max_bytes)
{
    struct span text = cursor_text(&body->cursor);
    require(body, text_is_clean(text, min_bytes, max_bytes));
    return text;
}

static void body_bin(struct body *body, uint8_t *out, size_t len)
{
    struct span bytes = cursor_bin(&body->cursor);
    require(body, bytes.len == len);
    if (bytes.len == len)
        memcpy(out, bytes.data, len);
}

static bool body_token_hash(struct body *body, uint8_t hash[LEASE_TOKEN_HASH_BYTES])
{
    if (cursor_nil(&body->cursor))
        return false;
    body_bin(body, hash, LEASE_TOKEN_HASH_BYTES);
    return true;
}

enum statement_kind statement_kind_of(struct span bytes)
{
    struct span body = body_find(bytes);
    struct cursor cursor = cursor_of(body);
    cursor_array(&cursor);
    uint64_t kind = cursor_uint(&cursor);
    /* A peer's signature is sent inside a record, never as a separate statement. */
    if (cursor.is_bad || kind < STATEMENT_ALIVE || kind == STATEMENT_PEER ||
        !kind_allows(bytes, body, kind))
        return 0;
    if (kind <= STATEMENT_COMMAND)
        return (enum statement_kind)kind;
    if (kind < STATEMENT_LATER_OPERATION || kind >= STATEMENT_LATER_END)
        return STATEMENT_UNKNOWN;
    return kind < STATEMENT_LATER_NEWS ? STATEMENT_LATER_OPERATION : STATEMENT_LATER_NEWS;
}

static void read_addresses(struct body *body, struct alive *alive)
{
    uint32_t count = cursor_array(&body->cursor);
    require(body, count >= 1 && count <= NODE_ADDRESSES_MAX);
    for (uint32_t i = 0; i < count && !body->cursor.is_bad; i++)
        require(body, wire_address_read(cursor_bin(&body->cursor), &alive->addresses[i]));
    alive->address_count = body->cursor.is_bad ? 0 : count;
}

/* Returns false, and leaves `out` unchanged, unless the next element is a valid reason. */
static bool read_reason(struct cursor *cursor, struct span *out)
{
    struct span text = cursor_text(cursor);
    if (cursor->is_bad || !health_reason_is_fine(text))
        return false;
    *out = text;
    return true;
}

/* Reads `protocol_version` and the elements after it, which members with protocol version 1 do not
 * send. */
static void read_versions(struct body *body, struct alive *alive)
{
    alive->protocol_version = body_number(body, 1, STATEMENT_NUMBER_MAX);
    if (alive->protocol_version < 2 || body->unknown < 2)
        return;
    body->unknown -= 2;
    alive->oldest = body_number(body, 1, alive->protocol_version);
    alive->release = body_text(body, 0, NODE_RELEASE_MAX_BYTES);
    if (body->unknown == 0)
        return;
    body->unknown--;
    alive->whole_at = body_number(body, 0, STATEMENT_NUMBER_MAX);
    /* The next five are optional numbers. A later version may put other types here, so read
     * them with a copy of the cursor, and leave the elements for the caller to skip. */
    struct cursor next = body->cursor;
    uint64_t relay = body->unknown > 0 ? cursor_uint(&next) : 0;
    alive->relay = next.is_bad ? 0 : relay;
    uint64_t disk = body->unknown > 1 ? cursor_uint(&next) : 0;
    alive->disk = next.is_bad ? 0 : disk;
    alive->is_open = body->unknown > 2 && cursor_uint(&next) == 1 && !next.is_bad;
    uint64_t forget_s = body->unknown > 3 ? cursor_uint(&next) : 0;
    alive->forget_after_s = next.is_bad || forget_s > UINT32_MAX ? 0 : (uint32_t)forget_s;
    uint64_t disabled = body->unknown > 4 ? cursor_uint(&next) : 0;
    alive->disabled = next.is_bad ? 0 : (uint16_t)disabled;
    alive->is_in_maintenance =
        body->unknown > 5 && !cursor_nil(&next) && read_reason(&next, &alive->maintenance_reason);
    uint64_t stopped_wall_ms = body->unknown > 6 ? cursor_uint(&next) : 0;
    alive->stopped_wall_ms = next.is_bad ? 0 : stopped_wall_ms;
    alive->is_ephemeral = body->unknown > 7 && cursor_uint(&next) == 1 && !next.is_bad;
    alive->was_shut_down = body->unknown > 8 && cursor_uint(&next) == 1 && !next.is_bad;
}

bool statement_read_alive(struct span bytes, struct alive *alive)
{
    *alive = (struct alive){0};
    struct body body = body_open(bytes, STATEMENT_ALIVE, 9);
    body_bin(&body, alive->id.bytes, sizeof alive->id.bytes);
    alive->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    alive->incarnation = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    alive->name = body_text(&body, 1, NODE_NAME_MAX_BYTES);
    alive->zone = body_text(&body, 0, NODE_ZONE_MAX_BYTES);
    alive->http_url = body_text(&body, 0, NODE_URL_MAX_BYTES);
    read_addresses(&body, alive);
    read_versions(&body, alive);
    return body_close(&body);
}

bool statement_read_left(struct span bytes, struct left *left)
{
    *left = (struct left){0};
    struct body body = body_open(bytes, STATEMENT_LEFT, 4);
    left->tag = body_tag(&body);
    left->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    left->incarnation = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    return body_close(&body);
}

bool statement_read_accusation(struct span bytes, struct accusation *accusation)
{
    *accusation = (struct accusation){0};
    struct body body = body_open(bytes, STATEMENT_ACCUSATION, 6);
    accusation->accuser = body_tag(&body);
    accusation->subject = body_tag(&body);
    accusation->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    accusation->incarnation = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    accusation->stamp = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    /* Read the reason with a copy of the cursor, because newer versions may use other values and
     * types, which body_close skips. */
    struct cursor last = body.cursor;
    accusation->is_refused = body.unknown > 0 && cursor_uint(&last) == 1 && !last.is_bad;
    return body_close(&body);
}

static void read_archetypes(struct body *body, struct peer_description *peer)
{
    uint32_t count = cursor_array(&body->cursor);
    require(body, count <= PEER_ARCHETYPES_MAX);
    for (uint32_t i = 0; i < count && !body->cursor.is_bad; i++)
        peer->archetypes[i] = body_text(body, 1, PEER_ARCHETYPE_MAX_BYTES);
    peer->archetype_count = body->cursor.is_bad ? 0 : count;
}

/* Reads the peer_version. Returns false if it is nil, as for peers that do not sign. */
static bool body_peer_version(struct body *body, uint64_t *version)
{
    if (cursor_nil(&body->cursor))
        return false;
    *version = body_number(body, 0, STATEMENT_NUMBER_MAX);
    return true;
}

/* Reads peer_version and peer_signature. A record must have both or neither. */
static void read_peer_signature(struct body *body, struct peer_description *peer)
{
    bool has_version = body_peer_version(body, &peer->peer_version);
    peer->is_signed = !cursor_nil(&body->cursor);
    if (peer->is_signed)
        body_bin(body, peer->peer_signature, sizeof peer->peer_signature);
    require(body, has_version == peer->is_signed);
}

/* Reads the weight, if the next element is one. Anything else stays in the tail, so that the
 * record's bytes do not change when it is written again. */
static void read_weight(struct body *body, struct peer_description *peer)
{
    if (body->unknown == 0)
        return;
    struct cursor next = body->cursor;
    uint64_t weight = cursor_uint(&next);
    if (next.is_bad || weight == 0 || weight > PEER_WEIGHT_MAX)
        return;
    peer->weight = (uint16_t)weight;
    body->cursor = next;
    body->unknown--;
}

/* Reads the placement, if the next element is one: a number in which bit 31 is set. */
static void read_placement(struct body *body, struct placement *placement)
{
    struct cursor next = body->cursor;
    uint64_t bits = body->unknown > 0 ? cursor_uint(&next) : 0;
    if ((bits >> 31 & 1) == 0 || (bits >> 4 & PLACEMENT_ORIGIN_MAX) == 0)
        return;
    *placement = (struct placement){bits >> 4 & PLACEMENT_ORIGIN_MAX,
                                    (bits & 1) != 0,
                                    (bits & 2) != 0,
                                    (bits & 4) != 0,
                                    (bits & 8) != 0,
                                    (uint32_t)(bits >> 32)};
    body->cursor = next;
    body->unknown--;
}

/* Reads the array after the placement. As for the weight, anything else stays in the tail. */
static void read_management(struct body *body, struct record *record)
{
    struct cursor next = body->cursor;
    struct span reason;
    if (body->unknown == 0 || cursor_array(&next) != 4 || !read_reason(&next, &reason))
        return;
    uint64_t flags = cursor_uint(&next), weight = cursor_uint(&next), machine = cursor_uint(&next);
    if (next.is_bad || flags > (RECORD_WEIGHT_SET | RECORD_SUPERVISED | RECORD_USES_TICKET) ||
        weight > PEER_WEIGHT_MAX || (flags == 0 && machine == 0))
        return;
    record->weight_reason = reason;
    record->peer.is_weight_set = (flags & RECORD_WEIGHT_SET) != 0;
    record->peer.is_supervised = (flags & RECORD_SUPERVISED) != 0;
    record->peer.uses_ticket = (flags & RECORD_USES_TICKET) != 0;
    record->peer.registered_weight = (uint16_t)weight;
    record->machine = machine;
    body->cursor = next;
    body->unknown--;
}

/* Decodes a record, without checking the texts that describe its peer. */
static bool decode_record(struct span bytes, struct record *record)
{
    *record = (struct record){0};
    struct body body = body_open(bytes, STATEMENT_RECORD, 15);
    record->home = body_tag(&body);
    record->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    record->version = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    record->peer.peer_id = cursor_text(&body.cursor);
    read_archetypes(&body, &record->peer);
    record->peer.address = cursor_text(&body.cursor);
    record->peer.port = (uint16_t)body_number(&body, 0, UINT16_MAX);
    record->peer.metadata = cursor_text(&body.cursor);
    record->peer.ttl_s = (uint32_t)body_number(&body, PEER_TTL_MIN_S, PEER_TTL_MAX_S);
    record->seq = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    record->registered_at_ms = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    record->has_token = body_token_hash(&body, record->token_hash);
    read_peer_signature(&body, &record->peer);
    read_weight(&body, &record->peer);
    read_placement(&body, &record->peer.placement);
    read_management(&body, record);
    read_tail(&body, &record->tail, &record->tail_count);
    struct tail_marks marks = statement_tail_marks(record);
    record->peer.is_permanent = marks.is_permanent;
    /* Only visitors get derived lease tokens, so those need no mark. */
    record->peer.is_visitor = marks.is_visitor || record_has_derived_token(record);
    return body_close(&body);
}

bool statement_read_record(struct span bytes, struct record *record)
{
    return decode_record(bytes, record) && statement_peer_check(&record->peer) == NULL &&
           bytes.len <= STATEMENT_MAX_BYTES + peer_description_large_bytes(&record->peer);
}

void statement_record_of(const struct blob *blob, struct record *out)
{
    bool is_read = decode_record(blob_span(blob), out);
    assert(is_read);
    (void)is_read;
}

/* Leaves the owner unknown if the next element is anything else. */
static void read_owner(struct cursor *cursor, struct archetype_hashes *owner)
{
    uint32_t count = cursor_array(cursor);
    for (size_t i = 0; i < count && i < PEER_ARCHETYPES_MAX; i++)
        owner->all[i] = cursor_uint(cursor);
    owner->count = cursor->is_bad || count > PEER_ARCHETYPES_MAX ? 0 : count;
}

bool statement_read_deletion(struct span bytes, struct deletion *deletion)
{
    *deletion = (struct deletion){0};
    struct body body = body_open(bytes, STATEMENT_DELETION, 9);
    deletion->home = body_tag(&body);
    deletion->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    deletion->version = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    deletion->peer_id = body_text(&body, 1, PEER_ID_MAX_BYTES);
    deletion->seq = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    deletion->ttl_s = (uint32_t)body_number(&body, PEER_TTL_MIN_S, PEER_TTL_MAX_S);
    deletion->reason = body_number(&body, DELETE_EXPIRED, STATEMENT_NUMBER_MAX);
    deletion->is_signed = body_peer_version(&body, &deletion->peer_version);
    struct cursor next = body.cursor;
    if (body.unknown > 0 && reports_read(&next, &deletion->reports) && body.unknown > 1 &&
        read_reason(&next, &deletion->exit) && body.unknown > 2)
        read_owner(&next, &deletion->reports.owner);
    return body_close(&body);
}

bool statement_read_head(struct span bytes, struct head *head)
{
    *head = (struct head){0};
    struct body body = body_open(bytes, STATEMENT_HEAD, 7);
    head->home = body_tag(&body);
    head->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    head->version = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    head->live_count = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    body_bin(&body, head->root.bytes, sizeof head->root.bytes);
    head->wall_ms = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    return body_close(&body);
}

/* Reads an optional number. If the next element is missing or not a number, returns 0 and reads
 * nothing. */
static uint64_t body_number_if_any(struct body *body)
{
    struct cursor before = body->cursor;
    if (body->unknown == 0)
        return 0;
    uint64_t number = cursor_uint(&body->cursor);
    if (body->cursor.is_bad && !before.is_bad) {
        body->cursor = before;
        return 0;
    }
    body->unknown--;
    return number;
}

/* Reads the permit and the change, if they follow. Returns false if they are malformed. */
static bool read_command_details(struct cursor cursor, struct command *command)
{
    uint32_t count = cursor_array(&cursor);
    if (count < 7)
        return true;
    uint64_t action = cursor_uint(&cursor);
    bool is_admin = cursor_uint(&cursor) != 0, overrides_token = cursor_uint(&cursor) != 0;
    struct span scope = cursor_bin(&cursor);
    uint64_t state = cursor_uint(&cursor), maintenance = cursor_uint(&cursor);
    struct span reason = cursor_text(&cursor);
    uint64_t weight = count > 7 ? cursor_uint(&cursor) : 0;
    uint64_t visitor = count > 9 ? cursor_uint(&cursor) : 0;
    uint64_t leases_max = count > 9 ? cursor_uint(&cursor) : 0;
    struct span claim = count > 10 ? cursor_bin(&cursor) : span_of("", 0);
    command->has_claim = visitor != 0 && claim.len == sizeof command->claim;
    if (command->has_claim)
        memcpy(command->claim, claim.data, claim.len);
    command->permit =
        (struct permit){.scope = scope,
                        .action = (enum write_action)action,
                        .is_admin = is_admin,
                        .overrides_token = overrides_token,
                        .visitor = visitor,
                        .visitor_leases_max = visitor != 0 ? (uint32_t)leases_max : 0};
    command->change = (struct health_change){
        state == HEALTH_KEPT ? HEALTH_UNHEALTHY : (enum health_state)state,
        (enum maintenance_change)maintenance, state == HEALTH_KEPT, reason, (uint16_t)weight};
    return !cursor.is_bad && action <= WRITE_REPORT && state <= HEALTH_KEPT &&
           leases_max <= UINT32_MAX && weight <= WEIGHT_REGISTERED &&
           maintenance <= MAINTENANCE_OFF && health_reason_is_fine(reason) &&
           (scope.len == 0 || scope.data[scope.len - 1] == '\0');
}

bool statement_read_command(struct span bytes, struct command *command)
{
    *command = (struct command){0};
    struct body body = body_open(bytes, STATEMENT_COMMAND, 7);
    command->origin = body_tag(&body);
    command->target = body_tag(&body);
    command->request = body_tag(&body);
    command->kind = body_number(&body, COMMAND_HEARTBEAT, STATEMENT_NUMBER_MAX);
    command->peer_id = body_text(&body, 1, PEER_ID_MAX_BYTES);
    command->has_token = body_token_hash(&body, command->token_hash);
    command->target_epoch = body_number_if_any(&body);
    command->conn_set = body_number_if_any(&body);
    command->is_farewell = body_number_if_any(&body) == 1;
    uint64_t seq = body_number_if_any(&body);
    command->seq = seq <= STATEMENT_NUMBER_MAX ? seq : 0;
    return read_command_details(body.cursor, command) && body_close(&body);
}

bool statement_read_later_operation(struct span bytes, struct later_operation *operation)
{
    *operation = (struct later_operation){0};
    struct body body = body_open(bytes, STATEMENT_LATER_OPERATION, 8);
    operation->home = body_tag(&body);
    operation->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    operation->version = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    operation->peer_id = body_text(&body, 1, PEER_ID_MAX_BYTES);
    operation->seq = body_number(&body, 0, STATEMENT_NUMBER_MAX);
    operation->ttl_s = (uint32_t)body_number(&body, PEER_TTL_MIN_S, PEER_TTL_MAX_S);
    operation->is_signed = body_peer_version(&body, &operation->peer_version);
    read_tail(&body, &operation->tail, &operation->tail_count);
    return body_close(&body);
}

bool statement_read_later_news(struct span bytes, struct later_news *news)
{
    *news = (struct later_news){0};
    struct body body = body_open(bytes, STATEMENT_LATER_NEWS, 3);
    news->signer = body_tag(&body);
    news->epoch = body_number(&body, 1, STATEMENT_NUMBER_MAX);
    read_tail(&body, &news->tail, &news->tail_count);
    return body_close(&body);
}

bool statement_is_readable(struct span bytes, enum statement_kind kind)
{
    union {
        struct alive alive;
        struct left left;
        struct accusation accusation;
        struct record record;
        struct deletion deletion;
        struct head head;
        struct command command;
        struct later_operation later_operation;
        struct later_news later_news;
    } into;
    switch (kind) {
    case STATEMENT_ALIVE: return statement_read_alive(bytes, &into.alive);
    case STATEMENT_LEFT: return statement_read_left(bytes, &into.left);
    case STATEMENT_ACCUSATION: return statement_read_accusation(bytes, &into.accusation);
    case STATEMENT_RECORD: return statement_read_record(bytes, &into.record);
    case STATEMENT_DELETION: return statement_read_deletion(bytes, &into.deletion);
    case STATEMENT_HEAD: return statement_read_head(bytes, &into.head);
    case STATEMENT_COMMAND: return statement_read_command(bytes, &into.command);
    case STATEMENT_LATER_OPERATION:
        return statement_read_later_operation(bytes, &into.later_operation);
    case STATEMENT_LATER_NEWS: return statement_read_later_news(bytes, &into.later_news);
    default: return false;
    }
}

static bool root_is_signed(struct signed_root *last, const struct signed_root *claimed,
                           const struct sign_scope *scope)
{
    if (last != NULL && memcmp(last, claimed, sizeof *last) == 0)
        return true;
    if (!sign_verify(&claimed->signer, scope, SIGN_RECORDS, claimed->root.bytes,
                     sizeof claimed->root.bytes, claimed->signature))
        return false;
    if (last != NULL)
        *last = *claimed;
    return true;
}

bool statement_root_of(struct span bytes, struct hash *root)
{
    const uint8_t *path = bytes.data + STATEMENT_SIGNATURE_BYTES;
    if (!statement_has_path(bytes.data))
        return false;
    struct hash leaf, other;
    size_t front = statement_front_bytes(bytes.data);
    merkle_leaf(span_of(bytes.data + front, bytes.len - front), &leaf);
    memcpy(other.bytes, path + 3, HASH_BYTES);
    if (path[2] == 0)
        merkle_root(&leaf, &other, root);
    else
        merkle_root(&other, &leaf, root);
    return true;
}

enum sign_domain statement_domain(enum statement_kind kind)
{
    assert(kind != STATEMENT_UNKNOWN);
    return kind < STATEMENT_LATER_OPERATION ? (enum sign_domain)kind : SIGN_LATER;
}

static bool body_is_signed(struct signed_root *last, struct span bytes, enum statement_kind kind,
                           const struct key_public *signer, const struct sign_scope *scope)
{
    struct signed_root claimed = {.signer = *signer};
    struct span body = body_find(bytes);
    if (!statement_root_of(bytes, &claimed.root))
        return sign_verify(signer, scope, statement_domain(kind), body.data, body.len, bytes.data);
    memcpy(claimed.signature, bytes.data, SIGN_BYTES);
    return root_is_signed(last, &claimed, scope);
}

struct blob *statement_verify_next(struct blob_store *store, struct signed_root *last,
                                   struct span bytes, enum statement_kind kind,
                                   const struct key_public *signer, const struct sign_scope *scope)
{
    if (statement_kind_of(bytes) != kind)
        return NULL;
    struct blob *blob = store == NULL ? NULL : blob_store_find(store, bytes, signer, scope);
    if (blob != NULL)
        return blob;
    if (!body_is_signed(last, bytes, kind, signer, scope))
        return NULL;
    blob = blob_new(bytes);
    if (store != NULL)
        blob_store_add(store, blob, signer, scope);
    return blob;
}

struct blob *statement_verify(struct blob_store *store, struct span bytes, enum statement_kind kind,
                              const struct key_public *signer, const struct sign_scope *scope)
{
    return statement_verify_next(store, NULL, bytes, kind, signer, scope);
}

uint64_t node_tag(const struct key_public *id)
{
    return number_from_bytes(id->bytes);
}
