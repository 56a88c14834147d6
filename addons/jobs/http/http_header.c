// SPDX-License-Identifier: Apache-2.0
/* http_header.c - reads lists of headers, which are stored as lines such as "name:value\n" */
#include "addons/jobs/http/http_header.h"

#include "base/text.h"
#include "http/http_list.h"
#include "http/limits.h"

bool header_name_is_valid(struct span name)
{
    /* One entry for each byte; "y" marks those of a token. A table, because each node checks every
     * name several times. */
    static const char is_token[256] = "................................"
                                      ".y.yyyyy..yy.yy.yyyyyyyyyy......"
                                      ".yyyyyyyyyyyyyyyyyyyyyyyyyy...yy"
                                      "yyyyyyyyyyyyyyyyyyyyyyyyyyy.y.y.";

    for (size_t i = 0; i < name.len; i++)
        if (is_token[name.data[i]] != 'y')
            return false;
    return name.len > 0 && name.len <= HTTP_FIELD_MAX_BYTES;
}

bool header_value_is_valid(struct span value)
{
    for (size_t i = text_plain_end(value, 0); i < value.len; i++)
        if ((value.data[i] < ' ' && value.data[i] != '\t') || value.data[i] == 0x7f)
            return false;
    return true;
}

bool header_next(struct span *lines, struct span *name, struct span *value)
{
    while (lines->len > 0) {
        *value = take_until(lines, '\n');
        *name = take_until(value, ':');
        if (header_name_is_valid(*name) && header_value_is_valid(*value))
            return true;
    }
    return false;
}

struct span header_find(struct span lines, const char *name)
{
    struct span wanted = span_of_text(name);

    while (lines.len > 0) {
        struct span value = take_until(&lines, '\n');

        if (value.len > wanted.len && value.data[wanted.len] == ':' &&
            ascii_equal_nocase(take_until(&value, ':'), wanted) && header_value_is_valid(value))
            return value;
    }
    return span_of(NULL, 0);
}

static inline bool header_begins_with(struct span text, const char *start)
{
    return text.len >= strlen(start) && header_is(span_of(text.data, strlen(start)), start);
}

bool header_is_hop_by_hop(struct span name, struct span connection)
{
    struct span option;

    if (header_is(name, "connection") || header_is(name, "keep-alive") || header_is(name, "te") ||
        header_is(name, "trailer") || header_is(name, "transfer-encoding") ||
        header_is(name, "upgrade") || header_begins_with(name, "proxy-") ||
        header_begins_with(name, "http2-"))
        return true;
    while (connection.len >= name.len && http_list_next(&connection, &option))
        if (ascii_equal_nocase(name, option))
            return true;
    return false;
}

bool header_is_framing(struct span name)
{
    return header_is(name, "host") || header_is(name, "content-length") ||
           header_is(name, "content-type") || header_is(name, "expect") ||
           header_is_hop_by_hop(name, span_of(NULL, 0));
}

/* Removes all leading bytes that are among `bytes`. */
static struct span header_skip(struct span text, const char *bytes)
{
    while (text.len > 0 && text.data[0] != 0 && strchr(bytes, text.data[0]) != NULL)
        text = span_of(text.data + 1, text.len - 1);
    return text;
}

/* `text` is what follows the seconds, such as "; url=/next". */
static struct span refresh_url(struct span text)
{
    struct span url = header_skip(span_of(text.data + 1, text.len - 1), " ");

    if ((text.data[0] != ';' && text.data[0] != ',') || !header_begins_with(url, "url="))
        return span_of(NULL, 0);
    url = span_of(url.data + 4, url.len - 4);
    if (url.len >= 2 && (url.data[0] == '"' || url.data[0] == '\'') &&
        url.data[url.len - 1] == url.data[0])
        url = span_of(url.data + 1, url.len - 2);
    return memchr(url.data, '"', url.len) == NULL && memchr(url.data, '\'', url.len) == NULL
               ? url
               : span_of(NULL, 0);
}

bool header_url(struct span name, struct span value, struct span *url)
{
    *url = value;
    if (!header_is(name, "refresh"))
        return header_is(name, "location") || header_is(name, "content-location");
    struct span rest = header_skip(header_skip(value, "0123456789."), " ");
    if (rest.len > 0)
        *url = refresh_url(rest);
    return rest.len > 0;
}
