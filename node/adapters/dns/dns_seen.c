// SPDX-License-Identifier: Apache-2.0
/* dns_seen.c - a set of numbers, for detecting duplicate peers and addresses in an answer */
#include "node/adapters/dns/dns_seen.h"

#include <assert.h>

#include "base/mem.h"

void dns_seen_begin(struct dns_seen *seen, size_t most)
{
    /* At least half of the slots stay empty, which keeps searches short. */
    for (seen->bits = 1; (size_t)1 << seen->bits < 2 * most; seen->bits++)
        ;
    mem_free(seen->all);
    seen->all = mem_alloc(sizeof seen->all[0] << seen->bits);
}

bool dns_seen_add(struct dns_seen *seen, uint64_t number)
{
    size_t at = number * seen->factor >> (64 - seen->bits), last = ((size_t)1 << seen->bits) - 1;

    assert(number != 0);
    for (; seen->all[at] != 0; at = (at + 1) & last)
        if (seen->all[at] == number)
            return false;
    seen->all[at] = number;
    return true;
}
