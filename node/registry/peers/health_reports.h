// SPDX-License-Identifier: Apache-2.0
/* health_reports.h - peers and operators report a peer as healthy, unhealthy or in maintenance
 *
 * A report is a command of the gossip core. Only a home node of an older release gets a note
 * instead, which may be lost or ignored. The note is therefore repeated until this node's view
 * shows the change. If that takes too long, the core gets the command after all. */
#pragma once

#include <sys/queue.h>

#include "node/cluster/view/health.h"
#include "node/system/loop.h"

struct api;
struct http_exchange;

/* Parses a JSON object such as {"maintenance":true,"reason":"new disk"}. Returns an error message,
 * or NULL. The change's reason points into `room`. */
const char *health_change_read(struct health_change *, struct span text,
                               uint8_t room[HEALTH_REASON_MAX_BYTES]);

/* Reads `exit` (loss.h) from a deregistration's JSON into its command, which then points into
 * `room`. Returns false if it has responded with an error. */
bool health_exit_read(struct api *, struct http_exchange *, struct span body, struct command *,
                      uint8_t room[HEALTH_REASON_MAX_BYTES]);

struct health_reports {
    struct api *api; /* NULL before health_reports_begin */
    TAILQ_HEAD(, open_report) open;
    size_t count;
    struct loop *loop;
};

void health_reports_begin(struct health_reports *, struct api *, struct loop *);
void health_reports_free(struct health_reports *);
/* Carries out a COMMAND_REPORT, then answers the request with the peer's record. */
void health_reports_add(struct health_reports *, struct http_exchange *, const struct command *);
void health_reports_on_update(struct health_reports *, const struct record *);
void health_reports_on_note(struct health_reports *, struct span note);
