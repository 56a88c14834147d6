// SPDX-License-Identifier: Apache-2.0
/* merge.c - merges member lists from other nodes, after checking the signed evidence in each
 * entry. */
#include "gossip/membership/merge.h"

#include <string.h>

#include "gossip/core/core.h"
#include "gossip/membership/accusation.h"
#include "gossip/membership/admit.h"
#include "gossip/membership/damping.h"
#include "gossip/membership/join.h"
#include "gossip/membership/members.h"
#include "gossip/membership/refute.h"

struct entry_read {
    uint64_t class;
    uint64_t age_ms;
    struct span alive;
    struct span extra[ACCUSATIONS_MAX];
    size_t extra_count;
    uint64_t flags;
};

static bool entry_read(struct wire_list list, struct entry_read *out)
{
    struct wire_list statements;
    *out = (struct entry_read){0};
    if (!wire_list_uint(&list, &out->class) || !wire_list_uint(&list, &out->age_ms) ||
        !wire_list_list(&list, &statements) || !wire_list_bin(&statements, &out->alive))
        return false;
    while (out->extra_count < ACCUSATIONS_MAX &&
           wire_list_bin(&statements, &out->extra[out->extra_count]))
        out->extra_count++;
    if (!wire_list_uint(&list, &out->flags))
        out->flags = 0;
    return out->age_ms <= INT64_MAX / 2;
}

/* Handles an entry that declares this node dead or gone: refutes it, as soon as other members can
 * receive our packets. */
static void on_own_entry(struct gossip *g, const struct entry_read *entry)
{
    if (entry->class == CLASS_DEAD && !g->damping->is_declared_dead &&
        accusation_proves_our_death(g, entry->extra, entry->extra_count))
        refute_death(g);
    for (size_t i = 0; i < entry->extra_count; i++) {
        if (entry->class == CLASS_DEAD)
            accusation_on_statement(g, entry->extra[i]);
        else
            admit_left(g, entry->extra[i], (int64_t)g->now.mono_ms);
    }
}

static void entry_admit(struct gossip *g, const struct entry_read *entry)
{
    struct member *member;
    struct alive alive;
    if (entry->class != CLASS_ALIVE && statement_read_alive(entry->alive, &alive)) {
        int64_t since_ms = (int64_t)g->now.mono_ms - (int64_t)entry->age_ms;
        /* Do not add an unknown member that died or left too long ago. */
        if (members_find(g, node_tag(&alive.id)) == NULL &&
            (entry->age_ms >= g->config.old_member_forget_ms ||
             admit_dismissed(g, entry->alive, &alive, entry->flags, since_ms)))
            return;
        if (alive.protocol_version < PROTOCOL_VERSION_MIN)
            return; /* admit_alive would take the statement for a sign of life */
    }
    if (admit_alive(g, entry->alive, &member) == NEWS_BAD)
        drop_count(g, DROP_BAD_SIGNATURE);
}

static void entry_judge(struct gossip *g, const struct entry_read *entry)
{
    struct alive alive;
    if (entry->class == CLASS_ALIVE || !statement_read_alive(entry->alive, &alive))
        return;
    struct member *member = members_find(g, node_tag(&alive.id));
    if (member == NULL || memcmp(&member->life->id, &alive.id, sizeof alive.id) != 0)
        return;
    if (member == g->members->self)
        on_own_entry(g, entry);
    else if (entry->class == CLASS_DEAD)
        accusation_on_evidence(g, member, entry->extra, entry->extra_count, entry->age_ms);
    else if (entry->class == CLASS_LEFT && entry->extra_count > 0)
        admit_left(g, entry->extra[0], (int64_t)g->now.mono_ms - (int64_t)entry->age_ms);
}

/* Calls `act` for each entry of a member list. Stops and returns false at a malformed entry, but
 * does not undo the effects of earlier entries. */
static bool entries_each(struct gossip *g, struct wire_list entries,
                         void (*act)(struct gossip *, const struct entry_read *))
{
    struct wire_list list;
    struct entry_read entry;
    while (wire_list_list(&entries, &list)) {
        if (!entry_read(list, &entry))
            return false;
        act(g, &entry);
    }
    return true;
}

/* Adds all new members before judging any deaths, because only known members count as accusers. */
void merge_on_members(struct gossip *g, struct member *from, const struct wire_message *message)
{
    uint64_t sender = from->life->tag;
    bool is_whole = entries_each(g, message->members.entries, entry_admit);
    entries_each(g, message->members.entries, entry_judge);
    if (!is_whole) {
        drop_count(g, DROP_MALFORMED);
        return;
    }
    from = members_find(g, sender);
    if (from != NULL)
        join_on_page(g, from, message->members.after, message->members.through);
}
