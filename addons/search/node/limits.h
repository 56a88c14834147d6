// SPDX-License-Identifier: Apache-2.0
/* limits.h - limits of the catalogue */
#pragma once

#define SEARCH_FOUND_DEFAULT 10 /* default value in the ARD specification */
#define SEARCH_FOUND_MAX     100
/* Maximum size of a search request. Parsing it and splitting it into words takes up to 1 ms. */
#define SEARCH_MAX_BYTES (16u << 10)
/* Maximum number of peers in the static catalogue. Writing this many takes half a millisecond.
 * Clients find the others through the search. */
#define CATALOGUE_LISTED_MAX 200
