// SPDX-License-Identifier: Apache-2.0
/* data_choice.h - keeps AURORA_DATA from giving a node the wrong identity */
#pragma once

#include "node/daemon/config/config.h"

/* Fails if AURORA_DATA and the configuration file name different directories, and --data does not
 * decide. Either may be the one that the node has used so far. */
bool data_choice_check(const struct node_config *, char error[ERROR_MAX_BYTES]);
/* Logs the data directory and where it was set. Call this before the directory is opened. */
void data_choice_log(const struct node_config *);
/* Returns true if a node is running in this directory. */
bool data_choice_is_in_use(const char *directory);
