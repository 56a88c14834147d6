// SPDX-License-Identifier: Apache-2.0
/* health_reports.h - peers and operators report a peer as healthy, unhealthy or in maintenance
 *
 * The peer's home node changes its record, so other nodes send it a note. The note may be lost, and
 * the gossip core ignores a change if the record has been replaced meanwhile. A change is therefore
 * repeated until this node's view shows it, and only then is the request answered. If the home node
 * does not make the change in time, this node's core makes it, and adopts the peer. */
#pragma once

#include <sys/queue.h>

#include "node/cluster/view/health.h"
#include "node/system/loop.h"

struct api;
struct api_call;

enum maintenance_change { MAINTENANCE_UNCHANGED = 0, MAINTENANCE_ON, MAINTENANCE_OFF };

struct health_change {
    enum health_state state; /* HEALTH_UNKNOWN leaves it unchanged */
    enum maintenance_change maintenance;
    size_t reason_len;
    uint8_t reason[HEALTH_REASON_MAX_BYTES];
    bool is_kept; /* HEALTH_UNHEALTHY lasts until a report of HEALTH_HEALTHY */
};

/* Parses a JSON object such as {"maintenance":true,"reason":"new disk"}. Returns an error message,
 * or NULL. */
const char *health_change_read(struct health_change *, struct span text);
/* The report's reason may then point into the change. */
void health_change_apply(const struct health_change *, struct health_report *);

struct health_reports {
    struct api *api; /* NULL before health_reports_begin */
    TAILQ_HEAD(, open_report) open;
    size_t count;
    struct loop *loop;
};

void health_reports_begin(struct health_reports *, struct api *, struct loop *);
void health_reports_free(struct health_reports *);
/* Makes the change, then answers the request with the peer's record. `command` has the peer's ID,
 * the lease token and the permit, which are checked for each record that the change meets. */
void health_reports_add(struct health_reports *, const struct api_call *, const struct command *,
                        const struct health_change *);
void health_reports_on_update(struct health_reports *, const struct record *);
void health_reports_on_note(struct health_reports *, struct span note);
