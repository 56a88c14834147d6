// SPDX-License-Identifier: Apache-2.0
/* sources.h - records where each option was set, so that no setting is overridden in silence */
#pragma once

#include <stdbool.h>

#include "node/daemon/config/config.h"

struct option;

/* Records a value. `source` is a text such as "node.conf:12". Unless `is_first` is true, the value
 * adds to a list instead of replacing the earlier setting. */
void sources_record(struct node_config *, const struct option *, const char *value,
                    const char *source, bool is_first);
/* Returns the setting in effect for the option with this name. Its source is "" if there is none.
 */
const struct config_setting *sources_setting(const struct node_config *, const char *name);
/* Goes back to the option's previous setting, for a caller that ignores the latest one. */
void sources_undo(struct node_config *, const char *name);
/* Says which value of an option applies and which are ignored. Returns false if none is ignored. */
bool sources_explain(const struct node_config *, const struct option *, char out[ERROR_MAX_BYTES]);
/* Adds a warning for each AURORA_ variable that is ignored, but resembles an option. */
void sources_warn_of_mistyped_variables(struct node_config *);
/* Logs the configuration's warnings and overridden settings. */
void sources_log(const struct node_config *);
/* Warns of the parts of one value that have no effect. */
void sources_warn_of_ignored_parts(struct node_config *, const struct option *, const char *value);
