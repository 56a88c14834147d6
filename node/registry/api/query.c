// SPDX-License-Identifier: Apache-2.0
/* query.c - parses the query parameters of /discover, /v1/peers, /v1/watch and other routes */
#include "node/registry/api/query.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/ascii.h"
#include "base/base64.h"
#include "base/input.h"
#include "base/utf8.h"
#include "crypto/number.h"
#include "node/cluster/view/health.h"
#include "node/http/http_query.h"
#include "node/registry/api/limits.h"
#include "node/registry/api/near_miss.h"

#define META_PREFIX "meta."
/* A cursor consists of the sort order (1 byte), the registration time (8 bytes, big endian) and the
 * peer_id. */
#define CURSOR_FIXED_BYTES 9
#define CURSOR_MAX_BYTES   (CURSOR_FIXED_BYTES + PEER_ID_MAX_BYTES)
static_assert(BASE64_SIZE(CURSOR_MAX_BYTES) <= PEER_CURSOR_BYTES, "room for any cursor");

__attribute__((format(printf, 2, 3))) static bool query_refuse(struct query *query,
                                                               const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(query->error, sizeof query->error, format, arguments);
    va_end(arguments);
    return false;
}

static bool span_is(struct span text, const char *word)
{
    return span_equal(text, span_of_text(word));
}

static bool text_is_true(struct span text)
{
    /* HTML forms send "on" for a checked box. */
    return span_is(text, "1") || span_is(text, "on") ||
           ascii_equal_nocase(text, span_of_text("true"));
}

/* --- The parameters ---
 *
 * HTML forms also send empty fields, so an empty value counts as absent, except for meta.KEY. */

/* Parameters that depend on others, and so take effect after all have been read. */
struct deferred {
    struct span cursor;
    size_t sample; /* 0 if it is absent */
    bool has_sort;
    /* lookup=true, which is internal: `aurora watch --exec` needs the fields of with_health=true
     * without its additional peers. */
    bool wants_lookup;
};

static bool count_read(struct query *query, const char *name, struct span text, uint64_t max,
                       size_t *out)
{
    uint64_t count;

    if (text.len == 0)
        return true;
    if (!input_number(text, max, &count) || count < 1)
        return query_refuse(query, "%s: must be a whole number from 1 to %" PRIu64, name, max);
    *out = count;
    return true;
}

static bool port_filter_read(struct query *query, struct span text)
{
    uint64_t port = 0;

    if (text.len > 0 && (!input_number(text, UINT16_MAX, &port) || port < 1))
        return query_refuse(query, "port: must be a whole number from 1 to 65535");
    query->peers.port = (uint16_t)port;
    return true;
}

static bool archetype_read(struct query *query, struct span name)
{
    name = input_trim(name);
    if (name.len == 0)
        return true;
    if (query->peers.archetype_count == PEER_ARCHETYPES_MAX)
        return query_refuse(query, "archetype: at most %d values are allowed", PEER_ARCHETYPES_MAX);
    query->peers.archetypes[query->peers.archetype_count++] = name;
    return true;
}

static bool exclude_read(struct query *query, struct span peer_id)
{
    if (peer_id.len == 0)
        return true;
    if (query->peers.exclude_count == PEER_QUERY_EXCLUDES_MAX)
        return query_refuse(query, "exclude: at most %d values are allowed",
                            PEER_QUERY_EXCLUDES_MAX);
    query->peers.excludes[query->peers.exclude_count++] = peer_id;
    return true;
}

static bool contains_read(struct query *query, struct span word)
{
    if (word.len == 0)
        return true;
    if (query->peers.word_count == PEER_QUERY_WORDS_MAX)
        return query_refuse(query, "contains: at most %d values are allowed", PEER_QUERY_WORDS_MAX);
    query->peers.words[query->peers.word_count++] = word;
    return true;
}

/* Returns the KEY of a parameter named meta.KEY or meta[KEY], or else an empty span. OpenAPI cannot
 * describe the first form, so generated clients send the second. */
static struct span meta_key(struct span name)
{
    size_t prefix = strlen(META_PREFIX);

    if (name.len > prefix && memcmp(name.data, META_PREFIX, prefix) == 0)
        return span_of(name.data + prefix, name.len - prefix);
    if (name.len > prefix && memcmp(name.data, "meta[", prefix) == 0 &&
        name.data[name.len - 1] == ']')
        return span_of(name.data + prefix, name.len - prefix - 1);
    return span_of("", 0);
}

static bool meta_read(struct query *query, const struct http_parameter *parameter)
{
    if (query->peers.meta_count == PEER_QUERY_META_MAX)
        return query_refuse(query, "meta: at most %d values are allowed", PEER_QUERY_META_MAX);
    query->peers.meta[query->peers.meta_count++] = (struct peer_query_meta){
        .key = meta_key(parameter->name),
        .value = parameter->value,
    };
    return true;
}

/* Adds a health status to the filter. Peers match if they have any of the statuses in it. */
static bool health_read_name(struct query *query, struct span name)
{
    for (enum health_state state = 0; state < HEALTH_STATES; state++)
        if (span_is(name, health_name(state))) {
            query->peers.health |= 1u << state;
            return true;
        }
    if (span_is(name, "any"))
        query->peers.health = (1u << HEALTH_STATES) - 1;
    return name.len == 0 || span_is(name, "any") ||
           query_refuse(query, "health: must be healthy, unhealthy, unknown or any");
}

static bool status_read(struct query *query, struct span name)
{
    if (span_is(name, "live"))
        query->peers.status |= 1u << false;
    else if (span_is(name, "orphaned"))
        query->peers.status |= 1u << true;
    else if (name.len > 0)
        return query_refuse(query, "status: must be live or orphaned");
    return true;
}

/* Reads a reputation from 0 to 1 with up to two decimals, such as "0.8", in hundredths. */
static bool min_score_read(struct query *query, struct span text)
{
    unsigned score = 0, decimals = 0;
    bool has_point = false, is_number = text.len <= 4 && !span_is(text, ".");

    for (size_t i = 0; i < text.len && is_number; i++) {
        bool is_point = text.data[i] == '.' && !has_point;

        is_number = is_point || (text.data[i] >= '0' && text.data[i] <= '9');
        decimals += has_point;
        has_point |= is_point;
        score = is_point ? score : 10 * score + text.data[i] - '0';
    }
    for (; decimals < 2; decimals++)
        score *= 10;
    if (!is_number || decimals > 2 || score > 100)
        return query_refuse(query,
                            "min_reputation: must be from 0 to 1, with at most two decimals");
    query->peers.min_score = score;
    return true;
}

static bool serving_read(struct query *query, struct span text)
{
    query->peers.is_serving = text_is_true(text);
    return query->peers.is_serving || text.len == 0 || span_is(text, "0") ||
           ascii_equal_nocase(text, span_of_text("false")) ||
           query_refuse(query, "serving: must be true or false");
}

/* Sets *is_set if the value is `wanted`, which is "true" or "false". */
static bool switch_read(struct query *query, const char *name, struct span value,
                        const char *wanted, bool *is_set)
{
    *is_set = span_is(value, wanted);
    return span_is(value, "true") || span_is(value, "false") ||
           query_refuse(query, "%s: must be true or false", name);
}

static bool sort_read(struct query *query, struct span text)
{
    if (text.len == 0 || span_is(text, "peer_id"))
        query->peers.sort = SORT_PEER_ID;
    else if (span_is(text, "registered_at"))
        query->peers.sort = SORT_OLDEST;
    else if (span_is(text, "-registered_at"))
        query->peers.sort = SORT_NEWEST;
    else
        return query_refuse(query, "sort: must be peer_id, registered_at or -registered_at");
    return true;
}

bool query_allows_isolated(struct query *query, struct span text)
{
    struct http_query reader;
    struct http_parameter parameter;

    http_query_begin(&reader, text, query->text);
    while (http_query_next(&reader, &parameter) == QUERY_PARAMETER)
        if (span_equal(parameter.name, span_of_text("allow_isolated")))
            return span_equal(parameter.value, span_of_text("true"));
    return false;
}

void peer_cursor_write(enum peer_sort sort, uint64_t registered_wall_ms, struct span peer_id,
                       char out[PEER_CURSOR_BYTES])
{
    uint8_t bytes[CURSOR_MAX_BYTES] = {(uint8_t)sort};

    assert(peer_id.len <= PEER_ID_MAX_BYTES);
    number_to_bytes(registered_wall_ms, bytes + 1);
    memcpy(bytes + CURSOR_FIXED_BYTES, peer_id.data, peer_id.len);
    base64_encode(BASE64_URL, bytes, CURSOR_FIXED_BYTES + peer_id.len, out, PEER_CURSOR_BYTES);
}

static bool unknown_read(struct query *query, struct span name, enum query_kind kind)
{
    static const char *const known[] = {"archetype", "exclude",     "health",     "serving",
                                        "limit",     "with_health", "reputation", "min_reputation",
                                        "meta.KEY",  "sample"};

    if (kind == QUERY_DISCOVER && query->meant == NULL) {
        query->ignored = name;
        query->meant = near_miss_find(name, known, sizeof known / sizeof *known);
    }
    return kind == QUERY_DISCOVER ||
           query_refuse(query, "%.*s: unknown query parameter",
                        (int)(name.len < 64 ? name.len : 64), (const char *)name.data);
}

/* Parses the cursor. Call this after parsing all other parameters, because the cursor must match
 * the sort order. */
static bool cursor_read(struct query *query, struct span text)
{
    uint8_t *bytes = (uint8_t *)query->text + sizeof query->text - CURSOR_MAX_BYTES;
    size_t len;

    if (!base64_decode(BASE64_URL, (const char *)text.data, text.len, bytes, CURSOR_MAX_BYTES,
                       &len) ||
        len <= CURSOR_FIXED_BYTES || bytes[0] != query->peers.sort)
        return query_refuse(query,
                            "cursor: must come from a previous response with the same sort order");
    query->peers.has_cursor = true;
    query->peers.cursor_ms = number_from_bytes(bytes + 1);
    query->peers.cursor_id = span_of(bytes + CURSOR_FIXED_BYTES, len - CURSOR_FIXED_BYTES);
    return true;
}

static bool sample_apply(struct query *query, const struct deferred *deferred)
{
    if (deferred->has_sort || deferred->cursor.len > 0)
        return query_refuse(query, "sample: cannot be combined with %s, because a sample is random",
                            deferred->has_sort ? "sort" : "cursor");
    query->is_sample = true;
    if (deferred->sample < query->peers.limit)
        query->peers.limit = deferred->sample;
    return true;
}

static bool hidden_filter_read(struct query *query, struct span value)
{
    bool is_hidden = false;

    if (!switch_read(query, "hidden", value, "true", &is_hidden))
        return false;
    query->peers.hidden = 1U << is_hidden;
    return true;
}

static bool listing_read(struct query *query, const struct http_parameter *parameter,
                         enum query_kind kind, struct deferred *deferred)
{
    struct span name = parameter->name, value = parameter->value;
    bool is_v1 = kind == QUERY_V1;

    if (span_is(name, "limit"))
        return count_read(query, "limit", value, is_v1 ? QUERY_LIMIT_DEFAULT : QUERY_LIMIT_MAX,
                          &query->peers.limit);
    if (kind == QUERY_TARGETS)
        return unknown_read(query, name, kind);
    if (span_is(name, "sample"))
        return count_read(query, "sample", value, QUERY_SAMPLE_MAX, &deferred->sample);
    if (is_v1 && span_is(name, "cursor")) {
        deferred->cursor = value;
        return true;
    }
    if (is_v1 && span_is(name, "sort")) {
        deferred->has_sort |= value.len > 0;
        return sort_read(query, value);
    }
    if (is_v1 && span_is(name, "contains"))
        return contains_read(query, value);
    if (is_v1 && span_is(name, "status"))
        return status_read(query, value);
    if (is_v1 && span_is(name, "hidden"))
        return hidden_filter_read(query, value);
    if (is_v1 && span_is(name, "port"))
        return port_filter_read(query, value);
    if (is_v1 && span_is(name, "address")) {
        query->peers.address = value;
        return true;
    }
    if (is_v1 && span_is(name, "home")) {
        query->peers.home = value;
        return true;
    }
    if (!is_v1 && span_is(name, "with_health")) {
        query->with_health = text_is_true(value);
        return true;
    }
    if (!is_v1 && span_is(name, "choose"))
        return value.len == 0 || switch_read(query, "choose", value, "true", &query->is_choice);
    if (!is_v1 && span_is(name, "lookup")) {
        deferred->wants_lookup = text_is_true(value);
        return true;
    }
    if (!is_v1 && span_is(name, "reputation")) {
        query->with_reputation = text_is_true(value);
        return true;
    }
    return unknown_read(query, name, kind);
}

static bool parameter_read(struct query *query, const struct http_parameter *parameter,
                           enum query_kind kind, struct deferred *deferred)
{
    struct span name = parameter->name, value = parameter->value;

    if (!utf8_is_valid(name) || !utf8_is_valid(value))
        return query_refuse(query, "query: a parameter is not valid UTF-8");
    if ((kind == QUERY_TRAEFIK || kind == QUERY_SERVICES) && span_is(name, "known"))
        return switch_read(query, "known", value, "true", &query->with_known);
    if (kind == QUERY_TRAEFIK && span_is(name, "weights"))
        return switch_read(query, "weights", value, "false", &query->omits_weights);
    if (kind == QUERY_SERVICE && span_is(name, "details"))
        return switch_read(query, "details", value, "true", &query->with_details);
    if (kind == QUERY_SERVICES || kind == QUERY_SERVICE)
        return unknown_read(query, name, kind);
    if (span_is(name, "archetype"))
        return archetype_read(query, value);
    if (span_is(name, "exclude"))
        return exclude_read(query, value);
    if (meta_key(name).len > 0)
        return meta_read(query, parameter);
    if (kind == QUERY_ASK && span_is(name, "key")) {
        query->key = value;
        return value.len > 0 || query_refuse(query, "key: must not be empty");
    }
    if (span_is(name, "health"))
        return health_read_name(query, value);
    if (span_is(name, "min_reputation"))
        return min_score_read(query, value);
    /* api_traefik puts the path's names first, so a second `services` is the client's. */
    if (kind == QUERY_TRAEFIK && span_is(name, "services") && query->services.data == NULL) {
        query->services = value;
        return true;
    }
    if (kind == QUERY_TRAEFIK && span_is(name, "domain")) {
        query->domain = value;
        return true;
    }
    if ((kind == QUERY_TRAEFIK || kind == QUERY_TARGETS) && span_is(name, "allow_isolated"))
        return span_is(value, "true") || span_is(value, "false") ||
               query_refuse(query, "allow_isolated: must be true or false");
    if (kind == QUERY_ASK || kind == QUERY_TRAEFIK)
        return unknown_read(query, name, kind);
    if (kind != QUERY_TARGETS && span_is(name, "serving"))
        return serving_read(query, value);
    if (kind != QUERY_WATCH)
        return listing_read(query, parameter, kind, deferred);
    if (!span_is(name, "last_event_id"))
        return unknown_read(query, name, kind);
    query->last_event_id = value;
    return true;
}

bool query_read(struct query *query, struct span text, enum query_kind kind)
{
    struct http_query reader;
    struct http_parameter parameter;
    struct deferred deferred = {0};
    enum http_query_next next;

    memset(query, 0, offsetof(struct query, text));
    query->peers.limit = kind == QUERY_TARGETS ? QUERY_LIMIT_MAX : QUERY_LIMIT_DEFAULT;
    /* Traefik drops the routers of a missing service, and gives their requests to other routers. */
    query->with_known = kind == QUERY_TRAEFIK;
    if (text.len > HTTP_HEAD_MAX_BYTES)
        return query_refuse(query, "query: too long");
    http_query_begin(&reader, text, query->text);
    while ((next = http_query_next(&reader, &parameter)) == QUERY_PARAMETER)
        if (!parameter_read(query, &parameter, kind, &deferred))
            return false;
    if (next == QUERY_MALFORMED)
        return query_refuse(query, "query: \"%%\" must be followed by two hexadecimal digits");
    if (query->is_choice && deferred.sample > 0)
        return query_refuse(query, "choose: cannot be combined with sample, which ignores weights");
    if (query->is_choice) {
        query->peers.is_serving = true;
        deferred.sample = 1;
    }
    query->peers.is_inventory = kind == QUERY_V1;
    query->is_lookup = kind == QUERY_DISCOVER && query->peers.health == 0 &&
                       !query->peers.is_serving && (!query->with_health || deferred.wants_lookup);
    if (deferred.sample > 0)
        return sample_apply(query, &deferred);
    return deferred.cursor.len == 0 || cursor_read(query, deferred.cursor);
}
