// SPDX-License-Identifier: Apache-2.0
/* test_messages_random.c - a peer that moves between two nodes gets each message once, and in order
 *
 * On both nodes, mia sends numbers to kai. At random moments, kai connects to one of them, reads
 * messages with plain requests, or leaves. Some of its connections confirm messages, and may die
 * with unconfirmed ones. The test plays the gossip core, whose replies about messages may be late
 * or lost. In every third world, the nodes take each other for release 1.3.0. SEED=N runs only this
 * seed. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/messaging/node/messages/messages.h"
#include "tests/node/answering.h"

#define WORLDS  120
#define STEPS   200
#define NUMBERS STEPS
#define NOWHERE 2

#define REGISTER "{\"type\":\"register\",\"peer_id\":\"kai\",\"port\":0,\"protect\":false"

TestSuite(messages_random, .timeout = 300);

static struct prng dice;
static struct http_stage *nodes[2];
static unsigned home; /* the node where the receiver "kai" is registered, or NOWHERE */
static struct http_conn *kai;
static bool is_connected, is_reading, confirms;
static unsigned count;
static int latest[2]; /* the highest number from each node that kai has got */
static struct {
    unsigned node, heard;
    bool was_taken; /* the node has promised to deliver this message */
} numbers[NUMBERS];
static struct gossip_reply late[2]; /* delayed replies about messages */

static unsigned roll(unsigned sides)
{
    return (unsigned)prng_below(&dice, sides);
}

/* --- The gossip core --- */

static void kai_is_at(unsigned node)
{
    for (unsigned i = 0; i < 2; i++)
        if (node == NOWHERE && home != NOWHERE)
            stage_peer_gone(nodes[i], "kai", PEER_DOWN_DEREGISTERED);
        else if (node != NOWHERE)
            stage_peer(nodes[i], i == node ? STAGE_OWN : STAGE_OTHER, "kai", "", "{}");
    home = node;
}

static uint64_t other_tag(uint64_t tag)
{
    return tag == STAGE_OWN ? STAGE_OTHER : STAGE_OWN;
}

/* Each node calls itself STAGE_OWN, so swap the tags in a letter that goes to the other one. */
static void put_for_other(struct buffer *out, struct span text)
{
    uint8_t room[MESSAGE_HEAD_MAX_BYTES];
    struct message_batch batch;
    struct message_head head;
    struct span data;

    if (!message_batch_read(text, &batch)) {
        cr_assert(message_head_read(text, &head, &data));
        head.origin = other_tag(head.origin);
        buffer_add(out, room, message_head_write(&head, room));
        buffer_add_span(out, data);
        return;
    }
    batch.source = other_tag(batch.source);
    batch.target = other_tag(batch.target);
    message_batch_begin(out, &batch);
    while (message_batch_next(&batch, &head, &data)) {
        head.origin = other_tag(head.origin);
        message_batch_add(out, &head, data);
    }
}

/* Offers a letter from the node `source` to the receiver's node, as the gossip core does. */
static enum gossip_result deliver(unsigned source, const struct gossip_letter *letter)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LETTER};
    bool is_taken = false;
    struct buffer text;
    uint64_t number;

    if (home == NOWHERE)
        return RESULT_UNKNOWN_PEER;
    buffer_init(&text, SIZE_MAX);
    if (home == source)
        buffer_add_span(&text, letter->text);
    else
        put_for_other(&text, letter->text);
    event.letter.letter = letter_with_text(letter->from, letter->to, buffer_span(&text));
    buffer_free(&text);
    bridge_push_event(nodes[home]->bridge, &event);
    (void)api_take_events(&nodes[home]->api, 1);
    messages_turn(&nodes[home]->api);
    cr_assert(bridge_next_answer(nodes[home]->bridge, &number, &is_taken));
    return !is_taken ? RESULT_AWAY : roll(8) > 0 ? RESULT_OK : RESULT_LOST;
}

static void reply(struct http_stage *node, uint64_t request, enum gossip_result result)
{
    stage_event(node, (struct gossip_event){.kind = GOSSIP_EVENT_REPLY,
                                            .reply = {.request = request, .result = result}});
}

static void obey(unsigned node)
{
    struct gossip_command *command;

    if (late[node].request != 0 && roll(2) == 0) {
        reply(nodes[node], late[node].request, late[node].result);
        late[node].request = 0;
    }
    while ((command = stage_command(nodes[node])) != NULL) {
        enum gossip_result result = RESULT_OK;

        if (command->kind == GOSSIP_REGISTER)
            kai_is_at(node);
        else if (command->kind == GOSSIP_SEND)
            result = deliver(node, &command->letter);
        else if (command->kind == GOSSIP_TELL_HOST)
            stage_event(nodes[!node], (struct gossip_event){
                                          .kind = GOSSIP_EVENT_NOTE,
                                          .note = {.node = STAGE_OTHER,
                                                   .letter = letter_of_text(command->note.text)}});
        if (command->kind == GOSSIP_SEND && roll(4) == 0)
            late[node] = (struct gossip_reply){.request = command->request, .result = result};
        else if (command->kind != GOSSIP_TELL_HOST)
            reply(nodes[node], command->request, result);
        bridge_command_free(command);
    }
    messages_turn(&nodes[node]->api);
}

/* Lets the notes between the nodes arrive. */
static void obey_both(void)
{
    for (unsigned i = 0; i < 8; i++)
        obey(i % 2);
}

/* --- mia and kai --- */

static void write_number(unsigned node)
{
    char request[200];
    struct http_conn *mia = stage_connect(nodes[node]);

    numbers[count].node = node;
    snprintf(
        request, sizeof request,
        "POST /v1/peers/kai/messages?from=mia HTTP/1.1\r\nHost: n1\r\nContent-Length: 6\r\n\r\n"
        "\"%04u\"",
        count);
    http_conn_feed(mia, request, strlen(request));
    for (int i = 0; i < 3; i++)
        obey(node);
    char *answer = stage_hear(mia);
    numbers[count++].was_taken = strstr(answer, " 200 ") != NULL || strstr(answer, " 202 ") != NULL;
    free(answer);
    stage_disconnect(mia);
}

static void hear(unsigned seed);

static void confirm_all(const char *heard, unsigned seed)
{
    static const char before[] = "\"message\":\"";
    char text[80];

    for (const char *at = heard; (at = strstr(at, before)) != NULL;) {
        at += sizeof before - 1;
        snprintf(text, sizeof text, "{\"type\":\"confirm\",\"message\":\"%.*s\"}",
                 (int)strcspn(at, "\""), at);
        frame_say_text(kai, text);
        hear(seed); /* the node reads the next frame only after the client has polled */
    }
}

static void hear(unsigned seed)
{
    static const char before[] = "\"data\":\"";

    if (kai == NULL)
        return;
    char *heard = is_connected ? frames_heard(kai) : stage_hear(kai);
    for (const char *at = heard; (at = strstr(at, before)) != NULL;) {
        unsigned number = (unsigned)strtoul(at += sizeof before - 1, NULL, 10),
                 node = numbers[number].node;

        numbers[number].heard++;
        cr_assert_eq(numbers[number].heard, 1U, "seed %u: %u came twice", seed, number);
        cr_assert((int)number > latest[node], "seed %u: %u came after %d", seed, number,
                  latest[node]);
        latest[node] = (int)number;
    }
    if (confirms)
        confirm_all(heard, seed);
    if (is_reading && heard[0] != '\0') {
        stage_disconnect(kai);
        kai = NULL;
        is_reading = false;
    }
    free(heard);
}

static void leave(unsigned seed)
{
    if (confirms && roll(2) == 0)
        free(frames_heard(kai)); /* the receiver dies before reading these messages */
    else
        hear(seed);
    if (kai != NULL)
        stage_disconnect(kai);
    kai = NULL;
    is_connected = is_reading = confirms = false;
    obey(0);
    obey(1);
}

static void come(unsigned node, bool connects, unsigned seed)
{
    static const char reads[] = "GET /v1/peers/kai/messages HTTP/1.1\r\nHost: n1\r\n\r\n";

    leave(seed);
    kai = stage_connect(nodes[node]);
    is_connected = connects;
    is_reading = !connects;
    if (connects) {
        http_conn_feed(kai, "GET /v1/connect" FRAMES_REQUEST "\r\n",
                       strlen("GET /v1/connect" FRAMES_REQUEST "\r\n"));
        free(frames_heard(kai));
        confirms = roll(2) == 0;
        frame_say_text(kai, confirms ? REGISTER ",\"confirms\":true}" : REGISTER "}");
    } else {
        http_conn_feed(kai, reads, strlen(reads));
    }
    obey(node);
}

static void pass_time(uint64_t ms)
{
    for (unsigned i = 0; i < 2; i++) {
        obey_both();
        stage_wait(nodes[i], ms);
        api_on_time(&nodes[i]->api, false);
        obey(i);
    }
}

static void play(unsigned seed)
{
    dice = dice_of(seed);
    for (unsigned i = 0; i < 2; i++) {
        nodes[i] = stage_new();
        stage_member(nodes[i], STAGE_OWN, "n1", "1.4.0");
        stage_member(nodes[i], STAGE_OTHER, "n2", "1.4.0");
    }
    nodes[0]->other = nodes[1];
    nodes[1]->other = nodes[0];
    memset(numbers, 0, sizeof numbers);
    latest[0] = latest[1] = -1;
    memset(late, 0, sizeof late);
    count = 0;
    home = NOWHERE;
    come(0, true, seed); /* connect once, so that both nodes know the receiver's name */
    for (unsigned step = 0; step < STEPS; step++)
        switch (roll(8)) {
        case 0: come(roll(2), true, seed); break;
        case 1: come(roll(2), false, seed); break;
        case 2:
            leave(seed);
            kai_is_at(NOWHERE);
            break;
        case 3: pass_time(roll(3) == 0 ? 70000 : 500); break;
        case 4: hear(seed); break;
        default: write_number(roll(2)); break;
        }
    come(roll(2), true, seed);
    for (int i = 0; i < 3 * (int)count + 3; i++) {
        pass_time(MESSAGE_RETRY_MAX_MS);
        hear(seed);
    }
    for (unsigned i = 0; i < count; i++)
        cr_assert(numbers[i].heard > 0 || !numbers[i].was_taken, "seed %u: %u is lost", seed, i);
    leave(seed);
    for (unsigned i = 0; i < 2; i++)
        cr_assert_eq(messages_of(&nodes[i]->api)->store.count, 0U, "seed %u: a copy is left", seed);
    stage_free(nodes[0]);
    stage_free(nodes[1]);
}

Test(messages_random, each_message_comes_once)
{
    const char *only = getenv("SEED");

    for (unsigned seed = 1; seed <= WORLDS; seed++)
        if (only == NULL || strtoul(only, NULL, 10) == seed)
            play(seed);
}
