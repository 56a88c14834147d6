// SPDX-License-Identifier: Apache-2.0
/* labels.c - reads `metadata.labels` of a peer, and recognizes Traefik's labels among them */
#include "addons/consul/node/labels.h"

#include <ctype.h>

#include "base/ascii.h"
#include "base/buffer.h"
#include "base/fnv.h"
#include "base/json_scan.h"
#include "base/mem.h"

#define IMPLICIT_MAX   4 /* a service for each of three protocols, and an HTTP router */
#define IMPLICIT_BYTES (sizeof "traefik.http.services.." + PEER_ARCHETYPE_MAX_BYTES)

static bool label_part_is(struct span part, const char *text)
{
    return ascii_equal_nocase(part, span_of_text(text));
}

static uint64_t labels_hash_part(uint64_t hash, struct span part)
{
    for (size_t i = 0; i < part.len; i++)
        hash = fnv64_add(hash, span_of(&(uint8_t){ascii_lower(part.data[i])}, 1));
    return fnv64_add(hash, span_of(".", 1));
}

uint64_t labels_hash_name(struct span protocol, struct span kind, struct span name)
{
    return fnv64_add(labels_hash_part(labels_hash_part(FNV64_START, protocol), kind), name);
}

/* Splits a key of the form traefik.PROTOCOL.KIND.NAME.FIELD. Traefik ignores the case of all parts
 * but NAME. */
static struct label label_parse(struct span key)
{
    struct label label = {.key = key, .field = key, .name_hash = FNV64_START};

    if (!label_part_is(take_until(&label.field, '.'), "traefik") || label.field.len == 0)
        return label;
    struct span protocol = take_until(&label.field, '.'), kind = take_until(&label.field, '.');
    struct span name = take_until(&label.field, '.');
    label.kind = label_part_is(key, "traefik.enable") ? LABEL_ENABLE
                 : name.len == 0                      ? LABEL_SETTING
                 : label_part_is(kind, "routers")     ? LABEL_ROUTER
                 : label_part_is(kind, "services")    ? LABEL_SERVICE
                                                      : LABEL_SHARED;
    label.is_http = label_part_is(protocol, "http");
    label.name = span_of(key.data, (size_t)(name.data - key.data) + name.len);
    label.name_hash = labels_hash_name(protocol, kind, name);
    return label;
}

/* Appends a JSON string's content, or the JSON text of any other value, and returns the copy. */
static struct span label_copy(struct buffer *room, struct span json)
{
    uint8_t *copy = (uint8_t *)buffer_extend(room, json.len);
    struct span text;

    if (!json_scan_text(json, copy, &text))
        text = json;
    return span_of(memmove(copy, text.data, text.len), text.len);
}

static bool labels_have_prefix(const struct labels *labels, const char *prefix)
{
    size_t len = strlen(prefix);

    for (const struct label *one = labels->all; one < labels->all + labels->count; one++)
        if (one->key.len > len && label_part_is(span_of(one->key.data, len), prefix))
            return true;
    return false;
}

/* Adds the name that Traefik uses if no label has this prefix: the words of the service's name,
 * joined by dashes. */
static void labels_imply(struct labels *labels, struct buffer *room, const char *prefix,
                         struct span service)
{
    size_t begin = room->len;
    bool is_in_word = false;

    if (labels_have_prefix(labels, prefix))
        return;
    buffer_add_text(room, prefix);
    for (size_t i = 0; i < service.len; i++) {
        bool is_letter = isalnum(service.data[i]) || service.data[i] >= 0x80;

        buffer_add(room, "-", is_letter && !is_in_word && room->len > begin + strlen(prefix));
        buffer_add(room, service.data + i, is_letter);
        is_in_word = is_letter;
    }
    labels->all[labels->count] = label_parse(span_of(room->data + begin, room->len - begin));
    labels->all[labels->count++].is_implicit = true;
}

static void labels_imply_all(struct labels *labels, struct buffer *room, struct span service)
{
    bool has_tcp = labels_have_prefix(labels, "traefik.tcp.");
    bool has_udp = labels_have_prefix(labels, "traefik.udp.");

    if (labels_have_prefix(labels, "traefik.http.") || !(has_tcp || has_udp)) {
        labels_imply(labels, room, "traefik.http.routers.", service);
        labels_imply(labels, room, "traefik.http.services.", service);
    }
    if (has_tcp)
        labels_imply(labels, room, "traefik.tcp.services.", service);
    if (has_udp)
        labels_imply(labels, room, "traefik.udp.services.", service);
}

static struct span labels_copy_name(struct buffer *room, struct span metadata, const char *key)
{
    struct span json = json_scan_member(metadata, key);

    return json.len > 0 && json.data[0] == '"' ? label_copy(room, json) : span_of("", 0);
}

static struct labels *labels_parse(const struct peer_description *peer, bool wants_names)
{
    struct span object = json_scan_member(peer->metadata, "labels");
    size_t max = IMPLICIT_MAX, room_bytes = peer->metadata.len + IMPLICIT_MAX * IMPLICIT_BYTES;
    struct json_members members, counted;
    struct json_member member;
    struct buffer room;
    bool is_disabled = false;

    if (object.len == 0 || peer->archetype_count == 0 || !json_scan_members_begin(&members, object))
        return NULL;
    for (counted = members; json_scan_members_next(&counted, &member);)
        max++;
    struct labels *labels = mem_alloc(sizeof *labels + max * sizeof(struct label) + room_bytes);
    buffer_init_in(&room, (char *)(labels->all + max), room_bytes);
    while (json_scan_members_next(&members, &member)) {
        struct label *label = &labels->all[labels->count++];

        *label = label_parse(label_copy(&room, member.key));
        label->value = label_copy(&room, member.value);
        labels->has_provider |=
            label->kind >= LABEL_ROUTER && memchr(label->value.data, '@', label->value.len) != NULL;
        labels->is_routed |= label->kind != LABEL_PLAIN;
        is_disabled |= label->kind == LABEL_ENABLE && label_part_is(label->value, "false");
    }
    labels->is_routed &= !is_disabled;
    if (labels->is_routed)
        labels_imply_all(labels, &room, peer->archetypes[0]);
    if (labels->is_routed && wants_names) {
        labels->container = labels_copy_name(&room, peer->metadata, "container");
        labels->compose_project = labels_copy_name(&room, peer->metadata, "compose_project");
        labels->compose_service = labels_copy_name(&room, peer->metadata, "compose_service");
        struct span list = json_scan_member(peer->metadata, "compose_middlewares");
        labels->compose_middlewares = list.len > 0 ? label_copy(&room, list) : span_of("", 0);
    }
    return labels;
}

struct labels *labels_read(const struct peer_description *peer)
{
    return labels_parse(peer, false);
}

struct labels *labels_read_with_names(const struct peer_description *peer)
{
    return labels_parse(peer, true);
}

bool labels_define(const struct labels *labels, uint64_t name_hash)
{
    for (const struct label *one = labels->all; one < labels->all + labels->count; one++)
        if (one->name_hash == name_hash)
            return true;
    return false;
}

bool labels_is_first(const struct labels *labels, const struct label *label)
{
    const struct label *first = labels->all;

    while (first->name_hash != label->name_hash)
        first++;
    return first == label;
}

const struct label *labels_find(const struct labels *labels, const struct label *like)
{
    for (const struct label *one = labels->all; one < labels->all + labels->count; one++)
        if (one->name_hash == like->name_hash && ascii_equal_nocase(one->field, like->field))
            return one;
    return NULL;
}

bool labels_field_begins(const struct label *label, const char *text)
{
    size_t len = strlen(text);

    return label->field.len >= len && label_part_is(span_of(label->field.data, len), text);
}

static bool label_is_inherited(const struct label *label)
{
    return label->kind >= LABEL_SETTING && !label->is_implicit;
}

static bool label_keeps_value(const struct label *label)
{
    return label->kind == LABEL_SERVICE && labels_field_begins(label, SERVER_FIELDS);
}

uint64_t labels_digest(const struct labels *labels)
{
    uint64_t hash = FNV64_START;

    for (const struct label *one = labels->all; one < labels->all + labels->count; one++) {
        if (!label_is_inherited(one))
            continue;
        hash = fnv64_add(fnv64_add(hash, one->key), span_of("=", 1));
        if (!label_keeps_value(one))
            hash = fnv64_add(fnv64_add(hash, one->value), span_of("", 1));
    }
    return hash;
}

const struct label *labels_find_difference(const struct labels *labels, const struct labels *other)
{
    for (const struct label *one = labels->all; one < labels->all + labels->count; one++) {
        const struct label *same = label_is_inherited(one) ? labels_find(other, one) : one;

        if (same == NULL || !(label_keeps_value(one) || span_equal(same->value, one->value)))
            return one;
    }
    return NULL;
}
