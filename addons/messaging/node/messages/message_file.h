// SPDX-License-Identifier: Apache-2.0
/* message_file.h - saves the message store in a journal, and restores it from there
 *
 * DATA/messages is a journal (node/storage/journal.h) with these payloads:
 *
 *     {"message":ID,"from":PEER,"to":PEER,"written":MS,"origin":TAG,"state":"waiting","data":ANY}
 *     {"message":ID,"from":PEER,"to":PEER,"written":MS,"origin":TAG,"state":"read","ended":MS}
 *     {"update":ID,"written":MS}
 *     {"update":"cluster","cluster":NUMBER}
 *     {"name":PEER,"gone":MS}
 *
 * A queued message or an update may also have "delivered":true and "attempts":N, and a queued
 * message the id of its sender's access token in "token". A finished one may have "heard":true, or
 * "deleted":true, which comes with "failed":true if it was rejected too often. A queued message
 * and a name may have "archetypes" (recipient.h).
 *
 * After a rollback, 1.3.0 reads the same file, and rewrites it without the members and records that
 * it does not know. So any new member must be optional. It must also come before "data".
 *
 * Only message_store.c calls these functions. They do nothing if there is no data directory. */
#pragma once

#include "addons/messaging/node/messages/message_store.h"

/* Fills the empty store from the file in the directory `dir`, and starts saving changes there. */
void message_file_open(struct message_store *, int dir, struct loop *);
void message_file_close(struct message_store *);
/* Starts writing a message, which must be the last in store->unsaved, and sets message->line. If
 * that fails, nothing of it is on the disk, and it is tried again only while it is still unsaved.
 */
void message_file_add(struct message_store *, struct message *);
/* The next four start writing a record, and keep trying if the disk fails. */
/* Saves what can change in a queued message. */
void message_file_update(struct message_store *, const struct message *);
/* Saves the final state of a message, unless message->line is 0. */
void message_file_end(struct message_store *, const struct message *);
/* Every node saves the name of every new peer, so the sync is left to message_file_sync_names. */
void message_file_name(struct message_store *, struct receiver *);
void message_file_sync_names(struct message_store *);
void message_file_cluster(struct message_store *);
/* Saves all names that have changed. */
void message_file_tidy(struct message_store *);
/* Returns the highest message->line that has reached the disk. Also notices failed writes. */
uint64_t message_file_written(struct message_store *);
