// SPDX-License-Identifier: Apache-2.0
/* fuzz_query.c - query strings: every peer that a valid query selects must match it */
#include "base/mem.h"
#include "node/cluster/view/selection.h"
#include "node/cluster/view/watch_filter.h"
#include "node/registry/api/query.h"
#include "tests/fuzz/fuzz.h"
#include "tests/node/http_stage.h"
#include "tests/support/guard.h"

static struct http_stage *scene(void)
{
    static struct http_stage *stage;

    if (stage != NULL)
        return stage;
    stage = stage_new();
    stage_peer(stage, STAGE_OWN, "mine", "a b", "{\"k\":\"v\",\"n\":1}");
    stage_wait(stage, 5);
    stage_peer(stage, STAGE_OTHER, "theirs", "a", "{\"k\":{\"x\":[]}}");
    stage_peer(stage, STAGE_OTHER, "x/y z", "c", "");
    stage_peer(stage, STAGE_OTHER, "broken", "a", "{\"k\":}");
    return stage;
}

static size_t matches(const struct view *view, const struct peer_query *query)
{
    struct peer_order_place place = {0, 0};
    struct view_peer *peer;
    size_t count = 0;

    while ((peer = peer_order_next(&view->peers, &place)) != NULL)
        count += selection_matches(view, query, peer);
    return count;
}

/* Counts the peers that match, using the shortest index. The caller checks that no peer is
 * missing. */
static size_t selected(const struct view *view, const struct peer_query *query)
{
    struct selection selection;
    struct view_peer *peer;
    size_t count = 0;

    selection_begin(&selection, view, query, span_of("", 0));
    while ((peer = selection_next(&selection)) != NULL)
        count += selection_takes(&selection, peer);
    return count;
}

/* Checks that a watcher's filter, which is built from the same query, matches the same peers. */
static void check_filter(const struct view *view, const struct peer_query *query)
{
    struct watch_filter *filter = watch_filter_new(query, view->hash_key);
    struct peer_order_place place = {0, 0};
    struct view_peer *peer;

    while ((peer = peer_order_next(&view->peers, &place)) != NULL) {
        struct watch_facts *facts = watch_facts_new(peer);

        require(facts != NULL);
        require((!watch_filter_excludes(filter, facts) && watch_filter_passes(filter, facts)) ==
                selection_matches(view, query, peer));
        watch_facts_free(facts);
    }
    mem_free(filter);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct query query;
    const struct view *view = &scene()->api.view;
    uint8_t *input = guard_copy(data, size);

    for (int kind = QUERY_DISCOVER; kind <= QUERY_WATCH; kind++) {
        if (!query_read(&query, span_of(input, size), (enum query_kind)kind)) {
            require(query.error[0] != '\0');
            continue;
        }
        if (kind != QUERY_V1) /* a watcher's query has no `home` and no `status` */
            check_filter(view, &query.peers);
        require(selected(view, &query.peers) == matches(view, &query.peers));
    }
    guard_free(input, size);
    return 0;
}
