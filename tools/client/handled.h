// SPDX-License-Identifier: Apache-2.0
/* handled.h - remembers which messages a peer has handled, across restarts
 *
 * Nodes deliver a message again if its acknowledgement was lost. The ids are kept in
 * ~/.local/state/aurora/handled/, which the Python and JavaScript clients also use. See
 * docs/reference/node.md for the format. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

/* Size at which a peer's file replaces its predecessor, NAME.old. That is over 2,000 ids, the most
 * that a node queues for one peer. */
#define HANDLED_FILE_MAX_BYTES (48u << 10)
/* Number of ids in memory. Both files together hold fewer. */
#define HANDLED_MAX     4400
#define HANDLED_ID_SIZE 23

/* A zeroed struct is valid, and remembers ids only in memory. */
struct handled {
    char *path;                   /* the peer's file, or NULL */
    char (*ids)[HANDLED_ID_SIZE]; /* ring of HANDLED_MAX, or NULL while it is empty */
    size_t count;                 /* ids added so far */
    bool has_warned;
};

/* Loads the ids that this peer has handled, and saves new ones from now on. */
void handled_open(struct handled *, const char *peer_id);
void handled_close(struct handled *);
bool handled_has(const struct handled *, const char *id);
/* Call this after handling a message, and before acknowledging it. If the file cannot be written,
 * prints one warning, and remembers the id in memory. */
void handled_add(struct handled *, const char *id);
/* Saves one line of text as the reply to a message, until handled_add is called for it. Returns
 * false if the peer has no file, or the reply cannot be written. */
bool handled_save_reply(const struct handled *, const char *id, const char *reply);
/* Returns the saved reply to a message, or NULL. The caller frees it. */
char *handled_load_reply(const struct handled *, const char *id);
/* Waits until no other process holds the peer's lock, and loads the ids that others have added.
 * Returns a file descriptor to close for unlocking, or -1 if locks are not available. */
int handled_lock(struct handled *);
