// SPDX-License-Identifier: Apache-2.0
/* run_peer.c - keeps the peer of `aurora run` registered, and removes it at the end */
#include "tools/commands/run_peer.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>

#include "tools/client/json_text.h"
#include "tools/client/local.h"
#include "tools/client/secrets.h"
#include "tools/client/stop.h"
#include "tools/client/write.h"
#include "tools/commands/run_notify.h"
#include "tools/commands/run_ready.h"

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

/* A peer's service is its first archetype. */
static const char *service_name(const struct run_peer *peer)
{
    for (size_t i = 0; i < peer->request.option_count; i++)
        if (strcmp(peer->request.options[i].name, "archetype") == 0)
            return peer->request.options[i].value;
    return peer->id;
}

/* --- Session --- */

/* Registers the peer, or updates its record. A command's result is part of the registration, so
 * that the peer is never listed without it, not even after it has moved to another node. */
static void registration_send(struct run_peer *peer)
{
    const struct run_check *check = &peer->check;

    /* Set before looking for a stop, so that either thread notices what the other has done. */
    peer->was_registered = true;
    if (stop_wait(0))
        return;
    pthread_mutex_lock(&peer->lock);
    json_auto_t *head = json_pack("{s:b}", "uses_ticket", !peer->is_ticket_blocked);
    if (request_option(&peer->request, "no-loopback") != NULL)
        json_object_set_new(head, "no_loopback", json_true());
    if (check->command != NULL || !check->is_healthy)
        json_object_set_new(head, "health_report",
                            json_pack("{s:s, s:s*}", "health",
                                      check->is_healthy ? "healthy" : "unhealthy", "reason",
                                      check->is_healthy ? NULL : check->reason));
    peer->is_sent_healthy = check->is_healthy;
    peer->is_sent_blocked = peer->is_ticket_blocked;
    pthread_mutex_unlock(&peer->lock);
    auto_free char *text = memory_own(json_dumps(head, JSON_COMPACT | JSON_EMBED));
    session_register(&peer->session, memory_format("{%s,%s", text, peer->registration + 1));
}

/* Passes on what the heartbeat thread has found. This also runs without a node, so that the next
 * one does not get an outdated result. */
static void changes_apply(struct session *session)
{
    struct run_peer *peer = (struct run_peer *)session;

    if (eventfd_read(peer->changes, &(eventfd_t){0}) != 0)
        return;
    pthread_mutex_lock(&peer->lock);
    const struct run_check check = peer->check;
    bool is_blocked = peer->is_ticket_blocked;
    pthread_mutex_unlock(&peer->lock);
    if (check.is_healthy != peer->is_sent_healthy) {
        if (!check.is_healthy)
            output_say("%s is unhealthy: %s", peer->id, check.reason);
        else if (peer->was_registered)
            output_say("%s is healthy again", peer->id);
        registration_send(peer);
    } else if (is_blocked != peer->is_sent_blocked && session->registration != NULL) {
        if (is_blocked)
            output_say("the other nodes' gossip ports do not respond (UDP); to let %s outlast its "
                       "node, open them to this host, or list several nodes in --node",
                       peer->id);
        registration_send(peer);
    } else if (!peer->was_registered && check.reason[0] != '\0') {
        run_ready_on_failure(peer, check.reason, !check.wants_removal);
    }
    if (check.wants_removal && !peer->is_sent_healthy && session->registration != NULL &&
        session->websocket != NULL)
        session_send(session, "{\"type\":\"goodbye\",\"exit\":\"stopped\"}");
}

static void changes_apply_offline(struct session *session)
{
    if (session->registration != NULL)
        changes_apply(session);
}

static int check_fd(struct session *session)
{
    const struct run_peer *peer = (struct run_peer *)session;

    return peer->check.command == NULL && session->registration == NULL ? peer->timer
                                                                        : peer->changes;
}

static void check_fd_read(struct session *session)
{
    struct run_peer *peer = (struct run_peer *)session;

    if (check_fd(session) == peer->changes)
        changes_apply(session);
    else if (run_ready_poll(peer))
        registration_send(peer);
}

/* A session disconnects after a goodbye. If the check has caused that, starts over without a peer.
 */
static void on_disconnect(struct session *session)
{
    struct run_peer *peer = (struct run_peer *)session;

    if (session->is_ending)
        return;
    peer->ticket->is_offline = true;
    if (session->ended == NULL)
        return;
    json_decref(session->ended);
    session->ended = NULL;
    session->silence_ms = 0;
    if (peer->is_sent_healthy)
        return;
    output_say("%s is deregistered until its check passes again", peer->id);
    free(session->registration);
    session->registration = NULL;
    pthread_mutex_lock(&peer->lock);
    peer->ticket->node_count = 0;
    pthread_mutex_unlock(&peer->lock);
}

/* The heartbeat thread holds the lock while it handles --check-command. So if that hangs, the
 * responses to the node's pings stop too, and the peer expires. */
static void ticket_keep(struct run_peer *peer, const json_t *message)
{
    pthread_mutex_lock(&peer->lock);
    run_ticket_read(peer->ticket, message);
    peer->ticket->is_offline = false;
    pthread_mutex_unlock(&peer->lock);
}

/* Our own check may have passed at another address than the listed one, so the node's decides.
 * `check_passed` is absent if no node checks the peer. */
static void readiness_report(const struct run_peer *peer, const json_t *response)
{
    const char *failure = json_text_of(response, "check_failure");

    if (peer->is_sent_healthy && !json_is_false(json_object_get(response, "check_passed")))
        run_notify_ready();
    else if (failure != NULL)
        run_notify_explain(peer->id, failure);
}

static void on_renewed(struct session *session, const char *text, const json_t *message)
{
    struct run_peer *peer = (struct run_peer *)session;

    (void)text;
    ticket_keep(peer, message);
    if (session->is_ready && !session->is_ending &&
        strcmp(json_text_in(message, "type"), "renewed") == 0)
        readiness_report(peer, message);
    /* An operator's healthy report replaces ours, but must not hide a failing check. */
    if (!peer->is_sent_healthy && json_is_false(json_object_get(message, "unhealthy")))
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
    ((struct run_peer *)session)->was_accepted = true;
    if (!session->is_update)
        output_say("%s is registered at %s", ((struct run_peer *)session)->id, session->url);
    readiness_report((struct run_peer *)session, registered);
    /* The node sends five pings per TTL. If its host dies, move on before the peer expires. */
    session->silence_ms = json_integer_value(json_object_get(registered, "ttl_seconds")) * 1000 / 2;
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
        if (run_ticket_remove(peer->ticket, peer->session.exit))
            return false;
        poll(NULL, 0, REMOVAL_RETRY_MS);
        client_ask(client, local_refresh(client->nodes.urls[i]), "GET", "/ready?once", NULL, &said);
        free(said.text);
    }
    return true;
}

/* Such a node applies a removal, but responds with 503 until its disk has recovered. */
static bool node_cannot_save(const struct client *client)
{
    for (size_t i = 0; i < client->nodes.count; i++) {
        json_auto_t *status = client_look(client, client->nodes.urls[i], "/v1/status");

        if (json_is_true(json_object_get(status, "synced")) &&
            (strcmp(json_text_in(status, "storage"), "failing") == 0 ||
             json_is_true(json_object_get(status, "slow_disk"))))
            return true;
    }
    return false;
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

    if (session->registration == NULL) {
        run_ready_on_exit(peer, session->exit);
        return;
    }
    if (session->was_refused && !peer->was_accepted) /* the ID may be a predecessor's */
        return;
    bool has_no_node = response == NULL && nodes->count == 1;
    if ((has_no_node || peer->ticket->is_in_use) &&
        run_ticket_remove(peer->ticket, session->exit) && has_no_node)
        return;
    size_t order[NODES_MAX];
    failover_on_failure(&session->rounds.failover, session->rounds.node); /* so it comes last */
    failover_order(&session->rounds.failover, nodes->count, order);
    for (size_t i = 0; i < nodes->count; i++)
        client->nodes.urls[i] = nodes->urls[order[i]];
    for (size_t i = 0; response == NULL && i < nodes->count; i++)
        (void)local_refresh(nodes->urls[i]);
    auto_free char *escaped = client_escape(peer->id);
    auto_free char *path = memory_format("/v1/peers/%s", escaped);
    auto_free char *body = memory_format("{\"exit\":\"%s\"}", session->exit);
    while (response == NULL &&
           ((status = write_send(&removal, "DELETE", path, body, &response)) == EXIT_NO_NODE ||
            (status == EXIT_NOT_READY && !node_cannot_save(client))))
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

    if (peer->ticket->is_offline || peer->ticket->is_in_use)
        (void)run_ticket_remove(peer->ticket, "lost its supervisor");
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
    static const struct session_functions functions = {.ready = on_ready,
                                                       .hear = on_renewed,
                                                       .input = check_fd,
                                                       .read = check_fd_read,
                                                       .lost = on_disconnect,
                                                       .offline = changes_apply_offline,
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
        !run_check_init(&peer->check, request) || !run_ready_init(peer))
        return false;
    peer->is_sent_healthy = peer->check.is_healthy = peer->check.command == NULL;
    peer->changes = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    peer->ticket =
        mmap(NULL, sizeof *peer->ticket, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (peer->changes < 0 || peer->ticket == MAP_FAILED ||
        pthread_mutex_init(&peer->lock, NULL) != 0)
        abort();
    peer->session = (struct session){.request = &peer->request,
                                     .functions = &functions,
                                     .wait = wait != NULL ? wait : "all",
                                     .service = service_name(peer),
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
    session_run(&peer->session);
}
