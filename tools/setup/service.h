// SPDX-License-Identifier: Apache-2.0
/* service.h - reads and changes the configuration of the node that runs as a service
 *
 * Only aurora-node parses and validates it (node/daemon/config/settings_report.h). All functions
 * that may fail print an error. */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#define SERVICE_FOLDER "/etc/aurora"
#define SERVICE_CONFIG SERVICE_FOLDER "/node.conf"
#define SERVICE_KEYS   SERVICE_FOLDER "/keys"

/* Checks that the user may change the service, keeps other setup commands out until this program
 * ends, and returns the node's report on its configuration, or NULL. */
json_t *service_read(void);
/* Returns the text of a configuration file, which the caller frees, or NULL without an error. */
char *service_config_text(const char *path);
/* Returns true if the node's identity was created on another machine. */
bool service_is_cloned(void);
/* Checks that the disk has room for a new configuration and key file. */
bool service_has_room(void);
/* Returns the last line of the configuration that sets this option, or NULL. */
const char *service_line(const json_t *report, const char *option);

struct service_change {
    const char *command;       /* such as "invite", for comments in the file */
    const char *removed;       /* options whose lines become comments, as in " bind seed " */
    const char *added;         /* new lines; each replaces its option's line, if any */
    const char *keys;          /* the new key file, or NULL to keep it */
    const char *old_keys_path; /* with `keys`: where the present key file is kept */
    bool is_offline;           /* only write the change, and do not restart the node */
    bool stays_stopped; /* after undoing the change, leave it to the caller to start the node */
};

/* Returns the configuration `text` with the change made. The caller frees it. */
char *service_edit(const char *text, const json_t *report, const struct service_change *);

enum service_result {
    SERVICE_RUNS,      /* with the new configuration */
    SERVICE_WRITTEN,   /* there is no systemd, so the user must restart the node */
    SERVICE_UNCHANGED, /* the change was invalid, or has been undone */
};
/* Validates the change, writes it and restarts the service. If the node does not start, restores
 * the previous files and starts it again. */
enum service_result service_apply(const json_t *report, const struct service_change *);
/* Runs `systemctl VERB aurora`. Returns false, without an error, if systemd is not running. */
bool service_control(const char *verb);
