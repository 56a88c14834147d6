// SPDX-License-Identifier: Apache-2.0
/* ranking.c - finds the oldest or newest peers without sorting all of them */
#include "node/cluster/view/ranking.h"

#include <assert.h>

#include "base/mem.h"

#define RANKING_FIRST_CAPACITY 64

static struct span ranked_id(const struct ranked *ranked)
{
    return statement_peer_id_of(blob_span(ranked->record));
}

/* Returns true if `a` comes after `b` in the query's order. */
static bool ranked_is_behind(const struct peer_query *query, const struct ranked *a,
                             const struct ranked *b)
{
    int order = a->registered_ms != b->registered_ms
                    ? (a->registered_ms > b->registered_ms ? 1 : -1)
                    : span_compare(ranked_id(a), ranked_id(b));

    return query->sort == SORT_OLDEST ? order > 0 : order < 0;
}

static bool ranked_is_behind_cursor(const struct peer_query *query, const struct ranked *ranked)
{
    int order = ranked->registered_ms != query->cursor_ms
                    ? (ranked->registered_ms > query->cursor_ms ? 1 : -1)
                    : span_compare(ranked_id(ranked), query->cursor_id);

    return query->sort == SORT_OLDEST ? order > 0 : order < 0;
}

/* --- Heap with the last peer of the list at its top --- */

static void ranking_rise(struct ranking *ranking, const struct peer_query *query, size_t at)
{
    struct ranked *all = ranking->all, ranked = all[at];

    for (; at > 0 && ranked_is_behind(query, &ranked, &all[(at - 1) / 2]); at = (at - 1) / 2)
        all[at] = all[(at - 1) / 2];
    all[at] = ranked;
}

static void ranking_replace_top(struct ranking *ranking, const struct peer_query *query,
                                struct ranked ranked)
{
    struct ranked *all = ranking->all;
    size_t at = 0, below;

    while ((below = 2 * at + 1) < ranking->unsorted) {
        if (below + 1 < ranking->unsorted && ranked_is_behind(query, &all[below + 1], &all[below]))
            below++;
        if (!ranked_is_behind(query, &all[below], &ranked))
            break;
        all[at] = all[below];
        at = below;
    }
    all[at] = ranked;
}

/* Removes and returns the top of the heap. This leaves a free slot after the end of the heap. */
static struct ranked ranking_take_top(struct ranking *ranking, const struct peer_query *query)
{
    struct ranked top = ranking->all[0];

    ranking_replace_top(ranking, query, ranking->all[--ranking->unsorted]);
    return top;
}

void ranking_add(struct ranking *ranking, const struct peer_query *query,
                 const struct view_peer *peer)
{
    struct ranked ranked = {view_peer_registered_ms(peer), peer->record};

    assert(query->sort != SORT_PEER_ID && ranking->unsorted == ranking->count);
    if (query->has_cursor && !ranked_is_behind_cursor(query, &ranked))
        return;
    /* Keep one peer more than the limit, to find out whether the list continues. */
    if (ranking->count > query->limit) {
        if (ranked_is_behind(query, &ranked, &ranking->all[0]))
            return;
        blob_release(ranking->all[0].record);
        blob_retain(ranked.record);
        ranking_replace_top(ranking, query, ranked);
        return;
    }
    if (ranking->count == ranking->capacity) {
        ranking->capacity = ranking->capacity == 0 ? RANKING_FIRST_CAPACITY : 2 * ranking->capacity;
        ranking->all = mem_resize(ranking->all, ranking->capacity * sizeof ranking->all[0]);
    }
    blob_retain(ranked.record);
    ranking->all[ranking->count] = ranked;
    ranking->unsorted = ++ranking->count;
    ranking_rise(ranking, query, ranking->count - 1);
}

bool ranking_sort(struct ranking *ranking, const struct peer_query *query)
{
    if (ranking->unsorted == 0)
        return false;
    struct ranked last = ranking_take_top(ranking, query);
    ranking->all[ranking->unsorted] = last;
    return true;
}

bool ranking_cut(struct ranking *ranking, const struct peer_query *query)
{
    if (ranking->count <= query->limit)
        return false;
    blob_release(ranking->all[--ranking->count].record);
    return true;
}

void ranking_free(struct ranking *ranking)
{
    while (ranking->count > 0)
        blob_release(ranking->all[--ranking->count].record);
    mem_free(ranking->all);
    *ranking = (struct ranking){0};
}
