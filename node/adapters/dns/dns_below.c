// SPDX-License-Identifier: Apache-2.0
/* dns_below.c - checks whether a DNS name has subdomains */
#include "node/adapters/dns/dns_below.h"

#include "base/ascii.h"
#include "base/base32.h"
#include "base/digits.h"
#include "node/cluster/view/view_names.h"

static bool is_below(struct span name, struct span above)
{
    size_t at = name.len - above.len;

    return name.len > above.len && name.data[at - 1] == '.' &&
           ascii_equal_nocase(span_of(name.data + at, above.len), above);
}

/* A zone's name may contain dots, but a name such as "_tcp.eu.west.zone" is read as the archetype
 * "_tcp.eu" in the zone "west". Joins the two again. */
static bool has_zone_below(const struct view *view, const struct dns_name *name)
{
    uint8_t room[2 * CANONICAL_NAME_MAX_BYTES + 1];
    size_t len = name->canonical.len;

    memcpy(room, name->canonical.data, len);
    if (len > 0)
        room[len++] = '.';
    memcpy(room + len, name->canonical_zone.data, name->canonical_zone.len);
    struct span above = span_of(room, len + name->canonical_zone.len);
    if (above.len > 5 && (memcmp(room, "_tcp.", 5) == 0 || memcmp(room, "_udp.", 5) == 0))
        above = span_of(room + 5, above.len - 5);
    return name_counts_has(&view->names->zones, view->hash_key, above) ||
           name_counts_has_suffix(&view->names->zone_suffixes, view->hash_key, above);
}

/* Returns true for "reputation" and "80.reputation", which are above every archetype's names. */
static bool is_reputation_branch(struct span name)
{
    struct span last = span_of_text("reputation");
    uint64_t score;

    return span_equal(name, last) ||
           (is_below(name, last) &&
            digits_read(span_of(name.data, name.len - last.len - 1), 100, &score));
}

/* Returns true for "nearest" and "_tcp.nearest", which are above every archetype's names. */
static bool is_nearest_branch(const struct dns_name *name)
{
    if (!name->is_nearest)
        return name->zone.len == 0 && span_equal(name->canonical, span_of_text("nearest"));
    return span_equal(name->canonical, span_of_text("_tcp")) ||
           span_equal(name->canonical, span_of_text("_udp"));
}

/* Returns true for "_primary", which is above "_db._primary". */
static bool is_second_branch(const struct view *view, struct span name)
{
    return name.len > 1 && name.data[0] == '_' &&
           view_archetypes_like(view, span_of(name.data + 1, name.len - 1), NULL, 0) > 0;
}

bool dns_has_tag_below(struct dns_peers *peers, struct dns_name *name, uint64_t now_ms)
{
    const struct view *view = peers->view;
    struct span end = name->second;
    uint8_t room[CANONICAL_NAME_MAX_BYTES];
    struct record record;

    if (!name_counts_has_suffix(&view->names->archetypes.suffixes, view->hash_key, end))
        return false;
    name->second.len = 0;
    const struct dns_list *list = dns_peers_find(peers, name, false, now_ms);
    name->second = end;
    for (size_t i = 0; i < list->count; i++) {
        statement_record_of(list->all[i].peer->record, &record);
        for (size_t j = 0; j < record.peer.archetype_count; j++)
            if (is_below(span_of(room, canonical_name(record.peer.archetypes[j], room)), end))
                return true;
    }
    return false;
}

bool dns_has_encoded_below(const struct view *view, struct span asked,
                           const struct dns_domain *domain)
{
    struct peer_order_place place = {0, 0};
    const struct view_peer *peer;
    uint8_t name[DNS_NAME_MAX_BYTES];
    size_t len, last_len = 0;

    /* The name of the empty id is what follows the digits. */
    dns_name_of_encoded(span_of("", 0), domain, name, &len);
    for (size_t at = 0; at + len < asked.len; at += 1 + last_len)
        last_len = asked.data[at];
    while ((peer = peer_order_next(&view->peers, &place)) != NULL) {
        struct span id = view_peer_id(peer);
        size_t digit_count = BASE32_LENGTH(id.len);

        /* Encoding is slow, so first compare the length of the last label of digits. */
        if (peer->is_unlisted || digit_count <= DNS_LABEL_MAX_BYTES ||
            (digit_count - 1) % DNS_LABEL_MAX_BYTES + 1 != last_len)
            continue;
        dns_name_of_encoded(id, domain, name, &len);
        if (len > asked.len &&
            ascii_equal_nocase(span_of(name + len - asked.len, asked.len), asked))
            return true;
    }
    return false;
}

bool dns_has_below(const struct view *view, const struct dns_name *name)
{
    if (name->canonical_zone.len > 0 && has_zone_below(view, name))
        return true;
    if (name->canonical.len == 0)
        return false;
    switch (name->kind) {
    case DNS_ARCHETYPE:
        return is_reputation_branch(name->canonical) || is_nearest_branch(name) ||
               is_second_branch(view, name->canonical) ||
               name_counts_has_suffix(&view->names->archetypes.suffixes, view->hash_key,
                                      name->canonical);
    case DNS_PEER:
        return (name->is_encoded && span_equal(name->canonical, span_of_text("id"))) ||
               name_counts_has_suffix(&view->names->peers.suffixes, view->hash_key,
                                      name->canonical);
    case DNS_NODE:
        return name_counts_has_suffix(&view->names->node_suffixes, view->hash_key, name->canonical);
    default: return false;
    }
}
