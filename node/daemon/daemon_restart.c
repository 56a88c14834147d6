// SPDX-License-Identifier: Apache-2.0
/* daemon_restart.c - decides when the node restarts by itself, because its machine has changed
 *
 * Many threads share the sockets and the identity, and derive other state from them. A graceful
 * restart replaces all of that, and keeps the process ID, so that it needs no service manager. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include "base/input.h"
#include "base/service_names.h"
#include "node/daemon/config/interfaces.h"
#include "node/daemon/daemon_parts.h"
#include "node/daemon/listeners.h"
#include "node/daemon/notify.h"
#include "node/system/file.h"
#include "node/system/net.h"
#include "node/system/own_address.h"

#define INTERFACES_CHECK_MS 1000
#define MACHINE_ID_BYTES    32
/* An operator who changes the machine's address by hand gets this many checks to finish. */
#define HTTP_SETTLE_CHECKS 4

/* --- Interfaces --- */

/* Returns true if DHCP has replaced the address of an HTTP listener. An address that the machine
 * had all along is no replacement: the lost one was then a floating address, which may return. */
static bool http_address_is_replaced(const struct daemon *daemon)
{
    for (size_t i = 0; i < daemon->http_options.listener_count; i++) {
        struct addr addr = daemon->http_options.http[i];

        if (daemon->config->access != ACCESS_OPEN && roaming_successor(daemon->config, &addr) &&
            net_is_own(&addr) && !addr_is_same_host(&addr, &daemon->http_primary[i]))
            return true;
    }
    return false;
}

/* If an --http address arrives while the machine still has the one that the node has followed it
 * to, it is a floating address, and the node listens on both. If it arrives in place of that one,
 * DHCP has changed back, and the node restarts (http_address_is_replaced). */
static void http_listen_on_arrivals(struct daemon *daemon)
{
    const struct http_options *http = &daemon->http_options;

    for (size_t i = 0; i < http->listener_count; i++) {
        struct addr addr = daemon->config->http[i];

        if (daemon->http_has_arrived[i] || addr_is_same_host(&addr, &http->http[i]) ||
            net_is_loopback(&http->http[i]) || !net_is_own(&addr) || !net_is_own(&http->http[i]))
            continue;
        addr.port = http->http[i].port;
        bool has_room = http->listener_count + daemon->http_added_count < HTTP_LISTENERS_MAX;
        int listener = has_room ? net_open_early(SOCK_STREAM, &addr) : -1;
        if (listener < 0)
            log_say(LOG_LEVEL_WARNING, "http.absent",
                    "cannot listen on an --http address that has arrived; restart the node",
                    log_addr("addr", &addr),
                    log_text("error", has_room ? strerror(errno) : "too many addresses"));
        else if (!http_threads_add_listener(daemon->http, daemon->http_count, listener))
            return;
        daemon->http_added_count += listener >= 0;
        daemon->http_has_arrived[i] = true;
    }
}

/* Returns the interface or option whose new address the node should now listen on, or NULL. */
static const char *interface_changed(struct daemon *daemon)
{
    const struct node_config *config = daemon->config;
    struct gossip_status status;
    struct addr addr;

    driver_status(daemon->driver, &status);
    /* A restart would lose the only copy of the registry. */
    if (daemon->store == NULL && status.members == 1 && status.peers_visible > 0)
        return NULL;
    for (size_t i = 0; i < config->interface_count; i++)
        if (interfaces_has_changed(&config->interfaces[i]))
            return config->interfaces[i].name;
    daemon->http_replaced_count =
        http_address_is_replaced(daemon) ? daemon->http_replaced_count + 1 : 0;
    if (daemon->http_replaced_count >= HTTP_SETTLE_CHECKS)
        return "--http";
    if (config->absent_family != ADDR_NONE && status.members_alive == 1 &&
        own_address_list(NULL, config->absent_family, &addr, 1) == 1 && net_is_own(&addr))
        return "[::]";
    return NULL;
}

/* Returns true if the machine has all the addresses that the node needs to start. */
static bool has_required_addresses(const struct daemon *daemon)
{
    struct node_config next;
    char error[ERROR_MAX_BYTES];

    /* If the configuration is invalid, the reload that follows reports it. */
    return config_parse(&next, daemon->argc, daemon->argv, error) != CONFIG_RUN ||
           (listeners_check_interfaces(&next, error) && listeners_check(&next, error));
}

static void interfaces_on_timer(void *context)
{
    struct daemon *daemon = context;
    char error[ERROR_MAX_BYTES];
    const char *name = daemon->is_leaving ? NULL : interface_changed(daemon);

    if (!daemon->is_leaving)
        http_listen_on_arrivals(daemon);
    if (name != NULL && !has_required_addresses(daemon))
        name = NULL;
    /* The node would not come back if its files had become invalid. */
    if (name == NULL || !daemon_reload(daemon, error)) {
        loop_timer_start(&daemon->interfaces_timer,
                         name == NULL ? INTERFACES_CHECK_MS : LOG_SELDOM_MS);
        return;
    }
    log_say(LOG_LEVEL_WARNING, "interface.changed",
            "an interface has a new address, so the node restarts to listen on it",
            log_text("interface", name));
    notify_expect_restart();
    daemon_leave(daemon, "restart", 0, HAND_OVER_MS);
    daemon->restarts = true;
}

void daemon_follow_interfaces(struct daemon *daemon)
{
    const struct node_config *config = daemon->config;
    bool may_change = config->interface_count > 0 || config->absent_family != ADDR_NONE;

    for (size_t i = 0; i < daemon->http_options.listener_count; i++) {
        const struct addr *addr = &daemon->http_options.http[i];
        struct addr primary;

        if (net_is_wildcard(addr) || net_is_loopback(addr))
            continue;
        may_change = true;
        if (own_address_beside(addr, &primary))
            daemon->http_primary[i] = primary;
    }
    loop_timer_init(&daemon->interfaces_timer, daemon->loop, interfaces_on_timer, daemon);
    if (may_change && !config->is_test_run)
        loop_timer_start(&daemon->interfaces_timer, INTERFACES_CHECK_MS);
}

/* --- Clones --- */

/* The content of DATA/machine-id. The host name distinguishes clones that have kept the ID. */
struct machine_mark {
    char id[MACHINE_ID_BYTES], host_name[HOST_NAME_MAX + 1];
};

/* Only the service has a fixed directory, so that a copy of it must be on another machine. */
static bool machine_marks_read(const struct node_config *config, struct machine_mark *own,
                               struct machine_mark *saved)
{
    *own = *saved = (struct machine_mark){0};
    if (strcmp(config->data, SERVICE_DATA) != 0)
        return false;
    char text[sizeof *saved] = "";
    (void)file_read(AT_FDCWD, SERVICE_DATA "/machine-id", text, sizeof text - 1);
    struct span trimmed = input_trim(span_of_text(text));
    memcpy(saved, trimmed.data, trimmed.len);
    (void)gethostname(own->host_name, HOST_NAME_MAX);
    return file_read(AT_FDCWD, "/etc/machine-id", own->id, sizeof own->id) == MACHINE_ID_BYTES;
}

void daemon_record_machine(const struct daemon *daemon, bool is_new_identity)
{
    struct machine_mark own, saved;

    if (!machine_marks_read(daemon->config, &own, &saved))
        return;
    /* A node that has run without a conflict may have been renamed, and is still the original. */
    bool is_renamed = daemon->is_leaving && memcmp(own.id, saved.id, sizeof own.id) == 0 &&
                      memcmp(&own, &saved, sizeof own) != 0;
    if (is_new_identity || is_renamed || saved.id[MACHINE_ID_BYTES - 1] == '\0')
        (void)file_replace(store_directory(daemon->store), "machine-id", &own,
                           sizeof own.id + strlen(own.host_name), 0600);
}

bool daemon_yield_identity(const struct daemon *daemon)
{
    const struct node_config *config = daemon->config;
    struct machine_mark own, saved;

    /* A standalone node that has found its clone nearby must not join the clone's cluster. */
    if (!daemon->has_saved_members && config->seed_count == 0 && !driver_is_joined(daemon->driver))
        return false;
    if (!machine_marks_read(config, &own, &saved) || memcmp(&own, &saved, sizeof own) != 0 ||
        unlink(SERVICE_DATA "/identity") != 0)
        return false;
    log_say(LOG_LEVEL_WARNING, "identity.renewed",
            "a clone of this machine has taken the node's identity, so the node restarts with a "
            "new one; run `aurora reset` on the clone");
    return true;
}
