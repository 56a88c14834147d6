// SPDX-License-Identifier: Apache-2.0
/* result.c - creates the messages with which `aurora serve` reports results to the node */
#include "addons/jobs/client/result.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "addons/jobs/client/payload.h"
#include "base/text.h"
#include "tools/client/memory.h"
#include "tools/client/websocket.h"

#define WHOLE_MAX_BYTES \
    (WEBSOCKET_TEXT_MAX_BYTES - 64) /* leaves space for the message's other members */
/* Size of each part of a long answer. The node buffers 256 KiB of base64, and sends `read` once
 * 64 KiB have been consumed. With this size, it sends exactly one `read` per part, except for the
 * last. */
#define PART_BYTES (180u << 10)

/* Returns a message about a job. `rest` is inserted after the job's number. */
static char *about_job(long long job, const char *rest)
{
    return memory_format("{\"type\":\"result\",\"job\":%lld%s}", job, rest);
}

char *result_nothing(long long job)
{
    return about_job(job, "");
}

/* Marks the job itself as invalid if the command exited with EX_DATAERR. All other failures count
 * against this peer, and nodes send fewer jobs to peers that fail repeatedly. */
char *result_failure(long long job, int status, const char *why)
{
    json_auto_t *error = memory_own(json_pack("{s:s}", "error", why));
    if (status == EX_DATAERR)
        json_object_set_new(error, "fault", json_string("job"));
    auto_free char *text = memory_own(json_dumps(error, JSON_COMPACT));
    text[0] = ',';
    text[strlen(text) - 1] = '\0';
    return about_job(job, text);
}

/* --- Answers to jobs --- */

/* Encodes the next `len` bytes of the output as a part of the answer. The first part also contains
 * the media type and the warning. */
static char *part_text(const struct output *output, size_t len, enum payload_form form)
{
    char *text;
    size_t text_len;
    FILE *out = memory_own(open_memstream(&text, &text_len));
    payload_write(out, output->bytes + output->sent, len, form);
    if (form == PAYLOAD_BYTES && output->sent == 0 && output->type != NULL)
        fprintf(out, ",\"content_type\":\"%s\"", output->type);
    if (output->sent == 0 && output->warning != NULL)
        fprintf(out, ",\"headers\":{\"X-Worker-Warning\":\"%s\"}", output->warning);
    if (output->sent + len < output->len)
        fputs(",\"more\":true", out);
    fclose(out);
    return text;
}

/* Encodes the whole output as a single message. Returns NULL if it is too long. */
static char *whole_text(const struct output *output)
{
    static const enum payload_form forms[] = {PAYLOAD_EXACT, PAYLOAD_SHORT};
    for (size_t i = 0; i < 2 && output->len <= WHOLE_MAX_BYTES; i++) {
        char *text = part_text(output, output->len, forms[i]);
        if (strlen(text) <= WHOLE_MAX_BYTES)
            return text;
        free(text);
    }
    return NULL;
}

/* Encodes the parts of a long answer in base64, because a part may end in the middle of a UTF-8
 * character. */
char *result_next(long long job, struct output *output)
{
    size_t len = output->len - output->sent;
    auto_free char *text = output->sent == 0 ? whole_text(output) : NULL;
    if (text == NULL) {
        len = len < PART_BYTES ? len : PART_BYTES;
        text = part_text(output, len, PAYLOAD_BYTES);
    }
    output->sent += len;
    return about_job(job, text);
}

/* --- Replies and progress reports --- */

/* Converts bytes to a JSON string. Replaces each byte that is not valid UTF-8 with '?'. */
static json_t *any_string(const char *bytes, size_t len)
{
    json_t *string = json_stringn(bytes, len);
    if (string != NULL)
        return string;
    auto_free char *valid = memory_own(malloc(len));
    memcpy(valid, bytes, len);
    for (size_t at = 0, next = 0; at < len; at = next)
        if (text_next(span_of(bytes, len), &next) == TEXT_NO_CHARACTER) {
            valid[at] = '?';
            next = at + 1;
        }
    return json_stringn(valid, len);
}

char *result_progress(long long job, const char *text)
{
    json_auto_t *said =
        memory_own(json_pack("{s:s, s:I, s:b, s:o}", "type", "result", "job", (json_int_t)job,
                             "more", 1, "progress", any_string(text, strlen(text))));
    return memory_own(json_dumps(said, JSON_COMPACT));
}

char *result_reply(const char *to, const char *message, const struct output *output,
                   const char *why)
{
    size_t len = output->len < REPLY_MAX_BYTES ? output->len : REPLY_MAX_BYTES;
    json_t *data =
        memory_own(json_pack("{s:s?, s:o}", "re", message, "text", any_string(output->bytes, len)));
    if (why != NULL)
        json_object_set_new(data, "error", json_string(why));
    else if (len < output->len)
        json_object_set_new(
            data, "error",
            json_string("the output was truncated because it is too long for a message"));
    else if (output->warning != NULL)
        json_object_set_new(data, "warning", json_string(output->warning));
    json_auto_t *said = memory_own(json_pack("{s:s, s:s, s:s, s:b, s:o}", "type", "send", "id",
                                             message != NULL ? message : "reply", "to", to, "wait",
                                             1, "data", data));
    /* The sender gets only one reply, however often it is sent. */
    if (message != NULL)
        json_object_set_new(said, "key", json_sprintf("re/%s", message));
    return memory_own(json_dumps(said, JSON_COMPACT));
}
