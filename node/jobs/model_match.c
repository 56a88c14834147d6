// SPDX-License-Identifier: Apache-2.0
/* model_match.c - compares the name of a model with those that a server lists */
#include "node/jobs/model_match.h"

#include "base/ascii.h"
#include "base/big_endian.h"
#include "base/json_scan.h"
#include "base/model_names.h"

/* Returns true for one character that has Unicode's property White_Space. */
static bool is_space(const uint8_t *bytes, size_t len)
{
    uint64_t code = big_endian_get(bytes, len); /* the UTF-8 bytes, not the code point */

    return bytes[0] != 0 &&
           (code == ' ' || (code >= '\t' && code <= '\r') || code == 0xc285 || code == 0xc2a0 ||
            code == 0xe19a80 || (code >= 0xe28080 && code <= 0xe2808a) || code == 0xe280a8 ||
            code == 0xe280a9 || code == 0xe280af || code == 0xe2819f || code == 0xe38080);
}

static struct span without_spaces(struct span text)
{
    for (size_t len = 1; len <= 3 && len <= text.len;) {
        bool is_first = is_space(text.data, len);
        bool has_space = is_first || is_space(text.data + text.len - len, len);
        if (has_space)
            text = span_of(text.data + (is_first ? len : 0), text.len - len);
        len = has_space ? 1 : len + 1;
    }
    return text;
}

struct span model_match_plain(struct span name)
{
    name = without_spaces(name);
    size_t at = name.len;
    while (at > 0 && name.data[at - 1] != ':')
        at--;
    struct span source = without_spaces(span_of(name.data + at, name.len - at));
    return at > 1 && ascii_equal_nocase(source, span_of_text("local"))
               ? without_spaces(span_of(name.data, at - 1))
               : name;
}

static bool is_similar(struct span wanted, struct span listed)
{
    return ascii_equal_nocase(model_name_shortened(wanted), model_name_shortened(listed));
}

enum model_match model_match_name(struct span wanted, struct span listed, bool is_ollama)
{
    if (span_equal(wanted, listed))
        return MATCH_SAME;
    if (is_similar(wanted, listed))
        return is_ollama ? MATCH_SAME : MATCH_SIMILAR;
    /* Older versions of Ollama reject spaces, and take "local" as the tag of another model. */
    struct span plain = model_match_plain(wanted);
    return plain.len < wanted.len && is_similar(plain, listed) ? MATCH_SIMILAR : MATCH_NONE;
}

enum model_match model_match_list(struct span wanted, struct span names, bool is_ollama)
{
    uint8_t room[2 * MODEL_NAME_MAX_BYTES];
    enum model_match best = MATCH_NONE;
    struct json_members elements;
    struct span value, listed;

    if (wanted.len == 0 || !json_scan_elements_begin(&elements, names))
        return MATCH_NONE;
    while (best != MATCH_SAME && json_scan_elements_next(&elements, &value)) {
        if (value.len > sizeof room || !json_scan_text(value, room, &listed))
            continue;
        enum model_match match = model_match_name(wanted, listed, is_ollama);
        best = match > best ? match : best;
    }
    return best;
}
