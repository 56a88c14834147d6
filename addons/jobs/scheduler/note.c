// SPDX-License-Identifier: Apache-2.0
/* note.c - encodes and decodes the messages that nodes exchange about jobs */
#include "addons/jobs/scheduler/note.h"

#include <assert.h>

#include "addons/jobs/scheduler/jobs.h"
#include "base/big_endian.h"
#include "gossip/core/letter.h"

#define HEAD_BYTES 16

struct span note_secret_text(uint64_t secret, uint8_t room[NOTE_TICKET_BYTES])
{
    big_endian_put(room, secret, 8);
    return span_of(room, 8);
}

struct span note_ticket_text(const struct job_ticket *ticket, uint8_t room[NOTE_TICKET_BYTES])
{
    big_endian_put(room, ticket->secret, 8);
    big_endian_put(room + 8, ticket->owner, 8);
    big_endian_put(room + 16, ticket->job, 8);
    return span_of(room, NOTE_TICKET_BYTES);
}

struct job_ticket note_ticket(const struct note *note)
{
    const uint8_t *text = note->text.data;
    struct job_ticket ticket = {0};

    if (note->text.len == 8 || note->text.len == NOTE_TICKET_BYTES)
        ticket.secret = big_endian_get(text, 8);
    if (note->text.len == NOTE_TICKET_BYTES) {
        ticket.owner = big_endian_get(text + 8, 8);
        ticket.job = big_endian_get(text + 16, 8);
    }
    return ticket;
}

struct letter *note_write(const struct note *note)
{
    uint8_t head[HEAD_BYTES] = {(uint8_t)note->kind, note->flag};

    assert(note->query.len <= UINT16_MAX);
    big_endian_put(head + 2, note->job, 8);
    big_endian_put(head + 10, note->number, 4);
    big_endian_put(head + 14, note->query.len, 2);
    /* Parts of answers have no query, and may be long. Avoid letter_new, which would zero them. */
    if (note->query.len == 0)
        return letter_of_parts(span_of(head, sizeof head), note->text);
    struct letter *letter =
        letter_new(span_of("", 0), span_of("", 0), HEAD_BYTES + note->query.len + note->text.len);
    letter_write(letter, 0, span_of(head, sizeof head));
    letter_write(letter, HEAD_BYTES, note->query);
    letter_write(letter, HEAD_BYTES + note->query.len, note->text);
    return letter;
}

bool note_read(struct span bytes, struct note *note)
{
    if (bytes.len < HEAD_BYTES || bytes.data[0] == 0 || bytes.data[0] >= NOTE_JOB_KINDS)
        return false;
    size_t query_len = (size_t)big_endian_get(bytes.data + 14, 2);
    if (query_len > bytes.len - HEAD_BYTES)
        return false;
    const uint8_t *query = bytes.data + HEAD_BYTES;
    *note = (struct note){
        .kind = (enum note_kind)bytes.data[0],
        .flag = bytes.data[1],
        .job = big_endian_get(bytes.data + 2, 8),
        .number = (uint32_t)big_endian_get(bytes.data + 10, 4),
        .query = span_of(query, query_len),
        .text = span_of(query + query_len, bytes.len - HEAD_BYTES - query_len),
    };
    return true;
}
