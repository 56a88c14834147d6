// SPDX-License-Identifier: Apache-2.0
/* targets.c - GET /v1/prometheus: lists peers as scrape targets, in the format of Prometheus'
 * http_sd
 *
 *     [{"targets":["192.0.2.7:9100"],"labels":{"__meta_aurora_peer_id":"printer-1",...}}]
 *
 * Labels that begin with __meta_ are available for relabelling, as with Prometheus' built-in
 * service discovery. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/json_scan.h"
#include "node/cluster/view/health.h"
#include "node/registry/api/api.h"
#include "node/registry/lists/search.h"
#include "node/registry/peers/peer_address.h"

#define LABEL_PREFIX "__meta_aurora_metadata_"

bool target_write(char out[TARGET_BYTES], const struct peer_description *peer, const char *percent)
{
    struct span clean = peer->address;

    /* Older releases accept addresses that this one refuses. */
    if (peer->port == 0 || peer_address_clean(&clean) != NULL || clean.len == 0)
        return false;
    const char *host = (const char *)clean.data, *end = host + clean.len;
    const char *mark = memchr(host, '%', clean.len), *zone = mark != NULL ? mark + 1 : end;
    bool is_ipv6 = memchr(host, ':', (size_t)(zone - host)) != NULL;

    if (mark != NULL && (!is_ipv6 || zone == end))
        return false;
    for (const char *at = zone; at < end; at++)
        if (!isalnum((uint8_t)*at) && memchr("-._", *at, 3) == NULL)
            return false;
    snprintf(out, TARGET_BYTES, is_ipv6 ? "[%.*s%s%.*s]:%u" : "%.*s%s%.*s:%u",
             (int)((mark != NULL ? mark : end) - host), host, mark != NULL ? percent : "",
             (int)(end - zone), zone, peer->port);
    return true;
}

/* Joins the archetypes with commas, and adds one at each end, so that the regular expression
 * ",name," matches any of them. Prometheus uses the same format for its own lists. */
static void put_archetypes_label(struct json_writer *json, const struct peer_description *peer)
{
    char text[PEER_ARCHETYPES_MAX * (PEER_ARCHETYPE_MAX_BYTES + 1) + 1] = ",";
    size_t len = 1;

    for (size_t i = 0; i < peer->archetype_count; i++) {
        memcpy(text + len, peer->archetypes[i].data, peer->archetypes[i].len);
        len += peer->archetypes[i].len;
        text[len++] = ',';
    }
    writer_put_text(json, "__meta_aurora_archetypes", span_of(text, len));
}

/* Adds a label for each metadata value that is not an object or array. Replaces characters that are
 * not allowed in label names with "_". */
static void put_metadata_labels(struct json_writer *json, struct span metadata)
{
    struct json_members members;
    struct json_member member;
    uint8_t room[PEER_METADATA_MAX_BYTES];
    char name[sizeof LABEL_PREFIX + PEER_METADATA_MAX_BYTES];
    struct span value, key;

    if (metadata.len == 0 || !json_scan_members_begin(&members, metadata))
        return;
    while (json_scan_members_next(&members, &member)) {
        bool is_list = member.value.data[0] == '{' || member.value.data[0] == '[';

        if (is_list || !json_scan_text(member.key, room, &key))
            continue;
        memcpy(name, LABEL_PREFIX, sizeof LABEL_PREFIX - 1);
        for (size_t i = 0; i < key.len; i++)
            name[sizeof LABEL_PREFIX - 1 + i] = isalnum(key.data[i]) ? (char)key.data[i] : '_';
        name[sizeof LABEL_PREFIX - 1 + key.len] = '\0';
        if (!json_scan_text(member.value, room, &value))
            value = member.value; /* a number, true, false or null stays as it is */
        writer_put_text(json, name, value);
    }
}

void api_target_list(struct api *api, struct listing *listing, struct view_peer *peer)
{
    struct json_writer *json = &listing->json;
    char room[NUMBER_HEX_SIZE], target[TARGET_BYTES];
    struct record record;

    if (!statement_read_record(blob_span(peer->record), &record) ||
        !target_write(target, &record.peer, "%"))
        return;
    writer_object_open(json);
    writer_put_array(json, "targets");
    writer_string(json, target);
    writer_array_close(json);
    writer_put_object(json, "labels");
    writer_put_text(json, "__meta_aurora_peer_id", record.peer.peer_id);
    writer_put_text(json, "__meta_aurora_home", view_node_name(&api->view, record.home, room));
    writer_put_string(json, "__meta_aurora_health", health_name(health_of_record(&record)));
    put_archetypes_label(json, &record.peer);
    put_metadata_labels(json, record.peer.metadata);
    writer_object_close(json);
    writer_object_close(json);
}
