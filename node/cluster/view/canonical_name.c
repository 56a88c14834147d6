// SPDX-License-Identifier: Apache-2.0
/* canonical_name.c - normalises names the way programs do before a DNS lookup */
#include "node/cluster/view/canonical_name.h"

#include <ctype.h>
#include <idn2.h>
#include <stdint.h>
#include <string.h>

#include "base/ascii.h"

static size_t ascii_end(struct span name, size_t at)
{
    while (at < name.len && name.data[at] < 0x80)
        at++;
    return at;
}

bool name_is_ascii(struct span name)
{
    return ascii_end(name, 0) == name.len;
}

/* Normalises non-ASCII text, and returns the result's length. Returns SIZE_MAX if the text is not
 * allowed in a domain name, or if the result does not fit. */
static size_t foreign_map(struct span text, uint8_t *out, size_t room)
{
    char copy[CANONICAL_NAME_MAX_BYTES + 1], *mapped = NULL;
    uint8_t *encoded = NULL;
    size_t len = SIZE_MAX;

    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    if (idn2_lookup_u8((const uint8_t *)copy, &encoded, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) !=
        IDN2_OK)
        return SIZE_MAX;
    if (idn2_to_unicode_8z8z((const char *)encoded, &mapped, 0) == IDN2_OK &&
        strlen(mapped) <= room) {
        len = strlen(mapped);
        memcpy(out, mapped, len);
    }
    idn2_free(mapped);
    idn2_free(encoded);
    return len;
}

static size_t ascii_map(struct span text, uint8_t *out)
{
    for (size_t i = 0; i < text.len; i++)
        out[i] = ascii_lower(text.data[i]);
    return text.len;
}

/* Passes only non-ASCII characters to libidn2, each with the letter before it, in case an accent
 * belongs to that letter. Given whole labels, libidn2 would refuse those that end with a hyphen or
 * contain an unknown character, such as some emoji. Browsers accept them. */
size_t canonical_name(struct span name, uint8_t out[CANONICAL_NAME_MAX_BYTES])
{
    size_t len = 0, at = 0;

    if (name.len > CANONICAL_NAME_MAX_BYTES)
        return 0;
    while (at < name.len) {
        size_t begin = ascii_end(name, at), end = begin;

        while (end < name.len && name.data[end] >= 0x80)
            end++;
        if (end > begin && begin > at && isalnum(name.data[begin - 1]))
            begin--;
        if (len + end - at > CANONICAL_NAME_MAX_BYTES)
            return ascii_map(name, out);
        len += ascii_map(span_of(name.data + at, begin - at), out + len);
        struct span foreign = span_of(name.data + begin, end - begin);
        size_t mapped =
            foreign.len == 0 ? 0 : foreign_map(foreign, out + len, CANONICAL_NAME_MAX_BYTES - len);
        len += mapped != SIZE_MAX ? mapped : ascii_map(foreign, out + len);
        at = end;
    }
    return len;
}
