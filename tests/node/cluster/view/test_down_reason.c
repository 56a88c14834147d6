// SPDX-License-Identifier: Apache-2.0
/* test_down_reason.c - the names of the reasons why peers disappear, which must never change, since
 * programs compare them */
#include "node/cluster/view/down_reason.h"

#include <criterion/criterion.h>

Test(down_reason, words_that_programs_read_stay_as_they_are)
{
    static const struct {
        enum peer_down_reason reason;
        const char *name, *old_name;
    } promised[] = {
        {PEER_DOWN_EXPIRED, "expired", "expired"},
        {PEER_DOWN_DEREGISTERED, "left", "deregistered"},
        {PEER_DOWN_MOVED, "moved", "moved"},
        {PEER_DOWN_ORPHAN_GRACE, "home-dead", "orphan_grace"},
        {PEER_DOWN_SWEPT, "swept", "swept"},
    };

    for (size_t i = 0; i < sizeof promised / sizeof promised[0]; i++) {
        const struct down_reason *reason = down_reason_of(promised[i].reason);

        cr_assert_str_eq(reason->name, promised[i].name);
        cr_assert_str_eq(reason->old_name, promised[i].old_name);
    }
}
