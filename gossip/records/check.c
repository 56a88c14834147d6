// SPDX-License-Identifier: Apache-2.0
/* check.c - queue of pulled ranges whose signatures are verified by the host program's threads
 *
 * Verifying a record's signature takes as long as all other work on the record combined. So during
 * bulk pulls, the host's threads verify the ranges in this queue. The results are applied in the
 * order in which the ranges arrived, no matter which thread finishes first. */
#include "gossip/records/check.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/members.h"
#include "gossip/records/operation.h"

/* If the queue of ranges to verify is longer than this, pulls stop requesting more. The rest of the
 * queue is reserved for data that is already in flight. */
#define CROWDED (CHECKS_MAX / 4)
static_assert((CHECKS_MAX & (CHECKS_MAX - 1)) == 0, "the ring's index is masked");

void check_release(struct gossip_check *check)
{
    for (uint32_t i = 0; i < check->verified.count; i++)
        blob_release(check->verified.statements[i]);
    mem_free(check);
}

bool check_is_quick(const struct gossip_check *check)
{
    return check->covered == STATEMENT_MASK_ALL &&
           !statement_may_name_key(check->message.range.batch.statements.rest);
}

/* Verifies a range. May run in any thread, so this function must not access anything outside
 * `check`. */
void check_run(struct gossip_check *check)
{
    struct log_signer signer = {&check->home, &check->scope, check->store, &check->last_root,
                                &check->signatures};
    operation_verify_all(&signer, &check->message.range.batch, check->known, check->covered,
                         &check->verified);
}

/* --- Functions for the gossip thread --- */

static struct gossip_check **ring_at(const struct check_queue *checks, size_t index)
{
    return &checks->ring[(checks->first + index) & (CHECKS_MAX - 1)];
}

void check_free(struct gossip *g)
{
    struct check_queue *checks = g->checks;
    for (size_t i = 0; i < checks->count; i++)
        check_release(*ring_at(checks, i));
    mem_free(checks->ring);
    timer_cancel(&g->timers, &checks->timer);
    *checks = (struct check_queue){0};
}

bool check_is_crowded(const struct check_queue *checks)
{
    return checks->count >= CROWDED;
}

bool check_add(struct gossip *g, const struct log *log, const struct member *from,
               const struct wire_message *range, uint64_t covered)
{
    struct check_queue *checks = g->checks;
    const struct wire_list *list = &range->range.batch.statements;
    assert(range->type == WIRE_RANGE && list->rest.len <= LOG_MESSAGE_MAX_BYTES && list->count > 0);
    if (checks->count == CHECKS_MAX)
        return false;
    if (checks->ring == NULL)
        checks->ring = mem_alloc(CHECKS_MAX * sizeof(struct gossip_check *));
    struct gossip_check *check = mem_alloc(sizeof *check + list->rest.len);
    check->home = log->member->life->id;
    check->scope = g->scope;
    check->store = g->config.store;
    check->known = range->range.is_reset ? 0 : log->applied;
    check->covered = covered;
    check->from = from->life->tag;
    check->message = *range;
    check->message.range.batch.statements.rest = span_of(check->bytes, list->rest.len);
    memcpy(check->bytes, list->rest.data, list->rest.len);
    *ring_at(checks, checks->count++) = check;
    return true;
}

bool check_is_ready(const struct check_queue *checks)
{
    return checks->handed > 0 && (*ring_at(checks, 0))->is_done;
}

struct gossip_check *check_take(struct check_queue *checks)
{
    if (!check_is_ready(checks))
        return NULL;
    struct gossip_check *check = *ring_at(checks, 0);
    checks->first = (checks->first + 1) & (CHECKS_MAX - 1);
    checks->count--;
    checks->handed--;
    return check;
}

struct gossip_check *check_next(struct check_queue *checks)
{
    return checks->handed == checks->count ? NULL : *ring_at(checks, checks->handed++);
}
