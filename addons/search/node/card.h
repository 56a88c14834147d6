// SPDX-License-Identifier: Apache-2.0
/* card.h - describes a peer in the A2A and ARD formats */
#pragma once

#include "addons/search/node/profile.h"
#include "base/json_writer.h"
#include "node/cluster/view/view.h"

struct api;
struct http_request;

/* Media type of an agent card, and of its entry in a catalogue. */
#define CARD_TYPE "application/a2a-agent-card+json"

/* Writes the peer's agent card (A2A 1.0) as a JSON object. The card's URL is /to/PEER/ at the
 * address that the client used for this request. */
void catalogue_card_put(const struct api *, struct json_writer *, const struct view_peer *,
                        const struct http_request *);

/* Writes the members of the peer's entry in an ARD catalogue. The caller opens and closes the
 * object. `own_url` is this node's URL (own_url.h). */
void card_entry_put(struct json_writer *, const struct profile *, const char *own_url);
/* Writes "urn:air:HOST:NAME" as `identifier`. If the name contains bytes that ARD forbids, writes
 * it as "hex:" and hexadecimal digits. */
void card_identifier_put(struct json_writer *, const char *own_url, struct span name);
