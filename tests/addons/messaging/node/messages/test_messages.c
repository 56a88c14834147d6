// SPDX-License-Identifier: Apache-2.0
/* test_messages.c - when and how waiting messages are sent, and what their senders are told */
#include "addons/messaging/node/messages/messages.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "addons/messaging/node/messages/delivery.h"
#include "tests/node/asking.h"

TestSuite(messages, .init = stage_begin, .fini = stage_end);

#define WRITE \
    "POST /v1/peers/kai/messages?from=mia HTTP/1.1\r\nHost: n1\r\nContent-Length: 1\r\n\r\n7"

/* Returns the text of the next message that the node sends, or an empty span. The test has to reply
 * to *request. */
static struct span next_letter(uint64_t *request)
{
    static char text[256];
    struct gossip_command *command;
    size_t len = 0;

    messages_turn(&stage->api); /* a message is saved before it is sent */
    while ((command = stage_command(stage)) != NULL) {
        if (command->kind == GOSSIP_SEND) {
            len = command->letter.text.len;
            memcpy(text, command->letter.text.data, len);
            *request = command->request;
        }
        bridge_command_free(command);
    }
    return span_of(text, len);
}

static void reply(uint64_t request, enum gossip_result result)
{
    stage_event(stage, (struct gossip_event){.kind = GOSSIP_EVENT_REPLY,
                                             .reply = {.request = request, .result = result}});
    messages_turn(&stage->api);
}

/* Returns true if this node has asked another one what became of the message. */
static bool has_asked_about(struct span id)
{
    struct gossip_command *command;
    struct message_note note;
    enum message_outcome outcome;
    struct span listed;
    bool has_asked = false;

    while ((command = stage_command(stage)) != NULL) {
        if (command->kind == GOSSIP_TELL_HOST && message_note_read(command->note.text, &note))
            while (message_note_next(&note, &outcome, &listed))
                has_asked |= note.kind == NOTE_INQUIRY && span_equal(listed, id);
        bridge_command_free(command);
    }
    return has_asked;
}

static void reported_as_read(struct span id)
{
    struct buffer text;

    buffer_init(&text, SIZE_MAX);
    message_note_begin(
        &text, &(struct message_note){.kind = NOTE_REPORT, .receiver = span_of_text("kai")});
    message_note_add(&text, MESSAGE_OUTCOME_READ, id);
    stage_event(stage,
                (struct gossip_event){
                    .kind = GOSSIP_EVENT_NOTE,
                    .note = {.node = STAGE_OTHER, .letter = letter_of_text(buffer_span(&text))}});
    buffer_free(&text);
}

static void comes_and_goes(const char *peer_id)
{
    stage_peer(stage, STAGE_OTHER, peer_id, "", "{}");
    stage_peer_gone(stage, peer_id, PEER_DOWN_DEREGISTERED);
}

Test(messages, a_peer_that_is_away_gets_its_message_when_it_comes)
{
    uint64_t request = 0;

    comes_and_goes("kai");
    struct http_conn *sender = conn_told(WRITE);
    messages_turn(&stage->api);
    cr_assert(hears(sender, 202, "\"state\":\"waiting\""));
    cr_assert_eq(next_letter(&request).len, 0U);
    stage_peer(stage, STAGE_OTHER, "kai", "", "{}");
    struct span text = next_letter(&request), data;
    struct message_head head;
    cr_assert(message_head_read(text, &head, &data) && head.id.len > 0 && head.origin == STAGE_OWN);
    cr_assert(span_equal(data, span_of_text("7")));
    reply(request, RESULT_OK);
    cr_assert_eq(message_find(&messages_of(&stage->api)->store, head.id)->state, MESSAGE_DELIVERED);
}

Test(messages, a_letter_that_is_lost_is_sent_again_with_the_same_id)
{
    uint64_t request = 0;
    struct message_head first, second;
    struct span data;
    char room[TOKEN_TEXT_BYTES];

    stage_peer(stage, STAGE_OTHER, "kai", "", "{}");
    struct http_conn *sender = conn_told(WRITE);
    cr_assert(message_head_read(next_letter(&request), &first, &data));
    const struct span id = span_of(memcpy(room, first.id.data, first.id.len), first.id.len);
    reply(request, RESULT_LOST);
    cr_assert(hears(sender, 202, "waiting"), "nobody says delivered unless it is true");
    stage_wait(stage, MESSAGE_RETRY_MAX_MS);
    api_on_time(&stage->api, false);
    cr_assert_eq(next_letter(&request).len, 0U, "it first asks whether the message was read");
    stage_wait(stage, INQUIRY_MS);
    messages_turn(&stage->api);
    cr_assert(message_head_read(next_letter(&request), &second, &data));
    cr_assert(span_equal(second.id, id));
}

/* Sending the message again could deliver it twice, because the receiver may have moved to a node
 * that does not know the message. */
Test(messages, a_node_asks_whether_a_message_has_arrived_if_the_answer_is_lost)
{
    uint64_t request = 0;
    struct message_head head;
    struct span data;

    stage_peer(stage, STAGE_OTHER, "kai", "", "{}");
    (void)conn_told(WRITE);
    cr_assert(message_head_read(next_letter(&request), &head, &data));
    reply(request, RESULT_LOST);
    cr_assert(has_asked_about(head.id));
}

/* The receiver's node reports that the message was read. This report may overtake the reply to the
 * message itself. The message must then not be sent again. */
Test(messages, a_message_that_was_read_is_not_sent_again)
{
    uint64_t request = 0;
    struct message_head head;
    struct span data;

    stage_peer(stage, STAGE_OTHER, "kai", "", "{}");
    struct http_conn *sender = conn_told(WRITE);
    cr_assert(message_head_read(next_letter(&request), &head, &data));
    reported_as_read(head.id);
    reply(request, RESULT_LOST);
    cr_assert(hears(sender, 200, "delivered"));
    stage_wait(stage, MESSAGE_RETRY_MAX_MS);
    api_on_time(&stage->api, false);
    cr_assert_eq(next_letter(&request).len, 0U);
}

/* The text by itself is just short enough, but as JSON it is too long, because each of its
 * characters then takes two bytes. */
Test(messages, a_text_that_is_too_long_as_json_is_refused)
{
    static char quotes[HTTP_MESSAGE_MAX_BYTES / 2 + 1];

    memset(quotes, '"', sizeof quotes - 1);
    cr_assert(answers("POST", "/v1/peers/kai/messages", quotes, 413, "message exceeds 1 MiB"));
}

/* A message to an unknown name is held until the other nodes could report its archetypes. */
static void inquiry_times_out(void)
{
    uint64_t request = 0;

    cr_assert_eq(next_letter(&request).len, 0U);
    stage->api.http.now_ms += INQUIRY_MS;
    messages_on_time(&stage->api);
}

Test(messages, an_unknown_name_is_refused)
{
    uint64_t request = 0;
    struct http_conn *sender = conn_told(WRITE);

    inquiry_times_out();
    cr_assert_gt(next_letter(&request).len, 0U);
    reply(request, RESULT_UNKNOWN_PEER);
    cr_assert(hears(sender, 404, "\"peer_id\":\"kai\""));
    cr_assert_eq(messages_of(&stage->api)->store.by_id.count, 0U);
}

Test(messages, a_name_is_unknown_however_many_write_to_it)
{
    uint64_t request = 0;
    struct http_conn *first = conn_told(WRITE), *second = conn_told(WRITE);

    inquiry_times_out();
    cr_assert_gt(next_letter(&request).len, 0U);
    reply(request, RESULT_UNKNOWN_PEER);
    cr_assert_gt(next_letter(&request).len, 0U);
    reply(request, RESULT_UNKNOWN_PEER);
    cr_assert(hears(first, 404, "unknown peer"));
    cr_assert(hears(second, 404, "unknown peer"));
}

/* The list of known peers is saved only once a minute. Even if the receiver leaves before that, its
 * messages must be kept. */
Test(messages, what_waits_stays_after_a_crash_if_its_receiver_leaves_again)
{
    uint64_t request = 0;

    comes_and_goes("kai");
    (void)conn_told(WRITE);
    messages_turn(&stage->api);
    struct receiver *kai = receiver_find(&messages_of(&stage->api)->store, span_of_text("kai"));
    stage_peer(stage, STAGE_OTHER, "kai", "", "{}");
    kai->gone_ms = 0;
    cr_assert_gt(next_letter(&request).len, 0U);
    reply(request, RESULT_UNKNOWN_PEER);
    cr_assert_eq(kai->count, 1U);
}

Test(messages, nobody_is_no_peer_that_is_away)
{
    comes_and_goes("kai");
    (void)conn_told(
        "POST /v1/peers/kai/messages HTTP/1.1\r\nHost: n1\r\nContent-Length: 1\r\n\r\n7");
    cr_assert_null(receiver_find(&messages_of(&stage->api)->store, span_of_text("anonymous")));
}

/* The clock is set back by an hour between two messages, which must keep their order. */
Test(messages, a_clock_that_is_set_back_changes_no_order)
{
    const struct message *first;

    comes_and_goes("kai");
    (void)conn_told(WRITE);
    first = TAILQ_FIRST(
        &receiver_find(&messages_of(&stage->api)->store, span_of_text("kai"))->messages);
    stage->api.http.wall_us -= UINT64_C(3600000000);
    (void)conn_told(WRITE);
    cr_assert_not_null(TAILQ_NEXT(first, next));
}

/* Delivers a message from peer "mia" to peer "kai", as the gossip core would. Returns true if this
 * node accepts it. */
static bool offer(struct span text)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LETTER};
    uint64_t number;
    bool is_taken = false;

    event.letter.letter = letter_new(span_of_text("mia"), span_of_text("kai"), text.len);
    letter_write(event.letter.letter, 0, text);
    bridge_push_event(stage->bridge, &event);
    (void)api_take_events(&stage->api, 1);
    messages_turn(&stage->api);
    cr_assert(bridge_next_answer(stage->bridge, &number, &is_taken));
    return is_taken;
}

/* If the receiver's node dies at the wrong moment, the same message can arrive twice. The client
 * must get it only once. */
Test(messages, a_connection_gets_a_message_once)
{
    const struct message_head head = {
        .id = span_of_text("m1"), .written_ms = STAGE_WALL_MS, .origin = STAGE_OTHER};
    uint8_t text[MESSAGE_HEAD_MAX_BYTES + 1];
    struct http_conn *kai = conn_client();
    size_t len = message_head_write(&head, text);

    text[len] = '7';
    frame_say_text(kai, "{\"type\":\"register\",\"peer_id\":\"kai\",\"port\":0}");
    (void)frames_told(kai);
    cr_assert(offer(span_of(text, len + 1)));
    stage_obey(stage);
    cr_assert_eq(count_of(frames_now(kai), "\"message\":\"m1\""), 1U);
    cr_assert(offer(span_of(text, len + 1)));
    cr_assert_eq(count_of(frames_now(kai), "\"message\":\"m1\""), 0U);
}

static bool offer_message(const char *id)
{
    const struct message_head head = {
        .id = span_of_text(id), .written_ms = STAGE_WALL_MS, .origin = STAGE_OTHER};
    uint8_t text[MESSAGE_HEAD_MAX_BYTES + 1];
    size_t len = message_head_write(&head, text);

    text[len] = '7';
    return offer(span_of(text, len + 1));
}

/* A client that polls for messages lists those that it already has. The node must not deliver them
 * again, even if another node sends them. */
Test(messages, what_a_client_has_does_not_come_again)
{
    struct http_conn *kai =
        conn_told("GET /v1/peers/kai/messages?had=m1,m0&wait=9 HTTP/1.1\r\nHost: n1\r\n\r\n");

    stage_obey(stage);
    cr_assert(offer_message("m1"));
    cr_assert(offer_message("m2"));
    const char *heard = answer_heard(kai);
    cr_assert(says(heard, "\"message\":\"m2\"") && count_of(heard, "\"m1\"") == 0, "%s", heard);
    cr_assert(offer_message("m3"));
    stage_wait(stage, MAILBOX_FIRST_MS);
    cr_assert(answers("GET", "/v1/peers/kai/messages?had=m3", NULL, 200, "{\"messages\":[]}"));
    cr_assert(answers("GET", "/v1/peers/kai/messages?x=1", NULL, 400, "use wait, had, peek"));
}

/* After a restart, the node still lists the receiver as its own peer, so it may send the message to
 * itself. The receiver must get it even if it starts to read messages at the same time. */
Test(messages, a_letter_that_comes_back_stays_in_the_mailbox)
{
    uint64_t request = 0;

    stage_peer(stage, STAGE_OWN, "kai", "", "{}");
    struct http_conn *sender = conn_told(WRITE);
    struct span text = next_letter(&request);
    struct http_conn *kai =
        conn_told("GET /v1/peers/kai/messages?wait=9 HTTP/1.1\r\nHost: n1\r\n\r\n");
    stage_obey(stage);
    cr_assert(offer(text));
    reply(request, RESULT_OK);
    cr_assert(hears(sender, 200, "delivered"));
    cr_assert(hears(kai, 200, "\"from\":\"mia\""));
}

/* The gossip core gives up on the letter, but the receiver gets it after all. */
Test(messages, a_late_delivery_changes_the_state_of_a_waiting_message)
{
    const struct gossip_event lost = {.kind = GOSSIP_EVENT_REPLY};
    struct http_conn *kai = conn_client();
    struct gossip_event event = lost;
    char text[256];

    frame_say_text(kai, "{\"type\":\"register\",\"peer_id\":\"kai\",\"port\":0}");
    (void)frames_told(kai);
    struct http_conn *sender = conn_told(WRITE);
    struct span letter = next_letter(&event.reply.request);
    letter = span_of(memcpy(text, letter.data, letter.len), letter.len);
    event.reply.result = RESULT_LOST;
    stage_event(stage, event);
    cr_assert(hears(sender, 202, "waiting"));
    cr_assert(offer(letter));
    stage_obey(stage);
    cr_assert_eq(count_of(frames_now(kai), "\"from\":\"mia\""), 1U);
    cr_assert_eq(TAILQ_FIRST(&messages_of(&stage->api)->store.ended)->state, MESSAGE_HANDED_OUT);
}

Test(messages, who_waits_for_messages_hears_that_there_are_none_when_the_node_stops)
{
    struct http_conn *kai =
        conn_told("GET /v1/peers/kai/messages?wait=50 HTTP/1.1\r\nHost: n1\r\n\r\n");

    stage_obey(stage);
    api_stop(&stage->api, false);
    cr_assert(hears(kai, 200, "{\"messages\":[]}"));
}

Test(messages, returned_message_of_a_visitor_is_not_queued)
{
    static const char *const clients[] = {VISITOR_ID, "other"};
    uint8_t room[MESSAGE_HEAD_MAX_BYTES + 1];

    stage_peer(stage, STAGE_OTHER, "kai", "", "{}");
    for (size_t i = 0; i < 2; i++) {
        size_t len =
            message_head_write(&(struct message_head){.token_id = span_of_text(clients[i])}, room);
        room[len++] = '7';
        struct letter *letter =
            letter_with_text(span_of_text("mia"), span_of_text("kai"), span_of(room, len));

        message_submit_returned(&stage->api, NULL, letter);
        letter_release(letter);
        cr_assert_eq(next_letter(&(uint64_t){0}).len > 0, i == 1);
    }
}

/* --- Batches --- */

/* Offers a batch with one message from the other node, and leaves it to the test to save it. */
static void batch_comes(const char *id, uint64_t target, bool has_more)
{
    const struct message_head head = {.id = span_of_text(id),
                                      .written_ms = STAGE_WALL_MS,
                                      .origin = STAGE_OTHER,
                                      .from = span_of_text("mia")};
    struct gossip_event event = {.kind = GOSSIP_EVENT_LETTER};
    struct buffer text;

    buffer_init(&text, SIZE_MAX);
    message_batch_begin(&text, &(struct message_batch){
                                   .source = STAGE_OTHER, .target = target, .has_more = has_more});
    message_batch_add(&text, &head, span_of_text("7"));
    event.letter.letter = letter_with_text(head.from, span_of_text("kai"), buffer_span(&text));
    buffer_free(&text);
    bridge_push_event(stage->bridge, &event);
    (void)api_take_events(&stage->api, 1);
}

static bool is_accepted(void)
{
    uint64_t number;
    bool is_taken = false;

    return bridge_next_answer(stage->bridge, &number, &is_taken) && is_taken;
}

/* Reports on the latest inquiry about kai in the name of the other node. */
static void report_comes(uint8_t flags)
{
    struct gossip_command *command;
    struct message_note note = {0};
    struct buffer text;

    while ((command = stage_command(stage)) != NULL) {
        if (command->kind == GOSSIP_TELL_HOST)
            cr_assert(message_note_read(command->note.text, &note));
        bridge_command_free(command);
    }
    cr_assert_eq(note.kind, NOTE_INQUIRY);
    buffer_init(&text, SIZE_MAX);
    message_note_begin(&text, &(struct message_note){.kind = NOTE_REPORT,
                                                     .flags = flags,
                                                     .number = note.number,
                                                     .receiver = span_of_text("kai")});
    stage_event(stage,
                (struct gossip_event){
                    .kind = GOSSIP_EVENT_NOTE,
                    .note = {.node = STAGE_OTHER, .letter = letter_of_text(buffer_span(&text))}});
    buffer_free(&text);
}

/* Starts a first request for kai's messages. Its inquiry is left unanswered. */
static struct http_conn *mailbox_opens(void)
{
    struct http_conn *kai = conn_told("GET /v1/peers/kai/messages HTTP/1.1\r\nHost: n1\r\n\r\n");
    struct gossip_command *registration = stage_command(stage);

    stage_peer(stage, STAGE_OWN, "kai", "", "{}");
    reply(registration->request, RESULT_OK);
    bridge_command_free(registration);
    return kai;
}

Test(messages, a_batch_is_accepted_only_once_it_is_saved)
{
    (void)mailbox_opens();
    batch_comes("m1", STAGE_OWN, false);
    cr_assert_not(is_accepted());
    messages_turn(&stage->api);
    cr_assert(is_accepted());
}

/* The batch may follow older messages that only the previous home has. */
Test(messages, a_batch_for_another_home_is_not_stored)
{
    (void)mailbox_opens();
    batch_comes("m1", STAGE_OTHER, false);
    cr_assert(is_accepted());
    cr_assert_null(message_find(&messages_of(&stage->api)->store, span_of_text("m1")));
}

Test(messages, the_first_read_waits_for_the_whole_backlog)
{
    struct http_conn *kai = mailbox_opens();

    report_comes(REPORT_SENDS);
    batch_comes("m1", STAGE_OWN, true);
    messages_turn(&stage->api);
    batch_comes("m2", STAGE_OWN, false);
    messages_turn(&stage->api);
    cr_assert_eq(count_of(answer_heard(kai), "\"from\":\"mia\""), 2U);
}

Test(messages, a_silent_member_delays_the_first_read_only_briefly)
{
    struct http_conn *kai = mailbox_opens();

    batch_comes("m1", STAGE_OWN, false);
    messages_turn(&stage->api);
    cr_assert_eq(messages_flush(&stage->api), INQUIRY_MS);
    stage_wait(stage, INQUIRY_MS);
    messages_turn(&stage->api);
    cr_assert(hears(kai, 200, "\"m1\""));
}

Test(messages, a_home_that_has_lost_a_message_gets_it_again)
{
    uint64_t request = 0;

    stage_peer(stage, STAGE_OTHER, "kai", "", "{}");
    (void)conn_told(WRITE);
    cr_assert_gt(next_letter(&request).len, 0U);
    reply(request, RESULT_OK);
    stage_wait(stage, INQUIRY_PAUSE_MS);
    api_on_time(&stage->api, false);
    report_comes(REPORT_LACKS);
    cr_assert_gt(next_letter(&request).len, 0U);
}

/* --- Limits --- */

static bool is_queued(const char *from, uint64_t holder)
{
    return message_submit(&stage->api, NULL, &(struct caller){.holder = holder},
                          &(struct message_request){.from = span_of_text(from),
                                                    .to = span_of_text("kai"),
                                                    .data = span_of_text("7")});
}

Test(messages, one_sender_or_client_cannot_fill_a_mailbox)
{
    size_t count = 0;

    comes_and_goes("kai");
    while (is_queued("mia", 1))
        count++;
    cr_assert_eq(count, MESSAGES_PER_SENDER_MAX);
    cr_assert_not(is_queued("mia", 2));
    while (is_queued("alias", 1))
        count++;
    cr_assert_eq(count, MESSAGES_PER_CLIENT_MAX);
    cr_assert(is_queued("ada", 2));
}

Test(messages, invented_names_do_not_displace_known_ones)
{
    struct message_store *store = &messages_of(&stage->api)->store;
    char name[24];

    comes_and_goes("kai");
    for (int i = 0; i <= RECEIVERS_MAX + SENDER_NAMES_MAX; i++) {
        snprintf(name, sizeof name, "nobody-%d", i);
        if (i % 2 == 0)
            receiver_has_written(store, span_of_text(name), STAGE_WALL_MS);
        else
            (void)receiver_get(store, span_of_text(name));
    }
    api_on_time(&stage->api, false);
    cr_assert_not_null(receiver_find(store, span_of_text("kai")));
    cr_assert_eq(store->receiver_count, SENDER_NAMES_MAX + 1U);
}

Test(messages, invented_acknowledgements_do_not_displace_receipts)
{
    char id[TOKEN_TEXT_BYTES];

    (void)mailbox_opens();
    cr_assert(offer_message("m1"));
    mailbox_note_had(&stage->api, span_of_text("kai"), ANY_READER, span_of_text("m1"));
    for (int i = 0; i <= RECEIPTS_MAX + EARLY_ACKS_MAX; i++) {
        snprintf(id, sizeof id, "%d", i);
        mailbox_note_had(&stage->api, span_of_text("mia"), ANY_READER, span_of_text(id));
    }
    cr_assert(answers("GET", "/v1/messages/m1", NULL, 200, "\"state\":\"read\""));
}

Test(messages, only_the_recipient_can_acknowledge_a_message)
{
    (void)mailbox_opens();
    mailbox_note_had(&stage->api, span_of_text("mia"), ANY_READER, span_of_text("m1"));
    cr_assert(offer_message("m1"));
    mailbox_note_had(&stage->api, span_of_text("mia"), ANY_READER, span_of_text("m1"));
    cr_assert(answers("GET", "/v1/messages/m1", NULL, 200, "\"state\":\"delivered\""));
}
