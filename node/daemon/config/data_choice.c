// SPDX-License-Identifier: Apache-2.0
/* data_choice.c - keeps AURORA_DATA from giving a node the wrong identity
 *
 * The `aurora` command reads the variable too, so a shell may export it for another node. */
#include "node/daemon/config/data_choice.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/daemon/config/sources.h"

bool data_choice_is_in_use(const char *directory)
{
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return false;
    bool has_owner = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    close(fd);
    return has_owner;
}

static bool has_identity(const char *directory)
{
    char path[CONFIG_PATH_MAX_BYTES + sizeof "/identity"];

    (void)snprintf(path, sizeof path, "%s/identity", directory);
    return access(path, F_OK) == 0;
}

static bool is_from_variable(const struct node_config *config)
{
    return strcmp(sources_setting(config, "data")->source, "AURORA_DATA") == 0;
}

static bool is_same_directory(const char *one, const char *other)
{
    struct stat first, second;

    return strcmp(one, other) == 0 ||
           (stat(one, &first) == 0 && stat(other, &second) == 0 && first.st_dev == second.st_dev &&
            first.st_ino == second.st_ino);
}

bool data_choice_check(const struct node_config *config, char error[ERROR_MAX_BYTES])
{
    if (!is_from_variable(config) || config->data_in_file[0] == '\0' ||
        is_same_directory(config->data, config->data_in_file))
        return true;
    (void)snprintf(error, ERROR_MAX_BYTES,
                   "AURORA_DATA is %.150s, but the configuration file sets data to %.150s; pass "
                   "--data with the directory that has this node's identity, or remove one setting",
                   config->data[0] != '\0' ? config->data : "none", config->data_in_file);
    return false;
}

void data_choice_log(const struct node_config *config)
{
    const char *source = sources_setting(config, "data")->source;
    bool is_doubtful = is_from_variable(config) && has_identity(config->data);

    log_say(LOG_LEVEL_INFO, "data.directory",
            is_doubtful
                ? "the node continues with the identity and data in AURORA_DATA; if you "
                  "meant to start a separate node, stop it, and use --data DIR or --data none"
                : "the node keeps its identity and data in this directory",
            log_text("path", config->data), log_text("source", source));
}
