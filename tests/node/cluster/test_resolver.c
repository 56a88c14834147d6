// SPDX-License-Identifier: Apache-2.0
/* test_resolver.c - host names are resolved in parallel, and every request is answered */
#include "node/cluster/resolver.h"

#include <criterion/criterion.h>
#include <netdb.h>
#include <pthread.h>
#include <string.h>

#include "node/daemon/config/config.h"
#include "tests/node/libc_hooks.h"

#define AT_ONCE 64

/* The test's own getaddrinfo() takes this lock. While the test holds it, the DNS server appears not
 * to respond. */
static pthread_mutex_t dns = PTHREAD_MUTEX_INITIALIZER;

static int find_nothing(const char *host, const char *service, const struct addrinfo *hints,
                        struct addrinfo **found)
{
    (void)host;
    (void)service;
    (void)hints;
    (void)found;
    pthread_mutex_lock(&dns);
    pthread_mutex_unlock(&dns);
    return EAI_NONAME;
}

struct asked {
    struct loop *loop;
    struct resolver *resolver;
    size_t count, wanted;
    struct resolver_answer last;
};

static void on_answer(void *context)
{
    struct asked *asked = context;

    while (resolver_next(asked->resolver, &asked->last))
        asked->count++;
    if (asked->count >= asked->wanted)
        loop_stop(asked->loop);
}

Test(resolver, a_name_for_which_there_is_no_room_is_told_at_once, .timeout = 30)
{
    struct asked asked = {.loop = loop_new(), .wanted = 1};
    struct config_endpoint name;

    cr_assert(config_parse_endpoint("a.example", &name));
    libc_hook_getaddrinfo = find_nothing;
    asked.resolver = resolver_new(asked.loop, on_answer, &asked);
    pthread_mutex_lock(&dns);
    cr_assert(resolver_has_room(asked.resolver, AT_ONCE));
    cr_assert_not(resolver_has_room(asked.resolver, AT_ONCE + 1));
    for (int i = 0; i < AT_ONCE; i++)
        cr_assert(resolver_ask(asked.resolver, &name, NULL));
    cr_assert_not(resolver_has_room(asked.resolver, 1));
    cr_assert_not(resolver_ask(asked.resolver, &name, &asked));
    loop_run(asked.loop);
    cr_assert_eq(asked.count, 1);
    cr_assert_eq(asked.last.subject, &asked);
    cr_assert_eq(asked.last.count, 0);
    cr_assert_not_null(strstr(asked.last.error, "too many host names"));
    asked.wanted = AT_ONCE + 1;
    pthread_mutex_unlock(&dns);
    loop_run(asked.loop);
    cr_assert_eq(asked.count, AT_ONCE + 1);
    resolver_free(asked.resolver);
    loop_free(asked.loop);
}
