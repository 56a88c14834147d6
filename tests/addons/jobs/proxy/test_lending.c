// SPDX-License-Identifier: Apache-2.0
/* test_lending.c - `aurora serve --http` passes its connections to the node, if both are on the
 * same machine */
#include "addons/jobs/proxy/lending.h"

#include <criterion/criterion.h>
#include <string.h>
#include <unistd.h>

/* The first attempt to pass a connection to the node fails, and clears `to`. A second attempt,
 * for a request that was already under way, must not crash on the NULL. */
Test(lending, a_node_on_another_machine_gets_no_connections)
{
    struct lending lending = {strdup("no socket has this name"), strdup("0123456789abcdef")};

    cr_assert_not(lending_pass(&lending, "127.0.0.1:80", STDIN_FILENO));
    cr_assert_null(lending.to);
    cr_assert_not(lending_pass(&lending, "127.0.0.1:80", STDIN_FILENO));
}
