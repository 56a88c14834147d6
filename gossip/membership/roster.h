// SPDX-License-Identifier: Apache-2.0
/* roster.h - sending the member list: entries with their evidence, in pages */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct addr;
struct gossip;
struct member;

/* Flags in the entry of a member that is gone. */
enum { ROSTER_DISMISSED = 1, ROSTER_HAS_LOGS = 2 };
struct wire_message;
struct wire_writer;

/* Maximum number of pages sent in answer to one MEMBERS_PULL. With only one, a long list would take
 * too many round trips. */
#define ROSTER_PAGES 8

void roster_on_pull(struct gossip *, struct member *from, const struct wire_message *);
/* Appends a member's entry to a MEMBERS list. Returns false if it does not fit. */
bool roster_put_entry(const struct gossip *, struct wire_writer *, const struct member *);
/* Sends these entries of the member list as one MEMBERS message. */
void roster_send(struct gossip *, struct member *to, uint64_t after, uint64_t through,
                 const struct wire_writer *entries, uint32_t count);
/* Adds the first page of the member list to the packet that answers a JOIN. Adds an empty list if
 * no page fits into `room` bytes. */
void roster_offer(struct gossip *, struct member *to, const struct addr *, size_t room);
