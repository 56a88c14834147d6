// SPDX-License-Identifier: Apache-2.0
/* secrets.h - reads the node's secrets from files: cluster keys, TURN secret and TLS certificate
 *
 * Access tokens are checked with keys derived from the cluster keys. Keys and certificate are read
 * again whenever their files change. If a new file is unusable, the old secrets stay in use. */
#pragma once

#include <stdbool.h>
#include <sys/stat.h>

#include "crypto/seal.h"
#include "node/cluster/channel_keys.h"
#include "node/cluster/driver.h"
#include "node/daemon/config/certificate.h"
#include "node/daemon/config/config.h"
#include "node/registry/access/access.h"
#include "node/storage/turn_secret.h"

struct secrets {
    struct seal_keyring keyring;
    const char *cluster;
    char key_file[CONFIG_PATH_MAX_BYTES]; /* "" without a key file */
    struct stat key_file_seen;            /* result of the last stat() */
    /* The key file has changed. It is read as soon as it stops changing. */
    bool has_changed;
    bool was_refused; /* the key file's current content has been rejected */
    struct loop_timer timer;
    struct turn_secret turn;
    struct channel_keys channel_keys;
    struct certificate certificate;
    struct access *access;
    struct driver *driver; /* NULL until the gossip core exists */
};

/* Reads all secrets. Returns false and sets `error` on failure. */
bool secrets_open(struct secrets *, const struct node_config *, struct loop *,
                  char error[ERROR_MAX_BYTES]);
/* Reads all secrets again. `cluster` is the name of the running cluster, which a reload cannot
 * change. On failure, returns false, sets `error` and changes nothing. */
bool secrets_load(struct secrets *, const char *cluster, const struct node_config *,
                  char error[ERROR_MAX_BYTES]);
/* Sets the driver, which gets the keys whenever they change. */
void secrets_follow(struct secrets *, struct driver *);
/* Call this after all threads have ended. Does nothing if the struct is still zeroed. */
void secrets_close(struct secrets *);
