// SPDX-License-Identifier: Apache-2.0
/* departure_line.c - writes and parses a departure as a line of text */
#include "node/registry/api/departure_line.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/digits.h"

struct span departure_line(const struct departure *departure, uint16_t ended,
                           char line[DEPARTURE_LINE_MAX_BYTES])
{
    if (departure->tier == DEPARTURE_RATED) { /* only the record, in hexadecimal */
        hex_encode(departure->loss.record->bytes, departure->loss.record->len, line,
                   DEPARTURE_LINE_MAX_BYTES);
        return span_of_text(line);
    }
    size_t len = (size_t)snprintf(line, DEPARTURE_LINE_MAX_BYTES, "%d %" PRIu64 " %d ",
                                  departure->tier != DEPARTURE_COMMON, departure->wall_ms,
                                  (int)departure->loss.reason);

    len += base64_encode(BASE64_STANDARD, departure->home, departure->home_bytes, line + len,
                         DEPARTURE_LINE_MAX_BYTES - len);
    line[len++] = ' ';
    len += base64_encode(BASE64_STANDARD, departure->loss.record->bytes,
                         departure->loss.record->len, line + len, DEPARTURE_LINE_MAX_BYTES - len);
    if (departure->loss.failure != NULL) {
        line[len++] = ' ';
        len +=
            base64_encode(BASE64_STANDARD, departure->loss.failure->bytes,
                          departure->loss.failure->len, line + len, DEPARTURE_LINE_MAX_BYTES - len);
    }
    if (departure->lost != 0 && (departure->is_latest || departure->tier != DEPARTURE_LOST))
        len += (size_t)snprintf(line + len, DEPARTURE_LINE_MAX_BYTES - len, "%s %d %d",
                                departure->loss.failure == NULL ? " " : "", departure->lost,
                                departure->ended | ended);
    return span_of(line, len);
}

static bool take_base64(struct span *rest, uint8_t *room, size_t capacity, struct span *bytes)
{
    struct span text = take_until(rest, ' ');

    bytes->data = room;
    return base64_decode(BASE64_STANDARD, (const char *)text.data, text.len, room, capacity,
                         &bytes->len);
}

struct departure *departure_parse(struct departures *departures, struct span line)
{
    uint8_t home_room[NODE_NAME_MAX_BYTES], record_room[RECORD_MAX_BYTES];
    uint64_t rare, wall_ms, reason, lost, ended;
    struct span home, bytes;
    struct record record;

    if (!digits_read(take_until(&line, ' '), 1, &rare) ||
        !digits_read(take_until(&line, ' '), UINT64_MAX / 1000, &wall_ms) ||
        !digits_read(take_until(&line, ' '), PEER_DOWN_SWEPT, &reason) ||
        reason < PEER_DOWN_EXPIRED || !take_base64(&line, home_room, sizeof home_room, &home) ||
        !take_base64(&line, record_room, sizeof record_room, &bytes) ||
        !statement_read_record(bytes, &record))
        return NULL;
    struct departure *departure =
        departure_new(departures, &record, (enum peer_down_reason)reason, home);

    departure->loss.record = blob_new(bytes);
    if (line.len > 0 && take_base64(&line, record_room, sizeof record_room, &bytes) &&
        loss_is_failure(bytes) && health_reason_is_fine(bytes))
        departure->loss.failure = blob_new(bytes);
    if (digits_read(take_until(&line, ' '), UINT16_MAX, &lost) &&
        digits_read(take_until(&line, ' '), UINT16_MAX, &ended)) {
        departure->lost = (uint16_t)lost;
        departure->ended = (uint16_t)ended;
    }
    departure->wall_ms = wall_ms;
    departure->tier = rare == 1 ? DEPARTURE_RARE : DEPARTURE_COMMON;
    return departure;
}

void departure_encode(struct buffer *out, const struct departure *departure, uint16_t ended)
{
    char line[DEPARTURE_LINE_MAX_BYTES];

    buffer_add_text(out, "\n");
    buffer_add_span(out, departure_line(departure, ended, line));
}
