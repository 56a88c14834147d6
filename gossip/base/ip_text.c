// SPDX-License-Identifier: Apache-2.0
/* ip_text.c - parses IP addresses, for the core, which cannot use the socket library */
#include "gossip/base/ip_text.h"

/* Reads decimal bytes between dots, or hexadecimal pairs of bytes between colons. Returns the
 * number of bytes, or more than 16 if the text is malformed. */
static size_t groups_parse(struct span text, char separator, uint8_t out[16])
{
    enum { MALFORMED = 17 };
    static const char digits[] = "0123456789abcdef";
    size_t width = separator == ':' ? 2 : 1, base = separator == ':' ? 16 : 10, len = 0;
    for (size_t at = 0; text.len > 0 && at <= text.len; at++) {
        size_t first = at, value = 0;
        for (; at < text.len && text.data[at] != (uint8_t)separator; at++) {
            const char *digit = memchr(digits, text.data[at] | 0x20, base); /* in lower case */
            if (digit == NULL || at - first == 4)
                return MALFORMED;
            value = value * base + (size_t)(digit - digits);
        }
        if (at == first || value >> (8 * width) != 0 || len == 16)
            return MALFORMED;
        if (width == 2)
            out[len++] = (uint8_t)(value >> 8);
        out[len++] = (uint8_t)value;
    }
    return len;
}

struct addr ip_text_parse(struct span text)
{
    struct addr ipv4 = {.family = ADDR_IPV4}, ipv6 = {.family = ADDR_IPV6};
    uint8_t tail[sizeof ipv6.ip];
    size_t gap = 0;
    if (groups_parse(text, '.', ipv4.ip) == 4)
        return ipv4;
    while (gap + 1 < text.len && memcmp(text.data + gap, "::", 2) != 0)
        gap++;
    if (gap + 1 >= text.len)
        return groups_parse(text, ':', ipv6.ip) == sizeof tail ? ipv6 : (struct addr){0};
    size_t len = groups_parse(span_of(text.data + gap + 2, text.len - gap - 2), ':', tail);
    if (groups_parse(span_of(text.data, gap), ':', ipv6.ip) + len >= sizeof tail)
        return (struct addr){0};
    memcpy(ipv6.ip + sizeof tail - len, tail, len);
    return ipv6;
}
