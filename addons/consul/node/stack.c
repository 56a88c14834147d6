// SPDX-License-Identifier: Apache-2.0
/* stack.c - keeps references to other containers' names within a stack */
#include "addons/consul/node/stack.h"

#include "addons/consul/node/reference.h"

/* Sets of a stack and a name. `lost` has the middlewares for which another definition has won. */
struct stack_names {
    struct table published, lost;
};

static uint64_t stack_key(const struct container *container, uint64_t name_hash)
{
    return fnv64_add(container->stack, span_of(&name_hash, sizeof name_hash));
}

static bool stack_has(const struct table *set, const struct container *container, uint64_t name)
{
    return table_next(set, stack_key(container, name), &(size_t){0}) != NULL;
}

const struct container *stack_definer(const struct container *container)
{
    return container->definer != NULL ? container->definer : container;
}

static void stack_add_names(struct stack_names *names, const struct routing *routing,
                            const struct container *container)
{
    const struct labels *labels = stack_definer(container)->labels;
    struct table *set = container->definer != NULL ? &names->published : &names->lost;

    for (const struct label *one = labels->all; one < labels->all + labels->count; one++) {
        bool counts =
            container->definer != NULL
                ? one->kind >= LABEL_SERVICE && !one->is_renamed
                : one->kind == LABEL_SHARED && routing_differs(routing, labels, one->name_hash);

        if (counts && !stack_has(set, container, one->name_hash))
            table_add(set, stack_key(container, one->name_hash), set);
    }
}

bool stack_may_name_service(const struct label *label)
{
    return label->kind == LABEL_SHARED ? labels_field_begins(label, "errors.service")
                                       : !labels_field_begins(label, "loadbalancer.");
}

/* A label may name another container's service only within the stack, since it skips
 * that container's login. A middleware may be any stack's, unless it has displaced this stack's. */
static bool stack_is_left_by(const struct stack_names *names, const struct container *container,
                             const struct labels *labels, const struct label *label)
{
    struct reference one;

    for (size_t at = 0; reference_next(label, &at, &one);) {
        if (!reference_may_be_in_catalogue(&one) || labels_define(labels, one.name_hash) ||
            stack_has(&names->published, container, one.name_hash))
            continue;
        if (one.is_service ? stack_may_name_service(label)
                           : !one.is_docker && stack_has(&names->lost, container, one.name_hash))
            return true;
    }
    return false;
}

/* One replica beside the service is enough, so that hosts can be updated in turn. */
static void stack_link_services(const struct stack_names *names, const struct container *container)
{
    struct labels *labels = stack_definer(container)->labels;
    struct reference to;

    for (struct label *one = labels->all; one < labels->all + labels->count; one++)
        if (stack_may_name_service(one) && reference_next(one, &(size_t){0}, &to) &&
            to.is_service && !stack_is_left_by(names, container, labels, one))
            one->leaves_stack = false;
}

void stack_check_references(struct routing *routing)
{
    struct stack_names names = {0};

    for (size_t i = 0; i < routing->count; i++)
        stack_add_names(&names, routing, routing->all[i]);
    for (size_t i = 0; i < routing->count; i++) {
        struct labels *labels = routing->all[i]->labels;

        for (struct label *one = labels->all; one < labels->all + labels->count; one++)
            one->leaves_stack = stack_is_left_by(&names, routing->all[i], labels, one);
    }
    for (size_t i = 0; i < routing->count; i++)
        stack_link_services(&names, routing->all[i]);
    table_free(&names.published);
    table_free(&names.lost);
}
