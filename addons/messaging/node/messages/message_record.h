// SPDX-License-Identifier: Apache-2.0
/* message_record.h - puts a message's data into a record of DATA/messages, and gets it back
 * unchanged
 *
 * A record is a JSON object whose last member may be "data". The reader cuts that member off
 * instead of parsing it, which keeps the white space around the data, and allows data of any depth.
 */
#pragma once

#include "base/json_object.h"
#include "base/json_writer.h"
#include "node/storage/journal_record.h"

struct message_record {
    struct json_object head; /* all members except "data" */
    bool has_data;
    struct span data;
    struct buffer head_text, decoded;
};

/* Writes the member "data". The caller must close the object next. */
void message_record_put_data(struct json_writer *, struct span data);
/* Returns false if the payload is not such an object. Call message_record_free in either case. */
bool message_record_read(struct message_record *, const struct journal_record *);
void message_record_free(struct message_record *);
