// SPDX-License-Identifier: Apache-2.0
/* departure_line.h - writes and parses a departure as a line of text, for journals and other nodes
 *
 * The line is "IS_RARE WALL_MS REASON HOME RECORD [FAILURE [LOST ENDED]]", with texts in base64. */
#pragma once

#include "base/base64.h"
#include "crypto/hex.h"
#include "node/registry/api/departures.h"

/* Maximum size of a line: five numbers, the record in base64 or hex, and the rest in base64. */
#define DEPARTURE_LINE_MAX_BYTES                                          \
    (64 + BASE64_SIZE(NODE_NAME_MAX_BYTES) + HEX_SIZE(RECORD_MAX_BYTES) + \
     BASE64_SIZE(HEALTH_REASON_MAX_BYTES))

/* Returns the line, in which the losses in `ended` are over too. */
struct span departure_line(const struct departure *, uint16_t ended,
                           char line[DEPARTURE_LINE_MAX_BYTES]);
/* Writes a newline and the departure, in which the losses in `ended` are over too. */
void departure_encode(struct buffer *, const struct departure *, uint16_t ended);
/* Returns NULL if the line makes no sense, or has a reason from a later release. */
struct departure *departure_parse(struct departures *, struct span line);
