// SPDX-License-Identifier: Apache-2.0
/* listings.c - applies the engine's list of containers and the node's list of peers, without any
 * I/O */
#include "tools/containers/listings.h"

#include "base/digits.h"
#include "base/fnv.h"
#include "base/json_scan.h"
#include "gossip/base/limits.h"
#include "tools/client/memory.h"
#include "tools/containers/labels.h"
#include "tools/containers/project.h"

#define TEXT_BYTES (6 * PEER_ID_MAX_BYTES + 3) /* a peer ID in which every byte is escaped */

/* Finds the members with these keys, in one pass. The list of keys ends with NULL. */
static void listing_pick(struct span object, const char *const *keys, struct span *values)
{
    struct json_members members;
    struct json_member member;

    if (!json_scan_members_begin(&members, object))
        return;
    while (json_scan_members_next(&members, &member))
        for (size_t i = 0; keys[i] != NULL; i++)
            if (span_equal(span_of(member.key.data + 1, member.key.len - 2), span_of_text(keys[i])))
                values[i] = member.value;
}

/* Decodes a JSON string into `room`. Returns "" for any other value. */
static const char *listing_text(struct span value, char room[TEXT_BYTES])
{
    struct span text;

    if (value.len == 0 || value.len >= TEXT_BYTES || !json_scan_text(value, (uint8_t *)room, &text))
        return "";
    memmove(room, text.data, text.len);
    room[text.len] = '\0';
    return room;
}

/* --- Containers --- */

enum { ENTRY_ID, ENTRY_NAMES, ENTRY_STATE, ENTRY_STATUS, ENTRY_PORTS, ENTRY_FIELDS };

/* Hashes what can change a running container's registration. Of a status such as "Up 5 minutes
 * (healthy)", that is only the health. The engine lists the ports in a random order. */
static uint64_t listing_fingerprint(const struct span fields[ENTRY_FIELDS])
{
    struct span health = fields[ENTRY_STATUS], port;
    struct json_members ports;

    (void)take_until(&health, '(');
    uint64_t hash = fnv64_add(FNV64_START, fields[ENTRY_NAMES]);
    hash = fnv64_add(fnv64_add(hash, fields[ENTRY_STATE]), health);
    if (json_scan_elements_begin(&ports, fields[ENTRY_PORTS]))
        while (json_scan_elements_next(&ports, &port))
            hash += fnv64_add(FNV64_START, port);
    return hash;
}

/* The list only decides which containers are inspected, so it does no harm if an event has
 * overtaken it. A stopping container is inspected each time, since it may have started again. */
bool listing_apply_containers(struct container_list *list, struct span text)
{
    static const char *const keys[] = {"Id", "Names", "State", "Status", "Ports", NULL};
    struct container *container;
    struct json_members entries;
    struct span entry;

    if (!json_scan_is_valid(text, NULL) || !json_scan_elements_begin(&entries, text))
        return false;
    TAILQ_FOREACH(container, list, link) {
        container->is_in_list = false;
    }
    while (json_scan_elements_next(&entries, &entry)) {
        struct span fields[ENTRY_FIELDS] = {{0}};
        char room[TEXT_BYTES];

        listing_pick(entry, keys, fields);
        if ((container = container_get(list, listing_text(fields[ENTRY_ID], room))) == NULL)
            continue;
        uint64_t fingerprint = listing_fingerprint(fields);
        container->needs_inspection |= fingerprint != container->fingerprint;
        container->fingerprint = fingerprint;
        container->is_in_list = true;
    }
    TAILQ_FOREACH(container, list, link) {
        container->needs_inspection |= container->is_in_list != container->run.is_running ||
                                       container->is_outdated ||
                                       container->run.stopping_until_ms != 0;
    }
    return true;
}

/* --- Peers --- */

enum {
    PEER_FIELD_ID,
    PEER_FIELD_HEALTH,
    PEER_FIELD_METADATA,
    PEER_FIELD_ADDRESS,
    PEER_FIELD_PORT,
    PEER_FIELD_VISITOR,
    PEER_FIELDS
};

/* A container can have two peers after a rename. The one with the wrong ID is kept track of first,
 * so that it is removed. A failing check does not renew a lease, so such a peer needs heartbeats.
 */
static void listing_apply_peer(struct container_list *list, struct span peer, bool is_heartbeat_due)
{
    static const char *const keys[] = {"peer_id", "health",  "metadata", "address",
                                       "port",    "visitor", NULL};
    static const char *const metadata_keys[] = {"container_id", "revision", LABELS_DYNAMIC_PORT,
                                                PROJECT_MIDDLEWARES, NULL};
    struct span fields[PEER_FIELDS] = {{0}}, metadata[4] = {{0}};
    char id_room[TEXT_BYTES], room[TEXT_BYTES];
    uint64_t port;

    listing_pick(peer, keys, fields);
    listing_pick(fields[PEER_FIELD_METADATA], metadata_keys, metadata);
    const char *id = listing_text(fields[PEER_FIELD_ID], id_room);
    struct container *container = container_get(list, listing_text(metadata[0], room));
    if (container == NULL || fields[PEER_FIELD_VISITOR].len > 0)
        return;
    bool is_wanted = container->peer_id != NULL && strcmp(container->peer_id, id) == 0;
    if (is_wanted && container->listed_id != NULL)
        return;
    container_set_listed(container, id, listing_text(metadata[1], room));
    if (span_equal(metadata[2], span_of_text("true")) &&
        digits_read(fields[PEER_FIELD_PORT], UINT16_MAX, &port)) {
        container->probe_address =
            memory_own(strdup(listing_text(fields[PEER_FIELD_ADDRESS], room)));
        container->probe_port = (uint16_t)port;
    }
    /* After a restart of this command, only the peer shows a login that has been removed. */
    json_auto_t *middlewares =
        metadata[3].len > 0 ? json_loadb((const char *)metadata[3].data, metadata[3].len, 0, NULL)
                            : NULL;
    container->needs_inspection |=
        project_merge_middlewares(&container->middlewares, middlewares) || !is_wanted;
    container->needs_heartbeat =
        is_heartbeat_due && strcmp(listing_text(fields[PEER_FIELD_HEALTH], room), "healthy") != 0;
}

bool listing_apply_peers(struct container_list *list, struct span text, bool is_heartbeat_due)
{
    struct span array = json_scan_member(text, "peers"), peer;
    struct container *container;
    struct json_members peers;

    if (!json_scan_elements_begin(&peers, array))
        return false;
    TAILQ_FOREACH(container, list, link) {
        container_set_listed(container, NULL, "");
        container->is_refused = false;
    }
    while (json_scan_elements_next(&peers, &peer))
        listing_apply_peer(list, peer, is_heartbeat_due);
    return true;
}
