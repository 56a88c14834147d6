// SPDX-License-Identifier: Apache-2.0
/* spellings.c - finds names by their canonical form */
#include "node/cluster/view/spellings.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "node/cluster/view/canonical_name.h"
#include "node/cluster/view/name_counts.h"

static uint64_t hash_of_name(const struct spellings *all, struct span name)
{
    return hash_short(name.data, name.len, all->key);
}

void spellings_init(struct spellings *all, const uint8_t key[HASH_SHORT_KEY_BYTES])
{
    *all = (struct spellings){.key = key};
    TAILQ_INIT(&all->waiting);
}

void spellings_free(struct spellings *all)
{
    assert(all->names.count == 0 && all->groups.count == 0);
    table_free(&all->names);
    table_free(&all->groups);
    table_free(&all->suffixes);
}

static struct spelling *spelling_find(const struct spellings *all, struct span name)
{
    struct spelling *spelling;

    TABLE_FOREACH(spelling, &all->names, hash_of_name(all, name))
        if (span_equal(spelling->name, name))
            break;
    return spelling;
}

static struct spelling_group *group_find(const struct spellings *all, struct span canonical)
{
    struct spelling_group *group;

    TABLE_FOREACH(group, &all->groups, hash_of_name(all, canonical))
        if (span_equal(group->canonical, canonical))
            break;
    return group;
}

const struct spelling_group *spellings_find(const struct spellings *all, struct span canonical)
{
    return group_find(all, canonical);
}

static void spelling_join(struct spellings *all, struct spelling *spelling, struct span canonical)
{
    struct spelling_group *group = group_find(all, canonical);

    if (group == NULL) {
        group = mem_alloc(sizeof *group + canonical.len);
        memcpy(group + 1, canonical.data, canonical.len);
        group->canonical = span_of(group + 1, canonical.len);
        TAILQ_INIT(&group->spellings);
        table_add(&all->groups, hash_of_name(all, canonical), group);
        name_counts_change_suffixes(&all->suffixes, all->key, canonical, 1);
    }
    TAILQ_INSERT_TAIL(&group->spellings, spelling, next);
    spelling->group = group;
}

static void spelling_leave(struct spellings *all, struct spelling *spelling)
{
    struct spelling_group *group = spelling->group;

    if (group == NULL) {
        TAILQ_REMOVE(&all->waiting, spelling, next);
        return;
    }
    TAILQ_REMOVE(&group->spellings, spelling, next);
    if (!TAILQ_EMPTY(&group->spellings))
        return;
    table_remove(&all->groups, hash_of_name(all, group->canonical), group);
    name_counts_change_suffixes(&all->suffixes, all->key, group->canonical, -1);
    mem_free(group);
}

static void spelling_free(struct spellings *all, struct spelling *spelling)
{
    table_remove(&all->names, hash_of_name(all, spelling->name), spelling);
    mem_free(spelling);
}

const struct spelling *spellings_add(struct spellings *all, struct span name)
{
    uint8_t room[CANONICAL_NAME_MAX_BYTES];
    bool is_ascii = name_is_ascii(name);
    struct span canonical = name;

    name_counts_change_suffixes(&all->suffixes, all->key, name, 1);
    if (is_ascii)
        canonical = span_of(room, canonical_name(name, room));
    if (is_ascii && span_equal(canonical, name))
        return NULL;
    struct spelling *spelling = mem_alloc(sizeof *spelling + name.len);
    memcpy(spelling + 1, name.data, name.len);
    spelling->name = span_of(spelling + 1, name.len);
    table_add(&all->names, hash_of_name(all, name), spelling);
    if (is_ascii)
        spelling_join(all, spelling, canonical);
    else
        TAILQ_INSERT_TAIL(&all->waiting, spelling, next);
    return spelling;
}

void spellings_remove(struct spellings *all, struct span name)
{
    struct spelling *spelling = all->names.count == 0 ? NULL : spelling_find(all, name);

    name_counts_change_suffixes(&all->suffixes, all->key, name, -1);
    if (spelling == NULL)
        return;
    spelling_leave(all, spelling);
    spelling_free(all, spelling);
}

bool spellings_map(struct spellings *all, const struct spelling **mapped)
{
    struct spelling *spelling = TAILQ_FIRST(&all->waiting);
    uint8_t room[CANONICAL_NAME_MAX_BYTES];

    *mapped = NULL;
    if (spelling == NULL)
        return false;
    TAILQ_REMOVE(&all->waiting, spelling, next);
    struct span canonical = span_of(room, canonical_name(spelling->name, room));
    if (span_equal(canonical, spelling->name)) {
        spelling_free(all, spelling);
        return true;
    }
    spelling_join(all, spelling, canonical);
    *mapped = spelling;
    return true;
}
