// SPDX-License-Identifier: Apache-2.0
/* test_sender.c - streams over a network that loses, duplicates and reorders packets
 *
 * Every message body must arrive whole and once, and in order within its lane (one of the stream's
 * independent queues). */
#include "gossip/stream/sender.h"

#include <criterion/criterion.h>

#include "base/mem.h"
#include "base/prng.h"
#include "gossip/core/letter.h"
#include "gossip/stream/receiver.h"

#define PACKETS_MAX 4096
#define WAY_MS      5

/* A packet with stream parts, or with their acknowledgements. */
struct packet {
    uint64_t at_ms;
    size_t count;
    bool is_ack;
    union {
        struct stream_part parts[64];
        struct stream_ack acks[STREAM_LANES];
    };
    uint8_t bytes[2 * STREAM_PART_MAX_BYTES];
    size_t len;
};

struct line {
    struct sender sender;
    struct receiver receiver;
    struct prng prng;
    size_t held;
    uint64_t now_ms;
    uint32_t loss_percent, repeat_percent, late_percent;
    bool is_pressed;
    bool acks_wait; /* true: one packet acknowledges all arrivals of a millisecond */
    struct packet *packets[PACKETS_MAX];
    size_t packet_count, packets_sent, bytes_sent;
    /* Numbers of the next bodies to send and to receive, for each lane (queue) of the stream. */
    uint32_t added[STREAM_LANES], taken[STREAM_LANES];
    uint32_t ended, given_up;
};

static struct line *line_new(uint64_t seed, uint32_t percent)
{
    struct line *line = mem_alloc(sizeof *line);
    uint8_t bytes[32] = {1};
    memcpy(bytes + 1, &seed, sizeof seed);
    prng_seed(&line->prng, bytes);
    line->receiver.held = &line->held;
    line->sender.session = 1;
    line->sender.answer_ms = 3 * WAY_MS;
    line->loss_percent = line->repeat_percent = line->late_percent = percent;
    return line;
}

static void line_free(struct line *line)
{
    for (size_t i = 0; i < line->packet_count; i++)
        mem_free(line->packets[i]);
    sender_free(&line->sender);
    receiver_free(&line->receiver);
    cr_assert_eq(line->held, 0U, "what is dropped is not held");
    mem_free(line);
}

/* Sends a message body on this lane (one of the stream's queues). It begins with its lane and
 * number, which determine all other bytes, so that check_body can verify them. */
static bool add(struct line *line, uint8_t lane, size_t size)
{
    struct letter *letter = letter_new(span_of(NULL, 0), span_of(NULL, 0), size);
    uint8_t *text = letter->bytes;
    for (size_t i = 0; i < size; i++)
        text[i] = (uint8_t)(i * 7 + line->added[lane]);
    struct body body = {.letter = letter, .lane = lane, .head_len = 5, .ticket = line->added[lane]};
    body.head[0] = lane;
    memcpy(body.head + 1, &line->added[lane], 4);
    if (!sender_add(&line->sender, &body, line->now_ms)) {
        letter_release(letter);
        return false;
    }
    line->added[lane]++;
    return true;
}

static void check_body(struct line *line, struct span body)
{
    uint32_t number;
    cr_assert(body.len >= 5 && body.data[0] < STREAM_LANES);
    memcpy(&number, body.data + 1, sizeof number);
    cr_assert_eq(number, line->taken[body.data[0]]++, "once, and in its turn");
    for (size_t i = 5; i < body.len; i++)
        cr_assert_eq(body.data[i], (uint8_t)((i - 5) * 7 + number), "whole");
}

static bool happens(struct line *line, uint32_t percent)
{
    return prng_below(&line->prng, 100) < percent;
}

static void packet_send(struct line *line, struct packet *packet)
{
    packet->at_ms = line->now_ms + WAY_MS + (happens(line, line->late_percent) ? WAY_MS : 0);
    line->packets_sent++;
    line->bytes_sent += packet->len;
    if (happens(line, line->loss_percent)) {
        mem_free(packet);
        return;
    }
    cr_assert(line->packet_count + 2 < PACKETS_MAX);
    line->packets[line->packet_count++] = packet;
    if (!happens(line, line->repeat_percent))
        return;
    struct packet *copy = mem_alloc(sizeof *copy);
    *copy = *packet;
    for (size_t i = 0; !copy->is_ack && i < copy->count; i++)
        copy->parts[i].bytes.data = copy->bytes + (packet->parts[i].bytes.data - packet->bytes);
    copy->at_ms += WAY_MS;
    line->packets[line->packet_count++] = copy;
}

static void send_all(struct line *line)
{
    uint8_t scratch[STREAM_PART_MAX_BYTES];
    size_t written;
    sender_find_lost(&line->sender);
    do {
        struct packet *packet = mem_alloc(sizeof *packet);
        size_t room = STREAM_PART_MAX_BYTES + STREAM_OVERHEAD_MAX_BYTES;
        sender_begin_packet(&line->sender);
        while (packet->count < 64 && sender_next(&line->sender, line->now_ms, room, scratch,
                                                 &packet->parts[packet->count])) {
            struct span *bytes = &packet->parts[packet->count++].bytes;
            memcpy(packet->bytes + packet->len, bytes->data, bytes->len);
            bytes->data = packet->bytes + packet->len;
            packet->len += bytes->len;
            size_t taken = bytes->len + STREAM_OVERHEAD_MAX_BYTES;
            room -= taken < room ? taken : room;
        }
        written = packet->count;
        if (written > 0)
            packet_send(line, packet);
        else
            mem_free(packet);
    } while (written > 0);
}

static void acknowledge(struct line *line)
{
    struct packet *answer = mem_alloc(sizeof *answer);
    answer->is_ack = true;
    while (receiver_next_ack(&line->receiver, line->is_pressed, &answer->acks[answer->count]))
        answer->count++;
    packet_send(line, answer);
}

static void receive(struct line *line, struct packet *packet)
{
    for (size_t i = 0; i < packet->count; i++) {
        struct span body;
        if (packet->is_ack)
            sender_on_ack(&line->sender, &packet->acks[i], line->now_ms);
        else if (receiver_on_part(&line->receiver, &packet->parts[i]) <= PART_REPEATED)
            while (receiver_next(&line->receiver, &packet->parts[i], &body))
                check_body(line, body);
    }
    if (!packet->is_ack && !line->acks_wait)
        acknowledge(line);
}

static void take_ends(struct line *line)
{
    struct body body;
    while (sender_next_end(&line->sender, &body)) {
        line->ended++;
        line->given_up += body.fate == BODY_GIVEN_UP;
        letter_release(body.letter);
    }
}

/* Simulates one millisecond. Returns false if the sender has given up. */
static bool step(struct line *line)
{
    line->now_ms++;
    for (size_t i = 0; i < line->packet_count;) {
        struct packet *packet = line->packets[i];
        if (packet->at_ms > line->now_ms) {
            i++;
            continue;
        }
        line->packets[i] = line->packets[--line->packet_count];
        receive(line, packet);
        mem_free(packet);
    }
    if (line->acks_wait)
        acknowledge(line);
    bool is_there = sender_on_time(&line->sender, line->now_ms);
    if (!is_there)
        sender_give_up(&line->sender);
    else
        send_all(line);
    take_ends(line);
    return is_there;
}

/* Runs until everything has arrived. Returns how many milliseconds that took. */
static uint64_t finish(struct line *line, uint64_t most_ms)
{
    uint64_t begun_ms = line->now_ms;
    while (line->sender.waiting > 0 && line->now_ms - begun_ms < most_ms)
        cr_assert(step(line));
    cr_assert_eq(line->sender.waiting, 0U, "in time");
    for (size_t i = 0; i < STREAM_LANES; i++)
        cr_assert_eq(line->taken[i], line->added[i], "nothing is missing");
    return line->now_ms - begun_ms;
}

Test(sender, bodies_arrive_whole_once_and_in_order_whatever_happens_to_packets)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct line *line = line_new(seed, (uint32_t)(seed % 4) * 10);
        for (size_t i = 0; i < 300; i++) {
            uint32_t size = prng_below(&line->prng, prng_below(&line->prng, 10) == 0 ? 50000 : 300);
            cr_assert(add(line, (uint8_t)prng_below(&line->prng, STREAM_LANES), size));
            if (prng_below(&line->prng, 4) == 0)
                step(line);
        }
        finish(line, 60000);
        cr_assert_eq(line->ended, 300U, "seed %d", (int)seed);
        line_free(line);
    }
}

Test(sender, a_body_of_the_largest_size_takes_little_more_than_its_bytes)
{
    struct line *line = line_new(1, 0);
    add(line, 3, STREAM_BODY_MAX_BYTES - 5);
    cr_assert_leq(finish(line, 1000), 20U * WAY_MS);
    cr_assert_leq(line->bytes_sent, STREAM_BODY_MAX_BYTES);
    line_free(line);
}

Test(sender, small_bodies_share_packets)
{
    struct line *line = line_new(1, 0);
    for (size_t i = 0; i < 1000; i++)
        add(line, 2, 60);
    finish(line, 1000);
    cr_assert_leq(line->packets_sent, 2U * 1000 / 9);
    line_free(line);
}

Test(sender, several_lanes_are_as_quick_as_one)
{
    struct line *line = line_new(1, 0);
    line->acks_wait = true;
    for (size_t i = 0; i < 2000; i++)
        add(line, (uint8_t)(1 + i % 4), 300);
    cr_assert_leq(finish(line, 1000), 20U * WAY_MS);
    line_free(line);
}

Test(sender, a_large_body_holds_up_its_own_lane_only)
{
    struct line *line = line_new(1, 0);
    add(line, 3, STREAM_BODY_MAX_BYTES - 5);
    add(line, 4, 10);
    for (int i = 0; i < WAY_MS + 1; i++)
        step(line);
    cr_assert_eq(line->taken[4], 1U);
    cr_assert_eq(line->taken[3], 0U);
    line_free(line);
}

Test(sender, a_full_lane_refuses_at_once)
{
    struct line *line = line_new(1, 0);
    size_t count = 0;
    while (add(line, 1, STREAM_BODY_MAX_BYTES - 5))
        count++;
    cr_assert_eq(count, STREAM_LANE_MAX_BYTES / STREAM_BODY_MAX_BYTES);
    cr_assert(add(line, 2, 10));
    finish(line, 5000);
    cr_assert(add(line, 1, 10));
    line_free(line);
}

Test(sender, a_receiver_without_room_is_sent_little_until_it_has_some)
{
    struct line *line = line_new(1, 0);
    line->is_pressed = true;
    add(line, 1, 10);
    for (int i = 0; i < 3 * WAY_MS; i++)
        step(line);
    size_t before = line->packets_sent;
    for (int i = 0; i < 1000; i++)
        add(line, 1, 800);
    for (int i = 0; i < 6000; i++)
        cr_assert(step(line), "it is there, and says so");
    cr_assert_leq(line->packets_sent - before, 2U * 6000 / 100);
    line->is_pressed = false;
    finish(line, 2000);
    line_free(line);
}

Test(sender, what_a_silent_member_may_have_is_given_up_and_never_sent_again)
{
    struct line *line = line_new(1, 0);
    add(line, 1, 10);
    finish(line, 100);
    line->loss_percent = 100;
    add(line, 1, 10);
    add(line, 1, 5000);
    uint64_t begun_ms = line->now_ms;
    while (step(line))
        cr_assert_leq(line->now_ms, begun_ms + STREAM_SILENCE_MS + STREAM_ASK_MS);
    cr_assert_eq(line->given_up, 2U);
    cr_assert_eq(line->ended, 3U);
    line->loss_percent = 0;
    line->taken[1] = line->added[1];
    line->sender.session = 2;
    add(line, 1, 20);
    finish(line, 100);
    line_free(line);
}
