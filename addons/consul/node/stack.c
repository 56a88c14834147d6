// SPDX-License-Identifier: Apache-2.0
/* stack.c - keeps references to other containers' names within a stack */
#include "addons/consul/node/stack.h"

#include "addons/consul/node/dependency.h"
#include "base/json_scan.h"
#include "base/mem.h"

struct container *stack_definer(struct container *container)
{
    return container->definer != NULL ? container->definer : container;
}

/* Each member of a group writes the same marks into its definer's labels. */
static void stack_mark_renamed(const struct routing *routing, struct container *container)
{
    struct labels *own = container->labels, *labels = stack_definer(container)->labels;

    own->has_renamed = labels->has_renamed = false;
    for (struct label *one = labels->all; one < labels->all + labels->count; one++) {
        one->is_renamed = container->definer != NULL && one->is_implicit &&
                          one->kind >= LABEL_ROUTER &&
                          claim_holder(routing, one->name_hash) != container->definer;
        labels->has_renamed |= one->is_renamed;
    }
}

void stack_publish_names(struct routing *routing, struct container *container)
{
    const struct container *definer = stack_definer(container);
    const struct labels *labels = definer->labels;
    enum fact_kind kind = container->definer != NULL ? FACT_PUBLISHED : FACT_LOST;

    stack_mark_renamed(routing, container);
    if (container->labels->compose_project.len > 0)
        facts_publish(routing->facts, facts_key(FACT_MEMBER, definer->serial, container->stack), 0,
                      0);
    for (const struct label *one = labels->all; one < labels->all + labels->count; one++)
        if (container->definer != NULL
                ? one->kind >= LABEL_SERVICE && !one->is_renamed
                : one->kind == LABEL_SHARED && claim_differs(routing, labels, one->name_hash))
            facts_publish(routing->facts, facts_key(kind, container->stack, one->name_hash), 0, 0);
}

bool stack_may_name_service(const struct label *label)
{
    return label->kind == LABEL_SHARED ? labels_field_begins(label, "errors.service")
                                       : !labels_field_begins(label, "loadbalancer.");
}

/* A label may name another container's service only within the stack, since it skips
 * that container's login. A middleware may be any stack's, unless it has displaced this stack's. */
static bool stack_is_left_by(const struct routing *routing, const struct container *container,
                             const struct labels *labels, const struct label *label)
{
    struct reference one;

    for (size_t at = 0; reference_next(label, &at, &one);) {
        if (!reference_may_be_in_catalogue(&one) || labels_define(labels, one.name_hash) ||
            claim_has_fact(routing, FACT_PUBLISHED, container->stack, one.name_hash))
            continue;
        if (one.is_service ? stack_may_name_service(label)
                           : !one.is_docker && claim_has_fact(routing, FACT_LOST, container->stack,
                                                              one.name_hash))
            return true;
    }
    return false;
}

/* Publishes the middlewares that the container's Compose project defines. The rank and the value
 * are 1 if its stack lacks the definition now, so one replica beside the definition is enough. */
static void stack_bind_middlewares(struct routing *routing, struct container *container)
{
    uint64_t serial = stack_definer(container)->serial;
    struct span list = container->labels->compose_middlewares, item, name;
    struct json_members items;

    if (!json_scan_elements_begin(&items, list))
        return;
    uint8_t *room = mem_alloc(list.len);
    facts_publish(routing->facts, facts_key(FACT_BOUND, serial, 0), 0, 0);
    while (json_scan_elements_next(&items, &item) && json_scan_text(item, room, &name)) {
        struct span protocol = take_until(&name, '.');
        uint64_t hash = labels_hash_name(protocol, span_of_text("middlewares"), name);
        bool is_absent = !claim_has_fact(routing, FACT_PUBLISHED, container->stack, hash);

        facts_publish(routing->facts, facts_key(FACT_BOUND, serial, hash), is_absent, is_absent);
    }
    mem_free(room);
}

/* Returns true if the label leads to another stack's middleware instead of its own project's, such
 * as staging's login while production's is stopped. One that nobody defines is simply missing. */
static bool stack_middleware_is_replaced(const struct routing *routing, struct container *container,
                                         const struct label *label)
{
    uint64_t serial = stack_definer(container)->serial;
    bool is_replaced = false;
    struct dependency *all;
    size_t count = dependency_collect_label(routing, container->labels, label, &all);

    for (size_t i = 0; i < count; i++) {
        const struct fact *bound = facts_first(
            routing->facts, facts_key(FACT_BOUND, serial, all[i].reference.name_hash), FACT_VALUE);

        is_replaced |= all[i].owner != NULL && bound != NULL && bound->value != 0;
    }
    mem_free(all);
    return is_replaced;
}

/* One replica beside the service is enough, so that hosts can be updated in turn. */
void stack_link_services(struct routing *routing, struct container *container)
{
    const struct container *definer = stack_definer(container);
    const struct labels *labels = definer->labels;
    struct reference to;

    stack_bind_middlewares(routing, container);
    for (size_t i = 0; definer != container && i < labels->count; i++) {
        const struct label *one = &labels->all[i];

        if (stack_may_name_service(one) && reference_next(one, &(size_t){0}, &to) &&
            to.is_service && !stack_is_left_by(routing, container, labels, one))
            facts_publish(routing->facts, facts_key(FACT_LINKED, definer->serial, i), 0, 0);
    }
}

void stack_check_references(const struct routing *routing, struct container *container)
{
    struct labels *labels = container->labels;
    bool is_bound = claim_has_fact(routing, FACT_BOUND, stack_definer(container)->serial, 0);

    for (size_t i = 0; i < labels->count; i++)
        labels->all[i].leaves_stack =
            (stack_is_left_by(routing, container, labels, &labels->all[i]) &&
             !claim_has_fact(routing, FACT_LINKED, container->serial, i)) ||
            (is_bound && stack_middleware_is_replaced(routing, container, &labels->all[i]));
}
