// SPDX-License-Identifier: Apache-2.0
/* listed.c - the list of all access tokens, without the tokens themselves */
#include "node/registry/access/listed.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/digits.h"
#include "base/input.h"
#include "base/json_scan.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "crypto/hash.h"

#define TOKEN_HASH_BYTES 16

/* --- Entries --- */

static void listed_write_with(const struct claims *claims, const char *hash, const char *rights,
                              struct buffer *out)
{
    struct json_writer json;

    writer_begin(&json, out);
    writer_object_open(&json);
    if (claims->name[0] != '\0')
        writer_put_string(&json, "name", claims->name);
    writer_put_number(&json, "made", claims->made_s);
    writer_put_string(&json, "hash", hash);
    writer_put_string(&json, "can", rights);
    writer_object_close(&json);
    writer_end(&json);
}

void listed_write(const struct claims *claims, struct span token, char text[LISTED_TEXT_SIZE])
{
    char hash_text[BASE64_SIZE(TOKEN_HASH_BYTES)], rights[CLAIMS_RIGHTS_SIZE];
    struct buffer out;
    struct hash hash;
    size_t most = SIZE_MAX;

    hash_of("listed-token", token.data, token.len, &hash);
    base64_encode(BASE64_URL, hash.bytes, TOKEN_HASH_BYTES, hash_text, sizeof hash_text);
    do {
        size_t count = claims_rights(claims->scope, most, rights);

        most = count > 0 ? count - 1 : 0;
        buffer_init_in(&out, text, LISTED_TEXT_SIZE - 1);
        listed_write_with(claims, hash_text, rights, &out);
    } while (out.is_full); /* the loop always ends, because an entry without any rights fits */
    text[out.len] = '\0';
}

bool listed_read(const char *text, struct claims *claims)
{
    struct span all = span_of_text(text);

    memset(claims, 0, sizeof *claims);
    return json_scan_is_valid(all, NULL) &&
           claims_take_text(json_scan_member(all, "name"), claims->name, CLAIMS_NAME_MAX_BYTES) &&
           claims_take_text(json_scan_member(all, "can"), claims->scope, CLAIMS_SCOPE_MAX_BYTES) &&
           claims->scope[0] != '\0' && json_scan_member(all, "hash").len > 0 &&
           digits_read(json_scan_member(all, "made"), UINT32_MAX, &claims->made_s);
}

bool listed_is_lasting(const struct listed *listed, const struct known_keys *known)
{
    uint8_t newest = known_keys_newest(known);

    return newest != 0 && (listed->keys & newest) == newest;
}

/* --- The list --- */

static bool listed_is_short(const struct listed *listed)
{
    struct claims claims;
    uint64_t ends_s;

    return claims_id_read(span_of_text(listed->id), &ends_s) &&
           listed_read(listed->text, &claims) && ends_s <= claims.made_s + LISTED_SHORT_S;
}

static bool listed_has_expired(const struct listed *listed, uint64_t now_s)
{
    uint64_t ends_s;

    return !claims_id_read(span_of_text(listed->id), &ends_s) || ends_s <= now_s;
}

bool listed_is_over(const struct listed *listed, uint64_t now_s)
{
    uint64_t week_ago_s = now_s > LISTED_EXPIRED_S ? now_s - LISTED_EXPIRED_S : 0;

    return listed_has_expired(listed, now_s) &&
           (listed_has_expired(listed, week_ago_s) || listed_is_short(listed));
}

void token_list_free(struct token_list *list)
{
    while (list->count > 0)
        mem_free(list->all[--list->count]);
    mem_free(list->all);
    *list = (struct token_list){0};
}

static size_t listed_place(const struct token_list *list, const char *id, const char *text)
{
    size_t low = 0, high = list->count;

    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = strcmp(list->all[middle]->id, id);

        if (order < 0 || (order == 0 && strcmp(list->all[middle]->text, text) < 0))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

size_t token_list_place(const struct token_list *list, const char *id)
{
    return listed_place(list, id, "");
}

bool token_list_has(const struct token_list *list, const char *id)
{
    size_t at = token_list_place(list, id);

    return at < list->count && strcmp(list->all[at]->id, id) == 0;
}

struct listed *token_list_find(const struct token_list *list, const char *id, const char *text)
{
    size_t at = listed_place(list, id, text);
    struct listed *found = at < list->count ? list->all[at] : NULL;
    bool is_it = found != NULL && strcmp(found->id, id) == 0 && strcmp(found->text, text) == 0;

    return is_it ? found : NULL;
}

/* Removes the entry of one revoked token, if there is one. Such entries stay until their slot is
 * needed, because they show whose token was revoked. */
static bool token_list_evict(struct token_list *list, const struct revoked *revoked,
                             bool must_be_short)
{
    for (size_t i = 0; i < list->count; i++) {
        struct listed *listed = list->all[i];

        if (!revoked_has(revoked, listed->id) || (must_be_short && !listed_is_short(listed)))
            continue;
        list->short_count -= listed_is_short(listed);
        mem_free(listed);
        memmove(list->all + i, list->all + i + 1, (--list->count - i) * sizeof(struct listed *));
        return true;
    }
    return false;
}

struct listed *token_list_add(struct token_list *list, const struct revoked *revoked,
                              const char *id, const char *text)
{
    struct listed *made = mem_alloc(sizeof *made);

    snprintf(made->id, sizeof made->id, "%s", id);
    snprintf(made->text, sizeof made->text, "%s", text);
    bool is_brief = listed_is_short(made);
    bool has_too_many_short = is_brief && list->short_count == LISTED_SHORT_MAX;
    if ((list->count == LISTED_MAX || has_too_many_short) &&
        (revoked_has(revoked, id) || !token_list_evict(list, revoked, has_too_many_short))) {
        mem_free(made);
        return NULL;
    }
    size_t at = listed_place(list, id, text);
    if (list->count == list->room) {
        list->room = 2 * list->room + 8;
        list->all = mem_resize(list->all, list->room * sizeof(struct listed *));
    }
    memmove(list->all + at + 1, list->all + at, (list->count++ - at) * sizeof(struct listed *));
    list->all[at] = made;
    list->short_count += is_brief;
    return made;
}

void token_list_expire(struct token_list *list, uint64_t now_s)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++) {
        struct listed *listed = list->all[i];
        bool must_make_room = i == 0 && list->count == LISTED_MAX;

        if (listed->keys != 0 && !listed_is_over(listed, now_s) &&
            !(must_make_room && listed_has_expired(listed, now_s))) {
            list->all[kept++] = listed;
            continue;
        }
        list->short_count -= listed_is_short(listed);
        mem_free(listed);
    }
    list->count = kept;
}

/* --- Changing keys --- */

/* Converts a set of keys from positions in the old list to positions in the new one. */
static uint8_t keys_in(uint8_t keys, const struct known_keys *was, const struct known_keys *now)
{
    unsigned found = 0;

    for (size_t i = 0; i < now->count; i++) {
        size_t place = known_keys_find(was, now->keys[i].name);

        if (place < was->count && (keys >> place & 1))
            found |= 1u << i;
    }
    return (uint8_t)found;
}

/* Updates the entries after the cluster's keys have changed.
 *
 * If the newest key vouched for an entry, all current keys now vouch for it, so it survives the
 * removal of any of them.
 *
 * The exception is when this node does not know the new first key. The cluster has then rotated its
 * keys while we were away, and someone with an old key could have added tokens here. In that case,
 * we rely on the list from other nodes. */
void token_list_follow(struct token_list *list, const struct known_keys *was,
                       const struct known_keys *now)
{
    bool goes_on = now->count > 0 && known_keys_find(was, now->keys[0].name) < was->count;

    for (size_t i = 0; i < list->count; i++) {
        struct listed *listed = list->all[i];

        listed->keys = goes_on && listed_is_lasting(listed, was) ? known_keys_all(now)
                                                                 : keys_in(listed->keys, was, now);
    }
}

/* --- File format ---
 *
 *  history NAME SINCE
 *  key NAME SINCE
 *  token ID NAME,NAME TEXT */

void token_list_write(const struct token_list *list, const struct known_keys *known,
                      struct buffer *out)
{
    char line[96];

    for (size_t i = 0; i < known->history_count; i++) {
        snprintf(line, sizeof line, "history %s %" PRIu64 "\n", known->history[i].name,
                 known->history[i].since_s);
        buffer_add_text(out, line);
    }
    for (size_t i = 0; i < known->count; i++) {
        snprintf(line, sizeof line, "key %s %" PRIu64 "\n", known->keys[i].name,
                 known->keys[i].since_s);
        buffer_add_text(out, line);
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct listed *listed = list->all[i];

        snprintf(line, sizeof line, "token %s ", listed->id);
        buffer_add_text(out, line);
        for (size_t j = 0, count = 0; j < known->count; j++) {
            if (!(listed->keys >> j & 1))
                continue;
            buffer_add_text(out, count++ > 0 ? "," : "");
            buffer_add_text(out, known->keys[j].name);
        }
        buffer_add_text(out, " ");
        buffer_add_text(out, listed->text);
        buffer_add_text(out, "\n");
    }
}

/* Moves the text before the next space or comma to `out`. Returns false if it is empty, too long,
 * or contains a NUL. */
static bool word_take(struct span *rest, char *out, size_t size)
{
    size_t len = 0;

    while (len < rest->len && rest->data[len] != ' ' && rest->data[len] != ',')
        len++;
    if (len == 0 || len >= size || memchr(rest->data, '\0', len) != NULL)
        return false;
    memcpy(out, rest->data, len);
    out[len] = '\0';
    len += len < rest->len;
    *rest = span_of(rest->data + len, rest->len - len);
    return true;
}

static void known_key_read(struct known_keys *known, struct span line, bool is_current)
{
    struct known_key key;

    if (!word_take(&line, key.name, sizeof key.name) ||
        !digits_read(line, UINT32_MAX, &key.since_s))
        return;
    known_keys_remember(known, &key);
    if (is_current && known->count < SEAL_KEYS_MAX)
        known->keys[known->count++] = key;
}

static void listed_token_read(struct token_list *list, const struct known_keys *known,
                              struct span line)
{
    char id[CLAIMS_ID_SIZE], name[HEX_SIZE(SEAL_TAG_BYTES)], text[LISTED_TEXT_SIZE];
    struct claims claims;
    uint64_t ends_s;
    unsigned keys = 0;

    if (!word_take(&line, id, sizeof id) || !claims_id_read(span_of_text(id), &ends_s))
        return;
    while (line.len > 0 && line.data[0] != '{' && word_take(&line, name, sizeof name))
        if (known_keys_find(known, name) < known->count)
            keys |= 1u << known_keys_find(known, name);
    if (keys == 0 || line.len >= sizeof text)
        return;
    memcpy(text, line.data, line.len);
    text[line.len] = '\0';
    struct listed *listed = listed_read(text, &claims) && token_list_find(list, id, text) == NULL
                                ? token_list_add(list, &(struct revoked){0}, id, text)
                                : NULL;
    if (listed != NULL)
        listed->keys = (uint8_t)keys;
}

void token_list_read(struct token_list *list, struct known_keys *known, struct span text)
{
    struct input_lines lines = {.rest = text};
    struct span line;
    char kind[8];

    while (input_lines_next(&lines, &line)) {
        if (!word_take(&line, kind, sizeof kind))
            continue;
        if (strcmp(kind, "key") == 0 || strcmp(kind, "history") == 0)
            known_key_read(known, line, strcmp(kind, "key") == 0);
        if (strcmp(kind, "token") == 0)
            listed_token_read(list, known, line);
    }
}
