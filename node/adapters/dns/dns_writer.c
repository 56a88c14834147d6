// SPDX-License-Identifier: Apache-2.0
/* dns_writer.c - writes DNS answers (RFC 1035, section 4) */
#include "node/adapters/dns/dns_writer.h"

#include <assert.h>
#include <string.h>

#include "base/ascii.h"

#define EDNS_BYTES    11 /* length of an OPT record without options */
#define POINTER_BYTES 2

/* The EDNS option for an answer that lacks records but is not marked as truncated: an Extended DNS
 * Error (RFC 8914, option 15) of 16 bytes, with the code 0, "Other", and a text. */
#define PARTIAL_OPTION "\0\17\0\20\0\0partial answer"
#define PARTIAL_BYTES  (sizeof PARTIAL_OPTION - 1)

/* Intervals for secondary servers in the SOA record. There are no such servers, but the fields are
 * mandatory. */
#define ZONE_REFRESH_S 3600
#define ZONE_RETRY_S   600
#define ZONE_EXPIRE_S  86400

static void bytes_put(struct dns_writer *writer, const void *data, size_t len)
{
    assert(len <= writer->most - writer->len);
    memcpy(writer->bytes + writer->len, data, len);
    writer->len += len;
}

static void short_to_wire(unsigned value, uint8_t *at)
{
    at[0] = (uint8_t)(value >> 8);
    at[1] = (uint8_t)value;
}

static void long_to_wire(uint32_t value, uint8_t *at)
{
    short_to_wire(value >> 16, at);
    short_to_wire(value & 0xffff, at + 2);
}

/* --- Beginning and end --- */

/* Copies the question into the answer, as the protocol requires. */
static void question_put(struct dns_writer *writer)
{
    struct dns_question *question = &writer->question;
    uint8_t end[DNS_QUESTION_BYTES];

    short_to_wire(question->type, end);
    short_to_wire(question->class, end + 2);
    bytes_put(writer, question->name.data, question->name.len);
    bytes_put(writer, end, sizeof end);
    question->name = span_of(writer->bytes + DNS_HEADER_BYTES, question->name.len);
    writer->counts[DNS_QUESTIONS] = 1;
}

/* Sets the maximum length of the answer. A client that uses EDNS (RFC 6891) specifies its own
 * limit, and the answer must then include an EDNS record. */
static void limit_set(struct dns_writer *writer, bool is_udp, size_t most)
{
    size_t accepted = writer->question.edns_bytes;

    if (accepted < DNS_PLAIN_MAX_BYTES)
        accepted = DNS_PLAIN_MAX_BYTES;
    writer->most = is_udp && accepted < most ? accepted : most;
    if (writer->question.has_edns)
        writer->most -= EDNS_BYTES + (writer->most > DNS_UDP_MAX_BYTES ? PARTIAL_BYTES : 0);
}

bool dns_writer_begin(struct dns_writer *writer, struct span message, bool is_udp, size_t most)
{
    assert(most >= DNS_PLAIN_MAX_BYTES && most <= sizeof writer->bytes);
    /* Ignore answers: if two servers answered each other's answers, they would never stop. */
    if (message.len < DNS_HEADER_BYTES || (message.data[2] & DNS_IS_ANSWER) != 0)
        return false;
    writer->is_cut = writer->is_partial = false;
    memset(writer->counts, 0, sizeof writer->counts);
    memset(writer->bytes, 0, DNS_HEADER_BYTES);
    memcpy(writer->bytes, message.data, 2); /* copy the question's id */
    writer->bytes[2] = DNS_IS_ANSWER | (message.data[2] & (DNS_OPCODE | DNS_WANTS_RECURSION));
    writer->bytes[3] = message.data[3] & DNS_CHECKING_DISABLED; /* RFC 4035, section 3.1.6 */
    writer->len = DNS_HEADER_BYTES;
    bool is_valid = dns_question_read(&writer->question, message);
    limit_set(writer, is_udp, most);
    if ((message.data[2] & DNS_OPCODE) != 0) {
        writer->result = DNS_NOTIMP;
    } else if (!is_valid) {
        writer->result = DNS_FORMERR;
    } else {
        question_put(writer);
        writer->result = writer->question.edns_version > 0 ? DNS_BADVERS : DNS_NOERROR;
    }
    writer->has_question = writer->result == DNS_NOERROR;
    return true;
}

void dns_writer_set_result(struct dns_writer *writer, enum dns_result result)
{
    bool is_ours = result == DNS_NOERROR || result == DNS_NXDOMAIN;

    writer->result = result;
    writer->bytes[2] = (uint8_t)((writer->bytes[2] & ~DNS_IS_AUTHORITATIVE) |
                                 (is_ours ? DNS_IS_AUTHORITATIVE : 0));
}

struct span dns_writer_end(struct dns_writer *writer)
{
    /* The OPT record: empty name, type, accepted length, upper bits of the result code, version,
     * flags, and length of the options. */
    uint8_t edns[EDNS_BYTES] = {0, 0, DNS_TYPE_OPT};

    if (writer->question.has_edns) {
        short_to_wire(DNS_UDP_MAX_BYTES, edns + 3);
        edns[5] = (uint8_t)(writer->result >> 4);
        edns[7] = writer->question.wants_dnssec ? DNS_WANTS_DNSSEC : 0;
        edns[10] = writer->is_partial && !writer->is_cut ? PARTIAL_BYTES : 0;
        writer->most += EDNS_BYTES + edns[10];
        bytes_put(writer, edns, sizeof edns);
        bytes_put(writer, PARTIAL_OPTION, edns[10]);
        writer->counts[DNS_ADDITIONAL]++;
    }
    writer->bytes[2] |= writer->is_cut ? DNS_IS_CUT : 0;
    writer->bytes[3] |= writer->result & 0xf;
    for (size_t i = 0; i < DNS_SECTIONS; i++)
        short_to_wire(writer->counts[i], writer->bytes + 4 + 2 * i);
    return span_of(writer->bytes, writer->len);
}

/* --- Records --- */

/* For name compression, finds the longest suffix that the name shares with the question's name.
 * Returns the length of the part before the suffix, and sets *place to the suffix's offset in the
 * packet, or to 0 if there is none. */
static size_t name_own_bytes(const struct dns_writer *writer, struct span name, size_t *place)
{
    struct span asked = writer->question.name;

    for (size_t at = 0; name.len - at > 1; at += 1u + name.data[at]) {
        size_t rest = name.len - at;

        if (rest > asked.len)
            continue;
        *place = DNS_HEADER_BYTES + asked.len - rest;
        if (ascii_equal_nocase(span_of(name.data + at, rest),
                               span_of(asked.data + asked.len - rest, rest)))
            return at;
    }
    *place = 0;
    return name.len;
}

/* Adds a record. If it does not fit, marks the answer as truncated, except in the additional
 * section, whose records are optional. */
static bool record_add(struct dns_writer *writer, enum dns_section section, struct span owner,
                       enum dns_type type, uint32_t ttl_s, struct span data)
{
    uint8_t head[POINTER_BYTES + DNS_RECORD_BYTES];
    size_t place = DNS_HEADER_BYTES, own = 0;

    if (owner.len > 0)
        own = name_own_bytes(writer, owner, &place);
    size_t skip = place > 0 ? 0 : POINTER_BYTES;
    if (own + sizeof head - skip + data.len > writer->most - writer->len) {
        writer->is_cut |= section != DNS_ADDITIONAL;
        writer->is_partial |= writer->is_cut;
        return false;
    }
    if (section == DNS_ANSWERS && writer->counts[section] == DNS_PEERS_MAX) {
        writer->is_partial = true;
        return false;
    }
    short_to_wire(DNS_POINTER << 8 | (unsigned)place, head);
    short_to_wire(type, head + 2);
    short_to_wire(DNS_CLASS_IN, head + 4);
    long_to_wire(ttl_s, head + 6);
    short_to_wire((unsigned)data.len, head + 10);
    if (own > 0)
        bytes_put(writer, owner.data, own);
    bytes_put(writer, head + skip, sizeof head - skip);
    bytes_put(writer, data.data, data.len);
    writer->counts[section]++;
    return true;
}

bool dns_writer_add_address(struct dns_writer *writer, enum dns_section section, struct span owner,
                            const struct addr *addr, uint32_t ttl_s)
{
    bool is_ipv4 = addr->family == ADDR_IPV4;

    return record_add(writer, section, owner, is_ipv4 ? DNS_TYPE_A : DNS_TYPE_AAAA, ttl_s,
                      span_of(addr->ip, is_ipv4 ? 4 : sizeof addr->ip));
}

bool dns_writer_add_name(struct dns_writer *writer, enum dns_type type, struct span target,
                         uint32_t ttl_s)
{
    return record_add(writer, DNS_ANSWERS, span_of(NULL, 0), type, ttl_s, target);
}

bool dns_writer_add_service(struct dns_writer *writer, unsigned priority, uint16_t weight,
                            uint16_t port, struct span target, uint32_t ttl_s)
{
    uint8_t data[6 + DNS_NAME_MAX_BYTES];

    short_to_wire(priority, data);
    short_to_wire(weight, data + 2);
    short_to_wire(port, data + 4);
    memcpy(data + 6, target.data, target.len);
    return record_add(writer, DNS_ANSWERS, span_of(NULL, 0), DNS_TYPE_SRV, ttl_s,
                      span_of(data, 6 + target.len));
}

bool dns_writer_add_texts(struct dns_writer *writer, enum dns_type type, const struct span *texts,
                          size_t count, uint32_t ttl_s)
{
    uint8_t data[DNS_TEXTS_MAX_BYTES + DNS_TEXTS_MAX];
    size_t len = 0;

    assert(count <= DNS_TEXTS_MAX);
    for (size_t i = 0; i < count; i++) {
        assert(texts[i].len <= UINT8_MAX && len + texts[i].len < sizeof data);
        data[len++] = (uint8_t)texts[i].len;
        if (texts[i].len > 0)
            memcpy(data + len, texts[i].data, texts[i].len);
        len += texts[i].len;
    }
    return record_add(writer, DNS_ANSWERS, span_of(NULL, 0), type, ttl_s, span_of(data, len));
}

void dns_writer_mark_partial(struct dns_writer *writer)
{
    writer->is_partial = true;
    writer->is_cut |= writer->question.has_edns && writer->most - writer->len < PARTIAL_BYTES;
}

bool dns_writer_add_zone(struct dns_writer *writer, enum dns_section section, struct span zone,
                         struct span server, uint32_t serial, uint32_t ttl_s)
{
    const uint32_t numbers[] = {serial, ZONE_REFRESH_S, ZONE_RETRY_S, ZONE_EXPIRE_S, ttl_s};
    uint8_t data[2 * DNS_NAME_MAX_BYTES + sizeof numbers];
    size_t len = server.len + zone.len;

    memcpy(data, server.data, server.len);
    /* the administrator's mail address, which is mandatory but unused */
    memcpy(data + server.len, zone.data, zone.len);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++, len += 4)
        long_to_wire(numbers[i], data + len);
    return record_add(writer, section, zone, DNS_TYPE_SOA, ttl_s, span_of(data, len));
}
