// SPDX-License-Identifier: Apache-2.0
/* test_bridge.c - the queues between threads lose nothing, preserve the order, and respect their
 * limits */
#include "node/cluster/bridge/bridge.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "base/mem.h"
#include "node/system/thread.h"

static void nothing(void *context)
{
    (void)context;
}

static bool send_heartbeat(struct bridge_end *end, uint64_t request)
{
    struct gossip_command command = {
        request, GOSSIP_TELL_HOME,
        .to_home = {.kind = COMMAND_HEARTBEAT, .peer_id = span_of_text("p")}};

    return bridge_send_command(end, bridge_command_new(end, &command));
}

static struct gossip_event reply(uint64_t request)
{
    return (struct gossip_event){.kind = GOSSIP_EVENT_REPLY, .reply = {.request = request}};
}

/* --- Commands --- */

Test(bridge, a_command_owns_copies_of_all_its_texts)
{
    char id[] = "peer", address[] = "10.0.0.1", metadata[] = "{\"a\":1}", archetype[] = "pepino";
    struct gossip_registration registration = {.peer = {.peer_id = span_of_text(id),
                                                        .address = span_of_text(address),
                                                        .metadata = span_of_text(metadata),
                                                        .archetypes = {span_of_text(archetype)},
                                                        .archetype_count = 1,
                                                        .port = 9,
                                                        .ttl_s = 60},
                                               .has_token = true,
                                               .token_hash = {1, 2, 3}};
    struct bridge *bridge = bridge_new(1);
    struct gossip_command *command = bridge_command_new(
        bridge_end_of(bridge, 0),
        &(struct gossip_command){7, GOSSIP_REGISTER, .registration = &registration});

    memset(id, 'x', sizeof id);
    memset(address, 'x', sizeof address);
    memset(metadata, 'x', sizeof metadata);
    memset(archetype, 'x', sizeof archetype);
    const struct peer_description *peer = &command->registration->peer;
    cr_assert_eq(command->request, 7);
    cr_assert(span_equal(peer->peer_id, span_of_text("peer")));
    cr_assert(span_equal(peer->address, span_of_text("10.0.0.1")));
    cr_assert(span_equal(peer->metadata, span_of_text("{\"a\":1}")));
    cr_assert(span_equal(peer->archetypes[0], span_of_text("pepino")));
    cr_assert_eq(peer->port, 9);
    cr_assert_eq(command->registration->token_hash[2], 3);
    bridge_command_free(command);
    bridge_free(bridge);
}

Test(bridge, what_a_client_tells_the_home_arrives_as_it_was)
{
    char id[] = "p";
    struct bridge *bridge = bridge_new(1);
    struct gossip_command said = {.kind = GOSSIP_TELL_HOME,
                                  .to_home = {.kind = COMMAND_DEREGISTER,
                                              .peer_id = span_of_text(id),
                                              .has_token = true,
                                              .token_hash = {9}}};
    struct gossip_command *command = bridge_command_new(bridge_end_of(bridge, 0), &said);

    id[0] = 'x';
    cr_assert(span_equal(command->to_home.peer_id, span_of_text("p")));
    cr_assert(command->to_home.has_token && command->to_home.token_hash[0] == 9);
    cr_assert_eq(command->to_home.kind, COMMAND_DEREGISTER);
    bridge_command_free(command);
    bridge_free(bridge);
}

Test(bridge, commands_are_refused_when_nobody_will_answer)
{
    struct bridge *bridge = bridge_new(1);
    struct loop *loop = loop_new();
    size_t taken = 0;

    cr_assert_not(send_heartbeat(bridge_end_of(bridge, 0), 1));
    bridge_attach_gossip(bridge, loop, nothing, NULL);
    while (send_heartbeat(bridge_end_of(bridge, 0), taken))
        taken++;
    cr_assert_eq(taken, BRIDGE_COMMANDS_MAX);
    for (size_t i = 0; i < 10; i++) {
        struct gossip_command *command = bridge_next_command(bridge);

        cr_assert_eq(command->request, i);
        bridge_command_free(command);
    }
    bridge_detach_gossip(bridge);
    cr_assert_not(send_heartbeat(bridge_end_of(bridge, 0), 1));
    bridge_free(bridge);
    loop_free(loop);
}

/* --- Events --- */

Test(bridge, above_half_the_core_is_told_to_hold_and_no_event_is_dropped)
{
    struct bridge *bridge = bridge_new(1);
    struct gossip_event event;
    size_t pushed = 0;

    while (bridge_has_room(bridge)) {
        cr_assert_eq(bridge_is_pressed(bridge), pushed > BRIDGE_EVENTS_MAX / 2);
        event = reply(pushed++);
        bridge_push_event(bridge, &event);
    }
    cr_assert_eq(pushed, BRIDGE_EVENTS_MAX - 1, "a cell stays free for one that is half taken out");
    for (size_t i = 0; i < pushed; i++) {
        const struct gossip_event *next = bridge_next_event(bridge_end_of(bridge, 0));

        cr_assert_not_null(next);
        cr_assert_eq(next->reply.request, i);
        bridge_event_done(next);
    }
    cr_assert_null(bridge_next_event(bridge_end_of(bridge, 0)));
    cr_assert_not(bridge_is_pressed(bridge));
    bridge_free(bridge);
}

Test(bridge, few_events_can_precede_a_request_after_the_first_sync)
{
    struct bridge *bridge = bridge_new(1);
    struct gossip_status *status = mem_alloc(sizeof *status);
    struct gossip_event event = reply(1);

    status->synced = true;
    bridge_push_event(bridge,
                      &(struct gossip_event){.kind = GOSSIP_EVENT_STATUS, .status = status});
    while (bridge_has_room(bridge))
        bridge_push_event(bridge, &(struct gossip_event){.kind = GOSSIP_EVENT_PEER_DOWN});
    cr_assert_lt(bridge_event_count(bridge_end_of(bridge, 0)), 200);
    do
        bridge_push_event(bridge, &event);
    while (bridge_has_room(bridge));
    cr_assert_lt(bridge_event_count(bridge_end_of(bridge, 0)), BRIDGE_EVENTS_SYNCED_MAX);
    cr_assert(bridge_is_pressed(bridge));
    bridge_free(bridge);
}

Test(bridge, every_end_hears_of_a_change_before_its_own_gets_the_reply)
{
    struct bridge *bridge = bridge_new(3);
    struct loop *loop = loop_new();
    static const uint8_t bytes[100] = {0};
    struct blob *blob = blob_new(span_of(bytes, sizeof bytes));
    struct gossip_event change = {.kind = GOSSIP_EVENT_HEARTBEAT};

    bridge_attach_gossip(bridge, loop, nothing, NULL);
    cr_assert(send_heartbeat(bridge_end_of(bridge, 1), 7));
    struct gossip_command *command = bridge_next_command(bridge);
    struct gossip_event answer = reply(command->request);
    bridge_command_free(command);
    change.heartbeat.record = blob_retain(blob);
    bridge_push_event(bridge, &change);
    bridge_push_event(bridge, &answer);
    for (size_t i = 0; i < 3; i++) {
        struct bridge_end *end = bridge_end_of(bridge, i);
        const struct gossip_event *event = bridge_next_event(end);

        cr_assert_eq(event->kind, GOSSIP_EVENT_HEARTBEAT);
        cr_assert_eq(event->heartbeat.record, blob);
        bridge_event_done(event);
        event = bridge_next_event(end);
        cr_assert_eq(event != NULL, i == 1, "the reply is for the end that asked");
        if (event != NULL) {
            cr_assert_eq(event->reply.request, 7);
            bridge_event_done(event);
        }
        cr_assert_null(bridge_next_event(end));
    }
    cr_assert_eq(atomic_load(&blob->references), 1);
    blob_release(blob);
    bridge_detach_gossip(bridge);
    bridge_free(bridge);
    loop_free(loop);
}

Test(bridge, one_end_that_does_not_read_holds_back_all)
{
    struct bridge *bridge = bridge_new(2);
    struct gossip_event event = {.kind = GOSSIP_EVENT_EPOCH};
    const struct gossip_event *taken;

    while (bridge_has_room(bridge)) {
        bridge_push_event(bridge, &event);
        taken = bridge_next_event(bridge_end_of(bridge, 0));
        cr_assert_not_null(taken);
        bridge_event_done(taken);
    }
    cr_assert_eq(bridge_event_count(bridge_end_of(bridge, 1)), BRIDGE_EVENTS_MAX - 1);
    cr_assert(bridge_is_pressed(bridge));
    bridge_free(bridge);
}

Test(bridge, blobs_of_events_nobody_took_are_released)
{
    struct bridge *bridge = bridge_new(1);
    static const uint8_t bytes[100] = {0};
    struct blob *blob = blob_new(span_of(bytes, sizeof bytes));
    struct gossip_event event = reply(1);

    event.reply.record = blob_retain(blob);
    bridge_push_event(bridge, &event);
    bridge_free(bridge);
    cr_assert_eq(atomic_load(&blob->references), 1);
    blob_release(blob);
}

/* A thread that reads events as fast as it can, while the test writes them. The slower of the two
 * must hold back the other (back-pressure). */
struct consumer {
    struct bridge_end *end;
    struct loop *loop;
    uint64_t next;
    bool in_order;
    pthread_t thread;
};

#define EVENTS_IN_ALL 100000

static void on_events(void *context)
{
    struct consumer *consumer = context;
    const struct gossip_event *event;
    int count = 0;

    while (count < BRIDGE_EVENTS_BATCH && (event = bridge_next_event(consumer->end)) != NULL) {
        consumer->in_order = consumer->in_order && event->reply.request == consumer->next;
        bridge_event_done(event);
        consumer->next++;
        count++;
    }
    if (count == BRIDGE_EVENTS_BATCH)
        bridge_events_again(consumer->end);
    if (consumer->next == EVENTS_IN_ALL)
        loop_stop(consumer->loop);
}

static void *consume(void *context)
{
    struct consumer *consumer = context;

    bridge_attach_http(consumer->end, consumer->loop, on_events, consumer);
    loop_run(consumer->loop);
    bridge_detach_http(consumer->end);
    return NULL;
}

struct pusher {
    struct bridge *bridge;
    struct loop *loop;
    uint64_t pushed;
    size_t waits;
};

static void push_more(void *context)
{
    struct pusher *pusher = context;

    while (pusher->pushed < EVENTS_IN_ALL && bridge_has_room(pusher->bridge)) {
        struct gossip_event event = reply(pusher->pushed);

        bridge_push_event(pusher->bridge, &event);
        pusher->pushed++;
    }
    bridge_flush_events(pusher->bridge);
    pusher->waits++;
    if (pusher->pushed == EVENTS_IN_ALL)
        loop_stop(pusher->loop);
}

Test(bridge, a_full_queue_wakes_the_gossip_thread_when_there_is_room_again, .timeout = 60)
{
    struct bridge *bridge = bridge_new(1);
    struct consumer consumer = {
        .end = bridge_end_of(bridge, 0), .loop = loop_new(), .in_order = true};
    struct pusher pusher = {.bridge = bridge, .loop = loop_new()};

    bridge_attach_gossip(bridge, pusher.loop, push_more, &pusher);
    push_more(&pusher); /* fill the queue before its reader starts */
    cr_assert_lt(pusher.pushed, EVENTS_IN_ALL);
    cr_assert(thread_start(&consumer.thread, "consumer", consume, &consumer));
    loop_run(pusher.loop);
    pthread_join(consumer.thread, NULL);
    cr_assert(consumer.in_order);
    cr_assert_eq(consumer.next, EVENTS_IN_ALL);
    cr_assert_gt(pusher.waits, 1);
    bridge_detach_gossip(bridge);
    bridge_free(bridge);
    loop_free(consumer.loop);
    loop_free(pusher.loop);
}

/* --- Letters --- */

Test(bridge, a_letter_to_send_owns_copies_of_its_texts)
{
    char from[] = "a", to[] = "bob", text[] = "offer";
    struct bridge *bridge = bridge_new(1);
    struct gossip_command said = {
        7, GOSSIP_SEND,
        .letter = {span_of_text(from), span_of_text(to), span_of_text(text), .is_patient = true}};
    struct gossip_command *command = bridge_command_new(bridge_end_of(bridge, 0), &said);

    memset(from, 'x', sizeof from);
    memset(to, 'x', sizeof to);
    memset(text, 'x', sizeof text);
    cr_assert(command->kind == GOSSIP_SEND && command->letter.is_patient);
    cr_assert(span_equal(command->letter.from, span_of_text("a")));
    cr_assert(span_equal(command->letter.to, span_of_text("bob")));
    cr_assert(span_equal(command->letter.text, span_of_text("offer")));
    bridge_command_free(command);
    bridge_free(bridge);
}

Test(bridge, a_publication_owns_copies_of_its_texts)
{
    char from[] = "a", text[] = "hello";
    struct bridge *bridge = bridge_new(1);
    struct gossip_command said = {
        7, GOSSIP_PUBLISH, .publication = {{"room"}, span_of_text(from), span_of_text(text), 3, 4}};
    struct gossip_command *command = bridge_command_new(bridge_end_of(bridge, 0), &said);

    memset(from, 'x', sizeof from);
    memset(text, 'x', sizeof text);
    cr_assert_eq(command->publication.sender, 3U);
    cr_assert(span_equal(command->publication.from, span_of_text("a")));
    cr_assert(span_equal(command->publication.text, span_of_text("hello")));
    bridge_command_free(command);
    bridge_free(bridge);
}

static bool send_letter(struct bridge_end *end, size_t bytes)
{
    static const uint8_t text[LETTER_MAX_BYTES];
    struct span id = span_of_text("p");
    struct gossip_command command = {1, GOSSIP_SEND,
                                     .letter = {id, id, span_of(text, bytes), .is_patient = false}};

    return bridge_send_command(end, bridge_command_new(end, &command));
}

Test(bridge, letters_that_wait_have_a_limit_in_bytes)
{
    struct loop *loop = loop_new();
    struct bridge *bridge = bridge_new(1);
    struct bridge_end *end = bridge_end_of(bridge, 0);

    bridge_attach_gossip(bridge, loop, nothing, NULL);
    for (size_t i = 0; i < BRIDGE_LETTERS_BYTES_MAX / LETTER_MAX_BYTES; i++)
        cr_assert(send_letter(end, LETTER_MAX_BYTES));
    cr_assert_not(send_letter(end, LETTER_MAX_BYTES));
    cr_assert(send_heartbeat(end, 1001), "which costs nobody else");
    bridge_command_free(bridge_next_command(bridge));
    cr_assert(send_letter(end, LETTER_MAX_BYTES));
    bridge_detach_gossip(bridge);
    bridge_free(bridge);
    loop_free(loop);
}

static void push_letter(struct bridge *bridge, uint64_t number)
{
    struct letter *letter = letter_new(span_of_text("a"), span_of_text("b"), 3);

    bridge_push_event(bridge, &(struct gossip_event){.kind = GOSSIP_EVENT_LETTER,
                                                     .letter = {letter, number, false}});
}

/* The receiver of a message may be connected to any HTTP thread. So the gossip core gets the result
 * only when all threads have seen the message. */
Test(bridge, a_letter_comes_back_when_all_threads_have_seen_it)
{
    struct bridge *bridge = bridge_new(2);
    const struct gossip_event *first, *second;
    uint64_t number = 0;
    bool is_taken = false;

    for (uint64_t i = 1; i <= 2; i++) {
        push_letter(bridge, i);
        first = bridge_next_event(bridge_end_of(bridge, 0));
        second = bridge_next_event(bridge_end_of(bridge, 1));
        cr_assert_eq(first->letter.number, i);
        if (i == 1)
            bridge_take_letter(second);
        bridge_event_done(second);
        cr_assert_not(bridge_next_answer(bridge, &number, &is_taken));
        bridge_event_done(first);
        cr_assert(bridge_next_answer(bridge, &number, &is_taken));
        cr_assert_eq(number, i);
        cr_assert_eq(is_taken, i == 1);
    }
    push_letter(bridge, 3); /* no thread reads this one, so bridge_free must release it */
    bridge_free(bridge);
}

/* --- Visits (sleeper.h) --- */

/* An HTTP thread. `heard` counts all of its events, and `visits` only those that the main thread
 * has processed for it while it slept. */
struct reader {
    struct bridge_end *end;
    struct loop *loop;
    pthread_t thread;
    atomic_uint heard, visits;
};

static void reader_on_events(void *context)
{
    struct reader *reader = context;
    const struct gossip_event *event;

    while ((event = bridge_next_event(reader->end)) != NULL) {
        if (event->kind == GOSSIP_EVENT_EPOCH)
            loop_stop(reader->loop);
        bridge_event_done(event);
        atomic_fetch_add(&reader->heard, 1);
        if (!pthread_equal(pthread_self(), reader->thread))
            atomic_fetch_add(&reader->visits, 1);
    }
}

static void *reader_run(void *context)
{
    struct reader *reader = context;

    reader->thread = pthread_self();
    bridge_attach_http(reader->end, reader->loop, reader_on_events, reader);
    loop_run(reader->loop);
    bridge_detach_http(reader->end);
    return NULL;
}

static void bring(struct bridge *bridge, struct reader *reader, enum gossip_event_kind kind)
{
    unsigned heard = atomic_load(&reader->heard);

    bridge_push_event(bridge, &(struct gossip_event){.kind = kind});
    bridge_flush_events(bridge);
    while (atomic_load(&reader->heard) == heard)
        sched_yield();
}

Test(bridge, who_brings_a_reply_to_a_thread_that_sleeps_reads_it_there, .timeout = 60)
{
    struct bridge *bridge = bridge_new(1);
    struct reader reader = {.end = bridge_end_of(bridge, 0), .loop = loop_new()};
    pthread_t thread;

    cr_assert(thread_start(&thread, "reader", reader_run, &reader));
    for (int i = 0; i < 1000; i++)
        bring(bridge, &reader, GOSSIP_EVENT_PEER_DOWN);
    cr_assert_eq(atomic_load(&reader.visits), 0, "of a peer, thousands may want to hear");
    while (atomic_load(&reader.visits) == 0)
        bring(bridge, &reader, GOSSIP_EVENT_REPLY);
    bring(bridge, &reader, GOSSIP_EVENT_EPOCH);
    pthread_join(thread, NULL);
    bridge_free(bridge);
    loop_free(reader.loop);
}
