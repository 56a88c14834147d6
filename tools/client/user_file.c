// SPDX-License-Identifier: Apache-2.0
/* user_file.c - reads and writes small private files of the user */
#include "tools/client/user_file.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/client/memory.h"

char *user_file_path(const char *variable, const char *standard, const char *name)
{
    const char *folder = getenv(variable), *home = getenv("HOME");
    char *path;
    if (home == NULL || home[0] != '/') {
        const struct passwd *user = getpwuid(getuid());
        home = user != NULL ? user->pw_dir : NULL;
    }
    /* The XDG specification says to ignore relative paths. */
    bool is_set = folder != NULL && folder[0] == '/';
    if (!is_set && home == NULL)
        return NULL;
    if ((is_set ? asprintf(&path, "%s/%s", folder, name)
                : asprintf(&path, "%s/%s/%s", home, standard, name)) < 0)
        abort();
    return path;
}

bool user_file_read(int file, char text[USER_FILE_MAX_BYTES])
{
    ssize_t len = pread(file, text, USER_FILE_MAX_BYTES, 0);
    if (len == USER_FILE_MAX_BYTES)
        errno = EFBIG;
    if (len < 0 || len == USER_FILE_MAX_BYTES)
        return false;
    while (len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL)
        len--;
    text[len] = '\0';
    return true;
}

char *user_file_text(const char *path)
{
    char text[USER_FILE_MAX_BYTES];
    int file = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    bool is_read = file >= 0 && user_file_read(file, text);
    if (file >= 0)
        close(file);
    return is_read && text[0] != '\0' ? memory_own(strdup(text)) : NULL;
}

void user_file_make_folders(char *path)
{
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(path, 0700); /* no need to check: if this fails, creating the file fails, too */
        *slash = '/';
    }
}

/* Writes and syncs the text, and closes the file. */
static bool write_all(int file, const char *text)
{
    size_t len = strlen(text);
    ssize_t wrote = write(file, text, len);
    if (wrote >= 0 && (size_t)wrote < len)
        errno = ENOSPC;
    bool is_written = wrote == (ssize_t)len && fsync(file) == 0;
    int why = errno;
    close(file);
    errno = why;
    return is_written;
}

bool user_file_write(const char *path, const char *text, bool keeps)
{
    auto_free char *draft = memory_format("%s.XXXXXX", path);
    user_file_make_folders(draft);
    int file = mkostemp(draft, O_CLOEXEC); /* creates it with mode 0600 */
    if (file < 0)
        return false;
    bool is_done = write_all(file, text) &&
                   (keeps ? link(draft, path) == 0 || errno == EEXIST : rename(draft, path) == 0);
    int why = errno;
    unlink(draft);
    errno = why;
    return is_done;
}
