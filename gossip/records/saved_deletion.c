// SPDX-License-Identifier: Apache-2.0
/* saved_deletion.c - recognizes the deletions from the disk when they arrive again */
#include "gossip/records/saved_deletion.h"

#include <assert.h>
#include <string.h>

#include "gossip/core/core.h"
#include "gossip/records/lapse.h"
#include "gossip/records/registry.h"

/* Describes the statement on the disk. A kept deletion is unsigned, so this takes the place of its
 * signature, and costs no memory. It is all zeros if the deletion was not restored. */
struct source {
    uint64_t hash; /* with this node's secret key, so that no member can construct a collision */
    uint64_t ttl_s;
};
static_assert(sizeof(struct source) <= SIGN_BYTES, "the source fits into a signature");

static struct source kept_source(const struct entry *kept)
{
    struct source source;
    memcpy(&source, kept->blob->bytes, sizeof source);
    return source;
}

static uint64_t statement_hash(const struct gossip *g, struct span statement)
{
    return hash_short(statement.data, statement.len, g->registry->hash_key);
}

void saved_deletion_mark(const struct gossip *g, struct entry *kept, struct span statement,
                         uint32_t ttl_s)
{
    struct source source = {statement_hash(g, statement), ttl_s};
    memcpy(kept->blob->bytes, &source, sizeof source);
}

uint32_t saved_deletion_ttl_s(const struct entry *kept)
{
    uint32_t ttl_s = (uint32_t)kept_source(kept).ttl_s;
    return ttl_s != 0 ? ttl_s : entry_order(kept).ttl_s;
}

bool saved_deletion_is_identical(const struct gossip *g, const struct entry *kept,
                                 struct span statement)
{
    return kept_source(kept).hash == statement_hash(g, statement);
}

/* The end of a lease does not count, because a revived lease ends with the same seq again. */
bool saved_deletion_is_reissued(const struct gossip *g, const struct entry *kept,
                                const struct entry *deletion)
{
    return entry_order(deletion).ttl_s <= kept_source(kept).ttl_s &&
           operation_key_of(blob_span(kept->blob)).home == entry_log(g, deletion)->home &&
           lapse_deregistered_ms(g, deletion) != 0;
}
