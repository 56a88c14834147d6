// SPDX-License-Identifier: Apache-2.0
/* dependency.c - finds the middlewares that a container uses, but does not define */
#include "addons/consul/node/dependency.h"

#include "base/mem.h"

struct dependency_search {
    const struct routing *routing;
    const struct labels *own; /* whose middlewares are left out, or NULL */
    struct table seen;
    struct dependency *found;
    size_t count, capacity;
};

static bool labels_have_several_routers(const struct labels *labels)
{
    const struct label *last = NULL;

    for (const struct label *one = labels->all; one < labels->all + labels->count; one++) {
        if (one->kind != LABEL_ROUTER)
            continue;
        if (last != NULL && last->name_hash != one->name_hash)
            return true;
        last = one;
    }
    return false;
}

/* Adds the catalogue's middlewares to which one of `labels` refers. */
static void dependency_add(struct dependency_search *search, const struct labels *labels,
                           const struct label *label)
{
    struct reference one;

    for (size_t at = 0; reference_next(label, &at, &one) && one.is_middleware;) {
        if (!reference_may_be_in_catalogue(&one) || reference_is_foreign(labels, &one) ||
            (search->own != NULL && labels_define(search->own, one.name_hash)) ||
            table_next(&search->seen, one.name_hash, &(size_t){0}) != NULL)
            continue;
        table_add(&search->seen, one.name_hash, search);
        if (search->count == search->capacity) {
            search->capacity = 2 * search->capacity + 4;
            search->found = mem_resize(search->found, search->capacity * sizeof *search->found);
        }
        search->found[search->count++] =
            (struct dependency){one, label->is_http, claim_owner(search->routing, one.name_hash)};
    }
}

/* Adds the members of the chains that have been found, and ends the search. */
static size_t dependency_finish(struct dependency_search *search, struct dependency **out)
{
    for (size_t i = 0; i < search->count; i++) {
        const struct container *owner = search->found[i].owner;

        for (size_t k = 0; owner != NULL && k < owner->labels->count; k++)
            if (owner->labels->all[k].name_hash == search->found[i].reference.name_hash)
                dependency_add(search, owner->labels, &owner->labels->all[k]);
    }
    table_free(&search->seen);
    *out = search->found;
    return search->count;
}

size_t dependency_collect(const struct routing *routing, const struct labels *labels,
                          struct dependency **out)
{
    struct dependency_search search = {.routing = routing, .own = labels};

    if (labels_have_several_routers(labels))
        for (size_t i = 0; i < labels->count; i++)
            dependency_add(&search, labels, &labels->all[i]);
    return dependency_finish(&search, out);
}

size_t dependency_collect_label(const struct routing *routing, const struct labels *labels,
                                const struct label *label, struct dependency **out)
{
    struct dependency_search search = {.routing = routing};

    dependency_add(&search, labels, label);
    return dependency_finish(&search, out);
}
