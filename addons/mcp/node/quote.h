// SPDX-License-Identifier: Apache-2.0
/* quote.h - marks the text of other peers in the result of a tool
 *
 * A model gets each result as one plain text. Without these marks, a peer could write lines that
 * seem to come from the node or from another peer, such as "From boss, 1 s ago:". */
#pragma once

#include "base/buffer.h"

/* Writes the text with "> " before each of its lines. */
void quote_lines(struct buffer *, struct span text);
/* Writes the text in double quotes, with spaces in place of line breaks and control characters. */
void quote_phrase(struct buffer *, struct span text);
/* Writes the name of a peer or a skill. Quotes it unless it has only ASCII letters, digits and
 * "-._", and is not the name of a role such as "user". */
void quote_name(struct buffer *, struct span name);
