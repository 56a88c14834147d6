// SPDX-License-Identifier: Apache-2.0
/* test_secrets.c - in a cluster without a key, nobody can create tokens or give commands just by
 * knowing the cluster's name */
#include "node/daemon/secrets.h"

#include <criterion/criterion.h>

#include "node/registry/access/grant.h"
#include "node/system/clock.h"

#define GRANT "{\"can\":[\"admin\"],\"for_seconds\":3600}"

static struct node_config config;
static struct secrets secrets;
static struct loop *loop;
/* Someone who only knows the cluster's name. Without a secret key, the key for packets is derived
 * from that name. */
static struct access *stranger;
static uint64_t now_s;

static void begin(void)
{
    char error[ERROR_MAX_BYTES];

    cr_assert(key_library_init());
    config_defaults(&config);
    loop = loop_new();
    now_s = clock_wall_ms() / 1000;
    cr_assert(secrets_open(&secrets, &config, loop, error), "%s", error);
    stranger = access_new(config.cluster, ACCESS_OPEN);
    access_set_keys(stranger, &secrets.keyring, now_s);
}

static void end(void)
{
    access_free(stranger);
    secrets_close(&secrets);
    loop_free(loop);
}

TestSuite(secrets, .init = begin, .fini = end);

Test(secrets, nobody_makes_a_token_from_the_name_of_a_cluster_without_a_key)
{
    char token[JWS_SIZE], error[ERROR_MAX_BYTES];
    struct claims claims;

    cr_assert(grant_read(span_of_text(GRANT), now_s, &claims, error), "%s", error);
    cr_assert(access_grant(stranger, NULL, &claims, token));
    cr_assert_null(access_check(stranger, span_of_text(token), now_s, &claims));
    cr_assert_not_null(access_check(secrets.access, span_of_text(token), now_s, &claims));
    cr_assert_not(access_grant(secrets.access, NULL, &claims, token), "nor does the node");
}

Test(secrets, nobody_gives_orders_by_the_name_of_a_cluster_without_a_key)
{
    const struct order forget = order_to_forget(7, 1, now_s + 60);
    char text[JWS_SIZE];
    struct order read;

    cr_assert(access_order(stranger, &forget, text));
    cr_assert(access_verify_order(stranger, span_of_text(text), now_s, &read));
    cr_assert_not(access_verify_order(secrets.access, span_of_text(text), now_s, &read));
}
