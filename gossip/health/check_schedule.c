// SPDX-License-Identifier: Apache-2.0
/* check_schedule.c - shares a limited number of concurrent health checks fairly between clients */
#include "gossip/health/check_schedule.h"

#include <assert.h>

#include "base/mem.h"

struct check_client {
    TAILQ_ENTRY(check_client) next;
    TAILQ_HEAD(, check_entry) waiting;
    uint64_t hash;
    struct addr key; /* the client's IPv4 address or IPv6 prefix, with the lane as its port */
    size_t checks, taken;
    uint64_t pace_ms; /* start of the current rate-limit interval (CHECKS_PACE_MS) */
    unsigned begun;   /* checks started since pace_ms */
};

void check_schedule_init(struct check_schedule *turns, size_t places, const uint8_t *hash_key)
{
    *turns = (struct check_schedule){.places = places, .hash_key = hash_key};
    TAILQ_INIT(&turns->waiting);
}

void check_schedule_free(struct check_schedule *turns)
{
    assert(turns->clients.count == 0);
    table_free(&turns->clients);
}

void check_schedule_add(struct check_schedule *turns, struct check_entry *turn,
                        const struct addr *addr)
{
    struct addr key = {.family = addr->family};
    memcpy(key.ip, addr->ip, sizeof key.ip / 2);
    uint64_t hash = hash_short(key.ip, sizeof key.ip, turns->hash_key);
    struct check_client *client;

    assert(turn->client == NULL);
    key.port = (uint16_t)turn->lane;
    TABLE_FOREACH(client, &turns->clients, hash)
        if (addr_equal(&client->key, &key))
            break;
    if (client == NULL) {
        client = mem_alloc(sizeof *client);
        TAILQ_INIT(&client->waiting);
        client->hash = hash;
        client->key = key;
        table_add(&turns->clients, hash, client);
    }
    client->checks++;
    turn->client = client;
}

static void turn_stop_waiting(struct check_schedule *turns, struct check_entry *turn)
{
    struct check_client *client = turn->client;

    TAILQ_REMOVE(&client->waiting, turn, next);
    turn->is_waiting = false;
    turns->waiting_count--;
    if (TAILQ_EMPTY(&client->waiting))
        TAILQ_REMOVE(&turns->waiting, client, next);
}

void check_schedule_remove(struct check_schedule *turns, struct check_entry *turn)
{
    struct check_client *client = turn->client;

    if (turn->is_waiting)
        turn_stop_waiting(turns, turn);
    if (turn->has_place)
        check_schedule_done(turns, turn);
    turn->client = NULL;
    if (--client->checks > 0)
        return;
    table_remove(&turns->clients, client->hash, client);
    mem_free(client);
}

void check_schedule_wait(struct check_schedule *turns, struct check_entry *turn)
{
    struct check_client *client = turn->client;

    assert(!turn->has_place);
    if (turn->is_waiting)
        return;
    if (TAILQ_EMPTY(&client->waiting))
        TAILQ_INSERT_TAIL(&turns->waiting, client, next);
    TAILQ_INSERT_TAIL(&client->waiting, turn, next);
    turn->is_waiting = true;
    turns->waiting_count++;
}

void check_schedule_done(struct check_schedule *turns, struct check_entry *turn)
{
    assert(turn->has_place);
    turn->has_place = false;
    turn->client->taken--;
    turns->taken--;
}

/* Returns false if the client has too many checks running, or has started too many recently. If
 * only the rate is too high, lowers *again_ms to the time at which the client may start its next
 * check. */
static bool client_may_begin(const struct check_schedule *turns, struct check_client *client,
                             uint64_t now_ms, uint64_t *again_ms)
{
    if (client->taken >= turns->places - turns->taken)
        return false;
    if (now_ms - client->pace_ms >= CHECKS_PACE_MS) {
        client->pace_ms = now_ms;
        client->begun = 0;
    }
    if (client->begun < CHECKS_IN_A_PACE)
        return true;
    if (client->pace_ms + CHECKS_PACE_MS < *again_ms)
        *again_ms = client->pace_ms + CHECKS_PACE_MS;
    return false;
}

/* Returns a check of the first waiting client that is allowed to start one. The linear search is
 * short, because it skips only clients that have a check running or have just started several. */
struct check_entry *check_schedule_next(struct check_schedule *turns, uint64_t now_ms,
                                        uint64_t *again_ms)
{
    struct check_client *client;

    *again_ms = UINT64_MAX;
    if (turns->taken == turns->places)
        return NULL;
    TAILQ_FOREACH(client, &turns->waiting, next) {
        if (client_may_begin(turns, client, now_ms, again_ms))
            break;
    }
    if (client == NULL)
        return NULL;
    struct check_entry *turn = TAILQ_FIRST(&client->waiting);
    turn_stop_waiting(turns, turn);
    if (!TAILQ_EMPTY(&client->waiting)) {
        TAILQ_REMOVE(&turns->waiting, client, next);
        TAILQ_INSERT_TAIL(&turns->waiting, client, next);
    }
    turn->has_place = true;
    client->taken++;
    client->begun++;
    turns->taken++;
    return turn;
}
