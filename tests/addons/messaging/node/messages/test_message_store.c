// SPDX-License-Identifier: Apache-2.0
/* test_message_store.c - waiting messages survive a crash at any moment, and finished ones do not
 * return */
#include "addons/messaging/node/messages/message_store.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/prng.h"
#include "node/cluster/view/view.h"
#include "node/registry/api/limits.h"
#include "node/system/loop.h"
#include "tests/support/folder.h"

#define NOW_MS   (UINT64_C(1) << 40)
#define MESSAGES 12
#define SEEDS    40

static struct view view;
static struct loop *loop;
static struct message_store store;

static void open_store(void)
{
    message_store_open(&store, &view, folder_at, loop);
}

static void begin(void)
{
    folder_begin();
    view_init(&view, 1);
    loop = loop_new();
    open_store();
}

static void end(void)
{
    message_store_close(&store);
    loop_free(loop);
    view_free(&view);
    folder_end();
}

TestSuite(message_store, .init = begin, .fini = end);

static struct letter *letter_of(const char *to, const char *data)
{
    struct letter *letter = letter_new(span_of_text("mia"), span_of_text(to), strlen(data));

    letter_write(letter, 0, span_of_text(data));
    return letter;
}

static struct message *add(const char *to, const char *data, uint64_t written_ms)
{
    struct message *message =
        message_add(&store, span_of_text(""), letter_of(to, data), written_ms, 7);
    message_save(&store, message);
    return message;
}

static void keep_id(char out[TOKEN_TEXT_BYTES], const struct message *message)
{
    memcpy(out, message->id, TOKEN_TEXT_BYTES);
}

static struct message *find(const char *id)
{
    return message_find(&store, span_of_text(id));
}

Test(message_store, a_message_and_its_receipt_survive_a_restart)
{
    char id[TOKEN_TEXT_BYTES], read[TOKEN_TEXT_BYTES];

    keep_id(id, add("k\xc3\xa4i \"1\"", "{\"a\": 1.10}", NOW_MS));
    struct message *ended = add("kai", "\"x\"", NOW_MS);
    keep_id(read, ended);
    message_end(&store, ended, MESSAGE_READ, NOW_MS + 1);
    message_store_close(&store);
    open_store();
    const struct message *message = find(id);
    cr_assert(message != NULL && message->state == MESSAGE_WAITING && message->origin == 7);
    cr_assert(span_equal(letter_text(message->letter), span_of_text("{\"a\": 1.10}")));
    cr_assert(span_equal(letter_to(message->letter), span_of_text("k\xc3\xa4i \"1\"")));
    cr_assert(find(read) != NULL && find(read)->state == MESSAGE_READ && find(read)->to == NULL);
}

/* A message was delivered to another node, and returns to this one because its receiver did not
 * read it there. It must then be stored again. */
Test(message_store, a_message_that_has_come_back_survives_a_restart)
{
    char id[TOKEN_TEXT_BYTES];
    struct message *message = add("kai", "1", NOW_MS);

    keep_id(id, message);
    message_end(&store, message, MESSAGE_FORWARDED, NOW_MS);
    message_drop(&store, message);
    message_save(&store, message_add(&store, span_of_text(id), letter_of("kai", "1"), NOW_MS, 7));
    message_store_close(&store);
    open_store();
    cr_assert(find(id) != NULL && find(id)->to != NULL && find(id)->state == MESSAGE_WAITING);
}

Test(message_store, what_is_too_old_goes)
{
    char id[TOKEN_TEXT_BYTES];

    keep_id(id, add("kai", "1", NOW_MS));
    receiver_gone(&store, span_of_text("ada"), NOW_MS);
    message_store_sweep(&store, NOW_MS + MESSAGES_KEPT_MS + 1, 1);
    message_store_sweep(&store, NOW_MS + MESSAGES_KEPT_MS + 1, MESSAGES_LATE_MS + 1);
    cr_assert(find(id)->state == MESSAGE_EXPIRED && store.expired_count == 1);
    cr_assert_null(receiver_find(&store, span_of_text("ada")));
    message_store_sweep(&store, NOW_MS + 2 * MESSAGES_KEPT_MS + 2, MESSAGES_KEPT_MS + 2);
    cr_assert_null(find(id));
}

Test(message_store, a_clock_that_is_wrong_for_a_while_costs_nothing)
{
    char id[TOKEN_TEXT_BYTES], ended[TOKEN_TEXT_BYTES];
    struct message *message = add("kai", "2", NOW_MS);

    keep_id(ended, message);
    message_end(&store, message, MESSAGE_READ, NOW_MS);
    receiver_gone(&store, span_of_text("ada"), NOW_MS);
    keep_id(id, add("kai", "1", NOW_MS));
    message_store_sweep(&store, 10 * NOW_MS, 1);
    message_store_sweep(&store, 10 * NOW_MS, MESSAGES_LATE_MS);
    message_store_sweep(&store, NOW_MS, MESSAGES_LATE_MS + 1);
    message_store_sweep(&store, 10 * NOW_MS, MESSAGES_LATE_MS + 2);
    cr_assert(find(id)->state == MESSAGE_NEW);
    cr_assert_not_null(find(ended), "it would be delivered again if it came back");
    cr_assert_not_null(receiver_find(&store, span_of_text("ada")));
}

Test(message_store, nobody_can_fill_it_for_others)
{
    struct receiver *receiver = receiver_get(&store, span_of_text("kai"));

    cr_assert(message_has_room(&store, receiver, 1, MESSAGES_PER_PEER_MAX_BYTES));
    cr_assert_not(message_has_room(&store, receiver, 1, MESSAGES_PER_PEER_MAX_BYTES + 1));
    for (size_t i = 0; i < MESSAGES_PER_PEER_MAX; i++)
        message_charge(&store, add("kai", "1", NOW_MS), 1);
    cr_assert_not(message_has_room(&store, receiver, 2, 1));
    receiver = receiver_get(&store, span_of_text("ada"));
    cr_assert(message_has_room(&store, receiver, 2, 1));
}

/* Adds `count` messages of 1 MiB each for several peers, charged to the client `holder`. Returns
 * the last one. */
static struct message *add_large(size_t count, uint64_t holder)
{
    static char data[1 << 20];
    struct message *message = NULL;
    char name[16];

    memset(data, '1', sizeof data - 1);
    for (size_t i = 0; i < count; i++) {
        snprintf(name, sizeof name, "p%zu", i % 8);
        message_charge(&store, message = add(name, data, NOW_MS), holder);
    }
    return message;
}

/* One client's messages may fill only half of the store. Messages from other nodes, or from before
 * a restart, belong to no client, and may fill all of it. */
Test(message_store, half_of_the_room_is_for_one_client_and_all_of_it_for_other_nodes)
{
    const struct receiver *receiver = receiver_get(&store, span_of_text("kai"));
    struct message *message = add_large(31, 1);

    cr_assert_not(message_has_room(&store, receiver, 1, 1 << 20));
    cr_assert(message_has_room(&store, receiver, 2, 1 << 20));
    message_end(&store, message, MESSAGE_READ, NOW_MS);
    cr_assert(message_has_room(&store, receiver, 1, 1 << 20));
    (void)add_large(20, 0);
    cr_assert(message_has_room(&store, receiver, 0, 1 << 20));
}

static size_t file_bytes(void)
{
    struct stat file = {.st_size = 0};

    (void)fstatat(folder_at, "messages", &file, 0);
    return (size_t)file.st_size;
}

Test(message_store, the_file_keeps_what_waits_when_it_gets_shorter)
{
    char early[TOKEN_TEXT_BYTES], ended[TOKEN_TEXT_BYTES], late[TOKEN_TEXT_BYTES];

    keep_id(early, add("kai", "1", NOW_MS));
    for (int i = 0; i < 5; i++) {
        struct message *message = add_large(1, 1);

        keep_id(ended, message);
        message_end(&store, message, MESSAGE_READ, NOW_MS);
    }
    keep_id(late, add("kai", "2", NOW_MS));
    while (message_next_saved(&store) != NULL || !TAILQ_EMPTY(&store.unsaved) ||
           file_bytes() > 2 << 20)
        sched_yield();
    message_store_close(&store);
    open_store();
    cr_assert(find(early) != NULL && find(early)->to != NULL);
    cr_assert(find(late) != NULL && find(late)->to != NULL);
    cr_assert(find(ended) != NULL && find(ended)->state == MESSAGE_READ);
}

/* Writes 300 MiB in total, which is more than the journal keeps in memory for a slow disk. */
Test(message_store, a_full_disk_takes_no_message_until_it_has_room)
{
    char id[TOKEN_TEXT_BYTES];

    /* Create a directory where the journal file should be, so that writing fails. */
    cr_assert_eq(mkdirat(folder_at, "messages", 0700), 0);
    message_end(&store, add("kai", "1", NOW_MS), MESSAGE_EXPIRED, NOW_MS);
    while (!message_store_is_failing(&store))
        sched_yield();
    for (int i = 0; i < 300; i++) {
        struct message *message = add_large(1, 1);

        cr_assert_null(message_next_saved(&store));
        message_end(&store, message, MESSAGE_EXPIRED, NOW_MS);
    }
    keep_id(id, add("kai", "2", NOW_MS));
    cr_assert_eq(unlinkat(folder_at, "messages", AT_REMOVEDIR), 0);
    while (message_next_saved(&store) == NULL)
        sched_yield();
    message_store_close(&store);
    open_store();
    cr_assert(find(id) != NULL && find(id)->state == MESSAGE_WAITING);
    cr_assert_eq(receiver_get(&store, span_of_text("p0"))->count, 0U);
}

/* Truncates the file at a random point, as a crash might. The node must still read all complete
 * lines, and be able to add new ones. */
Test(message_store, a_crash_loses_only_the_line_that_was_being_written)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        const uint8_t bytes[32] = {(uint8_t)seed};
        char ids[MESSAGES][TOKEN_TEXT_BYTES];
        static char text[1 << 16];
        bool has_ended[MESSAGES] = {false};
        struct prng dice;

        prng_seed(&dice, bytes);
        for (size_t i = 0; i < MESSAGES; i++) {
            struct message *message = add("kai", "\"\\n{}\"", NOW_MS);
            keep_id(ids[i], message);
            has_ended[i] = prng_below(&dice, 2) == 0;
            if (has_ended[i])
                message_end(&store, message, MESSAGE_FORWARDED, NOW_MS);
        }
        message_store_close(&store);
        size_t len = folder_read("messages", text, sizeof text);
        size_t cut = prng_below(&dice, (uint32_t)len + 1);
        text[cut] = '\0';
        folder_put("messages", text, cut);
        open_store();
        keep_id(ids[0], add("kai", "1", NOW_MS));
        message_store_close(&store);
        open_store();
        cr_assert(find(ids[0]) != NULL, "seed %u: a new message is lost", seed);
        for (size_t i = 1; i < MESSAGES; i++) {
            char *line = strstr(text, ids[i]),
                 *next = line != NULL ? strstr(line + 1, ids[i]) : NULL;
            bool was_written = line != NULL && strchr(line, '\n') != NULL;
            bool was_ended = next != NULL && strchr(next, '\n') != NULL;
            const struct message *message = find(ids[i]);

            cr_assert_eq(message != NULL, was_written, "seed %u: message %zu", seed, i);
            if (message != NULL && !was_ended)
                cr_assert_eq(message->state, MESSAGE_WAITING, "seed %u", seed);
            if (message != NULL && was_ended)
                cr_assert(message->to == NULL && has_ended[i], "seed %u", seed);
        }
        message_store_close(&store);
        folder_put("messages", "", 0);
        open_store();
    }
}

Test(message_store, lines_of_later_releases_and_nonsense_are_skipped)
{
    static const char lines[] =
        "{\"reminder\":1}\n\n[]\n{\"message\":\"\\ud800\"}\n{\"message\":\"a\",\"to\":\"\"}\n"
        "{\"name\":7,\"gone\":1}\n{\"name\":\"ada\",\"gone\":-1}\n"
        "{\"message\":\"m1\",\"from\":\"mia\",\"to\":\"kai\",\"written\":1099511627776,"
        "\"origin\":7,\"state\":\"waiting\",\"colour\":\"red\",\"data\":[1]}\n";

    message_store_close(&store);
    folder_put("messages", lines, sizeof lines - 1);
    open_store();
    cr_assert_eq(store.by_id.count, 1U);
    cr_assert(find("m1") != NULL && find("m1")->to != NULL);
    cr_assert_null(receiver_find(&store, span_of_text("ada")));
}
