// SPDX-License-Identifier: Apache-2.0
/* run_peer.c - keeps the peer of `aurora run` registered, and removes it at the end */
#include "tools/commands/run_peer.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "tools/client/json_text.h"
#include "tools/client/listener.h"
#include "tools/client/port_probe.h"
#include "tools/client/secrets.h"
#include "tools/client/stop.h"
#include "tools/client/websocket.h"
#include "tools/client/write.h"
#include "tools/commands/run_ticket.h"

#define CHECK_EVERY_MS   100
#define CHECK_AGAIN_S    1 /* between the passes that --check-successes requires */
#define CHECK_WARN_MS    10000
#define REMOVAL_MS       3000 /* per node, so that a frozen one leaves time for the others */
#define REMOVAL_RETRY_MS 200
#define REMOVAL_AGAIN_MS 1000 /* between rounds over all nodes */
/* After a crash, how long a silent node may delay the removal through the next one. */
#define CRASH_GOODBYE_MS 300
/* With this prefix and the random digits, an ID still fits into one DNS label. */
#define PREFIX_MAX_BYTES 50
#define ID_RANDOM_BYTES  6
#define TOKEN_BYTES      16

static char *id_generate(const struct request *request)
{
    auto_free char *digits = secret_random(ID_RANDOM_BYTES);

    for (size_t i = 0; i < request->option_count; i++)
        if (strcmp(request->options[i].name, "archetype") == 0 &&
            strlen(request->options[i].value) <= PREFIX_MAX_BYTES)
            return memory_format("%s-%s", request->options[i].value, digits);
    return memory_format("run-%s", digits);
}

/* --- Waiting for the server ---
 *
 * The node runs the check too, but a registered peer that fails it still appears in unfiltered
 * lists, and in DNS while it is the only one. It would also stay unhealthy for a whole interval. */

static size_t body_discard(char *bytes, size_t size, size_t count, void *context)
{
    (void)bytes;
    (void)context;
    return size * count;
}

static char *endpoint_format(const char *host, long port)
{
    bool needs_brackets = strchr(host, ':') != NULL && host[0] != '[';

    return memory_format(needs_brackets ? "[%s]:%ld" : "%s:%ld", host, port);
}

/* Returns the Host header that the node will send. By default, that names the IP address from which
 * the peer has registered, which is --address only behind a NAT. */
static char *check_host_header(const char *name, const char *address, const char *host, long port)
{
    bool is_ip = address != NULL && (strchr(address, ':') != NULL ||
                                     inet_pton(AF_INET, address, &(struct in_addr){0}) == 1);
    auto_free char *source =
        endpoint_format(is_ip && !listener_is_loopback(host) ? address : host, port);

    return memory_format("Host: %s", name != NULL ? name : source);
}

static bool check_passes_at(const struct run_peer *peer, const json_t *registration,
                            const char *host, CURLcode *code)
{
    const json_t *check = json_object_get(registration, "check");
    const char *path = json_text_of(check, "path"), *name = json_text_of(check, "host");
    const char *address = json_text_of(registration, "address");
    /* The URL sets only the TLS server name, which a server may insist on. */
    auto_free char *listed = endpoint_format(address != NULL ? address : host, peer->port);
    auto_free char *url =
        memory_format("http%s://%s%s", json_is_true(json_object_get(check, "https")) ? "s" : "",
                      name != NULL ? name : listed, path != NULL ? path : "");
    auto_free char *target = endpoint_format(host, peer->port);
    auto_free char *route = memory_format("::%s", target);
    struct curl_slist *routes = memory_own(curl_slist_append(NULL, route));
    auto_free char *header = check_host_header(name, address, host, peer->port);
    struct curl_slist *headers = memory_own(curl_slist_append(NULL, header));
    CURL *curl = memory_own(curl_easy_init());
    long status = 0;

    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_CONNECT_TO, routes);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, (long)(path == NULL));
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, peer->check.timeout_s);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, body_discard);
    if (json_is_false(json_object_get(check, "verify"))) {
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    } else if (getenv("SSL_CERT_FILE") != NULL) { /* as in the node; libcurl ignores it */
        curl_easy_setopt(curl, CURLOPT_CAINFO, getenv("SSL_CERT_FILE"));
    }
    *code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(curl);
    curl_slist_free_all(routes);
    curl_slist_free_all(headers);
    return path == NULL ? *code == CURLE_OK : status / 100 == 2;
}

/* Returns false for loopback, and for a router's address. */
static bool is_own_address(const char *ip)
{
    struct addrinfo *found;

    if (listener_is_loopback(ip) ||
        getaddrinfo(ip, NULL, &(struct addrinfo){.ai_flags = AI_NUMERICHOST}, &found) != 0)
        return false;
    int fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_own = fd >= 0 && bind(fd, found->ai_addr, found->ai_addrlen) == 0;
    if (fd >= 0)
        close(fd);
    freeaddrinfo(found);
    return is_own;
}

/* Adds `ip` to the registration if the check passes there, but not at `host`. */
static bool check_passes_instead(struct run_peer *peer, const json_t *registration,
                                 const char *host, const char *ip)
{
    CURLcode code;

    if (!check_passes_at(peer, registration, ip, &code))
        return false;
    if (check_passes_at(peer, registration, host, &code)) /* the server has only just started */
        return true;
    auto_free char *old = peer->registration;
    peer->registration = memory_format("{\"address\":\"%s\",%s", ip, old + 1);
    return true;
}

/* A server may listen at only one address of its machine. Tries those that the node advertises, and
 * then the one at which the port has been opened. */
static bool check_passes_elsewhere(struct run_peer *peer, const json_t *registration,
                                   const char *host)
{
    char opened[INET6_ADDRSTRLEN];

    if (peer->advertised == NULL) {
        struct client_said said = {0};

        client_ask(&peer->request.client, peer->session.url, "GET", "/v1/status", NULL, &said);
        json_auto_t *status = json_text_read(said.text, 0);
        peer->advertised = json_incref(json_object_get(status, "gossip"));
        free(said.text);
        if (peer->advertised == NULL)
            peer->advertised = json_array();
    }
    for (size_t i = 0; i < json_array_size(peer->advertised); i++) {
        const char *text = json_string_value(json_array_get(peer->advertised, i));
        const char *colon = text != NULL ? strrchr(text, ':') : NULL;

        if (colon == NULL)
            continue;
        size_t bracket = text[0] == '[';
        auto_free char *ip =
            memory_own(strndup(text + bracket, (size_t)(colon - text) - 2 * bracket));
        if (is_own_address(ip) && check_passes_instead(peer, registration, host, ip))
            return true;
    }
    return !peer->was_port_open && listener_find((unsigned)peer->port, opened) &&
           strcmp(opened, "0.0.0.0") != 0 && strcmp(opened, "::") != 0 &&
           strcmp(opened, host) != 0 && check_passes_instead(peer, registration, host, opened);
}

/* Checks the address from which we connect to the node, as the node will. Behind a port mapping,
 * the server's port is open only at --address. */
static bool check_passes(struct run_peer *peer, const json_t *registration)
{
    CURLcode code;
    const char *address = json_text_of(registration, "address");
    struct sockaddr_storage own;
    socklen_t own_len = sizeof own;
    char host[NI_MAXHOST] = "localhost";

    if (json_object_get(registration, "check") == NULL)
        return true;
    if (getsockname(websocket_fd(peer->session.websocket), (struct sockaddr *)&own, &own_len) == 0)
        getnameinfo((struct sockaddr *)&own, own_len, host, sizeof host, NULL, 0, NI_NUMERICHOST);
    if (check_passes_at(peer, registration, host, &code) ||
        (address != NULL
             ? check_passes_at(peer, registration, address, &code)
             : listener_is_loopback(host) && check_passes_elsewhere(peer, registration, host)))
        return true;
    if (peer->warn_ms != 0 && client_now_ms() >= peer->warn_ms) {
        output_say("%s is not registered yet, because --check %s fails at %s, port %ld: %s",
                   peer->id, request_option(&peer->request, "check"), host, peer->port,
                   code != CURLE_OK ? curl_easy_strerror(code) : "the status is not 2xx");
        peer->warn_ms = 0;
    }
    return false;
}

/* Registers the peer, or updates its record. A command's result is part of the registration, so
 * that the peer is never listed without it, not even after it has moved to another node. */
static void registration_send(struct run_peer *peer)
{
    const struct run_check *check = &peer->check;
    struct session *session = &peer->session;

    /* Set before looking for a stop, so that either thread notices what the other has done. */
    peer->was_registered = true;
    if (stop_wait(0))
        return;
    peer->warn_ms = 0;
    json_auto_t *report =
        json_pack("{s:s, s:s*}", "health", check->is_healthy ? "healthy" : "unhealthy", "reason",
                  check->is_healthy ? NULL : check->reason);
    auto_free char *text = memory_own(json_dumps(report, JSON_COMPACT));
    char *registration = check->command != NULL ? memory_format("{\"health_report\":%s,%s", text,
                                                                peer->registration + 1)
                                                : memory_own(strdup(peer->registration));
    session_register(session, registration);
}

static void register_if_ready(struct session *session)
{
    struct run_peer *peer = (struct run_peer *)session;
    json_auto_t *registration = json_text_read(peer->registration, 0);
    struct itimerspec next = {.it_value.tv_nsec = CHECK_EVERY_MS * 1000000L};

    peer->passes = check_passes(peer, registration) ? peer->passes + 1 : 0;
    if (peer->passes >= peer->check.success_threshold) {
        registration_send(peer);
        return;
    }
    if (peer->passes > 0)
        next.it_value = (struct timespec){.tv_sec = CHECK_AGAIN_S};
    timerfd_settime(peer->timer, 0, &next, NULL);
}

/* The thread that responds to the node's pings also runs --check-command. So if the results stop,
 * the heartbeats stop too, and the peer expires. */
static void check_command_poll(struct session *session)
{
    struct run_peer *peer = (struct run_peer *)session;
    const struct run_check *check = &peer->check;

    if (run_check_poll(&peer->check, peer->warn_ms != 0)) {
        if (!check->is_healthy)
            output_say("%s is unhealthy: %s", peer->id, check->reason);
        else if (peer->was_registered)
            output_say("%s is healthy again", peer->id);
        registration_send(peer);
    } else if (peer->warn_ms != 0 && client_now_ms() >= peer->warn_ms && check->reason[0] != '\0') {
        output_say("%s is not registered yet, because --check-command fails: %s", peer->id,
                   check->reason);
        peer->warn_ms = 0;
    }
    if (check->wants_removal && !check->is_healthy && session->registration != NULL &&
        session->websocket != NULL) {
        peer->check.wants_removal = false;
        session_send(session, "{\"type\":\"goodbye\",\"exit\":\"stopped\"}");
    }
}

/* A session disconnects after a goodbye. If the check has caused that, starts over without a peer.
 */
static void check_command_on_disconnect(struct session *session)
{
    const struct run_peer *peer = (struct run_peer *)session;

    if (session->ended == NULL || session->is_ending)
        return;
    json_decref(session->ended);
    session->ended = NULL;
    session->silence_ms = 0;
    if (peer->check.is_healthy)
        return;
    output_say("%s is deregistered until its check passes again", peer->id);
    free(session->registration);
    session->registration = NULL;
}

/* Keeps the result current without a node, so that the next one does not get an outdated one. */
static void check_command_poll_offline(struct session *session)
{
    if (session->registration != NULL)
        check_command_poll(session);
}

/* --- Session --- */

static void ticket_keep(struct run_peer *peer, const json_t *message)
{
    json_t *removal = json_object_get(message, "removal");

    if (removal == NULL)
        return;
    json_decref(peer->removal);
    peer->removal = json_incref(removal);
}

static void on_renewed(struct session *session, const char *text, const json_t *message)
{
    struct run_peer *peer = (struct run_peer *)session;

    (void)text;
    ticket_keep(peer, message);
    /* An operator's healthy report replaces ours, but must not hide a failing check. */
    if (peer->check.command != NULL && !peer->check.is_healthy &&
        json_is_false(json_object_get(message, "unhealthy")))
        registration_send(peer);
}

static void on_ready(struct session *session, const char *text, const json_t *registered)
{
    (void)text;
    ticket_keep((struct run_peer *)session, registered);
    if (registered == NULL) {
        session->functions->read(session);
        return;
    }
    if (!session->is_update)
        output_say("%s is registered at %s", ((struct run_peer *)session)->id, session->url);
    /* The node sends five pings per TTL. If its host dies, move on before the peer expires. */
    session->silence_ms = json_integer_value(json_object_get(registered, "ttl_seconds")) * 1000 / 2;
}

static int check_fd(struct session *session)
{
    const struct run_peer *peer = (struct run_peer *)session;

    if (peer->check.command != NULL)
        return peer->check.events;
    return session->registration == NULL ? peer->timer : -1;
}

static bool hurry_after_crash(struct session *session)
{
    if (((struct run_peer *)session)->has_exited && session->rounds.nodes->count > 1)
        session->silence_ms = CRASH_GOODBYE_MS;
    return true;
}

/* Waits until a node is ready, without printing an error for every attempt. Returns false if the
 * ticket has removed the peer meanwhile. */
static bool node_await(const struct run_peer *peer, const struct client *client)
{
    struct client_said said = {0};

    for (size_t i = 0; said.http != 200; i = i + 1 < client->nodes.count ? i + 1 : 0) {
        if (run_ticket_send(peer->removal, peer->session.exit))
            return false;
        poll(NULL, 0, REMOVAL_RETRY_MS);
        client_ask(client, client->nodes.urls[i], "GET", "/ready?once", NULL, &said);
        free(said.text);
    }
    return true;
}

/* Returns true if the node that sent `report` has every change that `status` counts. */
static bool has_caught_up(const json_t *report, const json_t *status)
{
    const json_t *theirs = json_object_get(json_object_get(report, "responses"), "status");
    const json_t *home, *copy;
    size_t i, j;

    json_array_foreach(json_object_get(status, "homes"), i, home) {
        json_array_foreach(json_object_get(theirs, "homes"), j, copy) {
            if (json_equal(json_object_get(home, "id"), json_object_get(copy, "id")) &&
                json_equal(json_object_get(home, "epoch"), json_object_get(copy, "epoch")) &&
                json_integer_value(json_object_get(copy, "version")) <
                    json_integer_value(json_object_get(home, "version")))
                return false;
        }
    }
    return json_is_true(json_object_get(theirs, "synced"));
}

/* Waits until the nodes that did not confirm the removal have caught up with the one at `url`, or
 * are declared dead. A removal cannot be repeated to ask them again, so this reads their status
 * through the cluster. Returns false if the node at `url` is in no position to find that out. */
static bool confirmation_await(const struct run_peer *peer, const struct client *client,
                               const char *url, const json_t *names)
{
    if (json_array_size(names) == 0 || strcmp(peer->session.wait, "all") != 0 || peer->has_exited)
        return true;
    json_auto_t *status = client_look(client, url, "/v1/status");
    if (status == NULL)
        return !write_is_stranded(client, url);
    for (size_t i = 0; i < json_array_size(names) && !peer->has_exited;) {
        const json_t *name = json_array_get(names, i);
        json_auto_t *members = client_look(client, url, "/v1/members");
        if (!json_is_string(name) || !write_may_confirm(members, name)) {
            i++;
            continue;
        }
        if (write_is_stranded(client, url))
            return false;
        auto_free char *escaped = client_escape(json_string_value(name));
        auto_free char *path = memory_format("/v1/members/%s/report", escaped);
        json_auto_t *report = client_look(client, url, path);
        if (has_caught_up(report, status)) {
            output_say("%s has now confirmed the removal", json_string_value(name));
            i++;
        } else {
            poll(NULL, 0, REMOVAL_RETRY_MS);
        }
    }
    return true;
}

/* Removes the peer over HTTP if the session could not, and keeps trying until the program exits,
 * because a restarting node restores it. Unless all nodes confirm the removal, it goes to each one
 * before any waiting: an isolated node neither passes it on nor declares the others dead. */
static void remove_if_listed(struct session *session)
{
    const struct run_peer *peer = (struct run_peer *)session;
    const struct nodes *nodes = &peer->request.client.nodes;
    struct request removal = {
        .client = {.nodes.count = nodes->count, .token = session->token, .timeout_ms = REMOVAL_MS},
        .command = peer->request.command,
        .options = {{"wait", session->wait}},
        .option_count = 1,
    };
    struct client *client = &removal.client;
    json_auto_t *response = json_incref(session->ended);
    enum exit_status status;

    if (session->registration == NULL)
        return;
    if (response == NULL && nodes->count == 1 && run_ticket_send(peer->removal, session->exit))
        return;
    for (size_t i = 0; i < nodes->count; i++) /* the session's node comes last */
        client->nodes.urls[i] = nodes->urls[(session->rounds.node + 1 + i) % nodes->count];
    auto_free char *escaped = client_escape(peer->id);
    auto_free char *path = memory_format("/v1/peers/%s", escaped);
    auto_free char *body = memory_format("{\"exit\":\"%s\"}", session->exit);
    while (response == NULL &&
           ((status = write_send(&removal, "DELETE", path, body, &response)) == EXIT_NO_NODE ||
            status == EXIT_NOT_READY))
        if (!node_await(peer, client))
            return;
    while (!write_is_everywhere(client, response)) {
        const char *url = nodes->count > 1 ? write_repeat(client, 0, "DELETE", path, body) : NULL;

        if (url == NULL) /* the node that has made the removal */
            url = session->ended != NULL ? session->url : client->nodes.urls[0];
        if (confirmation_await(peer, client, url, json_object_get(response, "unconfirmed")))
            return;
        poll(NULL, 0, REMOVAL_AGAIN_MS);
    }
}

void run_peer_abandon(const struct run_peer *peer)
{
    struct client client = peer->request.client;

    /* An ID from --id may already belong to the next run, which has the same lease token. */
    if (request_option(&peer->request, "id") != NULL || client.nodes.count < 2)
        return;
    if (client.token == NULL)
        client.token = peer->random_token;
    auto_free char *escaped = client_escape(peer->id);
    auto_free char *path = memory_format("/v1/peers/%s", escaped);
    /* Start at the end, because the peer's own node is usually the first. */
    for (size_t i = 0; i < client.nodes.count; i++)
        client.nodes.urls[i] = peer->request.client.nodes.urls[client.nodes.count - 1 - i];
    (void)write_repeat(&client, 0, "DELETE", path, "{\"exit\":\"lost its supervisor\"}");
}

/* The node checks this too, but only after the command has started. */
static bool metadata_fits(const struct run_peer *peer)
{
    static const char key[] = ",\"metadata\":";
    const char *last = strstr(peer->registration, key);

    if (last == NULL || strlen(last) - strlen(key) - strlen("}") <= PEER_METADATA_MAX_BYTES)
        return true;
    request_refuse(&peer->request,
                   "--metadata: must be at most %d bytes of JSON, including --about",
                   PEER_METADATA_MAX_BYTES);
    return false;
}

bool run_peer_init(struct run_peer *peer, const struct request *request)
{
    static struct session_functions functions = {.ready = on_ready,
                                                 .hear = on_renewed,
                                                 .input = check_fd,
                                                 .read = register_if_ready,
                                                 .stop = hurry_after_crash,
                                                 .over = remove_if_listed};
    const char *id = request_option(request, "id"), *wait = request_option(request, "wait");

    peer->request = *request;
    peer->random_token = secret_random(TOKEN_BYTES);
    peer->id = id != NULL ? memory_own(strdup(id)) : id_generate(request);
    if (!request_is_text(request, id != NULL ? "--id" : "--archetype", peer->id))
        return false;
    peer->registration = request_registration(request, peer->id, SESSION_TTL_S, 0);
    if (peer->registration == NULL || !metadata_fits(peer) ||
        !run_check_init(&peer->check, request))
        return false;
    json_auto_t *registration = json_text_read(peer->registration, 0);
    peer->port = (long)json_integer_value(json_object_get(registration, "port"));
    if (!request_number(request, "check-port", 1, 65535, &peer->port) ||
        !request_number(request, "local-port", 1, 65535, &peer->port))
        return false;
    peer->was_port_open = request->command_line != NULL &&
                          request_option(request, "check") != NULL &&
                          listener_find((unsigned)peer->port, (char[INET6_ADDRSTRLEN]){0});
    if (peer->check.command != NULL) {
        functions.read = check_command_poll;
        functions.lost = check_command_on_disconnect;
        functions.offline = check_command_poll_offline;
    }
    peer->session = (struct session){.request = &peer->request,
                                     .functions = &functions,
                                     .wait = wait != NULL ? wait : "all",
                                     .ends_at_once = true,
                                     .rounds.is_persistent = true};
    return true;
}

void run_peer_keep(struct run_peer *peer)
{
    session_take_token(&peer->session, request_option(&peer->request, "id"));
    /* A token from the node would be lost with its response, and then block the ID. */
    if (peer->session.token == NULL)
        peer->session.token = memory_own(strdup(peer->random_token));
    peer->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    peer->warn_ms = client_now_ms() + CHECK_WARN_MS;
    port_probe_apply(&peer->request.client.nodes);
    session_run(&peer->session);
}
