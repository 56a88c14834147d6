// SPDX-License-Identifier: Apache-2.0
/* addon.h - how a feature that service discovery does not need plugs into the node
 *
 * An add-on describes itself in a struct addon, and node/daemon/app/addon_table.c lists them all.
 * Each HTTP thread starts the add-ons that are on, and calls their hooks in the order of the table.
 * The routes, WebSocket types and metrics of an add-on that is off are still known. */
#pragma once

#include "node/registry/api/api.h"
#include "node/registry/api/route.h"

struct connect_hooks;
struct loop;
struct node_problems;

/* Lets an add-on postpone some events of the gossip core, while others overtake them. */
struct event_delay {
    /* Returns true if the add-on keeps the event, and will return it from `next`. */
    bool (*wait)(struct api *, const struct gossip_event *);
    /* Returns an event that has finished waiting, or NULL. `done` follows once it is applied. */
    const struct gossip_event *(*next)(struct api *);
    void (*done)(struct api *);
    size_t (*count)(const struct api *);
};

/* One series in /metrics. Series of the same metric have consecutive positions. */
struct addon_metric {
    unsigned position; /* unique among all add-ons; orders /metrics, and is for addon_stat_set */
    const char *name, *type, *help;
    const char *labels; /* in braces, or "" */
};
#define ADDON_METRICS_MAX (HTTP_STATS_OTHERS - API_STATS)
#define addon_stat_set(api, position, value) \
    stat_set(&(api)->http.stats->others[API_STATS + (position)], value)

/* Everything but the name is optional. Arrays end with an element of zeros. */
struct addon {
    const char *name; /* entries with the same name are turned off together */
    /* Its bit in the field `disabled` that each node announces (docs/internals/protocol.md). */
    uint16_t flag;
    bool refuses_when_off; /* it is always started, because work may arrive anyway */
    /* Earlier entries whose state this one uses. They are started for it even if they are off. */
    const struct addon *needs[2];
    const struct route *routes;
    const struct addon_metric *metrics;
    const struct connect_hooks *connect; /* its part of the WebSocket API */
    const struct event_delay *event_delay;
    bool accepts_channels; /* `begin` takes over api_options.channel_listeners */

    void (*init)(struct api *);
    /* Opens files and sockets. Runs only on the first HTTP thread, before the first event. */
    void (*begin)(struct api *, struct loop *);
    void (*free)(struct api *); /* in reverse order */
    /* Gets a request that has no route, without a caller. Returns true if it will respond. */
    bool (*on_unknown_path)(struct api *, const struct api_call *, struct span path);

    /* Each event of the gossip core passes three hooks: directly after the view has changed, after
     * watchers and WebSockets have been told, and after health checks have been updated. */
    void (*on_view_change)(struct api *, const struct gossip_event *);
    /* `record` is the decoded record of an event about a peer, and otherwise NULL. */
    void (*on_event)(struct api *, const struct gossip_event *, const struct record *record);
    void (*after_event)(struct api *, const struct gossip_event *);
    /* Returns true if the reply is to one of the add-on's own commands. */
    bool (*on_reply)(struct api *, const struct gossip_reply *);
    /* Gets control messages of all kinds that the node itself does not know, on the first thread.
     */
    void (*on_control_message)(struct api *, uint64_t node, uint8_t kind, struct span text);
    /* Control messages to or from the node may have been lost. If `is_gone`, it has died or
     * restarted. */
    void (*on_node_lost)(struct api *, uint64_t node, bool is_gone);

    /* Each loop iteration serves the connections, calls `turn`, serves them again, and calls
     * `flush`. Both return how many milliseconds the next iteration can wait, or UINT64_MAX. */
    uint64_t (*turn)(struct api *);
    uint64_t (*flush)(struct api *);
    void (*on_time)(struct api *); /* twice a second, while clients are connected */
    void (*publish)(struct api *); /* updates the metrics */
    void (*put_usage)(const struct api *, struct json_writer *); /* adds members to /v1/usage */
    void (*find_problems)(struct api *, struct node_problems *); /* on the first thread */

    /* The phases of a shutdown: accept nothing new, give up unfinished work, and respond with 503
     * to all requests that still wait. */
    void (*stop)(struct api *);
    void (*expire_all)(struct api *);
    void (*refuse_all)(struct api *, unsigned status, const char *text);
};

/* Declares `at`, and points it to each element of a NULL-terminated list of add-ons. */
/* NOLINTNEXTLINE(bugprone-macro-parentheses): `at` is the name in a declaration */
#define ADDON_FOREACH(at, list) for (const struct addon *const *at = (list); *at != NULL; at++)
/* Calls a hook of all started add-ons. The arguments begin with the struct api. */
#define ADDONS_CALL(api, hook, ...)          \
    do {                                     \
        ADDON_FOREACH(each_, (api)->addons)  \
            if ((*each_)->hook != NULL)      \
                (*each_)->hook(__VA_ARGS__); \
    } while (0)

/* Returns the bits of api_options.addons_off for the entries with this name. */
uint32_t addons_named(const struct addon *const *table, const char *name);
/* Returns the bits of the entries to start: those that are on, and those that they need. */
uint32_t addons_to_start(const struct addon *const *table, uint32_t off);
/* Starts the add-ons of api->options.addon_table on this thread. */
void addons_init(struct api *);
void addons_free(struct api *);
/* Returns the flags of the entries that are `off`. */
uint16_t addons_flags(const struct addon *const *table, uint32_t off);
/* Writes the field "disabled", with the names of the add-ons that have these flags. */
void addons_put_disabled(const struct api *, struct json_writer *, unsigned flags);
bool addon_is_off(const struct api *, const struct addon *);
/* Returns true if the member, which may be NULL, is running without the add-on with this flag. */
static inline bool addon_is_off_at(const struct view_member *member, unsigned flag)
{
    return member != NULL && (member->alive.disabled & flag) != 0 && member->state < MEMBER_DEAD;
}
/* Returns true after responding with an error if the add-on is off. NULL is never off. */
bool addon_refuse_if_off(struct api *, struct http_exchange *, const struct addon *);
/* Returns the first series of this metric in `sum`, or 0 if no add-on has it. */
uint64_t addon_metric_read(const struct addon *const *table, const struct http_stats *sum,
                           const char *name);

/* Declares `struct NAME *NAME_of(api)`, which returns a module's state on this thread, or NULL if
 * its add-on was not started. The module passes NAME_slot to addon_state_new. That variable is
 * weak, so that the header can define it. */
#define ADDON_STATE(name)                                       \
    __attribute__((weak)) size_t name##_slot;                   \
    static inline struct name *name##_of(const struct api *api) \
    {                                                           \
        return api->addon_states[name##_slot];                  \
    }                                                           \
    struct name
/* Allocates zeroed state, which the module must free. The first call for a slot assigns its number,
 * so it must precede the start of all HTTP threads. */
void *addon_state_new(struct api *, size_t *slot, size_t bytes);
