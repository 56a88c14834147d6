// SPDX-License-Identifier: Apache-2.0
/* delayed_removal.c - delayed removal of peers whose connection has closed */
#include "node/registry/peers/delayed_removal.h"

#include <string.h>

#include "base/mem.h"
#include "node/registry/api/api_command.h"

struct delayed_removal {
    TAILQ_ENTRY(delayed_removal) next;
    uint64_t due_ms;
    client_is_back *is_back;
    struct command command; /* command.peer_id points to `peer_id` below; any exit is static */
    char peer_id[PEER_ID_MAX_BYTES];
};

static void delayed_removal_free(struct api *api, struct delayed_removal *removal)
{
    TAILQ_REMOVE(api->delayed_removals, removal, next);
    mem_free(removal);
}

void delayed_removals_init(struct api *api)
{
    api->delayed_removals = mem_alloc(sizeof *api->delayed_removals);
    TAILQ_INIT(api->delayed_removals);
}

void delayed_removals_free(struct api *api)
{
    while (!TAILQ_EMPTY(api->delayed_removals))
        delayed_removal_free(api, TAILQ_FIRST(api->delayed_removals));
    mem_free(api->delayed_removals);
}

static bool is_same_client(const struct command *a, const struct command *b)
{
    return span_equal(a->peer_id, b->peer_id) &&
           memcmp(a->token_hash, b->token_hash, sizeof a->token_hash) == 0;
}

bool delayed_removal_is_pending(const struct api *api, const struct command *command)
{
    const struct delayed_removal *removal;

    TAILQ_FOREACH(removal, api->delayed_removals, next)
        if (is_same_client(&removal->command, command))
            return true;
    return false;
}

void delayed_removal_add(struct api *api, const struct command *command, uint64_t wait_ms,
                         client_is_back *is_back)
{
    struct delayed_removal *removal = mem_alloc(sizeof *removal), *other, *next;
    struct span peer_id = command->peer_id;

    removal->due_ms = api->http.now_ms + wait_ms;
    removal->is_back = is_back;
    removal->command = *command;
    removal->command.peer_id =
        span_of(memcpy(removal->peer_id, peer_id.data, peer_id.len), peer_id.len);
    for (other = TAILQ_FIRST(api->delayed_removals); other != NULL; other = next) {
        next = TAILQ_NEXT(other, next);
        if (is_same_client(&other->command, command))
            delayed_removal_free(api, other); /* replaced by the new removal */
    }
    TAILQ_FOREACH(other, api->delayed_removals, next)
        if (other->due_ms > removal->due_ms)
            break;
    if (other != NULL)
        TAILQ_INSERT_BEFORE(other, removal, next);
    else
        TAILQ_INSERT_TAIL(api->delayed_removals, removal, next);
}

/* Sends the removals that are due. If the gossip core's queue is full, the rest wait for the next
 * call. */
void delayed_removals_send(struct api *api)
{
    struct delayed_removal *first;

    while ((first = TAILQ_FIRST(api->delayed_removals)) != NULL &&
           first->due_ms <= api->http.now_ms) {
        struct gossip_command command = {.kind = GOSSIP_TELL_HOME, .to_home = first->command};

        if (!first->is_back(api, &first->command) && !api_tell_core(api, &command))
            return;
        delayed_removal_free(api, first);
    }
}
