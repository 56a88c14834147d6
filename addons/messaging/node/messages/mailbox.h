// SPDX-License-Identifier: Apache-2.0
/* mailbox.h - the state of a mailbox, which only mailbox.c and fetch.c use */
#pragma once

#include "addons/messaging/node/messages/delivery.h"

struct mailbox {
    TAILQ_HEAD(, mailbox_reader) readers;
    struct http_stream *connection; /* set by mailbox_attach, or NULL if the peer only polls */
    /* data from the last registration; its strings are stored in `room` */
    struct peer_description peer;
    uint8_t *room;
    bool is_listed;
    bool is_remote;   /* the peer is registered on another node, so its messages are fetched */
    bool is_renewing; /* a heartbeat is under way, whose result shows where the peer is */
    /* When readers stop waiting for the current fetch, or 0; and when to fetch again for them. */
    uint64_t fetch_until_ms, fetch_again_ms;
    /* On the home node: the node that has borrowed the mailbox, or 0, and when that loan ends. */
    uint64_t borrower, loan_until_ms;
    uint64_t lender;   /* on a reading node: the home node whose mailbox it has borrowed, or 0 */
    size_t rest_count; /* while copies are shown: the home node's messages that did not fit */
    uint64_t reading_node; /* the other node where the peer has last read its messages, or 0 */
    const struct response *response; /* holds back other readers until it has arrived, or NULL */
    uint64_t listed_at_ms; /* registered_at_ms of the record for which the mailbox is listed */
    /* Monotonic times of the first and the last read request, and of the last registration. */
    uint64_t opened_ms, asked_ms, registered_ms;
};

/* Answers the readers whose time is up, unless the mailbox will soon know better what to show. */
void mailbox_wake_due(struct api *, struct receiver *);
/* Opens the mailbox of a peer that is registered on this node, for a reader on `node`. */
void mailbox_open_at_home(struct api *, struct span peer_id, uint64_t node, bool is_new_reader);
/* Call this on the home node when it lends the mailbox to `node`. */
void mailbox_lend(struct api *, struct mailbox *, uint64_t node);

/* Holds the readers back until the home node has responded with what it has. */
void fetch_refresh(struct api *, const struct receiver *);
/* Keeps a request open at the home node while readers are waiting here. */
void fetch_follow(struct api *, const struct receiver *);
/* Returns a borrowed mailbox to the home node, once no response with its messages is under way. */
void fetch_release(struct api *, const struct receiver *);
