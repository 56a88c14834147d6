// SPDX-License-Identifier: Apache-2.0
/* trust.c - verifies a node on this machine before anything is sent to it */
#include "tools/client/trust.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/client/control.h"
#include "tools/client/listener.h"
#include "tools/client/local.h"
#include "tools/client/memory.h"

#define ADDRESS_SIZE (INET6_ADDRSTRLEN + sizeof "[]:65535")

struct trusted {
    struct trusted *next;
    char *address;
    char *folder; /* the node's data directory, or NULL if it is unknown */
    bool has_user;
    uid_t user;
};
static struct trusted *all;
static char fault[160];

static struct trusted *trusted_find(const char *address)
{
    struct trusted *node = all;
    while (node != NULL && strcmp(node->address, address) != 0)
        node = node->next;
    return node;
}

static struct trusted *trusted_get(const char *address)
{
    struct trusted *node = trusted_find(address);
    if (node != NULL)
        return node;
    node = memory_own(calloc(1, sizeof *node));
    node->address = memory_own(strdup(address));
    node->next = all;
    return all = node;
}

void trust_expect(const char *address, const char *folder)
{
    struct trusted *node = trusted_get(address);
    struct stat about;
    if (stat(folder, &about) == 0) {
        node->has_user = true;
        node->user = about.st_uid;
    }
    if (!local_listens_at(folder, address))
        return; /* keeps the directory of a node that has just stopped, to guard its port */
    free(node->folder);
    node->folder = memory_own(strdup(folder));
}

/* `is_connected`: somebody has accepted our connection, so that a port without an owner is one
 * that was given up a moment ago, or that a firewall rule forwards to a container. */
static bool user_is_trusted(struct trusted *node, const char *ip, unsigned port, bool is_connected)
{
    uid_t user;
    if (!listener_user(ip, port, &user))
        return !is_connected || !node->has_user || node->folder != NULL ||
               access("/proc/net/tcp", R_OK) != 0;
    if (!node->has_user)
        node->user = user;
    node->has_user = true;
    if (user == node->user || user == 0 || user == geteuid())
        return true;
    snprintf(fault, sizeof fault,
             "the port belongs to user %u, but the node runs as user %u; nothing was sent",
             (unsigned)user, (unsigned)node->user);
    return false;
}

/* Expects the same user at all addresses with this port. Otherwise another user could listen at
 * [::1], and so become the "localhost" of a node at 127.0.0.1. */
static void user_inherit(struct trusted *node)
{
    for (const struct trusted *other = all; other != NULL && !node->has_user; other = other->next) {
        if (strcmp(strrchr(other->address, ':'), strrchr(node->address, ':')) != 0)
            continue;
        node->has_user = other->has_user;
        node->user = other->user;
    }
}

static bool is_trusted(const char *ip, unsigned port, bool is_connected)
{
    char address[ADDRESS_SIZE];
    snprintf(address, sizeof address, strchr(ip, ':') != NULL ? "[%s]:%u" : "%s:%u", ip, port);
    fault[0] = '\0';
    if (trusted_find(address) == NULL && !listener_is_loopback(ip))
        return true;
    struct trusted *node = trusted_get(address);
    if (node->folder != NULL &&
        (!local_listens_at(node->folder, address) || control_is_abandoned(node->folder))) {
        snprintf(fault, sizeof fault, "the node in %s, which uses this address, is not running",
                 node->folder);
        return false;
    }
    user_inherit(node);
    return user_is_trusted(node, ip, port, is_connected);
}

/* Checks before connecting, so that callers see an ordinary connection error and fail over. */
static curl_socket_t on_open(void *context, curlsocktype purpose, struct curl_sockaddr *to)
{
    char ip[NI_MAXHOST], port[NI_MAXSERV];
    (void)context;
    (void)purpose;
    if (to->family != AF_UNIX &&
        getnameinfo(&to->addr, to->addrlen, ip, sizeof ip, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) == 0 &&
        !is_trusted(ip, (unsigned)strtoul(port, NULL, 10), false))
        return CURL_SOCKET_BAD;
    return socket(to->family, to->socktype, to->protocol);
}

/* Checks again once connected, because the port may have changed hands since on_open. */
static int on_connected(void *context, char *ip, char *own_ip, int port, int own_port)
{
    (void)context;
    (void)own_ip;
    (void)own_port;
    return is_trusted(ip, (unsigned)port, true) ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

void trust_guard(CURL *curl)
{
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, on_open);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_connected);
}

const char *trust_fault(void)
{
    return fault[0] != '\0' ? fault : NULL;
}
