// SPDX-License-Identifier: Apache-2.0
/* journal_rewrite.c - replaces a journal with a shorter version, without holding either in memory
 */
#include "node/storage/journal_rewrite.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/large_block.h"
#include "node/storage/journal_map.h"
#include "node/storage/journal_squeeze.h"
#include "node/storage/limits.h"
#include "node/system/file.h"
#include "node/system/log.h"

static void rewrite_flush(struct journal_rewrite *rewrite, size_t from_bytes)
{
    if (rewrite->piece.len < from_bytes)
        return;
    if (rewrite->error == 0 &&
        !file_write_all(rewrite->fd, rewrite->piece.data, rewrite->piece.len))
        rewrite->error = errno;
    rewrite->bytes += rewrite->piece.len;
    buffer_clear(&rewrite->piece);
}

void journal_keep(struct journal_rewrite *rewrite, struct span payload)
{
    journal_record_put(&rewrite->piece, payload);
    rewrite_flush(rewrite, JOURNAL_PIECE_BYTES);
}

static void rewrite_copy(struct journal_rewrite *rewrite, size_t at, size_t end)
{
    for (size_t len; at < end && rewrite->error == 0; at += len) {
        len = end - at < JOURNAL_PIECE_BYTES ? end - at : JOURNAL_PIECE_BYTES;
        if (pread(rewrite->source, buffer_extend(&rewrite->piece, len), len, (off_t)at) !=
            (ssize_t)len)
            rewrite->error = EIO;
        rewrite_flush(rewrite, JOURNAL_PIECE_BYTES);
    }
}

void journal_rewrite_begin(struct journal_rewrite *rewrite, const struct journal_type *type,
                           int dir, bool is_intact)
{
    int source = file_open(dir, type->name, O_RDONLY | O_NONBLOCK, 0);
    off_t len = lseek(source, 0, SEEK_END);

    *rewrite = (struct journal_rewrite){
        .type = type, .dir = dir, .source = source, .source_bytes = len > 0 ? (size_t)len : 0};
    buffer_init(&rewrite->piece, SIZE_MAX);
    snprintf(rewrite->name, sizeof rewrite->name, "%s.tmp", type->name);
    rewrite->fd = file_create(dir, rewrite->name, 0600);
    rewrite->error = rewrite->fd < 0 ? errno : len < 0 || !is_intact ? EIO : 0;
}

void journal_rewrite_run(struct journal_rewrite *rewrite, const void *context)
{
    const struct journal_type *type = rewrite->type;
    struct span file =
        journal_map(rewrite->dir, type->name, rewrite->source_bytes, (struct span){0});
    struct buffer list;

    buffer_init(&list, SIZE_MAX);
    journal_keep(rewrite, span_of("", 0));
    if (file.len < rewrite->source_bytes)
        rewrite->error = EIO;
    else if (type->shorten != NULL)
        type->shorten(context, file, rewrite);
    else
        type->sift(context, file, &list);
    journal_unmap(file);
    const struct journal_part *parts = (const void *)list.data;
    for (size_t i = 0; i < list.len / sizeof *parts; i++)
        rewrite_copy(rewrite, parts[i].at, parts[i].end);
    large_block_free(list.data);
    rewrite_flush(rewrite, 0);
    rewrite->kept_bytes = rewrite->bytes;
    /* Otherwise, new records would have to wait while all of this is synced. */
    if (rewrite->error == 0 && rewrite->bytes > JOURNAL_QUICK_BYTES && fdatasync(rewrite->fd) != 0)
        rewrite->error = errno;
}

bool journal_rewrite_finish(struct journal_rewrite *rewrite, bool is_intact)
{
    off_t end = lseek(rewrite->source, 0, SEEK_END);

    if (!is_intact || end < 0)
        rewrite->error = EIO;
    rewrite_copy(rewrite, rewrite->source_bytes, (size_t)end);
    rewrite_flush(rewrite, 0);
    bool is_complete = rewrite->error == 0;
    if (is_complete && !file_commit(rewrite->dir, rewrite->fd, rewrite->name, rewrite->type->name))
        rewrite->error = errno;
    if (rewrite->error != 0) {
        unlinkat(rewrite->dir, rewrite->name, 0);
        rewrite->kept_bytes = rewrite->bytes = end > 0 ? (size_t)end : 0;
    }
    if (rewrite->error != 0 && end > 0)
        log_say(LOG_LEVEL_WARNING, "journal.not_shortened",
                "cannot rewrite this file; new records are still appended",
                log_text("file", rewrite->type->name), log_text("error", strerror(rewrite->error)));
    close(rewrite->source);
    close(rewrite->fd);
    buffer_free(&rewrite->piece);
    return is_complete;
}
