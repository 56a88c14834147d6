// SPDX-License-Identifier: Apache-2.0
/* test_channels.c - notes reach another node over TCP, once and in order
 *
 * Two nodes are connected by real sockets. The test plays the gossip core, which also carries
 * notes. It can hold them back, as a slow network would. */
#include "addons/jobs/node/channels/channels.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "addons/jobs/node/channels/limits.h"
#include "addons/jobs/scheduler/note.h"
#include "base/prng.h"
#include "gossip/core/letter.h"
#include "node/cluster/channel_keys.h"
#include "node/system/net.h"
#include "tests/node/http_stage.h"

#define TURNS_MAX 2000 /* far more than any exchange takes */
#define CARRIED   4096
#define NOTES     2000
#define SEEDS     8

static struct node {
    struct http_stage *stage;
    struct loop_timer timer;
    struct channel_keys keys;
    struct addr addr;
    struct buffer heard; /* all notes from the other node, separated by spaces */
} nodes[2];
static const uint64_t tags[2] = {STAGE_OWN, STAGE_OTHER};

/* Notes that the gossip core of nodes[0] has not delivered yet, in the order of its queues. */
static struct letter *carried[CARRIED];
static size_t carried_count;

static struct node *node_of(const struct api *api)
{
    return &nodes[api == &nodes[1].stage->api];
}

static void on_note(struct api *api, uint64_t from, struct span text)
{
    struct buffer *heard = &node_of(api)->heard;

    cr_assert_eq(from, tags[node_of(api) == &nodes[0]]);
    buffer_add(heard, text.data, text.len < 20 ? text.len : 20);
    buffer_add_text(heard, " ");
}

static void on_time(void *context)
{
    loop_stop(context);
}

static void set_key(struct node *node, uint8_t number)
{
    struct seal_keyring ring;
    const uint8_t key[SEAL_KEY_BYTES] = {number};

    seal_keyring_init(&ring, "aurora");
    cr_assert_eq(seal_keyring_add(&ring, key), SEAL_OK);
    channel_keys_set(&node->keys, &ring);
}

static void node_begin(struct node *node)
{
    node->stage = stage_new();
    node->stage->api.options.tag = tags[node == &nodes[1]];
    node->stage->api.options.channel_keys = &node->keys;
    set_key(node, 1);
    buffer_init(&node->heard, 1 << 20);
    loop_timer_init(&node->timer, node->stage->loop, on_time, node->stage->loop);
    cr_assert(net_parse("127.0.0.1:0", 0, &node->addr));
    int listener = net_open(SOCK_STREAM, &node->addr);
    cr_assert_geq(listener, 0);
    channels_begin(&node->stage->api, node->stage->loop, &listener, 1, on_note);
    if (node == &nodes[0])
        view_member_find(&node->stage->api.view, STAGE_OTHER)->addr = nodes[1].addr;
}

static void node_end(struct node *node)
{
    loop_timer_stop(&node->timer);
    stage_free(node->stage);
    buffer_free(&node->heard);
}

static void begin(void)
{
    node_begin(&nodes[1]);
    node_begin(&nodes[0]);
}

static void end(void)
{
    while (carried_count > 0)
        letter_release(carried[--carried_count]);
    node_end(&nodes[0]);
    node_end(&nodes[1]);
}

TestSuite(channels, .init = begin, .fini = end);

/* --- What the nodes do --- */

/* Empties the node's queue of commands for the gossip core. Keeps the notes that nodes[0] sends. */
static void core_take(struct node *node)
{
    struct gossip_command *command;

    while ((command = stage_command(node->stage)) != NULL) {
        if (node == &nodes[0] && command->kind == GOSSIP_TELL_HOST) {
            cr_assert_lt(carried_count, CARRIED);
            carried[carried_count++] = letter_of_text(command->note.text);
        }
        bridge_command_free(command);
    }
}

/* Delivers the notes in `carried` to nodes[1]. As in api.c, ordinary notes go to on_note, but the
 * channels' own control notes do not. */
static void core_deliver(void)
{
    for (size_t i = 0; i < carried_count; i++) {
        struct span text = letter_text(carried[i]);

        (text.data[0] == NOTE_CHANNEL ? channels_on_note : on_note)(&nodes[1].stage->api, tags[0],
                                                                    text);
        letter_release(carried[i]);
    }
    carried_count = 0;
}

static void turn(void)
{
    for (size_t i = 0; i < 2; i++) {
        struct node *node = &nodes[i];
        stage_wait(node->stage, 1);
        loop_timer_start(&node->timer, 0);
        loop_run(node->stage->loop);
        (void)channels_turn(&node->stage->api);
        channels_flush(&node->stage->api);
        core_take(node);
    }
}

static enum channels_result tell_span(struct span text)
{
    return channels_send(&nodes[0].stage->api,
                         &(struct gossip_note){.node = STAGE_OTHER, .order = 9, .text = text});
}

static enum channels_result tell(const char *text)
{
    return tell_span(span_of_text(text));
}

/* Sends a note through the channel if possible, otherwise through the core, like work.c. Returns
 * true if it was the channel. */
static bool tell_surely(const char *text)
{
    enum channels_result result;

    while ((result = tell(text)) == CHANNELS_BUSY)
        turn();
    if (result == CHANNELS_NONE) {
        /* Keep the order: notes that the channel has handed to the core go before this one. */
        core_take(&nodes[0]);
        cr_assert_lt(carried_count, CARRIED);
        carried[carried_count++] = letter_of_text(span_of_text(text));
    }
    return result == CHANNELS_SENT;
}

/* Runs both nodes until the second one has received exactly these notes. */
static bool second_hears(const char *notes)
{
    struct buffer *heard = &nodes[1].heard;

    for (int i = 0; i < TURNS_MAX; i++) {
        if (span_equal(buffer_span(heard), span_of_text(notes)))
            return true;
        turn();
    }
    fprintf(stderr, "heard: %.*s\n", (int)heard->len, heard->data);
    return false;
}

/* Sends notes until the TCP channel is open and has carried one of them. */
static void open_channel(void)
{
    for (int i = 0; i < TURNS_MAX && tell("first") != CHANNELS_SENT; i++) {
        turn();
        core_deliver();
    }
    cr_assert(second_hears("first "));
    buffer_clear(&nodes[1].heard);
}

/* --- The tests --- */

Test(channels, notes_take_the_channel_once_earlier_ones_have_arrived)
{
    cr_assert_eq(tell("a"), CHANNELS_NONE, "the core has to carry the first one");
    for (int i = 0; i < TURNS_MAX && tell("b") != CHANNELS_SENT; i++)
        turn();
    cr_assert_eq(carried_count, GOSSIP_NOTE_QUEUES, "a mark in each queue");
    cr_assert_eq(tell("c"), CHANNELS_SENT);
    for (int i = 0; i < 50; i++)
        turn();
    cr_assert(second_hears(""), "the marks are still on their way");
    core_deliver();
    cr_assert(second_hears("b c "));
}

Test(channels, long_notes_arrive_whole)
{
    struct letter *note = letter_new(span_of("", 0), span_of("", 0), STREAM_TEXT_MAX_BYTES);

    open_channel();
    for (uint8_t i = 0; i < 5; i++) {
        letter_write(note, 0, span_of((const char[]){(char)('a' + i)}, 1));
        letter_write(note, 1, span_of_text(" long one                 "));
        cr_assert_eq(tell_span(letter_text(note)), CHANNELS_SENT);
        cr_assert_eq(tell("short"), CHANNELS_SENT);
    }
    letter_release(note);
    for (int i = 0; i < TURNS_MAX && nodes[1].heard.len < 5 * 27; i++)
        turn();
    buffer_add(&nodes[1].heard, "", 1);
    for (uint8_t i = 0; i < 5; i++) {
        char both[40];
        snprintf(both, sizeof both, "%c long one           short ", 'a' + i);
        cr_assert_not_null(strstr(nodes[1].heard.data, both), "%s", nodes[1].heard.data);
    }
}

Test(channels, a_channel_is_closed_when_the_other_node_has_moved)
{
    open_channel();
    cr_assert_eq(tell("before"), CHANNELS_SENT);
    view_member_find(&nodes[0].stage->api.view, STAGE_OTHER)->addr = nodes[0].addr;
    cr_assert_not(tell_surely("after"), "the core carries it, without waiting for a timeout");
    core_deliver();
    cr_assert(second_hears("before after "));
}

/* Breaks all connections of both nodes, as a firewall would. */
static void cut(void)
{
    struct sockaddr_storage peer;

    for (int number = 3; number < 256; number++) {
        socklen_t len = sizeof peer;
        if (getpeername(number, (struct sockaddr *)&peer, &len) == 0 && peer.ss_family == AF_INET)
            shutdown(number, SHUT_RDWR);
    }
}

/* Sends notes. At random, advances the clock, breaks connections, and reports that the core has
 * lost notes. Returns how many notes went over a TCP channel. */
static unsigned send_notes_in_trouble(struct prng *prng, struct buffer *expected)
{
    char text[16];
    unsigned by_channel = 0;

    for (unsigned i = 0; i < NOTES; i++) {
        snprintf(text, sizeof text, "%u", i);
        by_channel += tell_surely(text);
        buffer_add_text(expected, text);
        buffer_add_text(expected, " ");
        if (prng_below(prng, 3) == 0)
            turn();
        if (prng_below(prng, 10) == 0)
            core_deliver();
        if (prng_below(prng, 50) == 0)
            stage_wait(nodes[0].stage, CHANNEL_RETRY_MS);
        if (prng_below(prng, 100) == 0)
            cut();
        if (prng_below(prng, 300) == 0)
            channels_renew(&nodes[0].stage->api, STAGE_OTHER);
    }
    return by_channel;
}

Test(channels, nothing_is_lost_or_doubled_when_connections_break)
{
    struct buffer expected;
    unsigned by_channel = 0;

    buffer_init(&expected, 1 << 20);
    for (uint8_t seed = 1; seed <= SEEDS; seed++) {
        struct prng prng;
        prng_seed(&prng, (const uint8_t[32]){seed});
        buffer_clear(&expected);
        buffer_clear(&nodes[1].heard);
        by_channel += send_notes_in_trouble(&prng, &expected);
        for (int i = 0; i < TURNS_MAX && nodes[1].heard.len < expected.len; i++) {
            turn();
            core_deliver();
        }
        cr_assert(nodes[1].heard.len == expected.len &&
                      memcmp(nodes[1].heard.data, expected.data, expected.len) == 0,
                  "seed %u", seed);
    }
    cr_assert_gt(by_channel, 0);
    buffer_free(&expected);
}

/* nodes[0] restarts, and its first new channel breaks. nodes[1] does not know of the restart,
 * because no event has reported a death. */
Test(channels, nothing_is_lost_if_the_first_one_after_a_restart_breaks)
{
    open_channel();
    for (int i = 0; i < 3; i++)
        cr_assert_eq(tell("a"), CHANNELS_SENT);
    cr_assert(second_hears("a a a "));
    buffer_clear(&nodes[1].heard);
    node_end(&nodes[0]);
    node_begin(&nodes[0]);
    for (int i = 0; i < TURNS_MAX && tell("b") != CHANNELS_SENT; i++)
        turn();
    /* Let the channel time out at the receiver, which still waits for the sender's marks: the notes
     * through the gossip core that tell it to start reading (channels.h). */
    stage_wait(nodes[1].stage, CHANNEL_OPENING_MS);
    for (int i = 0; i < TURNS_MAX && carried_count == GOSSIP_NOTE_QUEUES; i++)
        turn();
    core_deliver();
    cr_assert(second_hears("b "));
}

Test(channels, notes_of_a_node_that_only_seemed_dead_are_not_doubled)
{
    open_channel();
    cr_assert_eq(tell("a"), CHANNELS_SENT);
    cr_assert(second_hears("a "));
    channels_lose_node(&nodes[1].stage->api, tags[0]);
    for (int i = 0; i < TURNS_MAX && carried_count == 0; i++)
        turn();
    cr_assert(!tell_surely("b"));
    core_deliver();
    cr_assert(second_hears("a b "));
}

Test(channels, idle_ones_are_closed)
{
    open_channel();
    for (size_t i = 0; i < 2; i++)
        stage_wait(nodes[i].stage, CHANNEL_IDLE_MS);
    turn();
    cr_assert_eq(tell("a"), CHANNELS_NONE);
    open_channel();
}

Test(channels, a_new_one_waits_for_its_first_note)
{
    stage_wait(nodes[0].stage, CHANNEL_IDLE_MS);
    cr_assert_eq(tell("a"), CHANNELS_NONE);
    for (int i = 0; i < TURNS_MAX && carried_count < GOSSIP_NOTE_QUEUES; i++)
        turn();
    core_deliver();
    stage_wait(nodes[0].stage, CHANNEL_IDLE_MS / 2);
    turn();
    cr_assert_eq(tell("b"), CHANNELS_SENT);
}

Test(channels, one_that_is_still_sending_is_not_idle)
{
    struct letter *note = letter_new(span_of("", 0), span_of("", 0), STREAM_TEXT_MAX_BYTES);
    const size_t count = 8, heard_bytes = count * 21; /* on_note keeps 20 bytes and a space */

    open_channel();
    for (size_t i = 0; i < count; i++)
        cr_assert_eq(tell_span(letter_text(note)), CHANNELS_SENT);
    letter_release(note);
    for (int i = 0; i < TURNS_MAX && nodes[1].heard.len < heard_bytes; i++) {
        stage_wait(nodes[0].stage, CHANNEL_IDLE_MS / 100);
        turn();
    }
    cr_assert_eq(nodes[1].heard.len, heard_bytes);
    cr_assert_eq(carried_count, 0, "nothing had to take the other way");
}

Test(channels, nodes_with_another_key_are_refused)
{
    set_key(&nodes[0], 2);
    for (int i = 0; i < 200; i++) {
        cr_assert_eq(tell("a"), CHANNELS_NONE);
        turn();
        core_deliver();
    }
    cr_assert(second_hears(""));
}

static int stranger_connect(void)
{
    struct sockaddr_storage name;
    socklen_t len = net_to_system(&nodes[1].addr, &name);
    int number = socket(name.ss_family, SOCK_STREAM, 0);

    cr_assert_eq(connect(number, (struct sockaddr *)&name, len), 0);
    return number;
}

Test(channels, silent_strangers_keep_no_node_out)
{
    int strangers[HTTP_CHANNELS_MAX];

    for (int i = 0; i < HTTP_CHANNELS_MAX; i++) {
        strangers[i] = stranger_connect();
        turn();
    }
    open_channel();
    for (int i = 0; i < HTTP_CHANNELS_MAX; i++)
        close(strangers[i]);
}

/* Returns true if the node closes the connection before its deadline for silent ones. */
static bool stranger_is_closed(int number)
{
    char room[256];

    for (int i = 0; i < CHANNEL_OPENING_MS / 10; i++) {
        turn();
        ssize_t len = recv(number, room, sizeof room, MSG_DONTWAIT);
        if (len == 0 || (len < 0 && errno == ECONNRESET))
            return true;
    }
    return false;
}

Test(channels, strangers_are_refused)
{
    const char text[] = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";

    for (int i = 0; i < 2 * HTTP_CHANNELS_MAX; i++) {
        int number = stranger_connect();
        cr_assert_eq(send(number, text, sizeof text, MSG_NOSIGNAL), sizeof text);
        cr_assert(stranger_is_closed(number));
        close(number);
    }
    /* This stranger speaks the protocol, and has seen the key's name in a member's handshake. */
    set_key(&nodes[0], 2);
    memcpy(nodes[0].keys.keys[0].name, nodes[1].keys.keys[0].name, SEAL_TAG_BYTES);
    for (int i = 0; i < 200; i++) {
        cr_assert_eq(tell("a"), CHANNELS_NONE);
        turn();
        core_deliver();
    }
    cr_assert(second_hears(""));
}
