// SPDX-License-Identifier: Apache-2.0
/* guard.c - decides which routers get a guard, and at which priority */
#include "addons/consul/node/guard.h"

#include <stdio.h>
#include <stdlib.h>

#include "addons/consul/node/reference.h"
#include "base/ascii.h"
#include "base/mem.h"

#define SHORTEST_DEFAULT_RULE "Host(`a`)"

/* A router needs a guard if it has middlewares, or a service that the labels do not define. */
static struct guard_router guard_read(const struct labels *labels, const struct label *first)
{
    struct guard_router router = {.label = first};
    struct span rule = span_of("", 0);
    char number[32] = "";
    struct reference to;

    for (const struct label *one = first; one < labels->all + labels->count; one++) {
        if (one->name_hash != first->name_hash)
            continue;
        if (ascii_equal_nocase(one->field, span_of_text("rule")))
            rule = one->value;
        else if (labels_field_begins(one, "priority"))
            snprintf(number, sizeof number, "%.*s", (int)one->value.len,
                     (const char *)one->value.data);
        else if (ascii_equal_nocase(one->field, span_of_text("entrypoints")))
            router.entry_points = one->value;
        else if (reference_next(one, &(size_t){0}, &to))
            router.has_guard |= to.is_middleware || !reference_may_be_in_catalogue(&to) ||
                                !labels_define(labels, to.name_hash);
    }
    router.rule = rule;
    router.given = strtoll(number, NULL, 0);
    router.has_rule = rule.len > 0;
    router.has_guard &= first->is_http || router.has_rule; /* UDP has no rules */
    router.is_estimate = router.given == 0 && !router.has_rule;
    if (router.given == 0 && span_equal(rule, span_of_text("HostSNI(`*`)")))
        router.given = -1; /* as in Traefik */
    if (router.given == 0)
        router.given = (int64_t)(router.has_rule ? rule.len : strlen(SHORTEST_DEFAULT_RULE));
    router.priority = first->raised_to != 0 ? first->raised_to : router.given;
    return router;
}

/* Skips 0, which means the rule's length to Traefik. */
static int64_t guard_above(int64_t priority)
{
    return priority == -1 ? 1 : priority + (priority < INT64_MAX);
}

int64_t guard_priority(const struct guard_router *router)
{
    return router->priority == 1 ? -1 : router->priority - (router->priority > INT64_MIN);
}

/* Traefik breaks ties at random, so a router rises until its guard is above all lower routers. */
static void guard_make_room(struct guard_router *sorted, size_t count)
{
    for (struct guard_router *one = sorted; one < sorted + count; one++)
        for (const struct guard_router *lower = sorted; lower->given < one->given; lower++) {
            int64_t least = guard_above(lower->priority);

            least = one->has_guard ? guard_above(least) : least;
            if (one->label->is_http == lower->label->is_http && !one->is_estimate &&
                !lower->is_estimate && one->priority < least)
                one->priority = least;
        }
}

bool guard_raise(struct labels *labels, const struct guard_router *upper,
                 const struct guard_router *lower)
{
    /* A lower router with the default rule may have any priority below that of `upper`. */
    int64_t least = guard_above(lower->is_estimate ? upper->given : guard_above(lower->priority));

    if (upper->label->is_http != lower->label->is_http || upper->is_estimate ||
        upper->priority >= least)
        return false;
    if (upper->label->raised_to == 0 || upper->label->raised_to < least)
        labels->all[upper->label - labels->all].raised_to = least;
    return true;
}

size_t guard_plan(const struct labels *labels, struct guard_router **out)
{
    struct guard_router *all = *out = mem_alloc(labels->count * sizeof *all);
    size_t count = 0;

    for (const struct label *one = labels->all; one < labels->all + labels->count; one++) {
        const struct label *first = labels->all;

        while (first->name_hash != one->name_hash)
            first++;
        if (one->kind != LABEL_ROUTER || first != one)
            continue;
        struct guard_router router = guard_read(labels, one);
        size_t at = count++;
        for (; at > 0 && all[at - 1].given > router.given; at--)
            all[at] = all[at - 1];
        all[at] = router;
    }
    guard_make_room(all, count);
    return count;
}
