// SPDX-License-Identifier: Apache-2.0
/* models.c - picks the peers for a request based on the model named in its body */
#include "node/jobs/proxy/models.h"

#include <string.h>

#include "base/json_scan.h"
#include "node/http/http_query.h"

#define MODEL_KEY "\"model\""
/* How many of a model's peers to check for the requested archetype. A few are enough, because peers
 * with the same model usually have the same archetypes. */
#define PEERS_TRIED_MAX 64
/* How many "model" keys to try before giving up. A key is skipped if its value is not a string. */
#define KEYS_TRIED_MAX 16
#define END_BYTES      (256u << 10)
#define KINDS_MAX      16

static bool model_is_there(const struct api *api, struct span archetype, struct span model)
{
    const struct view_archetype *known = view_archetype_find(&api->view, model);
    const struct view_peer *peer;

    if (model.len == 0 || known == NULL)
        return false;
    struct peer_order_place place = peer_order_after(&known->peers, span_of("", 0));
    for (int tries = PEERS_TRIED_MAX; tries > 0; tries--) {
        if ((peer = peer_order_next(&known->peers, &place)) == NULL)
            return false;
        if (view_peer_has(peer, archetype))
            return true;
    }
    return false;
}

/* Reads the string after a key. Returns false if the value is not a string, or is too long. */
static bool read_value(struct span rest, char room[MODEL_ROOM_BYTES], struct span *value)
{
    size_t at = 0, end;

    while (at < rest.len && memchr(" \t\r\n:", rest.data[at], 5) != NULL)
        at++;
    if (at == rest.len || rest.data[at] != '"')
        return false;
    for (end = at + 1; end < rest.len && rest.data[end] != '"'; end++)
        if (end - at > PEER_ARCHETYPE_MAX_BYTES)
            return false;
    return end < rest.len &&
           json_scan_text(span_of(rest.data + at, end + 1 - at), (uint8_t *)room, value);
}

/* Finds the value of "model" by plain text search, since parsing a long body would take too
 * much time. A match inside a string is impossible, because quotes are escaped there. */
static struct span model_search(struct span text, char room[MODEL_ROOM_BYTES])
{
    static const size_t key_len = sizeof MODEL_KEY - 1;
    struct span model;

    for (int tries = KEYS_TRIED_MAX; tries > 0 && text.len > key_len; tries--) {
        const uint8_t *found = memmem(text.data, text.len, MODEL_KEY, key_len);
        if (found == NULL)
            break;
        size_t behind = (size_t)(found - text.data) + key_len;
        text = span_of(text.data + behind, text.len - behind);
        if (read_value(text, room, &model))
            return model;
    }
    return span_of("", 0);
}

/* Returns the model that the request's body names. If the body is long, searches only its beginning
 * and end: clients write the model before or after the messages, which may contain 32 MB of
 * images. */
static struct span model_named(struct span body, char room[MODEL_ROOM_BYTES])
{
    if (body.len <= 2 * END_BYTES)
        return model_search(body, room);
    struct span model = model_search(span_of(body.data, END_BYTES), room);
    return model.len > 0 ? model
                         : model_search(span_of(body.data + body.len - END_BYTES, END_BYTES), room);
}

struct model_choice model_choose(const struct api *api, struct span kinds, struct span body,
                                 char room[MODEL_ROOM_BYTES])
{
    struct model_choice first = {.kind = kinds};
    struct span model = model_named(body, room);

    /* Check first whether `kinds` is the name of a single archetype that contains commas. */
    if (view_archetype_find(&api->view, kinds) != NULL)
        return (struct model_choice){kinds,
                                     model_is_there(api, kinds, model) ? model : first.model};
    for (int tries = KINDS_MAX; tries > 0 && kinds.len > 0; tries--) {
        struct span kind = take_until(&kinds, ',');
        if (model_is_there(api, kind, model))
            return (struct model_choice){kind, model};
        if (first.kind.len > kind.len && view_archetype_find(&api->view, kind) != NULL)
            first.kind = kind;
    }
    return first;
}
