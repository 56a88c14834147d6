// SPDX-License-Identifier: Apache-2.0
/* join.c - aurora join and leave: makes a node on this machine join or leave a cluster */
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#define LOOK_AGAIN_MS     50
#define GOSSIP_PORT       "4747"
#define WORDS_MAX         16
#define ADDRESSES_MAX     (WORDS_MAX * 16)
#define ADDRESS_MAX_BYTES 300

/* --- The addresses to join --- */

/* The resolved addresses to join, in the format used by GET /v1/members, such as "192.0.2.7:4747"
 * or "[::1]:4747". Host names are resolved on a separate thread, since DNS may be slow. */
static struct {
    atomic_size_t count;
    char texts[ADDRESSES_MAX][ADDRESS_MAX_BYTES];
} meant;

static void add_meant(const struct addrinfo *found)
{
    char host[ADDRESS_MAX_BYTES], port[16];
    for (; found != NULL && meant.count < ADDRESSES_MAX; found = found->ai_next) {
        bool is_v6 = found->ai_family == AF_INET6;
        if (getnameinfo(found->ai_addr, found->ai_addrlen, host, sizeof host, port, sizeof port,
                        NI_NUMERICHOST | NI_NUMERICSERV) != 0)
            continue;
        snprintf(meant.texts[meant.count], ADDRESS_MAX_BYTES, is_v6 ? "[%.*s]:%s" : "%.*s:%s", 100,
                 host, port);
        meant.count++; /* lets the main thread read the entry, so it must come last */
    }
}

/* Resolves "name", "name:port", "192.0.2.7", "[::1]:4747" or "::1". Returns false if that fails, or
 * if `flags` is AI_NUMERICHOST and the name needs DNS. */
static bool look_up(const char *word, int flags)
{
    char host[ADDRESS_MAX_BYTES], port[16] = GOSSIP_PORT;
    const struct addrinfo wish = {.ai_socktype = SOCK_DGRAM, .ai_flags = flags};
    struct addrinfo *found;
    bool has_brackets = word[0] == '[';
    size_t len = has_brackets ? strcspn(++word, "]") : strcspn(word, ":");
    const char *colon = strchr(word + len, ':');
    if (!has_brackets && colon != NULL && strchr(colon + 1, ':') != NULL) {
        len = strlen(word); /* an IPv6 address without a port */
        colon = NULL;
    }
    snprintf(host, sizeof host, "%.*s", (int)len, word);
    if (colon != NULL)
        snprintf(port, sizeof port, "%s", colon + 1);
    if (getaddrinfo(host, port, &wish, &found) != 0)
        return false;
    add_meant(found);
    freeaddrinfo(found);
    return true;
}

static void *look_up_names(void *context)
{
    const struct request *request = context;
    for (size_t i = 0; i < request->word_count; i++)
        if (!look_up(request->words[i], AI_NUMERICHOST))
            (void)look_up(request->words[i], 0);
    return NULL;
}

/* Parses IP addresses immediately, and resolves host names on a separate thread. Nothing waits for
 * that thread, so an unresponsive DNS server does not block the program. */
static void begin_look_up(const struct request *request)
{
    bool has_names = false;
    pthread_t thread;
    for (size_t i = 0; i < request->word_count; i++)
        has_names = !look_up(request->words[i], AI_NUMERICHOST) || has_names;
    if (has_names && pthread_create(&thread, NULL, look_up_names, (void *)(uintptr_t)request) == 0)
        pthread_detach(thread);
}

static bool is_meant_address(const json_t *address)
{
    for (size_t i = 0; i < meant.count; i++)
        if (json_is_string(address) && strcmp(json_string_value(address), meant.texts[i]) == 0)
            return true;
    return false;
}

/* Returns true if the member has one of the addresses that we want to join. */
static bool is_meant(const json_t *member)
{
    size_t i;
    json_t *address;
    json_array_foreach(json_object_get(member, "gossip_all"), i, address) {
        if (is_meant_address(address))
            return true;
    }
    return is_meant_address(json_object_get(member, "gossip"));
}

/* --- Waiting for the cluster --- */

/* Returns the number of live members, and sets *is_there if one of them is a node to join. */
static size_t count_alive(const struct request *request, const char *url, bool *is_there)
{
    json_t *answer = client_look(&request->client, url, "/v1/members"), *member;
    size_t count = 0, i;
    json_array_foreach(json_object_get(answer, "members"), i, member) {
        const char *state = json_text_of(member, "state");
        if (state == NULL || strcmp(state, "alive") != 0)
            continue;
        count++;
        *is_there = *is_there || is_meant(member);
    }
    json_decref(answer);
    return count;
}

/* Waits until one of the nodes to join is a member, or more members are alive than before. The node
 * itself does not report which seed answered. */
static bool wait_joined(const struct request *request, const char *url, size_t alive)
{
    long end_ms = client_now_ms() + request->client.timeout_ms;
    bool is_there = false;
    while (count_alive(request, url, &is_there) <= alive && !is_there) {
        if (client_now_ms() >= end_ms)
            return false;
        poll(NULL, 0, LOOK_AGAIN_MS);
    }
    return true;
}

static enum exit_status say_join(const struct request *request, char **said)
{
    json_t *addresses = json_array();
    for (size_t i = 0; i < request->word_count; i++)
        json_array_append_new(addresses, json_string(request->words[i]));
    json_auto_t *command = json_pack("{s:s, s:o}", "command", "join", "addresses", addresses);
    auto_free char *line = json_dumps(command, JSON_COMPACT);
    return request_tell(request, line, said);
}

static enum exit_status run_join(const struct request *request)
{
    struct nodes here = {.count = 0};
    char *said;
    bool is_there = false;
    bool can_look = request->data != NULL && nodes_find(&here, request->data);
    if (can_look)
        begin_look_up(request);
    size_t alive = can_look ? count_alive(request, here.urls[0], &is_there) : 0;
    enum exit_status status = say_join(request, &said);
    if (status == EXIT_DONE && can_look && !is_there &&
        !wait_joined(request, here.urls[0], alive)) {
        output_say("no response from those nodes; check that you specified their gossip addresses "
                   "(UDP port 4747), and that they have the same key. If they have refused "
                   "this node, `aurora status` says why");
        free(said);
        status = EXIT_NO_NODE;
    }
    nodes_free(&here);
    if (status == EXIT_DONE)
        request_conclude(request, said, "the node has joined the cluster");
    return status;
}

static enum exit_status run_leave(const struct request *request)
{
    char *said;
    enum exit_status status = request_tell(request, "{\"command\":\"leave\"}", &said);
    if (status != EXIT_DONE)
        return status;
    json_auto_t *response = json_text_read(said, 0);
    long long count = json_integer_value(json_object_get(response, "stranded_messages"));
    if (count > 0)
        output_say("%lld queued %s stranded: stored only on this node, and not delivered until it "
                   "runs again with the same data directory",
                   count, count == 1 ? "message is" : "messages are");
    request_conclude(request, said, "the node is notifying the other nodes, and will then stop");
    return status;
}

const struct command command_join = {
    .name = "join",
    .arguments = "HOST:PORT...",
    .summary = "Connect the node on this machine to other nodes",
    .help =
        "Takes the gossip addresses of up to 16 nodes (default port: 4747), and waits for one of\n"
        "them to respond. If none responds within --timeout (10 s), the exit status is 2.\n"
        "\n"
        "example: sudo aurora join 192.0.2.7:4747\n"
        "example: aurora join 192.0.2.7:4747 --data DIR     # for a node that you started",
    .options = "",
    .words_min = 1,
    .words_max = WORDS_MAX,
    .run = run_join,
};

const struct command command_leave = {
    .name = "leave",
    .arguments = "",
    .summary = "Stop the node on this machine, and notify the cluster",
    .help =
        "The other nodes learn immediately that this node has left. Sending SIGTERM has the same\n"
        "effect. The command prints how many queued messages are stored only on this node; they\n"
        "cannot be delivered until the node is running again.\n"
        "\n"
        "The node rejoins when it next starts. To leave permanently, use `aurora reset`.\n"
        "\n"
        "example: sudo aurora leave\n"
        "example: aurora leave --data DIR                   # for a node that you started",
    .options = "",
    .run = run_leave,
};
