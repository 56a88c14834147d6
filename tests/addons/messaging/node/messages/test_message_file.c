// SPDX-License-Identifier: Apache-2.0
/* test_message_file.c - when the names of peers are synced to the disk */
#include <criterion/criterion.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/stat.h>

#include "addons/messaging/node/messages/messages.h"
#include "tests/node/asking.h"
#include "tests/node/libc_hooks.h"
#include "tests/support/folder.h"

static atomic_uint sync_count;

static int sync_record(int fd)
{
    (void)fd;
    sync_count++;
    return 0;
}

static off_t file_size(void)
{
    struct stat status;

    return fstatat(folder_at, "messages", &status, 0) == 0 ? status.st_size : 0;
}

static void file_begin(void)
{
    folder_begin();
    stage_begin();
    struct message_store *store = &messages_of(&stage->api)->store;
    message_store_close(store);
    message_store_open(store, &stage->api.view, folder_at, stage->loop);
    libc_hook_fdatasync = sync_record;
}

TestSuite(message_file, .init = file_begin, .fini = folder_end, .timeout = 30);

/* Registers a peer at the other node, and waits until the file has grown. */
static void peer_appears(const char *peer_id)
{
    off_t size = file_size();

    stage_peer(stage, STAGE_OTHER, peer_id, "", "{}");
    while (file_size() == size)
        sched_yield();
}

/* The gossip core reports its status once a second. */
Test(message_file, new_names_share_the_sync_of_the_next_second)
{
    peer_appears("ada");
    peer_appears("kai");
    peer_appears("mia");
    cr_assert_eq(sync_count, 0U);
    stage_status(stage, true, true);
    messages_turn(&stage->api);
    while (sync_count == 0)
        sched_yield();
    stage_status(stage, true, true);
    messages_turn(&stage->api);
    stage_end();
    cr_assert_eq(sync_count, 1U, "a second without new names needs no sync");
}

Test(message_file, last_names_are_synced_at_shutdown)
{
    peer_appears("ada");
    stage_end();
    cr_assert_eq(sync_count, 1U);
}
