// SPDX-License-Identifier: Apache-2.0
/* message_file.h - saves the message store in a journal, and restores it from there
 *
 * Only message_store.c calls these functions. They do nothing if there is no data directory. */
#pragma once

#include "node/messages/message_store.h"

/* Fills the empty store from the file in the directory `dir`, and starts saving changes there. */
void message_file_open(struct message_store *, int dir, struct loop *);
void message_file_close(struct message_store *);
/* Starts writing a message, and sets message->line. */
void message_file_add(struct message_store *, struct message *);
/* Starts writing the final state of a message, if the message itself is in the file. */
void message_file_end(struct message_store *, const struct message *);
/* Returns the highest message->line that has reached the disk. */
uint64_t message_file_written(struct message_store *);
/* Saves the names that have changed, and tries to recover from a failed write. */
void message_file_tidy(struct message_store *);
