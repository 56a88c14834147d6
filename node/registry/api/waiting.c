// SPDX-License-Identifier: Apache-2.0
/* waiting.c - requests that are answered later, and the queue of commands to the gossip thread */
#include "node/registry/api/waiting.h"

#include <assert.h>

#include "base/mem.h"
#include "node/cluster/bridge/bridge.h"
#include "node/http/http_conn.h"
#include "node/registry/api/api.h"
#include "node/registry/api/presync_request.h"
#include "node/system/log.h"

/* How long requests wait for the first sync. After that, the client should try another node,
 * because this one may take much longer: if no seed answers, it waits for the whole --join-wait. */
#define PRESYNC_WAIT_MS (WAITING_TIMEOUT_MS / 2)
/* Maximum total size of the requests that wait for the first sync. Enough for 10,000 registrations,
 * or a few hundred maximum-size requests. */
#define PRESYNC_MAX_BYTES (32u << 20)

/* Hashes a request's number. It needs no secret key, because clients cannot choose the number. */
static uint64_t waiting_hash(uint64_t number)
{
    return number * 0x9e3779b97f4a7c15u;
}

void waiting_init(struct waiting *waiting)
{
    *waiting = (struct waiting){0};
    TAILQ_INIT(&waiting->by_age);
    fair_queue_init(&waiting->unsent);
}

void waiting_free(struct waiting *waiting)
{
    assert(waiting->by_number.count == 0);
    table_free(&waiting->by_number);
}

/* Called when a client disconnects before it gets the reply. The request's command is still sent,
 * except before the first sync, which may reveal that the client's token is revoked. */
static void waiting_cancel(struct api *api, struct http_exchange *exchange)
{
    if (pending_of(exchange)->command != NULL && api->view.status.synced)
        (void)bridge_send_command(api->options.bridge, waiting_command(&api->waiting, exchange));
    /* The reply will be dropped, but disconnecting must not keep a removal out of the log. */
    if (pending_of(exchange)->is_listed_removal)
        pending_log_removal(exchange);
    waiting_remove(&api->waiting, exchange);
}

void pending_log_removal(struct http_exchange *exchange)
{
    const struct pending *pending = pending_of(exchange);
    char peer_id[PEER_ID_MAX_BYTES + 1] = "";

    if (pending->route != ROUTE_V1_DELETE || exchange->note == NULL)
        return;
    memcpy(peer_id, pending->peer_id, pending->peer_id_bytes);
    log_say(LOG_LEVEL_INFO, "peer.ended", "an administrator deregistered a peer",
            log_text("peer", peer_id), log_text("by", exchange->note));
    mem_free(exchange->note);
    exchange->note = NULL;
}

bool waiting_has(struct http_exchange *exchange)
{
    return pending_of(exchange)->cancel == waiting_cancel;
}

bool waiting_add(struct waiting *waiting, struct http_exchange *exchange, uint64_t now_ms)
{
    struct pending *pending = pending_of(exchange);
    struct http_client *client = http_exchange_client(exchange);
    size_t max = WAITING_MAX + (pending->is_renewal ? WAITING_RENEWALS_MAX : 0);

    assert(exchange->state == EXCHANGE_OPEN && pending->cancel == NULL);
    if (client->other_count + waiting->by_number.count >= max)
        return false;
    client->other_count++;
    pending_begin(exchange, waiting_cancel, NULL);
    pending->is_in_window = false;
    pending->again = NULL;
    pending->number = ++waiting->next_number;
    pending->deadline_ms = now_ms + WAITING_TIMEOUT_MS;
    TAILQ_INSERT_TAIL(&waiting->by_age, pending, by_age);
    table_add(&waiting->by_number, waiting_hash(pending->number), pending);
    return true;
}

/* --- Queue of commands --- */

bool waiting_has_room(const struct waiting *waiting, const struct gossip_command *command)
{
    return waiting->text_bytes + bridge_command_text_bytes(command) <= BRIDGE_LETTERS_BYTES_MAX;
}

/* Chooses the queue for a request's command. Renewals have their own, so that they do not wait for
 * the other commands of a load balancer. The commands of one connection must stay in order, so they
 * share a queue: a pipelined request follows the earlier ones, and a WebSocket always uses one. */
static struct fair_owner *command_queue_of(struct http_exchange *exchange)
{
    struct http_client *client = http_exchange_client(exchange);

    if (exchange->conn->last != exchange)
        return &client->others;
    for (struct http_exchange *one = exchange->conn->first; one != exchange; one = one->next)
        if (waiting_has(one) && pending_of(one)->turn.owner != NULL)
            return pending_of(one)->turn.owner;
    return pending_of(exchange)->is_renewal ? &client->renewals : &client->others;
}

void waiting_enqueue(struct waiting *waiting, struct http_exchange *exchange,
                     struct gossip_command *command)
{
    struct pending *pending = pending_of(exchange);

    assert(pending->cancel == waiting_cancel && pending->command == NULL);
    pending->command = command;
    waiting->text_bytes += bridge_command_text_bytes(command);
    fair_queue_add(&waiting->unsent, command_queue_of(exchange), &pending->turn);
}

/* Counts the command towards its client's window (COMMANDS_WINDOW). Returns false if it must wait.
 * A renewal is exempt, because the core replies to it immediately. */
static bool window_admit(struct pending *pending, uint64_t now_ms)
{
    struct http_client *client = http_exchange_client(pending_exchange(pending));
    const struct gossip_command *command = pending->command;

    if (command == NULL || pending->is_renewal ||
        (command->kind != GOSSIP_REGISTER && command->kind != GOSSIP_TELL_HOME))
        return true;
    if (client->excess_ms != now_ms) {
        client->excess_ms = now_ms;
        client->excess_count = 0;
    }
    if (client->sent_count >= COMMANDS_WINDOW) {
        if (client->excess_count == COMMANDS_EXCESS_PER_MS)
            return false;
        client->excess_count++;
    }
    client->sent_count++;
    pending->is_in_window = true;
    return true;
}

/* Takes the first command of the next client that may send one. Returns NULL if none may. */
static struct pending *unsent_next(struct waiting *waiting, uint64_t now_ms)
{
    const struct fair_work *first = NULL;

    for (;;) {
        struct fair_owner *queue = TAILQ_FIRST(&waiting->unsent.owners);
        struct fair_work *next = fair_queue_next(&waiting->unsent);
        struct pending *pending =
            (struct pending *)(void *)((char *)next - offsetof(struct pending, turn));

        if (window_admit(pending, now_ms))
            return pending;
        fair_queue_add_behind(&waiting->unsent, queue, next, 0);
        if (next == first)
            return NULL;
        if (first == NULL)
            first = next;
    }
}

struct http_exchange *waiting_next(struct waiting *waiting, const struct bridge_end *end,
                                   uint64_t now_ms)
{
    if (fair_queue_is_empty(&waiting->unsent))
        return NULL;
    if (waiting->room == 0) {
        size_t count = bridge_command_count(end);

        waiting->room = count < COMMANDS_SENT_MAX ? COMMANDS_SENT_MAX - count : 0;
    }
    struct pending *pending = waiting->room == 0 ? NULL : unsent_next(waiting, now_ms);
    if (pending == NULL)
        return NULL;
    waiting->room--;
    return pending_exchange(pending);
}

struct gossip_command *waiting_command(struct waiting *waiting, struct http_exchange *exchange)
{
    struct pending *pending = pending_of(exchange);
    struct gossip_command *command = pending->command;

    fair_queue_remove(&waiting->unsent, &pending->turn);
    if (command != NULL)
        waiting->text_bytes -= bridge_command_text_bytes(command);
    pending->command = NULL;
    return command;
}

/* --- Before the first sync --- */

bool waiting_add_presync(struct waiting *waiting, struct http_exchange *exchange,
                         struct presync_request *presync, uint64_t now_ms)
{
    struct pending *pending = pending_of(exchange);
    size_t bytes = presync_request_bytes(presync);

    if (waiting->presync_bytes + bytes > PRESYNC_MAX_BYTES ||
        !waiting_add(waiting, exchange, now_ms))
        return false;
    waiting->presync_bytes += bytes;
    pending->state = presync;
    fair_queue_add(&waiting->unsent, &http_exchange_client(exchange)->others, &pending->turn);
    return true;
}

static struct presync_request *presync_request_dequeue(struct waiting *waiting,
                                                       struct pending *pending)
{
    struct presync_request *presync = pending->state;

    if (presync == NULL)
        return NULL;
    fair_queue_remove(&waiting->unsent, &pending->turn);
    waiting->presync_bytes -= presync_request_bytes(presync);
    pending->state = NULL;
    return presync;
}

/* --- Replies --- */

static struct http_exchange *waiting_take_out(struct waiting *waiting, struct pending *pending)
{
    assert(pending->cancel == waiting_cancel);
    table_remove(&waiting->by_number, waiting_hash(pending->number), pending);
    TAILQ_REMOVE(&waiting->by_age, pending, by_age);
    pending->cancel = NULL;
    if (pending->command != NULL)
        bridge_command_free(waiting_command(waiting, pending_exchange(pending)));
    presync_request_free(presync_request_dequeue(waiting, pending));
    http_exchange_client(pending_exchange(pending))->other_count--;
    http_exchange_client(pending_exchange(pending))->sent_count -= pending->is_in_window;
    return pending_exchange(pending);
}

void waiting_remove(struct waiting *waiting, struct http_exchange *exchange)
{
    (void)waiting_take_out(waiting, pending_of(exchange));
    presync_request_free(pending_of(exchange)->again);
}

struct presync_request *waiting_take_presync(struct waiting *waiting,
                                             struct http_exchange *exchange)
{
    struct presync_request *presync = presync_request_dequeue(waiting, pending_of(exchange));

    if (presync != NULL)
        (void)waiting_take_out(waiting, pending_of(exchange));
    return presync;
}

struct http_exchange *waiting_take(struct waiting *waiting, uint64_t number)
{
    struct pending *pending;
    size_t cursor = 0;

    while ((pending = table_next(&waiting->by_number, waiting_hash(number), &cursor)) != NULL)
        if (pending->number == number)
            return waiting_take_out(waiting, pending);
    return NULL;
}

struct http_exchange *waiting_expire(struct waiting *waiting, uint64_t now_ms)
{
    struct pending *oldest = TAILQ_FIRST(&waiting->by_age);

    if (oldest == NULL || oldest->deadline_ms > now_ms)
        return NULL;
    waiting_remove(waiting, pending_exchange(oldest));
    return pending_exchange(oldest);
}

/* Before the first sync, no commands are sent, so the oldest waiting request is always one that
 * waits for the sync. */
struct http_exchange *waiting_late(struct waiting *waiting, uint64_t now_ms)
{
    return waiting_expire(waiting, now_ms + WAITING_TIMEOUT_MS - PRESYNC_WAIT_MS);
}
