// SPDX-License-Identifier: Apache-2.0
/* usage.c - GET /v1/usage: the most active clients, the latest jobs of this node's workers, and the
 * peers with waiting messages */
#include "node/observability/usage.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/observability/launch.h"
#include "node/observability/routes.h"
#include "node/registry/access/claims.h"
#include "node/registry/api/addon.h"
#include "node/registry/api/api_answer.h"
#include "node/system/net.h"

#define CLIENTS_COUNTED 64
#define CLIENTS_SHOWN   20
#define HOUR_MS         3600000

/* --- Clients ---
 *
 * The table has a fixed size. A new client replaces the one with the fewest requests, and inherits
 * its count (the algorithm Space-Saving). So a client that sends more than 1/64 of all requests is
 * always in the table, and its count is never too low. The table begins anew each hour. */

struct client_use {
    uint64_t holder; /* the client's token, or else its address, as in struct caller */
    uint64_t requests;
    struct addr address; /* the client's address at its last request */
    char name[CLAIMS_NAME_MAX_BYTES + 1];
};

static struct {
    pthread_mutex_t lock;
    uint64_t since_ms; /* when the counting last restarted (wall clock) */
    size_t count;
    struct client_use all[CLIENTS_COUNTED];
} clients = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Returns the client's entry in the table of request counts. If the table is full, a new client
 * takes over the entry with the fewest requests. */
static struct client_use *client_place(uint64_t holder)
{
    struct client_use *least = &clients.all[0];

    for (size_t i = 0; i < clients.count; i++) {
        if (clients.all[i].holder == holder)
            return &clients.all[i];
        if (clients.all[i].requests < least->requests)
            least = &clients.all[i];
    }
    if (clients.count < CLIENTS_COUNTED) {
        least = &clients.all[clients.count++];
        least->requests = 0;
    }
    least->holder = holder;
    return least;
}

void usage_count(const struct api *api, const struct api_call *call)
{
    const struct caller *caller = &call->caller;
    uint64_t now_ms = api->http.wall_us / 1000;

    if (call->exchange->begun_us == 0)
        return;
    pthread_mutex_lock(&clients.lock);
    if (now_ms >= clients.since_ms + HOUR_MS) {
        clients.since_ms = now_ms;
        clients.count = 0;
    }
    struct client_use *client = client_place(caller->holder);
    client->requests += REQUESTS_PER_TIMED;
    client->address = call->request->from;
    if (caller->claims != NULL)
        snprintf(client->name, sizeof client->name, "%s",
                 caller->claims->name[0] != '\0' ? caller->claims->name : caller->claims->id);
    else
        client->name[0] = '\0';
    pthread_mutex_unlock(&clients.lock);
}

static int client_order(const void *a, const void *b)
{
    const struct client_use *left = a, *right = b;

    return (left->requests < right->requests) - (left->requests > right->requests);
}

static void put_clients(struct json_writer *json, uint64_t now_ms)
{
    struct client_use sorted[CLIENTS_COUNTED];
    char text[NET_TEXT_BYTES], time[TIME_TEXT_ISO_BYTES];

    pthread_mutex_lock(&clients.lock);
    size_t count = clients.count;
    uint64_t since_ms = clients.since_ms == 0 ? now_ms : clients.since_ms;
    memcpy(sorted, clients.all, count * sizeof sorted[0]);
    pthread_mutex_unlock(&clients.lock);
    qsort(sorted, count, sizeof sorted[0], client_order);
    writer_put_string(json, "since", time_text_iso(since_ms * 1000, time));
    writer_put_array(json, "clients");
    for (size_t i = 0; i < count && i < CLIENTS_SHOWN; i++) {
        writer_object_open(json);
        writer_put_string(json, "address", net_host_text(&sorted[i].address, text));
        writer_put_string(json, "token", sorted[i].name[0] != '\0' ? sorted[i].name : NULL);
        writer_put_number(json, "requests", sorted[i].requests);
        writer_object_close(json);
    }
    writer_array_close(json);
}

void api_v1_usage(struct api *api, const struct api_call *call)
{
    struct json_writer json;

    api_json_begin(api, &json);
    put_clients(&json, api->http.wall_us / 1000);
    ADDONS_CALL(api, put_usage, api, &json);
    launch_put(&api->options, &json);
    api_json_end(&json);
    api_answer_scratch(api, call->exchange, (struct api_answer){.status = 200});
}
