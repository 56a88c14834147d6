// SPDX-License-Identifier: Apache-2.0
/* daemon_reload.c - rereads the options that may change while the node runs, on SIGHUP */
#include <stdio.h>

#include <string.h>

#include "node/daemon/config/exposure.h"
#include "node/daemon/config/sources.h"
#include "node/daemon/daemon_parts.h"
#include "node/daemon/notify.h"
#include "node/system/log.h"

#define RELOAD_FAILED_TEXT \
    "the previous configuration stays in effect; correct the error in the log"

static void say_restart_needed(const struct node_config *was, const struct node_config *now)
{
    char names[ERROR_MAX_BYTES];

    if (*config_changed(was, now, names) != '\0')
        log_say(LOG_LEVEL_WARNING, "reload.restart_needed",
                "these options have changed, but take effect only after a restart",
                log_text("options", names));
}

static bool reload(struct daemon *daemon, char error[ERROR_MAX_BYTES])
{
    struct node_config config;

    if (config_parse(&config, daemon->argc, daemon->argv, error) != CONFIG_RUN ||
        !exposure_check_reload(daemon->config, &config, error))
        return notify_failed("reload.failed", RELOAD_FAILED_TEXT, error);
    memcpy(config.data, daemon->config->data, sizeof config.data); /* chosen only at startup */
    if (!secrets_load(&daemon->secrets, daemon->config->cluster, &config, error))
        return notify_failed("reload.failed", RELOAD_FAILED_TEXT, error);
    driver_set_keyring(daemon->driver, &daemon->secrets.keyring);
    log_configure(config.log_level, config.log_format);
    joining_set_seeds(&daemon->joining, config.seeds, config.seed_count);
    http_threads_set_services(daemon->http, daemon->http_count, &config.services);
    log_say(LOG_LEVEL_INFO, "reloaded", "the configuration was reloaded",
            log_text("log_level", log_level_name(config.log_level)),
            log_number("seeds", config.seed_count),
            log_number("keys", access_known_keys(daemon->secrets.access).count));
    log_configure(LOG_LEVEL_WARNING < config.log_level ? LOG_LEVEL_WARNING : config.log_level,
                  config.log_format);
    say_restart_needed(daemon->config, &config);
    sources_log(&config); /* which restores the log level */
    return true;
}

bool daemon_reload(struct daemon *daemon, char error[ERROR_MAX_BYTES])
{
    char status[ERROR_MAX_BYTES + 64];

    notify_reloading("Reloading the configuration, keys and certificate");
    if (reload(daemon, error)) {
        readiness_say(&daemon->readiness);
        return true;
    }
    snprintf(status, sizeof status, "Not reloaded; the previous configuration stays in effect: %s",
             error);
    notify_ready(status);
    return false;
}
