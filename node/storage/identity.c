// SPDX-License-Identifier: Apache-2.0
/* identity.c - stores the node's key pair and epoch in the data directory, so that they survive
 * restarts */
#include "node/storage/identity.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "crypto/hash.h"
#include "crypto/hex.h"
#include "node/system/file.h"
#include "node/system/log.h"

/* Each file contains one line that ends with a checksum, to detect incomplete writes:
 *
 *   aurora-identity 1 <seed: 64 hex digits> <checksum: 16 hex digits>
 *   aurora-epoch 1 <decimal> <checksum: 16 hex digits> */
#define IDENTITY_PREFIX  "aurora-identity 1 "
#define EPOCH_PREFIX     "aurora-epoch 1 "
#define CHECK_BYTES      8
#define CHECK_TEXT_BYTES (2 * CHECK_BYTES)
#define SEED_TEXT_BYTES  (2 * KEY_SEED_BYTES)
#define IDENTITY_LEN     (sizeof IDENTITY_PREFIX - 1 + SEED_TEXT_BYTES + 1 + CHECK_TEXT_BYTES + 1)
#define LINE_MAX_BYTES   256

static void line_check(const void *value, size_t len, char out[CHECK_TEXT_BYTES + 1])
{
    struct hash hash;

    hash_of("data-file", value, len, &hash);
    hex_encode(hash.bytes, CHECK_BYTES, out, CHECK_TEXT_BYTES + 1);
}

/* --- The key pair --- */

static bool identity_parse(const char *line, size_t len, uint8_t seed[KEY_SEED_BYTES])
{
    const size_t prefix = sizeof IDENTITY_PREFIX - 1;
    char check[CHECK_TEXT_BYTES + 1];

    if (len != IDENTITY_LEN || memcmp(line, IDENTITY_PREFIX, prefix) != 0 ||
        !hex_decode(line + prefix, SEED_TEXT_BYTES, seed, KEY_SEED_BYTES))
        return false;
    line_check(seed, KEY_SEED_BYTES, check);
    return memcmp(line + prefix + SEED_TEXT_BYTES + 1, check, CHECK_TEXT_BYTES) == 0;
}

static bool identity_read(int dir, uint8_t seed[KEY_SEED_BYTES], char error[ERROR_MAX_BYTES])
{
    char line[LINE_MAX_BYTES];
    ssize_t len = file_read(dir, "identity", line, sizeof line);

    if (len < 0 && errno == ENOENT) {
        key_seed_generate(seed);
        return true;
    }
    bool is_good = len >= 0 && identity_parse(line, (size_t)len, seed);
    if (len < 0)
        snprintf(error, ERROR_MAX_BYTES, "cannot read the file `identity`: %s",
                 file_error_text(errno, (char[FILE_ERROR_BYTES]){0}));
    else if (!is_good)
        snprintf(
            error, ERROR_MAX_BYTES,
            "the file `identity` is damaged: restore it from a backup, or remove it to start as "
            "a new node");
    key_wipe(line, sizeof line);
    return is_good;
}

bool identity_load(int dir, struct key_pair *pair, char error[ERROR_MAX_BYTES])
{
    uint8_t seed[KEY_SEED_BYTES];
    bool is_good = identity_read(dir, seed, error);

    if (is_good)
        key_pair_from_seed(seed, pair);
    key_wipe(seed, sizeof seed);
    return is_good;
}

bool identity_save(int dir, const struct key_pair *pair)
{
    char text[SEED_TEXT_BYTES + 1], check[CHECK_TEXT_BYTES + 1], line[LINE_MAX_BYTES];

    if (faccessat(dir, "identity", F_OK, 0) == 0)
        return true;
    hex_encode(pair->secret, KEY_SEED_BYTES, text, sizeof text);
    line_check(pair->secret, KEY_SEED_BYTES, check);
    int len = snprintf(line, sizeof line, IDENTITY_PREFIX "%s %s\n", text, check);
    bool is_done = file_replace(dir, "identity", line, (size_t)len, 0600);
    key_wipe(text, sizeof text);
    key_wipe(line, sizeof line);
    return is_done;
}

/* --- The epoch --- */

static bool epoch_parse(char *line, uint64_t *epoch)
{
    char check[CHECK_TEXT_BYTES + 1], found[CHECK_TEXT_BYTES + 1];

    if (sscanf(line, EPOCH_PREFIX "%20" SCNu64 " %16s", epoch, found) != 2)
        return false;
    line_check(epoch, sizeof *epoch, check);
    return strcmp(found, check) == 0;
}

bool identity_write_epoch(int dir, uint64_t epoch)
{
    char check[CHECK_TEXT_BYTES + 1], line[LINE_MAX_BYTES];

    line_check(&epoch, sizeof epoch, check);
    int len = snprintf(line, sizeof line, EPOCH_PREFIX "%" PRIu64 " %s\n", epoch, check);
    return file_replace(dir, "epoch", line, (size_t)len, 0644);
}

uint64_t identity_next_epoch(int dir, uint64_t wall_ms)
{
    char line[LINE_MAX_BYTES];
    ssize_t len = file_read(dir, "epoch", line, sizeof line - 1);
    uint64_t last = 0;

    line[len > 0 ? len : 0] = '\0';
    if ((len >= 0 || errno != ENOENT) && !epoch_parse(line, &last)) {
        /* Continue without the saved epoch: a new one can be derived from the wall clock, and if
         * that is too low, another member corrects it when the node joins. */
        log_say(LOG_LEVEL_WARNING, "store.epoch_damaged",
                "the file `epoch` is damaged; deriving a new epoch from the system clock");
        last = 0;
    }
    uint64_t epoch = last + 1 > wall_ms / 1000 ? last + 1 : wall_ms / 1000;
    return epoch > 0 ? epoch : 1;
}
