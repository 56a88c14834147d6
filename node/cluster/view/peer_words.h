// SPDX-License-Identifier: Apache-2.0
/* peer_words.h - finds words in what a peer has registered */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

struct view_peer;

/* Returns true if each word is part of the peer's id, of one of its archetypes or descriptions, or
 * of its metadata. Ignores the case of ASCII letters. */
bool peer_has_words(const struct view_peer *, const struct span *words, size_t count);
