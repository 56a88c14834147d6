// SPDX-License-Identifier: Apache-2.0
/* test_registration_body.c - strict parsing of registrations, with errors that name the field */
#include "node/registry/peers/registration_body.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/json_scan.h"
#include "node/cluster/view/health.h"
#include "node/system/limits.h"
#include "tests/support/guard.h"

static struct registration_body body;
static uint8_t *copy;
static size_t copy_len;

static void done(void)
{
    registration_body_free(&body);
    if (copy != NULL)
        guard_free(copy, copy_len);
    copy = NULL;
}

TestSuite(registration_body, .fini = done);

static bool reads_from(const char *text, const struct addr *from)
{
    done();
    copy_len = strlen(text);
    copy = guard_copy(text, copy_len);
    return registration_body_read(&body, span_of(copy, copy_len), 300, from);
}

static bool reads(const char *text)
{
    return reads_from(text, &(struct addr){.family = ADDR_IPV4, .ip = {198, 51, 100, 9}});
}

static bool says(struct span span, const char *text)
{
    return span_equal(span, span_of_text(text));
}

Test(registration_body, the_seeds_registration)
{
    cr_assert(reads("{\"peer_id\":\"p\",\"address\":\"192.0.2.1\",\"port\":8080,"
                    "\"archetypes\":[\"a\",\"b\"],\"metadata\":{\"k\":[1,{\"x\":null}]}}"));
    const struct peer_description *peer = &body.registration.peer;
    cr_assert(says(peer->peer_id, "p") && says(peer->address, "192.0.2.1"));
    cr_assert(peer->port == 8080 && peer->ttl_s == 300 && peer->archetype_count == 2);
    cr_assert(says(peer->archetypes[1], "b"));
    cr_assert(says(peer->metadata, "{\"k\":[1,{\"x\":null}]}"));
}

Test(registration_body, metadata_is_kept_byte_for_byte)
{
    static const char metadata[] =
        "{ \"z\":1.50, \"a\" : 1e2,\n\"n\":123456789012345678901234567890, "
        "\"u\":\"\\u00e9\\u0000\" }";
    char text[256];

    snprintf(text, sizeof text, "{\"peer_id\":\"p\",\"port\":1,\"metadata\" :  %s }", metadata);
    cr_assert(reads(text), "%s", body.error);
    cr_assert(says(body.registration.peer.metadata, metadata));
}

Test(registration_body, what_is_absent_or_null_has_a_default)
{
    cr_assert(reads("{\"peer_id\":\"p\",\"port\":0,\"address\":\"\",\"archetypes\":null,"
                    "\"metadata\":null,\"ttl_seconds\":null,\"other\":[{}]}"));
    cr_assert(says(body.registration.peer.address, "198.51.100.9"));
    cr_assert_eq(body.registration.peer.archetype_count, 0);
    cr_assert_eq(body.registration.peer.metadata.len, 0);
}

Test(registration_body, ip_stands_in_for_address_and_texts_for_ports)
{
    cr_assert(reads("{\"peer_id\":\"p\",\"port\":\"65535\",\"ip\":\"2001:db8::1\","
                    "\"ttl_seconds\":10.0}"));
    cr_assert(says(body.registration.peer.address, "2001:db8::1"));
    cr_assert(body.registration.peer.port == 65535 && body.registration.peer.ttl_s == 10);
}

Test(registration_body, what_nobody_sees_is_no_part_of_it)
{
    cr_assert(reads("\xef\xbb\xbf{\"peer_id\":\"p\",\"port\":1,\"address\":\" [::1] \","
                    "\"archetypes\":[\" printer\\t\"]}\r\n"),
              "%s", body.error);
    cr_assert(says(body.registration.peer.address, "::1"));
    cr_assert(says(body.registration.peer.archetypes[0], "printer"));
}

/* Behind a proxy, the address must not be filled in automatically, because others would then
 * connect to the proxy instead of the peer. */
Test(registration_body, behind_a_proxy_a_peer_must_name_its_address)
{
    cr_assert_not(reads_from("{\"peer_id\":\"p\",\"port\":80}", NULL));
    cr_assert(strstr(body.error, "address: missing") != NULL && strstr(body.error, "proxy") != NULL,
              "%s", body.error);
    cr_assert_not(reads_from("{\"peer_id\":\"p\",\"port\":80,\"address\":\"0.0.0.0\"}", NULL));
    cr_assert(reads_from("{\"peer_id\":\"p\",\"port\":80,\"address\":\"192.0.2.1\"}", NULL));
    cr_assert(says(body.registration.peer.address, "192.0.2.1"));
    cr_assert(reads_from("{\"peer_id\":\"p\",\"port\":0}", NULL), "nobody connects to a page");
    cr_assert(says(body.registration.peer.address, "unreachable.invalid"));
}

Test(registration_body, faults_name_their_field)
{
    static const struct {
        const char *text, *field;
    } cases[] = {
        {"", "body"},
        {"[]", "body"},
        {"{\"peer_id\":\"p\"", "body"},
        {"{\"peer_id\":\"p\",\"port\":1}x", "body"},
        {"{\"port\":1}", "peer_id: missing"},
        {"{\"peer_id\":null,\"port\":1}", "peer_id: missing"},
        {"{\"peer_id\":7,\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"\",\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"a\\u0007\",\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"a\\u0000\",\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"ed25519:xyz\",\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"p\"}", "port: missing"},
        {"{\"peer_id\":\"p\",\"port\":-1}", "port"},
        {"{\"peer_id\":\"p\",\"port\":65536}", "port"},
        {"{\"peer_id\":\"p\",\"port\":true}", "port"},
        {"{\"peer_id\":\"p\",\"port\":1,\"address\":5}", "address"},
        {"{\"peer_id\":\"p\",\"port\":1,\"address\":\"a\\tb\"}", "address"},
        {"{\"peer_id\":\"p\",\"port\":1,\"ip\":[]}", "ip"},
        {"{\"peer_id\":\"p\",\"port\":1,\"archetypes\":\"a\"}", "archetypes"},
        {"{\"peer_id\":\"p\",\"port\":1,\"archetypes\":[1]}", "archetypes"},
        {"{\"peer_id\":\"p\",\"port\":1,\"archetypes\":[\"\"]}", "archetypes"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":[]}", "metadata"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":\"{}\"}", "metadata"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":{\"a\":1,\"a\":2}}", "metadata"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":{\"a\":{\"b\":1,\"\\u0062\":2}}}",
         "metadata: a key appears more than once"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":{\"a\\u0000\":1}}",
         "metadata: a key contains U+0000"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":{\"a\":[-1e999]}}",
         "metadata: a number is out of range"},
        {"{\"peer_id\":\"p\",\"port\":1,\"peer_version\":9223372036854775808}", "peer_version"},
        {"{\"peer_id\":\"p\",\"port\":1,\"ttl_seconds\":9}", "ttl_seconds"},
        {"{\"peer_id\":\"p\",\"port\":1,\"ttl_seconds\":86401}", "ttl_seconds"},
        {"{\"peer_id\":\"p\",\"port\":1,\"address\":\"http://192.0.2.1\"}", "address: must be"},
        {"{\"peer_id\":\"p\",\"port\":1,\"ip\":\"192.0.2.1:80\"}", "ip: "},
        {"{\"peer_id\":\"p\",\"port\":1,\"peer_id\":\"q\"}", "peer_id: specified more than once"},
        {"{\"peer_id\":\"p\",\"port\":1,\"p\\u006frt\":2}", "port: specified more than once"},
        {"{\"peer_id\":\"p\",\"port\":1,\"signature\":\"00\"}", "peer_version"},
        {"{\"peer_id\":\"p\",\"port\":1,\"peer_version\":1}", "signature"},
        {"{\"peer_id\":\"p\",\"port\":1,\"public_key\":\"00\"}", "public_key"},
        {"{\"peer_id\":\"p\\ud800\",\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":{\"a\":[\"\\ud83d\"]}}",
         "metadata: a string contains an unpaired surrogate"},
        {"{\"peer_id\":\"p\",\"port\":1,\"metadata\":{\"\\ud83d\":1}}", "metadata: a string"},
        {"{\"peer_id\":\"p\xff\",\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"p\x01\",\"port\":1}", "peer_id"},
        {"{\"peer_id\":\"p\",\"port\":NaN}", "port"},
        {"{\"peer_id\":\"p\",\"metadata\":{\"a\":}}", "metadata"},
        {"{\"peer_id\":\"p\",\"port\":1,}", "body"},
        {"{\"other\":\"\xff\"}", "body"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        cr_assert_not(reads(cases[i].text), "%s", cases[i].text);
        cr_assert_eq(body.status, 400, "%s", cases[i].text);
        cr_assert_eq(strncmp(body.error, cases[i].field, strlen(cases[i].field)), 0, "%s: %s",
                     cases[i].text, body.error);
    }
}

Test(registration_body, strings_are_taken_by_what_they_say)
{
    cr_assert(reads("{\"peer_id\":\"p\\u00e9\\/1\",\"\\u0070ort\":\"80\\u0038\\u0030\",\"address\":"
                    "\"h\\u006fst\",\"archetypes\":[\"a\\\\b\",\"c\",\"\\ud83c\\udf05\"]}"),
              "%s", body.error);
    const struct peer_description *peer = &body.registration.peer;
    cr_assert(says(peer->peer_id, "p\xc3\xa9/1") && says(peer->address, "host"));
    cr_assert_eq(peer->port, 8080);
    cr_assert(says(peer->archetypes[0], "a\\b") && says(peer->archetypes[1], "c"));
    cr_assert(says(peer->archetypes[2], "\xf0\x9f\x8c\x85"));
}

/* The same key may occur in different objects, but not twice in the same one. */
Test(registration_body, metadata_of_one_meaning)
{
    static const char *const fine[] = {
        "{}",
        "{\"a\":{\"a\":{\"a\":1}},\"b\":[{\"a\":1},{\"a\":2}]}",
        "{\"a\":1e308,\"b\":-1E-999,\"c\":\"\\u0000\",\"\":0}",
    };
    char text[256];

    for (size_t i = 0; i < sizeof fine / sizeof fine[0]; i++) {
        snprintf(text, sizeof text, "{\"peer_id\":\"p\",\"port\":1,\"metadata\":%s}", fine[i]);
        cr_assert(reads(text), "%s", body.error);
        cr_assert(says(body.registration.peer.metadata, fine[i]));
    }
}

Test(registration_body, metadata_of_many_members)
{
    char text[600];
    int len = snprintf(text, sizeof text, "{\"peer_id\":\"p\",\"port\":1,\"metadata\":{");

    for (int i = 0; i < 84; i++)
        len += snprintf(text + len, sizeof text - (size_t)len, "%s\"%c\":0", i == 0 ? "" : ",",
                        '#' + i + (i > '\\' - '$'));
    snprintf(text + len, sizeof text - (size_t)len, "}}");
    cr_assert(reads(text), "%s", body.error);
    snprintf(text + len, sizeof text - (size_t)len, ",\"#\":0}}");
    cr_assert_not(reads(text));
    cr_assert_eq(strcmp(body.error, "metadata: a key appears more than once"), 0, "%s", body.error);
}

Test(registration_body, weight_is_a_whole_number_in_range)
{
    static const char *const invalid[] = {"0", "1001", "65537", "-1", "0.5", "true", "\"\"", "[1]"};
    char text[256];

    cr_assert(reads("{\"peer_id\":\"p\",\"port\":1,\"weight\":null}"));
    cr_assert_eq(body.registration.peer.weight, 0);
    cr_assert(reads("{\"peer_id\":\"p\",\"port\":1,\"weight\":\"1000\"}"));
    cr_assert_eq(body.registration.peer.weight, 1000);
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        snprintf(text, sizeof text, "{\"peer_id\":\"p\",\"port\":1,\"weight\":%s}", invalid[i]);
        cr_assert(reads(text) && body.has_invalid_weight, "%s", invalid[i]);
        cr_assert_eq(body.registration.peer.weight, 0);
    }
}

Test(registration_body, seventeen_archetypes_are_too_many)
{
    cr_assert_not(
        reads("{\"peer_id\":\"p\",\"port\":1,\"archetypes\":[\"a\",\"b\",\"c\",\"d\",\"e\",\"f\","
              "\"g\",\"h\",\"i\",\"j\",\"k\",\"l\",\"m\",\"n\",\"o\",\"p\",\"q\"]}"));
    cr_assert_str_eq(body.error, "archetypes: at most 16 are allowed");
}

/* Parses a registration with an id and metadata of these sizes. Returns true if it is accepted. */
static bool reads_sizes(int peer_id, int metadata)
{
    char text[RECORD_MAX_BYTES];

    snprintf(text, sizeof text, "{\"peer_id\":\"%0*d\",\"port\":1,\"metadata\":{\"k\":\"%0*d\"}}",
             peer_id, 0, metadata - 8, 0);
    return reads(text);
}

Test(registration_body, ids_and_metadata_have_a_largest_size)
{
    cr_assert(reads_sizes(128, 8192), "%s", body.error);
    cr_assert(!reads_sizes(129, 512) && strncmp(body.error, "peer_id: ", 9) == 0);
    cr_assert(!reads_sizes(128, 8193) && body.status == 413);
}

Test(registration_body, a_signature_makes_a_signed_peer)
{
    char text[512];

    snprintf(text, sizeof text,
             "{\"peer_id\":\"ed25519:%064d\",\"port\":1,\"public_key\":\"%064d\","
             "\"peer_version\":3,\"signature\":\"%0128d\"}",
             0, 0, 0);
    cr_assert(reads(text), "%s", body.error);
    cr_assert(body.registration.peer.is_signed && body.registration.peer.peer_version == 3);
}

/* If a peer has signed its registration, the node must refuse an address that needs cleaning up,
 * because any change would break the signature. */
Test(registration_body, a_signed_peer_must_have_a_clean_address)
{
    static const char *const wrong[] = {" 192.0.2.1", "[::1]", "0.0.0.0", "192.0.2.1:80"};
    char text[512];

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        snprintf(text, sizeof text,
                 "{\"peer_id\":\"ed25519:%064d\",\"port\":1,\"address\":\"%s\","
                 "\"peer_version\":3,\"signature\":\"%0128d\"}",
                 0, wrong[i], 0);
        cr_assert_not(reads(text), "%s", wrong[i]);
        cr_assert_eq(strncmp(body.error, "address: ", 9), 0, "%s", body.error);
    }
}

Test(registration_body, deep_nesting_is_refused_wherever_it_is)
{
    char text[3 * JSON_DEPTH_MAX] = "{\"peer_id\":\"p\",\"port\":1,\"other\":";
    size_t len = strlen(text);

    memset(text + len, '[', JSON_DEPTH_MAX);
    memset(text + len + JSON_DEPTH_MAX, ']', JSON_DEPTH_MAX);
    memcpy(text + len + (size_t)2 * JSON_DEPTH_MAX, "}", 2);
    cr_assert_not(reads(text));
    cr_assert_not_null(strstr(body.error, "nested"));
}

static bool asks_for(const char *check)
{
    char text[512];

    snprintf(text, sizeof text,
             "{\"peer_id\":\"p\",\"port\":80,\"address\":\"192.0.2.1\",\"check\":%s}", check);
    return reads(text);
}

static bool will_check(uint16_t port, const char *path)
{
    const struct addr at = {.family = ADDR_IPV4, .ip = {198, 51, 100, 9}, .port = port};
    struct health health;

    return health_of_seen(body.registration.seen, 0, &health) && addr_equal(&health.at, &at) &&
           says(health.path, path);
}

/* Health checks always go to the address that the registration came from, so that nobody can direct
 * them at other hosts. */
Test(registration_body, a_check_goes_to_whom_the_registration_came_from)
{
    cr_assert(asks_for("{\"port\":8080,\"path\":\"/a?b\"}") && will_check(8080, "/a?b"));
    cr_assert(asks_for("{\"port\":\"8080\",\"path\":null}") && will_check(8080, ""));
    cr_assert(asks_for("{\"port\":80,\"address\":\"10.0.0.1\"}") && will_check(80, ""));
    cr_assert_not(asks_for("{\"address\":\"10.0.0.1\"}"));
    cr_assert(asks_for("null") && body.registration.seen.len == 0);
    cr_assert_not(reads_from("{\"peer_id\":\"p\",\"port\":0,\"check\":{\"port\":80}}", NULL));
    cr_assert_eq(strncmp(body.error, "check: ", 7), 0, "%s", body.error);
}

Test(registration_body, a_check_that_could_not_be_made_is_refused)
{
    static const char *const wrong[] = {
        "true",
        "[]",
        "{\"port\":0}",
        "{\"port\":65536}",
        "{\"port\":[]}",
        "{\"path\":\"health\"}",
        "{\"path\":7}",
        "{\"path\":\"/a b\"}",
        "{\"path\":\"/a\\r\\nHost: b\"}",
        "{\"path\":\"/\\u00e9\"}",
    };

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        cr_assert_not(asks_for(wrong[i]), "%s", wrong[i]);
        cr_assert(strncmp(body.error, "check", 5) == 0 && body.status == 400, "%s", body.error);
    }
}
