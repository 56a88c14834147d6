// SPDX-License-Identifier: Apache-2.0
/* answer_file.c - keeps frequently requested bodies in memory files (memfd), for sendfile() */
#include "node/http/answer_file.h"

#include <assert.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/mem.h"
#include "node/http/limits.h"

bool answer_file_count_use(struct shared_text *body)
{
    if (body->file != NULL)
        return true;
    return body->total != NULL && body->len >= ANSWER_FILE_MIN_BYTES &&
           ++body->uses >= ANSWER_FILE_MIN_USES;
}

/* Writes the headers and the body into a memory file (memfd). Returns NULL on failure.
 *
 * The headers end at offset HTTP_ANSWER_HEAD_BYTES, so the body does not start at a page boundary.
 * This is on purpose: sendfile() sends 16 pages at a time, and 16 full pages slightly exceed the
 * MTU of the loopback interface, which made a 270 KB response 7% slower.
 *
 * The file is never modified afterwards, because sockets may still refer to its pages. */
static struct text_file *file_new(const struct shared_text *body, const char *head, size_t len)
{
    int number = memfd_create("aurora-answer", MFD_CLOEXEC);
    struct iovec pieces[] = {{(void *)(uintptr_t)head, len},
                             {(void *)(uintptr_t)body->data, body->len}};

    if (number < 0)
        return NULL;
    if (pwritev(number, pieces, 2, (off_t)(HTTP_ANSWER_HEAD_BYTES - len)) !=
        (ssize_t)(len + body->len)) {
        close(number);
        return NULL;
    }
    struct text_file *file = mem_alloc(sizeof *file + len);
    file->number = number;
    file->head_len = len;
    memcpy(file->head, head, len);
    return file;
}

bool answer_file_holds(struct shared_text *body, const char *head, size_t len, size_t files_max)
{
    const struct text_file *file = body->file;

    assert(len > 0 && len <= HTTP_ANSWER_HEAD_BYTES);
    if (file != NULL)
        return len == file->head_len && memcmp(file->head, head, len) == 0;
    body->uses = 0;
    if (body->total->files >= files_max || (body->file = file_new(body, head, len)) == NULL)
        return false;
    body->total->bytes += body->len;
    body->total->files++;
    return true;
}
