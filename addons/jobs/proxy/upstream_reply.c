// SPDX-License-Identifier: Apache-2.0
/* upstream_reply.c - the messages of `aurora serve --http` to the node about jobs */
#include "addons/jobs/proxy/upstream_reply.h"

#include <stdlib.h>
#include <string.h>

#include "addons/jobs/http/http_header.h"
#include "base/base64.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

void upstream_reply(const struct upstream *upstream, json_t *message)
{
    auto_free char *text = memory_own(json_dumps(message, JSON_COMPACT));
    if (upstream->session->is_ready)
        session_send(upstream->session, text);
    json_decref(message);
}

/* Returns the size of a response part without its data, as the node counts it: the length of a JSON
 * object with the peer's id and these members. */
static size_t counted_bytes(const struct upstream *upstream, const json_t *message)
{
    static const char *const members[] = {"content_type", "status", "headers"};
    json_auto_t *counted = json_pack("{s:s}", "from", upstream->peer_id);
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        json_object_set(counted, members[i], json_object_get(message, members[i]));
    auto_free char *text = memory_own(json_dumps(counted, JSON_COMPACT));
    return strlen(text);
}

static void say_with_data(const struct upstream *upstream, const json_t *message, struct span body)
{
    auto_free char *head = memory_own(json_dumps(message, JSON_COMPACT));
    if (!upstream->session->is_ready)
        return;
    if (body.data != NULL)
        session_send_bytes(upstream->session, head, (const char *)body.data, body.len);
    else
        session_send(upstream->session, head);
}

size_t upstream_reply_result(const struct upstream *upstream, json_int_t job, json_t *message,
                             struct span body)
{
    json_object_set_new(message, "type", json_string("result"));
    json_object_set_new(message, "job", json_integer(job));
    say_with_data(upstream, message, body);
    size_t counted = body.len + counted_bytes(upstream, message);
    json_decref(message);
    return counted;
}

void upstream_reply_failure(const struct upstream *upstream, json_int_t job, unsigned status,
                            const char *why)
{
    json_t *message = json_pack("{s:s, s:i}", "error", why, "status", (int)status);
    if (status < 500)
        json_object_set_new(message, "fault", json_string("job"));
    (void)upstream_reply_result(upstream, job, message, span_of(NULL, 0));
}

static void head_put_base64(json_t *head, const char *name, struct span bytes)
{
    auto_free char *text = memory_own(malloc(BASE64_SIZE(bytes.len)));
    base64_encode(BASE64_STANDARD, bytes.data, bytes.len, text, BASE64_SIZE(bytes.len));
    json_object_set_new(head, name, json_string(text));
}

/* Joins repeated headers with commas. Returns false if the header could not be stored as it is. */
static bool head_put_header(json_t *headers, struct span name, struct span value)
{
    auto_free char *key = memory_own(strndup((const char *)name.data, name.len));
    const char *before = json_text_of(headers, key);
    json_t *text = json_sprintf("%s%s%.*s", before != NULL ? before : "",
                                before != NULL ? ", " : "", (int)value.len, value.data);
    return json_object_set_new(headers, key, text) == 0 && before == NULL;
}

json_t *upstream_head(unsigned status, struct span type, struct span headers, bool is_exact)
{
    json_t *members = memory_own(json_object());
    json_t *head = memory_own(json_pack("{s:i, s:o}", "status", (int)status, "headers", members));
    struct span lines = headers, name, value;
    bool fits = true;
    while (header_next(&lines, &name, &value))
        fits &= head_put_header(members, name, value);
    if (!fits && is_exact)
        head_put_base64(head, "headers_base64", headers);
    json_t *text = type.len > 0 ? json_stringn((const char *)type.data, type.len) : NULL;
    if (text != NULL)
        json_object_set_new(head, "content_type", text);
    else if (type.len > 0 && is_exact)
        head_put_base64(head, "content_type_base64", type);
    return head;
}
