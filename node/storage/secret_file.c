// SPDX-License-Identifier: Apache-2.0
/* secret_file.c - reads files that only the node's user should be able to read */
#include "node/storage/secret_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "node/system/file.h"

bool secret_file_read(const char *option, const char *path, char *out, size_t capacity, size_t *len,
                      char error[ERROR_MAX_BYTES])
{
    ssize_t got = file_read(AT_FDCWD, path, out, capacity);

    *len = got < 0 ? 0 : (size_t)got;
    if (got < 0)
        snprintf(error, ERROR_MAX_BYTES, "%s: cannot read %.300s: %s", option, path,
                 file_error_text(errno, (char[FILE_ERROR_BYTES]){0}));
    else if (*len == capacity)
        snprintf(error, ERROR_MAX_BYTES, "%s: %.300s is larger than %zu bytes", option, path,
                 capacity);
    return got >= 0 && *len < capacity;
}

/* Returns true if the file has an access control list. In this case, the group bits of the file's
 * mode show the maximum rights of any entry in the list, not those of the group (acl(5)). systemd
 * uses an access control list to let a service read its credentials. */
static bool has_access_list(const char *path)
{
    return getxattr(path, "system.posix_acl_access", NULL, 0) > 0;
}

bool secret_file_is_exposed(const char *path)
{
    struct stat about;

    if (stat(path, &about) != 0)
        return false;
    /* Group access is a problem only if we own the file. If another user owns it, it was probably
     * made readable for the group on purpose, so that the node can read it. The same goes
     * for mode 440 with one of our own groups, which is how Kubernetes mounts a Secret. */
    bool is_mounted_secret = (about.st_mode & (S_IWUSR | S_IWGRP)) == 0 &&
                             (about.st_gid == getegid() || group_member(about.st_gid));
    bool is_for_group =
        (about.st_mode & S_IRGRP) != 0 && about.st_uid == geteuid() && !is_mounted_secret;
    return (about.st_mode & S_IROTH) != 0 || (is_for_group && !has_access_list(path));
}
