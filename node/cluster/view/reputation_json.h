// SPDX-License-Identifier: Apache-2.0
/* reputation_json.h - writes how well a peer's recent jobs went, as text and as JSON */
#pragma once

#include "base/json_writer.h"
#include "gossip/wire/reputation.h"

#define REPUTATION_TEXT_BYTES 160
/* Writes a sentence such as "answered 98 of its last 100 jobs, usually in 1.2 s; the last one had
 * no answer in time". Returns `out`. */
char *reputation_text(const struct reputation *, char out[REPUTATION_TEXT_BYTES]);
/* Writes the member `reputation_hint`. registered_ms and now_ms are wall-clock times. */
void reputation_json_put(struct json_writer *, const struct reputation *, uint64_t registered_ms,
                         uint64_t now_ms);
