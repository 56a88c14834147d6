// SPDX-License-Identifier: Apache-2.0
/* service.c - configures the node that the Debian packages run as a service */
#include "tools/setup/service.h"

#include <errno.h>
#include <netdb.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/client/output.h"

#define HTTP_MAX 16 /* most `http` addresses per node: HTTP_LISTENERS_MAX in node/http/limits.h */

/* Returns which of the options in `names` this configuration line sets, or NULL. */
static const char *name_among(const char *line, const char *const *names)
{
    const char *name = line + strspn(line, " \t");
    size_t len = strcspn(name, " \t=");
    for (; *names != NULL; names++)
        if (len == strlen(*names) && strncmp(name, *names, len) == 0)
            return *names;
    return NULL;
}

const char *service_sets(const char *const *names)
{
    char line[1024];
    const char *found = NULL;
    FILE *file = fopen(SERVICE_CONFIG, "re");
    while (file != NULL && found == NULL && fgets(line, sizeof line, file) != NULL)
        found = name_among(line, names);
    if (file != NULL)
        fclose(file);
    return found;
}

bool service_lacks(const char *const *names)
{
    if (access(SERVICE_FOLDER, W_OK) != 0) {
        output_say(SERVICE_FOLDER
                   ": %s; the service of the packages needs sudo, and --data names a "
                   "node of your own",
                   strerror(errno));
        return false;
    }
    const char *found = service_sets(names);
    if (found != NULL)
        output_say(SERVICE_CONFIG " has `%s` already, and stays as it is", found);
    return found == NULL;
}

/* Appends to the file instead of replacing it, to keep the owner and mode that let the service read
 * it. */
bool service_add(const char *settings)
{
    FILE *file = fopen(SERVICE_CONFIG, "ae");
    /* Start with a newline, in case the file does not end with one. Sync the file: the settings may
     * come from an invitation, which cannot be used again if they are lost. */
    bool is_written = file != NULL && fprintf(file, "\n%s", settings) >= 0 && fflush(file) == 0 &&
                      fsync(fileno(file)) == 0;
    if (file != NULL)
        is_written = fclose(file) == 0 && is_written;
    return is_written;
}

/* Returns true if the address belongs to this machine. */
static bool is_own_address(const char *address)
{
    const struct addrinfo wish = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *found;
    if (getaddrinfo(address, NULL, &wish, &found) != 0)
        return false;
    int fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_own = fd >= 0 && bind(fd, found->ai_addr, found->ai_addrlen) == 0;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(found);
    return is_own;
}

/* Returns how many addresses for HTTP the configuration has. */
static size_t http_count(void)
{
    static const char *const http[] = {"http", NULL};
    char line[1024];
    size_t count = 0;
    FILE *file = fopen(SERVICE_CONFIG, "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL)
        count += name_among(line, http) != NULL;
    if (file != NULL)
        fclose(file);
    return count;
}

bool service_open(const char *address, const char *closed)
{
    char host[80], bind[sizeof host + 8] = "", lines[256];
    bool needs_bind = strcmp(closed, "bind") == 0;
    if (!is_own_address(address)) {
        output_say("--bind: \"%s\" is not valid; expected an IP address of this machine, without a "
                   "port",
                   address);
        return false;
    }
    /* Add a `bind` only if the user has set neither option, since it could contradict them. An
     * extra `http` address is always safe, so for that, check the empty list `set + 2`. */
    static const char *const set[] = {"bind", "http", NULL};
    if (!service_lacks(needs_bind ? set : set + 2))
        return false;
    size_t count = http_count();
    if (count >= HTTP_MAX) {
        output_say(SERVICE_CONFIG " has %d addresses for `http`: remove old ones", HTTP_MAX);
        return false;
    }
    snprintf(host, sizeof host, strchr(address, ':') != NULL ? "[%s]" : "%s", address);
    if (needs_bind)
        snprintf(bind, sizeof bind, "bind = %s\n", host);
    bool has_access = service_sets((const char *const[]){"access", NULL}) != NULL;
    /* Also listen at the loopback address, so that a laptop's own programs reach the node in every
     * network. */
    const char *own = count == 0 ? "http = 127.0.0.1\n" : "";
    snprintf(lines, sizeof lines, "# written by `aurora invite`\n%s%shttp = %s\n%s", bind, own,
             host, has_access ? "" : "access = write\n");
    if (service_add(lines))
        return service_restart();
    output_say(SERVICE_CONFIG ": %s", strerror(errno));
    return false;
}

bool service_restart(void)
{
    char program[] = "systemctl", verb[] = "restart", unit[] = "aurora";
    char *words[] = {program, verb, unit, NULL};
    pid_t child;
    int status = -1;
    if (access("/run/systemd/system", F_OK) != 0) { /* the same check as sd_booted(3) */
        output_say("systemd does not run here: restart the node yourself");
        return false;
    }
    if (posix_spawnp(&child, program, NULL, NULL, words, environ) != 0 ||
        waitpid(child, &status, 0) != child || status != 0) {
        output_say("the service does not start; `journalctl -u aurora` says why");
        return false;
    }
    return true;
}
