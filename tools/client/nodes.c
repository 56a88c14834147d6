// SPDX-License-Identifier: Apache-2.0
/* nodes.c - selects the nodes that commands connect to */
#include "tools/client/nodes.h"

#include <arpa/inet.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/client/control.h"
#include "tools/client/local.h"
#include "tools/client/memory.h"
#include "tools/client/output.h"
#include "tools/client/trust.h"

#define DEFAULT_HOST    "127.0.0.1"
#define DEFAULT_PORT    ":4780"
#define DEFAULT_ADDRESS DEFAULT_HOST DEFAULT_PORT
#define GOSSIP_PORT     ":4747"

/* The URLs of hosts that the user gave without a port. */
static char *portless[NODES_MAX];
static size_t portless_count;

static void add_one(struct nodes *nodes, const char *text, size_t len)
{
    bool has_scheme = memmem(text, len, "://", 3) != NULL;
    while (len > 0 && text[len - 1] == '/')
        len--;
    if (len == 0 || nodes->count == NODES_MAX)
        return;
    char *url = memory_format("%s%.*s", has_scheme ? "" : "http://", (int)len, text);
    nodes->urls[nodes->count++] = url;
}

/* Returns true if `host`, the rest of a URL after its scheme, has a port before any path. */
static bool has_port(const char *host)
{
    for (size_t i = strcspn(host, "/"); i > 0 && strchr("]@", host[i - 1]) == NULL; i--)
        if (host[i - 1] == ':')
            return true;
    return false;
}

/* Completes a port without a host, or a host without a port. Text with a scheme or a path is a URL,
 * which usually leads to a reverse proxy, so it keeps the scheme's default port. */
static void add_typed(struct nodes *nodes, const char *text, size_t len)
{
    struct in6_addr ip;
    while (len > 0 && text[len - 1] == '/')
        len--;
    auto_free char *typed = memory_own(strndup(text, len)), *whole = NULL;
    const char *digits = typed + (typed[0] == ':');
    bool is_port = digits[0] != '\0' && digits[strspn(digits, "0123456789")] == '\0';
    if (is_port)
        whole = memory_format(DEFAULT_HOST ":%s", digits);
    else if (inet_pton(AF_INET6, typed, &ip) == 1)
        whole = memory_format("[%s]" DEFAULT_PORT, typed);
    else if (len > 0 && strchr(typed, '/') == NULL && !has_port(typed))
        whole = memory_format("%s" DEFAULT_PORT, typed);
    if (whole != NULL && !is_port && portless_count < NODES_MAX)
        portless[portless_count++] = memory_format("http://%s", whole);
    add_one(nodes, whole != NULL ? whole : typed, whole != NULL ? strlen(whole) : len);
}

static void add_each(struct nodes *nodes, const char *text,
                     void (*add)(struct nodes *, const char *, size_t))
{
    nodes->last = nodes->count < NODES_MAX ? nodes->count : 0;
    for (;;) {
        text += strspn(text, ", ");
        if (*text == '\0')
            return;
        size_t len = strcspn(text, ", ");
        add(nodes, text, len);
        text += len;
    }
}

void nodes_add(struct nodes *nodes, const char *text)
{
    add_each(nodes, text, add_one);
}

void nodes_add_typed(struct nodes *nodes, const char *text)
{
    add_each(nodes, text, add_typed);
}

bool nodes_port_was_added(const char *url)
{
    for (size_t i = 0; i < portless_count; i++)
        if (strcmp(portless[i], url) == 0)
            return true;
    return false;
}

static bool find_one(struct nodes *nodes, const char *folder)
{
    const char *url = local_find(folder);
    if (url == NULL)
        return false;
    add_one(nodes, url, strlen(url));
    local_follow(url, folder);
    return true;
}

bool nodes_find(struct nodes *nodes, const char *folder)
{
    char pattern[PATH_MAX];
    glob_t found;
    size_t before = nodes->count;
    if (find_one(nodes, folder))
        return true;
    int why = errno, len = snprintf(pattern, sizeof pattern, "%s/*/ports.json", folder);
    if (len > 0 && (size_t)len < sizeof pattern && glob(pattern, 0, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++) {
            *strrchr(found.gl_pathv[i], '/') = '\0';
            (void)find_one(nodes, found.gl_pathv[i]);
        }
        globfree(&found);
    }
    errno = why;
    return nodes->count > before;
}

/* Finds the nodes started by tools/demo.sh, which creates a link named "demo" next to the
 * programs. */
static bool find_demo(struct nodes *nodes)
{
    char path[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", path, sizeof path - sizeof "demo");
    if (len <= 0)
        return false;
    path[len] = '\0';
    char *name = strrchr(path, '/') + 1;
    memcpy(name, "demo", sizeof "demo");
    return nodes_find(nodes, path);
}

static bool is_named(const struct nodes *nodes, const char *folder)
{
    bool is_so = false;
    if (local_find(folder) != NULL)
        for (size_t i = 0; i < nodes->count; i++)
            is_so = is_so || local_is(nodes->urls[i]);
    return is_so;
}

/* Returns the data directory of the service, or else of the node that `aurora accept` has set up
 * for this user, or NULL. */
static const char *installed_folder(void)
{
    if (access(SERVICE_DATA, F_OK) == 0)
        return SERVICE_DATA;
    const char *own = local_own_folder();
    auto_free char *config = own != NULL ? memory_format("%s/node.conf", own) : NULL;
    return config != NULL && access(config, F_OK) == 0 ? own : NULL;
}

void nodes_choose(struct nodes *nodes, const char **data)
{
    const char *given = getenv("AURORA_NODE");
    bool is_meant = *data != NULL;
    const char *folder = is_meant ? *data : installed_folder();
    if (nodes->count == 0 && given != NULL)
        nodes_add_typed(nodes, given);
    if (nodes->count > 0) {
        /* The files of the user's crashed node must not block another node at its address. */
        if (!is_meant && folder == local_own_folder() && folder != NULL &&
            control_is_abandoned(folder))
            return;
        /* Always call is_named(), which also loads the certificate of the local node. If the user
         * selected the packaged node by its URL, use its data directory, unless --data is given. */
        if (folder != NULL && is_named(nodes, folder))
            *data = folder;
        return;
    }
    if (!is_meant && find_demo(nodes))
        return;
    *data = folder;
    if (*data != NULL && nodes_find(nodes, *data))
        return;
    nodes->is_locked = *data != NULL && errno == EACCES;
    nodes->missed = is_meant && !nodes->is_locked ? NULL : *data;
    if (is_meant && !nodes->is_locked) {
        nodes->urls[nodes->count++] = memory_own(strdup(*data));
        return;
    }
    nodes_add(nodes, DEFAULT_ADDRESS);
    if (*data == NULL)
        return;
    trust_expect(DEFAULT_ADDRESS, *data);
    local_follow(nodes->urls[0], *data);
}

/* Points out a port that is probably not the node's HTTP port. */
static void advise_on_port(const char *url)
{
    const char *host = strncmp(url, "http://", 7) == 0 ? url + 7 : NULL;
    if (host != NULL && !has_port(host))
        output_say("a URL without a port uses port 80, but a node's default HTTP port is 4780");
    else if (host != NULL && strcmp(strrchr(host, ':'), GOSSIP_PORT) == 0)
        output_say("4747 is the default gossip port; a node's default HTTP port is 4780");
}

void nodes_advise(const struct nodes *nodes)
{
    if (nodes->last < nodes->count)
        advise_on_port(nodes->urls[nodes->last]);
    bool is_service = nodes->missed != NULL && strcmp(nodes->missed, SERVICE_DATA) == 0;
    if (nodes->is_locked)
        output_say("%s, or you do not have permission to read its address in %s: try sudo",
                   is_service ? "the service is stopped (see `systemctl status aurora`)"
                              : "the node is stopped",
                   nodes->missed);
    else if (is_service)
        output_say("the node on this machine is not running; see `systemctl status aurora`");
    else if (nodes->missed != NULL) {
        auto_free char *quoted = memory_shell_word(nodes->missed);
        output_say("your node is not running; start it with: aurora-node --config %s/node.conf",
                   quoted);
    }
    output_say("to use a different node, pass its HTTP address with --node URL or set AURORA_NODE");
}

void nodes_free(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        free(nodes->urls[i]);
    nodes->count = 0;
}
