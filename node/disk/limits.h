// SPDX-License-Identifier: Apache-2.0
/* limits.h - limits on the files in the data directory */
#pragma once

/* Maximum length of a snapshot entry. It is a thousand times the length of this release's entries,
 * to leave room for later releases. A longer entry is a sign of damage. */
#define SNAPSHOT_BYTES_MAX (1u << 20)

/* Maximum size of all entries that this release cannot read. They are kept in memory and copied
 * whenever the file is rewritten. The limit leaves room for one record (300 bytes) per lease of a
 * full node. */
#define UNREAD_BYTES_MAX (64u << 20)

/* Maximum size of journal lines that are waiting for a slow disk. It is enough for all undelivered
 * messages that a node may hold. */
#define JOURNAL_UNWRITTEN_MAX_BYTES (256u << 20)
#define JOURNAL_CLOSE_MS            1000 /* time for writing the last lines when the node stops */

/* Maximum size of DATA/ended. It is enough for twice ENDED_PEERS_MAX records of maximum size. */
#define ENDED_FILE_MAX_BYTES (8u << 20)
