// SPDX-License-Identifier: Apache-2.0
/* traefik.c - writes the configuration for Traefik's HTTP provider, as one kind of search */
#include "node/registry/lists/traefik.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/json_scan.h"
#include "node/cluster/known_services.h"
#include "node/cluster/view/selection.h"
#include "node/registry/api/api_answer.h"
#include "node/registry/lists/search.h"
#include "node/system/log.h"

#define NAME_BYTES (PEER_ARCHETYPE_MAX_BYTES + 1)

/* --- Names --- */

/* Reads the name at offset *at of a comma-separated list, and leaves *at at its start. Skips empty
 * names. Returns false at the end. */
static bool name_read(struct span list, size_t *at, struct span *name)
{
    while (*at < list.len && list.data[*at] == ',')
        ++*at;
    if (*at >= list.len)
        return false;
    const uint8_t *begin = list.data + *at, *comma = memchr(begin, ',', list.len - *at);
    *name = span_of(begin, comma != NULL ? (size_t)(comma - begin) : list.len - *at);
    return true;
}

/* Returns true if the name has no character with a special meaning in Traefik's rules or
 * references, such as "`" and "@". */
static bool name_is_safe(struct span name, size_t max_bytes)
{
    for (size_t i = 0; i < name.len; i++)
        if (!isalnum(name.data[i]) && name.data[i] != '-' && name.data[i] != '_' &&
            name.data[i] != '.')
            return false;
    return name.len <= max_bytes;
}

bool traefik_check_query(struct api *api, struct http_exchange *exchange)
{
    struct span name;

    for (size_t at = 0; name_read(api->query.services, &at, &name); at += name.len)
        if (!name_is_safe(name, PEER_ARCHETYPE_MAX_BYTES)) {
            api_error(api, exchange, 400,
                      "path: archetypes for Traefik may contain only letters, digits, -, _ and .");
            return false;
        }
    if (!name_is_safe(api->query.domain, PEER_ADDRESS_MAX_BYTES))
        api_error(api, exchange, 400, "domain: must be a domain name, such as example.com");
    else if (api->query.services.len == 0 && api->view.archetypes.count > TRAEFIK_SERVICES_MAX)
        api_error(api, exchange, 503, "too many archetypes; name the services in the path");
    else
        return true;
    return false;
}

static void name_add(struct buffer *names, struct span name)
{
    if (!name_is_safe(name, PEER_ARCHETYPE_MAX_BYTES))
        return;
    buffer_add_span(names, name);
    buffer_add(names, ",", 1);
}

static void names_collect(const struct api *api, struct buffer *names)
{
    const struct view_archetype *archetype;
    char entry[NAME_BYTES + 2];
    struct span name;

    buffer_init(names, SIZE_MAX / 2);
    buffer_add(names, ",", 1);
    for (size_t at = 0; name_read(api->query.services, &at, &name); at += name.len) {
        size_t len =
            (size_t)snprintf(entry, sizeof entry, ",%.*s,", (int)name.len, (const char *)name.data);

        if (memmem(names->data, names->len, entry, len) == NULL)
            buffer_add(names, entry + 1, len - 1);
    }
    if (api->query.services.len > 0)
        return;
    for (size_t at = 0; (archetype = view_archetype_next(&api->view, &at)) != NULL;)
        name_add(names, archetype->name);
    struct known_table known =
        known_services_copy(api->query.with_known ? api->options.services : NULL, false);
    for (size_t i = 0; i < known.count; i++)
        if (view_archetype_find(&api->view, span_of_text(known.entries[i].name)) == NULL)
            name_add(names, span_of_text(known.entries[i].name));
    known_table_free(&known);
}

static uint64_t host_hash(const struct view *view, struct span name)
{
    uint8_t lower[CANONICAL_NAME_MAX_BYTES];

    return view_hash(view, span_of(lower, canonical_name(name, lower)));
}

/* Offers a host name to the current service, and returns true if that has it afterwards. Traefik
 * ignores the case of host names, and would choose at random between "Web" and "web". The name that
 * comes last in ASCII order gets the host, so one without capitals always does. */
static bool host_claim(const struct view *view, struct traefik_list *list, size_t len)
{
    char *name = list->names.data + list->at, *owner;
    uint64_t hash = host_hash(view, span_of(name, len));

    TABLE_FOREACH(owner, &list->hosts, hash)
        if (strncasecmp(owner, name, len + 1) == 0) /* includes the comma */
            break;
    if (owner != NULL && memcmp(owner, name, len) >= 0)
        return owner == name;
    if (owner != NULL)
        table_remove(&list->hosts, hash, owner);
    table_add(&list->hosts, hash, name);
    return true;
}

/* --- Services --- */

static struct traefik_mark mark_of(const struct json_writer *json)
{
    return (struct traefik_mark){*json, json->out->len};
}

static void mark_return(struct json_writer *json, struct traefik_mark mark)
{
    *json = mark.json;
    json->out->len = mark.len;
}

/* Returns the scheme that the peer declares in its metadata, or else the one that its health check
 * uses on the same port. */
static const char *scheme_of(const struct record *record)
{
    static const char *const schemes[] = {"http", "https", "h2c"};
    struct span declared = json_scan_member(record->peer.metadata, "scheme");
    struct health health;

    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++)
        if (declared.len > 0 && json_scan_equals(declared, span_of_text(schemes[i])))
            return schemes[i];
    (void)health_read(record, &health);
    return health.uses_tls && health.at.port == record->peer.port ? "https" : "http";
}

/* Adds the peer to the current service, unless that has servers of a better grade. A peer of a
 * better grade replaces all servers so far, so that one pass is enough. */
static void server_put(const struct api *api, struct listing *listing, const struct view_peer *peer)
{
    struct traefik_list *list = &listing->traefik;
    enum choice_grade grade = choice_grade_of_server(&api->view, peer, api->query.peers.is_remote);
    char target[TARGET_BYTES], url[TARGET_BYTES + sizeof "https://"];
    struct record record;

    statement_record_of(peer->record, &record);
    if (grade > list->grade || !target_write(target, &record.peer, "%25"))
        return;
    list->has_peer = listing->has_target = true;
    if (grade == CHOICE_NEVER)
        return;
    if (grade < list->grade)
        mark_return(&listing->json, list->servers);
    list->grade = grade;
    snprintf(url, sizeof url, "%s://%s", scheme_of(&record), target);
    writer_object_open(&listing->json);
    writer_put_string(&listing->json, "url", url);
    if (record.peer.weight > 0 && !api->query.omits_weights)
        writer_put_number(&listing->json, "weight", record.peer.weight);
    writer_object_close(&listing->json);
}

static void service_open(struct listing *listing, const char *name)
{
    struct traefik_list *list = &listing->traefik;

    list->service = mark_of(&listing->json);
    writer_put_object(&listing->json, name);
    writer_put_object(&listing->json, "loadBalancer");
    writer_put_array(&listing->json, "servers");
    list->servers = mark_of(&listing->json);
    list->grade = CHOICE_NEVER;
    list->has_peer = false;
    list->is_in_service = true;
}

/* Ends the current service. Without a peer, it stays if the request names it. It also stays if it
 * is known, except with known=false, but gets no router, since no filter can apply to it. */
static void service_close(const struct api *api, struct listing *listing, size_t name_len)
{
    struct traefik_list *list = &listing->traefik;

    writer_array_close(&listing->json);
    writer_object_close(&listing->json);
    writer_object_close(&listing->json);
    if (list->has_peer || api->query.services.len > 0) {
        listing->count++;
        if (api->query.domain.len > 0)
            (void)host_claim(&api->view, list, name_len);
    } else {
        struct span name = span_of(list->names.data + list->at, name_len);

        if (api->query.with_known &&
            known_services_find(api->options.services, name, &(uint32_t){0}))
            listing->count++;
        else
            mark_return(&listing->json, list->service);
        memset(list->names.data + list->at, ',', name_len);
    }
    list->is_in_service = false;
    blob_release(listing->last);
    listing->last = NULL;
}

/* Writes or continues a service. Returns false if the step's time runs out first. */
static bool servers_put(const struct api *api, struct listing *listing, const char *name)
{
    struct peer_query query = {.archetypes = {span_of_text(name)}, .archetype_count = 1};
    struct selection selection;
    const struct view_peer *peer;

    if (!listing->traefik.is_in_service)
        service_open(listing, name);
    selection_begin(&selection, &api->view, &query, search_place(&query, listing));
    while ((peer = selection_next(&selection)) != NULL) {
        if (selection_matches(&api->view, &api->query.peers, peer))
            server_put(api, listing, peer);
        if (search_step_is_over(api, listing)) {
            search_continue_after(listing, peer->record);
            return false;
        }
    }
    service_close(api, listing, strlen(name));
    return true;
}

/* --- The whole response --- */

static void router_put(const struct api *api, struct listing *listing, const char *name)
{
    static struct log_limit limit;
    char rule[NAME_BYTES + PEER_ADDRESS_MAX_BYTES + sizeof "Host(`.`)"];
    struct json_writer *json = &listing->json;
    uint64_t repeated;

    if (!host_claim(&api->view, &listing->traefik, strlen(name))) {
        if (log_limit_pass(&limit, api->http.now_ms, &repeated))
            log_say(LOG_LEVEL_WARNING, "traefik.host_conflict",
                    "an archetype gets no router, because another one differs only in case; "
                    "rename one of them",
                    log_text("archetype", name), log_number("repeated", repeated));
        return;
    }
    snprintf(rule, sizeof rule, "Host(`%s.%.*s`)", name, (int)api->query.domain.len,
             (const char *)api->query.domain.data);
    writer_put_object(json, name);
    writer_put_string(json, "rule", rule);
    writer_put_string(json, "service", name);
    writer_object_close(json);
}

/* Writes the remaining services, or the remaining routers. Returns false if time runs out first. */
static bool section_put(const struct api *api, struct listing *listing)
{
    struct traefik_list *list = &listing->traefik;
    char text[NAME_BYTES];
    struct span name;

    while (name_read(buffer_span(&list->names), &list->at, &name)) {
        snprintf(text, sizeof text, "%.*s", (int)name.len, (const char *)name.data);
        if (list->is_in_routers)
            router_put(api, listing, text);
        else if (!servers_put(api, listing, text))
            return false;
        list->at += name.len;
        if (search_step_is_over(api, listing))
            return false;
    }
    writer_object_close(&listing->json);
    return true;
}

void traefik_begin(struct api *api, struct listing *listing)
{
    names_collect(api, &listing->traefik.names);
    api_json_begin(api, &listing->json);
    listing->traefik.document = mark_of(&listing->json);
    writer_put_object(&listing->json, "http");
    writer_put_object(&listing->json, "services");
}

bool traefik_advance(struct api *api, struct listing *listing)
{
    struct traefik_list *list = &listing->traefik;

    if (!section_put(api, listing))
        return false;
    if (list->hosts.count > 0 && !list->is_in_routers) {
        list->is_in_routers = true;
        list->at = 0;
        writer_put_object(&listing->json, "routers");
        if (!section_put(api, listing))
            return false;
    }
    writer_object_close(&listing->json);
    /* Traefik rejects an empty section, and would then keep the last service's servers. */
    if (listing->count == 0)
        mark_return(&listing->json, list->document);
    api_json_end(&listing->json);
    return true;
}
