// SPDX-License-Identifier: Apache-2.0
/* members.c - the member table, sorted by tag */
#include "gossip/membership/members.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/path.h"
#include "gossip/membership/suspicion.h"

#define MEMBERS_FIRST_CAPACITY 8
/* How many random picks to try per requested member. If all of them fail, members_pick() walks the
 * ring instead. */
#define PICK_TRIES     8
#define INDEX_STEP     4   /* first step when searching for a tag; 4 tags are half a cache line */
#define MEMBERS_PER_MS 500 /* see members_next_search_ms */

enum member_class member_class_of(enum member_state state)
{
    switch (state) {
    case MEMBER_DEAD: return CLASS_DEAD;
    case MEMBER_LEFT: return CLASS_LEFT;
    default: return CLASS_ALIVE;
    }
}

uint64_t member_digest(const struct member *member)
{
    return member->is_dismissed ? 0 : member->life->digests[member_class_of(member->state)];
}

/* --- Lookup --- */

/* Estimates how many of `count` tags lie in a part of the tag space. Tags are hashes, so they are
 * evenly distributed. */
static size_t share_of(size_t count, uint64_t space)
{
    return (size_t)((space >> 32) * count >> 32);
}

/* Interpolation search: estimates the index of a tag, then corrects the estimate once, depending on
 * the tag found at that index. */
static size_t index_guess(const struct members *members, uint64_t tag)
{
    size_t guess = share_of(members->count, tag);
    if (members->count == 0)
        return 0;
    uint64_t there = members->tags[guess];
    if (there < tag) {
        guess += share_of(members->count, tag - there);
        return guess < members->count ? guess : members->count;
    }
    size_t back = share_of(members->count, there - tag);
    return back < guess ? guess - back : 0;
}

/* Searches outward from the estimated index in doubling steps, then bisects. We look up the sender
 * of every packet, and this touches three cache lines, while bisection alone touches a dozen. If an
 * attacker makes up tags that lie close together, it takes at most twice as long as bisection. */
size_t members_index(const struct members *members, uint64_t tag)
{
    const uint64_t *tags = members->tags;
    size_t count = members->count, step = INDEX_STEP;
    if (tag == members->own_tag)
        return members->own_index;
    size_t low = index_guess(members, tag), high = low;
    while (low > 0 && tags[low - 1] >= tag) {
        high = low - 1;
        low = low > step ? low - step : 0;
        step *= 2;
    }
    while (high < count && tags[high] < tag) {
        low = high + 1;
        high = count - high > step ? high + step : count;
        step *= 2;
    }
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (tags[middle] < tag)
            low = middle + 1;
        else
            high = middle;
    }
    assert(low <= count);
    return low;
}

struct member *members_find(const struct gossip *g, uint64_t tag)
{
    struct members *members = g->members;
    if (members->found != NULL && members->found_tag == tag)
        return members->found;
    size_t index = members_index(members, tag);
    if (index == members->count || members->tags[index] != tag)
        return NULL;
    members->found_tag = tag;
    return members->found = members->ring[index];
}

/* The index refers to a member by the first 31 bits of its tag. Pointers would take four times the
 * memory, which the simulator needs for each pair of nodes. */
static uint32_t tag_prefix(uint64_t tag)
{
    return (uint32_t)(tag >> 32) | 1;
}

static void marks_change(struct members *members, const struct life *life,
                         void (*change)(struct refs *, uint64_t hash, uint32_t reference))
{
    for (size_t kind = 0; kind < MARK_KINDS; kind++)
        if (life->marks[kind] != 0)
            change(&members->by_mark, life->marks[kind], tag_prefix(life->tag));
}

/* Keeps the index up to date, if it exists. Either ALIVE may be NULL. */
static void marks_replace(struct members *members, const struct life *old, const struct life *life)
{
    if (members->by_mark.count > 0 && life != NULL)
        marks_change(members, life, refs_add);
    if (members->by_mark.count > 0 && old != NULL)
        marks_change(members, old, refs_remove);
}

struct member *members_next_marked(struct members *members, uint32_t mark, struct mark_cursor *at)
{
    if (members->by_mark.count == 0)
        for (size_t i = 0; i < members->count; i++)
            marks_change(members, members->ring[i]->life, refs_add);
    while (at->index == members->count || tag_prefix(members->tags[at->index]) != at->prefix) {
        at->prefix = refs_next(&members->by_mark, mark, &at->slot);
        if (at->prefix == 0)
            return NULL;
        at->index = members_index(members, (uint64_t)(at->prefix - 1) << 32);
    }
    return members->ring[at->index++];
}

static bool member_has_failed(const struct member *member)
{
    return (member->state == MEMBER_UNREACHABLE || member->state == MEMBER_DEAD) &&
           !member->is_dismissed;
}

int64_t members_failed_ms(struct members *members)
{
    if (members->failed_ms != INT64_MAX)
        return members->failed_ms;
    members->failed_ms = INT64_MIN;
    for (size_t i = 0; i < members->count; i++)
        if (member_has_failed(members->ring[i]) && members->ring[i]->since_ms > members->failed_ms)
            members->failed_ms = members->ring[i]->since_ms;
    return members->failed_ms;
}

uint64_t members_next_search_ms(const struct gossip *g)
{
    return g->now.mono_ms + g->members->count / MEMBERS_PER_MS;
}

size_t members_n(const struct members *members)
{
    const size_t *counts = members->counts;
    return counts[MEMBER_ALIVE] + counts[MEMBER_SUSPECT] + counts[MEMBER_UNREACHABLE];
}

bool members_has_old(const struct members *members)
{
    return members->counts[MEMBER_ALIVE] + members->counts[MEMBER_SUSPECT] < members->count;
}

bool member_is_live(const struct gossip *g, const struct member *member)
{
    return member != g->members->self &&
           (member->state == MEMBER_ALIVE || member->state == MEMBER_SUSPECT);
}

bool member_is_prompt(const struct gossip *g, const struct member *member)
{
    const struct link *link = member->link;
    bool is_silent = link != NULL && link->hop_asked_ms != 0 &&
                     g->now.mono_ms - link->hop_asked_ms > HOP_SILENCE_MS + link->rtt_us / 1000;
    return member_is_live(g, member) && !is_silent;
}

bool member_is_catching_up(const struct gossip *g, const struct member *member)
{
    return member->life->whole_at == WHOLE_LATER ||
           (member->link != NULL && g->now.mono_ms < member->link->catching_up_until_ms);
}

void member_note_catching_up(struct gossip *g, struct member *member)
{
    link_of(g, member)->catching_up_until_ms = g->now.mono_ms + CATCHING_UP_MS;
}

bool member_is_near(const struct gossip *g, const struct member *member)
{
    return member->link == NULL || member->link->rtt_least_us < FAR_MS * 1000 ||
           span_equal(member->life->zone, g->members->self->life->zone);
}

bool member_is_doubted(const struct member *member)
{
    return member->state == MEMBER_SUSPECT || member->state == MEMBER_UNREACHABLE;
}

static bool may_pick(const struct gossip *g, const struct member *member, struct member **out,
                     size_t count, uint64_t except)
{
    if (!member_is_live(g, member) || member->is_replaced || member->life->tag == except)
        return false;
    for (size_t i = 0; i < count; i++)
        if (out[i] == member)
            return false;
    return true;
}

/* Picks members at random. If that keeps failing because few members are live, walks the ring from
 * a random index instead, which is slightly less random but always ends. */
size_t members_pick(struct gossip *g, struct member **out, size_t want, uint64_t except)
{
    size_t n = g->members->count;
    size_t count = 0;
    for (size_t tries = 0; count < want && tries < want * PICK_TRIES; tries++) {
        struct member *member = g->members->ring[prng_below(&g->prng, (uint32_t)n)];
        if (may_pick(g, member, out, count, except))
            out[count++] = member;
    }
    size_t start = count < want ? prng_below(&g->prng, (uint32_t)n) : 0;
    for (size_t i = 0; count < want && i < n; i++) {
        struct member *member = g->members->ring[(start + i) % n];
        if (may_pick(g, member, out, count, except))
            out[count++] = member;
    }
    return count;
}

/* --- States --- */

static void member_tell(struct gossip *g, const struct member *member, enum member_state state,
                        bool is_dismissed)
{
    bool has_rtt = state != MEMBER_FORGOTTEN && member->link != NULL;
    uint32_t rtt_us = has_rtt ? member->link->rtt_us : 0;
    bool has_age = state >= MEMBER_UNREACHABLE && state != MEMBER_FORGOTTEN && rtt_us == 0;
    uint64_t age_ms = has_age ? (uint64_t)((int64_t)g->now.mono_ms - member->since_ms) : 0;
    event_push(g, (struct gossip_event){.kind = GOSSIP_EVENT_MEMBER,
                                        .member = {.tag = member->life->tag,
                                                   .state = state,
                                                   .epoch = member->life->epoch,
                                                   .incarnation = member->life->incarnation,
                                                   .age_ms = age_ms,
                                                   .rtt_us = rtt_us,
                                                   .addr = path_address(g, member),
                                                   .is_self = member == g->members->self,
                                                   .is_dismissed = is_dismissed,
                                                   .alive = blob_retain(member->life->statement)}});
}

void member_report(struct gossip *g, struct member *member)
{
    if (member->is_dismissed)
        return;
    if (member->link != NULL)
        member->link->reported_rtt_us = member->link->rtt_us;
    member_tell(g, member, member->state, false);
}

/* Keeps the counts from which versions.c derives the lowest protocol version. */
static void versions_tally(const struct gossip *g, const struct member *member, int by)
{
    struct versions *versions = &g->members->versions;
    uint64_t reads = member->life->protocol_version, ours = g->config.protocol_version;
    if (member->is_dismissed || (reads >= ours && member->life->oldest <= ours))
        return;
    versions->is_stale = true;
    if (reads < ours)
        versions->older[reads < PROTOCOL_VERSION ? reads : PROTOCOL_VERSION]
                       [member->state == MEMBER_LEFT] += by;
    else
        versions->newer_count += by;
}

/* Any change to a member may show that a node in maintenance has been replaced. */
static void members_review_machines(struct gossip *g)
{
    if (!LIST_EMPTY(&g->members->in_maintenance) || g->members->lacks_machine)
        notice_leave(g, (struct notice){.kind = NOTICE_MACHINE});
    g->members->lacks_machine = false; /* the review of our records finds out again */
}

void member_tally(const struct gossip *g, struct member *member, int by)
{
    struct members *members = g->members;
    size_t *count = member->is_dismissed ? &members->dismissed : &members->counts[member->state];
    assert(by > 0 || *count > 0);
    *count += (size_t)by;
    if (member->life->is_in_maintenance && by > 0) {
        (void)member_dossier(member);
        LIST_INSERT_HEAD(&members->in_maintenance, member, dossier->in_maintenance);
    } else if (member->life->is_in_maintenance) {
        LIST_REMOVE(member, dossier->in_maintenance);
    }
    if (member_has_failed(member) && member->since_ms >= members->failed_ms)
        members->failed_ms = by > 0 ? member->since_ms : INT64_MAX;
    members->has_returned |= member->life->whole_at > 0;
    versions_tally(g, member, by);
    members->digest += (uint64_t)by * member_digest(member);
}

void member_set_state(struct gossip *g, struct member *member, enum member_state state,
                      int64_t since_ms)
{
    assert(state < MEMBER_FORGOTTEN);
    assert(member != g->members->self || state == MEMBER_ALIVE);
    bool is_new = member->state != state;
    member_tally(g, member, -1);
    member->state = (uint8_t)state;
    member->is_dismissed &= state >= MEMBER_UNREACHABLE;
    if (is_new || since_ms < member->since_ms)
        member->since_ms = since_ms;
    member_tally(g, member, 1);
    if (!is_new)
        return;
    members_review_machines(g);
    if ((state == MEMBER_UNREACHABLE || state == MEMBER_DEAD) && !link_is_refused(member->link) &&
        !member->is_dismissed && since_ms > g->members->lost_ms)
        g->members->lost_ms = since_ms;
    if (state == MEMBER_DEAD) {
        struct suspicion *suspicion = member_suspicion(member);
        g->stats.deaths_declared++;
        /* A member that returns may have restarted or forgotten us, so it needs our ALIVE again. */
        member->knows_our_life = false;
        if (suspicion != NULL)
            timer_cancel(&g->timers, &suspicion->timer);
    }
    member_report(g, member);
    notice_leave(g, (struct notice){.kind = NOTICE_MEMBER_CHANGED, .tag = member->life->tag});
}

/* --- Name conflicts --- */

static bool is_namesake(const struct member *a, const struct member *b)
{
    return a != b && span_equal(a->life->name, b->life->name) &&
           member_class_of(a->state) == CLASS_ALIVE && !a->is_dismissed;
}

/* Marks members that have the same name as a new or renamed one. This is not a conflict yet,
 * because the older member may have died without our noticing. The conflict is reported once both
 * members have answered. */
static void member_seek_namesakes(struct members *members, struct member *member)
{
    struct mark_cursor at = {0};
    struct member *other;
    while ((other = members_next_marked(members, member->life->marks[MARK_NAME], &at)) != NULL)
        if (is_namesake(other, member))
            other->is_namesake = member->is_namesake = true;
}

void member_answered(struct gossip *g, struct member *member)
{
    struct members *members = g->members;
    struct mark_cursor at = {0};
    const struct member *other;
    bool is_conflict = false;
    if (!member->is_namesake)
        return;
    member->is_namesake = false;
    while (!is_conflict &&
           (other = members_next_marked(members, member->life->marks[MARK_NAME], &at)) != NULL)
        is_conflict = (other == members->self || !other->is_namesake) && is_namesake(other, member);
    if (!is_conflict)
        return;
    drop_count(g, DROP_CONFLICT);
    struct gossip_event event = {.kind = GOSSIP_EVENT_CONFLICT,
                                 .conflict = {.what = CONFLICT_NAME, .tag = member->life->tag}};
    event.conflict.addr = life_address(member->life, &g->config);
    event.conflict.alive = blob_retain(member->life->statement);
    event_push(g, event);
}

/* --- Adding and removing members --- */

void members_reserve(struct members *members, size_t capacity)
{
    assert(capacity >= members->count);
    members->capacity = capacity;
    members->ring = mem_resize(members->ring, capacity * sizeof *members->ring);
    members->tags = mem_resize(members->tags, capacity * sizeof *members->tags);
}

static void ring_put(struct members *members, size_t index, struct member *member)
{
    size_t after = members->count - index;
    if (members->count == members->capacity)
        members_reserve(members, members->count == 0 ? MEMBERS_FIRST_CAPACITY : 2 * members->count);
    memmove(members->ring + index + 1, members->ring + index, after * sizeof *members->ring);
    memmove(members->tags + index + 1, members->tags + index, after * sizeof *members->tags);
    members->ring[index] = member;
    members->tags[index] = member->life->tag;
    marks_replace(members, NULL, member->life);
    members->count++;
    members->own_index += members->self != NULL && index <= members->own_index;
}

static struct member *member_add(struct gossip *g, struct life *life, bool is_dismissed)
{
    struct members *members = g->members;
    struct member *member = cells_new(&members->cells);
    member->life = life;
    member->state = MEMBER_ALIVE;
    member->is_dismissed = is_dismissed;
    member->since_ms = (int64_t)g->now.mono_ms;
    size_t index = members_index(members, life->tag);
    assert(index == members->count || members->tags[index] != life->tag);
    ring_put(members, index, member);
    member_tally(g, member, 1);
    notice_leave(g, (struct notice){.kind = NOTICE_MEMBER_TABLE, .tag = life->tag});
    if (members->self == NULL) {
        members->self = member;
        members->own_tag = life->tag;
    }
    return member;
}

struct member *members_insert_dismissed(struct gossip *g, struct life *life)
{
    return member_add(g, life, true);
}

struct member *members_find_machine(struct gossip *g, uint64_t tag)
{
    struct member *member = members_find(g, tag);
    g->members->lacks_machine |= member == NULL;
    return member;
}

struct member *members_insert(struct gossip *g, struct life *life)
{
    struct member *member = member_add(g, life, false);
    members_review_machines(g);
    member_seek_namesakes(g->members, member);
    member_report(g, member);
    return member;
}

bool member_renew(struct gossip *g, struct member *member, struct life *life)
{
    struct life *old = member->life;
    struct dossier *dossier = member->dossier;
    bool is_new_life = life->epoch > old->epoch;
    bool is_renamed = !span_equal(old->name, life->name);
    assert(is_new_life || life->incarnation > old->incarnation);
    member_acquit(g, member);
    member->is_replaced = false;
    member_tally(g, member, -1);
    member->life = life;
    marks_replace(g->members, old, life);
    member_tally(g, member, 1);
    if (old->is_in_maintenance)
        notice_leave(g, (struct notice){.kind = NOTICE_MACHINE});
    else
        members_review_machines(g);
    if (is_renamed)
        member_seek_namesakes(g->members, member);
    blob_release(old->statement);
    if (dossier != NULL) {
        blob_release(dossier->left);
        dossier->left = NULL;
        dossier->stamp = is_new_life ? 0 : dossier->stamp;
    }
    if (is_new_life) {
        struct addr listed = life_address(life, &g->config);
        member->knows_our_life = member->is_slow_to_start = false;
        if (member->link != NULL)
            link_restart(member->link, &listed);
    }
    if (member->state != MEMBER_ALIVE)
        return is_renamed; /* detector_on_alive() reports the new state */
    member_report(g, member);
    if (is_new_life)
        notice_leave(g, (struct notice){.kind = NOTICE_MEMBER_CHANGED, .tag = member->life->tag});
    return is_renamed;
}

struct dossier *member_dossier(struct member *member)
{
    if (member->dossier == NULL)
        member->dossier = mem_alloc(sizeof *member->dossier);
    return member->dossier;
}

uint64_t member_probed_ms(const struct member *member)
{
    return member->dossier == NULL ? 0 : member->dossier->probed_ms;
}

struct suspicion *member_suspicion(const struct member *member)
{
    return member->dossier == NULL ? NULL : member->dossier->suspicion;
}

void member_acquit(struct gossip *g, struct member *member)
{
    struct suspicion *suspicion = member_suspicion(member);
    if (suspicion == NULL)
        return;
    timer_cancel(&g->timers, &suspicion->timer);
    suspicion_clear(suspicion);
    mem_free(suspicion);
    member->dossier->suspicion = NULL;
}

struct log *member_logs(const struct member *member)
{
    return member->dossier == NULL ? NULL : member->dossier->logs;
}

static void member_release(struct gossip *g, struct member *member)
{
    member_acquit(g, member);
    blob_release(member->life->statement);
    if (member->dossier != NULL)
        blob_release(member->dossier->left);
    mem_free(member->dossier);
}

void members_dismiss(struct gossip *g, struct member *member)
{
    assert(member->state >= MEMBER_UNREACHABLE);
    if (member->is_dismissed)
        return;
    member_tally(g, member, -1);
    member->is_dismissed = true;
    member_tally(g, member, 1);
    members_review_machines(g);
    member_tell(g, member, MEMBER_FORGOTTEN, true);
    notice_leave(g, (struct notice){.kind = NOTICE_MEMBER_CHANGED, .tag = member->life->tag});
}

void members_forget(struct gossip *g, struct member *member, bool is_dismissed)
{
    struct members *members = g->members;
    assert(member != members->self && members_find(g, member->life->tag) == member);
    size_t index = members_index(members, member->life->tag), after = members->count - index - 1;
    memmove(members->ring + index, members->ring + index + 1, after * sizeof *members->ring);
    memmove(members->tags + index, members->tags + index + 1, after * sizeof *members->tags);
    marks_replace(members, member->life, NULL);
    members->count--;
    members->own_index -= index < members->own_index;
    members->found = NULL;
    members_review_machines(g);
    member_tally(g, member, -1);
    notice_leave(g, (struct notice){.kind = NOTICE_MEMBER_TABLE, .tag = member->life->tag});
    forgotten_add(
        &members->forgotten,
        (struct forgotten_life){member->life->tag, member->life->epoch, member->life->incarnation});
    if (!member->is_dismissed)
        member_tell(g, member, MEMBER_FORGOTTEN, is_dismissed);
    member_release(g, member);
    if (member->link != NULL)
        cells_drop(&members->links, member->link);
    cells_drop(&members->cells, member);
}

void members_init(struct gossip *g, struct life *own)
{
    assert(g->members->count == 0 && g->tag == node_tag(&g->config.identity.public));
    g->members->cells.item_bytes = sizeof(struct member);
    g->members->links.item_bytes = sizeof(struct link);
    g->members->versions.all_read = g->members->versions.active_read = g->config.protocol_version;
    g->members->failed_ms = INT64_MIN;
    members_insert(g, own);
    g->members->self->knows_our_life = true;
}

void members_free(struct gossip *g)
{
    for (size_t i = 0; i < g->members->count; i++)
        member_release(g, g->members->ring[i]);
    mem_free(g->members->ring);
    mem_free(g->members->tags);
    refs_free(&g->members->by_mark);
    forgotten_free(&g->members->forgotten);
    cells_free(&g->members->cells);
    cells_free(&g->members->links);
}
