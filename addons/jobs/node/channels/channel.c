// SPDX-License-Identifier: Apache-2.0
/* channel.c - an encrypted TCP connection that carries notes from one node to another */
#include "addons/jobs/node/channels/channel.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "addons/jobs/node/channels/limits.h"
#include "crypto/number.h"
#include "gossip/base/limits.h"
#include "node/http/tls.h"

#define LENGTH_BYTES 4
#define HEAD_BYTES   (LENGTH_BYTES + 1)

void channel_open(struct channel *channel, struct ssl_ctx_st *context, int number, bool is_sender,
                  struct loop *loop, void (*on_ready)(void *owner, unsigned ready), void *owner)
{
    *channel = (struct channel){.number = number};
    channel->tls = tls_new_with(context, number, is_sender);
    buffer_init(&channel->out, CHANNEL_UNSENT_MAX_BYTES);
    buffer_init(&channel->in, STREAM_BODY_MAX_BYTES + CHANNEL_READ_BYTES);
    loop_fd_init(&channel->watcher, loop, number, on_ready, owner);
    loop_fd_watch(&channel->watcher, is_sender ? LOOP_READ | LOOP_WRITE : LOOP_READ);
}

void channel_close(struct channel *channel)
{
    if (channel->number < 0)
        return;
    loop_fd_stop(&channel->watcher);
    tls_destroy(channel->tls);
    close(channel->number);
    channel->number = -1;
    channel->is_ready = false;
    buffer_free(&channel->in);
}

void channel_free(struct channel *channel)
{
    buffer_free(&channel->out);
    channel->sent = channel->done = 0;
}

/* Removes the first `*done` bytes, which are no longer needed. */
static void forget(struct buffer *buffer, size_t *done)
{
    if (*done > 0)
        memmove(buffer->data, buffer->data + *done, buffer->len - *done);
    buffer->len -= *done;
    *done = 0;
}

/* Reads the note at this offset. Returns its total size, or 0 if it is incomplete. */
static size_t note_at(const struct buffer *buffer, size_t at, struct channel_note *note)
{
    const uint8_t *data = (const uint8_t *)buffer->data + at;
    size_t left = buffer->len - at;

    if (left < HEAD_BYTES)
        return 0;
    size_t len = (size_t)data[0] << 24 | (size_t)data[1] << 16 | (size_t)data[2] << 8 | data[3];
    if (len < 1 || left - LENGTH_BYTES < len)
        return 0;
    *note = (struct channel_note){data[LENGTH_BYTES], span_of(data + HEAD_BYTES, len - 1)};
    return LENGTH_BYTES + len;
}

/* Reads the next note in the buffer, and counts it as taken. Returns false if there is no complete
 * one. */
static bool note_take(struct channel *channel, const struct buffer *buffer,
                      struct channel_note *note)
{
    size_t bytes = note_at(buffer, channel->done, note);

    channel->done += bytes;
    channel->taken += bytes > 0;
    return bytes > 0;
}

/* --- Sending --- */

bool channel_put(struct channel *channel, const struct channel_note *note)
{
    uint32_t len = (uint32_t)note->text.len + 1;
    const uint8_t head[HEAD_BYTES] = {(uint8_t)(len >> 24), (uint8_t)(len >> 16),
                                      (uint8_t)(len >> 8), (uint8_t)len, note->queue};

    if (LENGTH_BYTES + len > channel->out.max - channel->out.len)
        return false;
    buffer_add(&channel->out, head, sizeof head);
    buffer_add_span(&channel->out, note->text);
    return true;
}

bool channel_flush(struct channel *channel, struct buffer *room)
{
    const struct buffer *out = &channel->out;

    for (size_t batches = 0; batches < CHANNEL_BATCHES && channel->sent < out->len; batches++) {
        struct iovec piece = {out->data + channel->sent, out->len - channel->sent};
        ssize_t len = tls_send(channel->tls, &piece, 1, room);

        if (len < 0 && errno != EAGAIN)
            return false;
        if (len <= 0)
            break;
        channel->sent += (size_t)len;
    }
    bool has_more = channel->sent < out->len;
    if (!has_more && tls_has_output(channel->tls) && tls_send(channel->tls, NULL, 0, room) < 0 &&
        errno != EAGAIN)
        return false;
    has_more = (has_more && tls_is_ready(channel->tls)) || tls_has_output(channel->tls);
    loop_fd_watch(&channel->watcher, has_more ? LOOP_READ | LOOP_WRITE : LOOP_READ);
    return true;
}

bool channel_take_back(struct channel *channel, struct channel_note *note)
{
    return note_take(channel, &channel->out, note);
}

/* Frees the notes up to this number. Returns false if there is no such note. */
static bool forget_taken(struct channel *channel, uint64_t taken)
{
    struct channel_note note;

    while (channel->taken < taken)
        if (!channel_take_back(channel, &note) || channel->done > channel->sent)
            return false;
    if (channel->done == channel->out.len && channel->out.capacity > CHANNEL_KEPT_BYTES) {
        channel_free(channel);
    } else if (channel->done > channel->out.len / 2) {
        channel->sent -= channel->done;
        forget(&channel->out, &channel->done);
    }
    return true;
}

bool channel_hear(struct channel *channel, struct buffer *room)
{
    uint8_t numbers[NUMBER_BYTES * 16];

    channel->is_ready = false;
    ssize_t len = tls_receive(channel->tls, numbers, sizeof numbers, room);
    if (len <= 0)
        return len < 0 && errno == EAGAIN;
    channel->is_ready = tls_has_input(channel->tls);
    /* Each acknowledgement is a TLS record of its own, so its 8 bytes always arrive together. */
    return len % NUMBER_BYTES == 0 &&
           forget_taken(channel, number_from_bytes(numbers + len - NUMBER_BYTES));
}

/* --- Receiving --- */

bool channel_receive(struct channel *channel, struct buffer *room)
{
    struct buffer *in = &channel->in;

    channel->is_ready = false;
    forget(in, &channel->done);
    char *space = buffer_extend(in, CHANNEL_READ_BYTES);
    if (space == NULL) /* the note exceeds the maximum length */
        return false;
    ssize_t len = tls_receive(channel->tls, space, CHANNEL_READ_BYTES, room);
    in->len -= CHANNEL_READ_BYTES - (len > 0 ? (size_t)len : 0);
    channel->is_ready = len > 0 && tls_has_input(channel->tls);
    return len > 0 || (len < 0 && errno == EAGAIN);
}

bool channel_next(struct channel *channel, struct channel_note *note)
{
    return note_take(channel, &channel->in, note);
}

void channel_acknowledge(struct channel *channel, struct buffer *room)
{
    uint8_t number[NUMBER_BYTES];
    struct iovec piece = {number, sizeof number};

    number_to_bytes(channel->taken, number);
    /* Ignore errors. If the connection is broken, the next read reports it. If the socket has no
     * room, the next acknowledgement includes this one. */
    (void)tls_send(channel->tls, &piece, 1, room);
}
