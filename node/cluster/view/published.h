// SPDX-License-Identifier: Apache-2.0
/* published.h - decides which peers are hidden from visitors
 *
 * Instances of services, STUN and TURN servers, and internal peers are hidden. A static service of
 * the archetype `site` publishes the services that its metadata names, as in "publish":"web|api-*".
 * A comma would end the declaration in a configuration file.
 *
 * That list is a peer's metadata and not an option, so that it reaches all nodes and outlasts the
 * one that declares it. Only a node's configuration can create a static service. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"

#define ARCHETYPE_SITE "site"

struct record;
struct view;
struct view_peer;

/* The peers of a set that visitors see. */
struct public_share {
    size_t count;
    uint64_t digest[2];
};

/* Gets each peer that has become hidden or shown, although its record has not changed. */
typedef void published_listener(void *context, struct view_peer *);

struct published {
    struct buffer names; /* the lists of all sites, each followed by "|" */
    bool is_stale;       /* a site has changed since published_update */
    struct public_share shown;
    published_listener *listener; /* may be NULL */
    void *context;
};

void published_free(struct published *);
/* Adds (`change` is 1) or removes (-1) a peer. Does nothing for 0. */
void public_share_change(struct public_share *, const uint64_t digest[2], int change);

bool published_hides(const struct view *, const struct record *);
bool published_is_declared_by(const struct record *);
/* Returns true for what `aurora public` runs itself: its web server, and STUN and TURN servers. */
bool published_is_site_server(const struct view_peer *);
/* Applies a changed list to all peers. Call this after each change of a peer. */
void published_update(struct view *);
