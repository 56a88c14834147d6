// SPDX-License-Identifier: Apache-2.0
/* notify.h - reports the node's state to the service manager through the sd_notify(3) protocol
 *
 * The service manager passes its socket in NOTIFY_SOCKET. Without that variable, these functions
 * send nothing. `status` is a sentence that `systemctl status` shows. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Reports that the node has started, or has finished a reload. */
void notify_ready(const char *status);
/* Reports that a reload has begun. Call notify_ready afterwards, even if the reload fails. */
void notify_reloading(const char *status);
/* Reports that the node is stopping. If that takes longer than TimeoutStopSec, the service manager
 * kills it. */
void notify_stopping(const char *status);
/* Makes notify_stopping report a reload instead, because systemd kills a service that does not end
 * after it has reported a stop. */
void notify_expect_restart(void);
/* Asks the service manager to wait for at least another `ms`, because starting or stopping is
 * slow. */
void notify_extend(uint64_t ms);
void notify_status(const char *status);
/* Logs why the node cannot start or execute a command, and reports this as the status. Returns
 * false. */
bool notify_failed(const char *event, const char *message, const char *error);
