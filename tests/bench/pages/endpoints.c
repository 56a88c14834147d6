// SPDX-License-Identifier: Apache-2.0
/* endpoints.c - the order in which a page tries its endpoints, as in nodes.js, but without probes
 */
#include "tests/bench/pages/page.h"

#include <arpa/inet.h>
#include <math.h>

void endpoints_shuffle(struct endpoint_order *order)
{
    for (int i = 0; i < settings.endpoint_count; i++) {
        long other = lrand48() % (i + 1);
        order->shuffled[i] = order->shuffled[other];
        order->shuffled[other] = i;
    }
    order->current = order->shuffled[0];
}

static void forget_failures(struct endpoint_order *order, double worked_until_ms)
{
    for (int i = 0; i < settings.endpoint_count; i++)
        if (order->working_since_ms > 0 && order->failed_at_ms[i] > 0 &&
            worked_until_ms >= fmax(order->failed_at_ms[i], order->working_since_ms) + FORGET_MS)
            order->forgotten |= 1U << i;
}

/* The endpoint that works comes first, and failed ones last, the oldest failure first. */
static double rank_of(const struct endpoint_order *order, int endpoint)
{
    if (endpoint == order->current && order->failed_at_ms[endpoint] == 0)
        return -1;
    return order->forgotten & 1U << endpoint ? 0 : order->failed_at_ms[endpoint];
}

int endpoints_next(struct endpoint_order *order, unsigned tried)
{
    int best = -1;
    if (!tried)
        forget_failures(order, now_ms);
    for (int i = 0; i < settings.endpoint_count; i++) {
        int endpoint = order->shuffled[i];
        if (!(tried & 1U << endpoint) &&
            (best < 0 || rank_of(order, endpoint) < rank_of(order, best)))
            best = endpoint;
    }
    return best;
}

/* A page that lists several hosts uses their own names, for which the addresses stand here. HAProxy
 * passes only requests for the site's name to other hosts, and PeerJS knows no other name. */
const char *endpoints_host(int endpoint)
{
    if (settings.is_peerjs || settings.endpoint_count == 1)
        return settings.host;
    return inet_ntoa(settings.endpoints[endpoint].sin_addr);
}

void endpoints_note_answer(struct endpoint_order *order, int endpoint)
{
    if (order->current != endpoint || order->working_since_ms == 0)
        order->working_since_ms = now_ms;
    order->forgotten &= ~(1U << endpoint);
    order->failed_at_ms[endpoint] = 0;
    order->current = endpoint;
}

void endpoints_note_failure(struct endpoint_order *order, int endpoint, double waited_ms)
{
    if (endpoint == order->current) {
        forget_failures(order, now_ms - waited_ms);
        order->working_since_ms = 0;
    }
    order->forgotten &= ~(1U << endpoint);
    order->failed_at_ms[endpoint] = now_ms;
}

bool is_node_fault(int status)
{
    return status == 0 || status == 408 || status == 429 || status >= 500;
}
