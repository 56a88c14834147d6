// SPDX-License-Identifier: Apache-2.0
/* message_record.c - puts a message's data into a record of DATA/messages, and gets it back
 * unchanged */
#include "addons/messaging/node/messages/message_record.h"

#include <string.h>

#include "base/base64.h"

/* These bytes cannot occur inside a JSON string, where the quotes would be escaped. */
#define DATA_KEY ",\"data\":"

/* A record adds a level to its data, so 1.3.0 cannot parse a record whose data has the maximum
 * depth, and would delete it after a rollback. Such data is stored in base64, inside this object.
 */
#define WRAPPER_BEGIN "{\"aurora-base64\":\""
#define WRAPPER_END   "\"}"

/* Returns true if the data is valid JSON even when nested one level deeper. */
static bool fits_in_record(struct span data)
{
    struct buffer nested;

    buffer_init(&nested, SIZE_MAX);
    buffer_add_text(&nested, "[");
    buffer_add_span(&nested, data);
    buffer_add_text(&nested, "]");
    bool fits = json_scan_is_valid(data, NULL) && json_scan_is_valid(buffer_span(&nested), NULL);
    buffer_free(&nested);
    return fits;
}

void message_record_put_data(struct json_writer *json, struct span data)
{
    if (fits_in_record(data)) {
        writer_put_raw(json, "data", data);
        return;
    }
    writer_put_bool(json, "wrapped", true);
    writer_put_raw(json, "data", span_of_text(WRAPPER_BEGIN));
    size_t at = json->out->len;
    char *text = buffer_extend(json->out, BASE64_SIZE(data.len));
    if (text != NULL)
        json->out->len =
            at + base64_encode(BASE64_STANDARD, data.data, data.len, text, BASE64_SIZE(data.len));
    buffer_add_text(json->out, WRAPPER_END);
}

/* Decodes the record's data into record->decoded. Returns false if the data is not a wrapper. */
static bool unwrap(struct message_record *record)
{
    size_t begin = strlen(WRAPPER_BEGIN), end = strlen(WRAPPER_END);
    struct span data = record->data;

    if (data.len < begin + end || memcmp(data.data, WRAPPER_BEGIN, begin) != 0)
        return false;
    char *room = buffer_extend(&record->decoded, data.len);
    return base64_decode(BASE64_STANDARD, (const char *)data.data + begin, data.len - begin - end,
                         room, data.len, &record->decoded.len);
}

/* A bare line has no checksum, so its data has to be validated. If it is a wrapper, 1.3.0 has
 * dropped the member "wrapped", or a client has sent it; so only what had to be wrapped is decoded.
 */
static bool read_bare_data(struct message_record *record)
{
    if (!json_scan_is_valid(record->data, NULL))
        return false;
    if (unwrap(record) && json_scan_is_valid(buffer_span(&record->decoded), NULL) &&
        !fits_in_record(buffer_span(&record->decoded)))
        record->data = buffer_span(&record->decoded);
    return true;
}

/* Reads a record that has no data, or one whose members an editor has put in another order. */
static bool read_whole(struct message_record *record, struct span payload)
{
    if (!json_object_read(&record->head, payload))
        return false;
    struct span data = json_object_member(&record->head, "data");

    record->has_data = data.len > 0;
    record->data = record->has_data ? data : span_of("", 0);
    return true;
}

bool message_record_read(struct message_record *record, const struct journal_record *saved)
{
    struct span payload = saved->payload;
    const uint8_t *key = memmem(payload.data, payload.len, DATA_KEY, strlen(DATA_KEY));

    buffer_init(&record->head_text, SIZE_MAX);
    buffer_init(&record->decoded, SIZE_MAX);
    record->has_data = key != NULL;
    record->data = span_of("", 0);
    if (key == NULL)
        return read_whole(record, payload);
    size_t head_len = (size_t)(key - payload.data), data_at = head_len + strlen(DATA_KEY);

    buffer_add(&record->head_text, payload.data, head_len);
    buffer_add_text(&record->head_text, "}");
    if (payload.data[payload.len - 1] != '}' ||
        !json_object_read(&record->head, buffer_span(&record->head_text)))
        return false;
    record->data = span_of(payload.data + data_at, payload.len - 1 - data_at);
    if (saved->kind == JOURNAL_BARE_LINE)
        return read_bare_data(record) || read_whole(record, payload);
    if (json_object_member(&record->head, "wrapped").len == 0)
        return true;
    bool is_unwrapped = unwrap(record);
    record->data = buffer_span(&record->decoded);
    return is_unwrapped;
}

void message_record_free(struct message_record *record)
{
    buffer_free(&record->head_text);
    buffer_free(&record->decoded);
}
