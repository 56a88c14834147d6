// SPDX-License-Identifier: Apache-2.0
/* limits.h - all limits of signalling clients, and the reasons for them */
#pragma once

#include <assert.h>

#include "crypto/seal.h"
#include "gossip/base/limits.h"
#include "node/http/limits.h"

/* Once encrypted and base64-encoded, a message to a group must fit within the core's size limit for
 * text, including a list of up to 1024 client IDs of 50 bytes each ("greeting" in
 * signal_room.c). */
static_assert((HTTP_MESSAGE_MAX_BYTES + SEAL_OVERHEAD) / 3 * 4 + 1024 * 50 <= STREAM_TEXT_MAX_BYTES,
              "it fits a body");

#define SIGNAL_TTL_S 60 /* lease of a signalling client's peer, which expires if its node dies */
/* How long a client's ID stays reserved after its connection was lost. The client needs its token
 * to get the ID back. */
#define SIGNAL_RETURN_MS 5000
#define SIGNAL_RETRY_MS  5000 /* delay before trying again to join a room */
#define KEPT_PEERS_MAX   4096 /* maximum number of peer IDs that one connection can have */
/* Maximum number of offers per announce, as in WebTorrent's own tracker. */
#define SIGNAL_OFFERS_MAX 82
/* How long a WebRTC offer can be answered. WebTorrent clients drop their offers after 50 s. */
#define SIGNAL_OFFER_MS 60000
/* How long a repeated WebRTC offer goes to the same member (offer_turn.h). Trystero repeats an
 * unanswered offer after 233 ms, which is too early for many answers, and 533 ms later again. */
#define SIGNAL_OFFER_REPEAT_MS 500
/* How many received WebRTC offers a client can still answer. If there are more, the oldest is
 * forgotten. */
#define SIGNAL_OFFERS_HEARD_MAX 1024
/* How long to wait for an ID that is in use, in case its holder's connection is about to close. A
 * client that cannot have the ID should be told within a second. The time is only checked every
 * HTTP_TICK_MS. */
#define SIGNAL_TAKEN_MS 400
/* How much longer a signalling client waits for an ID once the ID's current holder has failed to
 * answer a ping. This leaves time for the holder's connection to be closed. */
#define SIGNAL_UNHEARD_MS 1000
/* How long the holder of an ID has to answer a ping if another client wants the same ID. The holder
 * may be a phone that has to wake up first, or a lost packet may have to be sent again. Together
 * with SIGNAL_TAKEN_MS and SIGNAL_UNHEARD_MS, this is less than 5 s. */
#define SIGNAL_DOUBT_MS 3500
/* How long after answering a ping a client is assumed to be connected. Must exceed LETTER_OFFER_MS,
 * the interval at which the core offers an undelivered message again. */
#define SIGNAL_PROOF_MS 1000
/* If a client sends a message within this time after joining a room, that message also announces
 * the client to the other members (signal_room.c). */
#define SIGNAL_ENTRY_MS 100
/* If two clients announce themselves within this time of each other, their messages may have
 * crossed. Must be longer than a round trip. */
#define SIGNAL_CROSSING_MS 500
/* How long to delay a client's first message to a room, so that only one of two clients calls the
 * other (signal_room.c). The short and the long delay both exceed the time that a call takes to
 * arrive. They differ, so that even if both clients' messages are delayed, one arrives well before
 * the other. */
#define SIGNAL_DELAY_MS      1000
#define SIGNAL_LONG_DELAY_MS 3000
/* Maximum number of messages that are held back for one client by SIGNAL_DELAY_MS or
 * SIGNAL_LONG_DELAY_MS. Each comes from another client that has just joined, so no more clients
 * than this can join a room during the delay. */
#define SIGNAL_DELAYED_MAX 1024
/* This many copies of a visitor's message to a topic count as one message. y-webrtc sends every
 * message to the whole room, and its clients connect to about 30 others, so a class of that size
 * pays only for the size of its messages. One address can cause about 32 Mbit/s of copies. */
#define SIGNAL_ROOM_COPIES 32
