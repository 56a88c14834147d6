// SPDX-License-Identifier: Apache-2.0
/* handled.c - remembers which messages a peer has handled, across restarts */
#include "tools/client/handled.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "crypto/hex.h"
#include "crypto/hmac.h"
#include "crypto/key.h"
#include "tools/client/memory.h"
#include "tools/client/output.h"
#include "tools/client/user_file.h"

#define FOLDER     "aurora/handled"
#define NAME_KEY   "handled"
#define NAME_BYTES 16
#define BLANKS     " \t\r\n"
/* Messages expire after 7 days, so a file that has not changed for longer is useless. */
#define KEPT_S (8L * 86400)

static char *path_with(const char *path, const char *suffix)
{
    return memory_format("%s%s", path, suffix);
}

static bool id_is_valid(const char *id)
{
    return id[0] != '\0' && strlen(id) < HANDLED_ID_SIZE && strchr(id, '\n') == NULL;
}

static void handled_note(struct handled *handled, const char *id)
{
    if (handled->ids == NULL)
        handled->ids = memory_own(calloc(HANDLED_MAX, HANDLED_ID_SIZE));
    snprintf(handled->ids[handled->count++ % HANDLED_MAX], HANDLED_ID_SIZE, "%s", id);
}

bool handled_has(const struct handled *handled, const char *id)
{
    for (size_t i = 0; i < handled->count && i < HANDLED_MAX; i++)
        if (strcmp(handled->ids[i], id) == 0)
            return true;
    return false;
}

/* --- Reading --- */

static void load_file(struct handled *handled, const char *suffix)
{
    const size_t most = 2 * (size_t)HANDLED_FILE_MAX_BYTES;
    auto_free char *path = path_with(handled->path, suffix);
    auto_free char *text = memory_own(calloc(1, most + 1));
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file < 0)
        return;
    ssize_t len = read(file, text, most);
    close(file);
    /* A power cut can leave a block of zeros in the file. */
    for (ssize_t i = 0; i < len; i++)
        if (text[i] == '\0')
            text[i] = '\n';
    char *rest;
    for (char *id = strtok_r(text, BLANKS, &rest); id != NULL; id = strtok_r(NULL, BLANKS, &rest))
        if (id_is_valid(id))
            handled_note(handled, id);
}

static void load(struct handled *handled)
{
    handled->count = 0;
    load_file(handled, ".old");
    load_file(handled, "");
}

/* Deletes the files of peers that are no longer in use, so that the folder stays small. */
static void prune(const char *path)
{
    DIR *folder = opendir(path);
    struct stat about;
    if (folder == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        if (fstatat(dirfd(folder), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISREG(about.st_mode) && about.st_mtime < time(NULL) - KEPT_S)
            unlinkat(dirfd(folder), entry->d_name, 0);
    closedir(folder);
}

void handled_open(struct handled *handled, const char *peer_id)
{
    uint8_t mac[HMAC_BYTES];
    char name[HEX_SIZE(NAME_BYTES)];
    auto_free char *folder = user_file_path("XDG_STATE_HOME", ".local/state", FOLDER);
    if (folder == NULL)
        return;
    if (!key_library_init())
        abort();
    /* A peer's id may contain slashes, and be too long for a file name. */
    hmac_of((const uint8_t *)NAME_KEY, strlen(NAME_KEY), peer_id, strlen(peer_id), mac);
    hex_encode(mac, NAME_BYTES, name, sizeof name);
    handled->path = memory_format("%s/%s", folder, name);
    load(handled);
    prune(folder);
}

void handled_close(struct handled *handled)
{
    free(handled->path);
    free(handled->ids);
    *handled = (struct handled){0};
}

/* --- Writing --- */

static int open_to_append(char *path)
{
    const int flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK;
    int file = open(path, flags, 0600);
    if (file >= 0 || errno != ENOENT)
        return file;
    user_file_make_folders(path);
    return open(path, flags, 0600);
}

/* Does not sync the file: after a power cut, a message may be handled again, but is never lost. */
static bool append_id(char *path, const char *id)
{
    struct stat about;
    auto_free char *old = path_with(path, ".old");
    if (stat(path, &about) == 0 && about.st_size >= (off_t)HANDLED_FILE_MAX_BYTES)
        rename(path, old);
    int file = open_to_append(path);
    if (file < 0)
        return false;
    /* The line break comes first, so that a write cut short by a full disk spoils no other id. */
    bool is_written = dprintf(file, "\n%s", id) > 0;
    int why = errno;
    close(file);
    errno = why;
    return is_written;
}

/* Returns the path of the file for a message's reply, or NULL if it can have none. */
static char *reply_path(const struct handled *handled, const char *id)
{
    if (handled->path == NULL || !id_is_valid(id) || strchr(id, '/') != NULL)
        return NULL;
    return memory_format("%s.%s.reply", handled->path, id);
}

void handled_add(struct handled *handled, const char *id)
{
    auto_free char *reply = reply_path(handled, id);
    if (!id_is_valid(id))
        return;
    handled_note(handled, id);
    if (handled->path != NULL && !append_id(handled->path, id) && !handled->has_warned) {
        handled->has_warned = true;
        output_say("cannot write %s: %s; after a restart, a message may be handled twice",
                   handled->path, strerror(errno));
    }
    if (reply != NULL)
        unlink(reply);
}

bool handled_save_reply(const struct handled *handled, const char *id, const char *reply)
{
    auto_free char *path = reply_path(handled, id);
    return path != NULL && user_file_write(path, reply, false);
}

char *handled_load_reply(const struct handled *handled, const char *id)
{
    auto_free char *path = reply_path(handled, id), *line = NULL;
    FILE *file = path != NULL ? fopen(path, "re") : NULL;
    size_t size = 0;
    if (file == NULL)
        return NULL;
    bool is_read = getline(&line, &size, file) > 0;
    fclose(file);
    return is_read ? memory_own(strdup(line)) : NULL;
}

int handled_lock(struct handled *handled)
{
    if (handled->path == NULL)
        return -1;
    auto_free char *path = path_with(handled->path, ".lock");
    int file = open_to_append(path);
    if (file >= 0 && flock(file, LOCK_EX) == 0)
        futimens(file, NULL); /* keeps prune() from deleting a lock that is in use */
    /* After a failed write, the memory has ids that the files lack. */
    if (!handled->has_warned)
        load(handled);
    return file;
}
