// SPDX-License-Identifier: Apache-2.0
/* restarts.c - test fixture: a stage that has a data directory, and can be restarted */
#include "tests/node/restarts.h"

#include <criterion/criterion.h>
#include <sched.h>
#include <string.h>

#include "base/mem.h"
#include "node/storage/store.h"
#include "node/system/clock.h"
#include "node/system/file.h"
#include "tests/support/folder.h"

#define DISK_WAIT_MS 60000

static struct store *store;

static void start(uint64_t wall_ms, size_t thread)
{
    stage = stage_new_bare(thread + 1, thread, store, wall_ms);
    stage_member(stage, STAGE_OWN, "n1", "1.1.0");
    stage_status(stage, true, true);
}

void restarts_begin(void)
{
    char error[ERROR_MAX_BYTES];

    folder_begin();
    stage_begin();
    stage_free(stage);
    store = store_open(folder, STAGE_WALL_MS, error);
    cr_assert_not_null(store, "%s", error);
    start(STAGE_WALL_MS, HTTP_FIRST_THREAD);
    stage_member(stage, STAGE_OTHER, "n2", "1.1.0");
}

void restarts_end(void)
{
    stage_end();
    store_close(store, DISK_WAIT_MS);
    folder_end();
}

void restarts_cleanly(uint64_t down_ms, size_t thread)
{
    uint64_t wall_ms = stage->wall_ms + down_ms;

    stage_free(stage);
    start(wall_ms, thread);
}

void restarts_after_crash(const char *file, const char *words)
{
    uint64_t wall_ms = stage->wall_ms + 1, until_ms = clock_mono_ms() + DISK_WAIT_MS;
    struct span saved = {0};

    while (saved.len == 0 || saved.data[saved.len - 1] != '\n' ||
           memmem(saved.data, saved.len, words, strlen(words)) == NULL) {
        cr_assert_lt(clock_mono_ms(), until_ms, "%s never contained %s", file, words);
        mem_free((void *)(uintptr_t)saved.data);
        sched_yield();
        saved = file_take(folder_at, file, SIZE_MAX);
    }
    stage_free(stage);
    folder_put(file, saved.data, saved.len);
    mem_free((void *)(uintptr_t)saved.data);
    start(wall_ms, HTTP_FIRST_THREAD);
}

void restarts_run(unsigned seconds)
{
    while (seconds-- > 0) {
        stage_wait(stage, 1000);
        stage_status(stage, true, true);
    }
}
