// SPDX-License-Identifier: Apache-2.0
/* serve_http.c - aurora serve --http URL: a peer that forwards requests to an HTTP server
 *
 * The node sends each request as a job. The server's response is streamed back, with flow
 * control. */
#include "addons/jobs/proxy/serve_http.h"

#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>

#include "addons/jobs/client/result.h"
#include "addons/jobs/proxy/lending.h"
#include "addons/jobs/proxy/serve_warning.h"
#include "addons/jobs/proxy/server_record.h"
#include "addons/jobs/proxy/transfer.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/stop.h"

#define REQUESTS_MAX 1024
/* Default limits on parallel requests. 16 are enough for the files of a web page and a few event
 * streams. AI servers get only 4, because models are slow: the next request is better off on
 * another machine. */
#define REQUESTS_DEFAULT       16
#define MODEL_REQUESTS_DEFAULT 4

struct proxy {
    struct session session; /* must be first: proxy_of() casts the pointer */
    struct upstream server;
    const char *id;
    struct server_watch watch;
    enum record_detail detail;
    json_t *work;         /* the last message `work`, or NULL */
    unsigned unconfirmed; /* how many of those the node has not answered yet */
    long slots;
    size_t left_out, told_left_out; /* model names that are not archetypes of the registration */
    long websockets;                /* how many open WebSockets `work` takes into account */
    bool is_down;                   /* the user has been told that the server is not ready */
    bool is_leaving, has_left;      /* we take no more requests; the node has confirmed that */
    char *new_id; /* our peer_id, kept only until "ID serves ..." is printed, or NULL */
};

static struct proxy *proxy_of(struct session *session)
{
    return (struct proxy *)(void *)session;
}

/* Returns true if the node can send requests over our connections. It knows nothing of TLS, or of
 * our path, credentials and filter. */
static bool proxy_lends(const struct proxy *proxy)
{
    const struct http_target *target = &proxy->server.target;
    return !target->is_https && target->path[0] == '\0' && target->headers[0] == '\0' &&
           !proxy->server.is_inference_only;
}

/* Open WebSockets are mostly idle, so they only count against a limit that the user has set. */
static long proxy_slots(const struct proxy *proxy)
{
    bool is_set = request_option(proxy->session.request, "jobs") != NULL;
    long slots = proxy->slots + (is_set ? 0 : proxy->websockets);
    return slots < REQUESTS_MAX ? slots : REQUESTS_MAX;
}

/* Tells the node how many requests we take, and for which models, if that has changed. */
static void proxy_say_slots(struct proxy *proxy)
{
    bool takes_none = proxy->is_leaving || proxy->watch.is_down;
    json_auto_t *work = json_pack("{s:s, s:I, s:b, s:b}", "type", "work", "jobs",
                                  (json_int_t)(takes_none ? 0 : proxy_slots(proxy)), "pieces", 1,
                                  "lends", proxy_lends(proxy));
    bool has_all = server_record_put_models(work, &proxy->watch);
    if (json_equal(work, proxy->work) && !proxy->is_leaving)
        return;
    if (!has_all)
        output_say(
            "%s lists more than 60 KB of model names; only the first ones are used for routing",
            proxy->server.target.url);
    json_decref(proxy->work);
    proxy->work = json_incref(work);
    proxy->unconfirmed++;
    upstream_reply(&proxy->server, json_incref(work));
}

static bool is_idle(const struct proxy *proxy)
{
    return LIST_EMPTY(&proxy->server.transfers);
}

static void proxy_leave_if_done(struct proxy *proxy)
{
    if (proxy->has_left && is_idle(proxy))
        session_end(&proxy->session, EXIT_DONE);
}

/* --- The server's state --- */

/* Returns the registration, and sets the number of parallel requests. Returns NULL if the command
 * line is invalid. */
static char *proxy_registration(struct proxy *proxy)
{
    const struct request *request = proxy->session.request;
    bool has_models = json_array_size(proxy->watch.models) > 0;
    proxy->slots = has_models ? MODEL_REQUESTS_DEFAULT : REQUESTS_DEFAULT;
    if (!request_number(request, "jobs", 1, REQUESTS_MAX, &proxy->slots))
        return NULL;
    return server_record_text(request, proxy->id, proxy->slots, &proxy->watch, proxy->detail,
                              &proxy->left_out);
}

/* Returns a registration with less detail than the one that the node has refused, or NULL. */
static char *proxy_on_refused(struct session *session)
{
    struct proxy *proxy = proxy_of(session);
    while (proxy->detail < DETAIL_NONE) {
        proxy->detail++;
        char *registration = proxy_registration(proxy);
        if (registration != NULL && strcmp(registration, session->registration) != 0)
            return registration;
        free(registration);
    }
    return NULL;
}

static void proxy_print_state(struct proxy *proxy)
{
    if (proxy->watch.is_down && !proxy->is_down)
        output_say("%s is not ready; this peer will accept requests once it is",
                   proxy->server.target.url);
    if (!proxy->watch.is_down && proxy->is_down)
        output_say("%s is back", proxy->server.target.url);
    proxy->is_down = proxy->watch.is_down;
}

static void proxy_print_left_out(struct proxy *proxy)
{
    if (proxy->left_out > 0 && proxy->left_out != proxy->told_left_out)
        output_say("model names that could not be registered as archetypes: %zu. Requests still "
                   "reach these models, but `aurora peers --archetype` does not find them",
                   proxy->left_out);
    proxy->told_left_out = proxy->left_out;
}

/* Passes on what has changed about the server. */
static void proxy_follow_server(struct proxy *proxy)
{
    char *registration = proxy_registration(proxy);
    proxy_say_slots(proxy);
    proxy_print_state(proxy);
    if (registration == NULL || proxy->is_leaving ||
        strcmp(registration, proxy->session.registration) == 0)
        free(registration);
    else
        session_register(&proxy->session, registration);
}

/* If the server is down, stops accepting requests, so that nodes send them to other peers. */
static void proxy_on_trouble(struct upstream *server, bool is_down)
{
    struct proxy *proxy = proxy_of(server->session);
    if (!is_down) {
        server_watch_check_now(&proxy->watch);
        return;
    }
    server_watch_set_down(&proxy->watch);
    proxy_follow_server(proxy);
}

static void proxy_on_checked(struct upstream *server)
{
    proxy_follow_server(proxy_of(server->session));
}

/* --- Transfers --- */

/* Call this whenever a transfer may have ended, or become a WebSocket. */
static void proxy_follow_transfers(struct proxy *proxy)
{
    if (proxy->websockets != proxy->server.websockets) {
        proxy->websockets = proxy->server.websockets;
        proxy_say_slots(proxy);
    }
    proxy_leave_if_done(proxy);
}

static void proxy_on_read(struct session *session)
{
    struct proxy *proxy = proxy_of(session);
    if (links_turn(&proxy->server.links) == proxy->watch.timer && server_watch_step(&proxy->watch))
        proxy_follow_server(proxy);
    proxy_follow_transfers(proxy);
}

static int proxy_input(struct session *session)
{
    return proxy_of(session)->server.links.events;
}

/* --- Session callbacks --- */

static void proxy_take_error(struct proxy *proxy, const json_t *said)
{
    auto_free char *why = output_cell(json_object_get(said, "error"));
    if (strcmp(json_text_in(said, "of"), "work") == 0)
        session_on_work_refused(&proxy->session, said);
    else
        output_say("%s: %s", proxy->session.url, why);
}

/* Tells the sender of a message that this peer only takes HTTP requests. Only messages that cannot
 * wait at a node come here. Ignores replies, because two peers could otherwise answer each other
 * forever. */
static void proxy_refuse_message(struct proxy *proxy, const json_t *said)
{
    static const struct output nothing = {.bytes = ""};
    const char *from = json_text_of(said, "from");
    const json_t *data = json_object_get(said, "data");
    if (from == NULL || json_object_get(data, "re") != NULL || json_object_get(data, "rtc") != NULL)
        return;
    auto_free char *text = result_reply(from, json_text_of(said, "message"), &nothing,
                                        "this peer accepts only HTTP requests, not messages");
    session_send(&proxy->session, text);
}

/* Handles the node's `working` message. Only now tells the user that we serve: a request sent any
 * earlier would have found no worker. */
static void proxy_hear_working(struct proxy *proxy, const json_t *said)
{
    proxy->unconfirmed -= proxy->unconfirmed > 0;
    if (proxy->new_id != NULL)
        output_say("%s serves %s at %s", proxy->new_id, proxy->server.target.url,
                   proxy->session.url);
    serve_warning_print(&proxy->session);
    proxy_print_left_out(proxy);
    free(proxy->new_id);
    proxy->new_id = NULL;
    if (proxy_lends(proxy))
        lending_take(&proxy->server.links.lending, said);
    /* `open` counts the unfinished requests that the node has sent to the server itself. Wait for
     * them, too. */
    proxy->has_left = proxy->is_leaving && json_integer_value(json_object_get(said, "open")) == 0;
    proxy_leave_if_done(proxy);
}

static void proxy_on_hear(struct session *session, const char *text, const json_t *said)
{
    struct proxy *proxy = proxy_of(session);
    const char *type = json_text_in(said, "type");
    struct transfer *transfer = transfer_of(&proxy->server, said);
    if (proxy->unconfirmed == 0)
        proxy->server.known_swaps = proxy->watch.swaps;
    if (strcmp(type, "job") == 0) {
        transfer_begin(&proxy->server, text, said);
    } else if (strcmp(type, "stop") == 0 && transfer != NULL) {
        transfer_stop(transfer);
    } else if (strcmp(type, "read") == 0 && transfer != NULL) {
        transfer_read(transfer, text, said);
    } else if (strcmp(type, "lend") == 0 && !proxy->is_leaving) {
        links_add_spare(&proxy->server.links);
    } else if (strcmp(type, "working") == 0) {
        proxy_hear_working(proxy, said);
    } else if (strcmp(type, "message") == 0) {
        proxy_refuse_message(proxy, said);
    } else if (strcmp(type, "error") == 0) {
        proxy_take_error(proxy, said);
    }
    proxy_follow_transfers(proxy);
}

static void proxy_on_ready(struct session *session, const char *text, const json_t *registered)
{
    struct proxy *proxy = proxy_of(session);
    (void)text;
    if (session->is_update) { /* only the record has changed */
        proxy_print_left_out(proxy);
        return;
    }
    json_decref(proxy->work);
    proxy->work = NULL;
    proxy->unconfirmed = 0;
    free(proxy->new_id);
    proxy->new_id = output_cell(json_object_get(registered, "peer_id"));
    free(proxy->server.peer_id);
    proxy->server.peer_id = memory_own(strdup(json_text_in(registered, "peer_id")));
    proxy_say_slots(proxy);
}

static void proxy_drop_all(struct proxy *proxy)
{
    while (!LIST_EMPTY(&proxy->server.transfers))
        transfer_free(LIST_FIRST(&proxy->server.transfers));
    lending_stop(&proxy->server.links.lending);
}

/* Stops all requests, since their responses can no longer be delivered. */
static void proxy_on_lost(struct session *session)
{
    struct proxy *proxy = proxy_of(session);
    session->is_ready = false;
    proxy_drop_all(proxy);
    if (proxy->is_leaving)
        session_end(session, EXIT_DONE);
}

static bool proxy_on_stop(struct session *session)
{
    struct proxy *proxy = proxy_of(session);
    if (proxy->is_leaving || !session->is_ready)
        return true;
    stop_defer();
    proxy->is_leaving = true;
    proxy_say_slots(proxy);
    if (!is_idle(proxy))
        output_say("no longer accepting requests; exiting when the open ones finish");
    return false;
}

/* --- The command line --- */

static void proxy_open(struct proxy *proxy)
{
    struct epoll_event due = {.events = EPOLLIN, .data.fd = proxy->watch.timer};
    proxy->server.session = &proxy->session;
    proxy->server.on_trouble = proxy_on_trouble;
    proxy->server.on_checked = proxy_on_checked;
    proxy->server.watch = &proxy->watch;
    links_open(&proxy->server.links, &proxy->server.target);
    if (epoll_ctl(proxy->server.links.events, EPOLL_CTL_ADD, proxy->watch.timer, &due) != 0)
        abort();
}

static void proxy_close(struct proxy *proxy)
{
    proxy_drop_all(proxy);
    server_watch_close(&proxy->watch);
    links_close(&proxy->server.links);
    free(proxy->new_id);
    free(proxy->server.peer_id);
    http_target_free(&proxy->server.target);
    json_decref(proxy->work);
}

const char *serve_http_option(const struct request *request)
{
    for (size_t i = 0; i < request->option_count; i++) {
        const char *name = request->options[i].name;
        if (strcmp(name, "inference-only") == 0 || strncmp(name, "server-", strlen("server-")) == 0)
            return name;
    }
    return NULL;
}

enum exit_status serve_http(const struct request *request)
{
    static const struct session_functions functions = {.ready = proxy_on_ready,
                                                       .hear = proxy_on_hear,
                                                       .lost = proxy_on_lost,
                                                       .refused = proxy_on_refused,
                                                       .input = proxy_input,
                                                       .read = proxy_on_read,
                                                       .stop = proxy_on_stop};
    char name[SESSION_NAME_SIZE];
    const char *id = request_option(request, "id");
    struct proxy proxy = {
        .session = {.request = request, .functions = &functions, .is_agent = true}};
    if (request->word_count > 0)
        return request_refuse(request, "--http cannot be combined with a command");
    if (!http_target_read(&proxy.server.target, request))
        return EXIT_USAGE;
    proxy.server.is_inference_only = request_option(request, "inference-only") != NULL;
    session_name(name);
    proxy.id = id != NULL ? id : name;
    server_watch_open(&proxy.watch, &proxy.server.target, !proxy.server.is_inference_only);
    proxy_open(&proxy);
    proxy.session.wait = request_option(request, "wait");
    proxy.session.registration = proxy_registration(&proxy);
    if (proxy.session.registration == NULL) {
        proxy_close(&proxy);
        return EXIT_USAGE;
    }
    session_take_token(&proxy.session, proxy.id);
    proxy_print_state(&proxy);
    enum exit_status status = session_run(&proxy.session);
    proxy_close(&proxy);
    return status;
}
