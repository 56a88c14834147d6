// SPDX-License-Identifier: Apache-2.0
/* offers.c - a parsed message with WebRTC offers */
#include "addons/signalling/node/offers.h"

#include "addons/signalling/node/signal_client.h"
#include "base/input.h"

static struct span value_in(const struct json_object *object, const char *name)
{
    struct span value = json_object_member(object, name);

    return value.data != NULL ? value : span_of("", 0);
}

bool offers_read(struct offers *offers, struct span message)
{
    struct json_members elements;
    struct json_object one;
    struct span text;

    offers->count = offers->next = 0;
    if (!json_object_read(&offers->message, message))
        return false;
    if (!json_scan_elements_begin(&elements, offers_value(offers, "offers")))
        return true;
    while (offers->count < SIGNAL_OFFERS_MAX && json_scan_elements_next(&elements, &text)) {
        if (!json_object_read(&one, text) || signal_if_true(value_in(&one, "offer")).len == 0)
            continue;
        offers->list[offers->count++] =
            (struct offer){text, value_in(&one, "offer"), value_in(&one, "offer_id")};
    }
    return true;
}

struct span offers_value(const struct offers *offers, const char *name)
{
    return value_in(&offers->message, name);
}

uint64_t offers_number(const struct offers *offers, const char *name)
{
    uint64_t number = 0;

    (void)input_number(offers_value(offers, name), UINT64_MAX, &number);
    return number;
}
