// SPDX-License-Identifier: Apache-2.0
/* rounds.c - node failover for long-running commands */
#include "tools/client/rounds.h"

#include <string.h>

#include "tools/client/local.h"
#include "tools/client/stop.h"

#define PATIENCE_LEAST_MS  250   /* delay before trying the next node */
#define PATIENCE_MOST_MS   30000 /* the delay doubles up to this value while all nodes fail */
#define PERSISTENT_MOST_MS 4000

const char *rounds_url(const struct rounds *rounds)
{
    const char *node = rounds->nodes->urls[rounds->node];
    return rounds->in_vain > 0 ? local_refresh(node) : node;
}

bool rounds_update_url(const struct rounds *rounds, const char **url)
{
    const char *before = *url;
    *url = local_refresh(rounds->nodes->urls[rounds->node]);
    return strcmp(before, *url) != 0;
}

void rounds_on_success(struct rounds *rounds)
{
    failover_on_success(&rounds->failover, rounds->node);
}

void rounds_end(struct rounds *rounds, bool was_heard)
{
    rounds->in_vain = was_heard ? 1 : rounds->in_vain + 1;
    rounds->was_ever_heard |= was_heard;
    rounds->failover.is_working &= was_heard; /* a node that passes a request on has not worked */
    if (was_heard || rounds->patience_ms == 0)
        rounds->patience_ms = PATIENCE_LEAST_MS;
}

bool rounds_are_vain(const struct rounds *rounds)
{
    return !rounds->is_persistent && rounds->in_vain >= rounds->nodes->count &&
           (!rounds->was_ever_heard || rounds->is_hasty);
}

long rounds_advance(struct rounds *rounds, long least_ms)
{
    bool is_round = rounds->in_vain % rounds->nodes->count == 0;
    long pause_ms = PATIENCE_LEAST_MS;
    failover_on_failure(&rounds->failover, rounds->node);
    rounds->node = failover_choose(&rounds->failover, rounds->nodes);
    if (is_round) {
        pause_ms = rounds->patience_ms > least_ms ? rounds->patience_ms : least_ms;
        long most_ms = rounds->is_persistent ? PERSISTENT_MOST_MS : PATIENCE_MOST_MS;
        rounds->patience_ms = 2 * pause_ms < most_ms ? 2 * pause_ms : most_ms;
    }
    return pause_ms;
}

bool rounds_next(struct rounds *rounds, long least_ms)
{
    return stop_wait(rounds_advance(rounds, least_ms));
}
