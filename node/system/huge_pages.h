// SPDX-License-Identifier: Apache-2.0
/* huge_pages.h - moves a large node's heap to 2 MB pages
 *
 * With a million peers, the heap has 130,000 small pages, but the processor's cache for page
 * addresses (TLB) holds only about 2,000. So nearly every memory access would need an additional
 * lookup. Without huge pages, a new node takes about 16% longer to sync a million peers
 * (`make bench-million`).
 *
 * The glibc.malloc.hugetlb setting is not an option, because it doubles a small node's memory. This
 * needs madvise(2)'s MADV_COLLAPSE, and does nothing before Linux 6.1. */
#pragma once

#include <stddef.h>

/* Nodes with fewer peers than this do not benefit. */
#define HUGE_PAGES_FROM_PEERS 50000

/* Prepares the heap to grow by `bytes`. If this is a lot, allocates huge pages for it in advance,
 * because half the time it takes to load a snapshot would otherwise be spent on page faults. The
 * caller must free the result once the heap has grown. Returns NULL if there was nothing to
 * prepare. */
void *huge_pages_expect(size_t bytes);

/* Starts a thread that keeps moving the heap to huge pages, one at a time. */
void huge_pages_start(void);

/* Moves the heap to huge pages once. Returns the number of huge pages in use afterwards. */
size_t huge_pages_collapse(void);
