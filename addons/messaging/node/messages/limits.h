// SPDX-License-Identifier: Apache-2.0
/* limits.h - all limits of messages that wait for their recipients, and the reasons for them */
#pragma once

/* How long to keep unread messages, so that they survive a week's holiday. */
#define MESSAGES_KEPT_MS (7ull * 86400000)
/* If the clock jumps, no messages are deleted for this long, in case the new time is wrong. */
#define MESSAGES_LATE_MS 3600000
/* Limits on the stored messages to one peer: from one sender, from one client under any names, and
 * from all. So no sender or client can fill a mailbox for the others. */
#define MESSAGES_PER_SENDER_MAX       1000
#define MESSAGES_PER_SENDER_MAX_BYTES (16u << 20)
#define MESSAGES_PER_CLIENT_MAX       1500
#define MESSAGES_PER_CLIENT_MAX_BYTES (20u << 20)
#define MESSAGES_PER_PEER_MAX         2000
#define MESSAGES_PER_PEER_MAX_BYTES   (24u << 20)
/* A message that has failed this often is logged, and no longer retried without a delay. */
#define MESSAGE_FAILING_ATTEMPTS 10
/* The default delay doubles up to the cap, which bounds the wait after an outage has ended. */
#define MESSAGE_DELAY_FIRST_MS 1000
#define MESSAGE_DELAY_CAP_MS   300000
#define MESSAGE_DELAY_MAX_S    3600 /* a delayed message still takes up its sender's quota */
/* A message loses its place in the order when this many connections have ended while it was being
 * handled. That is below the five quick restarts after which systemd gives up. */
#define MESSAGE_INTERRUPTIONS_MAX 3
/* Limit on all stored messages, which are also kept in memory. A single client may use half. */
#define MESSAGES_MAX_BYTES    (64u << 20)
#define MESSAGE_MORE_BYTES    256   /* memory used by each message in addition to its text */
#define MESSAGE_SHARES        1024  /* hash table size for counting each client's bytes */
#define RECEIPTS_MAX          32768 /* messages whose outcome we remember, 200 bytes each */
#define MESSAGE_KEY_MAX_BYTES 128   /* idempotency key; a UUID or a hash fits easily */
/* How long messages can be fetched again after they were read, and how much memory they may use. An
 * agent that has lost a response notices within its current task. */
#define RECENT_KEPT_MS   3600000
#define RECENT_MAX_BYTES (8u << 20)
/* How long other readers of a mailbox wait to learn whether a response with its messages has
 * arrived. After that, they get the same messages. */
#define MAILBOX_RESPONSE_MS 2000
/* Maximum number of offline peers to remember. Messages for unknown peers are not stored. */
#define RECEIVERS_MAX     10000
#define SENDER_NAMES_MAX  10000 /* the same for senders that were never registered */
#define RECEIVERS_SAVE_MS 60000 /* how often to save the list of offline peers */
/* While the registry has at most this many peers, each new one is remembered as a receiver of
 * stored messages, because it may go offline while this node is down. LIVE_NAMES_RENEW_MS is how
 * often such entries are renewed, so that they do not expire while the peer is registered. */
#define LIVE_NAMES_MAX      1000
#define LIVE_NAMES_RENEW_MS (6 * 3600000)
/* Delay before a message is offered again to a registered peer that did not accept it. It doubles
 * each time, up to a maximum. Peers that connect get their messages immediately. */
#define MESSAGE_RETRY_MS     1000
#define MESSAGE_RETRY_MAX_MS 60000
/* Size of a batch of messages to another node, unless its only message is larger. The receiving
 * node validates it in about a millisecond. */
#define MESSAGE_BATCH_BYTES (1u << 20)
/* How long a batch may wait for the receiving node's disk; less than LETTER_WAIT_MS. */
#define INTAKE_MS      4000
#define EARLY_ACKS_MAX 32768 /* decisions about messages that are not here, 56 bytes each */
/* How long messages wait for the other nodes' reports: a round trip around the world. */
#define INQUIRY_MS 400
/* In a cluster with more members than this, an inquiry goes only to three of them. */
#define INQUIRY_MEMBERS_MAX 64
/* Pause between inquiries about unacknowledged messages. It doubles up to the maximum.
 */
#define INQUIRY_PAUSE_MS     1000
#define INQUIRY_PAUSE_MAX_MS 32000
#define INQUIRIES_AT_ONCE    16 /* scheduled inquiries per half second; spares the core's queue */
/* How long a peer that fetches its messages over HTTP stays registered after its last request. */
#define MAILBOX_TTL_S 300
/* Minimum interval at which those requests renew that registration. */
#define MAILBOX_RENEW_MS 30000
/* Minimum interval of the heartbeats that reading or waiting sends for a peer that has registered
 * itself. A read without a heartbeat shortens the TTL by this much, so it is far below
 * PEER_TTL_MIN_S. */
#define MAILBOX_HEARTBEAT_MS 1000
/* How long a peer's first request waits for messages that are stored on other nodes. */
#define MAILBOX_FIRST_MS 1000
/* While a client waits for the messages of a peer on another node, how often that node is asked,
 * and how long it may take to respond before it gets a heartbeat, which replaces a node that has
 * failed. */
#define FETCH_PAUSE_MS   500
#define FETCH_TIMEOUT_MS 2000
/* How long a home node waits for a reading node to return a mailbox: that node's own wait for its
 * client, and a round trip. It exceeds FETCH_TIMEOUT_MS, so a failed node gets only one loan. */
#define FETCH_LOAN_MS      (MAILBOX_RESPONSE_MS + 1000)
#define MAILBOX_WAIT_MAX_S 60 /* maximum time that one request waits for a message */
/* The file of stored messages is rewritten once it has grown by this much and most of it is
 * outdated. */
#define MESSAGES_COMPACT_BYTES (4u << 20)
/* Number of receipts that DATA/messages keeps when the disk is full (about 200 KB). Small messages
 * are no larger than their receipts, so keeping all receipts would free no room. */
#define FULL_DISK_RECEIPTS_MAX 1024
