// SPDX-License-Identifier: Apache-2.0
/* memory.h - aborts if memory runs out, and frees local variables automatically */
#pragma once

#include <stdlib.h>
#include <string.h>

/* Returns the pointer. Aborts if it is NULL, which means that memory has run out. */
static inline void *memory_own(void *made)
{
    if (made == NULL)
        abort();
    return made;
}

static inline void memory_free_at(void *place)
{
    void *memory;
    memcpy(&memory, place, sizeof memory);
    free(memory);
}

/* Frees the variable's memory at the end of its scope: `auto_free char *text = ...;`. For JSON, use
 * json_auto_t. */
#define auto_free __attribute__((cleanup(memory_free_at)))
