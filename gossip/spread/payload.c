// SPDX-License-Identifier: Apache-2.0
/* payload.c - the statements of one broadcast */
#include "gossip/spread/payload.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "gossip/wire/statement.h"

struct payload *payload_new(const struct wire_list *statements, const struct wire_batch *batch)
{
    struct payload *payload = mem_alloc(sizeof *payload + statements->rest.len);
    static const uint8_t no_secret[16];
    payload->references = 1;
    payload->attempts_max = HOP_ATTEMPTS_MAX;
    payload->is_news = batch == NULL;
    if (batch != NULL)
        payload->batch = *batch;
    payload->statement_count = statements->count;
    payload->len = statements->rest.len;
    if (payload->len > 0)
        memcpy(payload->statements, statements->rest.data, payload->len);
    struct wire_list first = *statements;
    struct span statement;
    struct alive alive;
    if (batch == NULL && wire_list_bin(&first, &statement)) {
        payload->is_accusation = statement_kind_of(statement) == STATEMENT_ACCUSATION;
        payload->is_of_joiner = statement_read_alive(statement, &alive) && alive.incarnation == 1;
    }
    payload->key = hash_short(payload->statements, payload->len, no_secret);
    /* Empty batches have the same content, so tell them apart by home, epoch and version. */
    if (batch != NULL)
        payload->key ^= batch->home ^ (batch->epoch << 20) ^ batch->v1;
    return payload;
}

void payload_attach(struct payload *payload, struct blob *head)
{
    if (head == NULL)
        return;
    payload->head = blob_retain(head);
    /* A separate broadcast of the HEAD would have been a second chance to reach each member. */
    payload->attempts_max = 2 * HOP_ATTEMPTS_MAX;
}

void payload_release(struct payload *payload)
{
    assert(payload->references > 0);
    if (--payload->references > 0)
        return;
    blob_release(payload->head);
    mem_free(payload);
}
