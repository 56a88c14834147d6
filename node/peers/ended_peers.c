// SPDX-License-Identifier: Apache-2.0
/* ended_peers.c - remembers the reputation of protected peers after their registration has ended,
 * in case they return */
#include "node/peers/ended_peers.h"

#include <assert.h>

#include "crypto/key.h"
#include "node/disk/ended_file.h"
#include "node/disk/journal.h"
#include "node/disk/limits.h"
#include "node/disk/store.h"
#include "node/view/health.h"

/* The file is rewritten without the forgotten peers when it has this many lines. */
#define LINES_MAX (2 * ENDED_PEERS_MAX)
static_assert(LINES_MAX * (2 * STATEMENT_MAX_BYTES + 1) <= ENDED_FILE_MAX_BYTES, "all lines fit");

static size_t kept_count(const struct ended_peers *ended)
{
    return ended->count < ENDED_PEERS_MAX ? ended->count : ENDED_PEERS_MAX;
}

/* Appends the newest peer to the file, or replaces the file with all peers. */
static void ended_peers_write(struct ended_peers *ended, bool replaces)
{
    size_t count = replaces ? kept_count(ended) : 1;
    struct buffer lines;

    buffer_init(&lines, ENDED_FILE_MAX_BYTES);
    for (size_t i = ended->count - count; i < ended->count; i++)
        ended_file_put(&lines, ended->records[i % ENDED_PEERS_MAX]);
    if (replaces)
        (void)journal_replace(ended->journal, buffer_span(&lines));
    else
        (void)journal_add(ended->journal, buffer_span(&lines));
    ended->line_count = replaces ? count : ended->line_count + 1;
    buffer_free(&lines);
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
    /* The first write replaces the file, because a crash may have left half a line at its end. */
    if (ended->journal != NULL)
        ended_peers_write(ended, ended->line_count == 0 || ended->line_count == LINES_MAX);
}

static void take_saved(void *ended, struct blob *statement)
{
    ended_peers_add(ended, statement);
}

void ended_peers_load(struct ended_peers *ended, const struct store *store)
{
    struct blob *expired;

    if (store == NULL)
        return;
    ended_file_read(store_directory(store), take_saved, ended);
    for (size_t i = 0; (expired = store_expired_at(store, i)) != NULL; i++)
        ended_peers_add(ended, expired);
}

void ended_peers_save(struct ended_peers *ended, const struct store *store, struct loop *loop)
{
    if (store == NULL)
        return;
    ended->journal = journal_open(store_directory(store), ENDED_FILE_NAME, loop);
    /* Write the file now, because the store's next snapshot drops the expired leases from which
     * some of these peers were loaded. */
    if (ended->count > 0)
        ended_peers_write(ended, true);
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
