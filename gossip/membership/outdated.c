// SPDX-License-Identifier: Apache-2.0
/* outdated.c - running nodes whose protocol version is below PROTOCOL_VERSION_MIN */
#include "gossip/membership/outdated.h"

#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/own.h"
#include "gossip/membership/path.h"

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

enum news_verdict outdated_on_alive(struct gossip *g, struct span statement,
                                    const struct alive *alive)
{
    if (is_upgraded(g, node_tag(&alive->id), alive->epoch))
        return NEWS_STALE;
    struct outdated_node *node = outdated_entry_for(g, node_tag(&alive->id));
    if (node == NULL)
        return NEWS_KNOWN;
    if (node->life == NULL || !span_equal(blob_span(node->life->statement), statement)) {
        struct blob *blob = signing_verify(g, statement, STATEMENT_ALIVE, &alive->id);
        if (blob == NULL)
            return NEWS_BAD;
        if (node->life == NULL)
            event_status_soon(g);
        node_clear(node);
        node->life = life_read(blob);
    }
    node->heard_ms = g->now.mono_ms;
    return NEWS_KNOWN;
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
    if (life == NULL)
        return;
    struct wire_message news = wire_news_of(blob_span(life->statement), bytes);
    outbox_send(g, to, PRIORITY_MEMBERSHIP, &news);
}

static void node_ask(struct gossip *g, struct outdated_node *node)
{
    node->asked_ms = g->now.mono_ms;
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
        else if (!g->is_leaving && g->now.mono_ms >= node->asked_ms + OUTDATED_ASK_MS)
            node_ask(g, node);
    }
}

void outdated_free(struct gossip *g)
{
    for (size_t i = 0; i < OUTDATED_MAX; i++)
        node_clear(&g->members->outdated[i]);
}
