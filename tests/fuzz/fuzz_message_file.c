// SPDX-License-Identifier: Apache-2.0
/* fuzz_message_file.c - converts files of release 1.3.0, and damaged ones, to DATA/messages
 *
 * If the input is valid JSON, it is the data of a message as 1.3.0 saved it. It must come back
 * unchanged, and yield no other message, wherever a crash has cut it off. Any other input is a
 * whole file. In both cases, the converted file must hold the same messages as the original. */
#include <fcntl.h>
#include <unistd.h>

#include "addons/messaging/node/messages/message_record.h"
#include "addons/messaging/node/messages/message_store.h"
#include "crypto/key.h"
#include "node/cluster/view/view.h"
#include "node/storage/journal_record.h"
#include "node/system/file.h"
#include "node/system/log.h"
#include "node/system/loop.h"
#include "tests/fuzz/fuzz.h"

#define HEAD                                                                                   \
    "{\"message\":\"m\",\"from\":\"mia\",\"to\":\"kai\",\"written\":1,\"origin\":1,\"state\":" \
    "\"waiting\",\"data\":"

static char path[] = "/tmp/aurora-fuzz-XXXXXX";
static int dir = -1;
static struct view view;
static struct loop *loop;

/* These replace the C library's functions, which would take most of the time. */
int fsync(int fd)
{
    return fd < 0 ? -1 : 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}

static void remove_folder(void)
{
    unlinkat(dir, "messages", 0);
    rmdir(path);
}

static void begin(void)
{
    require(key_library_init() && mkdtemp(path) != NULL);
    dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    require(dir >= 0 && atexit(remove_folder) == 0);
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_TEXT);
    view_init(&view, 1);
    loop = loop_new();
}

/* Opens the store twice: the first time converts the file. `data` is that of "m", or empty. */
static void convert(struct span file, struct span data)
{
    struct message_store store;
    size_t count = 0, bytes = 0;

    require(file_replace(dir, "messages", file.data, file.len, 0600));
    for (int i = 0; i < 2; i++) {
        message_store_open(&store, &view, dir, loop);
        const struct message *message = message_find(&store, span_of_text("m"));
        require(i == 0 || (store.by_id.count == count && store.bytes == bytes));
        require(data.len == 0 || (store.by_id.count == 1 && message != NULL &&
                                  span_equal(letter_text(message->letter), data)));
        count = store.by_id.count;
        bytes = store.bytes;
        message_store_close(&store);
    }
}

/* Checks that nothing but the beginning of a torn entry is read as an entry. */
static void require_no_forgery(struct span torn)
{
    struct journal_reader reader;
    struct journal_record record;

    journal_reader_begin(&reader, torn, JOURNAL_LINES_JSON);
    while (journal_reader_next(&reader, &record))
        require(record.at == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct span input = span_of(data, size);
    struct buffer file;

    if (dir < 0)
        begin();
    if (!json_scan_is_valid(input, NULL)) {
        convert(input, span_of("", 0));
        return 0;
    }
    buffer_init(&file, SIZE_MAX);
    buffer_add_text(&file, HEAD);
    buffer_add_span(&file, input);
    buffer_add_text(&file, "}\n");
    for (size_t len = sizeof HEAD; len < file.len; len += 1 + size / 64)
        require_no_forgery(span_of(file.data, len));
    convert(buffer_span(&file), input);
    buffer_free(&file);
    return 0;
}
