// SPDX-License-Identifier: Apache-2.0
/* watch_size.c - limits the watches of public tokens to PUBLIC_LIST_MAX matching peers */
#include "node/registry/lists/watch_size.h"

#include <assert.h>
#include <string.h>

#include "node/cluster/view/selection.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/watch.h"

/* Peers to examine before a watch is opened, which takes a few milliseconds at most. */
#define ADMIT_LOOKS_MAX (4 * (size_t)PUBLIC_LIST_MAX)

static_assert(PUBLIC_LIST_MAX == 1000, "watch_size_error states the limit");
const char watch_size_error[] = "watch: more than 1000 peers match, which is too many for a public "
                                "token; add a filter, or use /discover with sample=N";

/* Applies a change to the count, unless the count has yet to reach that peer. */
static void watch_size_apply(struct watch_size *size, struct watch_change *change,
                             const struct watch_filter *filter)
{
    enum watch_news kind = watch_change_news(change, filter);

    if (kind != WATCH_UP && kind != WATCH_DOWN && kind != WATCH_OUT)
        return;
    struct span peer_id = (kind == WATCH_UP ? change->after : change->before)->peer_id;
    if (size->is_counted || span_compare(peer_id, span_of(size->after, size->after_len)) <= 0)
        size->count = kind == WATCH_UP ? size->count + 1 : size->count - 1;
}

enum watch_size_result watch_size_check(struct watch_size *size, const struct api *api,
                                        const struct watch_filter *filter)
{
    static const struct peer_query everything = {.audience = AUDIENCE_OPERATOR};
    const struct peer_query *query = filter != NULL ? &filter->query : &everything;
    const struct watch_ring *ring = &api->watch->ring;
    struct selection selection;
    size_t looks = 0;

    if (size->next < ring->first)
        *size = (struct watch_size){.next = ring->next};
    selection_begin(&selection, &api->view, query, span_of(size->after, size->after_len));
    if (selection_candidate_count(&selection) <= PUBLIC_LIST_MAX)
        return WATCH_SIZE_FITS;
    while (size->next < ring->next) {
        watch_size_apply(size, watch_ring_at(ring, size->next++), filter);
        if (++looks % WATCHER_LOOKS == 0 && http_step_is_over(&api->http))
            return WATCH_SIZE_COUNTING;
    }
    while (!size->is_counted && size->count <= PUBLIC_LIST_MAX) {
        const struct view_peer *peer = selection_next(&selection);

        size->is_counted = peer == NULL;
        if (peer == NULL)
            break;
        size->count += selection_takes(&selection, peer);
        size->after_len = view_peer_id(peer).len;
        memcpy(size->after, view_peer_id(peer).data, size->after_len);
        if (++looks % WATCHER_LOOKS == 0 && http_step_is_over(&api->http))
            return WATCH_SIZE_COUNTING;
    }
    return size->count > PUBLIC_LIST_MAX ? WATCH_SIZE_EXCEEDED : WATCH_SIZE_FITS;
}

bool watch_size_admit(struct api *api, struct http_exchange *exchange, const struct caller *caller)
{
    struct selection selection;
    const struct view_peer *peer;
    size_t count = 0;

    if (!caller_is_public(caller))
        return true;
    selection_begin(&selection, &api->view, &api->query.peers, span_of(NULL, 0));
    if (selection_candidate_count(&selection) <= PUBLIC_LIST_MAX)
        return true;
    for (size_t looks = 0; looks < ADMIT_LOOKS_MAX && (peer = selection_next(&selection)) != NULL;
         looks++)
        if (selection_takes(&selection, peer) && ++count > PUBLIC_LIST_MAX) {
            api_error(api, exchange, 403, watch_size_error);
            return false;
        }
    return true;
}
