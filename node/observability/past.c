// SPDX-License-Identifier: Apache-2.0
/* past.c - stores the history that the console shows, in memory and on disk */
#include "node/observability/past.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/digits.h"
#include "base/json_scan.h"
#include "base/mem.h"
#include "node/observability/thinning.h"
#include "node/registry/api/api.h"
#include "node/storage/journal.h"
#include "node/storage/limits.h"
#include "node/storage/store.h"

static const size_t limits[PAST_KINDS] = {
    [PAST_SAMPLES] = PAST_SAMPLES_MAX, [PAST_HOURS] = PAST_HOURS_MAX,
    [PAST_NODES] = PAST_EVENTS_MAX,    [PAST_PEERS] = PAST_EVENTS_MAX,
    [PAST_DEATHS] = PAST_DEATHS_MAX,
};

struct past_line {
    uint64_t key;
    bool is_draft;
    struct thinning_mark mark; /* only for events */
    size_t object_at, len;
    char text[]; /* payload in the journal: the kind as a digit, the key, and the JSON object */
};

struct past {
    struct past_line **lines[PAST_KINDS]; /* oldest first */
    size_t counts[PAST_KINDS];
    struct journal *journal; /* NULL without a data directory, and on all threads but the first */
    size_t added;            /* records in the journal beyond those that are still needed */
};

static struct past *past_new(void)
{
    struct past *past = mem_alloc(sizeof *past);

    for (size_t kind = 0; kind < PAST_KINDS; kind++)
        past->lines[kind] = mem_alloc(limits[kind] * sizeof *past->lines[kind]);
    return past;
}

static void past_delete(struct past *past)
{
    journal_close(past->journal, JOURNAL_CLOSE_MS);
    for (size_t kind = 0; kind < PAST_KINDS; kind++) {
        for (size_t i = 0; i < past->counts[kind]; i++)
            mem_free(past->lines[kind][i]);
        mem_free(past->lines[kind]);
    }
    mem_free(past);
}

void past_init(struct api *api)
{
    api->past = past_new();
}

void past_free(struct api *api)
{
    past_delete(api->past);
}

static struct span object_of(const struct past_line *line)
{
    return span_of(line->text + line->object_at, line->len - line->object_at);
}

/* Returns the index of the line with this key, or the number of lines if there is none. */
static size_t index_of(const struct past *past, enum past_kind kind, uint64_t key)
{
    for (size_t at = past->counts[kind]; key != 0 && at-- > 0;)
        if (past->lines[kind][at]->key == key)
            return at;
    return past->counts[kind];
}

static void past_forget(struct past *past, enum past_kind kind, size_t at)
{
    struct past_line **lines = past->lines[kind];

    mem_free(lines[at]);
    memmove(lines + at, lines + at + 1, (--past->counts[kind] - at) * sizeof *lines);
}

static bool is_event(enum past_kind kind)
{
    return kind == PAST_NODES || kind == PAST_PEERS;
}

/* Returns the index of the line to drop when this kind has reached its limit. */
static size_t index_to_drop(const struct past *past, enum past_kind kind)
{
    struct thinning_mark marks[PAST_EVENTS_MAX];

    if (!is_event(kind))
        return 0;
    for (size_t i = 0; i < PAST_EVENTS_MAX; i++)
        marks[i] = past->lines[kind][i]->mark;
    return thinning_choose(marks);
}

static struct past_line *remember(struct past *past, enum past_kind kind, uint64_t key,
                                  struct span object)
{
    char front[32];
    size_t object_at = (size_t)snprintf(front, sizeof front, "%d %" PRIu64 " ", (int)kind, key);
    struct past_line *line = mem_alloc(sizeof *line + object_at + object.len);
    size_t same = index_of(past, kind, key);

    line->key = key;
    line->object_at = object_at;
    line->len = object_at + object.len;
    memcpy(line->text, front, object_at);
    memcpy(line->text + object_at, object.data, object.len);
    if (is_event(kind))
        line->mark = thinning_mark_of(object);
    if (same < past->counts[kind])
        past_forget(past, kind, same);
    else if (past->counts[kind] == limits[kind])
        past_forget(past, kind, index_to_drop(past, kind));
    past->lines[kind][past->counts[kind]++] = line;
    return line;
}

/* --- The journal --- */

/* Returns false if the payload makes no sense, or is of a kind that only later releases know. */
static bool past_take(void *past, const struct journal_record *saved)
{
    struct span line = saved->payload;
    const uint8_t *brace = memchr(line.data, '{', line.len);
    size_t kind = (size_t)(line.data[0] - '0');
    uint64_t key;

    if (kind >= PAST_KINDS || brace == NULL || brace - line.data < 4 || line.data[1] != ' ')
        return false;
    size_t object_at = (size_t)(brace - line.data);
    struct span object = span_of(brace, line.len - object_at);

    if (!digits_read(span_of(line.data + 2, object_at - 3), UINT64_MAX, &key) ||
        !json_scan_is_valid(object, NULL))
        return false;
    remember(past, (enum past_kind)kind, key, object);
    return true;
}

static bool past_take_death(void *past, const struct journal_record *saved)
{
    return saved->payload.data[0] != '0' + PAST_DEATHS || past_take(past, saved);
}

static void past_shorten(const void *context, struct span file, struct journal_rewrite *out);

static const struct journal_type file_type = {
    .name = "past", .unwritten_max_bytes = JOURNAL_UNWRITTEN_SMALL_BYTES, .shorten = past_shorten};

/* Keeps only the records that a restart would keep. Runs on the journal's thread. */
static void past_shorten(const void *context, struct span file, struct journal_rewrite *out)
{
    struct past *kept = past_new();

    (void)context;
    (void)journal_parse(&file_type, file, past_take, kept);
    for (size_t kind = 0; kind < PAST_KINDS; kind++)
        for (size_t i = 0; i < kept->counts[kind]; i++)
            journal_keep(out, span_of(kept->lines[kind][i]->text, kept->lines[kind][i]->len));
    past_delete(kept);
}

void past_begin(struct api *api, struct loop *loop)
{
    struct past *past = api->past;

    if (api->options.store == NULL)
        return;
    int dir = store_directory(api->options.store);
    bool is_first = api->http.thread == HTTP_FIRST_THREAD;
    struct journal_report report =
        journal_load(&file_type, dir, is_first ? past_take : past_take_death, past);

    if (!is_first)
        return;
    past->journal = journal_open(&file_type, dir, &report, NULL, loop);
    past->added = report.count;
    for (size_t kind = 0; kind < PAST_KINDS; kind++)
        past->added -= past->counts[kind] < past->added ? past->counts[kind] : past->added;
}

/* --- Objects --- */

static void past_add(struct past *past, enum past_kind kind, uint64_t key, struct span object,
                     bool is_draft)
{
    assert(kind < PAST_KINDS && object.len > 0 && object.data[0] == '{');
    struct past_line *line = remember(past, kind, key, object);

    line->is_draft = is_draft;
    if (past->journal == NULL)
        return;
    /* A finished group of peers was synced as a draft, or will be with its successor's draft. */
    if (kind == PAST_PEERS && !is_draft)
        journal_add_unsynced(past->journal, span_of(line->text, line->len));
    else
        journal_add(past->journal, span_of(line->text, line->len));
    if (++past->added > PAST_REPLACE_LINES) {
        journal_shorten(past->journal);
        past->added = 0;
    }
}

void past_keep(struct api *api, enum past_kind kind, uint64_t key, struct span object)
{
    past_add(api->past, kind, key, object, false);
}

void past_keep_draft(struct api *api, enum past_kind kind, uint64_t key, struct span object)
{
    assert(key != 0);
    past_add(api->past, kind, key, object, true);
}

struct span past_find(const struct api *api, enum past_kind kind, uint64_t key)
{
    size_t at = index_of(api->past, kind, key);

    return at < api->past->counts[kind] ? object_of(api->past->lines[kind][at]) : span_of("", 0);
}

struct span past_earlier(const struct api *api, enum past_kind kind, size_t age, uint64_t *key)
{
    size_t count = api->past->counts[kind];
    const struct past_line *line = count > age ? api->past->lines[kind][count - 1 - age] : NULL;

    *key = line != NULL ? line->key : 0;
    return line != NULL ? object_of(line) : span_of("", 0);
}

struct span past_latest(const struct api *api, enum past_kind kind, uint64_t *key)
{
    return past_earlier(api, kind, 0, key);
}

uint64_t past_number(struct span object, const char *name)
{
    uint64_t number;

    return digits_read(json_scan_member(object, name), INT64_MAX, &number) ? number : 0;
}

void past_put(const struct api *api, enum past_kind kind, struct json_writer *json)
{
    for (size_t i = 0; i < api->past->counts[kind]; i++)
        if (!api->past->lines[kind][i]->is_draft)
            writer_raw(json, object_of(api->past->lines[kind][i]));
}
