// SPDX-License-Identifier: Apache-2.0
/* client_conn.c - a WebSocket client: its requests, and messages it has not read yet */
#include "node/registry/api/client_conn.h"

#include "base/mem.h"
#include "node/http/handshake.h"
#include "node/registry/api/visitor.h"

/* --- The connection --- */

bool client_conn_may_open(struct api *api, const struct api_call *call)
{
    struct handshake_fault fault = handshake_check(call->request, call->exchange->is_http10);

    if (fault.status != 0) {
        struct api_answer answer = {.status = fault.status};

        answer.headers = fault.status == 426 ? HANDSHAKE_WANTED : NULL;
        api_error_about(api, call->exchange, answer, fault.text, span_of("", 0));
        return false;
    }
    return caller_may_connect(api, call->exchange, &call->caller) &&
           api_may_stream(api, call->exchange) &&
           visitor_admit_stream(api, call->exchange, &call->caller);
}

static void client_conn_end_with_token(struct hold *hold)
{
    struct client_conn *conn =
        (struct client_conn *)(void *)((char *)hold - offsetof(struct client_conn, hold));

    websocket_close(&conn->websocket, CLOSE_POLICY, "the access token has expired or was revoked");
}

void client_conn_open(struct client_conn *conn, const struct websocket_functions *functions,
                      struct api *api, const struct api_call *call)
{
    conn->api = api;
    TAILQ_INIT(&conn->requests);
    api->connect_count++;
    conn->caller = call->caller;
    conn->caller.claims = NULL;
    hold_begin(api, &conn->hold, &call->caller, client_conn_end_with_token);
    websocket_open(&conn->websocket, functions, &api->http, call->request, call->exchange);
    client_outbox_init(&conn->outbox, &api->http, http_stream_client(&conn->websocket.stream));
}

struct caller client_conn_caller(const struct client_conn *conn)
{
    struct caller caller = conn->caller;

    caller.claims = conn->hold.claims;
    return caller;
}

void client_conn_free(struct client_conn *conn)
{
    while (!TAILQ_EMPTY(&conn->requests))
        client_request_free(conn, TAILQ_FIRST(&conn->requests));
    client_outbox_free(&conn->outbox);
    hold_end(&conn->hold);
    conn->api->connect_count--;
    mem_free(conn);
}

/* --- Requests --- */

void *client_request_begin(struct client_conn *conn, size_t bytes)
{
    struct client_request *request = mem_alloc(bytes);

    request->exchange = http_stream_ask(&conn->websocket.stream);
    TAILQ_INSERT_TAIL(&conn->requests, request, next);
    conn->request_count++;
    return request;
}

void *client_request_replied(struct client_conn *conn)
{
    struct client_request *request = TAILQ_FIRST(&conn->requests);

    while (request != NULL && request->exchange->state != EXCHANGE_READY)
        request = TAILQ_NEXT(request, next);
    return request;
}

void client_request_free(struct client_conn *conn, struct client_request *request)
{
    TAILQ_REMOVE(&conn->requests, request, next);
    conn->request_count--;
    http_stream_asked(&conn->websocket.stream, request->exchange);
    mem_free(request);
}

/* --- Messages to the client --- */

static void conn_send(struct client_conn *conn, struct shared_text *said)
{
    client_outbox_add(&conn->outbox, said);
    shared_text_release(said);
    http_stream_wake(&conn->websocket.stream);
}

void client_conn_send(struct client_conn *conn, struct span text)
{
    conn_send(conn, shared_text_new(&conn->api->http.unread, text));
}

void client_conn_send_buffer(struct client_conn *conn, struct buffer *text)
{
    conn_send(conn, shared_text_take(&conn->api->http.unread, text));
}

bool client_conn_offer(struct client_conn *conn, struct shared_text *text)
{
    if (!client_outbox_offer(&conn->outbox, text))
        return false;
    http_stream_wake(&conn->websocket.stream);
    return true;
}

struct span client_conn_next_text(struct client_conn *conn)
{
    struct span text = client_outbox_next(&conn->outbox);

    /* The outbox keeps this text until the next call, so the WebSocket need not copy it. */
    conn->websocket.is_lasting = text.data != NULL;
    return text;
}
