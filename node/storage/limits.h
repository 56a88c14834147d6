// SPDX-License-Identifier: Apache-2.0
/* limits.h - limits on the files in the data directory */
#pragma once

/* Maximum length of a snapshot entry. It is a hundred times the length of this release's entries,
 * to leave room for later releases. A longer entry is a sign of damage. */
#define SNAPSHOT_BYTES_MAX (1u << 20)

/* Maximum size of all entries that this release cannot read. They are kept in memory and copied
 * whenever the file is rewritten. The limit leaves room for one record (300 bytes) per lease of a
 * full node. */
#define UNREAD_BYTES_MAX (64u << 20)

/* Maximum size of journal records that are waiting for a slow disk. The first is enough for all
 * undelivered messages that a node may hold, or the orphans of a full node, the second for the
 * whole of any other journal. */
#define JOURNAL_UNWRITTEN_MAX_BYTES   (256u << 20)
#define JOURNAL_UNWRITTEN_SMALL_BYTES (16u << 20)
#define JOURNAL_CLOSE_MS              1000 /* time for the last records when the node stops */
#define JOURNAL_RETRY_MS              250  /* shortest pause after a failed write */

/* A file is compacted once it has twice the size of its live data. This much slack keeps small
 * files from being rewritten all the time. */
#define COMPACTION_SLACK_BYTES (256u << 10)

/* Many records are written in pieces of this size, which stay in the CPU's cache. */
#define JOURNAL_PIECE_BYTES (120u << 10)

/* A journal up to this size is shortened within a few milliseconds, so appends may wait for it. */
#define JOURNAL_QUICK_BYTES (1u << 20)

/* Maximum number of syncs for making room in a journal on a full disk: a few seconds' worth. */
#define JOURNAL_SQUEEZE_STEPS_MAX 512
