// SPDX-License-Identifier: Apache-2.0
/* test_large_letters.c - large messages between peers are validated on another thread */
#include "addons/messaging/node/large_letters.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "gossip/core/letter.h"
#include "node/system/background.h"
#include "tests/node/asking.h"

#define LARGE_BYTES (HTTP_BODY_MAX_BYTES * 3)

static struct background *background;
static struct http_conn *member;
static struct group_name group;

static void on_events(void *context)
{
    (void)context;
    while (api_take_events(&stage->api, 1))
        continue;
}

static void begin(void)
{
    stage_begin();
    member = conn_client();
    frame_say_text(member, "{\"type\":\"join\",\"group\":\"g\"}");
    struct gossip_command *join = stage_command(stage);
    group = join->attendance.group;
    bridge_command_free(join);
    frame_say_text(member,
                   "{\"type\":\"register\",\"peer_id\":\"p\",\"address\":\"h\",\"port\":1}");
    background = stage->api.http.background = background_new(stage->loop);
    bridge_attach_http(stage->api.options.bridge, stage->loop, on_events, NULL);
}

static void end(void)
{
    background_free(background);
    stage->api.http.background = NULL;
    bridge_detach_http(stage->api.options.bridge);
    stage_end();
}

TestSuite(large_letters, .init = begin, .fini = end, .timeout = 60);

/* Publishes a message of `len` bytes: "[", this digit, spaces, and `last`. */
static void publish(char number, size_t len, char last)
{
    struct letter *letter = letter_new(span_of("", 0), span_of(group.bytes, GROUP_NAME_BYTES), len);
    char *text = malloc(len);

    memset(text, ' ', len);
    text[0] = '[';
    text[1] = number;
    text[len - 1] = last;
    letter_write(letter, 0, span_of(text, len));
    free(text);
    bridge_push_event(stage->bridge, &(struct gossip_event){.kind = GOSSIP_EVENT_PUBLISHED,
                                                            .published = {.letter = letter}});
}

static void stop_if_done(void *context)
{
    if (large_letters_delay.count(&stage->api) == 0)
        loop_stop(context);
}

static const char *hears_all(void)
{
    struct loop_idle idle = {0};

    loop_idle_init(&idle, stage->loop, stop_if_done, stage->loop);
    loop_run(stage->loop);
    loop_idle_stop(&idle);
    return frames_now(member);
}

Test(large_letters, messages_keep_their_order)
{
    publish('1', 4, ']');
    publish('2', LARGE_BYTES, ']');
    publish('3', 4, ']');
    publish('4', LARGE_BYTES, ']');
    publish('5', 4, ']');
    on_events(NULL);
    cr_assert_eq(large_letters_delay.count(&stage->api), 4);
    const char *heard = hears_all(), *at = heard;
    for (const char *number = "12345"; *number != '\0'; number++) {
        const char text[] = {'[', *number, '\0'};
        cr_assert_not_null(at = strstr(at, text), "%s", text);
    }
    cr_assert_eq(count_of(heard, "\"type\":\"message\""), 5);
}

Test(large_letters, text_that_is_not_json_is_missed)
{
    publish('1', LARGE_BYTES, '}');
    publish('2', 4, ']');
    on_events(NULL);
    const char *heard = hears_all();
    cr_assert(says(heard, "\"type\":\"missed\",\"group\":\"g\",\"count\":1"));
    cr_assert_eq(count_of(heard, "\"type\":\"message\""), 1);
}

static void push_letter(void)
{
    struct gossip_event event = {.kind = GOSSIP_EVENT_LETTER};

    event.letter.letter = letter_new(span_of("a", 1), span_of("b", 1), LARGE_BYTES);
    bridge_push_event(stage->bridge, &event);
    on_events(NULL);
}

/* For each message, the gossip core must be told whether a client has accepted it. */
Test(large_letters, letters_go_back_to_the_core_at_the_end)
{
    uint64_t number;
    bool is_taken;

    push_letter();
    cr_assert_not(bridge_next_answer(stage->bridge, &number, &is_taken));
    (void)hears_all();
    cr_assert(bridge_next_answer(stage->bridge, &number, &is_taken));
    cr_assert_not(is_taken);
    push_letter(); /* never finished: the test ends while it is being validated */
}
