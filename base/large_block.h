// SPDX-License-Identifier: Apache-2.0
/* large_block.h - frees memory of a size that the program rarely needs */
#pragma once

#include "base/mem.h"

/* Once a large block has been freed, glibc keeps twice that much free memory in each heap for good.
 * Shrinking the block first avoids that. NULL is allowed. */
static inline void large_block_free(void *block)
{
    mem_free(mem_resize(block, 1));
}
