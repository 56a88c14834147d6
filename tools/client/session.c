// SPDX-License-Identifier: Apache-2.0
/* session.c - registers a peer over GET /v1/connect for as long as a command runs */
#include "tools/client/session.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/client/admin.h"
#include "tools/client/json_text.h"
#include "tools/client/lease_key.h"
#include "tools/client/memory.h"
#include "tools/client/secrets.h"
#include "tools/client/stop.h"
#include "tools/client/websocket.h"
#include "tools/client/write.h"

/* Nodes send a ping every 20 s, so a node that is silent for this long is dead. */
#define SILENCE_MS 45000
#define GOODBYE_MS 2000
#define OFFLINE_MS 50 /* interval of the `offline` callback */

void session_name(char name[SESSION_NAME_SIZE])
{
    auto_free char *digits = secret_random(4);
    snprintf(name, SESSION_NAME_SIZE, "cli-%s", digits);
}

void session_take_token(struct session *session, const char *peer_id)
{
    const char *given = session->request->client.token;
    if (given != NULL)
        session->token = memory_own(strdup(given));
    else if (peer_id != NULL)
        session->token = lease_key_token(peer_id, true);
}

void session_recall(struct session *session, const char *peer_id)
{
    if (peer_id != NULL)
        handled_open(&session->handled, peer_id);
}

/* --- Sending --- */

void session_send(struct session *session, const char *text)
{
    session->asked_ms = client_now_ms();
    websocket_send(session->websocket, text);
}

void session_send_bytes(struct session *session, const char *text, const char *bytes, size_t len)
{
    session->asked_ms = client_now_ms();
    websocket_send_bytes(session->websocket, text, bytes, len);
}

void session_confirm(struct session *session, const char *id)
{
    if (id == NULL || !session->takes_messages)
        return;
    if (!handled_has(&session->handled, id))
        handled_add(&session->handled, id);
    if (session->websocket == NULL)
        return;
    json_auto_t *said = json_pack("{s:s, s:s}", "type", "confirm", "message", id);
    auto_free char *text = memory_own(json_dumps(said, JSON_COMPACT));
    websocket_send(session->websocket, text);
}

void session_reject(struct session *session, const char *id)
{
    session->has_rejected = true;
    if (session->websocket == NULL)
        return;
    json_auto_t *request = json_pack("{s:s, s:s}", "type", "reject", "message", id);
    auto_free char *text = memory_own(json_dumps(request, JSON_COMPACT));
    websocket_send(session->websocket, text);
}

void session_end(struct session *session, enum exit_status status)
{
    if (session->is_ending)
        return;
    session->status = status;
    session->is_ending = true;
    /* The node handles messages in order, so a service's goodbye can follow its registration. */
    session->is_over =
        (!session->is_ready && session->exit == NULL) || session->registration == NULL;
    if (session->is_over)
        return;
    json_auto_t *goodbye = json_pack("{s:s, s:s*, s:s*}", "type", "goodbye", "wait", session->wait,
                                     "exit", session->exit);
    auto_free char *text = memory_own(json_dumps(goodbye, JSON_COMPACT));
    session_send(session, text);
}

void session_pass(struct session *session, enum exit_status status)
{
    session->status = status;
    session->is_over = true;
    session->was_ready = false;
}

static void say_register(struct session *session)
{
    /* `ends_with_connection` makes the node remove the peer if this program is killed. */
    json_auto_t *head =
        json_pack("{s:s, s:b, s:b, s:b}", "type", "register", "ends_with_connection", 1, "confirms",
                  session->takes_messages, "listens", session->takes_messages);
    if (session->ends_at_once)
        json_object_set_new(head, "ends_at_once", json_true());
    if (session->is_agent)
        json_object_set_new(head, "agent", json_true());
    if (session->wait != NULL)
        json_object_set_new(head, "wait", json_string(session->wait));
    if (session->token != NULL)
        json_object_set_new(head, "lease_token", json_string(session->token));
    auto_free char *text = NULL, *begin = json_dumps(head, JSON_COMPACT);
    if (begin == NULL ||
        asprintf(&text, "%.*s,%s", (int)strlen(begin) - 1, begin, session->registration + 1) < 0)
        abort();
    session->is_ready = session->is_update = false;
    session_send(session, text);
}

void session_register(struct session *session, char *registration)
{
    /* The node handles messages in order, so responses to jobs can continue during an update. */
    bool is_update = session->is_ready && session->registration != NULL;
    free(session->registration);
    session->registration = registration;
    if (session->websocket == NULL)
        return; /* the next connection sends it */
    say_register(session);
    session->is_ready = session->is_update = is_update;
}

/* --- Receiving --- */

static void on_registered(struct session *session, const char *text, const json_t *registered)
{
    const char *token = json_text_of(registered, "lease_token");
    free(session->token);
    session->token = token != NULL ? memory_own(strdup(token)) : NULL;
    session->is_ready = session->was_ready = true;
    rounds_on_success(&session->rounds);
    session->was_refused = false;
    session->functions->ready(session, text, registered);
}

/* Returns true if the node refused our access token and we have a new one. If so, the session must
 * reconnect, because a connection's access rights never change. */
static bool comes_again(struct session *session, long status, const char *error)
{
    if (status == 403 && !session->is_ready)
        session->has_new_token = admin_token_reload() || admin_token_revert();
    else
        session->has_new_token = admin_is_refused(status, error) && admin_renew_token(ADMIN_STREAM);
    return session->has_new_token;
}

/* Handles a refused access token for all requests. An error with `from` is a worker's. */
static bool renews_token(struct session *session, const json_t *said)
{
    long status = (long)json_integer_value(json_object_get(said, "status"));
    return !session->is_ending && json_object_get(said, "from") == NULL &&
           comes_again(session, status, json_text_of(said, "error"));
}

void session_on_work_refused(struct session *session, const json_t *error)
{
    long status = (long)json_integer_value(json_object_get(error, "status"));
    auto_free char *why = output_cell(json_object_get(error, "error"));
    if (status != 409) {
        output_say("%s: %s", session->url, why);
        session_end(session, client_status(status));
    } else if (session->is_ready && !session->is_ending) {
        say_register(session); /* otherwise a registration is already under way */
    }
}

static void say_taken(void)
{
    if (lease_key_holder() != 0)
        output_say("this peer ID is in use by your process %ld; stop that process, or choose a "
                   "different ID",
                   lease_key_holder());
    else
        output_say("this peer ID is in use by another client; choose a different ID, or pass its "
                   "lease token with --lease-token (or --token)");
}

/* Handles a refused registration. Tries another node only if this one is full or not ready, since
 * any other reason would apply to all nodes. */
static void on_refused(struct session *session, const json_t *answer)
{
    long status = (long)json_integer_value(json_object_get(answer, "status"));
    const char *error = json_text_of(answer, "error");
    session->is_over = true;
    bool is_about_record =
        session->functions->refused != NULL && status / 100 == 4 && status != 429;
    char *other = is_about_record ? session->functions->refused(session) : NULL;
    if (other != NULL) {
        session->is_over = false;
        session_register(session, other);
        return;
    }
    auto_free char *why = output_cell(json_object_get(answer, "error"));
    bool wants_token = admin_is_refused(status, error);
    bool is_wrong = status == 403 && error != NULL && strncmp(error, "token:", 6) == 0;
    if (is_wrong || (status == 401 && !wants_token))
        say_taken();
    else
        output_say("%s did not register the peer: %s", session->url, why);
    if (wants_token)
        admin_explain();
    session->was_refused |= status / 100 == 4;
    session->status = client_status(status);
    session->is_ending = session->status != EXIT_NOT_READY && !session->rounds.is_persistent;
}

static bool is_queued(struct session *session, const char *id)
{
    return session->functions->has_queued != NULL && session->functions->has_queued(session, id);
}

/* Passes on a message from another peer that has an id, unless it is a duplicate. Once the session
 * is ending, leaves messages queued for the next run. */
static void on_message(struct session *session, const char *text, const json_t *said)
{
    const char *id = json_text_of(said, "message");
    if (session->is_ending || is_queued(session, id))
        return;
    session->has_rejected = false;
    if (!handled_has(&session->handled, id))
        session->functions->hear(session, text, said);
    if (!session->is_ending && !session->has_rejected && !is_queued(session, id))
        session_confirm(session, id);
}

static void on_text(void *context, const char *text)
{
    struct session *session = context;
    json_auto_t *said = json_text_read(text, 0);
    const char *type = json_text_of(said, "type");
    const char *of = json_text_of(said, "of");
    if (type != NULL && (strcmp(type, "registered") == 0 || strcmp(type, "ended") == 0))
        write_warn(session->wait, said);
    if (type != NULL && strcmp(type, "ended") == 0 && session->ended == NULL)
        session->ended = json_incref(said);
    if (type == NULL || session->is_over)
        ;
    else if (strcmp(type, "registered") == 0)
        on_registered(session, text, said);
    else if (strcmp(type, "ended") == 0 || (of != NULL && strcmp(of, "goodbye") == 0) ||
             renews_token(session, said))
        session->is_over = true;
    else if (of != NULL && strcmp(of, "register") == 0)
        on_refused(session, said);
    else if (of != NULL && strcmp(of, "renewal") == 0)
        say_register(session);
    else if (strcmp(type, "message") == 0 && json_text_of(said, "message") != NULL)
        on_message(session, text, said);
    else
        session->functions->hear(session, text, said);
}

/* --- Connection to one node --- */

static void session_begin(struct session *session)
{
    if (session->registration != NULL) {
        say_register(session);
        return;
    }
    session->is_ready = session->was_ready = true;
    rounds_on_success(&session->rounds);
    session->functions->ready(session, "", NULL);
}

static void on_stop(struct session *session)
{
    if (session->functions->stop == NULL || session->functions->stop(session))
        session_end(session, session->status);
}

/* Returns how many more milliseconds of silence to accept before the node counts as dead. */
static long patience_ms(const struct session *session)
{
    long heard_ms = websocket_heard_ms(session->websocket);
    long since_ms = heard_ms > session->asked_ms ? heard_ms : session->asked_ms;
    bool awaits = session->awaits || !session->is_ready;
    long most_ms = session->is_ending ? GOODBYE_MS
                   : awaits           ? session->request->client.timeout_ms
                                      : SILENCE_MS;
    if (session->silence_ms > 0 && session->silence_ms < most_ms)
        most_ms = session->silence_ms;
    return since_ms + most_ms - client_now_ms();
}

static void converse(struct session *session)
{
    struct websocket *websocket = session->websocket;
    bool is_there;
    session_begin(session);
    while ((is_there = websocket_transfer(websocket, on_text, session)) && !session->is_over) {
        /* Other commands keep their token until it ends, because reconnecting could lose a job. */
        if (session->rounds.is_persistent && session->is_ready && !session->is_ending &&
            admin_token_reload()) {
            session->has_new_token = true;
            return;
        }
        bool may_read =
            session->functions->input != NULL && session->is_ready && !session->is_ending;
        struct pollfd fds[] = {
            {.fd = websocket_fd(websocket), .events = websocket_events(websocket)},
            {.fd = session->is_ending ? -1 : stop_fd(), .events = POLLIN},
            {.fd = may_read ? session->functions->input(session) : -1, .events = POLLIN},
        };
        long left_ms = patience_ms(session);
        if (left_ms <= 0) {
            output_say("%s has stopped responding", session->url);
            return;
        }
        if (poll(fds, 3, (int)left_ms) <= 0)
            continue;
        if (fds[1].revents != 0)
            on_stop(session);
        else if (fds[2].revents != 0 && (fds[0].revents & ~POLLOUT) == 0)
            /* Read input only after the node's messages: if the node has closed the connection,
             * anything that we send is lost. */
            session->functions->read(session);
    }
    if (is_there || session->is_ending)
        return;
    const char *reason = websocket_close_reason(websocket);
    output_say("%s closed the connection%s%s", session->url, reason[0] != '\0' ? ": " : "", reason);
}

/* Prints why the connection failed. Returns true if other nodes would also refuse it. */
static bool session_say_fault(struct session *session, const struct websocket_fault *fault)
{
    /* A server that returns 200 instead of opening the WebSocket is not a node. */
    session->status = fault->status < 400 ? EXIT_NO_NODE : client_status(fault->status);
    session->was_refused |= fault->status / 100 == 4;
    /* A session that never gives up reports each unreachable node once per outage. */
    if (fault->status == 0 && session->rounds.is_persistent &&
        session->rounds.in_vain >= session->rounds.nodes->count)
        return false;
    if (fault->status == 0)
        output_say("cannot reach a node at %s: %s", session->url, fault->text);
    else
        output_say("%s returned HTTP %ld: %s", session->url, fault->status,
                   client_reason(session->url, fault->text));
    if (admin_is_refused(fault->status, fault->text))
        admin_explain();
    return session->status != EXIT_NO_NODE && session->status != EXIT_NOT_READY &&
           !session->rounds.is_persistent;
}

/* After a refusal, names the service, which a node that refuses the handshake would never learn.
 * The parameter is sent even if it is empty: nodes that are too old for a session reject it, which
 * reveals them without another request. */
static struct websocket *session_open(const struct session *session, struct websocket_fault *fault)
{
    bool names_service = session->was_refused && session->service != NULL;
    auto_free char *name = client_escape(names_service ? session->service : "");
    auto_free char *path = memory_format("/v1/connect?refused=%s", name);

    return websocket_open(&session->request->client, session->url, path, fault);
}

/* Connects to the current node, and exchanges messages until the connection ends. Returns true if
 * the session is over. */
static bool stay(struct session *session)
{
    struct websocket_fault fault;
    session->url = rounds_url(&session->rounds);
    session->was_ready = session->is_ready = session->is_over = false;
    session->websocket = session_open(session, &fault);
    if (session->websocket == NULL && fault.status == 400 &&
        rounds_update_url(&session->rounds, &session->url))
        session->websocket = session_open(session, &fault);
    if (session->websocket == NULL && comes_again(session, fault.status, fault.text))
        session->websocket = session_open(session, &fault);
    session->has_new_token = false;
    if (session->websocket == NULL)
        return stop_wait(0) || session_say_fault(session, &fault);
    session->status = EXIT_DONE;
    converse(session);
    if (session->functions->lost != NULL)
        session->functions->lost(session);
    websocket_close(session->websocket);
    session->websocket = NULL;
    if (session->has_new_token)
        return stay(session);
    if (!session->is_ending && session->status == EXIT_DONE)
        session->status = EXIT_NO_NODE;
    return session->is_ending;
}

/* Returns true if there is no point in retrying, because no node is reachable. Nodes that are
 * merely not ready are worth another try. */
static bool must_give_up(const struct session *session)
{
    bool is_gone = session->status == EXIT_NO_NODE;
    if (!rounds_are_vain(&session->rounds) || (!is_gone && !session->rounds.is_hasty))
        return false;
    if (is_gone)
        nodes_advise(session->rounds.nodes);
    return true;
}

/* Waits, and switches to the next node. Returns true if the user stopped the program. */
static bool wait_for_next(struct session *session)
{
    if (session->functions->offline == NULL)
        return rounds_next(&session->rounds, 0);
    long ends_ms = client_now_ms() + rounds_advance(&session->rounds, 0);
    while (!stop_wait(OFFLINE_MS)) {
        session->functions->offline(session);
        if (client_now_ms() >= ends_ms)
            return false;
    }
    return true;
}

/* Stays connected until the session ends. If a node fails, switches to the next one. */
static void live(struct session *session)
{
    while (!stay(session)) {
        rounds_end(&session->rounds, session->was_ready);
        if (must_give_up(session))
            return;
        if (wait_for_next(session)) {
            session->status = EXIT_DONE;
            return;
        }
    }
}

enum exit_status session_run(struct session *session)
{
    session->rounds.nodes = &session->request->client.nodes;
    if (stop_catch())
        live(session);
    else
        session->status = EXIT_REFUSED;
    if (session->functions->over != NULL)
        session->functions->over(session);
    free(session->registration);
    free(session->token);
    json_decref(session->ended);
    handled_close(&session->handled);
    return session->status;
}
