// SPDX-License-Identifier: Apache-2.0
/* accused.c - tracks accusations that a member is dead, so that each is reported only once */
#include "node/cluster/accused.h"

#include "base/mem.h"
#include "gossip/base/limits.h"

struct accused_member {
    uint64_t tag, epoch, incarnation;
    /* The first ACCUSATIONS_MAX accusers. Accusations by further members are not reported. */
    uint64_t accusers[ACCUSATIONS_MAX];
    size_t count;
    LIST_ENTRY(accused_member) others;
};

static struct accused_member *accused_find(const struct accused *accused, uint64_t tag)
{
    size_t cursor = 0;

    return table_next(&accused->table, tag, &cursor);
}

static struct accused_member *accused_add(struct accused *accused, uint64_t tag)
{
    struct accused_member *member = mem_alloc(sizeof *member);

    member->tag = tag;
    LIST_INSERT_HEAD(&accused->all, member, others);
    table_add(&accused->table, tag, member);
    return member;
}

static void accused_drop(struct accused *accused, struct accused_member *member)
{
    table_remove(&accused->table, member->tag, member);
    LIST_REMOVE(member, others);
    mem_free(member);
}

void accused_free(struct accused *accused)
{
    while (!LIST_EMPTY(&accused->all))
        accused_drop(accused, LIST_FIRST(&accused->all));
    table_free(&accused->table);
}

static bool is_doubted(enum member_state state)
{
    return state == MEMBER_SUSPECT || state == MEMBER_UNREACHABLE;
}

static bool is_repeated(struct accused *accused, const struct gossip_event *event)
{
    struct accused_member *member = accused_find(accused, event->accused.subject);

    if (member == NULL)
        member = accused_add(accused, event->accused.subject);
    if (member->epoch != event->accused.epoch || member->incarnation != event->accused.incarnation)
        member->count = 0; /* the member has refuted all older accusations */
    member->epoch = event->accused.epoch;
    member->incarnation = event->accused.incarnation;
    for (size_t i = 0; i < member->count; i++)
        if (member->accusers[i] == event->accused.accuser)
            return true;
    if (member->count == ACCUSATIONS_MAX)
        return true;
    member->accusers[member->count++] = event->accused.accuser;
    return false;
}

bool accused_is_told(struct accused *accused, const struct gossip_event *event)
{
    struct accused_member *member;

    if (event->kind == GOSSIP_EVENT_ACCUSED)
        return is_repeated(accused, event);
    if (event->kind != GOSSIP_EVENT_MEMBER || is_doubted(event->member.state))
        return false;
    member = accused_find(accused, event->member.tag);
    if (member != NULL)
        accused_drop(accused, member);
    return false;
}
