// SPDX-License-Identifier: Apache-2.0
/* channels_impl.h - what outgoing.c, incoming.c and channels.c share */
#pragma once

#include <sys/queue.h>

#include "addons/jobs/node/channels/channel.h"
#include "addons/jobs/node/channels/channels.h"
#include "base/buffer.h"
#include "gossip/base/limits.h"
#include "node/cluster/channel_keys.h"
#include "node/http/limits.h"

struct outgoing;
struct incoming;

struct channels {
    struct api *api;
    struct loop *loop; /* NULL before channels_begin */
    void (*on_note)(struct api *, uint64_t node, struct span text);
    struct ssl_ctx_st *contexts[2]; /* TLS settings for outgoing [0] and incoming [1] channels */
    unsigned keys_version;
    struct loop_fd listeners[NODE_ADDRESSES_MAX];
    int listener_numbers[NODE_ADDRESSES_MAX];
    size_t listener_count;
    /* Wakes the thread to check the channels' timeouts, and to accept connections again after an
     * error. */
    struct loop_timer tick;
    uint64_t look_ms;
    LIST_HEAD(, outgoing) outgoing;
    LIST_HEAD(, incoming) incoming;
    /* Number of nodes that we have sent notes to, and of connections from others. Each is at most
     * `max`. */
    size_t outgoing_count, incoming_count, max;
    struct buffer room; /* temporary, for encrypted output */
};

#define HELLO_BYTES 24 /* tags of the receiver and of the sender, and the channel's number */

/* The second byte of a NOTE_CHANNEL, which channels send through the gossip core. */
enum core_kind {
    CORE_MARK = 1, /* the sender has switched to TCP: later notes arrive on the channel */
    CORE_AGAIN,    /* a note follows that may have got lost in a broken channel */
};
#define CORE_HEAD_BYTES 18 /* NOTE_CHANNEL, kind, channel number, note number */
void core_head_write(uint8_t out[CORE_HEAD_BYTES], enum core_kind, uint64_t channel, uint64_t note);

/* Starts the timer for the channels' timeouts. Call this when there is a new channel. */
void channels_watch_time(struct channels *);

/* Returns the TLS settings for incoming or outgoing channels, or NULL if OpenSSL does not start. */
struct ssl_ctx_st *channels_context(struct channels *, bool is_receiver);

/* --- outgoing.c --- */

enum channels_result outgoing_send(struct channels *, const struct gossip_note *);
void outgoing_turn(struct channels *);
void outgoing_flush(struct channels *);
void outgoing_on_time(struct channels *);
/* Closes all channels. Later notes open new ones, unless the node is stopping. */
void outgoing_close_all(struct channels *);
/* Closes the channel to this node. Call this if the gossip core may have lost the marks that
 * announce the switch to TCP (channels.h): the receiver does not read the channel without them. */
void outgoing_renew(struct channels *, uint64_t node);
/* Forgets all notes to this node, which is dead, or all notes if `node` is 0. */
void outgoing_drop(struct channels *, uint64_t node);
size_t outgoing_unsent_bytes(const struct channels *);
size_t outgoing_unsent_bytes_to(const struct channels *, uint64_t node);
/* Returns the number of channels that carry notes. */
size_t outgoing_open_count(const struct channels *);

/* --- incoming.c --- */

/* Returns false if connections cannot be accepted at the moment. */
bool incoming_accept(struct channels *, int listener);
/* Passes on the notes that have arrived. Returns true if there are more. */
bool incoming_turn(struct channels *);
void incoming_on_mark(struct channels *, uint64_t node, uint64_t number);
/* Passes on a note that was sent again, unless it has already arrived. */
void incoming_on_again(struct channels *, uint64_t node, uint64_t number, uint64_t index,
                       struct span text);
void incoming_on_time(struct channels *);
/* Closes the channels whose key is no longer valid. */
void incoming_check_keys(struct channels *);
/* Closes all channels from a node that seems to be dead. If the node is alive after all, it resends
 * the notes that we have not acknowledged, and we can still detect duplicates among them. */
void incoming_close_from(struct channels *, uint64_t node);
void incoming_free_all(struct channels *);
