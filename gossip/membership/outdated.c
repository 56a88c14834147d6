// SPDX-License-Identifier: Apache-2.0
/* outdated.c - running nodes whose protocol version is below PROTOCOL_VERSION_MIN */
#include "gossip/membership/outdated.h"

#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/own.h"
#include "gossip/membership/path.h"
#include "gossip/membership/sighting.h"

/* A sign of life is ignored for this long after the last one, or after a sighting. So the whole
 * cluster broadcasts about one sighting per outdated node in this time. */
#define OUTDATED_RENEW_MS 4000
/* After this much silence, about OUTDATED_ASKERS members send JOINs, however large the cluster. */
#define OUTDATED_QUIET_MS 5000
#define OUTDATED_ASKERS   4

/* Returns true if the node has since joined with a supported release. */
static bool is_upgraded(const struct gossip *g, uint64_t tag, uint64_t epoch)
{
    const struct member *member = members_find(g, tag);
    return member != NULL && member->life->protocol_version >= PROTOCOL_VERSION_MIN &&
           (member->life->epoch >= epoch || member == g->members->self);
}

static bool counts_as_running(const struct gossip *g, const struct outdated_node *node)
{
    return node->life != NULL && g->now.mono_ms < node->heard_ms + OUTDATED_SILENCE_MS &&
           !is_upgraded(g, node->life->tag, node->life->epoch);
}

static void node_clear(struct outdated_node *node)
{
    if (node->life != NULL)
        blob_release(node->life->statement);
    node->life = NULL;
}

/* Returns the entry with this tag, or else a free one, or else NULL. */
static struct outdated_node *outdated_entry_for(struct gossip *g, uint64_t tag)
{
    struct outdated_node *unused = NULL;
    for (size_t i = 0; i < OUTDATED_MAX; i++) {
        struct outdated_node *node = &g->members->outdated[i];
        if (node->life != NULL && node->life->tag == tag)
            return node;
        if (node->life == NULL && unused == NULL)
            unused = node;
    }
    return unused;
}

/* Stores the ALIVE, and sets *out to its entry, or to NULL if it gets none. */
static enum news_verdict outdated_store(struct gossip *g, struct span statement,
                                        const struct alive *alive, struct outdated_node **out)
{
    *out = NULL;
    if (is_upgraded(g, node_tag(&alive->id), alive->epoch))
        return NEWS_STALE;
    struct outdated_node *node = outdated_entry_for(g, node_tag(&alive->id));
    if (node == NULL)
        return NEWS_KNOWN;
    if (node->life == NULL || !span_equal(blob_span(node->life->statement), statement)) {
        struct blob *blob = signing_verify(g, statement, STATEMENT_ALIVE, &alive->id);
        if (blob == NULL)
            return NEWS_BAD;
        if (node->life == NULL) {
            event_status_soon(g);
            node->heard_ms = 0;
        }
        node_clear(node);
        node->life = life_read(blob);
    }
    *out = node;
    return NEWS_KNOWN;
}

static struct blob *sighting_of(struct gossip *g, const struct outdated_node *node)
{
    struct sighting sighting = {g->now.mono_ms - node->heard_ms, blob_span(node->life->statement)};
    return sighting_sign(g, &sighting);
}

enum news_verdict outdated_on_alive(struct gossip *g, struct span statement,
                                    const struct alive *alive)
{
    struct outdated_node *node;
    enum news_verdict verdict = outdated_store(g, statement, alive, &node);
    if (node == NULL ||
        (node->heard_ms != 0 && g->now.mono_ms < node->heard_ms + OUTDATED_RENEW_MS))
        return verdict;
    node->heard_ms = g->now.mono_ms;
    struct blob *sighting = g->is_leaving ? NULL : sighting_of(g, node);
    if (sighting != NULL)
        notice_news(g, sighting);
    blob_release(sighting);
    return verdict;
}

/* A sighting keeps its age and causes no broadcast, so members cannot prolong each other's reports.
 */
void outdated_on_sighting(struct gossip *g, const struct sighting *sighting)
{
    struct outdated_node *node;
    struct alive alive;
    if (sighting->age_ms >= OUTDATED_SILENCE_MS || !statement_read_alive(sighting->alive, &alive) ||
        alive.protocol_version >= PROTOCOL_VERSION_MIN)
        return;
    (void)outdated_store(g, sighting->alive, &alive, &node);
    if (node != NULL && g->now.mono_ms > node->heard_ms + sighting->age_ms)
        node->heard_ms = g->now.mono_ms - sighting->age_ms;
}

const struct life *outdated_first(const struct gossip *g)
{
    for (size_t i = 0; i < OUTDATED_MAX; i++)
        if (counts_as_running(g, &g->members->outdated[i]))
            return g->members->outdated[i].life;
    return NULL;
}

void outdated_pass_on(struct gossip *g, struct member *to)
{
    uint8_t bytes[WIRE_NEWS_BYTES];
    const struct life *life = outdated_first(g);
    struct blob *sighting = life != NULL ? sighting_of(g, outdated_entry_for(g, life->tag)) : NULL;
    if (sighting == NULL)
        return;
    struct wire_message news = wire_news_of(blob_span(sighting), bytes);
    outbox_send(g, to, PRIORITY_MEMBERSHIP, &news);
    blob_release(sighting);
}

static void node_ask(struct gossip *g, struct outdated_node *node)
{
    node->asked_ms = g->now.mono_ms;
    uint32_t live = (uint32_t)g->members->counts[MEMBER_ALIVE];
    if (live > OUTDATED_ASKERS && prng_below(&g->prng, live) >= OUTDATED_ASKERS)
        return;
    for (size_t i = 0; i < node->life->address_count; i++) {
        const struct addr *addr = &node->life->addresses[i];
        if (path_has_family(g, addr->family) && !own_has_address(g, addr))
            own_join(g, addr);
    }
}

void outdated_check(struct gossip *g)
{
    for (size_t i = 0; i < OUTDATED_MAX; i++) {
        struct outdated_node *node = &g->members->outdated[i];
        if (!counts_as_running(g, node))
            node_clear(node);
        else if (!g->is_leaving && g->now.mono_ms >= node->heard_ms + OUTDATED_QUIET_MS &&
                 g->now.mono_ms >= node->asked_ms + OUTDATED_ASK_MS)
            node_ask(g, node);
    }
}

void outdated_free(struct gossip *g)
{
    for (size_t i = 0; i < OUTDATED_MAX; i++)
        node_clear(&g->members->outdated[i]);
}
