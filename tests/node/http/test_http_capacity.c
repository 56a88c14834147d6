// SPDX-License-Identifier: Apache-2.0
/* test_http_capacity.c - the HTTP server leaves enough file descriptors for the rest of the node */
#include "node/http/http_capacity.h"

#include <criterion/criterion.h>

#include "node/http/limits.h"

static uint64_t own(size_t threads)
{
    return HTTP_OTHERS_DESCRIPTORS + HTTP_THREAD_DESCRIPTORS * threads;
}

Test(http_capacity, all_together_leave_the_node_its_own)
{
    for (size_t threads = 1; threads <= 16; threads += 5)
        for (uint64_t descriptors = 2 * own(threads); descriptors < 70000;
             descriptors += 1 + descriptors / 10) {
            struct http_capacity capacity = http_capacity_of(descriptors, threads);

            cr_assert_leq(own(threads) + capacity.sockets + threads * capacity.files +
                              capacity.checks + 2 * (capacity.trials - 1) + capacity.upstreams +
                              2 * capacity.channels,
                          descriptors + 1);
            cr_assert_leq(capacity.connections + threads * capacity.lingering, capacity.sockets);
            cr_assert_geq(10 * capacity.connections, 7 * (descriptors - own(threads)), "most stay");
        }
}

Test(http_capacity, somebody_is_answered_with_any_number)
{
    for (uint64_t descriptors = 0; descriptors < 100; descriptors++) {
        struct http_capacity capacity = http_capacity_of(descriptors, 16);

        cr_assert_gt(capacity.connections, descriptors / 10);
        cr_assert(descriptors < 20 || capacity.sockets < descriptors / 2);
    }
}

Test(http_capacity, what_systemd_gives_is_enough_for_the_defaults)
{
    struct http_capacity capacity = http_capacity_of(65536, 8);

    cr_assert_geq(capacity.connections, 14000);
    cr_assert_eq(capacity.files, ANSWER_FILES_MAX);
    cr_assert_eq(capacity.lingering, HTTP_LINGERING_MAX);
    cr_assert_gt(http_capacity_of(UINT64_MAX, 1).connections, 1000000);
}
