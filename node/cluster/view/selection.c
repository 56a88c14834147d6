// SPDX-License-Identifier: Apache-2.0
/* selection.c - iterates over candidates for a query */
#include "node/cluster/view/selection.h"

#include "base/ascii.h"
#include "base/json_scan.h"
#include "node/cluster/view/own_archetypes.h"
#include "node/cluster/view/peer_words.h"
#include "node/system/reserved_id.h"

/* --- Matching a peer --- */

bool selection_text_is_in(const struct span *list, size_t count, struct span text)
{
    for (size_t i = 0; i < count; i++)
        if (span_equal(list[i], text))
            return true;
    return false;
}

/* Returns true if the peer has all archetypes in the query. Skips `walked`, because the caller
 * iterates over that archetype's index. `walked` may be empty. */
static bool peer_has_archetypes(const struct peer_query *query, const struct view_peer *peer,
                                struct span walked)
{
    for (size_t i = 0; i < query->archetype_count; i++)
        if ((walked.len == 0 || !span_equal(query->archetypes[i], walked)) &&
            !view_peer_has(peer, query->archetypes[i]))
            return false;
    for (size_t i = 0; i < query->own_count; i++)
        if (!own_archetypes_include(peer, query->archetypes[i]))
            return false;
    return true;
}

/* Compares a JSON value with text from a query, such as meta.gpu=true. Strings are compared by
 * content, all other values by their JSON text. */
static bool metadata_value_is(struct span value, struct span wanted)
{
    return value.data[0] == '"' ? json_scan_equals(value, wanted) : span_equal(value, wanted);
}

/* Parses the metadata only once, even for several wanted values, because a query may check the
 * metadata of hundreds of peers in a row. */
bool selection_metadata_has(struct span metadata, const struct peer_query_meta *wanted,
                            size_t count)
{
    struct json_members members;
    struct json_member member;
    bool has[PEER_QUERY_META_MAX] = {false};
    size_t left = count;

    if (count > 0 &&
        (!json_scan_is_valid(metadata, NULL) || !json_scan_members_begin(&members, metadata)))
        return false;
    while (left > 0 && json_scan_members_next(&members, &member))
        for (size_t i = 0; i < count; i++)
            if (!has[i] && json_scan_equals(member.key, wanted[i].key) &&
                metadata_value_is(member.value, wanted[i].value)) {
                has[i] = true;
                left--;
            }
    return left == 0;
}

static bool peer_has_meta(const struct peer_query *query, const struct view_peer *peer)
{
    struct record record;

    if (query->meta_count == 0)
        return true;
    statement_record_of(peer->record, &record);
    return selection_metadata_has(record.peer.metadata, query->meta, query->meta_count);
}

static bool peer_has_address(const struct peer_query *query, const struct view_peer *peer)
{
    struct record record;

    if (query->address.len == 0 && query->port == 0)
        return true;
    statement_record_of(peer->record, &record);
    return (query->port == 0 || query->port == record.peer.port) &&
           (query->address.len == 0 || ascii_equal_nocase(query->address, record.peer.address));
}

/* Returns true if the peer's health and reputation match the query. */
static bool peer_has_health(const struct peer_query *query, const struct view_peer *peer)
{
    struct record record;
    struct health health;

    if (query->health == 0 && query->min_score == 0)
        return true;
    /* The console polls for unhealthy peers, so skip the others without decoding their records. */
    if (query->health == 1u << HEALTH_UNHEALTHY && !peer->is_unhealthy)
        return false;
    statement_record_of(peer->record, &record);
    (void)health_read(&record, &health);
    return (query->health == 0 || (query->health >> health_overall(&health) & 1) != 0) &&
           reputation_score(&health.reputation) >= query->min_score;
}

static bool query_takes(const struct peer_query *query, const struct view_peer *peer,
                        struct span walked)
{
    return !(query->exclude_count > 0 &&
             selection_text_is_in(query->excludes, query->exclude_count, view_peer_id(peer))) &&
           (query->archetype_count > 0 || !peer->is_unlisted) &&
           !(query->hides_reserved && reserved_id_matches(view_peer_id(peer))) &&
           peer_has_archetypes(query, peer, walked) && peer_has_health(query, peer) &&
           peer_has_address(query, peer) && peer_has_meta(query, peer) &&
           peer_has_words(peer, query->words, query->word_count);
}

/* --- Iterating --- */

/* Returns the smallest index that contains all matches: either the index of one of the query's
 * archetypes, which is stored in *walked, or the index of all peers, with *walked empty. Returns
 * NULL if one of the archetypes does not exist. */
static const struct peer_order *selection_order(const struct view *view,
                                                const struct peer_query *query, struct span *walked)
{
    const struct peer_order *shortest = &view->peers;

    *walked = span_of(NULL, 0);
    for (size_t i = 0; i < query->archetype_count; i++) {
        const struct view_archetype *archetype = view_archetype_find(view, query->archetypes[i]);

        if (archetype == NULL)
            return NULL;
        if (walked->len > 0 && archetype->peers.count >= shortest->count)
            continue;
        shortest = &archetype->peers;
        *walked = archetype->name;
    }
    return shortest;
}

void selection_begin(struct selection *selection, const struct view *view,
                     const struct peer_query *query, struct span after)
{
    *selection = (struct selection){.view = view, .query = query};
    selection->order = selection_order(view, query, &selection->walked);
    if (selection->order != NULL)
        selection->place = peer_order_after(selection->order, after);
}

size_t selection_candidate_count(const struct selection *selection)
{
    return selection->order == NULL ? 0 : selection->order->count;
}

struct view_peer *selection_next(struct selection *selection)
{
    return selection->order == NULL ? NULL : peer_order_next(selection->order, &selection->place);
}

static bool peer_is_at(const struct view *view, const struct view_peer *peer, struct span home)
{
    char room[NUMBER_HEX_SIZE];

    return home.len == 0 ||
           span_equal(view_node_name(view, view_home_of(view, peer)->tag, room), home);
}

static bool peer_has_status(const struct view *view, const struct view_peer *peer, unsigned status)
{
    return status == 0 || (status >> view_peer_is_unattended(view, peer) & 1) != 0;
}

static bool matches(const struct view *view, const struct peer_query *query,
                    const struct view_peer *peer, struct span walked)
{
    return peer_is_at(view, peer, query->home) && peer_has_status(view, peer, query->status) &&
           query_takes(query, peer, walked);
}

bool selection_matches(const struct view *view, const struct peer_query *query,
                       const struct view_peer *peer)
{
    return matches(view, query, peer, span_of(NULL, 0));
}

bool selection_takes(const struct selection *selection, const struct view_peer *peer)
{
    return matches(selection->view, selection->query, peer, selection->walked);
}
