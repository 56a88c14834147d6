// SPDX-License-Identifier: Apache-2.0
/* mixture.c - detects whether members run different releases, and whether these are compatible */
#include "node/cluster/view/mixture.h"

#include <stdbool.h>
#include <string.h>

struct dialect dialect_of(const struct alive *alive)
{
    struct dialect dialect = {.reads = alive->protocol_version, .needs = alive->oldest};

    if (alive->release.len > 0)
        memcpy(dialect.release, alive->release.data, alive->release.len);
    if (dialect.needs == 0 && dialect.reads > 0)
        dialect.needs = 1; /* members that speak protocol version 1 do not announce `needs` */
    return dialect;
}

bool dialects_differ(const struct dialect *one, const struct dialect *other)
{
    return one->reads != other->reads || one->needs != other->needs ||
           strcmp(one->release, other->release) != 0;
}

void mixture_add(struct mixture *mixture, enum member_state state, const struct dialect *dialect)
{
    if (state >= MEMBER_DEAD || dialect->reads == 0)
        return;
    if (mixture->first.reads == 0)
        *mixture = (struct mixture){MIXTURE_NONE, *dialect, dialect->reads, dialect->needs};
    if (dialect->reads < mixture->reads_least)
        mixture->reads_least = dialect->reads;
    if (dialect->needs > mixture->needs_most)
        mixture->needs_most = dialect->needs;
    if (mixture->reads_least < mixture->needs_most)
        mixture->kind = MIXTURE_INCOMPATIBLE;
    else if (dialects_differ(dialect, &mixture->first))
        mixture->kind = MIXTURE_COMPATIBLE;
}
