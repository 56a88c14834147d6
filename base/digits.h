// SPDX-License-Identifier: Apache-2.0
/* digits.h - parses decimal numbers */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

/* Parses a number that consists only of digits, without a sign or spaces. If the text contains
 * anything else, or the number exceeds `max`, returns false and leaves *out unchanged. */
bool digits_read(struct span text, uint64_t max, uint64_t *out);
