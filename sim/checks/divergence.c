// SPDX-License-Identifier: Apache-2.0
/* divergence.c - explains different views: finds a peer, and prints what each node holds of it */
#include "sim/checks/check.h"

#include <inttypes.h>
#include <stdio.h>

static bool is_listed_alike(const struct seen_peer *a, const struct seen_peer *b)
{
    return a->is_visible == b->is_visible &&
           (!a->is_visible ||
            (a->home == b->home && a->epoch == b->epoch && a->version == b->version));
}

struct span divergence_find_peer(const struct world *world)
{
    size_t base = SIZE_MAX;

    for (size_t node = 0; node < world->options.nodes; node++) {
        if (!world_is_present(world, node))
            continue;
        if (base == SIZE_MAX || !world_is_same_cluster(world, node, base))
            base = node;
        for (size_t i = 0; i < world->peer_ids.count; i++)
            if (!is_listed_alike(observe_peer(&world->nodes[node].seen, i),
                                 observe_peer(&world->nodes[base].seen, i)))
                return intern_name(&world->peer_ids, i);
    }
    return span_of_text("");
}

static void entry_describe(const struct world *world, size_t node, struct span id,
                           char text[FAILURE_MAX_BYTES])
{
    const struct gossip *core = world->nodes[node].core;
    struct gossip_peer_info peer;

    if (core == NULL || !gossip_peer_find(core, id, &peer) || peer.record == NULL) {
        snprintf(text, FAILURE_MAX_BYTES, "%s", core == NULL ? "not running" : "no entry");
        return;
    }
    bool is_deletion = statement_kind_of(blob_span(peer.record)) == STATEMENT_DELETION;
    snprintf(text, FAILURE_MAX_BYTES, "%s, home=n%zd epoch=%" PRIu64 " version=%" PRIu64,
             is_deletion    ? "deletion"
             : peer.visible ? "listed record"
                            : "hidden record",
             (ssize_t)world_node_of_tag(world, peer.home), peer.epoch, peer.version);
}

void divergence_print(const struct world *world, struct span id)
{
    char text[FAILURE_MAX_BYTES], next[FAILURE_MAX_BYTES];

    for (size_t first = 0, end = 0; first < world->options.nodes; first = end) {
        entry_describe(world, first, id, text);
        for (end = first + 1; end < world->options.nodes; end++) {
            entry_describe(world, end, id, next);
            if (strcmp(text, next) != 0)
                break;
        }
        fprintf(stderr, "    peer %.*s on n%zu", (int)id.len, (const char *)id.data, first);
        if (end > first + 1)
            fprintf(stderr, "-n%zu", end - 1);
        fprintf(stderr, ": %s\n", text);
    }
}
