// SPDX-License-Identifier: Apache-2.0
/* test_access.c - the state behind access tokens: keys, revocations and signed commands to all
 * nodes */
#include "node/registry/access/access.h"

#include <criterion/criterion.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/registry/access/grant.h"
#include "tests/node/log_heard.h"

#define NOW_S 1800000000

/* Gives the node one key for each byte of the zero-terminated array `keys`. */
static void give_keys(struct access *access, const uint8_t *keys, uint64_t now_s)
{
    struct seal_keyring ring;

    seal_keyring_init(&ring, "c");
    for (; *keys != 0; keys++)
        cr_assert_eq(seal_keyring_add(&ring, (const uint8_t[SEAL_KEY_BYTES]){*keys}), SEAL_OK);
    access_set_keys(access, &ring, now_s);
}

static struct access *access_with(const char *cluster, uint8_t first, uint8_t second)
{
    struct access *access = access_new(cluster, ACCESS_ALL);

    cr_assert(key_library_init());
    give_keys(access, (const uint8_t[]){first, second, 0}, NOW_S);
    return access;
}

static struct claims granted(struct access *access, const char *request, char token[JWS_SIZE])
{
    char error[ERROR_MAX_BYTES];
    struct claims claims;

    cr_assert(grant_read(span_of_text(request), NOW_S, &claims, error), "%s", error);
    cr_assert(access_grant(access, NULL, &claims, token));
    return claims;
}

static const char *fault(struct access *access, const char *token, uint64_t now_s)
{
    struct claims claims;

    return access_check(access, span_of_text(token), now_s, &claims);
}

Test(access, a_token_is_good_where_the_key_is_and_for_its_time)
{
    struct access *old = access_with("c", 1, 0), *both = access_with("c", 2, 1);
    struct access *new = access_with("c", 2, 0), *other = access_with("d", 1, 0);
    char token[JWS_SIZE];

    granted(old, "{\"can\":[\"read\"],\"for_seconds\":10}", token);
    cr_assert_null(fault(old, token, NOW_S));
    cr_assert_null(fault(both, token, NOW_S + 9), "while keys are exchanged, each is good");
    cr_assert_str_eq(fault(both, token, NOW_S + 10), "it has expired");
    cr_assert_str_eq(fault(new, token, NOW_S), "it is not signed with this cluster's key");
    cr_assert_str_eq(fault(other, token, NOW_S), "it is for another cluster");
    access_set_keys(old, NULL, NOW_S);
    cr_assert_not_null(fault(old, token, NOW_S), "who has no key trusts nobody");
    access_free(old);
    access_free(both);
    access_free(new);
    access_free(other);
}

Test(access, revoked_ones_are_known_by_their_ids)
{
    struct access *access = access_with("c", 1, 0);
    char token[JWS_SIZE], ids[3][CLAIMS_ID_SIZE];
    uint64_t before = access_version(access);
    struct claims late = granted(access, "{\"can\":[\"read\"],\"for_seconds\":20}", token);
    struct claims soon = granted(access, "{\"can\":[\"read\"],\"for_seconds\":10}", token);

    cr_assert(access_revoke(access, late.id, NOW_S) && access_revoke(access, soon.id, NOW_S));
    cr_assert_not(access_revoke(access, soon.id, NOW_S), "it was before");
    cr_assert_not(access_revoke(access, "rubbish", NOW_S));
    cr_assert_gt(access_version(access), before);
    cr_assert_str_eq(fault(access, token, NOW_S), "it was revoked");
    cr_assert_eq(access_revoked(access, 0, ids, 3), 2);
    cr_assert_str_eq(ids[0], soon.id, "those that end first come first");
    struct claims third = granted(access, "{\"can\":[\"read\"]}", token);
    cr_assert(access_revoke(access, third.id, NOW_S + 15));
    cr_assert_eq(access_revoked(access, 0, ids, 3), 3);
    cr_assert(access_is_revoked(access, soon.id), "the clock may be ahead");
    access_free(access);
}

Test(access, of_too_many_revoked_ones_none_on_the_list_becomes_good_again)
{
    struct access *access = access_with("c", 1, 0);
    char token[JWS_SIZE], id[CLAIMS_ID_SIZE], ids[1][CLAIMS_ID_SIZE];
    struct claims first = granted(access, "{\"can\":[\"read\"],\"for_seconds\":100}", token);

    cr_assert(access_revoke(access, first.id, NOW_S));
    log_listen(LOG_LEVEL_INFO, LOG_FORMAT_TEXT);
    for (unsigned i = 0; i < REVOKED_MAX; i++) {
        snprintf(id, sizeof id, "%08x%016x", NOW_S + 1000 + i, i);
        cr_assert(access_revoke(access, id, NOW_S));
    }
    cr_assert_eq(access_revoked(access, REVOKED_MAX - 1, ids, 1), 1);
    cr_assert_eq(access_revoked(access, REVOKED_MAX, ids, 1), 0);
    cr_assert_str_eq(fault(access, token, NOW_S), "it was revoked");
    snprintf(id, sizeof id, "%08x%016x", NOW_S + 1000, 0);
    cr_assert_not(access_is_revoked(access, id));
    const char *said = log_heard();
    cr_assert(strstr(said, "token.unrevoked") != NULL && strstr(said, id) != NULL, "%s", said);
    cr_assert(access_revoke(access, id, UINT32_MAX));
    cr_assert_eq(access_revoked(access, 1, ids, 1), 0, "expired IDs make room first");
    access_free(access);
}

Test(access, orders_count_when_a_holder_of_the_key_gave_them)
{
    struct access *access = access_with("c", 1, 0), *other = access_with("c", 2, 0);
    struct order order = order_to_forget(0xfedcba9876543210, 77, NOW_S + 10), read;
    uint64_t tag, epoch;
    char text[JWS_SIZE];

    cr_assert(access_order(access, &order, text));
    cr_assert(access_verify_order(access, span_of_text(text), NOW_S, &read));
    cr_assert(order_whom(&read, &tag, &epoch));
    cr_assert(tag == 0xfedcba9876543210 && epoch == 77);
    cr_assert_not(access_verify_order(access, span_of_text(text), NOW_S + 10, &read));
    cr_assert_not(access_verify_order(other, span_of_text(text), NOW_S, &read));
    granted(access, "{\"can\":[\"admin\"]}", text);
    cr_assert_not(access_verify_order(access, span_of_text(text), NOW_S, &read),
                  "a token is no order");
    access_free(access);
    access_free(other);
}

Test(access, wishes_that_cannot_be_granted_are_explained)
{
    static const char *const wrong[][2] = {
        {"[]", "the request"},
        {"{}", "can: this field is required"},
        {"{\"can\":\"read\"}", "can: must be a list"},
        {"{\"can\":[\"fly\"]}", "can: \"fly\" is not a permission"},
        {"{\"can\":[\"read send\"]}", "can: each permission"},
        {"{\"can\":[\"read\"],\"for_seconds\":0}", "for_seconds: "},
        {"{\"can\":[\"read\"],\"for_seconds\":99999999}", "for_seconds: "},
        {"{\"can\":[\"read\"],\"name\":7}", "name: "},
        {"{\"can\":[\"read\"],\"forever\":true}", "unknown field"},
    };
    char error[ERROR_MAX_BYTES];
    struct claims claims;

    cr_assert(key_library_init());
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        cr_assert_not(grant_read(span_of_text(wrong[i][0]), NOW_S, &claims, error));
        cr_assert(strncmp(error, wrong[i][1], strlen(wrong[i][1])) == 0, "%s", error);
    }
}

/* Returns a node's name for the user who runs the test. Nodes read only /etc/passwd, and have no
 * name for `nobody`, who stands for all users outside a container. */
static const char *own_user_name(void)
{
    static char name[CLAIMS_USER_SIZE];
    FILE *users = fopen("/etc/passwd", "re");
    const struct passwd *user;

    cr_assert_not_null(users);
    while ((user = fgetpwent(users)) != NULL && user->pw_uid != geteuid())
        ;
    if (user != NULL)
        snprintf(name, sizeof name, "%s", user->pw_name);
    else
        snprintf(name, sizeof name, "user %u", (unsigned)geteuid());
    fclose(users);
    return geteuid() != 65534 ? name : "";
}

Test(access, the_log_names_the_user_who_had_a_token_made)
{
    struct access *access = access_with("c", 1, 0);
    char error[ERROR_MAX_BYTES], room[4096];
    struct claims claims;
    struct json_writer json;
    struct buffer out;
    int ends[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    cr_assert(grant_read(span_of_text("{\"can\":[\"admin\"],\"for_seconds\":60}"), NOW_S, &claims,
                         error));
    grant_take_user(&claims, ends[0]);
    close(ends[0]);
    close(ends[1]);
    cr_assert_str_eq(claims.user, own_user_name());
    memcpy(claims.user, "anna", sizeof "anna"); /* the log would escape some real names */
    buffer_init_in(&out, room, sizeof room);
    writer_begin(&json, &out);
    writer_object_open(&json);
    log_listen(LOG_LEVEL_INFO, LOG_FORMAT_TEXT);
    cr_assert(grant_write(access, &claims, NOW_S, &json));
    const char *said = log_heard();
    cr_assert(strstr(said, "by=\"anna on this machine\"") != NULL, "%s", said);
    cr_assert(strstr(said, "name=\"anna on ") != NULL, "%s", said);
    access_free(access);
}
