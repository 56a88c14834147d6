// SPDX-License-Identifier: Apache-2.0
/* ended_peers.c - remembers the reputation of protected peers after their registration has ended,
 * in case they return */
#include "node/registry/peers/ended_peers.h"

#include "crypto/key.h"
#include "node/cluster/view/health.h"
#include "node/storage/ended_file.h"
#include "node/storage/limits.h"
#include "node/storage/store.h"

/* The file is rewritten without the forgotten peers when it has this many records. */
#define SAVED_MAX (2 * ENDED_PEERS_MAX)

static size_t kept_count(const struct ended_peers *ended)
{
    return ended->count < ENDED_PEERS_MAX ? ended->count : ENDED_PEERS_MAX;
}

static void ended_peers_shorten(const void *context, struct span file, struct buffer *out);

static const struct journal_type file_type = {.name = ENDED_FILE_NAME,
                                              .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES,
                                              .shorten = ended_peers_shorten};

struct tail {
    size_t skip_count;  /* readable records that come before the tail */
    struct buffer *out; /* NULL while the records are being counted */
};

static bool tail_take(void *context, const struct journal_record *saved)
{
    struct tail *tail = context;
    struct blob *record = ended_file_record(saved->payload);

    if (record == NULL)
        return false;
    blob_release(record);
    if (tail->out == NULL)
        tail->skip_count++;
    else if (tail->skip_count > 0)
        tail->skip_count--;
    else
        journal_record_put(tail->out, saved->payload);
    return true;
}

/* Keeps the last ENDED_PEERS_MAX records. */
static void ended_peers_shorten(const void *context, struct span file, struct buffer *out)
{
    struct tail tail = {0};

    (void)context;
    (void)journal_parse(&file_type, file, tail_take, &tail);
    tail.skip_count -= tail.skip_count < ENDED_PEERS_MAX ? tail.skip_count : ENDED_PEERS_MAX;
    tail.out = out;
    (void)journal_parse(&file_type, file, tail_take, &tail);
}

static void ended_peers_write(struct ended_peers *ended, const struct blob *record)
{
    ended_file_add(ended->journal, record);
    if (++ended->file.count < SAVED_MAX)
        return;
    journal_shorten(ended->journal);
    ended->file.count = ENDED_PEERS_MAX;
}

void ended_peers_add(struct ended_peers *ended, struct blob *statement)
{
    struct blob **place = &ended->records[ended->count % ENDED_PEERS_MAX];
    struct record record;

    if (!statement_read_record(blob_span(statement), &record) ||
        !(record.has_token || record.peer.is_signed) || reputation_of_record(&record).jobs == 0)
        return;
    blob_retain(statement);
    blob_release(*place);
    *place = statement;
    ended->count++;
    if (ended->journal != NULL)
        ended_peers_write(ended, statement);
}

static bool take_saved(void *ended, const struct journal_record *saved)
{
    struct blob *statement = ended_file_record(saved->payload);

    if (statement == NULL)
        return false;
    ended_peers_add(ended, statement);
    blob_release(statement);
    return true;
}

void ended_peers_load(struct ended_peers *ended, const struct store *store)
{
    struct blob *expired;

    if (store == NULL)
        return;
    ended->file = journal_load(&file_type, store_directory(store), take_saved, ended);
    ended->loaded_count = ended->count;
    for (size_t i = 0; (expired = store_expired_at(store, i)) != NULL; i++)
        ended_peers_add(ended, expired);
}

void ended_peers_save(struct ended_peers *ended, const struct store *store, struct loop *loop)
{
    if (store == NULL)
        return;
    ended->journal = journal_open(&file_type, store_directory(store), &ended->file, NULL, loop);
    /* Save the peers that were loaded from expired leases, which the store's next snapshot drops.
     */
    for (size_t i = ended->count - kept_count(ended); i < ended->count; i++)
        if (i >= ended->loaded_count)
            ended_peers_write(ended, ended->records[i % ENDED_PEERS_MAX]);
}

/* Returns true if the new registration comes from the owner of the old record. For a signed peer,
 * the id is a public key, and nodes accept no registration for it without a valid signature. */
static bool is_same_owner(const struct record *record,
                          const struct gossip_registration *registration)
{
    return record->peer.is_signed ||
           (record->has_token && registration->has_token &&
            key_equal(record->token_hash, registration->token_hash, LEASE_TOKEN_HASH_BYTES));
}

struct reputation ended_peers_find(const struct ended_peers *ended,
                                   const struct gossip_registration *registration)
{
    size_t kept = kept_count(ended);
    struct record record;

    for (size_t i = 1; i <= kept; i++) {
        struct blob *statement = ended->records[(ended->count - i) % ENDED_PEERS_MAX];
        if (!span_equal(statement_peer_id_of(blob_span(statement)), registration->peer.peer_id))
            continue;
        statement_record_of(statement, &record);
        return is_same_owner(&record, registration) ? reputation_of_record(&record)
                                                    : (struct reputation){0};
    }
    return (struct reputation){0};
}

void ended_peers_free(struct ended_peers *ended)
{
    journal_close(ended->journal, JOURNAL_CLOSE_MS);
    for (size_t i = 0; i < ENDED_PEERS_MAX; i++)
        blob_release(ended->records[i]);
}
