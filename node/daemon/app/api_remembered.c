// SPDX-License-Identifier: Apache-2.0
/* api_remembered.c - lists peers known before a restart, until the cluster has confirmed or dropped
 * them */
#include <assert.h>
#include <string.h>

#include "gossip/records/view_digest.h"
#include "node/daemon/app/app.h"

void api_remember(struct api *api, struct remembered *remembered, uint64_t for_ms)
{
    const struct remembered_peer *peer;

    assert(api->remembered == NULL);
    for (size_t i = 0; (peer = remembered_at(remembered, i)) != NULL; i++)
        view_remember(&api->view, peer);
    if (api->view.remembered_count == 0)
        return;
    api->remembered = remembered_retain(remembered);
    api->remembered_until_ms = api->http.now_ms + for_ms;
}

/* Finds the next peer from before the restart that the cluster has not confirmed, and that must be
 * removed. Once the cluster has converged, there is usually none. */
bool api_remembered_next(struct api *api, const struct gossip_status *status, size_t *at,
                         struct gossip_event *down)
{
    const struct view_peer *peer = NULL;

    if (api->remembered == NULL ||
        !(status->converged || api->http.now_ms >= api->remembered_until_ms))
        return false;
    if (api->view.remembered_count == 0) {
        remembered_release(api->remembered);
        api->remembered = NULL;
        return false;
    }
    while (peer == NULL || !peer->is_remembered) {
        const struct remembered_peer *next = remembered_at(api->remembered, (*at)++);

        peer = view_peer_find(&api->view, statement_peer_id_of(blob_span(next->record)));
    }
    const struct view_home *home = view_home_of(&api->view, peer);
    *down = (struct gossip_event){
        .kind = GOSSIP_EVENT_PEER_DOWN,
        .mono_ms = api->http.now_ms,
        .wall_ms = api->http.wall_us / 1000,
        .peer = {.record = peer->record,
                 .home = home->tag,
                 .epoch = home->epoch,
                 .version = statement_order_of(blob_span(peer->record)).version,
                 .reason = PEER_DOWN_SWEPT},
    };
    memcpy(down->peer.view_digest, api->view.digest, sizeof down->peer.view_digest);
    view_digest_subtract(down->peer.view_digest, api->view.remembered);
    return true;
}
