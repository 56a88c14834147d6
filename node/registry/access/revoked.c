// SPDX-License-Identifier: Apache-2.0
/* revoked.c - IDs of revoked access tokens */
#include "node/registry/access/revoked.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

void revoked_free(struct revoked *revoked)
{
    mem_free(revoked->ids);
    *revoked = (struct revoked){0};
}

static int revoked_compare(const void *a, const void *b)
{
    return strcmp(a, b);
}

bool revoked_has(const struct revoked *revoked, const char *id)
{
    return revoked->count > 0 &&
           bsearch(id, revoked->ids, revoked->count, sizeof *revoked->ids, revoked_compare) != NULL;
}

void revoked_add(struct revoked *revoked, const char *id)
{
    size_t at = revoked->count;

    assert(revoked->count < REVOKED_MAX && !revoked_has(revoked, id));
    if (revoked->count == revoked->room) {
        revoked->room = 2 * revoked->room + 8;
        revoked->ids = mem_resize(revoked->ids, revoked->room * sizeof *revoked->ids);
    }
    for (; at > 0 && strcmp(revoked->ids[at - 1], id) > 0; at--)
        memcpy(revoked->ids[at], revoked->ids[at - 1], sizeof *revoked->ids);
    memcpy(revoked->ids[at], id, sizeof *revoked->ids);
    revoked->count++;
}

void revoked_remove(struct revoked *revoked, size_t index, size_t count)
{
    assert(index + count <= revoked->count);
    revoked->count -= count;
    memmove(revoked->ids + index, revoked->ids + index + count,
            (revoked->count - index) * sizeof *revoked->ids);
}

void revoked_expire(struct revoked *revoked, uint64_t now_s)
{
    uint64_t ends_s;
    size_t over = 0;

    while (over < revoked->count &&
           (!claims_id_read(span_of_text(revoked->ids[over]), &ends_s) || ends_s <= now_s))
        over++;
    if (over > 0)
        revoked_remove(revoked, 0, over);
}
