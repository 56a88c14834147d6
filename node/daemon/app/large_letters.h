// SPDX-License-Identifier: Apache-2.0
/* large_letters.h - parses large messages between peers on another thread
 *
 * This takes milliseconds, during which the HTTP thread can serve its clients. Later messages have
 * to wait, so that they stay in order. Other events do not wait. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct api;
struct gossip_event;

void large_letters_init(struct api *);
void large_letters_free(struct api *);
/* Returns true if the event is a large message that must be validated first, or a message that has
 * to wait behind one. large_letters_next will return it later. */
bool large_letters_wait(struct api *, const struct gossip_event *);
/* Returns the next event that has finished waiting, or NULL. api.checked contains the result of
 * validating its text. Call large_letters_done after processing the event. */
const struct gossip_event *large_letters_next(struct api *);
void large_letters_done(struct api *);
/* Returns the number of messages that are being validated or waiting behind one. */
size_t large_letters_count(const struct api *);
