// SPDX-License-Identifier: Apache-2.0
/* overlap.c - finds the routers that could get the requests of a router that Traefik has lost */
#include "addons/consul/node/overlap.h"

#include "addons/consul/node/clash.h"
#include "addons/consul/node/reference.h"
#include "addons/consul/node/stack.h"
#include "base/ascii.h"
#include "base/mem.h"

#define LONGEST_DEFAULT_RULE 261 /* Host(``) with the longest host name */

struct overlap_pass {
    struct routing *routing;
    struct table sets; /* definers, by stack or by the name of a service */
    bool has_raised;
};

/* Takes the text up to the next separator outside brackets and quotes, without outer spaces. */
static struct span overlap_take(struct span *rest, uint8_t separator)
{
    size_t at = 0, begin = 0;
    const uint8_t *text = rest->data;

    for (int depth = 0, quote = 0; at < rest->len; at++) {
        if (quote == '"' && text[at] == '\\' && at + 1 < rest->len)
            at++;
        else if (quote != 0)
            quote = text[at] == quote ? 0 : quote;
        else if (text[at] == '`' || text[at] == '"')
            quote = text[at];
        else if (text[at] == separator && depth == 0)
            break;
        else
            depth += (text[at] == '(') - (text[at] == ')');
    }
    size_t end = at;
    while (at < rest->len && text[at] == separator)
        at++;
    *rest = span_of(text + at, rest->len - at);
    while (begin < end && text[begin] == ' ')
        begin++;
    while (begin < end && text[end - 1] == ' ')
        end--;
    return span_of(text + begin, end - begin);
}

/* Takes one alternative of a rule, and returns the one host name that it needs, or nothing. */
static struct span overlap_take_host(struct span *rule)
{
    for (struct span terms = overlap_take(rule, '|'); terms.len > 0;) {
        struct span term = overlap_take(&terms, '&');
        struct span matcher = take_until(&term, '`'), host = take_until(&term, '`');

        if (span_equal(matcher, span_of_text("Host(")) && term.len == 1 &&
            memchr(host.data, '*', host.len) == NULL)
            return host;
    }
    return span_of("", 0);
}

static struct span overlap_take_entry_point(struct span *list)
{
    return overlap_take(list, ',');
}

/* An empty list or item matches everything. */
static bool overlap_in_lists(struct span left, struct span right, struct span take(struct span *))
{
    bool overlaps = left.len == 0 || right.len == 0;

    while (left.len > 0 && !overlaps) {
        struct span one = take(&left);

        for (struct span rest = right; rest.len > 0 && !overlaps;) {
            struct span other = take(&rest);

            overlaps = one.len == 0 || other.len == 0 || ascii_equal_nocase(one, other);
        }
    }
    return overlaps;
}

/* A rule that spells out the default rule's host name is at least as long as that rule. */
static bool overlap_is_below_default(const struct guard_router *router)
{
    bool is_below = !router->is_estimate && router->given < (int64_t)router->rule.len;

    for (struct span rest = router->rule; rest.len > 0 && !is_below;)
        is_below = overlap_take_host(&rest).len == 0;
    is_below |= !router->is_estimate && !router->has_rule;
    return is_below && router->given < LONGEST_DEFAULT_RULE;
}

bool overlap_is_below(const struct guard_router *lower, const struct guard_router *upper)
{
    if ((!lower->label->is_http && !lower->has_rule) || /* UDP */
        !overlap_in_lists(lower->entry_points, upper->entry_points, overlap_take_entry_point))
        return false;
    if (!upper->label->is_http) /* Traefik tries TCP routers before HTTP routers */
        return upper->has_rule && (lower->label->is_http || lower->given < upper->given);
    return lower->label->is_http && overlap_in_lists(lower->rule, upper->rule, overlap_take_host) &&
           (upper->is_estimate ? overlap_is_below_default(lower) : lower->given < upper->given);
}

/* No guard keeps the requests of `upper` from a router below it in these cases:
 * - In one container, the guard of a default rule is too low, as only Traefik knows its length.
 * - Another container cannot carry that guard, since the rule would mean its own host name. */
static bool overlap_is_unguarded(const struct guard_router *lower, const struct guard_router *upper,
                                 bool is_same_container)
{
    if (!upper->has_guard || upper->has_rule)
        return false;
    return is_same_container ? upper->is_estimate && lower->priority >= guard_priority(upper)
                             : lower->has_rule;
}

/* Compares two definers, which may be the same. */
static void overlap_compare(struct overlap_pass *pass, struct container *back,
                            struct container *front)
{
    struct guard_router *lower, *upper;
    size_t lower_count = guard_plan(back->labels, &lower);
    size_t upper_count = guard_plan(front->labels, &upper);
    for (size_t i = 0; i < lower_count; i++)
        for (size_t k = 0; k < upper_count && !back->is_unguarded; k++) {
            if (!overlap_is_below(&lower[i], &upper[k]))
                continue;
            back->is_unguarded = overlap_is_unguarded(&lower[i], &upper[k], back == front);
            if (back->is_unguarded)
                clash_log_unguarded(back, lower[i].label, front);
            if (back->is_unguarded || back == front)
                continue;
            stack_add_sidecar(pass->routing, lower[i].label->name_hash, front);
            pass->has_raised |= guard_raise(front->labels, &upper[k], &lower[i]);
        }
    mem_free(lower);
    mem_free(upper);
}

/* Adds the container's definer to a set, and compares it with the others there. */
static void overlap_join(struct overlap_pass *pass, uint64_t key, const struct container *container)
{
    struct container *definer = (struct container *)(uintptr_t)container->definer, *other;
    struct table *sets = &pass->sets;

    TABLE_FOREACH(other, sets, key)
        if (other == definer)
            return;
    TABLE_FOREACH(other, sets, key) {
        overlap_compare(pass, definer, other);
        overlap_compare(pass, other, definer);
    }
    table_add(sets, key, definer);
}

/* Compares the containers of a Compose project on a host, and those that use the same service.
 * Returns true if a router has risen. */
static bool overlap_compare_all(struct routing *routing)
{
    struct overlap_pass pass = {.routing = routing};
    struct reference to;

    for (size_t i = 0; i < routing->count; i++) {
        struct container *container = routing->all[i];
        const struct labels *labels = container->labels;

        if (container->definer != NULL && labels->compose_project.len > 0)
            overlap_join(&pass, container->stack, container);
        if (container->definer != container)
            continue;
        overlap_compare(&pass, container, container);
        for (const struct label *one = labels->all; one < labels->all + labels->count; one++)
            if (one->kind == LABEL_SERVICE && !one->is_renamed)
                overlap_join(&pass, one->name_hash, container);
            else if (one->kind == LABEL_ROUTER && !one->leaves_stack &&
                     reference_next(one, &(size_t){0}, &to) && to.is_service &&
                     reference_may_be_in_catalogue(&to) && !labels_define(labels, to.name_hash))
                overlap_join(&pass, to.name_hash, container);
    }
    table_free(&pass.sets);
    return pass.has_raised;
}

void overlap_check(struct routing *routing)
{
    for (size_t i = 0; i < routing->count; i++) {
        routing->all[i]->is_unguarded = false;
        for (size_t k = 0; k < routing->all[i]->labels->count; k++)
            routing->all[i]->labels->all[k].raised_to = 0;
    }
    while (overlap_compare_all(routing))
        continue; /* this ends, because a router rises only above those that were lower */
    for (size_t i = 0; i < routing->count; i++)
        if (stack_definer(routing->all[i])->is_unguarded)
            routing->all[i]->definer = NULL;
        else
            routing->all[i]->logged_unverified = 0;
}
