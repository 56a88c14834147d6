// SPDX-License-Identifier: Apache-2.0
/* presence.c - reports to all other nodes how many members each group has on this node
 *
 * Format of a BODY_HERE message, with the size of each field in bytes (numbers are big-endian):
 *
 *     kind 1 | is_whole 1 | (name 16, members 4, marked 4)... */
#include "gossip/groups/presence.h"

#include <assert.h>

#include "base/big_endian.h"
#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/core/letter.h"
#include "gossip/groups/groups.h"
#include "gossip/membership/members.h"
#include "gossip/records/sync.h"
#include "gossip/stream/stream.h"

#define HEAD_BYTES  2
#define ENTRY_BYTES (GROUP_NAME_BYTES + 8)
/* How long to wait before reporting our groups again if the stream's buffer is full. */
#define AGAIN_MS 100

static_assert(HEAD_BYTES + (GROUPS_HERE_MAX + GROUPS_GONE_MAX) * ENTRY_BYTES <=
                  STREAM_BODY_MAX_BYTES,
              "a whole list is one body");

struct joining {
    uint64_t request;
    uint64_t version;
    uint64_t until_ms;
};

/* --- Other nodes --- */

static struct neighbour *neighbour_find(const struct gossip *g, uint64_t tag)
{
    struct neighbour *neighbour;
    TABLE_FOREACH(neighbour, &g->groups->neighbours, tag)
        if (neighbour->tag == tag)
            break;
    return neighbour;
}

static struct neighbour *neighbour_of(struct gossip *g, const struct member *member)
{
    struct neighbour *neighbour = neighbour_find(g, member->life->tag);
    if (neighbour != NULL)
        return neighbour;
    neighbour = mem_alloc(sizeof *neighbour);
    neighbour->tag = member->life->tag;
    neighbour->epoch = member->life->epoch;
    table_add(&g->groups->neighbours, neighbour->tag, neighbour);
    return neighbour;
}

/* Removes a node from all groups that were missing from its last full list. `list` is the number of
 * that list (neighbour.lists). */
static void neighbour_forget(struct gossip *g, uint64_t tag, uint32_t list)
{
    for (struct group *group = g->groups->first, *next; group != NULL; group = next) {
        struct reach *reach = group_reach(g, group, tag, false);
        next = group->next;
        if (reach == NULL || reach->list == list)
            continue;
        group_unreach(g, group, reach);
        group_check(g, group);
    }
}

/* --- Sending updates --- */

static uint8_t *entry_put(uint8_t *at, const struct group_name *name, uint32_t members,
                          uint32_t marked)
{
    memcpy(at, name->bytes, GROUP_NAME_BYTES);
    big_endian_put(at + GROUP_NAME_BYTES, members, 4);
    big_endian_put(at + GROUP_NAME_BYTES + 4, marked, 4);
    return at + ENTRY_BYTES;
}

/* Returns the version up to which this node may have forgotten removed groups, because the ring
 * buffer holds only the last GROUPS_GONE_MAX of them. Nodes that are behind this version need the
 * full list. */
static uint64_t forgotten_version(const struct groups *groups)
{
    return groups->gone_count <= GROUPS_GONE_MAX
               ? 0
               : groups->gone[groups->gone_count % GROUPS_GONE_MAX].version;
}

/* Encodes all changes since this version, or the full list if `version` is 0. Removed groups come
 * first, in case one of them has been recreated since then. */
static struct letter *changes_since(const struct groups *groups, uint64_t version)
{
    size_t gone = 0, count = 0;
    while (version > 0 && gone < GROUPS_GONE_MAX && gone < groups->gone_count &&
           groups->gone[(groups->gone_count - 1 - gone) % GROUPS_GONE_MAX].version > version)
        gone++;
    for (const struct group *group = groups->first; group != NULL && group->version > version;
         group = group->next)
        count++;
    struct letter *letter =
        letter_new(span_of(NULL, 0), span_of(NULL, 0), (gone + count) * ENTRY_BYTES);
    uint8_t *at = letter->bytes;
    for (size_t i = 0; i < gone; i++)
        at =
            entry_put(at, &groups->gone[(groups->gone_count - 1 - i) % GROUPS_GONE_MAX].name, 0, 0);
    for (const struct group *group = groups->first; count > 0; group = group->next, count--)
        at = entry_put(at, &group->name, group->members, group->marked);
    return letter;
}

static void neighbour_tell(struct gossip *g, struct neighbour *neighbour, struct member *member)
{
    struct groups *groups = g->groups;
    if (neighbour->is_sending || neighbour->sent == groups->version || !stream_reaches(g, member))
        return;
    uint64_t since = neighbour->sent <= forgotten_version(groups) ? 0 : neighbour->sent;
    struct body body = {
        .letter = changes_since(groups, since),
        .ticket = groups->version,
        .lane = STREAM_OWN_LANE,
        .head_len = HEAD_BYTES,
        .head = {BODY_HERE, since == 0},
    };
    neighbour->is_sending = stream_send(g, member, &body);
    if (neighbour->is_sending) {
        neighbour->sent = groups->version;
        return;
    }
    letter_release(body.letter);
    timer_set(&g->timers, &groups->timer, TIMER_GROUPS, g->now.mono_ms + AGAIN_MS);
}

static void tell_all(struct gossip *g)
{
    for (size_t i = 0; i < g->members->count && g->groups->version > 0; i++) {
        struct member *member = g->members->ring[i];
        if (stream_reaches(g, member))
            neighbour_tell(g, neighbour_of(g, member), member);
    }
}

/* --- Answering joins --- */

/* Returns the latest version of our groups that all live members have acknowledged, and stores in
 * groups->slowest which member is furthest behind. */
static uint64_t acked_by_all(struct gossip *g)
{
    uint64_t least = g->groups->version;
    g->groups->slowest = 0;
    for (size_t i = 0; i < g->members->count; i++) {
        const struct member *member = g->members->ring[i];
        if (!member_is_live(g, member) || !stream_reaches(g, member))
            continue;
        const struct neighbour *neighbour = neighbour_find(g, member->life->tag);
        uint64_t acked = neighbour == NULL ? 0 : neighbour->acked;
        if (acked >= least)
            continue;
        least = acked;
        g->groups->slowest = member->life->tag;
    }
    return least;
}

static void reply_to(struct gossip *g, uint64_t request, enum gossip_result result)
{
    event_reply(
        g, (struct gossip_reply){.request = request, .result = result, .wall_ms = g->now.wall_ms});
}

static void answer_joinings(struct gossip *g)
{
    struct groups *groups = g->groups;
    uint64_t acked = groups->joining_count == 0 ? 0 : acked_by_all(g);
    while (groups->joining_count > 0) {
        const struct joining *joining = &groups->joinings[groups->joining_first];
        if (joining->version > acked && joining->until_ms > g->now.mono_ms) {
            timer_set(&g->timers, &groups->timer, TIMER_GROUPS, joining->until_ms);
            return;
        }
        reply_to(g, joining->request, RESULT_OK);
        groups->joining_first = (groups->joining_first + 1) % groups->joining_capacity;
        groups->joining_count--;
    }
}

static void joining_add(struct gossip *g, uint64_t request)
{
    struct groups *groups = g->groups;
    size_t capacity = groups->joining_capacity;
    if (groups->joining_count == capacity) {
        struct joining *old = groups->joinings;
        groups->joining_capacity = capacity == 0 ? 16 : 2 * capacity;
        groups->joinings = mem_alloc(groups->joining_capacity * sizeof *groups->joinings);
        for (size_t i = 0; i < capacity; i++)
            groups->joinings[i] = old[(groups->joining_first + i) % capacity];
        groups->joining_first = 0;
        mem_free(old);
    }
    groups->joinings[(groups->joining_first + groups->joining_count++) % groups->joining_capacity] =
        (struct joining){request, groups->version, g->now.mono_ms + GROUPS_JOIN_MS};
}

static void gone_add(struct groups *groups, const struct group *group)
{
    if (groups->gone == NULL)
        groups->gone = mem_alloc(GROUPS_GONE_MAX * sizeof *groups->gone);
    groups->gone[groups->gone_count++ % GROUPS_GONE_MAX] =
        (struct group_gone){group->name, groups->version};
}

/* Changes how many members a group has on this node, and reports this to all other nodes. */
static void group_set(struct gossip *g, struct group *group, uint32_t members, uint32_t marked)
{
    struct groups *groups = g->groups;
    groups->version++;
    groups->here_count += (members > 0) - (size_t)(group->members > 0);
    group->members = members;
    group->marked = marked;
    group->version = members > 0 ? groups->version : 0;
    if (members == 0)
        gone_add(groups, group);
    group_change(g, group);
    group_check(g, group);
    tell_all(g);
}

void presence_set(struct gossip *g, uint64_t request, const struct gossip_group_size *attendance)
{
    struct groups *groups = g->groups;
    struct group *group = group_find(g, &attendance->group);
    uint32_t members = attendance->members, marked = attendance->marked;
    bool is_more = members > (group == NULL ? 0 : group->members);
    if (!g->sync->is_first_done || g->is_leaving || g->is_stopped) {
        reply_to(g, request, g->sync->is_first_done ? RESULT_LEAVING : RESULT_NOT_READY);
        return;
    }
    if (members > 0 && (group == NULL || group->members == 0) &&
        groups->here_count >= GROUPS_HERE_MAX) {
        reply_to(g, request, RESULT_BUSY);
        return;
    }
    if (group == NULL && members > 0)
        group = group_of(g, &attendance->group);
    if (group != NULL && (members != group->members || marked != group->marked))
        group_set(g, group, members, marked);
    if (!is_more) {
        reply_to(g, request, RESULT_OK);
        return;
    }
    joining_add(g, request);
    answer_joinings(g);
}

void presence_on_timer(struct gossip *g)
{
    tell_all(g);
    answer_joinings(g);
}

void presence_on_end(struct gossip *g, uint64_t tag, const struct body *body)
{
    struct neighbour *neighbour = neighbour_find(g, tag);
    struct member *member = members_find(g, tag);
    if (neighbour == NULL || member == NULL)
        return;
    neighbour->is_sending = false;
    if (body->fate == BODY_TAKEN)
        neighbour->acked = body->ticket;
    else
        neighbour->sent = neighbour->acked = 0;
    neighbour_tell(g, neighbour, member);
    if (tag == g->groups->slowest)
        answer_joinings(g);
}

/* --- Receiving updates --- */

static void on_entry(struct gossip *g, struct neighbour *from, const uint8_t *entry)
{
    struct group_name name;
    memcpy(name.bytes, entry, GROUP_NAME_BYTES);
    uint32_t members = (uint32_t)big_endian_get(entry + GROUP_NAME_BYTES, 4);
    struct group *group = members == 0 ? group_find(g, &name) : group_of(g, &name);
    if (group == NULL)
        return;
    struct reach *reach = group_reach(g, group, from->tag, members > 0);
    if (reach != NULL && members == 0) {
        group_unreach(g, group, reach);
    } else if (reach != NULL) {
        reach->members = members;
        reach->marked = (uint32_t)big_endian_get(entry + GROUP_NAME_BYTES + 4, 4);
        reach->list = from->lists;
    } else if (members > 0) {
        drop_count(g, DROP_LIMIT);
        from->has_overflowed = g->groups->has_overflowed = true;
    }
    group_check(g, group);
}

void presence_on_here(struct gossip *g, struct member *member, struct span body)
{
    if (body.len < HEAD_BYTES || (body.len - HEAD_BYTES) % ENTRY_BYTES != 0) {
        drop_count(g, DROP_MALFORMED);
        return;
    }
    const struct neighbour *known = neighbour_find(g, member->life->tag);
    if (known != NULL && known->epoch != member->life->epoch) /* this packet brought a new epoch */
        presence_on_member(g, known->tag);
    struct neighbour *from = neighbour_of(g, member);
    bool is_whole = body.data[1] != 0;
    from->lists += is_whole;
    from->has_overflowed &= !is_whole;
    for (size_t at = HEAD_BYTES; at < body.len; at += ENTRY_BYTES)
        on_entry(g, from, body.data + at);
    if (is_whole)
        neighbour_forget(g, from->tag, from->lists);
    from->has_list |= is_whole;
}

/* --- Changes of the membership --- */

/* If a node has restarted or left, discards what we know about its groups. If it has died, keeps
 * its groups but marks the list as incomplete. Returns false if the node is not in the member
 * table. */
static bool neighbour_follow(struct gossip *g, struct neighbour *neighbour)
{
    const struct member *member = members_find(g, neighbour->tag);
    if (member == NULL || member->life->epoch != neighbour->epoch || member->state == MEMBER_LEFT) {
        neighbour_forget(g, neighbour->tag, UINT32_MAX);
        neighbour->has_list = neighbour->has_overflowed = false;
        neighbour->sent = neighbour->acked = 0;
        neighbour->epoch = member == NULL ? 0 : member->life->epoch;
    } else if (member->state == MEMBER_DEAD) {
        neighbour->has_list = false;
    }
    return member != NULL;
}

void presence_on_member(struct gossip *g, uint64_t tag)
{
    struct groups *groups = g->groups;
    struct member *member = members_find(g, tag);
    struct neighbour *neighbour = neighbour_find(g, tag);
    if (neighbour != NULL && !neighbour_follow(g, neighbour)) {
        table_remove(&groups->neighbours, tag, neighbour);
        mem_free(neighbour);
    }
    if (member != NULL && member_class_of(member->state) == CLASS_ALIVE)
        groups->known_ms = g->now.mono_ms + GROUPS_MEET_MS;
    if (member != NULL && groups->version > 0 && stream_reaches(g, member))
        neighbour_tell(g, neighbour_of(g, member), member);
    if (tag == groups->slowest)
        answer_joinings(g);
}

bool presence_is_unknown(const struct gossip *g, const struct member *member)
{
    if (!stream_reaches(g, member))
        return false;
    const struct neighbour *neighbour = neighbour_find(g, member->life->tag);
    bool is_new = (int64_t)g->now.mono_ms < member->since_ms + GROUPS_MEET_MS;
    if (neighbour == NULL)
        return is_new;
    return neighbour->has_overflowed || (is_new && !neighbour->has_list);
}
