// SPDX-License-Identifier: Apache-2.0
/* withdrawals.c - the deleted messages that a connection has got, and must still be told about */
#include "addons/messaging/node/messages/withdrawals.h"

#include <string.h>

#include "base/mem.h"
#include "node/http/http_exchange.h"

struct withdrawal {
    SLIST_ENTRY(withdrawal) next;
    char id[TOKEN_TEXT_BYTES];
};

void withdrawals_add(struct withdrawals *withdrawals, const char id[TOKEN_TEXT_BYTES])
{
    if (withdrawals->connection == NULL)
        return;
    struct withdrawal *withdrawal = mem_alloc(sizeof *withdrawal);
    memcpy(withdrawal->id, id, sizeof withdrawal->id);
    SLIST_INSERT_HEAD(&withdrawals->list, withdrawal, next);
    http_stream_wake(withdrawals->connection);
}

bool withdrawals_take(struct withdrawals *withdrawals, char id[TOKEN_TEXT_BYTES])
{
    struct withdrawal *withdrawal = SLIST_FIRST(&withdrawals->list);

    if (withdrawal == NULL)
        return false;
    SLIST_REMOVE_HEAD(&withdrawals->list, next);
    memcpy(id, withdrawal->id, sizeof withdrawal->id);
    mem_free(withdrawal);
    return true;
}

void withdrawals_clear(struct withdrawals *withdrawals)
{
    char id[TOKEN_TEXT_BYTES];

    while (withdrawals_take(withdrawals, id))
        ;
    withdrawals->connection = NULL;
}
