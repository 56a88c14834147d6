// SPDX-License-Identifier: Apache-2.0
/* sync_list.c - finds out which logs differ between two nodes
 *
 * If their digests differ, and for a few seconds after any operation, a node compares its logs with
 * another one twice a second:
 *
 *     A -> B  LOGS_HASHES [total]          B does not answer if its total is the same
 *     B -> A  LOGS_LIST if there are few logs, otherwise LOGS_HASHES with a sum for each bucket
 *     A -> B  LOGS_LIST of the buckets that differ
 *
 * A node that receives a list pulls the operations that it lacks. It answers with a list of the
 * logs for which it has more operations than the sender. */
#include "gossip/records/sync_list.h"

#include <assert.h>

#include "gossip/core/core.h"
#include "gossip/membership/compare.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/probes.h"
#include "gossip/records/entries.h"
#include "gossip/records/logs.h"
#include "gossip/records/pull.h"
#include "gossip/records/registry.h"
#include "gossip/records/sync.h"
#include "gossip/wire/wire.h"

/* Size of a LOGS_LIST without its entries: type, flags, buckets and list header. */
#define LIST_OVERHEAD_BYTES 24
#define LIST_BYTES          (MESSAGE_MAX_BYTES - LIST_OVERHEAD_BYTES)
/* Maximum size of an entry: [home, epoch, applied, head_version, head_root, gone_ms, keep_ms]. */
#define ENTRY_MAX_BYTES 60
/* Maximum number of messages in an answer. Any differences that remain will be found by the next
 * comparison. */
#define LIST_MESSAGES_MAX 32
/* Nodes report to each other how long ago an epoch ended. Differences smaller than this are
 * ignored, because they may be due to network delays. */
#define AGE_TOLERANCE_MS 1000
/* Number of pages sent in response to one SYNC_ASK (request for the list of all logs). */
#define PAGES_AT_ONCE 8
/* If there are no more logs than this, send the whole list right away, because comparing hashes
 * first would not be cheaper. */
#define LIST_AT_ONCE_MAX 48

/* A LOGS_LIST message that is being composed. */
struct draft {
    uint8_t bytes[LIST_BYTES];
    size_t room; /* how many bytes can be used, depending on the path MTU */
    struct wire_writer writer;
    uint32_t count;
    union {
        uint64_t buckets;
        /* For a page of the list of all logs: the page contains home nodes with a higher tag than
         * this. */
        uint64_t after;
    };
    uint64_t last_home;
};

static void draft_clear(struct draft *draft)
{
    draft->writer = (struct wire_writer){draft->bytes, 0, sizeof draft->bytes, false};
    draft->count = 0;
    draft->buckets = 0;
}

static void draft_open(struct gossip *g, struct member *to, struct draft *draft)
{
    draft->room = mtu_room(g, to) - LIST_OVERHEAD_BYTES;
    draft_clear(draft);
}

static void draft_send(struct gossip *g, struct member *to, uint64_t flags, struct draft *draft)
{
    enum priority priority = (flags & SYNC_PAGE) != 0 ? PRIORITY_BULK : PRIORITY_SET;
    struct wire_message message = {
        .type = WIRE_LOGS_LIST,
        .list = {.flags = flags,
                 .buckets = draft->buckets,
                 .entries = wire_list_of(&draft->writer, draft->count)},
    };
    outbox_send(g, to, priority, &message);
    draft_clear(draft);
}

static bool draft_has_room(const struct draft *draft, size_t bytes, uint32_t count)
{
    return draft->writer.len + bytes <= draft->room && draft->count + count <= WIRE_LIST_MAX;
}

/* Returns the time until the log's deletes have run out, but at least 1, or 0 if it has none. */
static uint64_t deletes_left_ms(const struct gossip *g, const struct log *log)
{
    if (log->held_count == log->live_count)
        return 0;
    return log->deletes.until_ms > g->now.mono_ms ? log->deletes.until_ms - g->now.mono_ms : 1;
}

/* Returns the version that a pull can reach, which takes a signature (close_range in log.c). A log
 * that is over may lack its last HEAD, and have dropped its last operations. */
static uint64_t reachable_version(const struct log *log, uint64_t applied)
{
    uint64_t highest = entries_highest(log);
    uint64_t signed_to = highest > log->head.version ? highest : log->head.version;
    return log_is_over(log) && signed_to < applied ? signed_to : applied;
}

/* Appends a log to the list. Trailing times of 0 are omitted. */
static void draft_put(const struct gossip *g, struct draft *draft, const struct log *log,
                      uint64_t gone_ms)
{
    uint64_t keep_ms = deletes_left_ms(g, log);
    struct log_summary facts = log_summary_of(log);
    assert(draft_has_room(draft, ENTRY_MAX_BYTES, 1));
    wire_put_array(&draft->writer, keep_ms > 0 ? 7 : gone_ms > 0 ? 6 : 5);
    wire_put_uint(&draft->writer, log->home);
    wire_put_uint(&draft->writer, log->epoch);
    wire_put_uint(&draft->writer, reachable_version(log, facts.applied));
    wire_put_uint(&draft->writer, facts.head_version);
    wire_put_uint(&draft->writer, facts.head_root);
    if (gone_ms > 0 || keep_ms > 0)
        wire_put_uint(&draft->writer, gone_ms);
    if (keep_ms > 0)
        wire_put_uint(&draft->writer, keep_ms);
    draft->count++;
    draft->last_home = log->home;
}

/* Appends a log to the list. If it is over, includes for how long, because nodes find out
 * at different times. */
static void draft_add(const struct gossip *g, struct draft *draft, const struct log *log)
{
    draft_put(g, draft, log, log_is_over(log) ? home_state_age_ms(g, log) : 0);
}

/* --- Comparing --- */

/* Writes the logs of one bucket (a range of home nodes' tags) to the message `part`. If they do not
 * fit into one message, sends them as several partial lists. Returns the number of messages
 * sent. */
static unsigned draft_bucket(struct gossip *g, struct member *to, uint64_t flags, unsigned bucket,
                             struct draft *part)
{
    unsigned sent = 0, dismissed_count = 0;
    struct member *dismissed = NULL;
    draft_open(g, to, part);
    for (size_t i = logs_index(g->registry, (uint64_t)bucket << 59, 0); i < g->registry->log_count;
         i++) {
        const struct log *log = g->registry->logs[i];
        if (sync_bucket_of(log->home) != bucket)
            break;
        if (log->digest == 0)
            continue;
        if (!draft_has_room(part, ENTRY_MAX_BYTES, 1)) {
            sent++;
            draft_send(g, to, flags | SYNC_PARTIAL, part);
        }
        draft_add(g, part, log);
        if (log->member->is_dismissed && log->held_count > 0 &&
            (++dismissed_count == 1 || prng_below(&g->prng, dismissed_count) == 0))
            dismissed = log->member;
    }
    part->buckets = 1ull << bucket;
    if (sent == 0)
        return 0;
    /* Partial lists do not show which dismissed members a node lacks (list_answer), so offer a
     * random one. */
    if (dismissed != NULL)
        compare_tell(g, to, dismissed);
    draft_send(g, to, flags | SYNC_PARTIAL, part);
    return sent + 1;
}

/* Sends lists of the logs in these buckets (ranges of home nodes' tags). If possible, each bucket
 * is sent in a single message, which allows the receiver to see which logs are missing from it. */
static void send_buckets(struct gossip *g, struct member *to, uint64_t flags, uint32_t buckets)
{
    struct draft all, part;
    unsigned sent = 0;
    draft_open(g, to, &all);
    /* A long list is cut short, so every bucket must have a chance to come first. */
    unsigned first =
        g->registry->log_count > LIST_AT_ONCE_MAX ? prng_below(&g->prng, COMPARE_BUCKETS) : 0;
    for (unsigned i = 0; i < COMPARE_BUCKETS && sent < LIST_MESSAGES_MAX; i++) {
        unsigned bucket = (first + i) % COMPARE_BUCKETS;
        if ((buckets >> bucket & 1) == 0)
            continue;
        unsigned partial = draft_bucket(g, to, flags, bucket, &part);
        sent += partial;
        if (partial > 0)
            continue;
        bool has_wrapped = all.buckets > part.buckets; /* each message must be sorted */
        if (has_wrapped || !draft_has_room(&all, part.writer.len, part.count)) {
            draft_send(g, to, flags, &all);
            sent++;
        }
        memcpy(all.bytes + all.writer.len, part.bytes, part.writer.len);
        all.writer.len += part.writer.len;
        all.count += part.count;
        all.buckets |= part.buckets;
    }
    if (all.buckets != 0)
        draft_send(g, to, flags, &all);
}

static bool is_old_epoch(const struct log *log)
{
    return log_is_ended(log) && log->digest != 0 && !log->is_residual;
}

static void send_old_epochs(struct gossip *g, struct member *to)
{
    struct draft lives;
    uint32_t count = 0;
    for (size_t i = 0; i < g->registry->log_count; i++)
        count += is_old_epoch(g->registry->logs[i]);
    draft_open(g, to, &lives);
    /* If the logs do not fit into one message, start with a random one, so that each is sent sooner
     * or later. */
    size_t most = lives.room / ENTRY_MAX_BYTES;
    uint32_t skipped = count > most ? prng_below(&g->prng, count) : 0;
    for (size_t i = 0; i < g->registry->log_count && lives.count < most; i++)
        if (is_old_epoch(g->registry->logs[i]) && (skipped == 0 || --skipped == 0))
            draft_add(g, &lives, g->registry->logs[i]);
    lives.buckets = UINT32_MAX;
    if (lives.count > 0)
        draft_send(g, to, SYNC_PARTIAL, &lives);
}

struct entry_read {
    uint64_t home, epoch;
    struct log_summary facts;
    /* How long the home node has been gone; 0 if it is present, or if this is unknown. */
    uint64_t gone_ms;
    uint64_t keep_ms; /* see deletes_left_ms; 0 if unknown */
};

static bool entry_next(struct wire_list *entries, struct entry_read *out)
{
    struct wire_list entry;
    if (!wire_list_list(entries, &entry) || !wire_list_uint(&entry, &out->home) ||
        !wire_list_uint(&entry, &out->epoch) || !wire_list_uint(&entry, &out->facts.applied) ||
        !wire_list_uint(&entry, &out->facts.head_version) ||
        !wire_list_uint(&entry, &out->facts.head_root))
        return false;
    if (!wire_list_uint(&entry, &out->gone_ms))
        out->gone_ms = 0;
    if (!wire_list_uint(&entry, &out->keep_ms) || out->keep_ms > PEER_TTL_MAX_S * UINT64_C(1000))
        out->keep_ms = 0;
    return true;
}

static bool head_differs(struct log_summary a, struct log_summary b)
{
    return a.head_version > b.head_version ||
           (a.head_version == b.head_version && a.head_root != b.head_root);
}

static bool is_ahead(struct log_summary a, struct log_summary b)
{
    return head_differs(a, b) || (a.applied > b.applied && b.head_version != UINT64_MAX);
}

static void want_head(struct draft *heads, const struct entry_read *entry)
{
    if (!draft_has_room(heads, ENTRY_MAX_BYTES, 1))
        return;
    wire_put_array(&heads->writer, 2);
    wire_put_uint(&heads->writer, entry->home);
    wire_put_uint(&heads->writer, entry->epoch);
    heads->count++;
}

static void send_head_pull(struct gossip *g, struct member *to, struct draft *heads)
{
    if (heads->count == 0)
        return;
    struct wire_message message = {.type = WIRE_HEAD_PULL,
                                   .announce.entries = wire_list_of(&heads->writer, heads->count)};
    outbox_send(g, to, PRIORITY_SET, &message);
}

/* Makes the deletes that we are about to pull run out no later than the other node's. */
static void inherit_retention(const struct gossip *g, struct log *log,
                              const struct entry_read *entry)
{
    if (entry->keep_ms == 0 || log == g->registry->own || (log->applied > 0 && !log_is_over(log)))
        return;
    log->deletes.inherited_version = entry->facts.applied;
    if (g->now.mono_ms + entry->keep_ms > log->deletes.until_ms)
        log->deletes.until_ms = g->now.mono_ms + entry->keep_ms;
}

/* Handles an entry in another node's list of logs, and pulls what we lack. Returns false if the
 * home node or its epoch is unknown to us. */
static bool take_entry(struct gossip *g, struct member *from, const struct entry_read *entry,
                       bool is_first, struct draft *heads)
{
    const struct member *home = members_find(g, entry->home);
    struct log *log = entry->keep_ms > AGE_TOLERANCE_MS ? logs_remake(g, entry->home, entry->epoch)
                                                        : logs_make(g, entry->home, entry->epoch);
    if (log == NULL) /* the log has expired, or its home node or epoch is unknown */
        return home != NULL && entry->epoch <= home->life->epoch;
    /* Member lists show an UNREACHABLE member as alive, so only this list tells us of it. */
    if (is_first && !log_is_ended(log) && entry->gone_ms > 0 && entry->gone_ms <= INT64_MAX / 2)
        detector_on_gone_report(g, log->member, (int64_t)g->now.mono_ms - (int64_t)entry->gone_ms);
    if (is_first || log_is_ended(log) || (log->applied == 0 && log->member->is_dismissed))
        home_state_age_told(g, log, entry->gone_ms);
    if (head_differs(entry->facts, log_summary_of(log)))
        want_head(heads, entry);
    if (entry->facts.applied <= log->applied)
        return true;
    inherit_retention(g, log, entry);
    if (is_first)
        sync_wait_for(g, log, entry->facts.applied);
    if (is_first || !log_is_moving(g, log))
        pull_enqueue(g, log, from, entry->facts.applied);
    return true;
}

uint32_t sync_list_take(struct gossip *g, struct member *from, struct wire_list entries,
                        bool is_first, uint64_t *last_home)
{
    struct draft heads;
    struct entry_read entry;
    uint32_t taken = 0;
    bool has_unknown = false;
    draft_open(g, from, &heads);
    while (entry_next(&entries, &entry)) {
        bool is_known = take_entry(g, from, &entry, is_first, &heads);
        has_unknown |= !is_known;
        g->sync->is_first_partial |= is_first && !is_known && entry.facts.applied > 0;
        *last_home = entry.home;
        taken++;
    }
    if (has_unknown)
        compare_with(g, from);
    send_head_pull(g, from, &heads);
    pull_next(g);
    return taken;
}

/* Skips entries in the other node's list until it reaches this log. Returns true if the list
 * contains the log. Both nodes sort their logs by (home, epoch). If the other node's list is not
 * sorted, the only harm is that we send more than necessary. */
static bool entry_for(struct wire_list *entries, struct entry_read *next, bool *has_next,
                      const struct log *log)
{
    while (*has_next &&
           (next->home < log->home || (next->home == log->home && next->epoch < log->epoch)))
        *has_next = entry_next(entries, next);
    return *has_next && next->home == log->home && next->epoch == log->epoch;
}

/* Returns true if the other node lacks operations of this log, or would keep its orphans (peers of
 * a home node that is gone) for too long. */
static bool is_worth_answering(const struct gossip *g, const struct log *log,
                               const struct entry_read *theirs)
{
    if (log_is_ended(log) && theirs->gone_ms > 0 &&
        home_state_age_ms(g, log) > theirs->gone_ms + AGE_TOLERANCE_MS)
        return true;
    /* Logs with a digest of 0 are not compared. Make an exception if the log is over, because
     * the other node may still include the log in its digest. */
    return (log->digest != 0 || log_is_over(log)) && is_ahead(log_summary_of(log), theirs->facts);
}

static void list_answer(struct gossip *g, struct member *to, const struct wire_message *message)
{
    bool is_partial = (message->list.flags & SYNC_PARTIAL) != 0;
    struct wire_list entries = message->list.entries;
    struct entry_read theirs;
    bool has_next = entry_next(&entries, &theirs);
    struct draft ours;
    draft_open(g, to, &ours);
    for (size_t i = 0; i < g->registry->log_count; i++) {
        const struct log *log = g->registry->logs[i];
        if ((message->list.buckets >> sync_bucket_of(log->home) & 1) == 0) {
            uint64_t bucket_end = log->home | UINT64_MAX / COMPARE_BUCKETS;
            i = logs_index(g->registry, bucket_end, UINT64_MAX) - 1;
            continue;
        }
        bool is_there = entry_for(&entries, &theirs, &has_next, log);
        if (is_there ? !is_worth_answering(g, log, &theirs) : is_partial || log->digest == 0)
            continue;
        /* The other node may not know this home node, and then rejects its log. Comparing member
         * tables would not help, because they exclude dismissed members. */
        if (!is_there && log->member->is_dismissed && log->held_count > 0)
            compare_tell(g, to, log->member);
        if (!draft_has_room(&ours, ENTRY_MAX_BYTES, 1))
            draft_send(g, to, SYNC_ANSWER | SYNC_PARTIAL, &ours);
        draft_add(g, &ours, log);
    }
    if (ours.count > 0)
        draft_send(g, to, SYNC_ANSWER | SYNC_PARTIAL, &ours);
}

/* --- Pages for the first sync --- */

/* Returns true if joining nodes should get this log. This includes logs of home nodes that are
 * gone. */
static bool log_is_listed(const struct log *log)
{
    return log->digest != 0 || log->applied != 0 || log->head_blob != NULL;
}

/* Adds logs to a page of the list of all logs, starting at index *at. All logs of the same home are
 * on the same page. Returns false if there are no more logs. */
static bool draft_page(const struct gossip *g, size_t *at, struct draft *page)
{
    struct log **logs = g->registry->logs;
    size_t count = g->registry->log_count;
    while (*at < count) {
        size_t next = *at;
        uint32_t wanted = 0;
        for (; next < count && logs[next]->home == logs[*at]->home; next++)
            wanted += log_is_listed(logs[next]);
        bool fits = draft_has_room(page, (size_t)wanted * ENTRY_MAX_BYTES, wanted);
        if (!fits && page->count > 0)
            return true;
        /* If a home node has more logs than fit on a page, skip the oldest ones. Comparisons find
         * them later unless they have run out. */
        for (; *at < next; ++*at)
            if (log_is_listed(logs[*at]) &&
                (fits || draft_has_room(page, (next - *at) * ENTRY_MAX_BYTES, 1)))
                draft_put(g, page, logs[*at], home_state_age_ms(g, logs[*at]));
    }
    return false;
}

static void send_pages(struct gossip *g, struct member *to, uint64_t after)
{
    size_t at =
        after == UINT64_MAX ? g->registry->log_count : logs_index(g->registry, after + 1, 0);
    bool has_more = true;
    for (int i = 0; i < PAGES_AT_ONCE && has_more; i++) {
        struct draft page;
        uint64_t flags = SYNC_PAGE | SYNC_ANSWER | SYNC_ORPHANS;
        if (!sync_is_complete(g))
            flags |= SYNC_PARTIAL;
        draft_open(g, to, &page);
        page.after = after;
        has_more = draft_page(g, &at, &page);
        after = page.count > 0 ? page.last_home : after;
        if (!has_more)
            flags |= SYNC_END;
        else if (i == PAGES_AT_ONCE - 1)
            flags |= SYNC_MORE;
        draft_send(g, to, flags, &page);
    }
}

void sync_list_on_message(struct gossip *g, struct member *from, const struct wire_message *message)
{
    uint64_t flags = message->list.flags;
    uint64_t last_home;
    if ((flags & SYNC_ASK) != 0) {
        if (probes_may_answer(g, from))
            send_pages(g, from, message->list.after);
        return;
    }
    sync_list_take(g, from, message->list.entries, false, &last_home);
    if ((flags & SYNC_ANSWER) == 0 && message->list.buckets != 0)
        list_answer(g, from, message);
}

/* --- Comparing hashes --- */

/* Call this before comparing digests. An old epoch's log is no longer compared after the grace
 * period for its peers, but no timer updates the digest. */
static void update_old_digests(struct gossip *g)
{
    for (size_t i = 0; i < g->registry->log_count; i++)
        if (g->registry->logs[i]->home_state.is == HOME_GONE)
            sync_log_changed(g, g->registry->logs[i]);
}

void sync_list_on_digest(struct gossip *g, struct member *from, uint64_t records_digest)
{
    if (records_digest != g->records_digest)
        update_old_digests(g);
    if (records_digest == g->records_digest)
        return;
    g->sync->differs_from = from->life->tag;
    /* Wait a little, because digests also differ for a moment while an operation is being
     * broadcast. */
    sync_compare_in(g, 1 + prng_below(&g->prng, COMPARE_INTERVAL_MS / 4));
}

static void send_sums(struct gossip *g, struct member *to, const uint64_t *hashes, uint32_t count)
{
    uint8_t bytes[COMPARE_BUCKETS * 9];
    struct wire_writer list = {bytes, 0, sizeof bytes, false};
    for (uint32_t i = 0; i < count; i++)
        wire_put_uint(&list, hashes[i]);
    struct wire_message message = {.type = WIRE_LOGS_HASHES,
                                   .hashes.hashes = wire_list_of(&list, count)};
    outbox_send(g, to, PRIORITY_SET, &message);
}

/* Asks for the logs of our own earlier epochs, because some time after a restart, regular
 * comparisons no longer include them. The answer lists home nodes with a tag above `after`, so
 * asking for our tag - 1 puts this node's logs first. */
static void ask_old_epochs(struct gossip *g, struct member *with)
{
    struct wire_message message = {
        .type = WIRE_LOGS_LIST,
        .list = {.flags = SYNC_ASK | SYNC_ORPHANS, .after = g->tag - 1},
    };
    outbox_send(g, with, PRIORITY_SET, &message);
}

static void compare_logs(struct gossip *g, struct member *with)
{
    g->stats.compares++;
    send_sums(g, with, &g->records_digest, 1);
    send_old_epochs(g, with);
    if (g->sync->lacks_lives)
        ask_old_epochs(g, with);
}

static struct member *pick_partner(struct gossip *g)
{
    struct member *member = members_find(g, g->sync->differs_from);
    g->sync->differs_from = 0;
    if (member != NULL && member_is_live(g, member))
        return member;
    return members_pick(g, &member, 1, 0) == 1 ? member : NULL;
}

void sync_list_on_timer(struct gossip *g)
{
    struct member *with = pick_partner(g);
    if (with != NULL)
        compare_logs(g, with);
    pull_next(g);
    if (g->now.mono_ms < g->sync->active_until_ms)
        sync_compare_in(g, prng_jitter(&g->prng, COMPARE_INTERVAL_MS, COMPARE_JITTER_PERCENT));
}

static size_t bucket_sums(const struct gossip *g, uint64_t sums[COMPARE_BUCKETS])
{
    size_t listed = 0;
    memset(sums, 0, COMPARE_BUCKETS * sizeof *sums);
    for (size_t i = 0; i < g->registry->log_count; i++) {
        const struct log *log = g->registry->logs[i];
        sums[sync_bucket_of(log->home)] += log->digest;
        listed += log->digest != 0;
    }
    return listed;
}

static void on_total(struct gossip *g, struct member *from, uint64_t total)
{
    uint64_t sums[COMPARE_BUCKETS];
    if (total != g->records_digest)
        update_old_digests(g);
    if (total == g->records_digest)
        return;
    if (bucket_sums(g, sums) <= LIST_AT_ONCE_MAX)
        send_buckets(g, from, 0, UINT32_MAX);
    else
        send_sums(g, from, sums, COMPARE_BUCKETS);
}

static void on_sums(struct gossip *g, struct member *from, struct wire_list hashes)
{
    uint64_t sums[COMPARE_BUCKETS];
    uint64_t theirs;
    uint32_t differing = 0;
    update_old_digests(g);
    bucket_sums(g, sums);
    for (unsigned i = 0; i < COMPARE_BUCKETS && wire_list_uint(&hashes, &theirs); i++)
        if (theirs != sums[i])
            differing |= 1u << i;
    if (differing != 0)
        send_buckets(g, from, 0, differing);
}

void sync_list_on_hashes(struct gossip *g, struct member *from, const struct wire_message *message)
{
    struct wire_list hashes = message->hashes.hashes;
    uint64_t total;
    if (!g->sync->is_first_done)
        /* Do not compare logs during the first sync, which pulls all of them anyway. */
        return;
    if (hashes.count == COMPARE_BUCKETS)
        on_sums(g, from, hashes);
    else if (hashes.count == 1 && wire_list_uint(&hashes, &total))
        on_total(g, from, total);
    else
        drop_count(g, DROP_MALFORMED);
}
