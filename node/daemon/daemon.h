// SPDX-License-Identifier: Apache-2.0
/* daemon.h - runs a node: creates its parts, connects them and shuts them down */
#pragma once

#include "node/daemon/config/config.h"

enum daemon_exit {
    DAEMON_STOPPED = 0,
    DAEMON_FAILED = 1,   /* could not start; the log says why */
    DAEMON_WRONG = 2,    /* invalid options */
    DAEMON_CONFLICT = 3, /* another node is running with our identity */
    DAEMON_RESTART = 4,  /* not an exit status: the caller must execute the program again */
};

/* Runs the node until it is asked to stop. On SIGHUP, parses `argc` and `argv` again. */
enum daemon_exit daemon_run(const struct node_config *, int argc, char **argv);
