// SPDX-License-Identifier: Apache-2.0
/* mixture.c - detects whether members run different releases, and whether these are compatible */
#include "node/cluster/view/mixture.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

struct dialect dialect_of(const struct alive *alive)
{
    struct dialect dialect = {.reads = alive->protocol_version, .needs = alive->oldest};

    if (alive->release.len > 0)
        memcpy(dialect.release, alive->release.data, alive->release.len);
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

const char *mixture_describe_outdated(const struct gossip_outdated *node, bool with_step,
                                      char out[OUTDATED_TEXT_BYTES])
{
    snprintf(out, OUTDATED_TEXT_BYTES,
             "%s runs an incompatible release (%s), so its peers are missing here%s", node->name,
             node->release[0] != '\0' ? node->release : "unknown",
             with_step ? "; " OUTDATED_STEP : "");
    return out;
}
