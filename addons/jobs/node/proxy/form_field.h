// SPDX-License-Identifier: Apache-2.0
/* form_field.h - finds a text field in a multipart form (RFC 7578)
 *
 * Servers disagree about the rarer features of MIME, such as folded headers, encoded names and
 * transfer encodings. So only plain forms are accepted, which all of them read in the same way. */
#pragma once

#include <stdbool.h>

#include "base/span.h"

/* Sets *value to the field's text, which is empty if the form has no such field. Returns false if
 * the form is not plain, or has the field with different values. */
bool form_field_find(struct span content_type, struct span body, const char *name,
                     struct span *value);
