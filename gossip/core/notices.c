// SPDX-License-Identifier: Apache-2.0
/* notices.c - the queue of notices, which is short because it is emptied after each input */
#include "gossip/core/notices.h"

#include <assert.h>

#include "base/large_block.h"
#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/wire/blob.h"

#define NOTICES_FIRST_CAPACITY 8
/* A larger queue is freed once it is empty. Losing the network queues a notice for every peer. */
#define NOTICES_KEPT_CAPACITY 4096

void notice_leave(struct gossip *g, struct notice notice)
{
    struct notices *notices = &g->notices;
    assert(notice.kind != 0);
    if (notices->count == notices->capacity) {
        notices->capacity = notices->capacity == 0 ? NOTICES_FIRST_CAPACITY : 2 * notices->capacity;
        notices->all = mem_resize(notices->all, notices->capacity * sizeof *notices->all);
    }
    notices->all[notices->count++] = notice;
}

void notice_news(struct gossip *g, struct blob *statement)
{
    notice_leave(g, (struct notice){.kind = NOTICE_NEWS, .statement = blob_retain(statement)});
}

bool notice_next(struct gossip *g, struct notice *out)
{
    struct notices *notices = &g->notices;
    if (notices->first == notices->count) {
        notices->first = notices->count = 0;
        if (notices->capacity > NOTICES_KEPT_CAPACITY) {
            large_block_free(notices->all);
            *notices = (struct notices){0};
        }
        return false;
    }
    *out = notices->all[notices->first++];
    return true;
}

void notices_free(struct gossip *g)
{
    struct notice notice;
    while (notice_next(g, &notice))
        blob_release(notice.statement);
    mem_free(g->notices.all);
}
