// SPDX-License-Identifier: Apache-2.0
/* scan.c - writes one of Consul's lists from the view, in steps, sorted by service and peer ID */
#include "addons/consul/node/scan.h"

#include <stdlib.h>

#include "addons/consul/node/instance.h"
#include "addons/consul/node/tags.h"
#include "base/ascii.h"
#include "base/fnv.h"
#include "node/system/clock.h"

#define NAME_BYTES (PEER_ARCHETYPE_MAX_BYTES + 1)

/* Unlike /v1/traefik, this never offers another machine's loopback address. For a container, that
 * address is a random port, which may belong to another container on the client's machine. */
static enum choice_grade scan_grade_of(const struct view *view, const struct view_peer *peer)
{
    return choice_is_remote_loopback(view, peer) ? CHOICE_NEVER : choice_grade_of(view, peer);
}

/* The instances of a service's best grade get its traffic (grade.h), and all others are critical.
 * The former are passing, or have a warning if they are a last resort. Traefik uses both. */
static const char *scan_status_of(enum choice_grade grade, enum choice_grade best)
{
    if (grade > best || grade == CHOICE_NEVER)
        return "critical";
    return grade <= CHOICE_ORPHANED ? "passing" : "warning";
}

/* Adds the instance's tags to those of its service. Traefik would skip a whole service that has
 * TAG_DISABLED, so that tag is left out if another instance has routes. */
static void scan_merge_tags(struct scan *scan, const struct api *api, struct span service)
{
    bool is_routed = routing_has_service(scan->routing, service);
    struct span tag;

    if (!scan->is_listed) {
        char room[6 * NAME_BYTES]; /* an escape takes up to six bytes */
        struct json_writer json;
        struct buffer key;

        buffer_init_in(&key, room, sizeof room);
        writer_begin(&json, &key);
        writer_text(&json, service);
        writer_raw_key(&scan->json, buffer_span(&key));
        writer_array_open(&scan->json);
        scan->is_listed = true;
    }
    for (size_t at = 0; tags_next(&scan->tags, &at, &tag);) {
        uint64_t hash = view_hash(&api->view, tag);
        size_t cursor = 0;

        if (table_next(&scan->listed_tags, hash, &cursor) != NULL ||
            (is_routed && ascii_equal_nocase(tag, span_of_text(TAG_DISABLED))))
            continue;
        table_add(&scan->listed_tags, hash, scan);
        writer_text(&scan->json, tag);
    }
}

static void scan_put(struct scan *scan, const struct api *api, struct span service,
                     const struct view_peer *peer)
{
    enum choice_grade grade = scan_grade_of(&api->view, peer);
    struct instance instance = {.service = service,
                                .status = scan_status_of(grade, scan->best),
                                .is_remote_loopback = choice_is_remote_loopback(&api->view, peer),
                                .is_orphaned = grade == CHOICE_ORPHANED,
                                .tags = &scan->tags};

    statement_record_of(peer->record, &instance.record);
    if (!target_write(instance.target, &instance.record.peer, "%"))
        return;
    scan->result.is_unsettled |= grade == CHOICE_GOOD && view_peer_is_orphaned(&api->view, peer);
    scan->result.uses_routing |=
        tags_collect(&scan->tags, scan->routing, &api->view, &instance.record.peer, service);
    if (!instance_matches(api, &instance, scan->wanted))
        return;
    if (scan->wanted->list == LIST_SERVICES)
        scan_merge_tags(scan, api, service);
    else
        instance_put(api, &scan->json, &instance, scan->wanted->list);
}

/* Continues a pass over a service. Returns false if the time runs out first. */
static bool scan_pass(struct scan *scan, const struct api *api, struct span service,
                      uint64_t until_us)
{
    const struct view_archetype *archetype = view_archetype_find(&api->view, service);
    struct span after =
        scan->last != NULL ? statement_peer_id_of(blob_span(scan->last)) : span_of(NULL, 0);
    struct peer_order_place place = {0};
    const struct view_peer *peer = NULL;

    if (archetype != NULL)
        place = peer_order_after(&archetype->peers, after);
    while (archetype != NULL && (peer = peer_order_next(&archetype->peers, &place)) != NULL) {
        bool is_instance = !peer->is_unlisted && peer_contact_of(blob_span(peer->record)).port != 0;

        if (is_instance && scan->is_graded) {
            scan_put(scan, api, service, peer);
        } else if (is_instance) {
            enum choice_grade grade = scan_grade_of(&api->view, peer);

            scan->best = grade < scan->best ? grade : scan->best;
        }
        if (clock_mono_us() >= until_us)
            break;
    }
    blob_release(scan->last);
    scan->last = peer != NULL ? blob_retain(peer->record) : NULL;
    return peer == NULL;
}

static bool scan_services(struct scan *scan, const struct api *api, uint64_t until_us)
{
    for (; scan->at < scan->names.len; scan->at += NAME_BYTES) {
        struct span service = span_of_text(scan->names.data + scan->at);

        if (!scan->is_graded && !scan_pass(scan, api, service, until_us))
            return false;
        scan->is_graded = true;
        if (!scan_pass(scan, api, service, until_us))
            return false;
        if (scan->is_listed)
            writer_array_close(&scan->json);
        table_free(&scan->listed_tags);
        scan->is_listed = scan->is_graded = false;
        scan->best = CHOICE_NEVER;
    }
    return true;
}

bool scan_advance(struct scan *scan, const struct api *api, uint64_t until_us)
{
    size_t hashed = scan->body.len;
    bool is_done = scan_services(scan, api, until_us);

    if (is_done && scan->wanted->list == LIST_SERVICES)
        writer_object_close(&scan->json);
    else if (is_done)
        writer_array_close(&scan->json);
    scan->result.hash =
        fnv64_add(scan->result.hash, span_of(scan->body.data + hashed, scan->body.len - hashed));
    return is_done;
}

static void scan_add_name(struct scan *scan, const struct view_archetype *archetype)
{
    char name[NAME_BYTES] = "";

    memcpy(name, archetype->name.data, archetype->name.len);
    buffer_add(&scan->names, name, sizeof name);
}

static int scan_compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

void scan_begin(struct scan *scan, const struct api *api, const struct routing *routing,
                const struct parameters *wanted)
{
    const struct view_archetype *archetype;

    *scan = (struct scan){.wanted = wanted,
                          .routing = routing,
                          .best = CHOICE_NEVER,
                          .result = {.hash = FNV64_START,
                                     .stamp = view_stamp_of(&api->view, wanted->service),
                                     .routing_generation = routing->generation}};
    buffer_init(&scan->body, ANSWER_BODY_MAX_BYTES);
    buffer_init(&scan->tags, SIZE_MAX / 2);
    buffer_init(&scan->names, SIZE_MAX / 2);
    if (wanted->service.len == 0)
        for (size_t at = 0; (archetype = view_archetype_next(&api->view, &at)) != NULL;)
            scan_add_name(scan, archetype);
    else if ((archetype = view_archetype_find(&api->view, wanted->service)) != NULL)
        scan_add_name(scan, archetype);
    if (scan->names.len > 0)
        qsort(scan->names.data, scan->names.len / NAME_BYTES, NAME_BYTES, scan_compare_names);
    writer_begin(&scan->json, &scan->body);
    if (wanted->list == LIST_SERVICES)
        writer_object_open(&scan->json);
    else
        writer_array_open(&scan->json);
}

void scan_end(struct scan *scan)
{
    buffer_free(&scan->body);
    buffer_free(&scan->tags);
    buffer_free(&scan->names);
    table_free(&scan->listed_tags);
    blob_release(scan->last);
    *scan = (struct scan){0};
}
