// SPDX-License-Identifier: Apache-2.0
/* limits.h - limits on the queues between threads, and the reasons for them */
#pragma once

#define BRIDGE_COMMANDS_MAX 4096 /* maximum number of commands queued for the gossip thread */
/* Maximum total size of the messages in commands queued for the gossip thread: 16 times the limit
 * for a single peer. */
#define BRIDGE_LETTERS_BYTES_MAX (16u << 20)
/* Maximum total size of the group messages queued for HTTP threads. If it is exceeded, the gossip
 * thread accepts no more group messages from other nodes. */
#define BRIDGE_PUBLISHED_BYTES_MAX (32u << 20)
#define BRIDGE_EVENTS_MAX          8192 /* per HTTP thread; further events wait in the core */
#define BRIDGE_EVENTS_BATCH        32   /* events to process before checking the time again */
/* The limit after the first sync. A request waits for all events that are queued before it, so this
 * bounds its delay during a burst to about 10 ms. */
#define BRIDGE_EVENTS_SYNCED_MAX 1024
/* Maximum number of HTTP threads. A thread's number must fit into one byte, because it is part of
 * each request's number. */
#define BRIDGE_ENDS_MAX 255
/* Maximum number of commands or events that one thread processes on behalf of one that is asleep
 * (loop_visit). This takes about 0.1 ms, during which neither thread can do anything else, such as
 * answering a probe. */
#define BRIDGE_VISIT_MAX 8
/* Maximum size of a message that one thread processes on behalf of a sleeping one (loop_visit). For
 * a larger message, the sleeping thread is woken. */
#define BRIDGE_VISIT_TEXT_BYTES (16u << 10)
