// SPDX-License-Identifier: Apache-2.0
/* agent_profile.c - condenses an A2A agent card into metadata, by which searches find the peer */
#include "addons/jobs/proxy/agent_profile.h"

#include <string.h>

#include "base/ascii.h"
#include "base/buffer.h"
#include "gossip/base/limits.h"
#include "tools/client/json_text.h"

/* Limits that leave about half of the metadata for the skills. */
#define NAME_MAX_BYTES  48
#define ABOUT_MAX_BYTES 160
/* Shorter words in a sentence say little, and would use up the room. */
#define WORD_MIN_BYTES 4

static size_t room_left(const json_t *metadata, const char *key, size_t max_bytes)
{
    size_t used = json_dumpb(metadata, NULL, 0, JSON_COMPACT) + strlen(",\"\":\"\"") + strlen(key);
    return used < max_bytes ? max_bytes - used : 0;
}

static bool is_word_byte(uint8_t byte)
{
    return byte >= 0x80 || (byte >= '0' && byte <= '9') ||
           (ascii_lower(byte) >= 'a' && ascii_lower(byte) <= 'z');
}

/* Removes and returns the first word, which is empty at the end of the text. */
static struct span word_take(struct span *text)
{
    size_t at = 0, end;
    while (at < text->len && !is_word_byte(text->data[at]))
        at++;
    for (end = at; end < text->len && is_word_byte(text->data[end]);)
        end++;
    struct span word = span_of(text->data + at, end - at);
    *text = span_of(text->data + end, text->len - end);
    return word;
}

static bool word_is_in(struct span word, struct span text)
{
    while (text.len > 0)
        if (ascii_equal_nocase(word_take(&text), word))
            return true;
    return false;
}

/* Sets a member to the beginning of a text: whole words if possible, and nothing that needs an
 * escape. */
static void put_beginning(json_t *metadata, const char *key, const char *text, size_t limit,
                          size_t max_bytes)
{
    char plain[ABOUT_MAX_BYTES];
    size_t room = room_left(metadata, key, max_bytes), len = strlen(text);
    room = room < limit ? room : limit;
    if (len > room) {
        for (len = room; len > 0 && text[len] != ' ';)
            len--;
        for (len = len > room / 2 ? len : room; len > 0 && (text[len] & 0xc0) == 0x80;)
            len--;
    }
    for (size_t i = 0; i < len; i++)
        plain[i] = (char)((uint8_t)text[i] < ' ' || text[i] == '\\' ? ' '
                          : text[i] == '"'                          ? '\''
                                                                    : text[i]);
    if (len > 0)
        json_object_set_new(metadata, key, json_stringn(plain, len));
}

struct keywords {
    struct buffer text;
    struct span about; /* its words need not be repeated */
};

static void keywords_add_text(struct keywords *keywords, const json_t *value, size_t min_bytes)
{
    struct buffer *all = &keywords->text;
    struct span text = span_of(json_string_value(value), json_string_length(value));
    while (text.len > 0) {
        struct span word = word_take(&text);
        if (word.len < min_bytes || all->len + 1 + word.len > all->max ||
            word_is_in(word, buffer_span(all)) || word_is_in(word, keywords->about))
            continue;
        buffer_add_text(all, all->len > 0 ? " " : "");
        buffer_add_span(all, word);
    }
}

/* Adds the new words of one member, a string or an array of strings, of every skill. */
static void keywords_add(struct keywords *keywords, const json_t *card, const char *member,
                         size_t min_bytes)
{
    json_t *skill, *item;
    size_t i, j;
    json_array_foreach(json_object_get(card, "skills"), i, skill) {
        keywords_add_text(keywords, json_object_get(skill, member), min_bytes);
        json_array_foreach(json_object_get(skill, member), j, item)
            keywords_add_text(keywords, item, min_bytes);
    }
}

void agent_profile_add(json_t *metadata, const json_t *own, const json_t *card, size_t max_bytes)
{
    char room[PEER_METADATA_MAX_BYTES];
    if (json_object_get(own, "name") == NULL)
        put_beginning(metadata, "name", json_text_in(card, "name"), NAME_MAX_BYTES, max_bytes);
    if (json_object_get(own, "about") == NULL)
        put_beginning(metadata, "about", json_text_in(card, "description"), ABOUT_MAX_BYTES,
                      max_bytes);
    if (json_object_get(own, "keywords") != NULL)
        return;
    struct keywords keywords = {.about = span_of_text(json_text_in(metadata, "about"))};
    buffer_init_in(&keywords.text, room, room_left(metadata, "keywords", max_bytes));
    keywords_add(&keywords, card, "name", 2);
    keywords_add(&keywords, card, "tags", 2);
    keywords_add(&keywords, card, "description", WORD_MIN_BYTES);
    keywords_add_text(&keywords, json_object_get(card, "description"), WORD_MIN_BYTES);
    keywords_add(&keywords, card, "examples", WORD_MIN_BYTES);
    if (keywords.text.len > 0)
        json_object_set_new(metadata, "keywords", json_stringn(room, keywords.text.len));
}
