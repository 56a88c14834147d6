// SPDX-License-Identifier: Apache-2.0
/* turn_secret.h - holds the secret that this node shares with TURN servers, from --turn-secret-file
 *
 * The node uses it to create credentials that a TURN server can verify by itself
 * (draft-uberti-behave-turn-rest-00). The gossip thread may replace the secret on SIGHUP while HTTP
 * threads are using it. */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "base/base64.h"
#include "crypto/sha1.h"
#include "node/system/limits.h"

#define TURN_SECRET_MAX_BYTES 256
#define TURN_PASSWORD_SIZE    BASE64_SIZE(SHA1_BYTES)

/* Zeroed memory means that there is no secret. */
struct turn_secret {
    pthread_mutex_t lock; /* zeroed memory is a valid mutex, like PTHREAD_MUTEX_INITIALIZER */
    char text[TURN_SECRET_MAX_BYTES + 1];
};

/* Reads the single line of the file at `path`, and strips spaces around it. Sets `out` to "" if
 * `path` is empty. The caller must wipe `out`. Returns false and sets `error` on failure. */
bool turn_secret_read(const char *path, char out[TURN_SECRET_MAX_BYTES + 1],
                      char error[ERROR_MAX_BYTES]);
/* Sets the secret, or removes it if `text` is "". */
void turn_secret_set(struct turn_secret *, const char *text);

/* Computes the TURN password for a user name. Returns false if there is no secret. */
bool turn_secret_password(struct turn_secret *, const char *username, char out[TURN_PASSWORD_SIZE]);
