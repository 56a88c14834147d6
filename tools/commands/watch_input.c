// SPDX-License-Identifier: Apache-2.0
/* watch_input.c - prepares the list of peers for the command of aurora watch --exec */
#include "tools/commands/watch_input.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/digits.h"
#include "base/json_scan.h"
#include "tools/client/memory.h"
#include "tools/client/output.h"

/* jq's parser has a stack of 256 entries. An array takes one, and an object takes two, so the list
 * and the peer leave this many. */
#define JQ_STACK_LEFT 253

static bool is_too_deep(struct span value)
{
    int used = 0;

    for (size_t at = 0; at < value.len && used <= JQ_STACK_LEFT;
         at += json_scan_token(span_of(value.data + at, value.len - at))) {
        uint8_t byte = value.data[at];

        used += (byte == '[') - (byte == ']') + 2 * ((byte == '{') - (byte == '}'));
    }
    return used > JQ_STACK_LEFT;
}

/* Writes the member `endpoint` if the peer has an IP address and a port. The address is in
 * canonical form, because nginx rejects some valid spellings. */
static void endpoint_put(FILE *out, struct span peer)
{
    struct span quoted = json_scan_member(peer, "address");
    char host[INET6_ADDRSTRLEN] = "";
    struct in6_addr binary;
    uint64_t port;

    if (quoted.len < 2 || quoted.len - 2 >= sizeof host ||
        !digits_read(json_scan_member(peer, "port"), UINT16_MAX, &port) || port == 0)
        return;
    memcpy(host, quoted.data + 1, quoted.len - 2);
    int family = strchr(host, ':') != NULL ? AF_INET6 : AF_INET;
    if (inet_pton(family, host, &binary) == 1)
        fprintf(out, family == AF_INET6 ? ",\"endpoint\":\"[%s]:%u\"" : ",\"endpoint\":\"%s:%u\"",
                inet_ntop(family, &binary, host, sizeof host), (unsigned)port);
}

static void input_put_members(FILE *out, struct span peer, bool with_last_seen)
{
    struct json_members members;
    struct json_member member;
    const char *comma = "";

    if (!json_scan_members_begin(&members, peer))
        return;
    while (json_scan_members_next(&members, &member)) {
        bool is_left_out = is_too_deep(member.value);
        struct span value = is_left_out ? span_of_text("{}") : member.value;

        if (is_left_out && with_last_seen) { /* only this form reaches the command */
            struct span id = json_scan_member(peer, "peer_id");

            output_say("--exec: the metadata of %.*s is nested too deeply for jq; passing {}",
                       (int)id.len, (const char *)id.data);
        }
        if (!with_last_seen && json_scan_equals(member.key, span_of_text("last_seen")))
            continue;
        fprintf(out, "%s%.*s:%.*s", comma, (int)member.key.len, (const char *)member.key.data,
                (int)value.len, (const char *)value.data);
        comma = ",";
    }
    endpoint_put(out, peer);
}

char *watch_input_of(const char *peers, bool with_last_seen)
{
    struct json_members elements;
    struct span peer;
    char *text;
    size_t len;
    FILE *out = memory_own(open_memstream(&text, &len));

    (void)json_scan_elements_begin(&elements, span_of_text(peers));
    fputc('[', out);
    for (size_t count = 0; json_scan_elements_next(&elements, &peer);) {
        /* The command usually configures a load balancer. */
        if (json_scan_member(peer, "visitor").len > 0)
            continue;
        fputs(count++ > 0 ? ",{" : "{", out);
        input_put_members(out, peer, with_last_seen);
        fputc('}', out);
    }
    fputc(']', out);
    fclose(out);
    return text;
}
