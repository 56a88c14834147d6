// SPDX-License-Identifier: Apache-2.0
/* joining.c - resolves the seeds' host names regularly and passes their current addresses to the
 * gossip core */
#include "node/cluster/joining.h"

#include "node/cluster/limits.h"
#include "node/system/log.h"

static void tell_seeds(struct joining *joining)
{
    struct addr addrs[SEEDS_MAX];

    driver_set_seeds(joining->driver, addrs, seeds_addresses(&joining->seeds, addrs));
}

static void on_answer(void *context)
{
    struct joining *joining = context;
    struct resolver_answer answer;
    bool is_changed = false;

    while (resolver_next(joining->resolver, &answer)) {
        if (answer.subject == &joining->seeds)
            is_changed = seeds_on_answer(&joining->seeds, &answer) || is_changed;
        else if (joining->driver != NULL && answer.count > 0)
            driver_join(joining->driver, answer.addrs, answer.count);
        else if (answer.count == 0)
            log_say(LOG_LEVEL_WARNING, "join.unresolved", "a host name cannot be resolved",
                    log_text("host", answer.endpoint.host), log_text("error", answer.error));
    }
    if (joining->is_first && seeds_are_resolved(&joining->seeds))
        loop_stop(joining->loop);
    if (is_changed && joining->driver != NULL) {
        log_say(LOG_LEVEL_INFO, "seeds.changed", "the seeds' host names stand for new addresses");
        tell_seeds(joining);
    }
}

static void joining_on_timer(void *context)
{
    struct joining *joining = context;

    if (joining->is_first) {
        loop_stop(joining->loop);
        return;
    }
    seeds_resolve(&joining->seeds, joining->resolver);
    loop_timer_start(&joining->timer,
                     driver_is_joined(joining->driver) ? SEEDS_REFRESH_MS : SEEDS_RETRY_MS);
}

void joining_start(struct joining *joining, struct loop *loop, const struct addr *own,
                   size_t own_count, const struct config_endpoint *seeds, size_t count)
{
    joining->loop = loop;
    joining->resolver = resolver_new(loop, on_answer, joining);
    loop_timer_init(&joining->timer, loop, joining_on_timer, joining);
    seeds_init(&joining->seeds, own, own_count);
    seeds_set(&joining->seeds, seeds, count);
    seeds_resolve(&joining->seeds, joining->resolver);
    joining->is_first = true;
    if (!seeds_are_resolved(&joining->seeds)) {
        loop_timer_start(&joining->timer, FIRST_RESOLVE_MS);
        loop_run(loop);
    }
    joining->is_first = false;
    loop_timer_stop(&joining->timer);
}

void joining_follow(struct joining *joining, struct driver *driver)
{
    joining->driver = driver;
    loop_timer_start(&joining->timer, SEEDS_RETRY_MS);
}

void joining_set_seeds(struct joining *joining, const struct config_endpoint *seeds, size_t count)
{
    seeds_set(&joining->seeds, seeds, count);
    tell_seeds(joining);
    seeds_resolve(&joining->seeds, joining->resolver);
}

bool joining_ask(struct joining *joining, const struct config_endpoint *endpoints, size_t count)
{
    struct addr addr;
    size_t names = 0;

    for (size_t i = 0; i < count; i++)
        names += !resolver_is_literal(&endpoints[i], &addr);
    if (!resolver_has_room(joining->resolver, names))
        return false;
    for (size_t i = 0; i < count; i++) {
        if (resolver_is_literal(&endpoints[i], &addr))
            driver_join(joining->driver, &addr, 1);
        else
            resolver_ask(joining->resolver, &endpoints[i], NULL);
    }
    return true;
}

void joining_stop(struct joining *joining)
{
    if (joining->loop == NULL)
        return;
    loop_timer_stop(&joining->timer);
    resolver_free(joining->resolver);
}
