// SPDX-License-Identifier: Apache-2.0
/* write.h - the option --wait of commands that change the registry */
#pragma once

#include "tools/client/command.h"

/* The name under which a request records --wait without a value, in addition to `--wait all`. With
 * it, a write is repeated until all nodes confirm it, and returns EXIT_DIFFERENT if one does not.
 */
#define WAIT_ALONE "wait alone"

#define DELAY_HELP                                                                            \
    "  --drain-delay TIME\n"                                                                  \
    "                   how long load balancers may keep using a peer after the nodes have\n" \
    "                   taken it out of service (default: 5s)\n"

/* Reads --drain-delay, or its default. Prints an error and returns false if it is invalid. */
bool write_read_delay(const struct request *, long *delay_ms);
/* Returns true if the text is a value for --wait. */
bool write_is_wait(const char *text);
/* Returns true if --wait is missing or valid. Otherwise prints an error. */
bool write_check_wait(const struct request *);
/* Prints the node's warning about a write, and one if fewer nodes confirmed it than `wait`
 * requires. `wait` may be NULL. */
void write_warn(const char *wait, const json_t *response);
/* Returns true if the node with this name may still confirm, according to `members`, the
 * response of /v1/members. That may be NULL. A dead node does not. */
bool write_may_confirm(const json_t *members, const json_t *name);
/* Like request_ask, but applies --wait. */
enum exit_status write_send(const struct request *, const char *method, const char *path,
                            const char *body, json_t **response);
/* Like request_change for the peer that the first argument names, but applies --wait. If `done`
 * is NULL, prints whether its maintenance has ended. */
enum exit_status write_change_peer(const struct request *, const char *method, const char *suffix,
                                   const char *body, const char *done);
/* Returns true if the node is unreachable or not ready, as when it is isolated, so that other nodes
 * may not learn of a write that it has accepted. */
bool write_is_stranded(const struct client *, const char *url);
/* Returns true if the response to a write, which may be NULL, shows that no node is missing it. An
 * isolated node may not know the others, so it must count at least as many nodes as the client. */
bool write_is_everywhere(const struct client *, const json_t *response);
/* Repeats a write at every node that responds, from the index `first` on, and prints nothing. This
 * reaches all sides of a partition, whether or not the nodes have noticed it. Returns the first
 * node that is ready and has either made the write or lacks the peer, or NULL. */
const char *write_repeat(const struct client *, size_t first, const char *method, const char *path,
                         const char *body);
