// SPDX-License-Identifier: Apache-2.0
/* forwarded.c - finds the real client behind trusted proxies */
#include "node/http/forwarded.h"

#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "base/input.h"
#include "node/http/http_query.h"
#include "node/system/net.h"

/* --- Headers --- */

/* Parses "192.0.2.7", "192.0.2.7:4711" or "[2001:db8::1]:4711", with or without quotes. Ignores the
 * port. */
static bool forwarded_address(struct span text, struct addr *addr)
{
    char room[NET_TEXT_BYTES];

    if (text.len >= 2 && text.data[0] == '"' && text.data[text.len - 1] == '"')
        text = span_of(text.data + 1, text.len - 2);
    if (text.len == 0 || text.len >= sizeof room)
        return false;
    memcpy(room, text.data, text.len);
    room[text.len] = '\0';
    if (!net_parse(room, 0, addr))
        return false;
    addr->port = 0;
    network_plain(addr);
    return true;
}

/* Returns the value of "for=" in one element of the Forwarded header, or an empty span. Ignores an
 * element with an odd number of quotes: it was split at a comma inside a quoted string, whose text
 * the client may have chosen. */
static struct span forwarded_for(struct span element)
{
    size_t quotes = 0;

    for (size_t i = 0; i < element.len; i++)
        quotes += element.data[i] == '"';
    while (quotes % 2 == 0 && element.len > 0) {
        struct span pair = input_trim(take_until(&element, ';'));

        if (pair.len > 4 && strncasecmp((const char *)pair.data, "for=", 4) == 0)
            return span_of(pair.data + 4, pair.len - 4);
    }
    return span_of("", 0);
}

enum named { NAMED_NOBODY = 0, NAMED_PROXY, NAMED_STRANGER };

/* Finds the client in a list of forwarding addresses: the last one that is not a trusted proxy. If
 * all are trusted proxies, sets *out to the first address. */
static enum named last_stranger(struct span list, bool is_forwarded, const struct network *trusted,
                                size_t count, struct addr *out)
{
    enum named named = NAMED_NOBODY;

    while (list.len > 0) {
        const uint8_t *comma = memrchr(list.data, ',', list.len);
        size_t at = comma != NULL ? (size_t)(comma - list.data) + 1 : 0;
        struct span element = input_trim(span_of(list.data + at, list.len - at));

        list.len = at > 0 ? at - 1 : 0;
        if (element.len == 0)
            continue;
        if (!forwarded_address(is_forwarded ? forwarded_for(element) : element, out))
            return NAMED_NOBODY;
        if (!network_has(trusted, count, out))
            return NAMED_STRANGER;
        named = NAMED_PROXY;
    }
    return named;
}

/* Several headers can name the client. Proxies usually set only one of them and pass the others on
 * unchanged, so a client can forge those. If two headers name different clients, we trust
 * neither. */
void forwarded_resolve(struct http_request *request, const struct network *trusted, size_t count)
{
    static const enum http_header headers[] = {HEADER_FORWARDED_FOR, HEADER_FORWARDED,
                                               HEADER_REAL_IP};
    enum named known = NAMED_NOBODY;
    struct addr client = {0}, next;

    if (!network_has(trusted, count, &request->from))
        return;
    request->is_named = false;
    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
        struct span list = request->headers[headers[i]];

        if (list.data == NULL)
            continue;
        enum named named =
            last_stranger(list, headers[i] == HEADER_FORWARDED, trusted, count, &next);
        if (named == NAMED_NOBODY ||
            (named == NAMED_STRANGER && known == NAMED_STRANGER && !addr_equal(&client, &next)))
            return;
        if (named > known) {
            client = next;
            known = named;
        }
    }
    if (known == NAMED_NOBODY)
        return;
    request->from = client;
    request->is_named = true;
}

/* --- The PROXY protocol: haproxy.org/download/2.9/doc/proxy-protocol.txt --- */

static const uint8_t mark[] = "\r\n\r\n\0\r\nQUIT\n";

#define MARK_BYTES   (sizeof mark - 1)
#define HEAD_BYTES   16
#define COMMAND_BYTE 12
#define FAMILY_BYTE  13

static ssize_t proxy_read_binary(const uint8_t *data, size_t len, struct addr *from)
{
    if (len < HEAD_BYTES || data[COMMAND_BYTE] >> 4 != 2)
        return -1;
    size_t rest = (size_t)(data[HEAD_BYTES - 2] << 8 | data[HEAD_BYTES - 1]);
    uint8_t family = data[FAMILY_BYTE] >> 4;
    size_t ip_bytes = family == 1 ? 4 : family == 2 ? 16 : 0;

    if (len < HEAD_BYTES + rest || rest < 2 * ip_bytes)
        return -1;
    /* Only command 1 (PROXY) names a client. With 0 (LOCAL), the proxy itself is the client, for
     * example for a health check. */
    if ((data[COMMAND_BYTE] & 15) == 1 && ip_bytes > 0) {
        *from = (struct addr){.family = ip_bytes == 4 ? ADDR_IPV4 : ADDR_IPV6};
        memcpy(from->ip, data + HEAD_BYTES, ip_bytes);
        network_plain(from);
    }
    return (ssize_t)(HEAD_BYTES + rest);
}

/* Parses version 1 of the PROXY header: "PROXY TCP4 SOURCE DESTINATION PORT PORT\r\n" or "PROXY
 * UNKNOWN...". */
static ssize_t proxy_read_text(const uint8_t *data, size_t len, struct addr *from)
{
    const uint8_t *end = memmem(data, len < 107 ? len : 107, "\r\n", 2);
    size_t at = sizeof "PROXY TCP4 " - 1;

    if (end == NULL)
        return -1;
    size_t line = (size_t)(end - data);
    if (line > at && memcmp(data, "PROXY TCP", 9) == 0) {
        const uint8_t *blank = memchr(data + at, ' ', line - at);

        if (blank == NULL ||
            !forwarded_address(span_of(data + at, (size_t)(blank - data) - at), from))
            return -1;
    } else if (line < 13 || memcmp(data, "PROXY UNKNOWN", 13) != 0) {
        return -1;
    }
    return (ssize_t)line + 2;
}

ssize_t proxy_header_read(const void *data, size_t len, struct addr *from)
{
    if (len >= MARK_BYTES && memcmp(data, mark, MARK_BYTES) == 0)
        return proxy_read_binary(data, len, from);
    if (len >= 6 && memcmp(data, "PROXY ", 6) == 0)
        return proxy_read_text(data, len, from);
    return 0;
}
