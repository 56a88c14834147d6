// SPDX-License-Identifier: Apache-2.0
/* loss.c - decides whether the removal of a peer was planned */
#include "gossip/records/loss.h"

#include "gossip/wire/peer_health.h"

bool loss_is_failure(struct span exit)
{
    return exit.len > 0 && !span_equal(exit, span_of_text(LOSS_STOPPED));
}

/* Peers that have neither a check nor a supervisor come and go with their programs. */
bool loss_is_unplanned(const struct record *last, enum peer_down_reason reason,
                       const struct blob *failure)
{
    struct health health;
    (void)health_read(last, &health);
    if (health.report.is_in_maintenance)
        return false;
    if (reason == PEER_DOWN_EXPIRED)
        return last->peer.is_supervised || health_is_failed_check(health.sight) ||
               (health.check == CHECK_PAUSED && health_is_node_managed(last));
    return (reason == PEER_DOWN_ORPHAN_GRACE || failure != NULL) && record_is_service(last);
}
