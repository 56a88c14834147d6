// SPDX-License-Identifier: Apache-2.0
/* manifest.c - lets a home node sign many ranges of its log with one signature, to speed up bulk
 * pulls
 *
 *     home                                             puller
 *       | MANIFEST: hashes of 31 ranges, signed -------> |  one signature to verify instead
 *       | RANGE, RANGE, ... ---------------------------> |  of one for each record
 *
 * The last hash in a manifest can be that of the next manifest, whose signature the puller then
 * does not have to verify.
 *
 * A range whose hash is in a manifest is applied immediately. The signatures of its records are
 * verified later, a few at a time. They can't be skipped, because the root in a HEAD covers only
 * the signatures and not the signed contents (root.h): a malicious home could show us different
 * records than everybody else, and the root would still match. */
#include "gossip/records/manifest.h"

#include <assert.h>
#include <string.h>

#include "base/mem.h"
#include "gossip/core/core.h"
#include "gossip/membership/members.h"
#include "gossip/membership/outbox.h"
#include "gossip/records/entries.h"
#include "gossip/records/operation.h"
#include "gossip/records/pull.h"
#include "gossip/records/registry.h"
#include "gossip/records/repair.h"

/* Keep the hashes from two manifests (signed lists of range hashes), because packets can arrive out
 * of order, so a range may arrive after the next manifest. */
#define HASHES_KEPT (2 * MANIFEST_RANGES)
/* How many signatures to verify at a time, for ranges that were accepted because of a manifest
 * (signed list of range hashes). Two take only 0.1 ms. At this rate, a million signatures take half
 * an hour and about 4% of a core. */
#define VERIFY_STEP     2
#define VERIFY_PAUSE_MS 2
/* The pause during bulk pulls, which need the same thread. Verification does not stop altogether,
 * because a malicious home could keep a pull going forever. */
#define VERIFY_PAUSE_BUSY_MS 50
/* A timer that fires late shows that the thread has no time to spare. Each millisecond of delay
 * adds this many to the next pause, up to VERIFY_PAUSE_BUSY_MS. */
#define VERIFY_BACKOFF 16

static_assert(MANIFEST_RANGES * HASH_BYTES + SIGN_BYTES + 20 <= MESSAGE_MAX_BYTES,
              "hashes and signature fit a packet, with their headers and the request");

struct manifest {
    struct hash hashes[HASHES_KEPT]; /* a ring buffer */
    uint32_t next;
};

static void hash_range(struct span list, struct hash *out)
{
    hash_of("range", list.data, list.len, out);
}

static void hash_manifest(struct span hashes, struct hash *out)
{
    hash_of("manifest", hashes.data, hashes.len, out);
}

/* Returns the hashes of the manifest that begins at index `at`. */
static struct span chain_manifest(const struct manifest_chain *chain, size_t at)
{
    size_t count = chain->count - at < MANIFEST_RANGES ? chain->count - at : MANIFEST_RANGES;
    return span_of(&chain->hashes[at], count * HASH_BYTES);
}

/* Hashes the ranges that follow version `after`, and then links the manifests from the last to the
 * first. */
static void chain_prepare(struct manifest_chain *chain, const struct log *log, uint64_t after,
                          size_t room, uint64_t window_bytes)
{
    uint8_t scratch[RANGE_LIST_MAX_BYTES];
    uint64_t bytes = 0;
    bool is_last = false;
    chain->count = chain->sent = 0;
    do {
        struct wire_writer list = {scratch, 0, sizeof scratch, false};
        uint32_t statements = 0;
        chain->count += chain->count % MANIFEST_RANGES == MANIFEST_SENT_RANGES; /* for the link */
        after = entries_read_range(log, after, room, &list, &statements, &is_last);
        hash_range(span_of(list.data, list.len), &chain->hashes[chain->count++]);
        bytes += list.len + RANGE_FIXED_BYTES;
    } while (!is_last && bytes < window_bytes &&
             chain->count < MANIFEST_CHAIN_MAX * MANIFEST_RANGES - 1);
    for (size_t at = (chain->count - 1) / MANIFEST_RANGES * MANIFEST_RANGES; at > 0;
         at -= MANIFEST_RANGES)
        hash_manifest(chain_manifest(chain, at), &chain->hashes[at - 1]);
}

void manifest_send(struct gossip *g, struct manifest_chain *chain, struct member *to,
                   uint64_t request, uint64_t after, size_t room, uint64_t window_bytes)
{
    uint8_t signature[SIGN_BYTES];
    if (chain->sent == chain->count)
        chain_prepare(chain, g->registry->own, after, room, window_bytes);
    struct span hashes = chain_manifest(chain, chain->sent);
    chain->sent += hashes.len / HASH_BYTES;
    /* Sign every manifest, because the one before it may be lost. */
    sign_make(&g->config.identity, &g->scope, SIGN_RANGES, hashes.data, hashes.len, signature);
    g->stats.signatures_made++;
    struct wire_message message = {.type = WIRE_MANIFEST,
                                   .manifest = {.request = request,
                                                .hashes = hashes,
                                                .signature = span_of(signature, SIGN_BYTES)}};
    outbox_send(g, to, PRIORITY_BULK, &message);
}

static bool manifest_lists(const struct manifest *manifest, const struct hash *hash)
{
    for (size_t i = 0; manifest != NULL && i < HASHES_KEPT; i++)
        if (hash_equal(hash, &manifest->hashes[i]))
            return true;
    return false;
}

/* Returns true if the log's home node has signed these hashes, or a manifest that links to them. */
static bool manifest_is_genuine(struct gossip *g, const struct pull *pull, struct span hashes,
                                const uint8_t *signature)
{
    struct hash link;
    hash_manifest(hashes, &link);
    if (manifest_lists(pull->manifest, &link))
        return true;
    g->stats.signatures_verified++;
    return sign_verify(&pull->log->member->life->id, &g->scope, SIGN_RANGES, hashes.data,
                       hashes.len, signature);
}

void manifest_on_message(struct gossip *g, struct member *from, const struct wire_message *message)
{
    struct span hashes = message->manifest.hashes, signature = message->manifest.signature;
    struct pull *pull = pull_find(g, message->manifest.request);
    if (pull == NULL || pull->kind == PULL_GAP || from->life->tag != pull->from) {
        drop_count(g, DROP_UNSOLICITED);
        return;
    }
    if (hashes.len % HASH_BYTES != 0 || hashes.len > MANIFEST_RANGES * HASH_BYTES ||
        signature.len != SIGN_BYTES) {
        drop_count(g, DROP_MALFORMED);
        return;
    }
    if (!manifest_is_genuine(g, pull, hashes, signature.data)) {
        drop_count(g, DROP_BAD_SIGNATURE);
        return;
    }
    if (pull->manifest == NULL)
        pull->manifest = mem_alloc(sizeof *pull->manifest);
    for (size_t at = 0; at < hashes.len; at += HASH_BYTES) {
        struct hash *hash = &pull->manifest->hashes[pull->manifest->next++ % HASHES_KEPT];
        memcpy(hash->bytes, hashes.data + at, HASH_BYTES);
    }
}

bool manifest_covers(const struct pull *pull, const struct wire_batch *batch)
{
    struct hash hash;
    if (pull->manifest == NULL)
        return false;
    hash_range(batch->statements.rest, &hash);
    return manifest_lists(pull->manifest, &hash);
}

/* --- Verifying covered statements later --- */

void manifest_note(struct log *log, const struct wire_batch *batch)
{
    if (log->covered.from == log->covered.to || batch->v0 < log->covered.from)
        log->covered.from = batch->v0;
    if (batch->v1 > log->covered.to)
        log->covered.to = batch->v1;
}

/* Returns the last applied version that was accepted because of a manifest (signed list of range
 * hashes). */
static uint64_t covered_end(const struct log *log)
{
    return log->covered.to < log->applied ? log->covered.to : log->applied;
}

void manifest_log_advanced(struct gossip *g, const struct log *log)
{
    struct timer *timer = &g->puller->covered_timer;
    if (log->covered.from < covered_end(log) && !timer_is_set(timer))
        timer_set(&g->timers, timer, TIMER_COVERED, g->now.mono_ms + VERIFY_PAUSE_MS);
}

static bool entry_is_signed(struct gossip *g, const struct log *log, const struct entry *entry)
{
    struct span statement = blob_span(entry->blob);
    struct log_signer signer = operation_signer(g, log);
    struct blob *same = operation_verify_home(&signer, statement, statement_kind_of(statement));
    blob_release(same);
    return same != NULL;
}

/* Drops an entry whose signature is wrong even though its home node has signed a manifest that
 * covers it. As a result, the log no longer matches its HEAD, and a repair fetches the right entry
 * from another member. */
static void drop_unsigned(struct gossip *g, struct log *log, struct entry *entry)
{
    drop_count(g, DROP_BAD_SIGNATURE);
    if (entry->is_delete && entry_version(entry) > log->floor)
        /* We can no longer send this delete, so members that lack it must pull the whole log. */
        log->floor = entry_version(entry);
    registry_entry_drop(g, entry, PEER_DOWN_SWEPT);
    log->proved_version = 0;
    repair_check(g, log);
}

static void verify_some(struct gossip *g, struct log *log)
{
    uint64_t end = covered_end(log);
    size_t at = entries_after(log, log->covered.from);
    for (int i = 0; i < VERIFY_STEP; i++, at++) {
        if (at == log->slot_count || slot_version(log, at) > end) {
            log->covered.from = end;
            return;
        }
        struct entry *entry = slot_entry(log, at);
        log->covered.from = slot_version(log, at);
        if (entry != NULL && !entry_is_signed(g, log, entry)) {
            drop_unsigned(g, log, entry);
            return; /* dropping the entry may have shortened the array */
        }
    }
}

/* Returns the next log that has statements to verify, or NULL if there is none. Cycles through the
 * logs, so that none has to wait for long. */
static struct log *covered_next(struct gossip *g)
{
    const struct registry *registry = g->registry;
    for (size_t i = 0; i < registry->log_count; i++) {
        struct log *log = registry->logs[g->puller->covered_next++ % registry->log_count];
        if (log->covered.from < covered_end(log))
            return log;
    }
    return NULL;
}

void manifest_on_timer(struct gossip *g)
{
    uint64_t late_ms = g->now.mono_ms - g->puller->covered_timer.at_ms;
    struct log *log = covered_next(g);
    if (log == NULL)
        return;
    verify_some(g, log);
    uint64_t pause_ms = VERIFY_PAUSE_MS + VERIFY_BACKOFF * late_ms;
    if (g->puller->bulk_count > 0 || pause_ms > VERIFY_PAUSE_BUSY_MS)
        pause_ms = VERIFY_PAUSE_BUSY_MS;
    timer_set(&g->timers, &g->puller->covered_timer, TIMER_COVERED, g->now.mono_ms + pause_ms);
}
