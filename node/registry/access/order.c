// SPDX-License-Identifier: Apache-2.0
/* order.c - an administrator's command that all nodes carry out */
#include "node/registry/access/order.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/digits.h"
#include "base/json_scan.h"
#include "base/json_writer.h"
#include "crypto/number.h"

#define TAG_DIGITS (NUMBER_HEX_SIZE - 1)

static const char *const names[] = {[ORDER_REVOKE] = "revoke", [ORDER_FORGET] = "forget"};

struct order order_to_forget(uint64_t tag, uint64_t epoch, uint64_t ends_s)
{
    struct order order = {.kind = ORDER_FORGET, .ends_s = ends_s};

    (void)number_to_hex(tag, order.what);
    snprintf(order.what + TAG_DIGITS, sizeof order.what - TAG_DIGITS, "-%" PRIu64, epoch);
    return order;
}

bool order_whom(const struct order *order, uint64_t *tag, uint64_t *epoch)
{
    size_t len = strlen(order->what);
    uint8_t bytes[NUMBER_BYTES] = {0};
    bool is_one = order->kind == ORDER_FORGET && len > TAG_DIGITS + 1 &&
                  order->what[TAG_DIGITS] == '-' &&
                  hex_decode(order->what, TAG_DIGITS, bytes, sizeof bytes) &&
                  digits_read(span_of_text(order->what + TAG_DIGITS + 1), INT64_MAX, epoch);

    *tag = number_from_bytes(bytes);
    return is_one;
}

void order_write(const struct order *order, const char *cluster, struct buffer *out)
{
    struct json_writer json;

    writer_begin(&json, out);
    writer_object_open(&json);
    writer_put_string(&json, "iss", "aurora");
    writer_put_string(&json, "aud", cluster);
    writer_put_string(&json, "order", names[order->kind]);
    writer_put_string(&json, "what", order->what);
    if (order->name[0] != '\0')
        writer_put_string(&json, "name", order->name);
    if (order->by[0] != '\0')
        writer_put_string(&json, "by", order->by);
    writer_put_number(&json, "exp", order->ends_s);
    writer_object_close(&json);
    writer_end(&json);
}

bool order_read(struct span payload, const char *cluster, struct order *order)
{
    struct span kind = json_scan_member(payload, "order");
    struct span what = json_scan_member(payload, "what");

    memset(order, 0, sizeof *order);
    if (!json_scan_is_valid(payload, NULL) || what.len < 3 || what.len - 2 >= sizeof order->what ||
        !json_scan_equals(json_scan_member(payload, "aud"), span_of_text(cluster)))
        return false;
    for (size_t i = ORDER_REVOKE; i <= ORDER_FORGET; i++)
        if (json_scan_equals(kind, span_of_text(names[i])))
            order->kind = (enum order_kind)i;
    memcpy(order->what, what.data + 1, what.len - 2);
    return order->kind != 0 &&
           claims_take_text(json_scan_member(payload, "name"), order->name,
                            sizeof order->name - 1) &&
           claims_take_text(json_scan_member(payload, "by"), order->by, sizeof order->by - 1) &&
           digits_read(json_scan_member(payload, "exp"), UINT32_MAX, &order->ends_s);
}
