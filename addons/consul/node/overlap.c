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
    struct table sets; /* definers and refused containers, by stack or by the name of a service */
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
    if (upper->label->is_update || (!lower->label->is_http && !lower->has_rule) || /* UDP */
        !overlap_in_lists(lower->entry_points, upper->entry_points, overlap_take_entry_point))
        return false;
    if (!upper->label->is_http) /* Traefik tries TCP routers before HTTP routers */
        return upper->has_rule && (lower->label->is_http || lower->given < upper->given);
    return lower->label->is_http && overlap_in_lists(lower->rule, upper->rule, overlap_take_host) &&
           (upper->is_estimate ? overlap_is_below_default(lower) : lower->given < upper->given);
}

/* Returns true if one of the old instance's routers may match requests of `new`. */
static bool overlap_with_old(const struct guard_router *new, const struct container *old,
                             bool needs_same_name)
{
    struct guard_router *all;
    size_t count = guard_plan(old->labels, &all);
    bool overlaps = false;

    for (const struct guard_router *one = all; one < all + count && !overlaps; one++)
        overlaps =
            (!needs_same_name || one->label->name_hash == new->label->name_hash) &&
            overlap_in_lists(one->entry_points, new->entry_points, overlap_take_entry_point) &&
            overlap_in_lists(one->rule, new->rule, overlap_take_host);
    mem_free(all);
    return overlaps;
}

/* A refused container's router needs guards like any other that Traefik lacks. But if it may share
 * requests with an older instance of its service, it is an update, whose guard would refuse them.
 */
static void overlap_mark_updates(const struct routing *routing, const struct container *refused)
{
    struct guard_router *all;
    size_t count = guard_plan(refused->labels, &all);

    for (const struct guard_router *one = all; one < all + count; one++) {
        const struct claim *claim = claim_find(routing, one->label->name_hash);
        bool is_taken = claim != NULL && claim->holder != NULL;
        const struct container *old = is_taken ? claim->holder : refused->rival;

        refused->labels->all[one->label - refused->labels->all].is_update =
            span_equal(old->service, refused->service) && overlap_with_old(one, old, is_taken);
    }
    mem_free(all);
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

/* Makes the containers with this router carry the sidecar's guards. */
static void overlap_add_sidecar(struct routing *routing, uint64_t router, struct container *sidecar)
{
    const struct container *known;

    TABLE_FOREACH(known, &routing->sidecars, router)
        if (known->digest == sidecar->digest)
            return;
    table_add(&routing->sidecars, router, sidecar);
}

/* Returns false if the guard of `upper` is clear of `lower` already. Against the default rule, that
 * is so unless the rule may be exactly one shorter than the priority of `upper`. */
static bool overlap_may_tie(const struct guard_router *lower, const struct guard_router *upper)
{
    return !lower->is_estimate || overlap_is_below_default(upper) ||
           (upper->given != (int64_t)upper->rule.len && upper->given <= LONGEST_DEFAULT_RULE + 1);
}

/* Compares two containers, which may be the same. */
static void overlap_compare(struct overlap_pass *pass, struct container *back,
                            struct container *front)
{
    if (back->definer == NULL)
        return;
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
            if (back->is_unguarded || (back == front && !upper[k].has_guard))
                continue;
            if (back != front)
                overlap_add_sidecar(pass->routing, lower[i].label->name_hash, front);
            if (overlap_may_tie(&lower[i], &upper[k]))
                pass->has_raised |= guard_raise(front->labels, &upper[k], &lower[i]);
        }
    mem_free(lower);
    mem_free(upper);
}

/* If a refused container's router has risen, so does the one that has its name. Both may have the
 * same rule, and the guard must not get ahead. */
static void overlap_raise_owners(struct overlap_pass *pass, const struct container *refused)
{
    struct guard_router *all, *owned;
    size_t count = guard_plan(refused->labels, &all);

    for (const struct guard_router *one = all; one < all + count; one++) {
        const struct claim *claim = claim_find(pass->routing, one->label->name_hash);

        if (one->label->raised_to == 0 || claim == NULL || claim->holder == NULL)
            continue;
        for (size_t i = guard_plan(claim->holder->labels, &owned); i-- > 0;)
            if (owned[i].label->name_hash == one->label->name_hash && owned[i].given >= one->given)
                pass->has_raised |= guard_raise(claim->holder->labels, &owned[i], one);
        mem_free(owned);
    }
    mem_free(all);
}

/* Adds the container's definer to a set, and compares it with the others there. */
static void overlap_join(struct overlap_pass *pass, uint64_t key, const struct container *container)
{
    struct container *definer = (struct container *)(uintptr_t)stack_definer(container), *other;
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

        if (labels->compose_project.len > 0)
            overlap_join(&pass, container->stack, container);
        if (stack_definer(container) != container)
            continue;
        if (container->definer == NULL)
            overlap_raise_owners(&pass, container);
        overlap_compare(&pass, container, container);
        for (const struct label *one = labels->all; one < labels->all + labels->count; one++) {
            if (one->kind == LABEL_SERVICE && !one->is_renamed && container->definer != NULL)
                overlap_join(&pass, one->name_hash, container);
            if (one->kind != LABEL_SHARED && stack_may_name_service(one) && !one->leaves_stack &&
                reference_next(one, &(size_t){0}, &to) && to.is_service &&
                reference_may_be_in_catalogue(&to) && !labels_define(labels, to.name_hash))
                overlap_join(&pass, to.name_hash, container);
        }
    }
    table_free(&pass.sets);
    return pass.has_raised;
}

void overlap_check(struct routing *routing)
{
    for (size_t i = 0; i < routing->count; i++) {
        struct container *container = routing->all[i];

        container->is_unguarded = false;
        for (size_t k = 0; k < container->labels->count; k++) {
            container->labels->all[k].raised_to = 0;
            container->labels->all[k].is_update = false;
        }
        if (container->definer == NULL)
            overlap_mark_updates(routing, container);
    }
    while (overlap_compare_all(routing))
        continue; /* this ends, because a router rises only above lower or refused ones */
    for (size_t i = 0; i < routing->count; i++)
        if (stack_definer(routing->all[i])->is_unguarded)
            routing->all[i]->definer = NULL;
        else
            routing->all[i]->logged_unverified = 0;
}
