// SPDX-License-Identifier: Apache-2.0
/* connect_moving.c - lets clients continue their jobs on another node when this one stops
 *
 *     this node                        the worker
 *       {"type":"move"}       ------>
 *                             <------  {"type":"moving"}: no more results come here
 *       "moved", with a ticket for each job
 *       close 1012            ------>
 *                                      on the next node: "work", with the tickets
 *
 * A client that sends `tickets` in its `work`, even an empty list, can do this. All others stay
 * until their jobs are done.
 *
 * A requester gets `moved` for each of its requests. If a request was for all matching peers,
 * its ticket is longer: the number of answers so far, and for each other peer a dot, the ticket of
 * its job, and the peer's id in hexadecimal. */
#include <stdio.h>
#include <string.h>

#include "addons/jobs/node/addon/connect_jobs.h"
#include "addons/jobs/scheduler/limits.h"
#include "base/digits.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "crypto/hex.h"
#include "node/http/http_conn.h"
#include "node/http/http_query.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/peers/registration_body.h"

#define TICKET_BYTES 32 /* the numbers in struct job_ticket, in big-endian order */
#define TICKET_SIZE  HEX_SIZE(TICKET_BYTES)

static void ticket_write(const struct job_ticket *ticket, char out[TICKET_SIZE])
{
    const uint64_t numbers[] = {ticket->owner, ticket->job, ticket->secret, ticket->at};
    uint8_t bytes[TICKET_BYTES];

    for (size_t i = 0; i < TICKET_BYTES; i++)
        bytes[i] = (uint8_t)(numbers[i / 8] >> 8 * (7 - i % 8));
    hex_encode(bytes, sizeof bytes, out, TICKET_SIZE);
}

static bool ticket_read(struct span text, struct job_ticket *ticket)
{
    uint8_t bytes[TICKET_BYTES];
    uint64_t numbers[4] = {0};

    if (!hex_decode((const char *)text.data, text.len, bytes, sizeof bytes))
        return false;
    for (size_t i = 0; i < TICKET_BYTES; i++)
        numbers[i / 8] = numbers[i / 8] << 8 | bytes[i];
    *ticket = (struct job_ticket){numbers[0], numbers[1], numbers[2], numbers[3]};
    return true;
}

/* Returns a JSON string without its quotes. Only for tickets, which never contain escapes. */
static struct span unquoted(struct span json)
{
    return json.len >= 2 && json.data[0] == '"' ? span_of(json.data + 1, json.len - 2)
                                                : span_of("", 0);
}

/* --- At the node that stops --- */

void connect_let_jobs_move(struct connect *connect)
{
    static const char text[] = "{\"type\":\"move\"}";

    if (jobs_of(connect)->is_asked_to_move || !jobs_of(connect)->takes_jobs_along ||
        jobs_of(connect)->worker.number == 0)
        return;
    jobs_of(connect)->is_asked_to_move = true;
    client_conn_send(&connect->conn, span_of(text, sizeof text - 1));
}

void connect_ask_moving(struct connect *connect, struct http_exchange *exchange,
                        const struct json_object *message)
{
    (void)message;
    if (!jobs_of(connect)->is_asked_to_move) {
        api_error(connect->conn.api, exchange, 409,
                  "this node has not asked the client to move to another node");
        return;
    }
    connected_worker_move(connect->conn.api, &jobs_of(connect)->worker);
    api_answer(connect->conn.api, exchange, &(struct api_answer){.status = 204});
}

void connect_job_moved(struct connect *connect, const struct job_action *act)
{
    char ticket[TICKET_SIZE];
    struct json_writer json;

    api_json_begin(connect->conn.api, &json);
    writer_put_string(&json, "type", "moved");
    writer_put_number(&json, "job", act->run);
    ticket_write(&act->ticket, ticket);
    if (act->ticket.secret != 0)
        writer_put_string(&json, "ticket", ticket);
    api_json_end(&json);
    client_conn_send(&connect->conn, buffer_span(&connect->conn.api->scratch));
}

void connect_let_asks_move(struct connect *connect)
{
    const struct client_request *ask;

    TAILQ_FOREACH(ask, &connect->conn.requests, next)
        if (((const struct connect_request *)(const void *)ask)->can_move)
            job_request_let_go(connect->conn.api, ask->exchange);
}

void connect_send_ask_on(struct connect *connect, const struct json_object *message)
{
    struct span id = json_object_member(message, "id");
    struct json_writer json;

    if (!span_equal(json_object_member(message, "moves"), span_of_text("true")) || id.len < 2 ||
        id.len > CONNECT_ID_MAX_BYTES + 2)
        return;
    api_json_begin(connect->conn.api, &json);
    writer_put_string(&json, "type", "moved");
    writer_put_raw(&json, "id", id);
    api_json_end(&json);
    client_conn_send(&connect->conn, buffer_span(&connect->conn.api->scratch));
}

static void put_tickets(struct buffer *out, const struct left_jobs *left)
{
    char text[TICKET_SIZE], peer_id[HEX_SIZE(PEER_ID_MAX_BYTES)], answers[16];
    bool is_for_all = left->list[0].peer_id[0] != '\0';

    snprintf(answers, sizeof answers, "%u", left->answers);
    buffer_add_text(out, is_for_all ? answers : "");
    for (size_t i = 0; i < left->count; i++) {
        const struct left_job *job = &left->list[i];
        ticket_write(&job->ticket, text);
        hex_encode(job->peer_id, strlen(job->peer_id), peer_id, sizeof peer_id);
        buffer_add_text(out, is_for_all ? "." : "");
        buffer_add_text(out, text);
        buffer_add_text(out, peer_id);
    }
}

void connect_ask_left(struct api *api, struct http_exchange *exchange, const struct left_jobs *left)
{
    struct client_conn *conn = (struct client_conn *)(void *)exchange->conn->stream;
    struct client_request *ask;
    struct json_writer json;
    struct buffer tickets;

    TAILQ_FOREACH(ask, &conn->requests, next)
        if (ask->exchange == exchange)
            break;
    api_json_begin(api, &json);
    writer_put_string(&json, "type", "moved");
    writer_put_string(&json, "id", ((const struct connect_request *)(void *)ask)->id);
    buffer_init(&tickets, SIZE_MAX);
    put_tickets(&tickets, left);
    if (left->list[0].peer_id[0] != '\0' || left->list[0].ticket.secret != 0)
        writer_put_text(&json, "ticket", buffer_span(&tickets));
    buffer_free(&tickets);
    api_json_end(&json);
    client_conn_send(conn, buffer_span(&api->scratch));
    client_request_free(conn, ask);
}

/* --- At the next node --- */

/* Takes over a job from another node. Returns its new number, or 0 if the job cannot continue
 * here. */
static uint64_t job_continue(struct connect *connect, struct span string)
{
    struct api *api = connect->conn.api;
    struct job_ticket ticket;

    if (jobs_of(connect)->jobs >= JOB_SLOTS_MAX || !ticket_read(unquoted(string), &ticket) ||
        view_member_find(&api->view, ticket.owner) == NULL)
        return 0;
    uint64_t run = connected_worker_brings(api, &jobs_of(connect)->worker, &ticket);
    jobs_of(connect)->jobs += run != 0;
    return run;
}

void connect_continue_jobs(struct connect *connect, struct span tickets, struct json_writer *answer)
{
    struct json_members list;
    struct span string;
    size_t count = 0;

    writer_put_array(answer, "continues");
    if (json_scan_elements_begin(&list, tickets))
        while (count++ < JOB_SLOTS_MAX && json_scan_elements_next(&list, &string))
            writer_number(answer, job_continue(connect, string));
    writer_array_close(answer);
}

/* Parses one peer's part of the ticket for a request that was sent to all matching peers. */
static bool left_job_read(struct span text, struct left_job *job)
{
    size_t digits = TICKET_SIZE - 1, len = text.len < digits ? 0 : (text.len - digits) / 2;

    *job = (struct left_job){.peer_id = ""};
    return len > 0 && len <= PEER_ID_MAX_BYTES &&
           ticket_read(span_of(text.data, digits), &job->ticket) &&
           hex_decode((const char *)text.data + digits, text.len - digits, job->peer_id, len) &&
           peer_id_is_fine(span_of(job->peer_id, len));
}

static bool left_jobs_read(struct span text, struct left_jobs *left)
{
    uint64_t answers;

    if (!digits_read(take_until(&text, '.'), JOBS_PER_CLIENT_MAX, &answers))
        return false;
    left->answers = (unsigned)answers;
    while (text.len > 0) {
        left->list = mem_resize(left->list, (left->count + 1) * sizeof *left->list);
        if (left->count >= JOBS_PER_CLIENT_MAX ||
            !left_job_read(take_until(&text, '.'), &left->list[left->count++]))
            return false;
    }
    return left->count > 0;
}

bool connect_take_ticket(struct connect *connect, struct http_exchange *exchange,
                         const struct json_object *message, bool is_for_all, struct left_jobs *left)
{
    struct span string;

    if (!connect_value(connect, exchange, message, "ticket", &string))
        return false;
    if (string.data == NULL || (is_for_all && left_jobs_read(unquoted(string), left)))
        return true;
    if (!is_for_all) {
        left->list = mem_alloc(sizeof *left->list);
        left->count = 1;
        if (ticket_read(unquoted(string), &left->list->ticket) && left->list->ticket.secret != 0)
            return true;
    }
    api_error(connect->conn.api, exchange, 400,
              "ticket: must be the ticket from a `moved` message");
    return false;
}
