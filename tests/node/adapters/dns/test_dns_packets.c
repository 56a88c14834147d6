// SPDX-License-Identifier: Apache-2.0
/* test_dns_packets.c - ldns can read the random packets that we write, and vice versa */
#include <criterion/criterion.h>
#include <ldns/ldns.h>
#include <string.h>

#include "base/ascii.h"
#include "base/prng.h"
#include "node/adapters/dns/dns_reader.h"
#include "node/adapters/dns/dns_writer.h"
#include "tests/support/guard.h"

#define ROUNDS      2000
#define WRITTEN_MAX 40
#define TTL_S       7

static struct prng prng;
static struct dns_writer writer;

static void begin(void)
{
    prng_seed(&prng, (uint8_t[32]){1});
}

TestSuite(dns_packets, .init = begin);

static unsigned below(unsigned bound)
{
    return prng_below(&prng, bound);
}

static struct span random_bytes(uint8_t *room, size_t len)
{
    for (size_t i = 0; i < len; i++)
        room[i] = (uint8_t)prng_next(&prng);
    return span_of(room, len);
}

/* Returns a random name. Many of these have the same ending, so that the writer can compress
 * them. */
static struct span random_name(uint8_t room[DNS_NAME_MAX_BYTES])
{
    static const char *const ends[] = {"", "\6aurora", "\6AuRoRa", "\4peer\6aurora"};
    const char *end = ends[below(4)];
    size_t len = 0;

    while (below(3) > 0 && len < 150) {
        room[len] = (uint8_t)(1 + below(DNS_LABEL_MAX_BYTES));
        len += 1 + random_bytes(room + len + 1, room[len]).len;
    }
    memcpy(room + len, end, strlen(end) + 1);
    return span_of(room, len + strlen(end) + 1);
}

/* Writes a question with ldns. `bytes` is the answer size that the client announces with EDNS, or 0
 * if it does not use EDNS. The caller frees the result. */
static struct span question_write(struct span name, unsigned type, uint16_t bytes)
{
    ldns_rdf *owner = ldns_rdf_new_frm_data(LDNS_RDF_TYPE_DNAME, name.len, name.data);
    ldns_pkt *packet = ldns_pkt_query_new(owner, (ldns_rr_type)type, LDNS_RR_CLASS_IN, LDNS_RD);
    uint8_t *wire = NULL;
    size_t len;

    ldns_pkt_set_edns_udp_size(packet, bytes);
    cr_assert_eq(ldns_pkt2wire(&wire, packet, &len), LDNS_STATUS_OK);
    ldns_pkt_free(packet);
    return span_of(wire, len);
}

/* A record that was written, to compare with what ldns reads. */
struct written {
    enum dns_section section;
    unsigned type;
    uint8_t room[2][3 * DNS_NAME_MAX_BYTES];
    struct span owner, data;
};

/* Adds a random record to the answer. Returns false if there is no room for it. */
static bool record_write(struct written *record, struct span asked, bool is_additional)
{
    uint8_t *data = record->room[1];
    struct addr addr = {.family = below(2) > 0 ? ADDR_IPV4 : ADDR_IPV6};

    record->owner = asked;
    record->section = DNS_ANSWERS;
    switch (is_additional ? 0 : 1 + below(3)) {
    case 0:
        record->type = addr.family == ADDR_IPV4 ? DNS_TYPE_A : DNS_TYPE_AAAA;
        record->section = DNS_ADDITIONAL;
        record->owner = random_name(record->room[0]);
        record->data = random_bytes(data, addr.family == ADDR_IPV4 ? 4 : 16);
        memcpy(addr.ip, data, record->data.len);
        return dns_writer_add_address(&writer, DNS_ADDITIONAL, record->owner, &addr, TTL_S);
    case 1:
        record->type = DNS_TYPE_CNAME;
        record->data = random_name(data);
        return dns_writer_add_name(&writer, DNS_TYPE_CNAME, record->data, TTL_S);
    case 2:
        record->type = DNS_TYPE_SRV;
        memcpy(data, "\0\3\0\1\1\2", 6);
        record->data = span_of(data, 6 + random_name(data + 6).len);
        return dns_writer_add_service(&writer, 3, 1, 258, span_of(data + 6, record->data.len - 6),
                                      TTL_S);
    default:
        record->type = DNS_TYPE_TXT;
        data[0] = (uint8_t)below(256);
        record->data = span_of(data, 1 + random_bytes(data + 1, data[0]).len);
        struct span text = span_of(data + 1, data[0]);
        return dns_writer_add_texts(&writer, DNS_TYPE_TXT, &text, 1, TTL_S);
    }
}

static void is_same(const ldns_rr *read, const struct written *record)
{
    ldns_buffer *data = ldns_buffer_new(512);
    const ldns_rdf *owner = ldns_rr_owner(read);

    cr_assert_eq(ldns_rr_get_type(read), record->type);
    cr_assert_eq(ldns_rr_ttl(read), TTL_S);
    cr_assert(
        ascii_equal_nocase(span_of(ldns_rdf_data(owner), ldns_rdf_size(owner)), record->owner));
    cr_assert_eq(ldns_rr_rdata2buffer_wire(data, read), LDNS_STATUS_OK);
    cr_assert(
        span_equal(span_of(ldns_buffer_begin(data), ldns_buffer_position(data)), record->data));
    ldns_buffer_free(data);
}

Test(dns_packets, that_we_write_are_read_by_ldns)
{
    static struct written all[WRITTEN_MAX];
    uint8_t room[DNS_NAME_MAX_BYTES];

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct span asked = random_name(room);
        uint16_t takes = (uint16_t)(below(2) * (1 + below(4096)));
        struct span question = question_write(asked, DNS_TYPE_A, takes);
        size_t count = 0, most = takes > DNS_PLAIN_MAX_BYTES ? takes : DNS_PLAIN_MAX_BYTES;
        ldns_pkt *packet = NULL;

        cr_assert(dns_writer_begin(&writer, question, true, DNS_MAX_BYTES));
        for (unsigned i = 0, answers = below(WRITTEN_MAX); i < WRITTEN_MAX; i++)
            count += record_write(&all[count], asked, i >= answers);
        struct span answer = dns_writer_end(&writer);
        cr_assert_leq(answer.len, most);
        cr_assert_eq(ldns_wire2pkt(&packet, answer.data, answer.len), LDNS_STATUS_OK);
        cr_assert_eq(ldns_pkt_edns(packet), takes > 0);
        for (size_t i = 0, at[DNS_SECTIONS] = {0}; i < count; i++) {
            const ldns_rr_list *section = all[i].section == DNS_ANSWERS
                                              ? ldns_pkt_answer(packet)
                                              : ldns_pkt_additional(packet);
            is_same(ldns_rr_list_rr(section, at[all[i].section]++), &all[i]);
        }
        ldns_pkt_free(packet);
        free((void *)question.data);
    }
}

static bool is_read(const uint8_t *data, size_t len, struct dns_question *question)
{
    uint8_t *input = guard_copy(data, len);
    bool is_valid = dns_question_read(question, span_of(input, len));

    guard_free(input, len);
    return is_valid;
}

Test(dns_packets, that_ldns_writes_are_read_by_us_unless_they_are_cut)
{
    uint8_t room[DNS_NAME_MAX_BYTES];
    struct dns_question question;

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct span asked = random_name(room);
        unsigned type = 1 + below(65535);
        uint16_t takes = (uint16_t)(below(2) * (1 + below(65535)));
        struct span wire = question_write(asked, type, takes);

        cr_assert(dns_question_read(&question, wire));
        cr_assert(span_equal(question.name, asked));
        cr_assert(question.type == type && question.class == DNS_CLASS_IN);
        cr_assert(question.has_edns == (takes > 0) && question.edns_bytes == takes);
        cr_assert_not(
            is_read(wire.data, DNS_HEADER_BYTES + below((unsigned)wire.len - 12), &question));
        free((void *)wire.data);
    }
}

/* Parses random bytes. To get past the first checks, each packet has a header with small counts,
 * and many of its bytes are zero. */
Test(dns_packets, of_random_bytes_do_no_harm)
{
    uint8_t bytes[100];
    struct dns_question question;
    unsigned valid = 0;

    for (unsigned round = 0; round < 50 * ROUNDS; round++) {
        random_bytes(bytes, sizeof bytes);
        for (size_t i = 0; i < sizeof bytes; i++)
            if ((i >= 4 && i < DNS_HEADER_BYTES) || below(2) > 0)
                bytes[i] = 0;
        bytes[5] = 1;
        bytes[11] = (uint8_t)below(3);
        valid += is_read(bytes, DNS_HEADER_BYTES + below(sizeof bytes - 11), &question);
    }
    cr_assert(valid > ROUNDS && valid < 49 * ROUNDS, "%u", valid);
}
