// SPDX-License-Identifier: Apache-2.0
/* dns_reader.c - parses the question in a DNS message (RFC 1035, section 4; RFC 6891 for EDNS) */
#include "node/adapters/dns/dns_reader.h"

#include <assert.h>

#include "node/adapters/dns/dns_codes.h"
#include "node/adapters/dns/limits.h"

static unsigned short_at(const uint8_t *at)
{
    return (unsigned)at[0] << 8 | at[1];
}

/* Reads the next `len` bytes. Returns NULL if there are not enough. */
static const uint8_t *read_bytes(struct span *rest, size_t len)
{
    const uint8_t *taken = rest->data;

    if (len > rest->len)
        return NULL;
    *rest = span_of(taken + len, rest->len - len);
    return taken;
}

/* Reads a name, which ends with either an empty label or a pointer to an earlier name. Returns
 * false if it is malformed. */
static bool read_name(struct span *rest, struct span *name, bool *has_pointer)
{
    const uint8_t *begin = rest->data, *label;

    while ((label = read_bytes(rest, 1)) != NULL && *label != 0 && *label <= DNS_LABEL_MAX_BYTES)
        if (read_bytes(rest, *label) == NULL)
            return false;
    if (label == NULL)
        return false;
    *has_pointer = *label >= DNS_POINTER;
    if (*label != 0 && (!*has_pointer || read_bytes(rest, 1) == NULL))
        return false;
    *name = span_of(begin, (size_t)(rest->data - begin));
    return name->len <= DNS_NAME_MAX_BYTES;
}

/* Reads the question. Its name cannot contain a pointer, because there is no earlier name to point
 * to. */
static bool read_question(struct span *rest, struct dns_question *question)
{
    bool has_pointer;
    const uint8_t *end;

    if (!read_name(rest, &question->name, &has_pointer) || has_pointer ||
        (end = read_bytes(rest, DNS_QUESTION_BYTES)) == NULL)
        return false;
    question->type = short_at(end);
    question->class = short_at(end + 2);
    return true;
}

/* Skips a record, but reads the fields of the EDNS record. That is an additional record with an
 * empty name, and may occur only once. Its class and TTL fields contain EDNS data instead. */
static bool read_record(struct span *rest, bool is_additional, struct dns_question *question)
{
    struct span owner;
    bool has_pointer;
    const uint8_t *head;

    if (!read_name(rest, &owner, &has_pointer) ||
        (head = read_bytes(rest, DNS_RECORD_BYTES)) == NULL ||
        read_bytes(rest, short_at(head + 8)) == NULL)
        return false;
    if (!is_additional || short_at(head) != DNS_TYPE_OPT)
        return true;
    bool is_valid = !question->has_edns && owner.len == 1;
    question->has_edns = true;
    question->edns_bytes = short_at(head + 2);
    question->edns_version = head[5];
    question->wants_dnssec = (head[6] & DNS_WANTS_DNSSEC) != 0;
    return is_valid;
}

bool dns_question_read(struct dns_question *question, struct span message)
{
    const uint8_t *counts = message.data + 4;
    struct span rest = message;

    assert(message.len >= DNS_HEADER_BYTES);
    read_bytes(&rest, DNS_HEADER_BYTES);
    *question = (struct dns_question){.has_edns = false};
    for (unsigned section = 0; section < DNS_SECTIONS; section++)
        for (unsigned left = short_at(counts + 2 * section); left > 0; left--)
            if (section == DNS_QUESTIONS ? !read_question(&rest, question)
                                         : !read_record(&rest, section == DNS_ADDITIONAL, question))
                return false;
    return short_at(counts) == 1;
}
