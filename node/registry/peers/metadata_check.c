// SPDX-License-Identifier: Apache-2.0
/* metadata_check.c - refuses metadata that JSON parsers disagree on */
#include "node/registry/peers/metadata_check.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "base/json_scan.h"
#include "crypto/hash.h"

/* Numbers that are shorter than this and have no exponent always fit in a double. */
#define NUMBER_SAFE_BYTES 300

/* A stack of the member names seen so far in each open object, innermost object last. */
struct names {
    uint64_t hashes[METADATA_KEYS_MAX];
    size_t count;
    uint8_t room[PEER_METADATA_MAX_BYTES + 1]; /* too large for the stack of each level */
};

uint64_t metadata_key_hash(struct span key)
{
    static const uint8_t no_secret[HASH_SHORT_KEY_BYTES];

    return hash_short(key.data, key.len, no_secret);
}

/* Decodes a string. Refuses unpaired surrogates, because many languages cannot encode them. */
static const char *text_check(struct span string, uint8_t room[PEER_METADATA_MAX_BYTES],
                              struct span *text)
{
    assert(string.len <= PEER_METADATA_MAX_BYTES);
    return json_scan_text(string, room, text) ? NULL : "a string contains an unpaired surrogate";
}

static const char *member_name_check(struct names *names, size_t from, struct span key)
{
    struct span name;
    const char *fault = text_check(key, names->room, &name);

    if (fault != NULL)
        return fault;
    if (name.len > 0 && memchr(name.data, '\0', name.len) != NULL)
        return "a key contains U+0000";
    uint64_t hash = metadata_key_hash(name);
    for (size_t i = from; i < names->count; i++)
        if (names->hashes[i] == hash)
            return "a key appears more than once";
    assert(names->count < METADATA_KEYS_MAX);
    names->hashes[names->count++] = hash;
    return NULL;
}

static const char *number_check(struct span number, char text[PEER_METADATA_MAX_BYTES + 1])
{
    if (number.len < NUMBER_SAFE_BYTES && memchr(number.data, 'e', number.len) == NULL &&
        memchr(number.data, 'E', number.len) == NULL)
        return NULL;
    memcpy(text, number.data, number.len);
    text[number.len] = '\0';
    return isinf(strtod(text, NULL)) ? "a number is out of range" : NULL;
}

static const char *check(struct names *names, struct span value, size_t depth);

static const char *object_check(struct names *names, struct span object, size_t depth)
{
    struct json_members members;
    struct json_member member;
    const char *fault = NULL;
    size_t from = names->count;

    json_scan_members_begin(&members, object);
    while (fault == NULL && json_scan_members_next(&members, &member)) {
        fault = member_name_check(names, from, member.key);
        if (fault == NULL)
            fault = check(names, member.value, depth + 1);
    }
    names->count = from;
    return fault;
}

static const char *array_check(struct names *names, struct span array, size_t depth)
{
    struct json_members elements;
    struct span value;
    const char *fault = NULL;

    json_scan_elements_begin(&elements, array);
    while (fault == NULL && json_scan_elements_next(&elements, &value))
        fault = check(names, value, depth + 1);
    return fault;
}

static const char *check(struct names *names, struct span value, size_t depth)
{
    struct span text;

    assert(value.len > 0);
    static_assert(PEER_METADATA_DEPTH_MAX == 256, "the message states the limit");
    if (depth >= PEER_METADATA_DEPTH_MAX && (value.data[0] == '{' || value.data[0] == '['))
        return "is nested more than 256 levels deep";
    switch (value.data[0]) {
    case '{': return object_check(names, value, depth);
    case '[': return array_check(names, value, depth);
    case '"': return text_check(value, names->room, &text);
    case 't':
    case 'f':
    case 'n': return NULL;
    default: return number_check(value, (char *)names->room);
    }
}

const char *metadata_check(struct span metadata)
{
    struct names names;

    assert(metadata.len <= PEER_METADATA_MAX_BYTES);
    names.count = 0;
    return check(&names, metadata, 0);
}
