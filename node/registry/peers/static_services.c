// SPDX-License-Identifier: Apache-2.0
/* static_services.c - keeps the services in the node's configuration registered as peers */
#include "node/registry/peers/static_services.h"

#include <stdio.h>

#include "base/mem.h"
#include "crypto/hash.h"
#include "node/registry/api/api_command.h"
#include "node/registry/peers/check_tls.h"
#include "node/registry/peers/default_address.h"
#include "node/registry/peers/peer_record.h"
#include "node/system/clock.h"
#include "node/system/log.h"
#include "node/system/net.h"

#define COMPARE_MS 1000
#define SOON_MS    20 /* while the node starts */
#define RESOLVE_MS 5000
#define RENEW_MS   30000

struct static_service {
    struct service service;
    struct ssl_ctx_st *tls;
    bool has_name;    /* the host is a name, not an IP address */
    struct addr addr; /* ADDR_NONE until the name has resolved */
    bool is_resolving, is_unresolved;
    unsigned attempts; /* to register the service since it was last listed as declared */
    uint64_t resolve_ms, renew_ms; /* when to resolve the name and to renew the lease next */
    /* While the peer is missing, the health data of its last record, and that record's home node.
     * Another node that declared the service too may have removed it during maintenance. */
    uint8_t removed[OBSERVED_MAX_BYTES];
    size_t removed_len;
    uint64_t removed_home;
};

static struct static_service *service_find(const struct static_services *services, struct span id)
{
    for (size_t i = 0; i < services->count; i++)
        if (span_equal(span_of_text(services->all[i].service.id), id))
            return &services->all[i];
    return NULL;
}

/* Reads the current record of the peer with this id. Returns NULL if there is none. */
static const struct view_peer *peer_read(const struct api *api, const char *id,
                                         struct record *record, struct health *health)
{
    const struct view_peer *peer = view_peer_find(&api->view, span_of_text(id));

    *record = (struct record){0};
    *health = (struct health){0};
    if (peer != NULL) {
        statement_record_of(peer->record, record);
        (void)health_read(record, health);
    }
    return peer;
}

/* No lease token has this hash, so no client can replace or remove the service. It includes the
 * declaring node's name, so that the node recognises the service even if it has lost its disk.
 * Releases before 1.5 hash only the ID, which an empty name gives here. */
static void token_hash_make(struct span id, const char *node_name,
                            uint8_t out[LEASE_TOKEN_HASH_BYTES])
{
    char text[PEER_ID_MAX_BYTES + NODE_NAME_MAX_BYTES + 2];
    struct hash hash;
    int len = snprintf(text, sizeof text, "%.*s%s%s", (int)id.len, (const char *)id.data,
                       node_name[0] != '\0' ? "\n" : "", node_name);

    hash_of("static-service", text, (size_t)len, &hash);
    memcpy(out, hash.bytes, LEASE_TOKEN_HASH_BYTES);
}

static bool is_declared_by(const struct record *record, const char *node_name)
{
    uint8_t hash[LEASE_TOKEN_HASH_BYTES];

    token_hash_make(record->peer.peer_id, node_name, hash);
    return memcmp(hash, record->token_hash, sizeof hash) == 0;
}

bool static_service_may_move(const struct record *record)
{
    return !is_declared_by(record, "");
}

/* --- Registering --- */

/* Returns the check that the configuration asks for. */
static struct health health_wanted(const struct static_service *entry)
{
    const struct service *service = &entry->service;
    struct health health = {.is_static = true};

    if (service->check == SERVICE_UNCHECKED)
        return health;
    if (entry->addr.family == ADDR_NONE) {
        health.sight = SEEN_NO_ADDRESS;
        return health;
    }
    health = service_health(service);
    health.at = entry->addr;
    health.at.port = service->check_port;
    return health;
}

/* The core does not reply to these registrations, so a refusal shows only in the registry. */
static void service_count_attempt(struct static_service *entry, bool is_listed)
{
    entry->attempts = is_listed ? 0 : entry->attempts + 1;
    if (entry->attempts == 3 && strlen(entry->service.metadata) > PEER_METADATA_SMALL_BYTES)
        log_say(LOG_LEVEL_WARNING, "service.too_large",
                "cannot register more than 512 bytes of metadata, because the cluster's quota is "
                "used up; shorten it",
                log_text("peer", entry->service.id));
}

/* Registers the service if the registry differs from the configuration, or its lease is due. */
static void service_keep(struct api *api, struct static_service *entry, uint64_t now_ms)
{
    struct gossip_registration registration = {
        .peer = service_describe(&entry->service), .has_token = true, .has_shown = true};
    struct record_change change = {.kind = RECORD_DECLARE, .registration = &registration};
    uint8_t room[OBSERVED_MAX_BYTES];
    struct record record;
    struct health known, removed;
    const struct view_peer *peer = peer_read(api, entry->service.id, &record, &known);

    if (known.is_static && known.check == CHECK_OWN && record.home != api->view.own_tag &&
        !view_peer_is_orphaned(&api->view, peer))
        return; /* another node declares it too, and holds it */
    if (entry->addr.family == ADDR_NONE && !entry->is_unresolved)
        return; /* wait for the first look-up */
    /* After a restart or takeover, the last address is in the record. */
    if (entry->addr.family == ADDR_NONE && known.is_static &&
        span_equal(record.peer.address, registration.peer.address))
        entry->addr = known.at;
    struct health health = health_wanted(entry);
    registration.seen = health_write(&health, room);
    if (health_of_seen(span_of(entry->removed, entry->removed_len), entry->removed_home, &removed))
        change.removed = &removed;
    (void)peer_record_change(api, &change);
    statement_peer_unique(&registration.peer);
    bool is_same = peer != NULL && peer_description_is_same(&record.peer, &registration.peer);
    service_count_attempt(entry, is_same);
    /* While another node reaches the service, the core takes it back only if this one does too. It
     * does not recognise a service that this node declared before it lost its identity. */
    if (is_same && known.is_static && known.check == CHECK_TAKEN_OVER &&
        record.home != api->view.own_tag && health_is_same_check(&known, &health) &&
        !health_is_failed_check(known.sight) && !view_peer_is_orphaned(&api->view, peer) &&
        (record.peer.placement.origin == placement_origin(api->view.own_tag) ||
         !is_declared_by(&record, api->options.name)))
        return;
    if (is_same && view_lease_of(&api->view, peer) != NULL && now_ms < entry->renew_ms &&
        span_equal(statement_observed(&record), registration.seen))
        return;
    default_address_place(api, &registration);
    token_hash_make(registration.peer.peer_id, api->options.name, registration.token_hash);
    memcpy(registration.shown_hash, record.token_hash, LEASE_TOKEN_HASH_BYTES);
    if (api_tell_core(
            api, &(struct gossip_command){.kind = GOSSIP_REGISTER, .registration = &registration}))
        entry->renew_ms = now_ms + RENEW_MS;
}

/* Deregisters the peer if it is a static service that this node no longer declares, and that it
 * holds itself or another node has taken over from it. */
static void leftover_remove(struct static_services *services, const struct record *record)
{
    struct api *api = services->api;
    struct gossip_command command = {
        .kind = GOSSIP_TELL_HOME,
        .to_home = {.kind = COMMAND_DEREGISTER, .peer_id = record->peer.peer_id, .has_token = true},
    };
    struct health health;

    if (!health_read(record, &health) || !health.is_static ||
        service_find(services, record->peer.peer_id) != NULL ||
        view_peer_find(&api->view, record->peer.peer_id) == NULL)
        return;
    if (health.check != CHECK_OWN
            ? health.check != CHECK_TAKEN_OVER || !is_declared_by(record, api->options.name)
            : record->home != api->view.own_tag)
        return;
    memcpy(command.to_home.token_hash, record->token_hash, LEASE_TOKEN_HASH_BYTES);
    (void)api_tell_core(api, &command);
    if (!api->view.status.synced) { /* the core may refuse the command */
        services->has_leftovers = true;
        loop_timer_start(&services->timer, SOON_MS);
    }
}

static void leftovers_remove(struct static_services *services)
{
    const struct peer_order *peers = &services->api->view.peers;
    struct peer_order_place place = {0};
    struct record record;

    services->has_leftovers = false;
    for (size_t i = 0; i < peers->count; i++) {
        statement_record_of(peer_order_any(peers, &place)->record, &record);
        leftover_remove(services, &record);
    }
}

/* --- Host names --- */

/* Chooses one of a name's addresses: the current one while it passes its check, and otherwise the
 * next. That way "localhost" works for a server that listens on only one of its two addresses. */
static void address_choose(const struct api *api, struct static_service *entry,
                           const struct resolver_answer *answer)
{
    const struct addr *ipv4 = net_of_family(answer->addrs, answer->count, ADDR_IPV4);
    struct record record;
    struct health health;

    (void)peer_read(api, entry->service.id, &record, &health);
    bool is_failing = health_state_of(health.sight) == HEALTH_UNHEALTHY;
    for (size_t i = 0; i < answer->count; i++)
        if (addr_equal(&answer->addrs[i], &entry->addr)) {
            entry->addr = answer->addrs[(i + is_failing) % answer->count];
            return;
        }
    entry->addr = ipv4 != NULL ? *ipv4 : answer->addrs[0];
}

/* If a name stops resolving, the service keeps its last address, and its check decides. */
static void services_on_answer(void *context)
{
    struct static_services *services = context;
    struct resolver_answer answer;

    while (resolver_next(services->resolver, &answer)) {
        struct static_service *entry = answer.subject;

        if (answer.count > 0)
            address_choose(services->api, entry, &answer);
        else if (!entry->is_unresolved)
            log_say(LOG_LEVEL_WARNING, "service.unresolved",
                    "cannot resolve the host name of a static service; retrying",
                    log_text("peer", entry->service.id), log_text("host", answer.endpoint.host),
                    log_text("error", answer.error));
        entry->is_unresolved = answer.count == 0;
        entry->is_resolving = false;
    }
    loop_timer_start(&services->timer, 0);
}

static void service_resolve(struct static_services *services, struct static_service *entry,
                            uint64_t now_ms)
{
    if (!entry->has_name || entry->is_resolving || now_ms < entry->resolve_ms ||
        !resolver_has_room(services->resolver, 1))
        return;
    entry->is_resolving = true;
    entry->resolve_ms = now_ms + RESOLVE_MS;
    (void)resolver_ask(services->resolver, &entry->service.endpoint, entry);
}

/* --- The list --- */

static void services_on_time(void *context)
{
    struct static_services *services = context;
    bool is_synced = services->api->view.status.synced;
    uint64_t now_ms = clock_mono_ms();

    for (size_t i = 0; i < services->count; i++) {
        service_resolve(services, &services->all[i], now_ms);
        if (is_synced)
            service_keep(services->api, &services->all[i], now_ms);
    }
    if (is_synced && services->has_leftovers)
        leftovers_remove(services);
    if (services->count > 0 || services->has_leftovers)
        loop_timer_start(&services->timer, is_synced ? COMPARE_MS : SOON_MS);
}

/* A loopback address names a different service on every node, so its id also names the node. */
static void id_make_local(struct static_service *entry, const char *node_name)
{
    struct service *service = &entry->service;
    bool is_local = entry->has_name ? strcmp(service->endpoint.host, "localhost") == 0
                                    : net_is_loopback(&entry->addr);
    size_t len = strlen(service->id);

    if (is_local && !service->has_id)
        snprintf(service->id + len, sizeof service->id - len, "-%s", node_name);
}

static void entry_make(struct static_services *services, const struct static_services *before,
                       const char *text)
{
    struct static_service *entry = &services->all[services->count];
    const struct service *service = &entry->service;
    char error[SERVICE_ERROR_BYTES];

    if (!service_read(&entry->service, text, error))
        return;
    services->count++;
    entry->has_name = !resolver_is_literal(&service->endpoint, &entry->addr);
    if (entry->has_name)
        entry->addr = (struct addr){0};
    id_make_local(entry, services->api->options.name);
    const struct static_service *known = service_find(before, span_of_text(service->id));
    if (known != NULL && entry->has_name && known->addr.port == service->endpoint.port &&
        strcmp(known->service.endpoint.host, service->endpoint.host) == 0)
        entry->addr = known->addr;
    if (service->check != SERVICE_HTTPS)
        return;
    if (service->skips_verify || service->authorities[0] != '\0')
        entry->tls = check_tls_settings_new(!service->skips_verify, service->authorities);
    else if (services->system_tls == NULL)
        services->system_tls = check_tls_settings_new(true, "");
}

static void entries_free(struct static_services *services)
{
    resolver_free(services->resolver); /* its answers point to the entries */
    for (size_t i = 0; i < services->count; i++)
        check_tls_settings_free(services->all[i].tls);
    check_tls_settings_free(services->system_tls);
    mem_free(services->all);
}

void static_services_set(struct static_services *services, struct api *api, struct loop *loop,
                         const struct service_list *list)
{
    struct static_services before = *services;
    struct record record;
    struct health health;

    if (services->api == NULL)
        loop_timer_init(&services->timer, loop, services_on_time, services);
    services->api = api;
    services->count = 0;
    services->system_tls = NULL;
    services->all = list->count > 0 ? mem_alloc(list->count * sizeof *services->all) : NULL;
    services->resolver = list->count > 0 ? resolver_new(loop, services_on_answer, services) : NULL;
    for (size_t i = 0, at = 0; i < list->count; i++, at += strlen(list->texts + at) + 1)
        entry_make(services, &before, list->texts + at);
    for (size_t i = 0; i < before.count; i++)
        if (peer_read(api, before.all[i].service.id, &record, &health) != NULL)
            leftover_remove(services, &record);
    entries_free(&before);
    loop_timer_start(&services->timer, 0);
}

void static_services_free(struct static_services *services)
{
    if (services->api == NULL)
        return;
    loop_timer_stop(&services->timer);
    entries_free(services);
}

/* A restart restores the leases of the previous run, including services that have been removed from
 * the configuration since. It also remembers expiries, which remove a service that another node has
 * declared in the meantime, so register a missing service at once. */
void static_services_on_update(struct static_services *services, const struct record *record)
{
    if (services->api == NULL)
        return;
    leftover_remove(services, record);
    if (services->count == 0 || view_peer_find(&services->api->view, record->peer.peer_id) != NULL)
        return;
    struct static_service *entry = service_find(services, record->peer.peer_id);
    struct span data = statement_observed(record);

    if (entry == NULL)
        return;
    entry->removed_len = data.len <= sizeof entry->removed && record->machine == 0 ? data.len : 0;
    entry->removed_home = record->home;
    if (entry->removed_len > 0)
        memcpy(entry->removed, data.data, data.len);
    loop_timer_start(&services->timer, 0);
}

struct ssl_ctx_st *static_services_tls(const struct static_services *services, struct span peer_id)
{
    const struct static_service *entry = service_find(services, peer_id);

    if (entry == NULL)
        return NULL;
    return entry->service.skips_verify || entry->service.authorities[0] != '\0'
               ? entry->tls
               : services->system_tls;
}
