// SPDX-License-Identifier: Apache-2.0
/* channels.c - sends notes to other nodes over TCP connections */
#include "addons/jobs/node/channels/channels.h"

#include <openssl/ssl.h>
#include <unistd.h>

#include "addons/jobs/node/channels/channels_impl.h"
#include "addons/jobs/node/channels/limits.h"
#include "addons/jobs/scheduler/note.h"
#include "base/mem.h"
#include "crypto/number.h"
#include "gossip/core/letter.h"
#include "node/http/http_capacity.h"
#include "node/registry/api/api.h"

static void listen_for(struct channels *all, unsigned events)
{
    for (size_t i = 0; i < all->listener_count; i++)
        loop_fd_watch(&all->listeners[i], events);
}

/* Accepts connections. If that fails, for example for lack of descriptors, tries again at the next
 * tick. */
static void on_arrival(void *context, unsigned ready)
{
    struct channels *all = context;
    bool can_accept = true;

    (void)ready;
    for (size_t i = 0; i < all->listener_count; i++)
        can_accept &= incoming_accept(all, all->listener_numbers[i]);
    if (can_accept)
        return;
    listen_for(all, 0);
    channels_watch_time(all);
}

void channels_watch_time(struct channels *all)
{
    if (all->look_ms != UINT64_MAX)
        return;
    all->look_ms = all->api->http.now_ms + CHANNEL_TICK_MS;
    loop_timer_start(&all->tick, CHANNEL_TICK_MS);
}

/* Creating the first context initialises OpenSSL, which takes 0.8 MB of memory. A node that never
 * sends or receives a job does not need it. */
SSL_CTX *channels_context(struct channels *all, bool is_receiver)
{
    if (all->contexts[is_receiver] == NULL)
        all->contexts[is_receiver] =
            channel_keys_context(all->api->options.channel_keys, is_receiver);
    return all->contexts[is_receiver];
}

/* If the keys have changed, closes our channels, so that the next ones use the new key. */
static void use_new_keys(struct channels *all)
{
    unsigned version = atomic_load(&all->api->options.channel_keys->version);

    if (version == all->keys_version)
        return;
    all->keys_version = version;
    outgoing_close_all(all);
    incoming_check_keys(all);
}

static void look_at_time(struct channels *all)
{
    all->look_ms = UINT64_MAX;
    use_new_keys(all);
    outgoing_on_time(all);
    incoming_on_time(all);
    listen_for(all, LOOP_READ);
    if (!LIST_EMPTY(&all->outgoing) || !LIST_EMPTY(&all->incoming))
        channels_watch_time(all);
}

/* Does nothing: the timer only has to wake the loop, which then calls channels_turn. */
static void on_tick(void *context)
{
    (void)context;
}

void channels_init(struct api *api)
{
    addon_state_new(api, &channels_slot, sizeof(struct channels));
    channels_of(api)->api = api;
}

void channels_begin(struct api *api, struct loop *loop, const int *listeners, size_t count,
                    void (*on_note)(struct api *, uint64_t node, struct span text))
{
    struct channels *all = channels_of(api);

    all->on_note = on_note;
    all->look_ms = UINT64_MAX;
    buffer_init(&all->room, 2 * TLS_BATCH_BYTES);
    loop_timer_init(&all->tick, loop, on_tick, all);
    all->listener_count = count;
    for (size_t i = 0; i < count; i++) {
        all->listener_numbers[i] = listeners[i];
        loop_fd_init(&all->listeners[i], loop, listeners[i], on_arrival, all);
    }
    if (api->options.channel_keys == NULL)
        return;
    all->loop = loop;
    all->max = http_team_capacity(api->http.team)->channels;
    all->keys_version = atomic_load(&api->options.channel_keys->version);
    listen_for(all, LOOP_READ);
}

void channels_free(struct api *api)
{
    struct channels *all = channels_of(api);

    outgoing_drop(all, 0);
    incoming_free_all(all);
    for (size_t i = 0; i < all->listener_count; i++) {
        loop_fd_stop(&all->listeners[i]);
        close(all->listener_numbers[i]);
    }
    if (all->room.max > 0)
        loop_timer_stop(&all->tick);
    SSL_CTX_free(all->contexts[false]);
    SSL_CTX_free(all->contexts[true]);
    buffer_free(&all->room);
    mem_free(all);
}

/* --- Notes --- */

void core_head_write(uint8_t out[CORE_HEAD_BYTES], enum core_kind kind, uint64_t channel,
                     uint64_t note)
{
    out[0] = NOTE_CHANNEL;
    out[1] = (uint8_t)kind;
    number_to_bytes(channel, out + 2);
    number_to_bytes(note, out + 2 + NUMBER_BYTES);
}

enum channels_result channels_send(struct api *api, const struct gossip_note *note)
{
    return channels_of(api)->loop == NULL ? CHANNELS_NONE : outgoing_send(channels_of(api), note);
}

void channels_on_note(struct api *api, uint64_t node, struct span text)
{
    struct channels *all = channels_of(api);

    if (all->loop == NULL || text.len < CORE_HEAD_BYTES)
        return;
    uint64_t channel = number_from_bytes(text.data + 2);
    if (text.data[1] == CORE_MARK)
        incoming_on_mark(all, node, channel);
    else if (text.data[1] == CORE_AGAIN)
        incoming_on_again(all, node, channel, number_from_bytes(text.data + 2 + NUMBER_BYTES),
                          span_of(text.data + CORE_HEAD_BYTES, text.len - CORE_HEAD_BYTES));
}

void channels_renew(struct api *api, uint64_t node)
{
    if (channels_of(api)->loop != NULL)
        outgoing_renew(channels_of(api), node);
}

void channels_lose_node(struct api *api, uint64_t node)
{
    if (channels_of(api)->loop == NULL)
        return;
    outgoing_drop(channels_of(api), node);
    incoming_close_from(channels_of(api), node);
}

bool channels_turn(struct api *api)
{
    struct channels *all = channels_of(api);

    if (all->loop == NULL)
        return false;
    if (api->http.now_ms >= all->look_ms)
        look_at_time(all);
    /* Closing a channel hands its unacknowledged notes to the gossip core, which delivers them
     * before the node stops (drain.h). */
    if (api->http.is_stopping)
        outgoing_close_all(all);
    outgoing_turn(all);
    return incoming_turn(all);
}

void channels_flush(struct api *api)
{
    struct channels *all = channels_of(api);

    if (all->loop == NULL)
        return;
    outgoing_flush(all);
    addon_stat_set(api, METRIC_CHANNELS, outgoing_open_count(all) + all->incoming_count);
}

size_t channels_unsent_bytes(const struct api *api)
{
    return outgoing_unsent_bytes(channels_of(api));
}

size_t channels_unsent_bytes_to(const struct api *api, uint64_t node)
{
    return outgoing_unsent_bytes_to(channels_of(api), node);
}
