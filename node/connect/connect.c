// SPDX-License-Identifier: Apache-2.0
/* connect.c - implements GET /v1/connect: sends messages to the client, and renews or ends its
 * peer's lease */
#include "node/connect/connect.h"

#include <string.h>

#include "base/mem.h"
#include "node/cluster/view/health.h"
#include "node/connect/routes.h"
#include "node/http/http_conn.h"
#include "node/registry/api/visitor.h"
#include "node/registry/lists/watch_size.h"
#include "node/registry/lists/watcher.h"
#include "node/registry/peers/delayed_removal.h"
#include "node/registry/peers/lease_ticket.h"

static const struct span nothing = {NULL, 0};
static const struct json_object no_message = {.count = 0};

static struct connect *connect_of(struct websocket *websocket)
{
    return (struct connect *)(void *)websocket;
}

/* --- Answers --- */

/* Returns true if the body is a JSON object with at least one member. Workers and other nodes may
 * also send `{}`, which adds nothing to a message. */
static bool has_members(struct span body)
{
    size_t at = 1;

    while (at < body.len && body.data[at] <= ' ')
        at++;
    return at < body.len && body.data[0] == '{' && body.data[at] == '"';
}

/* Appends the members of the JSON object `body` to the message in `json`, and completes the
 * message. */
static struct span connect_put_members(struct api *api, struct json_writer *json, struct span body)
{
    if (has_members(body)) {
        buffer_add(json->out, ",", 1);
        buffer_add(json->out, body.data + 1, body.len - 1);
    } else {
        buffer_add(json->out, "}", 1);
    }
    return buffer_span(&api->scratch);
}

/* Adds the result of the check alone, without reports or maintenance, if any node runs it. */
static void put_check_result(const struct connect *connect, struct json_writer *json,
                             const struct view_peer *peer)
{
    char text[HEALTH_TEXT_BYTES];
    struct record record;
    struct health health;

    statement_record_of(peer->record, &record);
    if (!health_read(&record, &health) || health.at.family == ADDR_NONE ||
        health_is_paused(&health))
        return;
    writer_put_bool(json, "check_passed",
                    health_state_of(health.sight) == HEALTH_HEALTHY ||
                        addr_equal(&connect->passed_target, &health.at));
    health.report = (struct health_report){0};
    if (health_is_failed_check(health.sight))
        writer_put_string(json, "check_failure", health_reason_text(&health, text));
}

/* Adds the fields for a client that supervises a service, such as `aurora run`. */
static void put_supervision(struct connect *connect, struct json_writer *json)
{
    struct api *api = connect->conn.api;
    const struct view_peer *peer = view_peer_find(&api->view, connect->heartbeat.peer_id);

    if (peer == NULL) {
        writer_put_bool(json, "check_passed", false);
        return;
    }
    put_check_result(connect, json, peer);
    writer_put_bool(json, "unhealthy", peer->is_unhealthy);
    lease_ticket_put(api, json, peer->record, connect->heartbeat.token_hash,
                     connect->conn.hold.claims);
}

static struct span answer_text(struct connect *connect, const struct connect_request *asked)
{
    const struct http_exchange *answer = asked->ask.exchange;
    unsigned status = answer->status;
    size_t page_count = connects_page_count(connect->conn.api);
    struct json_writer json;

    api_json_begin(connect->conn.api, &json);
    if (status < 400) {
        writer_put_string(&json, "type", asked->type->answer);
        if (connect->terms.ends_at_once && connect->terms.ends_with_connection &&
            connect->heartbeat.peer_id.len > 0 && asked->type->answered != NULL)
            put_supervision(connect, &json);
    } else {
        writer_put_string(&json, "type", "error");
        writer_put_number(&json, "status", status);
        if (asked->type != NULL)
            writer_put_string(&json, "of", asked->type->name);
    }
    if (asked->id[0] != '\0')
        writer_put_string(&json, "id", asked->id);
    if (connect->is_page && asked->type != NULL && (asked->type->flags & CONNECT_COUNTS_PAGES) &&
        page_count > CONNECT_CROWD_PAGES)
        writer_put_number(&json, "pages", page_count);
    struct span text = connect_put_members(
        connect->conn.api, &json,
        answer->body == NULL ? nothing : span_of(answer->body->data, answer->body->len));
    if (status >= 400 || !(asked->type->flags & CONNECT_ANNOUNCES))
        return text;
    /* The field replaces the closing brace, so that the older fields keep their positions. */
    json.out->len = (size_t)((const uint8_t *)memrchr(text.data, '}', text.len) - text.data);
    buffer_add_text(json.out, ",\"call_reports\":true}");
    return buffer_span(json.out);
}

static struct span say_answer(struct connect *connect)
{
    struct connect_request *asked;
    struct span text = nothing;

    while (text.data == NULL && (asked = client_request_replied(&connect->conn)) != NULL) {
        const struct connect_type *type = asked->type;
        /* Send the remaining parts of an answer before the message that ends it. */
        if (type != NULL && (type->flags & CONNECT_IN_PARTS) && connect->conn.outbox.bytes > 0)
            return client_conn_next_text(&connect->conn);
        unsigned status = asked->ask.exchange->status;
        bool is_told = type == NULL || type->answered == NULL ||
                       type->answered(connect, asked->ask.exchange, status);

        if (is_told && (status >= 400 || type->answer != NULL))
            text = answer_text(connect, asked);
        if (asked == connect->asked)
            connect_unblock(connect);
        client_request_free(&connect->conn, &asked->ask);
    }
    return text;
}

/* --- Events of a watch --- */

/* If a line of an event stream starts with `kind`, sets *value to the rest of the line. */
static void line_read(struct span line, const char *kind, struct span *value)
{
    size_t len = strlen(kind);

    if (line.len > len && memcmp(line.data, kind, len) == 0)
        *value = span_of(line.data + len, line.len - len);
}

/* Converts an event of GET /v1/watch into a message for the client. */
static struct span event_text(struct api *api, const struct iovec *pieces, int count)
{
    struct span type = nothing, id = nothing, data = nothing;
    struct json_writer json;

    for (int i = 0; i < count; i++) {
        const char *at = pieces[i].iov_base, *end = at + pieces[i].iov_len, *line_end;

        for (; (line_end = memchr(at, '\n', (size_t)(end - at))) != NULL; at = line_end + 1) {
            struct span line = span_of(at, (size_t)(line_end - at));

            line_read(line, "event: ", &type);
            line_read(line, ": ", &type);
            line_read(line, "id: ", &id);
            line_read(line, "data: ", &data);
        }
    }
    if (type.len == 0)
        /* skip the event stream's reconnection delay, which a WebSocket client does not need */
        return nothing;
    api_json_begin(api, &json);
    writer_put_text(&json, "type", type);
    if (id.len > 0)
        writer_put_text(&json, "id", id);
    return connect_put_members(api, &json, data);
}

/* Ends the watch with the error that a new one would get. The socket stays open, because it may
 * hold the lease of the client's peer. */
static struct span end_large_watch(struct connect *connect)
{
    struct json_writer json;

    watcher_free(&connect->watcher->stream);
    connect->watcher = NULL;
    api_json_begin(connect->conn.api, &json);
    writer_put_string(&json, "type", "error");
    writer_put_number(&json, "status", 403);
    writer_put_string(&json, "of", "watch");
    writer_put_string(&json, "error", watch_size_error);
    return connect_put_members(connect->conn.api, &json, nothing);
}

/* Returns the next event of the client's watch as a message. Requests only two pieces of text, the
 * maximum for one event, because watcher_output would otherwise add more events. */
static struct span say_event(struct connect *connect)
{
    struct watcher *watcher = connect->watcher;
    struct span text = nothing;
    struct iovec pieces[2];
    int count;

    while (watcher != NULL && text.data == NULL &&
           (count = watcher_output(&watcher->stream, pieces, 2)) > 0 &&
           !watcher->stream.is_ending) {
        text = event_text(connect->conn.api, pieces, count);
        watcher_sent(&watcher->stream, pieces[0].iov_len + (count > 1 ? pieces[1].iov_len : 0));
    }
    if (watcher != NULL && watcher->is_too_large)
        return end_large_watch(connect);
    if (watcher != NULL && watcher->stream.is_ending)
        websocket_close(&connect->conn.websocket, CLOSE_POLICY, "the client is reading too slowly");
    return text;
}

/* --- The connection's peer --- */

void connect_drop_peer(struct connect *connect)
{
    CONNECT_HOOKS_CALL(connect, on_change, CONNECT_PEER_ENDING);
    connect->heartbeat.peer_id.len = 0;
    connect->ask_home_at_ms = connect->take_at_ms = 0;
    connect->must_renew = false;
    connect->lost = RESULT_OK;
    CONNECT_HOOKS_CALL(connect, on_change, CONNECT_PEER_DROPPED);
}

void connect_token_hash(const struct connect *connect, const char *token,
                        uint8_t hash[LEASE_TOKEN_HASH_BYTES])
{
    struct caller caller = client_conn_caller(&connect->conn);

    if (token[0] == '\0' && caller_is_public(&caller))
        visitor_token_hash(connect->conn.api, &caller,
                           span_of(connect->peer_id, connect->peer_id_bytes), hash);
    else
        token_hash(span_of_text(token), hash);
}

void connect_take_peer(struct connect *connect, const struct pending *registration)
{
    struct api *api = connect->conn.api;
    struct caller caller = client_conn_caller(&connect->conn);

    memcpy(connect->token, registration->token, sizeof connect->token);
    connect->terms = connect->asked_terms;
    connect->conn.hold.keeps_service = connect->terms.ends_at_once;
    connect->heartbeat = (struct command){
        .kind = COMMAND_HEARTBEAT,
        .peer_id = span_of(connect->peer_id, connect->peer_id_bytes),
        .has_token = true,
        .conn_set = api->http.thread + 1,
        .permit = caller_permit(api, &caller, WRITE_AS_OWNER),
    };
    connect_token_hash(connect, connect->token, connect->heartbeat.token_hash);
    connect->home = api->options.tag;
    connect->ask_home_at_ms = connect->take_at_ms = connect->taken_from = 0;
    connect->renewed_ms = api->http.now_ms;
    connect->lost = RESULT_OK;
    connect->registration = ++api->connects->registrations;
    CONNECT_HOOKS_CALL(connect, on_change, CONNECT_PEER_TAKEN);
}

/* --- Requests, and the next thing to send --- */

static struct http_exchange *connect_request(struct connect *connect,
                                             const struct connect_type *type)
{
    connect->asked = client_request_begin(&connect->conn, sizeof *connect->asked);
    connect->asked->type = type;
    connect->conn.websocket.stream.is_busy = true;
    return connect->asked->ask.exchange;
}

static void on_message(struct websocket *websocket, struct span text)
{
    struct connect *connect = connect_of(websocket);

    connect_hear(connect, connect_request(connect, NULL), text);
}

static void on_refused(struct websocket *websocket, struct span text)
{
    struct connect *connect = connect_of(websocket);

    connect_refuse(connect, connect_request(connect, NULL), text);
}

/* Returns the last messages for a client that must go to another node. Closes the connection once
 * there are none left. */
static struct span say_last(struct connect *connect)
{
    struct span text = client_conn_next_text(&connect->conn);

    if (text.data == NULL && TAILQ_EMPTY(&connect->conn.requests))
        websocket_close(&connect->conn.websocket, CLOSE_RESTART, "this node is stopping");
    return text;
}

/* Sends whichever request is due for the client's peer: reports a lost lease, takes the peer over
 * from its home node, or renews its lease. Call this only while the client has no request of its
 * own pending. */
static void ask_for_client(struct connect *connect)
{
    if (connect->lost != RESULT_OK) {
        connect_loss.ask(connect, connect_request(connect, &connect_loss), &no_message);
    } else if (connect_must_take(connect)) {
        connect_takeover.ask(connect, connect_request(connect, &connect_takeover), &no_message);
    } else if (connect->must_renew) {
        connect->must_renew = false;
        connect_renewal.ask(connect, connect_request(connect, &connect_renewal), &no_message);
    }
}

static struct span connect_speak(struct websocket *websocket)
{
    struct connect *connect = connect_of(websocket);
    struct span text = say_answer(connect);

    if (text.data != NULL)
        return text;
    if (connect->is_sent_on)
        (void)connect_hand_over(&websocket->stream);
    if (connect->must_go)
        return say_last(connect);
    if (connect->asked == NULL) {
        ask_for_client(connect);
        /* If the lease is lost, the client can be told now: this needs no reply from the gossip
         * core. */
        text = say_answer(connect);
    }
    if (text.data == NULL)
        text = client_conn_next_text(&connect->conn);
    ADDON_FOREACH(at, connect->conn.api->addons)
        if (text.data == NULL && (*at)->connect != NULL && (*at)->connect->speak != NULL)
            text = (*at)->connect->speak(connect);
    return text.data != NULL ? text : say_event(connect);
}

/* Renews the lease if waiting for the next pong would be too late. */
static void connect_on_pong(struct websocket *websocket)
{
    struct connect *connect = connect_of(websocket);
    uint64_t next_ms = connect->conn.api->http.now_ms + websocket->ping_every_ms;

    if (connect->heartbeat.peer_id.len == 0 ||
        next_ms < connect->renewed_ms + connect_renew_ms(&connect->terms))
        return;
    connect->must_renew = true;
    http_stream_wake(&websocket->stream);
}

/* Returns true if the client has closed its page, and had asked the node to remove its peer when
 * that happens. Browsers send these close codes even when the whole browser exits and no script can
 * run. */
static bool ends_with_page(const struct connect *connect)
{
    unsigned code = connect->conn.websocket.close_code;

    return connect->terms.ends_with_page && (code == CLOSE_GOING_AWAY || code == CLOSE_PAGE_LEFT);
}

/* Returns true if the connection broke, and the client had asked the node to remove its peer when
 * that happens. Does not count clients that have only stopped answering pings, because they may
 * still be running. */
static bool was_cut(const struct connect *connect)
{
    const struct websocket *websocket = &connect->conn.websocket;

    return connect->terms.ends_with_connection && connect->is_direct &&
           !websocket_is_silent(websocket) &&
           (websocket->close_code == 0 || websocket->close_code == CLOSE_GOING_AWAY);
}

static bool connect_is_back(const struct api *api, const struct command *removal)
{
    return connect_in_use(api, removal, NULL);
}

/* Schedules the removal of the peer if the client wants it to end with its page or connection. If
 * the connection broke, waits a while first, because the client may reconnect. */
static void schedule_removal(struct connect *connect)
{
    struct command removal = connect->heartbeat;
    struct api *api = connect->conn.api;
    /* A client whose access token has ended can no longer deregister, and its check would keep the
     * peer listed. It may come back with a new token. */
    bool is_expelled = connect->terms.ends_with_connection && connect->terms.ends_at_once &&
                       connect->conn.websocket.close_code == CLOSE_POLICY;
    bool is_cut = was_cut(connect);
    bool may_return = is_expelled || (is_cut && !connect->terms.ends_at_once);

    removal.is_farewell = true;
    if (is_expelled)
        removal.change.reason = span_of_text(LOSS_TOKEN_ENDED);
    else if (is_cut && !ends_with_page(connect))
        removal.change.reason =
            span_of_text("lost its connection: its program was killed or has crashed");
    /* The permit ends with the connection. A farewell ends only a lease that it has renewed. */
    removal.permit = (struct permit){0};
    if (removal.peer_id.len > 0 && !api->http.is_stopping && !connect->must_go &&
        (is_cut || is_expelled || ends_with_page(connect)))
        delayed_removal_add(api, &removal, may_return ? RECONNECT_MS : 0, connect_is_back);
}

/* Called when the connection has closed. If a registration is still pending, treats the peer as
 * registered: the gossip core processes commands in order, so the registration comes before the
 * removal. */
static void connect_on_gone(struct websocket *websocket)
{
    struct connect *connect = connect_of(websocket);
    const struct pending *registration = connect_registration(connect);
    struct api *api = connect->conn.api;

    if (registration != NULL)
        connect_take_peer(connect, registration);
    schedule_removal(connect);
    connect_pass_on(connect);
    connect_drop_peer(connect);
    connect_unlist(connect);
    api->connects->program_count -= !connect->is_page;
    while (!TAILQ_EMPTY(&connect->conn.requests))
        client_request_free(&connect->conn, TAILQ_FIRST(&connect->conn.requests));
    delayed_removals_send(api);
    CONNECT_HOOKS_CALL(connect, on_change, CONNECT_CLOSED);
    if (connect->watcher != NULL)
        watcher_free(&connect->watcher->stream);
    client_conn_free(&connect->conn);
}

static const struct websocket_functions functions = {
    .hear = on_message,
    .read = connect_read,
    .read_begin = connect_read_begin,
    .read_free = connect_read_free,
    .refuse = on_refused,
    .speak = connect_speak,
    .on_pong = connect_on_pong,
    .free = connect_on_gone,
    .message_max_bytes = HTTP_PAYLOAD_MAX_BYTES,
};

static bool is_connect(const struct http_stream *stream)
{
    return stream->functions->input != NULL &&
           ((const struct websocket *)(const void *)stream)->functions == &functions;
}

bool connect_is_page(const struct http_stream *stream)
{
    return is_connect(stream) && ((const struct connect *)(const void *)stream)->is_page;
}

bool connect_hand_over(struct http_stream *stream)
{
    struct connect *connect = (struct connect *)(void *)stream;

    if (!is_connect(stream))
        return false;
    if (!connect->is_sent_on) {
        connect->is_sent_on = true;
        CONNECT_HOOKS_CALL(connect, on_change, CONNECT_SENT_ON);
    }
    if (connect->must_go)
        return true;
    ADDON_FOREACH(at, connect->conn.api->addons)
        if ((*at)->connect != NULL && (*at)->connect->holds != NULL &&
            (*at)->connect->holds(connect))
            return true;
    connect->must_go = stream->conn->was_refused = true;
    CONNECT_HOOKS_CALL(connect, on_change, CONNECT_MUST_GO);
    http_stream_wake(stream);
    return true;
}

/* --- GET /v1/connect --- */

/* The node's other WebSockets speak signalling protocols of browsers, such as PeerJS. */
size_t connects_page_count(const struct api *api)
{
    return api->connect_count - api->connects->program_count;
}

void api_v1_connect(struct api *api, const struct api_call *call)
{
    const struct addr *from = http_request_client(call->request);
    struct refused_start start = {0};

    if (!refused_start_read_query(&start, api, call))
        return;
    if (!client_conn_may_open(api, call)) {
        if (!caller_is_public(&call->caller))
            refused_start_note(&start, call->exchange, api->http.now_ms);
        return;
    }
    struct connect *connect = mem_alloc(sizeof *connect);
    connect->start = start;
    connect->has_from = from != NULL;
    if (from != NULL)
        connect->from = *from;
    connect->is_direct = from != NULL && !call->request->is_named;
    connect->is_page =
        call->request->headers[HEADER_ORIGIN].data != NULL || caller_is_public(&call->caller);
    api->connects->program_count += !connect->is_page;
    client_conn_open(&connect->conn, &functions, api, call);
    CONNECT_HOOKS_CALL(connect, on_change, CONNECT_OPENED);
}
