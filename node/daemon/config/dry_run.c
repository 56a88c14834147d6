// SPDX-License-Identifier: Apache-2.0
/* dry_run.c - implements aurora-node --check: reads all files that the node needs and reports what
 * it would do */
#include "node/daemon/config/dry_run.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/service_names.h"
#include "node/daemon/config/advertised.h"
#include "node/daemon/config/options.h"
#include "node/daemon/config/service_unit.h"
#include "node/daemon/config/sources.h"
#include "node/http/tls.h"
#include "node/storage/identity.h"
#include "node/storage/keyring.h"
#include "node/storage/turn_secret.h"
#include "node/system/clock.h"
#include "node/system/file.h"
#include "node/system/net.h"
#include "node/system/time_text.h"

static bool dry_run_fail(const char *error)
{
    fprintf(stderr, "%saurora-node: %s\n", log_priority(LOG_LEVEL_ERROR), error);
    return false;
}

/* --- Output --- */

static void say_addresses(const char *what, const struct addr *addrs, size_t count)
{
    char text[NET_TEXT_BYTES];

    printf("  %-12s", what);
    for (size_t i = 0; i < count; i++)
        printf("%s %s", i > 0 ? "," : "", net_text(&addrs[i], text));
}

/* --- Checking files --- */

/* Returns true if the configuration file names a path that is missing or closed to this user, and
 * that is excused. A path on the command line is meant for this machine. */
static bool is_path_excused(struct node_config *config, const char *option, const char *path)
{
    char problem[ERROR_MAX_BYTES];
    const char *source = sources_setting(config, option)->source;

    if (path[0] == '\0' || strcmp(source, "command line") == 0 || access(path, R_OK) == 0)
        return false;
    snprintf(problem, sizeof problem, "--%s: cannot read %.300s: %s", option, path,
             strerror(errno));
    return service_unit_excuses(config, problem);
}

static bool check_keys(struct node_config *config)
{
    if (strcmp(config->key_file, "/etc/aurora/keys") == 0 &&
        strcmp(config->data, SERVICE_DATA) == 0 && access(config->key_file, F_OK) != 0 &&
        access(SERVICE_DATA "/identity", F_OK) != 0 && errno == ENOENT) {
        printf("  %-12s the service creates a key at its first start\n", "encryption");
        return true;
    }
    if (is_path_excused(config, "key-file", config->key_file))
        return true;
    char error[ERROR_MAX_BYTES];
    struct seal_keyring ring;
    bool is_right = keyring_load(&ring, config->cluster, config->key_file, error);
    size_t count = ring.count;

    seal_keyring_wipe(&ring);
    if (!is_right)
        return dry_run_fail(error);
    if (config->key_file[0] != '\0')
        printf("  %-12s %zu key%s from %s\n", "encryption", count, count == 1 ? "" : "s",
               config->key_file);
    else
        printf("  %-12s no cluster key: anyone who can reach the gossip port can join\n",
               "encryption");
    return true;
}

static bool check_turn_secret(struct node_config *config)
{
    char error[ERROR_MAX_BYTES], secret[TURN_SECRET_MAX_BYTES + 1];
    bool is_right = turn_secret_read(config->turn_secret_file, secret, error);

    key_wipe(secret, sizeof secret);
    return is_right || is_path_excused(config, "turn-secret-file", config->turn_secret_file) ||
           dry_run_fail(error);
}

static bool check_certificate(struct node_config *config)
{
    struct tls_certificate *certificate;
    char error[ERROR_MAX_BYTES], time[TIME_TEXT_ISO_BYTES];

    if (config->tls_cert[0] == '\0' || is_path_excused(config, "tls-cert", config->tls_cert) ||
        is_path_excused(config, "tls-key", config->tls_key))
        return true;
    certificate = tls_certificate_new();
    bool is_right = tls_certificate_load(certificate, config->tls_cert, config->tls_key, error);
    if (is_right)
        printf("  %-12s %s, which expires on %.10s\n", "certificate", config->tls_cert,
               time_text_iso(tls_certificate_ends_s(certificate) * 1000000, time));
    uint64_t now_s = clock_wall_ms() / 1000;
    if (is_right && (now_s < tls_certificate_begins_s(certificate) ||
                     now_s > tls_certificate_ends_s(certificate)))
        config_warn(
            config, "clients will reject the certificate %.300s, because it %s", config->tls_cert,
            now_s > tls_certificate_ends_s(certificate) ? "has expired" : "is not valid yet");
    tls_certificate_free(certificate);
    return is_right || dry_run_fail(error);
}

/* If root runs the check, switches to the unit's user or the owner of the data directory, because
 * the node will run as that user. This reveals files that the user cannot read. Returns true if it
 * has switched. */
static bool become_owner(const struct node_config *config)
{
    const char *data = service_unit_owns(config) ? SERVICE_DATA : config->data;
    struct stat about;

    if (geteuid() != 0)
        return false;
    /* systemd creates the service's directory at the first start. */
    const struct passwd *user = service_unit_user() != NULL       ? getpwnam(service_unit_user())
                                : stat(data, &about) == 0         ? getpwuid(about.st_uid)
                                : strcmp(data, SERVICE_DATA) == 0 ? getpwnam("aurora")
                                                                  : NULL;
    if (user == NULL || user->pw_uid == 0 || initgroups(user->pw_name, user->pw_gid) != 0)
        return false;
    service_unit_join_groups();
    if (setegid(user->pw_gid) != 0 || seteuid(user->pw_uid) != 0)
        return false;
    printf("  %-12s %s, the owner of %s\n", "user", user->pw_name,
           service_unit_user() != NULL ? "the service" : data);
    return true;
}

/* Unlike access(), uses the effective user. A read-only disk does not keep the node from starting.
 */
static bool is_denied(int dir, const char *path, int mode)
{
    return faccessat(dir, path, mode, AT_EACCESS) != 0 && errno == EACCES;
}

static bool fail_denied(const char *option, const char *path, const char *name)
{
    fprintf(stderr, "aurora-node: --%s: cannot use %s%s%s: %s; let the node's user access it\n",
            option, path, name[0] != '\0' ? "/" : "", name,
            file_error_text(EACCES, (char[FILE_ERROR_BYTES]){0}));
    return false;
}

static bool fail_data(const char *path, const char *name, const char *cause)
{
    fprintf(stderr, "aurora-node: --data: cannot use %s%s: %s\n", path, name, cause);
    return false;
}

/* Checks the files that root has already read. A service manager may give the node its own copy of
 * the key file, as the systemd unit does. */
static bool check_as_owner(struct node_config *config)
{
    if (is_denied(AT_FDCWD, config->key_file, R_OK) && strcmp(config->data, SERVICE_DATA) != 0 &&
        !service_unit_owns(config))
        config_warn(config,
                    "--key-file: the owner of the data directory cannot read %.300s, so "
                    "the node starts only if it is given a copy",
                    config->key_file);
    return !is_denied(AT_FDCWD, config->file, R_OK) || fail_denied("config", config->file, "");
}

/* The node needs these three files to start. Without any other, it loses what that one stores. */
static bool check_data_files(struct node_config *config, DIR *listing)
{
    char error[ERROR_MAX_BYTES];
    struct key_pair identity;
    struct stat about;
    int dir = dirfd(listing);

    if (fstatat(dir, "lock", &about, 0) == 0 && S_ISDIR(about.st_mode))
        return fail_data(config->data, "/lock", strerror(EISDIR));
    if (fstatat(dir, "snapshot", &about, 0) == 0 && S_ISDIR(about.st_mode))
        return fail_data(config->data, "/snapshot", strerror(EISDIR));
    if (is_denied(dir, "lock", R_OK | W_OK))
        return fail_denied("data", config->data, "lock");
    if (is_denied(dir, "snapshot", R_OK))
        return fail_denied("data", config->data, "snapshot");
    bool has_identity = identity_load(dir, &identity, error);
    key_wipe(&identity, sizeof identity);
    if (!has_identity) {
        fprintf(stderr, "aurora-node: --data: %s\n", error);
        return false;
    }
    for (const struct dirent *file; (file = readdir(listing)) != NULL;)
        if (file->d_type != DT_DIR && is_denied(dir, file->d_name, R_OK))
            config_warn(config,
                        "--data: the node's user cannot read %.300s/%.64s; change its owner",
                        config->data, file->d_name);
    return true;
}

/* The node creates a missing directory and its parents, so the nearest existing one must allow
 * that. For the service, systemd creates it. */
static bool check_missing_data(struct node_config *config)
{
    char parent[CONFIG_PATH_MAX_BYTES + 2], *slash;
    struct stat about;

    snprintf(parent, sizeof parent, "%s%s", config->data[0] == '/' ? "" : "./", config->data);
    while (access(parent, F_OK) != 0 && (slash = strrchr(parent, '/')) != NULL) {
        if (lstat(parent, &about) == 0 && S_ISLNK(about.st_mode))
            return fail_data(parent, "", "the target of this link does not exist");
        if (strlen(slash + 1) > NAME_MAX)
            return fail_data(parent, "", strerror(ENAMETOOLONG));
        *slash = '\0';
    }
    return strcmp(config->data, SERVICE_DATA) == 0 ||
           !is_denied(AT_FDCWD, parent[0] != '\0' ? parent : "/", W_OK | X_OK) ||
           is_path_excused(config, "data", config->data) || fail_denied("data", config->data, "");
}

static bool check_data(struct node_config *config)
{
    if (config->data[0] == '\0') {
        printf("  %-12s not stored, because --data is not set\n", "data");
        return true;
    }
    printf("  %-12s stored in %s (%s)\n", "data", config->data,
           sources_setting(config, "data")->source);
    /* If the service's directory has another owner, systemd changes that of all its files. */
    struct stat about;
    if (service_unit_user() != NULL && getuid() == 0 && strcmp(config->data, SERVICE_DATA) == 0 &&
        stat(config->data, &about) == 0 && about.st_uid != geteuid())
        return true;
    DIR *listing = opendir(config->data);
    if (listing == NULL && errno == ENOENT)
        return check_missing_data(config);
    if (listing == NULL && errno == EACCES && is_path_excused(config, "data", config->data))
        return true;
    if (listing == NULL)
        return fail_data(config->data, "",
                         errno == ENOTDIR ? "it is not a directory" : strerror(errno));
    bool is_usable = is_denied(AT_FDCWD, config->data, W_OK | X_OK)
                         ? fail_denied("data", config->data, "")
                         : check_data_files(config, listing);
    closedir(listing);
    return is_usable;
}

/* Returns true if the node looks for its cluster on the local network. */
static bool has_neighbours(const struct node_config *config)
{
    bool is_reachable = false;

    for (size_t i = 0; i < config->bind_count; i++)
        is_reachable = is_reachable || !net_is_loopback(&config->bind[i]);
    return config_is_nearby(config) && is_reachable;
}

static void print_gossip(const struct node_config *config)
{
    struct addr advertised[NODE_ADDRESSES_MAX];

    say_addresses("gossip", config->bind, config->bind_count);
    printf(" (UDP and TCP)\n");
    if (config->advertise_count > 0) {
        advertised_gossip(config, config->bind, config->bind_count, advertised);
        say_addresses("advertised", advertised, config->bind_count);
        printf("%s\n", config->advertise_count > config->advertise_given_count
                           ? " (chosen automatically)"
                           : "");
    }
    if (config->seed_count == 0)
        printf("  %-12s none: the node %s\n", "seeds",
               has_neighbours(config) ? "looks for its cluster on the local network"
                                      : "starts a new cluster");
    for (size_t i = 0; i < config->seed_count; i++)
        printf("  %-12s %s, port %u\n", i == 0 ? "seeds" : "", config->seeds[i].host,
               config->seeds[i].port);
}

/* The systemd unit passes these options, so they override the file although this check may not. */
static void warn_of_service_options(struct node_config *config)
{
    static const char *const passed[][2] = {{"data", SERVICE_DATA},
                                            {"key-file", "/etc/aurora/keys"}};

    for (size_t i = 0; i < sizeof passed / sizeof *passed; i++) {
        const struct config_setting *setting = sources_setting(config, passed[i][0]);

        if (strncmp(setting->source, config->file, strlen(config->file)) == 0 &&
            strcmp(setting->value, passed[i][1]) != 0)
            config_warn(config, "%s = \"%s\" (%s) has no effect under systemd, whose unit uses %s",
                        passed[i][0], setting->value, setting->source, passed[i][1]);
    }
}

static void print_verdict(const struct node_config *config)
{
    char text[ERROR_MAX_BYTES];
    bool has_overrides = false;

    fflush(stdout);
    for (size_t i = 0; i < options_count; i++) {
        if (!sources_explain(config, &options[i], text))
            continue;
        fprintf(stderr, "aurora-node: warning: %s\n", text);
        has_overrides = true;
    }
    for (size_t i = 0; i < config->warning_count; i++)
        fprintf(stderr, "aurora-node: warning: %s\n", config->warnings[i]);
    puts(config->is_for_other_machine
             ? "The configuration is valid, but the node cannot start on this machine now."
         : config->warning_count > 0 ? "The node can start, but there are warnings."
         : has_overrides ? "The configuration is valid, but some settings are overridden."
                         : "The configuration is valid.");
}

bool dry_run(struct node_config *config, bool (*check_addresses)(struct node_config *, char *error))
{
    char error[ERROR_MAX_BYTES];

    printf("Node %s of cluster %s\n", config->name, config->cluster);
    print_gossip(config);
    if (!check_keys(config))
        return false;
    say_addresses("API", config->http, config->http_count);
    printf(" (%s)\n", config->tls_cert[0] != '\0' ? "HTTPS" : "HTTP");
    if (config->dns_count > 0) {
        say_addresses("", config->dns, config->dns_count);
        printf(" (DNS)\n");
    }
    static const char *const texts[] = {
        [ACCESS_OPEN] = "clients can read and change everything without a token",
        [ACCESS_WRITE] = "clients can read everything, but need a token for changes",
        [ACCESS_ALL] = "clients need a token for everything",
    };
    printf("  %-12s %s\n", "access", texts[config->access]);
    /* Before changing the user, because the service has the capability to use ports below 1024. */
    if (!check_addresses(config, error) ||
        !service_unit_resolve(config->tls_cert, sizeof config->tls_cert, error) ||
        !service_unit_resolve(config->tls_key, sizeof config->tls_key, error) ||
        !service_unit_resolve(config->turn_secret_file, sizeof config->turn_secret_file, error))
        return dry_run_fail(error);
    if (service_unit_owns(config))
        warn_of_service_options(config);
    if ((become_owner(config) && !check_as_owner(config)) || !check_certificate(config) ||
        !check_turn_secret(config) || !check_data(config))
        return false;
    print_verdict(config);
    return true;
}
