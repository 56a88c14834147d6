// SPDX-License-Identifier: Apache-2.0
/* model_list.c - merges the model lists of several machines (OpenAI's or Ollama's format) */
#include "node/jobs/proxy/model_list.h"

#include <string.h>

#include "base/json_object.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "node/jobs/job_request.h"
#include "node/jobs/proxy/url_answer.h"

/* How long to wait for each peer's list of models. */
#define LIST_MS 5000
/* Limit for the total size of all peers' model lists. A list of 100 models takes about 30 KB. */
#define LISTS_MAX_BYTES (4u << 20)
#define NAMES_MAX_BYTES (64u << 10)

/* For each format: the URL path of the list, the name of the array of models, and the member that
 * holds a model's name. */
static const struct list_kind {
    const char *path, *members, *name;
} kinds[] = {{"/v1/models", "data", "id"}, {"/api/tags", "models", "name"}};

static const struct list_kind *kind_asked(struct span path)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (span_equal(path, span_of_text(kinds[i].path)))
            return &kinds[i];
    return NULL;
}

bool model_list_is_asked(const struct api *api, const struct api_call *call)
{
    const struct view_archetype *known = view_archetype_find(&api->view, call->id);

    return call->request->method == METHOD_GET && kind_asked(call->path) != NULL && known != NULL &&
           known->peers.count > 1;
}

/* Header of each part of an answer in exchange->kept_body. It is followed by the peer's id and the
 * part's body. */
struct list_part {
    uint32_t from_len, body_len;
    bool is_fine; /* false if the peer returned an error */
};

static bool part_next(struct span *parts, struct list_part *part, struct span *from,
                      struct span *body)
{
    if (parts->len == 0)
        return false;
    memcpy(part, parts->data, sizeof *part);
    *from = span_of(parts->data + sizeof *part, part->from_len);
    *body = span_of(from->data + from->len, part->body_len);
    *parts = span_of(body->data + body->len,
                     parts->len - sizeof *part - part->from_len - part->body_len);
    return true;
}

static bool list_take_part(struct api *api, struct http_exchange *exchange,
                           const struct job_content *content)
{
    const struct list_part part = {(uint32_t)content->from.len, (uint32_t)content->body.len,
                                   content->error.data == NULL &&
                                       (content->status == 0 || content->status == 200)};
    size_t len = sizeof part + content->from.len + content->body.len;
    struct buffer *parts = &exchange->kept_body;

    (void)api;
    if (parts->max == 0)
        buffer_init(parts, LISTS_MAX_BYTES);
    if (len > parts->max - parts->len || !http_exchange_hold(exchange, len))
        return false;
    buffer_add(parts, &part, sizeof part);
    buffer_add_span(parts, content->from);
    buffer_add_span(parts, content->body);
    return true;
}

/* Concatenates the parts of one peer's answer into `list`. Returns false if the peer returned an
 * error. */
static bool list_of(struct span parts, struct span peer, struct buffer *list)
{
    struct list_part part;
    struct span from, body;
    bool is_fine = true;

    buffer_clear(list);
    while (part_next(&parts, &part, &from, &body)) {
        if (!span_equal(from, peer))
            continue;
        buffer_add_span(list, body);
        is_fine &= part.is_fine;
    }
    return is_fine;
}

/* State while writing the merged list of models. */
struct joined {
    const struct list_kind *kind;
    struct json_writer json;
    struct buffer names; /* model names written so far, as JSON strings, one per line */
};

/* Returns true if no model with this name has been listed yet, and remembers the name. */
static bool joined_is_new(struct joined *joined, struct span name)
{
    struct buffer *names = &joined->names;
    size_t before = names->len;

    buffer_add_text(names, "\n");
    buffer_add_span(names, name);
    buffer_add_text(names, "\n");
    if (names->is_full || memmem(names->data, before, names->data + before, name.len + 2) != NULL) {
        names->len = before;
        return false;
    }
    return true;
}

static void joined_add(struct joined *joined, struct span list)
{
    struct span members = json_scan_member(list, joined->kind->members), model;
    struct json_members models;

    if (!json_scan_is_valid(list, NULL) || !json_scan_elements_begin(&models, members))
        return;
    while (json_scan_elements_next(&models, &model)) {
        struct span name = json_scan_member(model, joined->kind->name);
        if (name.len > 0 && name.data[0] == '"' && joined_is_new(joined, name))
            writer_raw(&joined->json, model);
    }
}

/* Returns true if the part of an answer at `at` is the first one from this peer. */
static bool is_first_part(struct span parts, struct span peer, const uint8_t *at)
{
    struct list_part part;
    struct span from, body;

    while (part_next(&parts, &part, &from, &body) && from.data != at)
        if (span_equal(from, peer))
            return false;
    return true;
}

static void join_all(struct joined *joined, struct span parts)
{
    struct span rest = parts, from, body;
    struct list_part part;
    struct buffer list;

    buffer_init(&list, LISTS_MAX_BYTES);
    while (part_next(&rest, &part, &from, &body))
        if (is_first_part(parts, from, from.data) && list_of(parts, from, &list))
            joined_add(joined, buffer_span(&list));
    buffer_free(&list);
}

static void model_list_answer(struct api *api, struct http_exchange *exchange,
                              const struct list_kind *kind)
{
    struct joined joined = {.kind = kind};

    buffer_init(&joined.names, NAMES_MAX_BYTES);
    api_json_begin(api, &joined.json);
    if (kind == &kinds[0])
        writer_put_string(&joined.json, "object", "list");
    writer_put_array(&joined.json, kind->members);
    join_all(&joined, buffer_span(&exchange->kept_body));
    writer_array_close(&joined.json);
    api_json_end(&joined.json);
    buffer_free(&joined.names);
    api_answer_scratch(api, exchange, (struct api_answer){.status = 200});
}

static void answer_openai(struct api *api, struct http_exchange *exchange, unsigned answers)
{
    (void)answers;
    model_list_answer(api, exchange, &kinds[0]);
}

static void answer_ollama(struct api *api, struct http_exchange *exchange, unsigned answers)
{
    (void)answers;
    model_list_answer(api, exchange, &kinds[1]);
}

/* Always accepts more data, even if the client reads slowly, because the lists are collected in
 * memory here. */
static bool list_has_room(const struct http_exchange *exchange)
{
    (void)exchange;
    return true;
}

void model_list_begin(struct api *api, const struct api_call *call, struct span query,
                      const struct job_content *content)
{
    static const struct job_reply_functions replies[] = {
        {.part = list_take_part, .answered = answer_openai, .has_read = list_has_room},
        {.part = list_take_part, .answered = answer_ollama, .has_read = list_has_room}};
    const struct job_request_terms ask = {
        .query = query, .content = content, .patience_ms = LIST_MS, .is_for_all = true};

    job_request_begin(api, call->exchange, &call->caller, &ask,
                      &replies[kind_asked(call->path) - kinds]);
}
