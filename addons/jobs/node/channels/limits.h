// SPDX-License-Identifier: Apache-2.0
/* limits.h - all limits of connections between nodes, and the reasons for them */
#pragma once

/* Maximum amount of data that is queued for a slow node. Notes about jobs take much less
 * (NOTE_WINDOW_BYTES). */
#define CHANNEL_UNSENT_MAX_BYTES (32u << 20)
#define CHANNEL_KEPT_BYTES       (256u << 10) /* larger buffers are freed once they are empty */
/* Maximum amount of unsent data in a channel's socket. By default, the kernel would queue
 * megabytes, which no short note could overtake. */
#define CHANNEL_SOCKET_UNSENT_BYTES (256 << 10)
/* Size of a read, and number of writes, per channel and loop iteration. Each takes less than a
 * millisecond, including the work that the notes cause. */
#define CHANNEL_READ_BYTES (128u << 10)
#define CHANNEL_BATCHES    4

/* The receiver acknowledges notes after this many bytes, or else every CHANNEL_TICK_MS. */
#define CHANNEL_ACKNOWLEDGED_BYTES (256u << 10)

/* How often to check the channels' timeouts. */
#define CHANNEL_TICK_MS 500
/* How long to wait for the other node to accept a channel. */
#define CHANNEL_OPENING_MS 3000
/* How long to wait after a failure before connecting to the node again. Doubles with each failure,
 * up to the maximum. */
#define CHANNEL_RETRY_MS     5000
#define CHANNEL_RETRY_MAX_MS (10 * 60 * 1000)
/* Channels that carried nothing for this long are closed, before a firewall would drop them. */
#define CHANNEL_IDLE_MS 30000
/* If the other node acknowledges nothing for this long, the channel is broken, as in
 * gossip/stream/. */
#define CHANNEL_SILENCE_MS 4000
