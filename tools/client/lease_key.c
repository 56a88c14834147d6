// SPDX-License-Identifier: Apache-2.0
/* lease_key.c - derives lease tokens from a secret that all of the user's programs share */
#include "tools/client/lease_key.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crypto/hex.h"
#include "crypto/hmac.h"
#include "crypto/key.h"
#include "tools/client/memory.h"
#include "tools/client/output.h"
#include "tools/client/secrets.h"
#include "tools/client/user_file.h"

#define SECRET_BYTES 32
#define TOKEN_BYTES  16 /* the MAC of the peer's id is truncated to this length */

static long holder;

long lease_key_holder(void)
{
    return holder;
}

static bool make_secret(const char *path)
{
    auto_free char *digits = secret_random(SECRET_BYTES);
    auto_free char *text = memory_format("%s\n", digits);
    return user_file_write(path, text, true);
}

/* Opens the key file. It must stay open until the process ends, since closing it would release the
 * locks with which the process claims its peers. */
static int open_key(const char *path)
{
    int file = open(path, O_RDWR | O_CLOEXEC);
    if (file < 0 && errno == ENOENT && make_secret(path))
        file = open(path, O_RDWR | O_CLOEXEC);
    if (file < 0 && (errno == EACCES || errno == EROFS))
        file = open(path, O_RDONLY | O_CLOEXEC); /* a read-only file works, but cannot be locked */
    return file;
}

/* Reads the secret from the file. Returns NULL on success, or else an error message. */
static const char *read_secret(int file, uint8_t secret[SECRET_BYTES])
{
    struct stat about;
    char text[USER_FILE_MAX_BYTES];
    if (file < 0 || fstat(file, &about) != 0 || !user_file_read(file, text))
        return strerror(errno);
    if ((about.st_mode & 077) != 0)
        return "the file is readable by other users (run chmod 600 on it, or delete it)";
    if (!hex_decode(text, strlen(text), secret, SECRET_BYTES))
        return "the file must contain 64 hexadecimal digits";
    return NULL;
}

/* Claims the peer by locking a single byte of the key file. The byte's offset, `place`, is taken
 * from the peer's MAC. Returns false if another process holds the lock. On file systems without
 * locks, this always succeeds. */
static bool claim(int file, const uint8_t place[sizeof(int64_t)])
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_len = 1};
    for (size_t i = 0; i < sizeof lock.l_start; i++)
        lock.l_start = (lock.l_start & (INT64_MAX >> 9)) << 8 | place[i];
    if (fcntl(file, F_SETLK, &lock) == 0 || (errno != EAGAIN && errno != EACCES))
        return true;
    if (fcntl(file, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK)
        holder = lock.l_pid;
    return false;
}

char *lease_key_token(const char *peer_id, bool claims)
{
    uint8_t secret[SECRET_BYTES], mac[HMAC_BYTES];
    auto_free char *path = user_file_path("XDG_CONFIG_HOME", ".config", "aurora-p2p/lease.key");
    int file = path != NULL ? open_key(path) : -1;
    const char *fault =
        path != NULL ? read_secret(file, secret) : "this user has no home directory";
    if (fault != NULL) {
        if (claims)
            output_say("%s: %s; if this program crashes, the peer ID %s will be unavailable for a "
                       "few seconds",
                       path != NULL ? path : "lease.key", fault, peer_id);
        return NULL;
    }
    hmac_of(secret, sizeof secret, peer_id, strlen(peer_id), mac);
    key_wipe(secret, sizeof secret);
    if (claims && !claim(file, mac + TOKEN_BYTES))
        return NULL;
    char *token = memory_own(malloc(HEX_SIZE(TOKEN_BYTES)));
    hex_encode(mac, TOKEN_BYTES, token, HEX_SIZE(TOKEN_BYTES));
    return token;
}
