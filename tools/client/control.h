// SPDX-License-Identifier: Apache-2.0
/* control.h - sends commands to a node on this machine, through the Unix socket in its data
 * directory
 *
 * Only users with access to that directory can connect, and web pages cannot. The service also
 * takes a few commands from the members of its group (base/service_names.h). */
#pragma once

#include "tools/client/client.h"

/* Returns true if the control socket in this directory was left behind by a node that crashed. */
bool control_is_abandoned(const char *data);
/* Sends a line of JSON to the node with this data directory. On EXIT_DONE, sets *said to the
 * answer, or else to an error message. The caller frees it. */
enum exit_status control_ask(const char *data, long timeout_ms, const char *command, char **said);
/* Sends a command without arguments, such as "status". Returns NULL on failure, and prints
 * nothing. */
json_t *control_look(const char *data, const char *command);
/* Returns the addresses that the service reports to a user outside its group, or NULL. */
json_t *control_public_ports(const char *data);
