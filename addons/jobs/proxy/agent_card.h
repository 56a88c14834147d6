// SPDX-License-Identifier: Apache-2.0
/* agent_card.h - rewrites local URLs in A2A agent cards to point to the node
 *
 * An agent's card often contains a URL such as http://127.0.0.1:9999, which does not work on other
 * machines. */
#pragma once

#include <jansson.h>
#include <stdbool.h>

/* Returns the peer's URL on the node that received the request. The caller frees it. */
char *agent_card_home(const json_t *job, const char *peer_id);
/* Returns the card with all local URLs replaced by `home`, or NULL if it has none. Removes the
 * signatures, which the change would invalidate. The caller frees the text. */
char *agent_card_move(const char *card, const char *home);
