// SPDX-License-Identifier: Apache-2.0
/* canonical_name.h - normalises names the way programs do before a DNS lookup
 *
 * DNS ignores the case of ASCII letters. For other letters, browsers apply UTS 46 before the
 * lookup: they convert to lower case, and combine a letter with its accent into one character
 * (NFC). So "Über" is looked up as "über". */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"
#include "gossip/base/limits.h"

/* Maximum length of the name of a peer, archetype, node or zone. */
#define CANONICAL_NAME_MAX_BYTES PEER_ID_MAX_BYTES

bool name_is_ascii(struct span name);
/* Writes the canonical form of a UTF-8 name to `out`. Returns its length, or 0 if the name is too
 * long. Keeps characters that are not allowed in domain names, such as spaces. Non-ASCII letters
 * are slow: each takes a microsecond, 100 times as long as an ASCII letter. */
size_t canonical_name(struct span name, uint8_t out[CANONICAL_NAME_MAX_BYTES]);
