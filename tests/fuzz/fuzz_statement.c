// SPDX-License-Identifier: Apache-2.0
/* fuzz_statement.c - statements from strangers: accepted only with a valid signature, and unchanged
 * by re-encoding
 *
 * The input is a statement with its signature, and is passed to the parser of each kind. Accepted
 * statements must round-trip unchanged. */
#include "gossip/wire/health_data.h"
#include "gossip/wire/statement.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

static struct key_pair pair;
static struct sign_scope scope;

/* Encodes the struct, parses the result and encodes it again. Nothing may be lost or changed. */
#define READ_AND_SAY(noun, kind)                                                    \
    do {                                                                            \
        struct noun noun;                                                           \
        if (!statement_read_##noun(bytes, &noun))                                   \
            break;                                                                  \
        require(statement_kind_of(bytes) == (kind));                                \
        struct blob *first = statement_of_##noun(&noun, &pair, &scope);             \
        require(first != NULL && first->len <= bytes.len);                          \
        require(statement_read_##noun(blob_span(first), &noun));                    \
        struct blob *second = statement_of_##noun(&noun, &pair, &scope);            \
        require(second != NULL && span_equal(blob_span(first), blob_span(second))); \
        blob_release(first);                                                        \
        blob_release(second);                                                       \
        readers++;                                                                  \
    } while (0)

static void read_with_all(struct span bytes)
{
    unsigned readers = 0;

    READ_AND_SAY(alive, STATEMENT_ALIVE);
    READ_AND_SAY(left, STATEMENT_LEFT);
    READ_AND_SAY(accusation, STATEMENT_ACCUSATION);
    READ_AND_SAY(record, STATEMENT_RECORD);
    READ_AND_SAY(deletion, STATEMENT_DELETION);
    READ_AND_SAY(head, STATEMENT_HEAD);
    READ_AND_SAY(command, STATEMENT_COMMAND);
    require(readers <= 1);
}

/* The functions that look up a single value in a statement's bytes must agree with the parsers,
 * which check everything. */
static void ask_again(struct span bytes)
{
    struct record record;
    struct deletion deletion;
    bool is_record = statement_read_record(bytes, &record);

    if (!is_record && !statement_read_deletion(bytes, &deletion))
        return;
    struct statement_order order = statement_order_of(bytes);
    require(order.version == statement_version_of(bytes));
    require(span_equal(order.peer_id, statement_peer_id_of(bytes)));
    require(order.version == statement_version_of(bytes));
    require(span_equal(order.peer_id, is_record ? record.peer.peer_id : deletion.peer_id));
    require(order.version == (is_record ? record.version : deletion.version));
    require(order.seq == (is_record ? record.seq : deletion.seq));
}

/* A home node must be able to add the result of a health check to any record, even if the record
 * contains elements of later versions. */
static void see(struct span bytes)
{
    uint8_t room[STATEMENT_MAX_BYTES];
    struct record record;

    if (!statement_read_record(bytes, &record))
        return;
    statement_observe(&record, span_of_text("seen"), room, sizeof room);
    struct blob *made = statement_of_record(&record, &pair, &scope);
    if (made == NULL)
        return; /* the result does not fit into the record */
    statement_record_of(made, &record);
    require(span_equal(statement_observed(&record), span_of_text("seen")));
    blob_release(made);
}

/* Whatever a record contains, it must read back the maintenance and the stamp that are put in. */
static void put_maintenance(struct span bytes)
{
    const struct reports change = {.values.is_in_maintenance = true,
                                   .stamps[REPORT_MAINTENANCE] = 7};
    uint8_t room[STATEMENT_MAX_BYTES];
    struct record record;

    if (!statement_read_record(bytes, &record) ||
        !health_data_put_reports(&record, &change, 1, 0, room))
        return;
    struct reports read = reports_of_record(&record);
    require(read.values.is_in_maintenance && read.stamps[REPORT_MAINTENANCE] == 7);
}

static void forge(struct span bytes)
{
    enum statement_kind kind = statement_kind_of(bytes);

    if (kind != 0 && kind != STATEMENT_UNKNOWN)
        require(statement_verify(NULL, bytes, kind, &pair.public, &scope) == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t seed[KEY_SEED_BYTES] = {42};

    if (pair.secret[0] == 0) {
        require(key_library_init());
        key_pair_from_seed(seed, &pair);
        sign_scope_of("fuzz", &scope);
    }
    uint8_t *copy = guard_copy(data, size);
    read_with_all(span_of(copy, size));
    see(span_of(copy, size));
    put_maintenance(span_of(copy, size));
    ask_again(span_of(copy, size));
    forge(span_of(copy, size));
    guard_free(copy, size);
    return 0;
}
