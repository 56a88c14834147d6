// SPDX-License-Identifier: Apache-2.0
/* intern.h - assigns small consecutive numbers to names (node tags, peer_ids), so that data about
 * them can be stored in arrays */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"

#define INTERN_NONE SIZE_MAX

struct intern {
    struct intern_name {
        uint8_t *bytes;
        size_t len;
    } * names; /* all names, indexed by their numbers */
    size_t count, capacity;
    uint32_t *slots; /* hash table: a name's number + 1, or 0 if the slot is free */
    size_t slot_count;
};

void intern_free(struct intern *);
/* Returns the name's number, or INTERN_NONE if it was never added. */
size_t intern_find(const struct intern *, struct span name);
size_t intern_add(struct intern *, struct span name);
struct span intern_name(const struct intern *, size_t number);
