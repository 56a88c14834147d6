// SPDX-License-Identifier: Apache-2.0
/* json_summary.c - extracts the short members of a JSON object that is too large to store */
#include "base/json_summary.h"

static void skim_keep(struct json_summary *skim, char byte)
{
    if (skim->is_long)
        return;
    if (skim->len - skim->member_at < JSON_SUMMARY_MEMBER_MAX_BYTES &&
        skim->len < sizeof skim->kept - 1) { /* leave room for the closing brace */
        skim->kept[skim->len++] = byte;
        return;
    }
    skim->is_long = true;
    skim->len = skim->member_at;
}

static void skim_end_member(struct json_summary *skim)
{
    skim_keep(skim, ',');
    skim->member_at = skim->len;
    skim->is_long = false;
}

static void skim_string(struct json_summary *skim, char byte)
{
    if (skim->is_escaped)
        skim->is_escaped = false;
    else if (byte == '\\')
        skim->is_escaped = true;
    else
        skim->is_in_string = byte != '"';
    skim_keep(skim, byte);
}

static void skim_byte(struct json_summary *skim, char byte)
{
    bool opens = byte == '{' || byte == '[', closes = byte == '}' || byte == ']';

    if (skim->is_in_string) {
        skim_string(skim, byte);
    } else if (skim->depth == 0 && opens) {
        skim_keep(skim, byte);
        skim->member_at = skim->len;
        skim->depth = 1;
    } else if (skim->depth == 0) {
        return; /* ignore whitespace; anything else would be invalid */
    } else if (skim->depth == 1 && (closes || byte == ',')) {
        skim_end_member(skim);
        skim->depth = !closes;
    } else {
        skim->is_in_string = byte == '"';
        skim->depth += opens;
        skim->depth -= closes;
        skim_keep(skim, byte);
    }
}

void json_summary_feed(struct json_summary *skim, struct span text)
{
    for (size_t i = 0; i < text.len; i++)
        skim_byte(skim, (char)text.data[i]);
}

struct span json_summary_end(struct json_summary *skim)
{
    if (skim->member_at == 0)
        return span_of_text("{}");
    skim->len = skim->member_at;
    skim->len -= skim->kept[skim->len - 1] == ',';
    skim->kept[skim->len++] = '}';
    return span_of(skim->kept, skim->len);
}
