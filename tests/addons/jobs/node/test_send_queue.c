// SPDX-License-Identifier: Apache-2.0
/* test_send_queue.c - large jobs neither overflow the link to a node nor delay other jobs */
#include "addons/jobs/node/send_queue.h"

#include <criterion/criterion.h>
#include <string.h>

#include "addons/jobs/node/work.h"
#include "gossip/core/letter.h"
#include "tests/node/asking.h"

#define LARGE_BYTES NOTE_CORE_WINDOW_BYTES
#define THIRD_NODE  0x3333333333333333u

TestSuite(send_queue, .init = stage_begin, .fini = stage_end);

static uint64_t requests[256];
static size_t request_count;

/* Sends a note whose first byte is its name. */
static void send_note(uint64_t node, uint64_t job, char name, size_t bytes)
{
    static uint8_t text[LARGE_BYTES];

    text[0] = (uint8_t)name;
    struct letter *note = letter_of_text(span_of(text, bytes));
    send_queue_send(&stage->api, node, job, note);
    letter_release(note);
}

/* Returns the names of the notes that the gossip core has received since the last call. */
static const char *sent_notes(void)
{
    static char names[256];
    struct gossip_command *command;
    size_t count = 0;

    (void)send_queue_turn(&stage->api);
    while ((command = stage_command(stage)) != NULL) {
        names[count++] = (char)command->note.text.data[0];
        if (command->request != 0)
            requests[request_count++] = command->request;
        bridge_command_free(command);
    }
    names[count] = '\0';
    return names;
}

/* Ends all notes in the gossip core, and returns the names of those that follow. */
static const char *sent_after(enum gossip_result result)
{
    while (request_count > 0)
        stage_event(stage, (struct gossip_event){
                               .kind = GOSSIP_EVENT_REPLY,
                               .reply = {.request = requests[--request_count], .result = result}});
    return sent_notes();
}

Test(send_queue, short_note_overtakes_only_the_notes_of_other_jobs)
{
    send_note(STAGE_OTHER, 1, 'A', LARGE_BYTES);
    send_note(STAGE_OTHER, 2, 'B', LARGE_BYTES);
    send_note(STAGE_OTHER, 3, 'C', LARGE_BYTES);
    send_note(STAGE_OTHER, 2, 'b', 10);
    send_note(STAGE_OTHER, 4, 'd', 10);
    cr_assert_str_eq(sent_notes(), "A");
    cr_assert_not(send_queue_is_due(&stage->api));
    cr_assert_str_eq(sent_after(RESULT_OK), "dB");
    cr_assert_str_eq(sent_after(RESULT_OK), "C");
    cr_assert_str_eq(sent_after(RESULT_OK), "b");
    cr_assert_eq(send_queue_turn(&stage->api), UINT64_MAX);
    cr_assert_eq(work_of(&stage->api)->notes.links_by_node.count, 0U);
}

Test(send_queue, slow_node_does_not_delay_other_nodes)
{
    send_note(STAGE_OTHER, 1, 'A', LARGE_BYTES);
    send_note(STAGE_OTHER, 2, 'B', LARGE_BYTES);
    send_note(THIRD_NODE, 3, 'C', LARGE_BYTES);
    cr_assert_str_eq(sent_notes(), "AC");
    cr_assert_not(work_is_stuck(&stage->api));
}

Test(send_queue, lost_notes_free_the_window)
{
    send_note(STAGE_OTHER, 1, 'A', LARGE_BYTES);
    send_note(STAGE_OTHER, 2, 'B', LARGE_BYTES);
    cr_assert_str_eq(sent_notes(), "A");
    cr_assert_str_eq(sent_after(RESULT_LOST), "B");
}

Test(send_queue, short_notes_do_not_starve_a_long_one)
{
    send_note(STAGE_OTHER, 1, 'A', LARGE_BYTES);
    send_note(STAGE_OTHER, 2, 'B', LARGE_BYTES);
    for (uint64_t job = 3; job < 200; job++)
        send_note(STAGE_OTHER, job, 's', NOTE_SHORT_BYTES);
    cr_assert_str_eq(sent_notes(), "A");
    cr_assert_eq(strcspn(sent_after(RESULT_OK), "B"), NOTE_WINDOW_BYTES / NOTE_SHORT_BYTES);
}

Test(send_queue, largest_answers_are_refused_first)
{
    uint64_t job = 0;

    while (job < 100 && work_has_room(&stage->api, LARGE_BYTES))
        send_note(STAGE_OTHER, ++job, 'A', LARGE_BYTES);
    cr_assert(job > 32 && job < 100);
    cr_assert(work_has_room(&stage->api, LARGE_BYTES / 2));
    cr_assert_not(work_is_stuck(&stage->api));
}

Test(send_queue, stopping_node_hands_all_notes_to_the_core)
{
    send_note(STAGE_OTHER, 1, 'A', LARGE_BYTES);
    send_note(STAGE_OTHER, 2, 'B', LARGE_BYTES);
    send_note(STAGE_OTHER, 3, 'C', LARGE_BYTES);
    cr_assert_str_eq(sent_notes(), "A");
    stage->api.http.is_stopping = true;
    cr_assert(send_queue_is_due(&stage->api));
    cr_assert_str_eq(sent_notes(), "BC");
}
