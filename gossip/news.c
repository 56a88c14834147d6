// SPDX-License-Identifier: Apache-2.0
/* news.c - handles news: signed statements about members and their logs */
#include "gossip/news.h"

#include "gossip/core/signing.h"
#include "gossip/membership/sighting.h"
#include "gossip/state.h"

/* A member refutes all accusations at once, so it is sent only the first few. */
#define ACCUSED_TOLD_MAX 3

/* Answers a member's outdated statement with what we know. Otherwise, after a mass restart or a
 * long partition, that member might go on treating live nodes as dead. */
static void answer_stale(struct gossip *g, struct member *from, uint64_t subject)
{
    struct member *known = members_find(g, subject);
    if (known != NULL && from != NULL)
        compare_tell(g, from, known);
}

static enum news_verdict apply_alive(struct gossip *g, struct member *from, struct span statement)
{
    struct member *member = NULL;
    struct alive alive;
    enum news_verdict verdict = admit_alive(g, statement, &member);
    if (verdict == NEWS_STALE && statement_read_alive(statement, &alive))
        answer_stale(g, from, node_tag(&alive.id));
    return verdict;
}

/* Verifies a sighting, or news from a newer protocol version, which we cannot read. If a known
 * member has signed it, we pass it on. It cannot circulate forever, because each part of the
 * broadcast tree is served only once. */
static enum news_verdict apply_later(struct gossip *g, struct span statement)
{
    struct later_news news;
    if (!statement_read_later_news(statement, &news))
        return NEWS_BAD;
    const struct member *signer = members_find(g, news.signer);
    if (signer == NULL || signer->life->epoch != news.epoch)
        return NEWS_UNREAD;
    struct blob *blob = signing_verify(g, statement, STATEMENT_LATER_NEWS, &signer->life->id);
    struct sighting sighting;
    if (blob != NULL && sighting_read(statement, &sighting))
        outdated_on_sighting(g, &sighting);
    blob_release(blob);
    return blob == NULL ? NEWS_BAD : NEWS_KNOWN;
}

/* If we have just heard from the accused member, sends it the accusation. It may be reachable only
 * at an address that its accusers do not know, for example because a NAT has changed it. */
static void tell_accused(struct gossip *g, struct span statement)
{
    struct accusation accusation;
    struct member *subject = NULL;
    if (statement_read_accusation(statement, &accusation))
        subject = members_find(g, accusation.subject);
    const struct suspicion *s = subject != NULL ? member_suspicion(subject) : NULL;
    uint64_t lately_ms = g->config.probe_interval_ms * 3ull / 2;
    if (s != NULL && s->count > 0 && s->count <= ACCUSED_TOLD_MAX && subject->link != NULL &&
        subject->link->heard_ms != 0 && g->now.mono_ms < subject->link->heard_ms + lately_ms)
        detector_notify_suspect(g, subject, s->held[0].blob);
}

static enum news_verdict apply_accusation(struct gossip *g, struct span statement)
{
    enum news_verdict verdict = accusation_on_statement(g, statement);
    if (verdict == NEWS_NEW)
        tell_accused(g, statement);
    return verdict;
}

static enum news_verdict news_apply(struct gossip *g, struct member *from, struct span statement)
{
    switch (statement_kind_of(statement)) {
    case STATEMENT_ALIVE: return apply_alive(g, from, statement);
    case STATEMENT_LEFT: return admit_left(g, statement, (int64_t)g->now.mono_ms);
    case STATEMENT_ACCUSATION: return apply_accusation(g, statement);
    case STATEMENT_HEAD: return head_on_statement(g, statement, from);
    case STATEMENT_LATER_NEWS: return apply_later(g, statement);
    case STATEMENT_UNKNOWN: return NEWS_UNREAD;
    default: return NEWS_BAD;
    }
}

static void infect(struct gossip *g, struct span statement)
{
    if (g->policy.variant->infect == NULL || statement_kind_of(statement) == STATEMENT_HEAD)
        return;
    struct blob *blob = blob_new(statement);
    g->policy.variant->infect(g, blob);
    blob_release(blob);
}

enum news_verdict news_apply_all(struct gossip *g, struct member *from, struct wire_list statements)
{
    enum news_verdict best = NEWS_EXCESS;
    bool is_any_unread = false;
    struct span statement;
    while (wire_list_bin(&statements, &statement)) {
        enum news_verdict verdict = news_apply(g, from, statement);
        effects_run(g);
        if (verdict == NEWS_BAD) {
            drop_count(g, DROP_BAD_SIGNATURE);
            return NEWS_BAD;
        }
        if (verdict == NEWS_NEW)
            infect(g, statement);
        if (verdict >= NEWS_STALE)
            drop_count(g, verdict == NEWS_STALE    ? DROP_STALE
                          : verdict == NEWS_EXCESS ? DROP_LIMIT
                                                   : DROP_UNKNOWN_TYPE);
        is_any_unread |= verdict == NEWS_UNREAD;
        best = verdict < best ? verdict : best;
    }
    return is_any_unread ? NEWS_UNREAD : best;
}

/* Applies piggybacked news and answers to our requests, but does not pass them on. The member that
 * signed a statement broadcasts it, and members that missed it find out by comparing digests. */
void news_on_plain(struct gossip *g, struct member *from, const struct wire_message *message)
{
    news_apply_all(g, from, message->news.statements);
}

void news_on_spread(struct gossip *g, struct member *from, const struct wire_message *message)
{
    enum news_verdict verdict = news_apply_all(g, from, message->spread.statements);
    if (verdict != NEWS_BAD)
        spread_on_news(g, from, message, verdict < NEWS_EXCESS);
}
