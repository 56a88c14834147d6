// SPDX-License-Identifier: Apache-2.0
/* outgoing.c - channels to other nodes */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "addons/jobs/node/channels/channels_impl.h"
#include "addons/jobs/node/channels/limits.h"
#include "base/mem.h"
#include "crypto/key.h"
#include "crypto/number.h"
#include "node/cluster/control_message.h"
#include "node/registry/api/api.h"
#include "node/system/net.h"

enum outgoing_state {
    OUTGOING_RESTS = 0, /* there is no connection; one may be opened at `until_ms` */
    OUTGOING_WAITS,     /* waiting until `until_ms` for the receiver to accept the channel */
    OUTGOING_MARKS,     /* accepted; sending a mark through each core queue (channels.h) */
    OUTGOING_OPEN,
    OUTGOING_BROKEN, /* resending unacknowledged notes through the gossip core */
};

struct outgoing {
    LIST_ENTRY(outgoing) next;
    uint64_t node;
    /* Identifies the channel. Random, because the receiver may still remember our channel numbers
     * from before a restart. */
    uint64_t number;
    enum outgoing_state state;
    uint8_t marks; /* number of core queues that have got a mark (channels.h) */
    uint64_t until_ms, retry_ms;
    struct channel channel;
    struct addr addr;     /* to which the channel is connected */
    struct letter *again; /* note to resend once the core has room for it */
    uint8_t again_queue;
};

static struct outgoing *outgoing_find(const struct channels *all, uint64_t node)
{
    struct outgoing *to;

    LIST_FOREACH(to, &all->outgoing, next)
        if (to->node == node)
            break;
    return to;
}

static struct outgoing *outgoing_new(struct channels *all, uint64_t node)
{
    struct outgoing *to = mem_alloc(sizeof *to);

    to->node = node;
    to->retry_ms = CHANNEL_RETRY_MS;
    to->channel.number = -1;
    LIST_INSERT_HEAD(&all->outgoing, to, next);
    all->outgoing_count++;
    channels_watch_time(all);
    return to;
}

static void outgoing_free(struct channels *all, struct outgoing *to)
{
    channel_close(&to->channel);
    channel_free(&to->channel);
    letter_release(to->again);
    LIST_REMOVE(to, next);
    all->outgoing_count--;
    mem_free(to);
}

/* --- What goes through the gossip core --- */

static bool core_tell(const struct channels *all, const struct outgoing *to, uint8_t queue,
                      struct span text)
{
    return control_message_send(all->api->options.bridge, to->node, queue, text);
}

/* Sends a mark (see channels.h) through each of the core's queues. Returns false if the core has no
 * room for more at the moment. */
static bool send_marks(const struct channels *all, struct outgoing *to)
{
    uint8_t head[CORE_HEAD_BYTES];

    core_head_write(head, CORE_MARK, to->number, 0);
    for (; to->marks < GOSSIP_NOTE_QUEUES; to->marks++)
        if (!core_tell(all, to, to->marks, span_of(head, sizeof head)))
            return false;
    return true;
}

/* Resends unacknowledged notes through the gossip core. Each is numbered, so that the receiver can
 * skip those that it already has. Returns false if the core has no room for more at the moment. */
static bool resend(const struct channels *all, struct outgoing *to)
{
    struct channel_note note;
    uint8_t head[CORE_HEAD_BYTES];

    while (to->again != NULL || channel_take_back(&to->channel, &note)) {
        if (to->again == NULL) {
            core_head_write(head, CORE_AGAIN, to->number, to->channel.taken);
            to->again = letter_of_parts(span_of(head, sizeof head), note.text);
            to->again_queue = note.queue;
        }
        if (!core_tell(all, to, to->again_queue, letter_text(to->again)))
            return false;
        letter_release(to->again);
        to->again = NULL;
    }
    return true;
}

/* Finishes a switch between TCP and the gossip core. For a new connection, sends the markers that
 * keep messages in order (channels.h). For a broken one, resends the unacknowledged messages.
 * Returns false if the core has no room for all of them yet. */
static bool outgoing_catch_up(const struct channels *all, struct outgoing *to)
{
    if (to->state == OUTGOING_MARKS && send_marks(all, to)) {
        to->state = OUTGOING_OPEN;
        to->retry_ms = CHANNEL_RETRY_MS;
    } else if (to->state == OUTGOING_BROKEN && resend(all, to)) {
        channel_free(&to->channel);
        to->state = OUTGOING_RESTS;
    }
    return to->state != OUTGOING_MARKS && to->state != OUTGOING_BROKEN;
}

/* --- Opening and closing --- */

static void on_outgoing_ready(void *owner, unsigned ready)
{
    struct outgoing *to = owner;

    (void)ready;
    to->channel.is_ready = true;
}

/* Closes the channel. Notes go through the core for `rest_ms`, or longer. */
static void outgoing_close(const struct channels *all, struct outgoing *to, uint64_t rest_ms)
{
    bool has_notes = to->state == OUTGOING_OPEN;

    channel_close(&to->channel);
    to->until_ms = all->api->http.now_ms + rest_ms;
    to->state = has_notes ? OUTGOING_BROKEN : OUTGOING_RESTS;
    if (has_notes)
        (void)outgoing_catch_up(all, to);
    else
        channel_free(&to->channel);
}

/* Closes a channel that could not be opened, or has broken. */
static void outgoing_fail(const struct channels *all, struct outgoing *to)
{
    outgoing_close(all, to, to->retry_ms);
    to->retry_ms =
        2 * to->retry_ms < CHANNEL_RETRY_MAX_MS ? 2 * to->retry_ms : CHANNEL_RETRY_MAX_MS;
}

/* Returns a socket that connects to the address, or -1. */
static int connect_to(const struct addr *addr)
{
    struct sockaddr_storage name;
    socklen_t len = net_to_system(addr, &name);
    const int on = 1, unsent_bytes = CHANNEL_SOCKET_UNSENT_BYTES;
    const unsigned silence_ms = CHANNEL_SILENCE_MS;
    int number = socket(name.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (number < 0)
        return -1;
    setsockopt(number, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(number, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof unsent_bytes);
    setsockopt(number, IPPROTO_TCP, TCP_USER_TIMEOUT, &silence_ms, sizeof silence_ms);
    if (connect(number, (struct sockaddr *)&name, len) == 0 || errno == EINPROGRESS)
        return number;
    close(number);
    return -1;
}

static void outgoing_open(struct channels *all, struct outgoing *to)
{
    const struct view_member *member = view_member_find(&all->api->view, to->node);
    uint8_t hello[HELLO_BYTES];
    struct ssl_ctx_st *context = channels_context(all, false);
    int number = member == NULL || context == NULL ? -1 : connect_to(&member->addr);

    if (number < 0) {
        outgoing_fail(all, to);
        return;
    }
    key_random(&to->number, sizeof to->number);
    to->addr = member->addr;
    to->state = OUTGOING_WAITS;
    to->marks = 0;
    to->until_ms = all->api->http.now_ms + CHANNEL_OPENING_MS;
    channel_open(&to->channel, context, number, true, all->loop, on_outgoing_ready, to);
    number_to_bytes(to->node, hello);
    number_to_bytes(all->api->options.tag, hello + NUMBER_BYTES);
    number_to_bytes(to->number, hello + 2 * NUMBER_BYTES);
    (void)channel_put(&to->channel, &(struct channel_note){.text = span_of(hello, sizeof hello)});
}

/* Closes the channel if gossip has switched to another address, as when one of the two nodes has
 * changed networks. TCP would notice only after CHANNEL_SILENCE_MS, once in each direction. */
static void outgoing_follow(const struct channels *all, struct outgoing *to)
{
    const struct view_member *member = view_member_find(&all->api->view, to->node);

    if (to->channel.number >= 0 && member != NULL && !addr_equal(&member->addr, &to->addr))
        outgoing_close(all, to, 0);
}

/* --- Notes --- */

enum channels_result outgoing_send(struct channels *all, const struct gossip_note *note)
{
    struct outgoing *to = outgoing_find(all, note->node);
    const struct channel_note out = {(uint8_t)(note->order % GOSSIP_NOTE_QUEUES), note->text};
    uint64_t now_ms = all->api->http.now_ms;

    if (to == NULL && all->outgoing_count < all->max)
        to = outgoing_new(all, note->node);
    if (to == NULL)
        return CHANNELS_NONE;
    outgoing_follow(all, to);
    if (to->state == OUTGOING_RESTS && to->until_ms <= now_ms && !all->api->http.is_stopping)
        outgoing_open(all, to);
    if (outgoing_catch_up(all, to) && to->state == OUTGOING_OPEN) {
        to->channel.used_ms = now_ms;
        if (channel_put(&to->channel, &out))
            return CHANNELS_SENT;
        outgoing_fail(all, to);
    }
    return to->state == OUTGOING_MARKS || to->state == OUTGOING_BROKEN ? CHANNELS_BUSY
                                                                       : CHANNELS_NONE;
}

void outgoing_turn(struct channels *all)
{
    struct outgoing *to;

    LIST_FOREACH(to, &all->outgoing, next) {
        if (!to->channel.is_ready)
            continue;
        /* Activity on the socket counts as use, so that a channel is not closed as idle while it is
         * new or its notes are still being acknowledged. */
        to->channel.used_ms = all->api->http.now_ms;
        if (!channel_hear(&to->channel, &all->room)) {
            outgoing_fail(all, to);
        } else if (to->state == OUTGOING_WAITS && to->channel.taken > 0) {
            to->state = OUTGOING_MARKS;
            (void)outgoing_catch_up(all, to);
        }
    }
}

void outgoing_flush(struct channels *all)
{
    struct outgoing *to;

    LIST_FOREACH(to, &all->outgoing, next)
        if (to->channel.number >= 0 && !channel_flush(&to->channel, &all->room))
            outgoing_fail(all, to);
}

size_t outgoing_unsent_bytes(const struct channels *all)
{
    const struct outgoing *to;
    size_t bytes = 0;

    LIST_FOREACH(to, &all->outgoing, next)
        bytes += to->channel.out.len - to->channel.sent;
    return bytes;
}

size_t outgoing_unsent_bytes_to(const struct channels *all, uint64_t node)
{
    const struct outgoing *to = outgoing_find(all, node);

    return to == NULL || to->state != OUTGOING_OPEN ? 0 : to->channel.out.len - to->channel.sent;
}

size_t outgoing_open_count(const struct channels *all)
{
    const struct outgoing *to;
    size_t count = 0;

    LIST_FOREACH(to, &all->outgoing, next)
        count += to->state == OUTGOING_OPEN;
    return count;
}

/* --- Time, and other nodes --- */

void outgoing_on_time(struct channels *all)
{
    struct outgoing *next;
    uint64_t now_ms = all->api->http.now_ms;

    for (struct outgoing *to = LIST_FIRST(&all->outgoing); to != NULL; to = next) {
        next = LIST_NEXT(to, next);
        outgoing_follow(all, to);
        (void)outgoing_catch_up(all, to);
        if (to->state == OUTGOING_OPEN && now_ms >= to->channel.used_ms + CHANNEL_IDLE_MS)
            outgoing_close(all, to, 0);
        else if (to->state == OUTGOING_WAITS && now_ms >= to->until_ms)
            outgoing_fail(all, to);
        else if (to->state == OUTGOING_RESTS && now_ms >= to->until_ms + to->retry_ms)
            outgoing_free(all, to);
    }
}

void outgoing_close_all(struct channels *all)
{
    struct outgoing *to;

    LIST_FOREACH(to, &all->outgoing, next)
        if (to->channel.number >= 0)
            outgoing_close(all, to, 0);
}

void outgoing_renew(struct channels *all, uint64_t node)
{
    struct outgoing *to = outgoing_find(all, node);

    if (to != NULL && to->channel.number >= 0)
        outgoing_close(all, to, 0);
}

void outgoing_drop(struct channels *all, uint64_t node)
{
    struct outgoing *next;

    for (struct outgoing *to = LIST_FIRST(&all->outgoing); to != NULL; to = next) {
        next = LIST_NEXT(to, next);
        if (node == 0 || to->node == node)
            outgoing_free(all, to);
    }
}
