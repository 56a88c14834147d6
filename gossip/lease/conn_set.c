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

/* Returns true if the set of connections has expired: its node is gone, or its connections have not
 * renewed the lease for a whole TTL. */
static bool conn_set_is_over(const struct gossip *g, const struct conn_set *conn_set)
{
    const struct member *node = members_find(g, conn_set->node);
    return g->now.mono_ms >= conn_set->until_ms || node == NULL ||
           (node != g->members->self && !member_is_live(g, node));
}

/* Removes a connection set from the lease's list. Returns false if it was not in the list. */
static bool conn_set_take_out(struct lease *lease, uint64_t node, uint64_t number)
{
    for (struct conn_set **at = &lease->conn_sets; *at != NULL; at = &(*at)->next)
        if ((*at)->node == node && (*at)->number == number) {
            conn_set_free(at);
            return true;
        }
    return false;
}

static size_t conn_sets_left(struct gossip *g, struct lease *lease)
{
    size_t count = 0;
    for (struct conn_set **at = &lease->conn_sets; *at != NULL;) {
        if (conn_set_is_over(g, *at)) {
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
    uint64_t until_ms = g->now.mono_ms + lease->ttl_s * 1000ull;
    if (first != NULL && first->next == NULL && first->node == node && first->number == number) {
        first->until_ms = until_ms; /* shortcut, because most leases have one set of connections */
        return;
    }
    conn_set_take_out(lease, node, number);
    if (conn_sets_left(g, lease) >= CONN_SETS_MAX)
        return;
    struct conn_set *conn_set = mem_alloc(sizeof *conn_set);
    *conn_set = (struct conn_set){lease->conn_sets, node, number, until_ms};
    lease->conn_sets = conn_set;
}

bool conn_set_leave(struct gossip *g, struct lease *lease, uint64_t node, uint64_t number)
{
    return conn_set_take_out(lease, node, number) && conn_sets_left(g, lease) == 0;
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
