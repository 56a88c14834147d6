// SPDX-License-Identifier: Apache-2.0
/* limits.h - all limits of groups, and the reasons for them */
#pragma once

#define GROUP_TEXT_MAX_BYTES 128 /* maximum length of a group's name; the same as for a peer_id */
/* Maximum number of groups per client; an application may use one for each document. */
#define CONNECT_GROUPS_MAX 4096
/* Maximum number of unacknowledged messages per client; the core has the same limit. */
#define CONNECT_SENT_MAX 256

/* If a group is large, a message is delivered to this many members per step. A step takes up to 200
 * us, because some members must also be told how many messages they have missed. */
#define GROUP_STEP_MEMBERS 512
/* Memory limit for messages that are still being delivered to large groups. Each message counts as
 * a few kilobytes more than its length. A single group may use half the limit. This is enough for
 * 1,000 messages, which take a few seconds to deliver. */
#define GROUP_MESSAGES_MAX_BYTES (8u << 20)
#define GROUP_MESSAGE_MORE_BYTES 4096
/* Number of joins and leaves to send to the core in one batch, and the delay before the next batch.
 * The number is half of COMMANDS_SENT_MAX, so that clients with many groups leave room for other
 * commands. */
#define GROUPS_REPORTED_AT_ONCE 128
#define GROUPS_REPORT_MS        1
