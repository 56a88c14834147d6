// SPDX-License-Identifier: Apache-2.0
/* data_choice.h - decides whether AURORA_DATA is meant for this node or for the `aurora` command */
#pragma once

#include "node/daemon/config/config.h"

/* Call this once at startup. Changes config->data if the variable is meant for the command. */
void data_choice_make(struct node_config *, bool will_run);
