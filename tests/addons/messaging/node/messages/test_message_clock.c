// SPDX-License-Identifier: Apache-2.0
/* test_message_clock.c - setting the clock neither expires nor reorders queued messages */
#include "addons/messaging/node/messages/message_clock.h"

#include <criterion/criterion.h>

#include "addons/messaging/node/messages/message_store.h"
#include "node/cluster/view/view.h"
#include "node/system/loop.h"
#include "tests/support/folder.h"

#define NOW_MS (UINT64_C(1) << 40)
#define DAY_MS UINT64_C(86400000)
#define OWN    7

static struct view view;
static struct loop *loop;
static struct message_store store;
static struct message_clock watched;

static void begin(void)
{
    folder_begin();
    view_init(&view, 1);
    loop = loop_new();
    message_store_open(&store, &view, folder_at, loop);
}

static void end(void)
{
    message_store_close(&store);
    loop_free(loop);
    view_free(&view);
    folder_end();
}

TestSuite(message_clock, .init = begin, .fini = end);

static void restart(void)
{
    message_store_close(&store);
    message_store_open(&store, &view, folder_at, loop);
}

static void add(const char *id, uint64_t written_ms, uint64_t origin)
{
    struct letter *letter =
        letter_with_text(span_of_text("mia"), span_of_text("kai"), span_of_text("1"));

    message_save(&store, message_add(&store, span_of_text(id), letter, written_ms, origin));
}

static struct message *find(const char *id)
{
    struct message *message = message_find(&store, span_of_text(id));

    cr_assert_not_null(message, "%s", id);
    return message;
}

Test(message_clock, what_was_saved_under_a_late_clock_does_not_expire)
{
    uint64_t late_ms = NOW_MS - 8 * DAY_MS;

    message_clock_follow(&watched, &store, OWN, late_ms, 1000);
    add("old", late_ms - DAY_MS, OWN);
    add("foreign", late_ms, OWN + 1);
    add("queued", late_ms, OWN);
    add("read", late_ms, OWN);
    message_end(&store, find("read"), MESSAGE_READ, late_ms);
    receiver_gone(&store, span_of_text("ada"), late_ms);
    message_clock_follow(&watched, &store, OWN, NOW_MS + 2000, 3000);
    restart();
    message_store_sweep(&store, NOW_MS, 1);
    message_store_sweep(&store, NOW_MS + MESSAGES_LATE_MS, MESSAGES_LATE_MS + 1);
    cr_assert(find("queued")->state == MESSAGE_WAITING && find("queued")->written_ms == NOW_MS);
    cr_assert_eq(find("read")->state, MESSAGE_READ);
    cr_assert_not_null(receiver_find(&store, span_of_text("ada")));
    cr_assert(find("old")->state == MESSAGE_EXPIRED && find("foreign")->state == MESSAGE_EXPIRED);
}

Test(message_clock, a_clock_that_is_ahead_for_a_while_leaves_no_trace)
{
    message_clock_follow(&watched, &store, OWN, NOW_MS, 1000);
    add("before", NOW_MS, OWN);
    message_clock_follow(&watched, &store, OWN, NOW_MS + 30 * DAY_MS + 1000, 2000);
    add("during", NOW_MS + 30 * DAY_MS + 1000, OWN);
    message_clock_follow(&watched, &store, OWN, NOW_MS + 2000, 3000);
    cr_assert(find("before")->written_ms == NOW_MS && find("during")->written_ms == NOW_MS + 1000);
}

Test(message_clock, a_corrected_message_stays_behind_one_from_before_the_start)
{
    add("first", NOW_MS, OWN);
    message_clock_follow(&watched, &store, OWN, NOW_MS + DAY_MS, 1000);
    add("second", NOW_MS + DAY_MS, OWN);
    message_clock_follow(&watched, &store, OWN, NOW_MS - DAY_MS, 2000);
    restart();
    restart(); /* reads the file that the first restart has compacted */
    cr_assert_eq(TAILQ_NEXT(find("first"), next), find("second"));
}
