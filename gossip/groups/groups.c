// SPDX-License-Identifier: Apache-2.0
/* groups.c - the table of groups and their members on each node */
#include "gossip/groups/groups.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/base/limits.h"
#include "gossip/core/core.h"

/* Returns the key of a group in the hash table. The name is already a hash, so its first bytes will
 * do. */
static uint64_t name_short(const struct group_name *name)
{
    uint64_t value;
    memcpy(&value, name->bytes, sizeof value);
    return value;
}

struct group *group_find(const struct gossip *g, const struct group_name *name)
{
    struct group *group;
    TABLE_FOREACH(group, &g->groups->names, name_short(name))
        if (memcmp(group->name.bytes, name->bytes, sizeof name->bytes) == 0)
            break;
    return group;
}

static void group_unlink(struct groups *groups, struct group *group)
{
    if (group->previous == NULL)
        groups->first = group->next;
    else
        group->previous->next = group->next;
    if (group->next == NULL)
        groups->last = group->previous;
    else
        group->next->previous = group->previous;
}

static void group_link_first(struct groups *groups, struct group *group)
{
    group->previous = NULL;
    group->next = groups->first;
    if (groups->first == NULL)
        groups->last = group;
    else
        groups->first->previous = group;
    groups->first = group;
}

static void group_link_last(struct groups *groups, struct group *group)
{
    group->next = NULL;
    group->previous = groups->last;
    if (groups->last == NULL)
        groups->first = group;
    else
        groups->last->next = group;
    groups->last = group;
}

struct group *group_of(struct gossip *g, const struct group_name *name)
{
    struct group *group = group_find(g, name);
    if (group != NULL)
        return group;
    group = mem_alloc(sizeof *group);
    group->name = *name;
    group_link_last(g->groups, group);
    table_add(&g->groups->names, name_short(name), group);
    return group;
}

void group_check(struct gossip *g, struct group *group)
{
    if (group->members > 0 || group->reach_count > 0)
        return;
    group_unlink(g->groups, group);
    table_remove(&g->groups->names, name_short(&group->name), group);
    mem_free(group->reaches);
    mem_free(group);
}

void group_change(struct gossip *g, struct group *group)
{
    group_unlink(g->groups, group);
    if (group->members > 0)
        group_link_first(g->groups, group);
    else
        group_link_last(g->groups, group);
}

struct reach *group_reach(struct gossip *g, struct group *group, uint64_t tag, bool is_wanted)
{
    for (uint32_t i = 0; i < group->reach_count; i++)
        if (group->reaches[i].tag == tag)
            return &group->reaches[i];
    if (!is_wanted || g->groups->reach_count >= g->config.groups_elsewhere_max)
        return NULL;
    if (group->reach_count == group->reach_capacity) {
        group->reach_capacity = group->reach_capacity == 0 ? 2 : 2 * group->reach_capacity;
        group->reaches = mem_resize(group->reaches, group->reach_capacity * sizeof *group->reaches);
    }
    g->groups->reach_count++;
    struct reach *reach = &group->reaches[group->reach_count++];
    *reach = (struct reach){.tag = tag};
    return reach;
}

void group_unreach(struct gossip *g, struct group *group, struct reach *reach)
{
    assert(group->reach_count > 0 && g->groups->reach_count > 0);
    *reach = group->reaches[--group->reach_count];
    g->groups->reach_count--;
}

void groups_free(struct gossip *g)
{
    struct groups *groups = g->groups;
    while (groups->first != NULL) {
        groups->first->members = groups->first->reach_count = 0;
        group_check(g, groups->first);
    }
    for (size_t i = 0; i < groups->neighbours.capacity; i++)
        mem_free(groups->neighbours.slots[i].item);
    table_free(&groups->neighbours);
    timer_cancel(&g->timers, &groups->timer);
    table_free(&groups->names);
    cells_free(&groups->publications);
    mem_free(groups->gone);
    mem_free(groups->joinings);
}
