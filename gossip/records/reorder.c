// SPDX-License-Identifier: Apache-2.0
/* reorder.c - buffers batches that arrived out of order, sorted by version
 *
 * Batches are verified when they arrive, not when they are applied. This way, nobody can fill the
 * buffer with garbage, and each buffered statement proves that the log extends at least that
 * far. */
#include "gossip/records/reorder.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/records/registry.h"

/* Returns the position in the list at which to insert a batch. Sets *covered if one of the buffered
 * batches already contains the whole range. */
static struct buffered_batch **reorder_find(struct log *log, const struct wire_batch *batch,
                                            bool *covered)
{
    struct buffered_batch **at = &log->reorder_buffer;
    *covered = false;
    while (*at != NULL && (*at)->v0 <= batch->v0) {
        *covered |= (*at)->v1 >= batch->v1;
        at = &(*at)->next;
    }
    return at;
}

static struct buffered_batch *reorder_new(const struct wire_batch *batch,
                                          struct blob *const *statements, uint32_t count)
{
    struct buffered_batch *buffered = mem_alloc(sizeof *buffered + count * sizeof *statements);
    buffered->v0 = batch->v0;
    buffered->v1 = batch->v1;
    buffered->count = count;
    memcpy(buffered->statements, statements, count * sizeof *statements);
    return buffered;
}

static bool reorder_is_full(const struct gossip *g, const struct log *log)
{
    return log->reorder_count >= REORDER_BATCHES_MAX ||
           g->registry->reorder_count >= g->config.reorder_batches_max;
}

static struct buffered_batch **reorder_last(struct log *log)
{
    struct buffered_batch **at = &log->reorder_buffer;
    while (*at != NULL && (*at)->next != NULL)
        at = &(*at)->next;
    return at;
}

static struct buffered_batch *reorder_unlink(struct registry *registry, struct log *log,
                                             struct buffered_batch **at)
{
    struct buffered_batch *buffered = *at;
    assert(log->reorder_count > 0 && registry->reorder_count > 0);
    *at = buffered->next;
    log->reorder_count--;
    registry->reorder_count--;
    return buffered;
}

static void reorder_drop(struct registry *registry, struct log *log, struct buffered_batch **at)
{
    struct buffered_batch *buffered = reorder_unlink(registry, log, at);
    for (uint32_t i = 0; i < buffered->count; i++)
        blob_release(buffered->statements[i]);
    mem_free(buffered);
}

enum batch_verdict reorder_add(struct gossip *g, struct log *log, const struct wire_batch *batch,
                               struct verified *verified)
{
    struct registry *registry = g->registry;
    struct blob *statements[WIRE_LIST_MAX];
    uint32_t count = 0;
    bool is_covered;
    struct buffered_batch **at = reorder_find(log, batch, &is_covered);
    assert(batch->v0 > log->applied);
    if (is_covered)
        return BATCH_KNOWN;
    if (batch->statements.count == 0)
        return BATCH_OUT_OF_ORDER;
    /* If the buffer is full, drop the batch with the highest version, because the pull that closes
     * the gap will fetch the later ones as well. Otherwise, a busy home node's latest batches would
     * fill the buffer, and the pull would transfer everything twice. */
    struct buffered_batch **last = reorder_last(log);
    if (reorder_is_full(g, log) && (*last == NULL || (*last)->v0 <= batch->v0))
        return BATCH_FULL;
    if (!operation_take_all(g, log, batch, verified, statements, &count)) {
        while (count > 0)
            blob_release(statements[--count]);
        return BATCH_BAD;
    }
    assert(count > 0);
    if (reorder_is_full(g, log))
        reorder_drop(registry, log, last);
    log_see(log, statement_version_of(blob_span(statements[count - 1])));
    struct buffered_batch *buffered = reorder_new(batch, statements, count);
    buffered->next = *at;
    *at = buffered;
    log->reorder_count++;
    registry->reorder_count++;
    return BATCH_OUT_OF_ORDER;
}

struct buffered_batch *reorder_take(struct registry *registry, struct log *log)
{
    bool is_next = log->reorder_buffer != NULL && log->reorder_buffer->v0 <= log->applied;
    return is_next ? reorder_unlink(registry, log, &log->reorder_buffer) : NULL;
}

void reorder_free(struct registry *registry, struct log *log)
{
    while (log->reorder_buffer != NULL)
        reorder_drop(registry, log, &log->reorder_buffer);
    assert(log->reorder_count == 0);
}
