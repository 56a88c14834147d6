// SPDX-License-Identifier: Apache-2.0
/* failover.c - the order in which a long-running command tries its nodes
 *
 * The node that works comes first. The others follow in the configured order, with failed nodes
 * last, the oldest failure first. A failure is forgotten once another node has worked for
 * FORGET_MS, but counts again if the node does not respond to a probe at the next failover. The
 * client libraries follow the same rule (node_order.py and nodes.js). */
#include "tools/client/failover.h"

#include <stdlib.h>

#include "tools/client/client.h"

#define FORGET_MS 3000 /* so that two nodes that keep failing cannot hide a third that works */
#define PROBE_MS  500  /* what a node that is still silent costs, instead of --timeout */

void failover_on_success(struct failover *failover, size_t node)
{
    if (!failover->is_working || failover->working != node)
        failover->working_since_ms = client_now_ms();
    failover->is_working = true;
    failover->working = node;
    failover->failures[node].number = 0;
    failover->failures[node].is_forgotten = false;
}

void failover_on_failure(struct failover *failover, size_t node)
{
    long now_ms = client_now_ms();

    if (failover->is_working && now_ms - failover->working_since_ms >= FORGET_MS)
        for (size_t i = 0; i < NODES_MAX; i++)
            failover->failures[i].is_forgotten = failover->failures[i].number != 0 &&
                                                 now_ms - failover->failures[i].at_ms >= FORGET_MS;
    if (failover->working == node)
        failover->is_working = false;
    failover->failures[node].number = ++failover->failure_count;
    failover->failures[node].at_ms = now_ms;
    failover->failures[node].is_forgotten = false;
}

static uint64_t failover_rank(const struct failover *failover, size_t node)
{
    if (failover->is_working && failover->working == node)
        return 0;
    return failover->failures[node].is_forgotten ? 1 : 1 + failover->failures[node].number;
}

void failover_order(const struct failover *failover, size_t count, size_t order[NODES_MAX])
{
    for (size_t i = 0; i < count; i++) { /* an insertion sort, because qsort is not stable */
        size_t node = (failover->first + i) % count, slot = i;
        uint64_t rank = failover_rank(failover, node);

        for (; slot > 0 && failover_rank(failover, order[slot - 1]) > rank; slot--)
            order[slot] = order[slot - 1];
        order[slot] = node;
    }
}

static bool failover_is_silent(const char *url)
{
    struct client client = {.timeout_ms = PROBE_MS};
    struct client_said response;

    client_ask(&client, url, "GET", "/health", NULL, &response);
    free(response.text);
    return response.code == CURLE_OPERATION_TIMEDOUT;
}

size_t failover_choose(struct failover *failover, const struct nodes *nodes)
{
    size_t order[NODES_MAX] = {0};

    for (;;) {
        failover_order(failover, nodes->count, order);
        size_t node = order[0];
        /* With two nodes, a probe could not change the choice. */
        if (nodes->count <= 2 || !failover->failures[node].is_forgotten ||
            !failover_is_silent(nodes->urls[node]))
            return node;
        failover->failures[node].is_forgotten = false;
    }
}
