// SPDX-License-Identifier: Apache-2.0
/* dns_reader.h - parses the question in a DNS message */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/span.h"

struct dns_question {
    struct span name; /* in uncompressed wire format; points into the message */
    unsigned type, class;
    bool has_edns;     /* the message contains an EDNS record (RFC 6891) */
    bool wants_dnssec; /* the DO flag (RFC 3225) */
    unsigned edns_version;
    size_t edns_bytes; /* maximum length of an answer that the client accepts over UDP */
};

/* Parses a message, which must be at least as long as a header. Returns false if it is malformed or
 * does not contain exactly one question. `has_edns` is valid even then. */
bool dns_question_read(struct dns_question *, struct span message);
