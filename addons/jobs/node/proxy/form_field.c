// SPDX-License-Identifier: Apache-2.0
/* form_field.c - finds a text field in a multipart form (RFC 7578) */
#include "addons/jobs/node/proxy/form_field.h"

#include "addons/jobs/http/http_header.h"

/* Limits on the work for one request. Real forms stay far below them. */
#define FIELDS_MAX         4096
#define HEADERS_MAX_BYTES  4096
#define BOUNDARY_MAX_BYTES 70 /* RFC 2046, section 5.1.1 */

/* Moves what precedes `mark` into *before, and removes the mark. Returns false if there is none. */
static bool form_split(struct span *text, const char *mark, struct span *before)
{
    size_t len = strlen(mark);
    const uint8_t *found = text->len > 0 ? memmem(text->data, text->len, mark, len) : NULL;

    if (found == NULL)
        return false;
    *before = span_of(text->data, (size_t)(found - text->data));
    *text = span_of(found + len, text->len - before->len - len);
    return true;
}

static bool form_skip(struct span *text, const char *start)
{
    size_t len = strlen(start);

    if (text->len < len || !header_is(span_of(text->data, len), start))
        return false;
    *text = span_of(text->data + len, text->len - len);
    return true;
}

/* Removes the line break at the end. Returns false if there is none. */
static bool form_end_line(struct span *text)
{
    bool has_it = text->len >= 2 && memcmp(text->data + text->len - 2, "\r\n", 2) == 0;

    text->len -= has_it ? 2 : 0;
    return has_it;
}

static struct span form_trim(struct span text)
{
    while (form_skip(&text, " "))
        continue;
    return text;
}

/* Removes a parameter's value, which is a token or a quoted string. */
static bool parameter_take_value(struct span *text, struct span *value)
{
    size_t len = 0;

    if (!form_skip(text, "\"")) {
        *value = take_until(text, ';');
        return value->len > 0 && memchr(value->data, '"', value->len) == NULL &&
               memchr(value->data, ' ', value->len) == NULL;
    }
    while (len < text->len && text->data[len] != '"')
        len += text->data[len] == '\\' ? 2 : 1;
    if (len >= text->len)
        return false;
    *value = span_of(text->data, len);
    *text = span_of(text->data + len + 1, text->len - len - 1);
    return text->len == 0 || form_skip(text, ";");
}

/* Finds a parameter in a header such as `form-data; name="a"`. Returns false if the header is
 * malformed, or if the parameter is repeated or encoded (RFC 2047 and 2231). */
static bool parameter_find(struct span header, const char *name, struct span *found)
{
    *found = span_of(NULL, 0);
    (void)take_until(&header, ';');
    while ((header = form_trim(header)).len > 0) {
        struct span key = take_until(&header, '='), value;
        if (!header_name_is_valid(key) || !parameter_take_value(&header, &value))
            return false;
        if (!form_skip(&key, name))
            continue;
        if (key.len > 0 || found->data != NULL || memchr(value.data, '\\', value.len) != NULL ||
            memmem(value.data, value.len, "=?", 2) != NULL)
            return false;
        *found = value;
    }
    return true;
}

static bool charset_is_plain(struct span type)
{
    struct span charset;

    return parameter_find(type, "charset", &charset) &&
           (charset.len == 0 || header_is(charset, "utf-8") || header_is(charset, "us-ascii") ||
            header_is(charset, "iso-8859-1"));
}

/* Removes a field's headers. *is_plain says whether its bytes are its text. */
static bool field_take_headers(struct span *field, struct span *name, bool *is_plain)
{
    const uint8_t *start = field->data;
    struct span line;

    *name = span_of(NULL, 0);
    *is_plain = true;
    while (form_split(field, "\r\n", &line) && field->data - start <= HEADERS_MAX_BYTES) {
        struct span key;
        if (line.len == 0)
            return name->data != NULL;
        if (!header_value_is_valid(line) || !form_split(&line, ":", &key) ||
            !header_name_is_valid(key))
            return false;
        line = form_trim(line);
        if (header_is(key, "content-disposition") &&
            (name->data != NULL || !parameter_find(line, "name", name) || name->data == NULL))
            return false;
        if (header_is(key, "content-type"))
            *is_plain &= charset_is_plain(line);
        if (header_is(key, "content-transfer-encoding"))
            *is_plain &=
                header_is(line, "binary") || header_is(line, "8bit") || header_is(line, "7bit");
    }
    return false;
}

/* Control characters and byte order marks are signs of another encoding. */
static bool field_text_is_plain(struct span text)
{
    return header_value_is_valid(text) && !form_skip(&text, "\xef\xbb\xbf");
}

bool form_field_find(struct span content_type, struct span body, const char *name,
                     struct span *value)
{
    char delimiter[2 + BOUNDARY_MAX_BYTES + 1] = "--";
    struct span boundary, field, key;
    bool is_plain;

    *value = span_of(NULL, 0);
    if (!parameter_find(content_type, "boundary", &boundary) || boundary.len == 0 ||
        boundary.len > BOUNDARY_MAX_BYTES || !charset_is_plain(content_type))
        return false;
    memcpy(delimiter + 2, boundary.data, boundary.len);
    /* A delimiter must be on a line of its own wherever it appears, or only some servers see it. */
    if (!form_split(&body, delimiter, &field) || (field.len > 0 && !form_end_line(&field)))
        return false;
    for (size_t i = 0; i < FIELDS_MAX && form_skip(&body, "\r\n"); i++) {
        if (!form_split(&body, delimiter, &field) || !field_take_headers(&field, &key, &is_plain) ||
            !form_end_line(&field))
            return false;
        if (!header_is(key, name))
            continue;
        if (!span_equal(key, span_of_text(name)) || !is_plain || !field_text_is_plain(field) ||
            (value->data != NULL && !span_equal(*value, field)))
            return false;
        *value = field;
    }
    return form_skip(&body, "--") && !form_split(&body, delimiter, &field);
}
