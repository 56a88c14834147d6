// SPDX-License-Identifier: Apache-2.0
/* json_text.c - edits JSON as text, to keep all digits of its numbers */
#include "tools/client/json_text.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/hex.h"
#include "tools/client/memory.h"

#define DIGITS "+-.0123456789eE"

/* Returns the length of the next token: a string, number, literal or punctuation mark. */
static size_t token_len(const char *token)
{
    size_t len = 1;
    if (*token != '"') {
        len = strcspn(token, JSON_TEXT_BLANKS "{}[]:,\"");
        return len > 0 ? len : 1;
    }
    while (token[len] != '"' && token[len] != '\0')
        len += token[len] == '\\' && token[len + 1] != '\0' ? 2 : 1;
    return len + (token[len] == '"');
}

static bool is_too_large(const char *token, size_t len)
{
    if (strspn(token, DIGITS) != len)
        return false;
    errno = 0;
    if (strspn(token, "+-0123456789") < len)
        (void)strtod(token, NULL);
    else
        (void)strtoll(token, NULL, 10);
    return errno == ERANGE;
}

/* Returns the value of the \uXXXX escape at the start of the text, or -1 if there is none. */
static int escaped_code(const char *text, size_t len)
{
    uint8_t code[2];
    bool is_one = len >= 6 && text[0] == '\\' && text[1] == 'u' && hex_decode(text + 2, 4, code, 2);
    return is_one ? code[0] << 8 | code[1] : -1;
}

/* Copies a JSON string, with U+FFFD in place of characters that nodes accept but jansson rejects:
 * lone surrogates, which appear when a program splits a string in the middle of a character, and
 * NULs in member names. */
static void write_string(FILE *out, const char *string, size_t len, bool is_name)
{
    size_t step;
    for (size_t at = 0; at < len; at += step) {
        int code = escaped_code(string + at, len - at);
        int next = code >= 0 ? escaped_code(string + at + 6, len - at - 6) : -1;
        bool is_pair = code >= 0xd800 && code < 0xdc00 && next >= 0xdc00 && next < 0xe000;
        bool is_refused = (code >= 0xd800 && code < 0xe000 && !is_pair) || (code == 0 && is_name);
        step = is_pair ? 12 : code >= 0 ? 6 : string[at] == '\\' ? 2 : 1;
        if (is_refused)
            fputs("\\ufffd", out);
        else
            fwrite(string + at, 1, step, out);
    }
}

/* Returns true if jansson can parse the text as it is. */
static bool is_readable(const char *text)
{
    size_t len;
    for (; *text != '\0'; text += len) {
        len = token_len(text);
        if (*text == '"' ? memmem(text, len, "\\u", 2) != NULL : is_too_large(text, len))
            return false;
    }
    return true;
}

json_t *json_text_read(const char *text, size_t flags)
{
    if (is_readable(text))
        return json_loads(text, flags | JSON_ALLOW_NUL, NULL);
    auto_free char *readable = NULL;
    size_t readable_len, len;
    FILE *out = memory_own(open_memstream(&readable, &readable_len));
    for (; *text != '\0'; text += len) {
        len = token_len(text);
        const char *quote = is_too_large(text, len) ? "\"" : "";
        fputs(quote, out);
        if (*text == '"' && memmem(text, len, "\\u", 2) != NULL)
            write_string(out, text, len, text[len + strspn(text + len, JSON_TEXT_BLANKS)] == ':');
        else
            fwrite(text, 1, len, out);
        fputs(quote, out);
    }
    fclose(out);
    return json_loads(readable, flags | JSON_ALLOW_NUL, NULL);
}

char *json_text_member(const char *object, const char *name)
{
    const char *value = NULL, *found = NULL, *last = "";
    size_t len, found_len = 0, last_len = 0, name_len = strlen(name);
    int depth = 0;
    for (const char *at = object + strspn(object, JSON_TEXT_BLANKS); *at != '\0';
         at += len + strspn(at + len, JSON_TEXT_BLANKS)) {
        len = token_len(at);
        if (depth == 1 && value != NULL && (*at == ',' || *at == '}')) {
            found = value;
            found_len = (size_t)(at - value);
            value = NULL;
        }
        if (depth == 1 && *at == ':' && last_len == name_len + 2 &&
            strncmp(last + 1, name, name_len) == 0)
            value = at + 1;
        depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        last = at;
        last_len = len;
    }
    return found == NULL ? NULL : memory_own(strndup(found, found_len));
}

char *json_text_item(const char *array, size_t index)
{
    const char *item = NULL;
    size_t len;
    int depth = 0;
    for (const char *at = array + strspn(array, JSON_TEXT_BLANKS); *at != '\0';
         at += len + strspn(at + len, JSON_TEXT_BLANKS)) {
        len = token_len(at);
        if (depth == 1 && *at == ']' && item + strspn(item, JSON_TEXT_BLANKS) == at)
            return NULL; /* the array is empty */
        if (depth == 1 && (*at == ',' || *at == ']') && index-- == 0)
            return memory_own(strndup(item, (size_t)(at - item)));
        depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        if (depth == 1 && (*at == ',' || *at == '['))
            item = at + 1;
    }
    return NULL;
}

char *json_text_string(const char *text, size_t len)
{
    json_auto_t *string = json_stringn(text, len);
    return string != NULL ? json_dumps(string, JSON_ENCODE_ANY) : NULL;
}

char *json_text_value(const char *text, size_t len)
{
    char *own = memory_own(strndup(text, len));
    json_auto_t *value = strlen(own) == len ? json_text_read(own, JSON_DECODE_ANY) : NULL;
    if (value != NULL)
        return own;
    free(own);
    return json_text_string(text, len);
}

static void new_line(FILE *out, int depth, bool is_indented)
{
    if (is_indented)
        fprintf(out, "\n%*s", 2 * depth, "");
}

void json_text_write(FILE *out, const char *text, bool is_indented)
{
    int depth = 0;
    size_t len;
    for (text += strspn(text, JSON_TEXT_BLANKS); *text != '\0';
         text += len + strspn(text + len, JSON_TEXT_BLANKS)) {
        bool opens = *text == '{' || *text == '[', closes = *text == '}' || *text == ']';
        const char *next = text + 1 + strspn(text + 1, JSON_TEXT_BLANKS);
        len = token_len(text);
        /* keep empty objects and arrays on one line */
        if (opens && (*next == '}' || *next == ']')) {
            fprintf(out, "%c%c", *text, *next);
            len = (size_t)(next + 1 - text);
            continue;
        }
        if (closes)
            new_line(out, --depth, is_indented);
        fwrite(text, 1, len, out);
        if (opens)
            new_line(out, ++depth, is_indented);
        else if (*text == ',')
            new_line(out, depth, is_indented);
        else if (*text == ':' && is_indented)
            fputc(' ', out);
    }
}
