// SPDX-License-Identifier: Apache-2.0
/* refused_start.c - logs and counts the supervised services that this node refuses to register */
#include "node/connect/refused_start.h"

#include <stdio.h>

#include "base/fnv.h"
#include "base/json_scan.h"
#include "base/text.h"
#include "node/http/http_query.h"
#include "node/registry/api/api_answer.h"
#include "node/system/counters.h"
#include "node/system/log.h"

/* Services share these limits by a hash of their names, so that one rarely hides another. */
#define LOG_LIMITS 61
/* Enough for a name or an error message in which every byte is escaped. */
#define ENCODED_MAX_BYTES 4096

static void service_set(struct refused_start *start, struct span name)
{
    if (text_is_clean(name, 1, PEER_ARCHETYPE_MAX_BYTES))
        snprintf(start->service, sizeof start->service, "%.*s", (int)name.len,
                 (const char *)name.data);
}

/* Returns the content of a JSON string, or an empty text for any other value. */
static struct span string_decode(struct span value, uint8_t room[ENCODED_MAX_BYTES])
{
    struct span text;
    bool is_text =
        value.len > 0 && value.len <= ENCODED_MAX_BYTES && json_scan_text(value, room, &text);

    return is_text ? text : span_of("", 0);
}

bool refused_start_read_query(struct refused_start *start, struct api *api,
                              const struct api_call *call)
{
    char error[128] = "query: malformed";
    struct http_query reader;
    struct http_parameter parameter;
    enum http_query_next next;

    http_query_begin(&reader, call->request->query, api->query.text);
    while ((next = http_query_next(&reader, &parameter)) == QUERY_PARAMETER &&
           span_equal(parameter.name, span_of_text("refused")))
        service_set(start, parameter.value);
    start->is_retry = start->service[0] != '\0';
    if (next == QUERY_PARAMETER)
        snprintf(error, sizeof error, "%.*s: unknown query parameter",
                 (int)(parameter.name.len < 64 ? parameter.name.len : 64),
                 (const char *)parameter.name.data);
    if (next != QUERY_END)
        api_error(api, call->exchange, 400, error);
    return next == QUERY_END;
}

void refused_start_read_message(struct refused_start *start, const struct json_object *message)
{
    uint8_t room[ENCODED_MAX_BYTES];
    struct json_members archetypes;
    struct span first;

    service_set(start, string_decode(json_object_member(message, "peer_id"), room));
    if (json_scan_elements_begin(&archetypes, json_object_member(message, "archetypes")) &&
        json_scan_elements_next(&archetypes, &first))
        service_set(start, string_decode(first, room));
}

/* A refusal is any status from 400 to 499. But 401 counts only for a retry, because it is also how
 * a command learns that it must request a token from its local node. */
void refused_start_note(const struct refused_start *start, const struct http_exchange *exchange,
                        uint64_t now_ms)
{
    static struct log_limit limits[LOG_LIMITS];
    uint8_t room[ENCODED_MAX_BYTES];
    char error[ENCODED_MAX_BYTES];
    uint64_t repeated;

    if (start->service[0] == '\0' || exchange->status / 100 != 4 || exchange->body == NULL ||
        (exchange->status == 401 && !start->is_retry))
        return;
    counter_add(starts_refused, 1);
    uint64_t hash = fnv64_add(FNV64_START, span_of_text(start->service));
    if (!log_limit_pass(&limits[hash % LOG_LIMITS], now_ms, &repeated))
        return;
    struct span body = span_of(exchange->body->data, exchange->body->len);
    struct span text = string_decode(json_scan_member(body, "error"), room);
    snprintf(error, sizeof error, "%.*s", (int)text.len, (const char *)text.data);
    log_say(LOG_LEVEL_WARNING, "service.start_refused",
            "the node refuses to register a service; correct its access token or options",
            log_text("service", start->service), log_text("error", error),
            log_number("repeated", repeated));
}
