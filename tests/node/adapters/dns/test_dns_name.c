// SPDX-License-Identifier: Apache-2.0
/* test_dns_name.c - translating DNS names to archetypes, peers and nodes, and peer ids to DNS
 * names */
#include "node/adapters/dns/dns_name.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "gossip/base/limits.h"
#include "tests/support/guard.h"

static struct dns_domain domain;
static struct dns_name name;

static void name_begin(void)
{
    cr_assert(dns_domain_read("aurora", &domain));
}

TestSuite(dns_name, .init = name_begin);

/* Converts a name such as "db\.main.aurora", as dig accepts it, to wire format. */
static size_t wire_of(const char *text, uint8_t out[DNS_NAME_MAX_BYTES + 2])
{
    size_t at = 0, label = 0;

    for (; *text != '\0'; text++) {
        if (*text == '.') {
            label = ++at;
        } else {
            text += *text == '\\';
            out[++at] = (uint8_t)*text;
        }
        out[label] = (uint8_t)(at - label);
    }
    out[++at] = 0;
    return at + 1;
}

static void read_wire(const uint8_t *wire, size_t len)
{
    uint8_t *input = guard_copy(wire, len);

    dns_name_read(&name, span_of(input, len), &domain);
    guard_free(input, len);
}

/* Returns what a name stands for, such as "archetype printer" or "archetype printer in eu". */
static const char *meaning(const char *text)
{
    static const char *const kinds[] = {
        [DNS_OUTSIDE] = "outside", [DNS_NOTHING] = "nothing", [DNS_APEX] = "apex",
        [DNS_BRANCH] = "branch",   [DNS_ZONE] = "zone",       [DNS_ARCHETYPE] = "archetype",
        [DNS_PEER] = "peer",       [DNS_NODE] = "node",
    };
    static char out[2 * DNS_NAME_MAX_BYTES];
    uint8_t wire[DNS_NAME_MAX_BYTES + 2];

    read_wire(wire, wire_of(text, wire));
    snprintf(out, sizeof out, "%s%s%.*s%s%.*s", kinds[name.kind], name.text.len > 0 ? " " : "",
             (int)name.text.len, (const char *)name.text.data, name.zone.len > 0 ? " in " : "",
             (int)name.zone.len, (const char *)name.zone.data);
    return out;
}

#define MEANS(text, expected) cr_assert_str_eq(meaning(text), expected, "%s: %s", text, name.room)

Test(dns_name, asks_for_an_archetype_a_peer_or_a_node)
{
    MEANS("printer.aurora", "archetype printer");
    MEANS("agent-7.peer.aurora", "peer agent-7");
    MEANS("one.node.aurora", "node one");
    MEANS("printer.eu.zone.aurora", "archetype printer in eu");
    MEANS("_printer._tcp.aurora", "archetype printer");
    MEANS("_dns._udp.aurora", "archetype dns");
    MEANS("_printer._tcp.eu.zone.aurora", "archetype printer in eu");
}

Test(dns_name, dots_and_underscores_belong_to_it)
{
    MEANS("db.main.aurora", "archetype db.main");
    MEANS("db\\.main.aurora", "archetype db.main");
    MEANS("_db\\.main._tcp.aurora", "archetype db.main");
    MEANS("my_service.aurora", "archetype my_service");
    MEANS("_my_service._tcp.aurora", "archetype my_service");
    MEANS("__x._tcp.aurora", "archetype _x");
    MEANS("10.0.0.7.peer.aurora", "peer 10.0.0.7");
    MEANS("db.example.net.node.aurora", "node db.example.net");
    MEANS("db.main.eu.zone.aurora", "archetype db.main in eu");
    MEANS("_db._tcp.eu.west.zone.aurora", "archetype db in eu.west");
    MEANS("db.eu\\.west.zone.aurora", "archetype db in eu.west");
}

/* Words such as "peer" and "zone" are reserved only at the end of a name. Archetypes with such
 * names can still be found. */
Test(dns_name, reserved_words_are_reserved_at_the_end_alone)
{
    MEANS("_peer._tcp.aurora", "archetype peer");
    MEANS("_node._tcp.aurora", "archetype node");
    MEANS("peer.printer.aurora", "archetype peer.printer");
    MEANS("peer.peer.aurora", "peer peer");
    MEANS("zone.eu.zone.aurora", "archetype zone in eu");
}

Test(dns_name, capitals_do_not_matter_in_what_is_ours)
{
    MEANS("PrinTer.aUrorA", "archetype PrinTer");
    MEANS("x.PEER.aurora", "peer x");
    MEANS("_x._TCP.eu.Zone.aurora", "archetype x in eu");
}

/* Some programs send names with non-ASCII letters in Punycode (RFC 3492), others as UTF-8. Both
 * must work. */
Test(dns_name, letters_beyond_ascii_come_in_two_ways)
{
    MEANS("xn--caf-dma.aurora", "archetype café");
    MEANS("XN--CAF-DMA.aurora", "archetype café");
    MEANS("café.aurora", "archetype café");
    MEANS("_xn--caf-dma._tcp.aurora", "archetype café");
    MEANS("xn--wgv71a.peer.aurora", "peer 日本");
    MEANS("xn--.aurora", "archetype xn--");
    MEANS("xn--0.aurora", "archetype xn--0");
}

Test(dns_name, has_places_without_records)
{
    MEANS("aurora", "apex");
    MEANS("peer.aurora", "branch");
    MEANS("node.aurora", "branch");
    MEANS("zone.aurora", "branch");
    MEANS("_tcp.aurora", "branch");
    MEANS("id.peer.aurora", "peer id");
    MEANS("eu.zone.aurora", "zone in eu");
    MEANS("_printer._tcp.zone.aurora", "nothing");
}

Test(dns_name, of_another_domain_is_not_ours)
{
    MEANS("example.net", "outside");
    MEANS("aurora.example.net", "outside");
    MEANS("xaurora", "outside");
    MEANS("x\\.aurora", "outside");
    cr_assert(dns_domain_read("Svc.Example.net.", &domain));
    MEANS("printer.svc.example.net", "archetype printer");
    MEANS("printer.example.net", "outside");
    MEANS("printer.aurora", "outside");
}

Test(dns_name, a_domain_is_one_of_host_names)
{
    static const char *const wrong[] = {
        "",
        ".",
        "a..b",
        "-a",
        "a-",
        "a b",
        "ä",
        "a/b",
        ".a",
        "123456789012345678.123456789012345678",
        "1234567890123456789012345678901234567890123456789012345678901234"};

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        cr_assert_not(dns_domain_read(wrong[i], &domain), "%s", wrong[i]);
}

static const char *name_of_peer(const char *peer_id)
{
    static char out[DNS_NAME_MAX_BYTES + 1];
    uint8_t wire[DNS_NAME_MAX_BYTES];
    size_t len;

    dns_name_of_peer(span_of_text(peer_id), &domain, wire, &len);
    for (size_t at = 0; wire[at] != 0; at += 1u + wire[at])
        snprintf(out + at, sizeof out - at, "%.*s.", wire[at], wire + at + 1);
    return out;
}

/* Peer ids that are not valid DNS names are encoded in base32. The expected names come from `printf
 * %s "a b" | base32`, converted to lower case and without "=". */
Test(dns_name, of_a_peer_is_one_that_programs_take)
{
    cr_assert_str_eq(name_of_peer("agent-7"), "agent-7.peer.aurora.");
    cr_assert_str_eq(name_of_peer("Db.Main"), "Db.Main.peer.aurora.");
    cr_assert_str_eq(name_of_peer("a b"), "meqge.id.peer.aurora.");
    cr_assert_str_eq(name_of_peer("café"), "mnqwnq5j.id.peer.aurora.");
    cr_assert_str_eq(name_of_peer("a..b"), "mexc4yq.id.peer.aurora.");
    cr_assert_str_eq(name_of_peer("-a"), "fvqq.id.peer.aurora.");
    cr_assert_str_eq(name_of_peer("xn--caf-dma"), "pbxc2lldmftc2zdnme.id.peer.aurora.");
    cr_assert_str_eq(name_of_peer("meqge.id"), "nvsxcz3ffzuwi.id.peer.aurora.");
    MEANS("MEQGE.ID.peer.aurora", "peer a b");
    MEANS("meqg1.id.peer.aurora", "peer meqg1.id");
    MEANS("a.id.peer.aurora", "peer a.id");
}

/* Converts random peer ids to DNS names and back. Uses a long domain, because the length of DNS
 * names is limited. */
Test(dns_name, of_any_peer_finds_it)
{
    static const char letters[] = "ab-_.xn7PE\xc3\xa9 ip";
    uint8_t seed[32] = {7}, wire[DNS_NAME_MAX_BYTES], id[PEER_ID_MAX_BYTES];
    struct prng prng;
    size_t len;

    cr_assert(dns_domain_read("abcdefghijklmnopqr.abcdefghijklmnopq", &domain));
    prng_seed(&prng, seed);
    for (int round = 0; round < 50000; round++) {
        size_t id_len = 1 + prng_below(&prng, round % 2 == 0 ? 6 : PEER_ID_MAX_BYTES);

        for (size_t i = 0; i < id_len; i++)
            id[i] = (uint8_t)letters[prng_below(&prng, round % 4 == 1 ? 2 : sizeof letters - 1)];
        dns_name_of_peer(span_of(id, id_len), &domain, wire, &len);
        cr_assert_leq(len, DNS_NAME_MAX_BYTES);
        read_wire(wire, len);
        cr_assert(name.kind == DNS_PEER && span_equal(name.text, span_of(id, id_len)), "%.*s",
                  (int)id_len, (const char *)id);
    }
}

Test(dns_name, that_is_malformed_is_outside)
{
    static const struct {
        const char *wire;
        size_t len;
    } wrong[] = {{"", 0},        {"\6aurora", 7},     {"\6auror", 6},          {"\1x\6aurora", 9},
                 {"\300\14", 2}, {"\6aurora\0\0", 9}, {"\101x\6aurora\0", 10}, {"\0\6aurora\0", 9}};

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        read_wire((const uint8_t *)wrong[i].wire, wrong[i].len);
        cr_assert_eq(name.kind, DNS_OUTSIDE, "%zu", i);
    }
}

Test(dns_name, asks_for_peers_with_a_reputation)
{
    MEANS("printer.80.reputation.aurora", "archetype printer");
    cr_assert_eq(name.min_score, 80U);
    MEANS("_printer._tcp.eu.zone.5.reputation.aurora", "archetype printer in eu");
    cr_assert_eq(name.min_score, 5U);
    MEANS("printer.101.reputation.aurora", "archetype printer.101.reputation");
    MEANS("reputation.aurora", "archetype reputation");
    cr_assert_eq(name.min_score, 0U);
}
