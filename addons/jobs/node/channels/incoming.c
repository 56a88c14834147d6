// SPDX-License-Identifier: Apache-2.0
/* incoming.c - channels from other nodes */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "addons/jobs/node/channels/channels_impl.h"
#include "addons/jobs/node/channels/limits.h"
#include "base/mem.h"
#include "crypto/number.h"
#include "node/registry/api/api.h"

/* A channel from another node. It outlives its connection, so that duplicates can be detected among
 * the notes that the sender resends. It is freed once the next channel from that node is in use, or
 * by incoming_on_time. */
struct incoming {
    LIST_ENTRY(incoming) next;
    uint64_t node, number; /* 0 until the sender has introduced itself */
    size_t marks;          /* number of core queues whose mark has arrived (channels.h) */
    uint64_t until_ms;     /* deadline for the marks that open the channel (channels.h) */
    size_t unacknowledged_bytes;
    struct channel channel;
};

static bool incoming_is_open(const struct incoming *from)
{
    return from->marks == GOSSIP_NOTE_QUEUES;
}

static void incoming_disconnect(struct channels *all, struct incoming *from)
{
    if (from->channel.number >= 0)
        all->incoming_count--;
    channel_close(&from->channel);
}

static void incoming_free(struct channels *all, struct incoming *from)
{
    incoming_disconnect(all, from);
    LIST_REMOVE(from, next);
    mem_free(from);
}

/* Ends the connection. Frees the channel if none of its notes were read. */
static void incoming_close(struct channels *all, struct incoming *from)
{
    if (incoming_is_open(from))
        incoming_disconnect(all, from);
    else
        incoming_free(all, from);
}

static void on_incoming_ready(void *owner, unsigned ready)
{
    struct incoming *from = owner;

    (void)ready;
    from->channel.is_ready = true;
    /* Notes must not be read before the sender's marks have arrived (channels.h). Stop watching the
     * socket until then, or the loop would report the same input again and again. */
    if (from->node != 0 && !incoming_is_open(from))
        loop_fd_watch(&from->channel.watcher, 0);
}

/* Returns true if there is room for another connection. If necessary, closes the oldest one whose
 * sender has not introduced itself, so that strangers without a key cannot keep other nodes out. */
static bool incoming_make_room(struct channels *all)
{
    struct incoming *from, *oldest = NULL;

    if (all->incoming_count < all->max)
        return true;
    LIST_FOREACH(from, &all->incoming, next)
        if (from->node == 0)
            oldest = from;
    if (oldest != NULL)
        incoming_free(all, oldest);
    return oldest != NULL;
}

bool incoming_accept(struct channels *all, int listener)
{
    const int on = 1;
    int number = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (number < 0)
        return errno == EAGAIN || errno == ECONNABORTED;
    struct ssl_ctx_st *context = channels_context(all, true);
    if (context == NULL || !incoming_make_room(all)) {
        close(number);
        return true;
    }
    setsockopt(number, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    struct incoming *from = mem_alloc(sizeof *from);
    from->until_ms = all->api->http.now_ms + CHANNEL_OPENING_MS;
    channel_open(&from->channel, context, number, false, all->loop, on_incoming_ready, from);
    LIST_INSERT_HEAD(&all->incoming, from, next);
    all->incoming_count++;
    channels_watch_time(all);
    return true;
}

/* --- Reading --- */

static void incoming_acknowledge(struct channels *all, struct incoming *from)
{
    channel_acknowledge(&from->channel, &all->room);
    from->unacknowledged_bytes = 0;
}

/* Reads the first message, in which the sender introduces itself. Returns false if it is invalid or
 * meant for another node, as happens if we have taken over that node's address. */
static bool incoming_meet(struct channels *all, struct incoming *from, struct span hello)
{
    const struct api *api = all->api;

    if (hello.len != HELLO_BYTES || number_from_bytes(hello.data) != api->options.tag ||
        view_member_find(&api->view, number_from_bytes(hello.data + NUMBER_BYTES)) == NULL)
        return false;
    from->node = number_from_bytes(hello.data + NUMBER_BYTES);
    from->number = number_from_bytes(hello.data + 2 * NUMBER_BYTES);
    incoming_acknowledge(all, from);
    return true;
}

/* Reads the notes that have arrived. Returns false if the channel has ended. */
static bool incoming_read(struct channels *all, struct incoming *from)
{
    bool goes_on = channel_receive(&from->channel, &all->room);
    struct channel_note note;

    from->channel.used_ms = all->api->http.now_ms;
    if (from->node == 0 && channel_next(&from->channel, &note) &&
        !incoming_meet(all, from, note.text))
        return false;
    while (incoming_is_open(from) && channel_next(&from->channel, &note)) {
        from->unacknowledged_bytes += note.text.len;
        all->on_note(all->api, from->node, note.text);
    }
    if (from->unacknowledged_bytes >= CHANNEL_ACKNOWLEDGED_BYTES)
        incoming_acknowledge(all, from);
    return goes_on;
}

bool incoming_turn(struct channels *all)
{
    struct incoming *next;
    bool has_more = false;

    for (struct incoming *from = LIST_FIRST(&all->incoming); from != NULL; from = next) {
        next = LIST_NEXT(from, next);
        if (!from->channel.is_ready || (from->node != 0 && !incoming_is_open(from)))
            continue;
        if (incoming_read(all, from))
            has_more |= from->channel.is_ready;
        else
            incoming_close(all, from);
    }
    return has_more;
}

/* --- What has come through the gossip core --- */

static struct incoming *incoming_find(const struct channels *all, uint64_t node, uint64_t number)
{
    struct incoming *from;

    LIST_FOREACH(from, &all->incoming, next)
        if (from->node == node && from->number == number)
            break;
    return from;
}

/* Frees the node's channels other than `now` that were in use. All their notes have arrived. */
static void forget_earlier(struct channels *all, const struct incoming *now)
{
    struct incoming *next;

    for (struct incoming *from = LIST_FIRST(&all->incoming); from != NULL; from = next) {
        next = LIST_NEXT(from, next);
        if (from != now && from->node == now->node && incoming_is_open(from))
            incoming_free(all, from);
    }
}

void incoming_on_mark(struct channels *all, uint64_t node, uint64_t number)
{
    struct incoming *from = incoming_find(all, node, number);

    if (from == NULL || incoming_is_open(from) || ++from->marks < GOSSIP_NOTE_QUEUES)
        return;
    forget_earlier(all, from);
    from->channel.is_ready = true;
    loop_fd_watch(&from->channel.watcher, LOOP_READ);
}

void incoming_on_again(struct channels *all, uint64_t node, uint64_t number, uint64_t index,
                       struct span text)
{
    struct incoming *from = incoming_find(all, node, number);
    bool is_known = from != NULL && index <= from->channel.taken;

    /* Drop what the connection still holds: the sender sends it again through the gossip core. */
    if (from != NULL)
        incoming_close(all, from);
    if (!is_known)
        all->on_note(all->api, node, text);
}

/* --- Time, and other nodes --- */

/* Frees channels that take too long to open. Also frees long-unused ones: by now their sender has
 * closed them and resent any missing notes. */
void incoming_on_time(struct channels *all)
{
    struct incoming *next;
    uint64_t now_ms = all->api->http.now_ms;

    for (struct incoming *from = LIST_FIRST(&all->incoming); from != NULL; from = next) {
        next = LIST_NEXT(from, next);
        if (incoming_is_open(from) ? now_ms >= from->channel.used_ms + 4 * CHANNEL_IDLE_MS
                                   : now_ms >= from->until_ms)
            incoming_free(all, from);
        else if (from->channel.number >= 0 && from->unacknowledged_bytes > 0)
            incoming_acknowledge(all, from);
    }
}

void incoming_check_keys(struct channels *all)
{
    struct incoming *next;

    for (struct incoming *from = LIST_FIRST(&all->incoming); from != NULL; from = next) {
        next = LIST_NEXT(from, next);
        if (from->node != 0 && from->channel.number >= 0 &&
            !channel_keys_allow(all->api->options.channel_keys, from->channel.tls))
            incoming_close(all, from);
    }
}

void incoming_close_from(struct channels *all, uint64_t node)
{
    struct incoming *next;

    for (struct incoming *from = LIST_FIRST(&all->incoming); from != NULL; from = next) {
        next = LIST_NEXT(from, next);
        if (from->node == node)
            incoming_close(all, from);
    }
}

void incoming_free_all(struct channels *all)
{
    while (!LIST_EMPTY(&all->incoming))
        incoming_free(all, LIST_FIRST(&all->incoming));
}
