// SPDX-License-Identifier: Apache-2.0
/* arguments.c - checks the arguments of a tool call against the tool's schema (schema.h) */
#include "addons/mcp/node/arguments.h"

#include <stdio.h>

#include "addons/mcp/http/mcp_schema.h"
#include "addons/mcp/node/quote.h"
#include "base/suggestion.h"

/* Gemini CLI adds this argument to the schema of every tool, and passes it on to the server. */
#define GEMINI_ARGUMENT "wait_for_previous"
#define NAME_SHOWN_MAX  64 /* how much of an unknown argument's name an error repeats */

static struct span schema_of(struct span tool)
{
    struct json_members tools;
    struct span one;

    (void)json_scan_elements_begin(&tools, span_of_text(MCP_TOOLS));
    while (json_scan_elements_next(&tools, &one))
        if (json_scan_equals(json_scan_member(one, "name"), tool))
            return json_scan_member(one, "inputSchema");
    return span_of_text("{}");
}

static struct span without_quotes(struct span string)
{
    return span_of(string.data + 1, string.len - 2);
}

static void put_unknown(struct buffer *fault, struct span key, const struct json_object *properties)
{
    struct span name = without_quotes(key);

    name.len = name.len < NAME_SHOWN_MAX ? name.len : NAME_SHOWN_MAX;
    quote_name(fault, name);
    buffer_add_text(fault, ": unknown argument. This tool accepts: ");
    for (size_t i = 0; i < properties->count; i++) {
        buffer_add_text(fault, i > 0 ? ", " : "");
        buffer_add_span(fault, without_quotes(properties->members[i].key));
    }
}

/* `text` is the decoded value. Accepts null, which some models send for an omitted argument. */
static void check_type(struct buffer *fault, const struct json_member *property, struct span value,
                       struct span text)
{
    bool wants_text =
        json_scan_equals(json_scan_member(property->value, "type"), span_of_text("string"));
    bool is_boolean =
        span_equal(value, span_of_text("true")) || span_equal(value, span_of_text("false"));

    if (span_equal(value, span_of_text("null")) || (wants_text ? text.data != NULL : is_boolean))
        return;
    buffer_add_span(fault, without_quotes(property->key));
    buffer_add_text(fault, wants_text ? ": must be a string" : ": must be true or false, unquoted");
}

static bool is_given(const struct rpc_arguments *arguments, struct span key)
{
    for (size_t i = 0; i < arguments->object.count; i++)
        if (span_equal(arguments->object.members[i].key, key) && arguments->texts[i].data != NULL)
            return true;
    return false;
}

static const char *key_text(struct span key, char out[NAME_SHOWN_MAX])
{
    snprintf(out, NAME_SHOWN_MAX, "%.*s", (int)key.len - 2, (const char *)key.data + 1);
    return out;
}

/* Returns true if an unknown key resembles a property that the call omits. */
static bool is_misspelled(const struct rpc_arguments *arguments,
                          const struct json_object *properties, struct span key)
{
    char typed[NAME_SHOWN_MAX], known[NAME_SHOWN_MAX];
    struct suggestion suggestion = suggestion_begin(key_text(key, typed));

    for (size_t i = 0; i < properties->count; i++)
        if (rpc_argument(arguments, key_text(properties->members[i].key, known)).len == 0)
            suggestion_offer(&suggestion, known);
    return suggestion.best != NULL;
}

static void check_given(struct buffer *fault, const struct json_object *properties,
                        const struct rpc_arguments *arguments, size_t index, bool is_strict)
{
    const struct json_member *given = &arguments->object.members[index];

    for (size_t i = 0; i < properties->count; i++)
        if (span_equal(given->key, properties->members[i].key)) {
            check_type(fault, &properties->members[i], given->value, arguments->texts[index]);
            return;
        }
    if (is_strict ? !json_scan_equals(given->key, span_of_text(GEMINI_ARGUMENT))
                  : is_misspelled(arguments, properties, given->key))
        put_unknown(fault, given->key, properties);
}

bool arguments_check(struct span tool, const struct rpc_arguments *arguments, bool is_strict,
                     struct buffer *fault)
{
    struct span schema = schema_of(tool), key;
    struct json_object properties = {.count = 0};
    struct json_members required;

    (void)json_object_read(&properties, json_scan_member(schema, "properties"));
    if (arguments->is_malformed)
        buffer_add_text(fault, "arguments: must be an object that matches the tool's input schema");
    for (size_t i = 0; i < arguments->object.count && fault->len == 0; i++)
        check_given(fault, &properties, arguments, i, is_strict);
    if (!json_scan_elements_begin(&required, json_scan_member(schema, "required")))
        return fault->len == 0;
    while (fault->len == 0 && json_scan_elements_next(&required, &key))
        if (!is_given(arguments, key)) {
            buffer_add_span(fault, without_quotes(key));
            buffer_add_text(fault, ": this argument is required");
        }
    return fault->len == 0;
}
