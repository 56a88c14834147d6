// SPDX-License-Identifier: Apache-2.0
/* signal_access.h - who may use the signalling routes, and the limits of visitors (visitor.h)
 *
 * These protocols cannot report "too many messages", and their clients never repeat a message. So a
 * visitor's message waits until its address has allowance again, and the connection is not read
 * meanwhile. The functions that take a client have no effect unless it is a visitor. */
#pragma once

#include "addons/signalling/node/signal_client.h"

/* Refuses a public token that lacks the `signalling` permission. Returns false after responding. */
bool signal_access_check_visitor(struct api *, const struct api_call *);
/* Checks that the request may become a WebSocket of this protocol. Returns false after responding.
 */
bool signal_access_admit(struct api *, const struct api_call *, const struct signal_protocol *);

/* Returns false if the client's address has reached its limit of group subscriptions. */
bool signal_access_may_subscribe(const struct signal_client *);
/* Counts a topic or torrent towards the client's address, until signal_access_unsubscribe. */
void signal_access_subscribe(struct signal_client *);
void signal_access_unsubscribe(struct signal_client *);

/* Charges for a message that has just arrived. Sets `is_throttled` if the message has to wait. */
void signal_access_charge(struct signal_client *, size_t bytes);
/* Tries again to charge for the waiting message, and clears `is_throttled` if that succeeds. */
void signal_access_retry(struct signal_client *);
/* Charges for those recipients of a room's message that signal_access_charge has not covered. */
void signal_access_charge_room(struct signal_client *, size_t bytes, uint64_t recipient_count);
