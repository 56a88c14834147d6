// SPDX-License-Identifier: Apache-2.0
/* output.c - prints results: tables for people, JSON for scripts */
#include "tools/client/output.h"

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/secrets.h"

#define COLUMN_LEAST 10 /* columns are never shrunk below this width, which fits their titles */

/* --- Untrusted text --- */

/* Finds the next character that could control a terminal: control characters (C0, DEL, C1), line
 * separators, marks that change the text direction, and invalid UTF-8, which may be a control
 * character in another encoding. Returns its position and sets *code and *len, or returns text.len
 * if there is none. */
static size_t find_unsafe(struct span text, size_t at, uint32_t *code, size_t *len)
{
    while ((at = text_plain_end(text, at)) < text.len) {
        size_t end = at;
        *code = text_next(text, &end);
        *len = *code == TEXT_NO_CHARACTER ? 1 : end - at;
        if (*code == TEXT_NO_CHARACTER || *code < 0x20 || (*code >= 0x7f && *code < 0xa0) ||
            (*code >= 0x2028 && *code <= 0x202e) || (*code >= 0x2066 && *code <= 0x2069))
            break;
        at = end;
    }
    return at;
}

static void clean_bytes(char *text, size_t len)
{
    uint32_t code;
    size_t unsafe_len;
    for (size_t at = 0; (at = find_unsafe(span_of(text, len), at, &code, &unsafe_len)) < len;
         at += unsafe_len)
        memset(text + at, '?', unsafe_len);
}

static char *clean(char *text)
{
    clean_bytes(text, strlen(text));
    return text;
}

char *output_clean(const char *text)
{
    return clean(memory_own(strdup(text)));
}

static void write_clean(FILE *out, const char *text, size_t len)
{
    auto_free char *copy = memory_own(malloc(len + 1));
    memcpy(copy, text, len);
    clean_bytes(copy, len);
    fwrite(copy, 1, len, out);
}

void output_text(const char *text, size_t len)
{
    write_clean(stdout, text, len);
}

void output_bytes(FILE *out, const char *bytes, size_t len)
{
    if (!isatty(fileno(out))) {
        fwrite(bytes, 1, len, out);
        return;
    }
    for (size_t at = 0, end; at < len; at = end + 1) {
        for (end = at; end < len && bytes[end] != '\n' && bytes[end] != '\t';)
            end++;
        write_clean(out, bytes + at, end - at);
        if (end < len)
            putc(bytes[end], out);
    }
}

static void write_line(FILE *out, const char *begin, const char *format, va_list arguments)
{
    auto_free char *text = NULL;
    if (vasprintf(&text, format, arguments) < 0)
        abort();
    fprintf(out, "%s%s\n", begin, clean(out == stderr ? secrets_hide_in(text) : text));
}

void output_say(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    write_line(stderr, "aurora: ", format, arguments);
    va_end(arguments);
}

void output_tell(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    write_line(stdout, "", format, arguments);
    va_end(arguments);
}

/* --- Tables --- */

void output_clock(void)
{
    struct timespec now;
    struct tm parts;
    char clock[16];
    clock_gettime(CLOCK_REALTIME, &now);
    localtime_r(&now.tv_sec, &parts);
    strftime(clock, sizeof clock, "%H:%M:%S", &parts);
    printf("%s.%03d ", clock, (int)(now.tv_nsec / 1000000));
}

static char *list_text(const json_t *list)
{
    char *all = NULL;
    size_t index, len;
    json_t *item;
    FILE *out = memory_own(open_memstream(&all, &len));
    json_array_foreach(list, index, item) {
        auto_free char *cell = output_cell(item);
        fprintf(out, "%s%s", index == 0 ? "" : ",", cell);
    }
    fclose(out);
    return memory_own(all);
}

char *output_cell(const json_t *value)
{
    char number[64];
    if (json_is_string(value))
        return output_clean(json_string_value(value));
    if (json_is_boolean(value))
        return memory_own(strdup(json_is_true(value) ? "yes" : "no"));
    if (json_is_integer(value)) {
        snprintf(number, sizeof number, "%lld", (long long)json_integer_value(value));
        return memory_own(strdup(number));
    }
    if (json_is_real(value)) {
        snprintf(number, sizeof number, "%.1f", json_real_value(value));
        return memory_own(strdup(number));
    }
    if (json_is_array(value))
        return list_text(value);
    if (json_is_object(value))
        return clean(memory_own(json_dumps(value, JSON_COMPACT)));
    return memory_own(strdup("-"));
}

static const json_t *at_path(const json_t *object, const char *path)
{
    char part[64];
    while (object != NULL && *path != '\0') {
        size_t len = strcspn(path, ".");
        assert(len < sizeof part);
        memcpy(part, path, len);
        part[len] = '\0';
        object = json_object_get(object, part);
        path += len + (path[len] == '.');
    }
    return object;
}

size_t output_width(const char *text)
{
    size_t width = 0;
    for (; *text != '\0'; text++)
        width += ((unsigned char)*text & 0xc0) != 0x80;
    return width;
}

static void print_padded(const char *text, size_t width, bool is_last)
{
    size_t own_width = output_width(text);
    int padding = is_last || own_width >= width ? 0 : (int)(width - own_width);
    printf("%s%*s%s", text, padding, "", is_last ? "\n" : "  ");
}

static void widths_of(const json_t *rows, const struct column *columns, size_t count,
                      size_t *widths)
{
    size_t index;
    json_t *row;
    for (size_t c = 0; c < count; c++)
        widths[c] = output_width(columns[c].title);
    json_array_foreach(rows, index, row) {
        for (size_t c = 0; c < count; c++) {
            auto_free char *cell = output_cell(at_path(row, columns[c].key));
            size_t width = output_width(cell);
            widths[c] = width > widths[c] ? width : widths[c];
        }
    }
}

/* Shrinks the widest columns until the table fits. Never shrinks the first two, since a truncated
 * name or address is useless. */
static void fit_widths(size_t *widths, size_t count, size_t most)
{
    for (;;) {
        size_t all = 2 * (count - 1), widest = count - 1;
        for (size_t c = 0; c < count; c++) {
            all += widths[c];
            if (c > 1 && widths[c] > widths[widest])
                widest = c;
        }
        if (all <= most || widths[widest] <= COLUMN_LEAST)
            return;
        widths[widest]--;
    }
}

/* Returns a cell's text, truncated to `width` characters with "…" at the end. The caller frees
 * it. */
static char *cell_text(const json_t *row, const char *key, size_t width)
{
    char *text = output_cell(at_path(row, key));
    size_t len = 0;
    if (output_width(text) <= width)
        return text;
    for (size_t left = width; left > 0; len++)
        left -= ((unsigned char)text[len + 1] & 0xc0) != 0x80;
    while (len > 0 && ((unsigned char)text[--len] & 0xc0) == 0x80)
        ;
    char *cut = memory_format("%.*s…", (int)len, text);
    free(text);
    return cut;
}

void output_table(const json_t *rows, const struct column *columns, size_t count)
{
    output_narrow_table(rows, columns, count, SIZE_MAX);
}

void output_narrow_table(const json_t *rows, const struct column *columns, size_t count,
                         size_t width)
{
    size_t widths[TABLE_COLUMNS_MAX];
    size_t index;
    json_t *row;
    assert(count <= TABLE_COLUMNS_MAX);
    widths_of(rows, columns, count, widths);
    fit_widths(widths, count, width);
    for (size_t c = 0; c < count; c++)
        print_padded(columns[c].title, widths[c], c + 1 == count);
    json_array_foreach(rows, index, row) {
        for (size_t c = 0; c < count; c++) {
            auto_free char *cell = cell_text(row, columns[c].key, widths[c]);
            print_padded(cell, widths[c], c + 1 == count);
        }
    }
}

void output_fields(const json_t *object, const struct column *columns, size_t count)
{
    size_t width = 0;
    for (size_t c = 0; c < count; c++)
        width = output_width(columns[c].title) > width ? output_width(columns[c].title) : width;
    for (size_t c = 0; c < count; c++) {
        auto_free char *cell = output_cell(at_path(object, columns[c].key));
        print_padded(columns[c].title, width, false);
        printf("%s\n", cell);
    }
}

void output_trouble(const json_t *answer)
{
    const char *text = json_string_value(at_path(answer, "trouble.text"));
    fflush(stdout);
    if (text != NULL)
        output_say("%s", text);
}

/* --- JSON --- */

void output_raw(const char *json)
{
    struct span text = span_of_text(json);
    bool is_terminal = isatty(STDOUT_FILENO);
    uint32_t code;
    size_t begin = 0, at, len;
    while (is_terminal && (at = find_unsafe(text, begin, &code, &len)) < text.len) {
        fwrite(json + begin, 1, at - begin, stdout);
        begin = at + len;
        if (code == '\n' || code == '\t')
            putchar((int)code);
        else if (code == TEXT_NO_CHARACTER)
            putchar('?');
        else
            printf("\\u%04x", (unsigned)code);
    }
    fputs(json + begin, stdout);
    putchar('\n');
}

static void output_json_as(const char *text, bool is_indented)
{
    auto_free char *json = NULL;
    size_t len;
    FILE *out = memory_own(open_memstream(&json, &len));
    json_text_write(out, text, is_indented);
    fclose(out);
    output_raw(json);
}

void output_line(const char *text)
{
    output_json_as(text, false);
}

void output_json(const char *text)
{
    output_json_as(text, true);
}
