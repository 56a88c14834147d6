// SPDX-License-Identifier: Apache-2.0
/* conn_set.c - tracks which connections keep a lease alive, with one set of connections per HTTP
 * thread */
#include "gossip/lease/conn_set.h"

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/lease/lease.h"
#include "gossip/membership/members.h"

static void conn_set_free(struct conn_set **at)
{
    struct conn_set *conn_set = *at;
    *at = conn_set->next;
    mem_free(conn_set);
}

/* Returns true if the set of connections has expired: its connections have not renewed the lease
 * for a whole TTL, or its node is gone. A set that has renewed it after `since_ms` outlasts its
 * node, which may only be unreachable, because the client may have moved there, or back there. */
static bool conn_set_is_over(const struct gossip *g, const struct conn_set *conn_set,
                             uint64_t since_ms)
{
    const struct member *node = members_find(g, conn_set->node);
    bool is_gone = node == NULL || (node != g->members->self && !member_is_live(g, node));
    return g->now.mono_ms >= conn_set->until_ms || (is_gone && conn_set->renewed_ms <= since_ms);
}

/* Removes a connection set from the lease's list, and sets `since_ms` to when it began. Returns
 * false if it was not in the list. */
static bool conn_set_take_out(struct lease *lease, uint64_t node, uint64_t number,
                              uint64_t *since_ms)
{
    for (struct conn_set **at = &lease->conn_sets; *at != NULL; at = &(*at)->next)
        if ((*at)->node == node && (*at)->number == number) {
            *since_ms = (*at)->since_ms;
            conn_set_free(at);
            return true;
        }
    return false;
}

static size_t conn_sets_left(struct gossip *g, struct lease *lease, uint64_t since_ms)
{
    size_t count = 0;
    for (struct conn_set **at = &lease->conn_sets; *at != NULL;) {
        if (conn_set_is_over(g, *at, since_ms)) {
            conn_set_free(at);
        } else {
            at = &(*at)->next;
            count++;
        }
    }
    return count;
}

void conn_set_add(struct gossip *g, struct lease *lease, uint64_t node, uint64_t number)
{
    struct conn_set *first = lease->conn_sets;
    uint64_t since_ms = g->now.mono_ms, until_ms = since_ms + lease->ttl_s * 1000ull;
    if (first != NULL && first->next == NULL && first->node == node && first->number == number) {
        first->until_ms = until_ms; /* shortcut, because most leases have one set of connections */
        first->renewed_ms = g->now.mono_ms;
        return;
    }
    conn_set_take_out(lease, node, number, &since_ms);
    if (conn_sets_left(g, lease, since_ms) >= CONN_SETS_MAX)
        return;
    struct conn_set *conn_set = mem_alloc(sizeof *conn_set);
    *conn_set =
        (struct conn_set){lease->conn_sets, node, number, until_ms, since_ms, g->now.mono_ms};
    lease->conn_sets = conn_set;
}

bool conn_set_leave(struct gossip *g, struct lease *lease, uint64_t node, uint64_t number)
{
    uint64_t since_ms;
    return conn_set_take_out(lease, node, number, &since_ms) &&
           conn_sets_left(g, lease, since_ms) == 0;
}

void conn_set_registered(struct gossip *g, struct lease *lease, uint64_t number)
{
    if (number == 0)
        conn_sets_free(lease);
    else
        conn_set_add(g, lease, g->tag, number);
}

void conn_sets_free(struct lease *lease)
{
    while (lease->conn_sets != NULL)
        conn_set_free(&lease->conn_sets);
}
