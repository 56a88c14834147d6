// SPDX-License-Identifier: Apache-2.0
/* payload.c - encodes the content of jobs and answers in messages: as text, JSON or base64 */
#include "addons/jobs/client/payload.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#define JSON_TYPE "application/json"

static bool begins_with_quote(const char *text)
{
    return text[strspn(text, JSON_TEXT_BLANKS)] == '"';
}

static bool is_json(const char *text, size_t len)
{
    json_auto_t *value = strlen(text) == len ? json_text_read(text, JSON_DECODE_ANY) : NULL;
    return value != NULL;
}

/* --- Encoding --- */

/* Returns true if the JSON can be a member of the message and still arrive unchanged. If not, it
 * must be encoded: the node drops surrounding whitespace, decodes strings, and treats null as no
 * answer. */
static bool survives_as_member(const char *json, size_t len)
{
    return strcspn(json, JSON_TEXT_BLANKS "\"") > 0 && strcmp(json, "null") != 0 &&
           strchr(JSON_TEXT_BLANKS, json[len - 1]) == NULL;
}

void payload_write(FILE *message, const char *bytes, size_t len, enum payload_form form)
{
    bool has_json = form != PAYLOAD_BYTES && is_json(bytes, len);
    if (has_json &&
        (form == PAYLOAD_SHORT ? !begins_with_quote(bytes) : survives_as_member(bytes, len))) {
        fprintf(message, ",\"data\":%s", bytes);
        return;
    }
    auto_free char *value = form != PAYLOAD_BYTES ? json_text_string(bytes, len) : NULL;
    if (value != NULL) {
        fprintf(message, ",\"data\":%s%s", value,
                has_json ? ",\"content_type\":\"" JSON_TYPE "\"" : "");
    } else {
        value = memory_own(malloc(BASE64_SIZE(len)));
        base64_encode(BASE64_STANDARD, bytes, len, value, BASE64_SIZE(len));
        fprintf(message, ",\"encoding\":\"base64\",\"data\":\"%s\"", value);
    }
}

const char *payload_type(const char *bytes, size_t len)
{
    json_auto_t *text = json_stringn(bytes, len);
    return text == NULL ? NULL : is_json(bytes, len) ? JSON_TYPE : "text/plain; charset=utf-8";
}

/* --- Decoding --- */

bool payload_is_json(const json_t *said)
{
    const char *type = json_text_in(said, "content_type");
    size_t len = strcspn(type, "; ");
    bool is_named = (len == strlen(JSON_TYPE) && strncasecmp(type, JSON_TYPE, len) == 0) ||
                    (len > 5 && strncasecmp(type + len - 5, "+json", 5) == 0);
    const char *format = json_text_of(said, "format");
    return !json_is_string(json_object_get(said, "data")) ||
           ((format != NULL ? strcmp(format, "json") == 0 : is_named) &&
            json_object_get(said, "encoding") == NULL);
}

/* Decodes the string in the message's `data` member. */
static char *read_string(const json_t *said, size_t *len)
{
    const json_t *data = json_object_get(said, "data");
    size_t text_len = json_string_length(data);
    char *bytes = memory_own(malloc(text_len + 1));
    if (strcmp(json_text_in(said, "encoding"), "base64") != 0 ||
        !base64_decode(BASE64_STANDARD, json_string_value(data), text_len, bytes, text_len, len)) {
        memcpy(bytes, json_string_value(data), text_len);
        *len = text_len;
    }
    bytes[*len] = '\0';
    return bytes;
}

/* Copies JSON from the text of the message, because parsing and reserializing it could change its
 * numbers. */
char *payload_read_job(const char *message, const json_t *said, size_t *len)
{
    char *value = json_text_member(message, "data");
    if (value == NULL || json_is_true(json_object_get(said, "empty"))) {
        free(value);
        value = memory_own(strdup(""));
    } else if (begins_with_quote(value) && !payload_is_json(said)) {
        free(value);
        return read_string(said, len);
    }
    *len = strlen(value);
    return value;
}
