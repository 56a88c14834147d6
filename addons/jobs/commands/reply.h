// SPDX-License-Identifier: Apache-2.0
/* reply.h - keeps and resends the replies of `aurora serve` until a node has stored them */
#pragma once

#include "addons/jobs/commands/work.h"
#include "tools/client/session.h"

/* Creates the reply to a queued message whose command has ended, and saves it for the next run. */
void reply_prepare(struct session *session, struct work *work);
/* Sends the replies that are due. Each peer's go one at a time, so that a retry keeps the order. */
void reply_send_due(struct session *session, struct works *works);
/* Takes over the reply that an earlier run has saved for this message, if there is one. */
void reply_restore(struct session *session, struct work *work);
/* Returns the message whose reply a receipt or an error refers to, or NULL. */
struct work *reply_find(const struct works *works, const json_t *said);
/* Returns true if a message's data is a reply. One that names a message's id may have further
 * members. */
bool reply_is_in(const json_t *data);
/* Handles the node's refusal of a reply; `work` is NULL if we do not keep that one. Schedules a
 * retry, or returns false if the reply must be dropped. */
bool reply_retry(const struct works *works, struct work *work, const json_t *error);
/* Call this at the end. Tells the user about the replies that no node has confirmed. */
void reply_report_unsent(const struct works *works);
/* Prints another peer's reply on standard error. */
void reply_print(const json_t *message);
/* Tells a sender why its message is not handled. Does nothing if `to` is NULL, or while offline. */
void reply_refuse(struct session *, const char *to, const char *why);
