// SPDX-License-Identifier: Apache-2.0
/* watch_pages.h - caches the pages of a snapshot, so that several watchers can use them
 *
 * When a node or a proxy stops, all its watchers reconnect to another node at the same time, and
 * need the same snapshot. A watcher can also use a page that was made after its own snapshot began,
 * because it gets all changes since then anyway. */
#pragma once

#include <stdint.h>

#include "base/span.h"
#include "crypto/hash.h"
#include "gossip/base/limits.h"
#include "node/registry/api/limits.h"
#include "node/system/shared_text.h"

/* Identifies a page in the cache. */
struct watch_page_key {
    /* Hash of the filter's conditions. It does not cover excluded peer ids, so pages for filters
     * with such ids are not cached. */
    uint64_t filter;
    const char *reason; /* reason why the client gets a snapshot */
    struct span after;  /* peer_id after which the page begins, or empty for the first page */
};

struct watch_page {
    uint64_t filter;
    const char *reason;
    /* Number of the first change after the page was made, and the time at which the page was
     * made. */
    uint64_t change, made_ms;
    /* The page's text (owned), or NULL if none of the checked peers matched the filter. */
    struct shared_text *text;
    /* Lengths of the peer ids in `after` and `last`, respectively. `bytes` is 0 if the cache entry
     * is free. */
    size_t after_bytes, bytes;
    char after[PEER_ID_MAX_BYTES];
    char last[PEER_ID_MAX_BYTES]; /* the last peer that was checked for this page */
};

struct watch_pages {
    struct watch_page *all; /* array of WATCH_PAGES entries, or NULL if there are no pages */
};

/* Returns a cached page, or NULL if there is none that is recent enough. The watcher gets all
 * changes from number `change` on, so the page must not be older than that change. */
const struct watch_page *watch_pages_find(const struct watch_pages *, const struct watch_page_key *,
                                          uint64_t change, uint64_t now_ms);
/* Adds a page to the cache, which takes its own reference to the text. */
void watch_pages_keep(struct watch_pages *, const struct watch_page_key *, struct span last,
                      struct shared_text *, uint64_t change, uint64_t now_ms);
/* Frees the cache if all its pages are outdated. Call this regularly. */
void watch_pages_sweep(struct watch_pages *, uint64_t now_ms);
void watch_pages_clear(struct watch_pages *);
