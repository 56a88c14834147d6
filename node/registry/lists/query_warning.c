// SPDX-License-Identifier: Apache-2.0
/* query_warning.c - describes a likely mistake in a valid query for peers */
#include "node/registry/lists/query_warning.h"

#include <ctype.h>
#include <string.h>

#include "base/ascii.h"
#include "base/buffer.h"

/* Clients often poll for an archetype that has no peers yet, so that must stay cheap. */
#define ARCHETYPES_COMPARED_MAX 256

/* Returns the archetype if the audience may know that it exists, or else NULL. */
static const struct view_archetype *query_warning_find(const struct view *view,
                                                       enum peer_audience audience,
                                                       struct span name)
{
    const struct view_archetype *known = view_archetype_find(view, name);

    if (known != NULL && (audience != AUDIENCE_VISITOR || known->shown.count > 0))
        return known;
    return visitor_index_find(view, name);
}

/* Returns an archetype that differs from `name` only in case, or NULL. */
static const struct view_archetype *query_warning_other_case(const struct view *view,
                                                             enum peer_audience audience,
                                                             struct span name)
{
    uint8_t lower[PEER_ARCHETYPE_MAX_BYTES];

    if (name.len > sizeof lower)
        return NULL;
    for (size_t at = 0, visitors_at = 0, count = 0; count < ARCHETYPES_COMPARED_MAX; count++) {
        const struct view_archetype *known = view_archetype_next(view, &at);

        if (known == NULL && (known = visitor_index_next(view, &visitors_at)) == NULL)
            return NULL;
        if (ascii_equal_nocase(known->name, name) &&
            query_warning_find(view, audience, known->name) != NULL)
            return known;
    }
    for (size_t i = 0; i < name.len; i++)
        lower[i] = (uint8_t)tolower(name.data[i]);
    return query_warning_find(view, audience, span_of(lower, name.len));
}

/* Names come from clients, so they are reduced to printable ASCII. */
static void query_warning_add_name(struct buffer *lines, struct span name)
{
    for (const uint8_t *at = name.data; at < name.data + name.len; at++)
        buffer_add(lines, *at >= ' ' && *at <= '~' ? (const char *)at : "?", 1);
}

static void query_warning_format(char out[ANSWER_WARNING_BYTES], struct span parameter,
                                 const char *problem, struct span meant)
{
    struct buffer lines;

    buffer_init_in(&lines, out, ANSWER_WARNING_BYTES - 1);
    buffer_add_text(&lines, "X-Aurora-Warning: ");
    query_warning_add_name(&lines, parameter);
    buffer_add_text(&lines, ": ");
    buffer_add_text(&lines, problem);
    buffer_add_text(&lines, "; did you mean ");
    query_warning_add_name(&lines, meant);
    buffer_add_text(&lines, "?\r\nAccess-Control-Expose-Headers: X-Aurora-Warning\r\n");
}

void query_warning_write(const struct view *view, const struct query *query,
                         char out[ANSWER_WARNING_BYTES])
{
    if (query->meant != NULL)
        query_warning_format(out, query->ignored, "unknown parameter, which was ignored",
                             span_of_text(query->meant));
    for (size_t i = 0; i < query->peers.archetype_count && out[0] == '\0'; i++) {
        struct span name = query->peers.archetypes[i], parameter = span_of_text("archetype");

        if (query_warning_find(view, query->peers.audience, name) != NULL)
            continue;
        const struct view_archetype *meant =
            query_warning_other_case(view, query->peers.audience, name);
        if (meant != NULL)
            query_warning_format(out, parameter, "names are case-sensitive", meant->name);
        else if (memchr(name.data, ',', name.len) != NULL)
            query_warning_format(out, parameter, "a comma is part of the name",
                                 span_of_text("archetype=A&archetype=B, for peers that have both"));
    }
}
