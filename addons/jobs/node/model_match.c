// SPDX-License-Identifier: Apache-2.0
/* model_match.c - compares the name of a model with those that a server lists */
#include "addons/jobs/node/model_match.h"

#include "addons/jobs/http/model_names.h"
#include "base/ascii.h"
#include "base/json_scan.h"
#include "base/text.h"

/* Returns true if the code point has Unicode's property White_Space. */
static bool is_space(uint32_t code)
{
    return code == ' ' || (code >= '\t' && code <= '\r') || code == 0x85 || code == 0xa0 ||
           code == 0x1680 || (code >= 0x2000 && code <= 0x200a) || code == 0x2028 ||
           code == 0x2029 || code == 0x202f || code == 0x205f || code == 0x3000;
}

/* Removes surrounding spaces. Leaves text that is not UTF-8 unchanged. */
static struct span without_spaces(struct span text)
{
    size_t begin = 0, end = 0;

    for (size_t at = 0; at < text.len;) {
        uint32_t code = text_next(text, &at);
        if (code == TEXT_NO_CHARACTER)
            return text;
        if (!is_space(code))
            end = at;
        else if (end == 0)
            begin = at;
    }
    return span_of(text.data + begin, end > 0 ? end - begin : 0);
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
    /* This is only a similar name, because a server may list a model whose tag is "local". */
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
