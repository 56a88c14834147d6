// SPDX-License-Identifier: Apache-2.0
/* sighting.c - a member's signed report that an outdated node is running */
#include "gossip/membership/sighting.h"

#include "gossip/core/core.h"
#include "gossip/core/signing.h"
#include "gossip/wire/cursor.h"
#include "gossip/wire/wire.h"

enum { SIGHTING_KIND = STATEMENT_LATER_NEWS, SIGHTING_FIELDS = 2 };

struct blob *sighting_sign(struct gossip *g, const struct sighting *sighting)
{
    uint8_t bytes[STATEMENT_MAX_BYTES];
    struct wire_writer tail = {bytes, 0, sizeof bytes, false};
    wire_put_uint(&tail, sighting->age_ms);
    wire_put_bin(&tail, sighting->alive);
    if (tail.overflowed)
        return NULL;
    struct later_news news = {g->tag, g->epoch, span_of(bytes, tail.len), SIGHTING_FIELDS};
    struct blob *blob =
        statement_of_later_news(SIGHTING_KIND, &news, &g->config.identity, &g->scope);
    if (blob != NULL)
        signing_made(g, blob);
    return blob;
}

bool sighting_read(struct span statement, struct sighting *out)
{
    struct later_news news;
    if (!statement_read_later_news(statement, &news) || news.tail_count < SIGHTING_FIELDS)
        return false;
    struct cursor body = cursor_of(span_of(statement.data + STATEMENT_SIGNATURE_BYTES,
                                           statement.len - STATEMENT_SIGNATURE_BYTES));
    cursor_array(&body);
    if (cursor_uint(&body) != SIGHTING_KIND || body.is_bad)
        return false;
    struct cursor tail = cursor_of(news.tail);
    out->age_ms = cursor_uint(&tail);
    out->alive = cursor_bin(&tail);
    return !tail.is_bad;
}
