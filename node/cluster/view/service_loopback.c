// SPDX-License-Identifier: Apache-2.0
/* service_loopback.c - finds the instances that do not count because of their loopback address */
#include "node/cluster/view/service_loopback.h"

#include "node/cluster/view/choice.h"

/* Asking for a peer's machine is slow, so `is_home_only` looks only at this node's own peers. */
static bool service_has_local_peer(const struct view *view, const struct view_archetype *service,
                                   bool is_home_only)
{
    struct peer_order_place place = peer_order_after(&service->peers, span_of("", 0));
    const struct view_peer *peer;

    while ((peer = peer_order_next(&service->peers, &place)) != NULL)
        if ((!is_home_only || view_home_of(view, peer)->tag == view->own_tag) &&
            choice_has_loopback_address(peer) && !choice_is_remote_loopback(view, peer))
            return true;
    return false;
}

static uint32_t service_good_count(const struct view_archetype *service)
{
    return service != NULL ? service->counts[PEERS_HEALTHY] + service->counts[PEERS_UNKNOWN] : 0;
}

/* Lookups return a loopback address only on its own machine. In a cluster of several machines, such
 * peers therefore count only if the service works nowhere else, and this machine has one of them,
 * as with a sidecar on every host. */
uint32_t service_loopback_uncounted(const struct view *view, struct span name)
{
    const struct view_archetype *service = view_archetype_find(view, name);

    if (service == NULL || service->loopback_count == 0 || !choice_has_other_machine(view))
        return 0;
    bool is_local_service = service->loopback_count == service_good_count(service) &&
                            (service_has_local_peer(view, service, true) ||
                             service_has_local_peer(view, service, false));
    return is_local_service ? 0 : service->loopback_count;
}

uint32_t service_loopback_counted(const struct view *view, struct span name)
{
    return service_good_count(view_archetype_find(view, name)) -
           service_loopback_uncounted(view, name);
}

struct service_row service_loopback_adjust(const struct view *view, struct service_row row)
{
    if (row.status == SERVICE_UP && service_loopback_counted(view, row.name) == 0 &&
        service_loopback_uncounted(view, row.name) > 0)
        row.status = SERVICE_ABSENT;
    return row;
}
