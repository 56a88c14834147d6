// SPDX-License-Identifier: Apache-2.0
/* core_sample.c - creates a gossip core in the cluster "sample", which has no secret key */
#include "tests/node/core_sample.h"

#include "node/cluster/driver.h"

struct gossip *core_sample(const char *name, uint8_t number, const struct addr *addr,
                           const struct addr *seed)
{
    struct gossip_config config = {0};
    uint8_t key[SEAL_KEY_BYTES], identity[KEY_SEED_BYTES] = {number};

    gossip_config_defaults(&config);
    config.cluster = "sample";
    config.name = name;
    config.addresses[0] = *addr;
    config.address_count = 1;
    config.seed[0] = number;
    config.seed[1] = 1; /* must not be all zeros, which would mean that no random seed is set */
    config.epoch = 1;
    config.seed_count = seed != NULL;
    if (seed != NULL)
        config.seeds[0] = *seed;
    key_pair_from_seed(identity, &config.identity);
    seal_key_from_cluster(config.cluster, key);
    seal_keyring_init(&config.keyring, config.cluster);
    seal_keyring_add(&config.keyring, key);
    return gossip_new(&config, driver_now());
}
