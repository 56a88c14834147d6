// SPDX-License-Identifier: Apache-2.0
/* watch_pages.c - caches the pages of a snapshot, so that several watchers can use them */
#include "node/registry/lists/watch_pages.h"

#include <assert.h>
#include <string.h>

#include "base/fnv.h"
#include "base/mem.h"

/* Number of cache entries for each hash value. If there were only one, two pages of a snapshot that
 * all watchers need could keep replacing each other. */
#define PLACES 4

/* Returns the cache entries that may contain the page with this key. The hash function needs no
 * secret: a client that causes collisions only makes the node write some pages again. */
static struct watch_page *watch_page_places(const struct watch_pages *pages,
                                            const struct watch_page_key *key)
{
    uint64_t hash = fnv64_add(FNV64_START ^ key->filter, key->after);

    return &pages->all[(hash >> 32) % (WATCH_PAGES / PLACES) * PLACES];
}

/* Pages contain timestamps, so they expire soon. An empty page has none and may be kept longer. */
static bool watch_page_is_young(const struct watch_page *page, uint64_t now_ms)
{
    uint64_t limit_ms = page->text != NULL ? WATCH_PAGE_MS : WATCH_LINGER_MS;

    return page->bytes > 0 && now_ms - page->made_ms < limit_ms;
}

static bool watch_page_is_of(const struct watch_page *page, const struct watch_page_key *key)
{
    return page->bytes > 0 && page->filter == key->filter && page->reason == key->reason &&
           span_equal(span_of(page->after, page->after_bytes), key->after);
}

const struct watch_page *watch_pages_find(const struct watch_pages *pages,
                                          const struct watch_page_key *key, uint64_t change,
                                          uint64_t now_ms)
{
    if (pages->all == NULL)
        return NULL;
    const struct watch_page *page = watch_page_places(pages, key);
    for (size_t i = 0; i < PLACES; i++, page++)
        if (watch_page_is_of(page, key))
            return watch_page_is_young(page, now_ms) && page->change >= change ? page : NULL;
    return NULL;
}

/* Returns the entry to overwrite: the one with the same page if there is one, otherwise the oldest.
 * Free entries count as the oldest. */
static struct watch_page *watch_page_place(const struct watch_pages *pages,
                                           const struct watch_page_key *key)
{
    struct watch_page *first = watch_page_places(pages, key), *oldest = first;

    for (struct watch_page *page = first; page < first + PLACES; page++) {
        if (watch_page_is_of(page, key))
            return page;
        if (page->made_ms < oldest->made_ms)
            oldest = page;
    }
    return oldest;
}

static void watch_page_forget(struct watch_page *page)
{
    shared_text_release(page->text);
    *page = (struct watch_page){0};
}

void watch_pages_keep(struct watch_pages *pages, const struct watch_page_key *key, struct span last,
                      struct shared_text *text, uint64_t change, uint64_t now_ms)
{
    assert(last.len > 0 && last.len <= PEER_ID_MAX_BYTES && key->after.len <= PEER_ID_MAX_BYTES);
    if (pages->all == NULL)
        pages->all = mem_alloc(WATCH_PAGES * sizeof pages->all[0]);
    struct watch_page *page = watch_page_place(pages, key);
    watch_page_forget(page);
    page->filter = key->filter;
    page->reason = key->reason;
    page->change = change;
    page->made_ms = now_ms;
    page->text = text == NULL ? NULL : shared_text_retain(text);
    page->after_bytes = key->after.len;
    page->bytes = last.len;
    if (key->after.len > 0)
        memcpy(page->after, key->after.data, key->after.len);
    memcpy(page->last, last.data, last.len);
}

void watch_pages_clear(struct watch_pages *pages)
{
    for (size_t i = 0; pages->all != NULL && i < WATCH_PAGES; i++)
        watch_page_forget(&pages->all[i]);
    mem_free(pages->all);
    pages->all = NULL;
}

void watch_pages_sweep(struct watch_pages *pages, uint64_t now_ms)
{
    for (size_t i = 0; pages->all != NULL && i < WATCH_PAGES; i++)
        if (watch_page_is_young(&pages->all[i], now_ms))
            return;
    watch_pages_clear(pages);
}
