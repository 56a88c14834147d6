// SPDX-License-Identifier: Apache-2.0
/* channel.h - an encrypted TCP connection that carries notes from one node to another
 *
 * A note is preceded by its length (4 bytes, big endian, of all that follows) and the number of the
 * gossip core's queue in which it would have been sent (1 byte). The receiver answers with the
 * number of notes that it has taken so far (8 bytes). Until then, the sender keeps them, to send
 * them again on another way if the connection breaks. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/span.h"
#include "node/system/loop.h"

struct ssl_ctx_st;
struct tls;

struct channel {
    int number; /* the socket's file descriptor, or -1 if it is closed */
    struct loop_fd watcher;
    struct tls *tls;
    struct buffer out, in;
    size_t sent; /* how much of `out` was sent */
    /* How many bytes at the start of `out` (sender) or `in` (receiver) belong to notes that the
     * receiver has taken. `taken` is the number of all notes that it has taken so far. */
    size_t done;
    uint64_t taken;
    bool is_ready;    /* the socket or OpenSSL may have input */
    uint64_t used_ms; /* when the channel last got a note, or its socket was last ready */
};

struct channel_note {
    uint8_t queue;
    struct span text;
};

/* Takes ownership of the socket, which may still be connecting. on_ready is called with `owner`
 * when there is something to receive. */
void channel_open(struct channel *, struct ssl_ctx_st *, int number, bool is_sender, struct loop *,
                  void (*on_ready)(void *owner, unsigned ready), void *owner);
/* Closes the connection, but keeps the notes that the receiver has not taken. Does nothing if it is
 * closed. */
void channel_close(struct channel *);
/* Frees the notes that are left after channel_close. */
void channel_free(struct channel *);

/* --- For the sender --- */

/* Queues a note. Returns false if too much is waiting. */
bool channel_put(struct channel *, const struct channel_note *);
/* Sends queued notes. If some are left, wakes the loop once the socket has room. `room` is a
 * temporary buffer. Returns false if the connection is broken. */
bool channel_flush(struct channel *, struct buffer *room);
/* Reads how many notes the receiver has taken. Returns false if the connection is broken. */
bool channel_hear(struct channel *, struct buffer *room);
/* Returns the first note that the receiver has not taken, and removes it. Returns false if there is
 * none. The note stays valid until the channel is freed. */
bool channel_take_back(struct channel *, struct channel_note *);

/* --- For the receiver --- */

/* Reads what has arrived, up to a limit. Returns false if the connection is closed or broken. */
bool channel_receive(struct channel *, struct buffer *room);
/* Returns the next complete note. It stays valid until the next call of channel_receive. Returns
 * false if there is none. */
bool channel_next(struct channel *, struct channel_note *);
/* Tells the sender how many notes we have taken. */
void channel_acknowledge(struct channel *, struct buffer *room);
