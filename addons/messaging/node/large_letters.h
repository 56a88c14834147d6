// SPDX-License-Identifier: Apache-2.0
/* large_letters.h - parses large messages between peers on another thread
 *
 * This takes milliseconds, during which the HTTP thread can serve its clients. Later messages have
 * to wait, so that they stay in order. Other events do not wait. */
#pragma once

#include "node/registry/api/addon.h"

ADDON_STATE(large_letters);

void large_letters_init(struct api *);
void large_letters_free(struct api *);
/* Delays a large message until it is validated, and those that have to wait behind it. While one is
 * applied, api.checked contains the result of validating its text. */
extern const struct event_delay large_letters_delay;
