// SPDX-License-Identifier: Apache-2.0
/* job_json.c - converts jobs and answers to and from members of a JSON object */
#include "addons/jobs/node/job_json.h"

#include <string.h>

#include "base/base64.h"
#include "base/input.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "node/http/limits.h"

/* --- Reading --- */

/* Allocates memory for decoded strings, which are never longer than their JSON. Doubles the size,
 * because a base64 body is decoded twice: its JSON string first, then the base64. */
static uint8_t *decoding_room(struct job_content *content, struct span text)
{
    if (content->room == NULL)
        content->room = mem_resize(NULL, 2 * text.len + 1);
    return content->room;
}

struct reading {
    struct job_content *content;
    const struct json_object *object;
    size_t used; /* bytes used in content->room */
};

/* Decodes a JSON string. Returns false if the value is not a string, or contains invalid
 * Unicode. */
static bool read_string(struct reading *reading, struct span string, struct span *text)
{
    uint8_t *room = decoding_room(reading->content, reading->object->text) + reading->used;

    if (!json_scan_text(string, room, text))
        return false;
    if (text->data == room)
        reading->used += text->len;
    return true;
}

static struct span read_member(struct reading *reading, const char *name)
{
    struct span value = json_object_member(reading->object, name), text;

    return value.len > 0 && value.data[0] == '"' && read_string(reading, value, &text)
               ? text
               : span_of(NULL, 0);
}

static bool read_base64(struct reading *reading, struct span text)
{
    struct job_content *content = reading->content;
    uint8_t *room = decoding_room(content, reading->object->text) + reading->used;
    size_t len = 0;

    if (!base64_decode(BASE64_STANDARD, (const char *)text.data, text.len, room, text.len, &len))
        return false;
    content->kind = BODY_BYTES;
    content->body = span_of(room, len);
    reading->used += len;
    return true;
}

/* Replaces *bytes if there is a valid member with their exact value. */
static void read_exact(struct reading *reading, const char *name, struct span *bytes)
{
    struct span text = read_member(reading, name);
    size_t len = 0;

    if (text.len == 0)
        return;
    uint8_t *room = decoding_room(reading->content, reading->object->text) + reading->used;
    if (base64_decode(BASE64_STANDARD, (const char *)text.data, text.len, room, text.len, &len))
        *bytes = span_of(room, len);
    reading->used += len;
}

static const char *read_body(struct reading *reading)
{
    struct job_content *content = reading->content;
    struct span data = json_object_member(reading->object, "data"), text;
    struct span encoding = json_object_member(reading->object, "encoding");

    if (data.data == NULL)
        return NULL;
    content->kind = BODY_JSON;
    content->body = data;
    if (data.data[0] != '"' || !read_string(reading, data, &text))
        return NULL;
    if (json_scan_equals(encoding, span_of_text("base64")))
        return read_base64(reading, text) ? NULL
                                          : "data: not valid base64, although encoding is base64";
    content->kind = BODY_TEXT;
    content->body = text;
    return NULL;
}

/* Converts the headers to the lines that job_header_next reads. A line is never longer than the
 * JSON member it comes from, so the buffer is large enough. */
static void read_headers(struct reading *reading)
{
    struct job_content *content = reading->content;
    struct span object = json_object_member(reading->object, "headers"), name, value;
    struct json_members members;
    struct json_member member;

    if (object.data == NULL || !json_scan_members_begin(&members, object))
        return;
    uint8_t *lines = decoding_room(content, reading->object->text) + reading->used, *at = lines;
    while (json_scan_members_next(&members, &member)) {
        if (!json_scan_text(member.key, at, &name))
            continue;
        memmove(at, name.data, name.len);
        uint8_t *colon = at + name.len;
        if (!json_scan_text(member.value, colon + 1, &value) ||
            (value.len > 0 && memchr(value.data, '\n', value.len) != NULL))
            continue; /* skip an invalid header; the next one overwrites it */
        memmove(colon + 1, value.data, value.len);
        *colon = ':';
        at = colon + 1 + value.len;
        *at++ = '\n';
    }
    content->headers = span_of(lines, (size_t)(at - lines));
    reading->used += content->headers.len;
}

/* Reads the member `error`. Ignores null, because many programs write null instead of omitting a
 * member. */
static void read_error(struct reading *reading)
{
    struct span value = json_object_member(reading->object, "error");

    if (value.data == NULL || span_equal(value, span_of_text("null")))
        return;
    if (value.data[0] != '"' || !read_string(reading, value, &reading->content->error))
        reading->content->error = value;
}

const char *job_json_read(struct job_content *content, const struct json_object *object)
{
    struct reading reading = {.content = content, .object = object};
    uint64_t number;

    *content = (struct job_content){0};
    content->from = read_member(&reading, "from");
    content->type = read_member(&reading, "content_type");
    content->progress = read_member(&reading, "progress");
    read_error(&reading);
    if (input_number(json_object_member(object, "status"), 599, &number))
        content->status = (unsigned)number;
    if (input_number(json_object_member(object, "wants"), UINT32_MAX, &number))
        content->wants = (uint32_t)number;
    read_headers(&reading);
    read_exact(&reading, "headers_base64", &content->headers);
    read_exact(&reading, "content_type_base64", &content->type);
    return read_body(&reading);
}

bool job_text_read(struct job_content *content, struct span text)
{
    struct json_object object;

    if (job_content_read(text, content))
        return true;
    if (!json_object_read(&object, text))
        return false;
    (void)job_json_read(content, &object);
    return true;
}

/* --- Writing --- */

/* Chooses how to encode the body in JSON: as JSON if its type allows that and it is valid,
 * otherwise as a string if it is valid UTF-8, otherwise in base64. */
static enum job_body body_as(const struct job_content *content)
{
    bool may_be_json = content->kind == BODY_JSON ||
                       (content->kind == BODY_TEXT && job_content_is_json(content)) ||
                       (content->kind == BODY_ANY && !job_content_is(content, "text/"));
    bool are_bytes =
        content->kind == BODY_BYTES ||
        (content->kind == BODY_ANY && job_content_is(content, "application/octet-stream"));

    if (are_bytes)
        return BODY_BYTES;
    if (may_be_json && json_scan_is_valid(content->body, NULL))
        return BODY_JSON;
    return utf8_is_valid(content->body) ? BODY_TEXT : BODY_BYTES;
}

static void put_base64(struct json_writer *json, struct span body)
{
    char *text = mem_resize(NULL, BASE64_SIZE(body.len));

    base64_encode(BASE64_STANDARD, body.data, body.len, text, BASE64_SIZE(body.len));
    writer_put_string(json, "data", text);
    writer_put_string(json, "encoding", "base64");
    mem_free(text);
}

/* Writes the body as a string, or in base64 if escaping would make the string too long for other
 * nodes to read. */
static void put_text(struct json_writer *json, struct span body)
{
    const struct json_writer before = *json;
    size_t len = json->out->len;

    writer_put_text(json, "data", body);
    if (json->out->len - len <= HTTP_PAYLOAD_MAX_BYTES)
        return;
    *json = before;
    json->out->len = len;
    put_base64(json, body);
}

static bool body_is_quoted(struct span value)
{
    size_t at = 0;

    while (at < value.len && value.data[at] <= ' ')
        at++;
    return at < value.len && value.data[at] == '"';
}

static void put_body(struct json_writer *json, const struct job_content *content)
{
    if (content->written.data != NULL) {
        writer_raw(json, content->written);
        return;
    }
    enum job_body kind = body_as(content);
    /* A string is the body's JSON value if the content type is JSON, and otherwise its text. Mark
     * the exceptions. Released clients reject any new value of `encoding`. */
    if (kind == BODY_TEXT && job_content_is_json(content))
        writer_put_string(json, "format", "text");
    else if (kind == BODY_JSON && body_is_quoted(content->body) && !job_content_is_json(content))
        writer_put_string(json, "format", "json");
    switch (kind) {
    case BODY_JSON: writer_put_raw(json, "data", content->body); break;
    case BODY_TEXT: put_text(json, content->body); break;
    default: put_base64(json, content->body); break;
    }
}

static void put_header_members(struct json_writer *json, struct span headers)
{
    char key[HTTP_FIELD_MAX_BYTES + 1];
    struct span name, value;

    writer_put_object(json, "headers");
    while (job_header_next(&headers, &name, &value)) {
        memcpy(key, name.data, name.len);
        key[name.len] = '\0';
        writer_put_text(json, key, value);
    }
    writer_object_close(json);
}

static void put_head(struct json_writer *json, const struct job_content *content)
{
    if (content->outcome != NULL)
        writer_put_string(json, "outcome", content->outcome);
    if (content->from.len > 0)
        writer_put_text(json, "from", content->from);
    if (content->error.data != NULL)
        writer_put_text(json, "error", content->error);
    if (content->progress.data != NULL)
        writer_put_text(json, "progress", content->progress);
    if (content->status != 0)
        writer_put_number(json, "status", content->status);
    if (content->method.len > 0)
        writer_put_text(json, "method", content->method);
    if (content->path.len > 0)
        writer_put_text(json, "path", content->path);
    if (content->length != 0)
        writer_put_number(json, "length", content->length);
    if (content->type.len > 0)
        writer_put_text(json, "content_type", content->type);
    if (content->headers.len > 0)
        put_header_members(json, content->headers);
}

static bool has_body(const struct job_content *content)
{
    return content->kind != BODY_ANY || content->body.len > 0;
}

void job_json_write_body(struct buffer *out, const struct job_content *content)
{
    struct json_writer json;

    writer_begin(&json, out);
    json.depth = 1; /* the caller has already opened the object */
    if (has_body(content))
        put_body(&json, content);
}

void job_json_put(struct json_writer *json, const struct job_content *content)
{
    put_head(json, content);
    if (has_body(content))
        put_body(json, content);
}

/* Repeats a part of an HTTP request in base64 if JSON cannot express it. */
static void put_exact(struct json_writer *json, const char *name, struct span bytes)
{
    if (utf8_is_valid(bytes))
        return;
    char *text = mem_resize(NULL, BASE64_SIZE(bytes.len));
    base64_encode(BASE64_STANDARD, bytes.data, bytes.len, text, BASE64_SIZE(bytes.len));
    writer_put_string(json, name, text);
    mem_free(text);
}

void job_json_put_job(struct json_writer *json, const struct job_content *content)
{
    put_head(json, content);
    if (content->method.len > 0) {
        put_exact(json, "path_base64", content->path);
        put_exact(json, "content_type_base64", content->type);
        put_exact(json, "headers_base64", content->headers);
    }
    if (has_body(content)) {
        put_body(json, content);
    } else {
        writer_put_raw(json, "data", span_of_text("null"));
        writer_put_bool(json, "empty", true);
    }
}
