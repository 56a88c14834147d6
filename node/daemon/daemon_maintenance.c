// SPDX-License-Identifier: Apache-2.0
/* daemon_maintenance.c - saves the maintenance of this machine, and passes it to the gossip core
 *
 * The machine is in maintenance while the file DATA/maintenance exists. Its first line is the
 * reason. Damage can therefore lose the reason, but never put the machine back into service. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/input.h"
#include "base/mem.h"
#include "node/daemon/daemon_parts.h"
#include "node/registry/access/grant.h"
#include "node/system/file.h"
#include "node/system/log.h"
#include "node/system/own_address.h"

#define MAINTENANCE_NAME "maintenance"
#define INTERFACES_MS    1000 /* after a reboot, some interfaces come up later than the node */

struct machine_maintenance daemon_maintenance_now(const struct daemon *daemon)
{
    struct machine_maintenance maintenance = daemon->maintenance;

    if (maintenance.is_on)
        maintenance.addresses = own_address_list_all(&maintenance.address_count);
    return maintenance;
}

static void maintenance_follow(void *context)
{
    struct daemon *daemon = context;
    struct machine_maintenance maintenance = daemon_maintenance_now(daemon);

    if (maintenance.is_on)
        loop_timer_start(&daemon->maintenance_timer, INTERFACES_MS);
    if (daemon->driver != NULL)
        driver_set_maintenance(daemon->driver, &maintenance);
    mem_free(maintenance.addresses);
}

void daemon_maintenance_load(struct daemon *daemon)
{
    char *reason = daemon->maintenance.reason, text[2 * HEALTH_REASON_MAX_BYTES] = "";

    loop_timer_init(&daemon->maintenance_timer, daemon->loop, maintenance_follow, daemon);
    if (daemon->store == NULL ||
        (file_read(store_directory(daemon->store), MAINTENANCE_NAME, text, sizeof text - 1) < 0 &&
         errno == ENOENT))
        return;
    daemon->maintenance.is_on = true;
    struct span trimmed = input_trim(span_of_text(text));
    snprintf(reason, sizeof daemon->maintenance.reason, "%.*s", (int)trimmed.len,
             (const char *)trimmed.data);
    reason[strcspn(reason, "\r\n")] = '\0';
    if (!health_reason_is_fine(span_of_text(reason)))
        reason[0] = '\0';
    log_say(
        LOG_LEVEL_INFO, "maintenance.restored",
        "this machine is still in maintenance; end that with `aurora maintenance --machine off`",
        log_text("reason", reason));
    maintenance_follow(daemon);
}

void daemon_maintenance_set(struct daemon *daemon, const struct control_request *request,
                            struct buffer *answer)
{
    const struct machine_maintenance *wanted = &request->maintenance;
    char error[ERROR_MAX_BYTES], by[CLAIMS_WHO_SIZE];
    int dir = store_directory(daemon->store);
    bool is_saved =
        wanted->is_on
            ? file_replace(dir, MAINTENANCE_NAME, wanted->reason, strlen(wanted->reason), 0600)
            : (unlinkat(dir, MAINTENANCE_NAME, 0) == 0 || errno == ENOENT) && fsync(dir) == 0;

    if (!is_saved) {
        snprintf(error, sizeof error, "cannot save the change in the data directory: %s",
                 strerror(errno));
        control_refuse(answer, error);
        return;
    }
    log_say(LOG_LEVEL_INFO, "maintenance.changed",
            "an administrator has changed the maintenance of this machine",
            log_text("state", wanted->is_on ? "on" : "off"), log_text("reason", wanted->reason),
            log_text("by", grant_user(&request->claims, by)));
    daemon->maintenance = *wanted;
    maintenance_follow(daemon);
}
