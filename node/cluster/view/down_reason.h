// SPDX-License-Identifier: Apache-2.0
/* down_reason.h - names and descriptions of the reasons why peers disappear */
#pragma once

#include "gossip/gossip.h"
#include "node/cluster/view/health.h"

struct down_reason {
    const char *
        name; /* as shown by /v1/watch, /v1/why and the log; documented in docs/reference/http.md */
    const char *text; /* the rest of a sentence that starts with the peer's name */
    /* The reason's original name. The log still writes it in the field `reason`, for programs that
     * parse the log. */
    const char *old_name;
};

/* What is known about a peer's removal. */
struct peer_loss {
    struct blob *record;  /* the peer's last record */
    struct blob *failure; /* how its program has failed (loss.h), or NULL */
    enum peer_down_reason reason;
};

/* The result borrows from the event. */
struct peer_loss peer_loss_of(const struct gossip_event *);
struct peer_loss peer_loss_retain(struct peer_loss);
void peer_loss_release(struct peer_loss);

const struct down_reason *down_reason_of(enum peer_down_reason);
/* Returns true if the peer expired while its health check was failing. The gossip core knows only
 * that the lease ran out, so the cause comes from `last`, the peer's last record. */
bool down_reason_is_failed_check(enum peer_down_reason, const struct blob *last);
/* Returns the reason's text, or a description of the failure, which is written to `room`. */
const char *down_reason_text(struct peer_loss, char room[HEALTH_TEXT_BYTES]);
