// SPDX-License-Identifier: Apache-2.0
/* message.h - prints messages from other peers in readable form */
#pragma once

#include <jansson.h>
#include <stdbool.h>

/* Prints a message's time, sender and content. `text` is the same message as JSON. */
void message_show(const char *text, const json_t *message);
/* Returns true if a message's data has `re`, `text`, perhaps `error`, and no other members. */
bool message_is_reply(const json_t *data);
