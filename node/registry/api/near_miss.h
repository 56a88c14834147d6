// SPDX-License-Identifier: Apache-2.0
/* near_miss.h - finds the field or query parameter that an unknown name was meant to be
 *
 * /register and /discover ignore unknown names, because newer clients may send more. A name that
 * resembles a known one, or that other registries use for it, gets a warning. */
#pragma once

#include "base/span.h"

/* Returns one of the `count` known names, or NULL if none is likely. */
const char *near_miss_find(struct span name, const char *const *known, size_t count);
