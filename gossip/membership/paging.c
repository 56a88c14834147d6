// SPDX-License-Identifier: Apache-2.0
/* paging.c - which pages of the member list a joiner has received.
 *
 * The list begins and ends at our own place on the ring. The first requests cover the part up to
 * the end of the ring, and later ones continue from its start.
 *
 *     our tag     p          q          r                    the ring's end
 *        |--- 1 ---|--- 2 ---|--- 3 ---|  ...                 |
 *
 * Page 1 moves next_after to p. Page 3 arrives next and waits in `ahead`. Page 2 moves next_after
 * to q, where page 3 begins, so page 3 now counts as received, and next_after becomes r. */
#include "gossip/membership/paging.h"

/* Handles a page that directly continues the list, and any out-of-order pages that now follow it.
 * Returns true when the list is complete. */
static bool paging_advance(struct paging *paging, uint64_t through)
{
    paging->stalls = 0;
    for (;;) {
        size_t i = 0;
        paging->next_after = through;
        if (paging->is_wrapped && through >= paging->own)
            return true;
        if (!paging->is_wrapped && through == UINT64_MAX) {
            paging->is_wrapped = true;
            paging->next_after = 0;
            paging->ahead_count = 0;
        }
        while (i < paging->ahead_count && paging->ahead[i].after != paging->next_after)
            i++;
        if (i == paging->ahead_count)
            return false;
        through = paging->ahead[i].through;
        paging->ahead[i] = paging->ahead[--paging->ahead_count];
    }
}

/* A page may overlap the previous one, because the page that comes with a JOIN_REPLY is short. */
enum paging_step paging_take(struct paging *paging, uint64_t after, uint64_t through)
{
    bool was_wrapped = paging->is_wrapped;
    bool is_before_wrap = paging->is_wrapped && after >= paging->own;
    if (through <= after || through <= paging->next_after || is_before_wrap)
        return PAGING_STRAY;
    paging->pages++;
    if (after > paging->next_after) {
        if (paging->ahead_count < ROSTER_PAGES)
            paging->ahead[paging->ahead_count++] = (struct paging_gap){after, through};
    } else if (paging_advance(paging, through)) {
        return PAGING_ENDS;
    }
    if (paging->is_wrapped != was_wrapped)
        return PAGING_ASKS;
    return paging->pages >= ROSTER_PAGES && paging->ahead_count == 0 ? PAGING_CHANGES
                                                                     : PAGING_WAITS;
}
