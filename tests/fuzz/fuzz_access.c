// SPDX-License-Identifier: Apache-2.0
/* fuzz_access.c - access tokens, admin commands, requests for tokens, and the list of issued tokens
 *
 * Anything that parses must respect all limits, and round-trip unchanged. */
#include <string.h>

#include "gossip/lease/permit.h"
#include "node/registry/access/grant.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

static void check_claims(struct span input)
{
    struct claims claims, again;
    char room[4096];
    struct buffer text;

    if (!claims_read(input, &claims))
        return;
    buffer_init_in(&text, room, sizeof room);
    claims_write(&claims, &text);
    require(claims_read(buffer_span(&text), &again));
    require(strcmp(claims.scope, again.scope) == 0 && strcmp(claims.name, again.name) == 0);
    (void)permit_can_register(claims.scope, input, input);
}

static void check_order(struct span input)
{
    struct order order, again;
    uint64_t tag, epoch;
    char room[4096];
    struct buffer text;

    if (!order_read(input, "c", &order) || !order_whom(&order, &tag, &epoch))
        return;
    buffer_init_in(&text, room, sizeof room);
    order_write(&order, "c", &text);
    require(order_read(buffer_span(&text), "c", &again) && strcmp(order.what, again.what) == 0);
}

/* Checks that a list read from a node's file round-trips unchanged. */
static void check_list(struct span input)
{
    struct token_list list = {0}, again = {0};
    struct known_keys ring = {0}, same = {0};
    struct buffer text, twice;
    struct claims claims;

    buffer_init(&text, 1 << 24);
    buffer_init(&twice, 1 << 24);
    token_list_read(&list, &ring, input);
    token_list_write(&list, &ring, &text);
    token_list_read(&again, &same, buffer_span(&text));
    token_list_write(&again, &same, &twice);
    require(span_equal(buffer_span(&text), buffer_span(&twice)));
    for (size_t i = 0; i < list.count; i++)
        require(listed_read(list.all[i]->text, &claims) && token_list_has(&list, list.all[i]->id));
    token_list_free(&list);
    token_list_free(&again);
    buffer_free(&text);
    buffer_free(&twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *input = guard_copy(data, size);
    char error[ERROR_MAX_BYTES] = "";
    struct claims claims;

    require(key_library_init());
    check_claims(span_of(input, size));
    check_order(span_of(input, size));
    check_list(span_of(input, size));
    require(grant_read(span_of(input, size), 1800000000, &claims, error) || error[0] != '\0');
    guard_free(input, size);
    return 0;
}
