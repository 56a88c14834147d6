// SPDX-License-Identifier: Apache-2.0
/* job_content.c - encodes and decodes the content of a job or an answer */
#include "addons/jobs/node/job_content.h"

#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "node/http/limits.h"

#define FORMAT 1

enum field {
    FIELD_END = 0,
    FIELD_FROM,
    FIELD_TYPE,
    FIELD_STATUS, /* encoded in 2 bytes */
    FIELD_ERROR,
    FIELD_HEADERS,
    FIELD_KIND, /* encoded in 1 byte */
    FIELD_PROGRESS,
    FIELD_METHOD,
    FIELD_PATH,
    FIELD_LENGTH, /* encoded in 4 bytes, like FIELD_WANTS */
    FIELD_WANTS,
    FIELD_STRANGER, /* has no value */
    FIELD_MODEL,
};

void job_content_free(struct job_content *content)
{
    mem_free(content->room);
    content->room = NULL;
}

/* --- Writing --- */

/* Writes a field. Truncates a value that is too long for the length field; this should never
 * happen, because inputs are limited. */
static void put_field(struct buffer *out, enum field field, struct span value)
{
    size_t len = value.len < UINT16_MAX ? value.len : UINT16_MAX;
    const uint8_t head[] = {(uint8_t)field, (uint8_t)(len >> 8), (uint8_t)len};

    buffer_add(out, head, sizeof head);
    buffer_add(out, value.data, len);
}

static void put_number(struct buffer *out, enum field field, uint32_t value)
{
    const uint8_t bytes[] = {(uint8_t)(value >> 24), (uint8_t)(value >> 16), (uint8_t)(value >> 8),
                             (uint8_t)value};

    if (value != 0)
        put_field(out, field, span_of(bytes, sizeof bytes));
}

void job_content_write(struct buffer *out, const struct job_content *content)
{
    const uint8_t status[] = {(uint8_t)(content->status >> 8), (uint8_t)content->status};
    const uint8_t kind = (uint8_t)content->kind;
    static const uint8_t format = FORMAT, end = FIELD_END;

    buffer_add(out, &format, 1);
    if (content->from.len > 0)
        put_field(out, FIELD_FROM, content->from);
    if (content->type.len > 0)
        put_field(out, FIELD_TYPE, content->type);
    if (content->status != 0)
        put_field(out, FIELD_STATUS, span_of(status, sizeof status));
    if (content->error.data != NULL)
        put_field(out, FIELD_ERROR, content->error);
    if (content->headers.len > 0)
        put_field(out, FIELD_HEADERS, content->headers);
    if (content->kind != BODY_ANY)
        put_field(out, FIELD_KIND, span_of(&kind, 1));
    if (content->progress.data != NULL)
        put_field(out, FIELD_PROGRESS, content->progress);
    if (content->method.len > 0)
        put_field(out, FIELD_METHOD, content->method);
    if (content->path.len > 0)
        put_field(out, FIELD_PATH, content->path);
    put_number(out, FIELD_LENGTH, content->length);
    put_number(out, FIELD_WANTS, content->wants);
    if (content->is_from_stranger)
        put_field(out, FIELD_STRANGER, span_of("", 0));
    if (content->model.len > 0)
        put_field(out, FIELD_MODEL, content->model);
    buffer_add(out, &end, 1);
    buffer_add_span(out, content->body);
}

/* --- Reading --- */

/* Returns 0 if the number is too large for an HTTP status. Accepts numbers below 200, because
 * workers may define their own codes for clients of GET /v1/connect. */
static unsigned read_status(struct span value)
{
    unsigned status = value.len == 2 ? (unsigned)value.data[0] << 8 | value.data[1] : 0;

    return status < HTTP_STATUS_END ? status : 0;
}

static bool read_field_number(struct span value, uint32_t *number)
{
    if (value.len != 4)
        return false;
    *number = (uint32_t)value.data[0] << 24 | (uint32_t)value.data[1] << 16 |
              (uint32_t)value.data[2] << 8 | value.data[3];
    return true;
}

static bool read_field(struct job_content *content, unsigned field, struct span value)
{
    switch ((enum field)field) {
    case FIELD_FROM: content->from = value; return true;
    case FIELD_TYPE: content->type = value; return true;
    case FIELD_ERROR: content->error = value; return true;
    case FIELD_PROGRESS: content->progress = value; return true;
    case FIELD_HEADERS: content->headers = value; return true;
    case FIELD_METHOD: content->method = value; return true;
    case FIELD_PATH: content->path = value; return true;
    case FIELD_MODEL: content->model = value; return true;
    case FIELD_STRANGER: content->is_from_stranger = true; return true;
    case FIELD_LENGTH: return read_field_number(value, &content->length);
    case FIELD_WANTS: return read_field_number(value, &content->wants);
    case FIELD_STATUS: content->status = read_status(value); return value.len == 2;
    case FIELD_KIND:
        content->kind =
            value.len == 1 && value.data[0] < BODY_KINDS ? (enum job_body)value.data[0] : BODY_ANY;
        return value.len == 1;
    case FIELD_END: return false;
    }
    return true;
}

bool job_content_read(struct span bytes, struct job_content *content)
{
    size_t at = 1;

    *content = (struct job_content){0};
    if (bytes.len < 2 || bytes.data[0] != FORMAT)
        return false;
    while (at < bytes.len && bytes.data[at] != FIELD_END) {
        if (bytes.len - at < 3)
            return false;
        size_t len = (size_t)bytes.data[at + 1] << 8 | bytes.data[at + 2];
        if (len > bytes.len - at - 3 ||
            !read_field(content, bytes.data[at], span_of(bytes.data + at + 3, len)))
            return false;
        at += 3 + len;
    }
    if (at == bytes.len)
        return false;
    content->body = span_of(bytes.data + at + 1, bytes.len - at - 1);
    return true;
}

/* --- Content-Type --- */

static struct span type_essence(struct span type)
{
    const uint8_t *end = type.len > 0 ? memchr(type.data, ';', type.len) : NULL;

    if (end != NULL)
        type.len = (size_t)(end - type.data);
    while (type.len > 0 && type.data[type.len - 1] == ' ')
        type.len--;
    return type;
}

bool job_content_is(const struct job_content *content, const char *type)
{
    struct span essence = type_essence(content->type);
    size_t len = strlen(type);

    return (essence.len == len || (essence.len > len && type[len - 1] == '/')) &&
           strncasecmp((const char *)essence.data, type, len) == 0;
}

bool job_content_is_json(const struct job_content *content)
{
    struct span essence = type_essence(content->type);

    return job_content_is(content, "application/json") || job_content_is(content, "text/json") ||
           (essence.len > 5 &&
            strncasecmp((const char *)essence.data + essence.len - 5, "+json", 5) == 0);
}
