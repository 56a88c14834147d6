// SPDX-License-Identifier: Apache-2.0
/* job_peers.h - queries that name several peers, and what a record says about a peer's server
 *
 * Such a query is "=", a NUL, a letter, and the ids, each followed by a NUL. Clients cannot send
 * one, since to them it names a single peer, and no peer's id has a NUL. With the letter "q", the
 * job is quick, and does not wait for a free slot. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"

struct api;
struct record;
struct view_peer;

void job_peer_set_begin(struct buffer *query, bool is_quick);
/* Returns false if there is no room for the id. */
bool job_peer_set_add(struct buffer *query, struct span peer_id);
bool job_peer_set_has(struct span query, struct span peer_id);
bool job_peer_set_is_quick(struct span query);

enum peer_server {
    PEER_SERVER_NONE = 0,
    PEER_SERVER_OTHER,   /* an HTTP server without models */
    PEER_SERVER_UNKNOWN, /* it has not responded yet, or its `aurora serve` is of release 1.3.0 */
    PEER_SERVER_MODELS,
};
#define PEER_SERVERS (PEER_SERVER_MODELS + 1)

/* Returns an enum peer_server, for view.category_of. */
unsigned job_peer_category(const struct record *);
enum peer_server job_peer_server(const struct view_peer *);

/* If the query names one peer, which is a model server, offers it the job as a quick one. Otherwise
 * returns false. */
bool job_peer_offer_quick(struct api *, uint64_t job, struct span query);
