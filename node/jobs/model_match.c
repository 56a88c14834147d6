// SPDX-License-Identifier: Apache-2.0
/* model_match.c - compares the name of a model with those that a server lists */
#include "node/jobs/model_match.h"

#include "base/ascii.h"
#include "base/json_scan.h"
#include "base/model_names.h"

struct span model_match_without_source(struct span name)
{
    const struct span source = span_of_text(":local");

    if (name.len > source.len &&
        ascii_equal_nocase(span_of(name.data + name.len - source.len, source.len), source))
        name.len -= source.len;
    return name;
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
    /* In older versions of Ollama, "local" is an ordinary tag, and names another model. */
    struct span plain = model_match_without_source(wanted);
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
