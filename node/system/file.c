// SPDX-License-Identifier: Apache-2.0
/* file.c - reads small files, and replaces them atomically */
#include "node/system/file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/mem.h"

#define NAME_MAX_BYTES 64
/* Ends a loop of symbolic links. Each link takes PATH_MAX bytes of the stack. */
#define LINKS_MAX     8
#define FD_PATH_BYTES 32

static void close_keeping_errno(int fd)
{
    int error = errno;

    close(fd);
    errno = error;
}

/* Like openat with O_PATH, but fails at any symbolic link on the way that root does not own. Each
 * link is read through its descriptor, so that nobody can replace it after the check. */
/* NOLINTNEXTLINE(misc-no-recursion): LINKS_MAX limits the depth */
static int file_find_by_roots_links(int dir, const char *name, int *links_left)
{
    char path[PATH_MAX], *rest = NULL;
    struct stat about;
    int fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        return -1;
    bool is_known = fstat(fd, &about) == 0;
    if (is_known && !S_ISLNK(about.st_mode))
        return fd;
    bool is_trusted = is_known && about.st_uid == 0 && (*links_left)-- > 0;
    ssize_t len = is_trusted ? readlinkat(fd, "", path, sizeof path - 1) : -1;
    close(fd);
    if (len <= 0)
        return -1;
    path[len] = '\0';
    fd = openat(dir, path[0] == '/' ? "/" : ".", O_PATH | O_CLOEXEC);
    for (char *part = strtok_r(path, "/", &rest); part != NULL && fd >= 0;
         part = strtok_r(NULL, "/", &rest)) {
        int parent = fd;

        fd = file_find_by_roots_links(parent, part, links_left);
        close(parent);
    }
    return fd;
}

static const char *file_path_of(int fd, char room[FD_PATH_BYTES])
{
    (void)snprintf(room, FD_PATH_BYTES, "/proc/self/fd/%d", fd);
    return room;
}

/* A user's files in /proc do not count, because they let root do more than their owner. */
static bool file_belongs_to(int fd, uid_t owner)
{
    struct stat about;
    struct statfs system;

    return fstat(fd, &about) == 0 && S_ISREG(about.st_mode) && about.st_uid == owner &&
           fstatfs(fd, &system) == 0 && system.f_type != PROC_SUPER_MAGIC;
}

static bool file_name_contains(int fd, const char *name)
{
    char path[PATH_MAX] = "";

    if (readlink(file_path_of(fd, (char[FD_PATH_BYTES]){0}), path, sizeof path - 1) <= 0)
        return false;
    const char *last = strrchr(path, '/');
    return last != NULL && strstr(last, name) != NULL;
}

/* Returns an O_PATH descriptor of a link's target, if that belongs to `owner`, or root has chosen
 * it. The owner can rename root's links, such as `identity` to `lock`, which root would overwrite.
 * So the name of a target that root has chosen must contain the link's name. */
static int file_find_target(int dir, const char *name, uid_t owner)
{
    int links_left = LINKS_MAX;
    int fd = openat(dir, name, O_PATH | O_CLOEXEC);

    if (fd < 0 || file_belongs_to(fd, owner))
        return fd;
    close(fd);
    fd = file_find_by_roots_links(dir, name, &links_left);
    if (fd >= 0 && file_name_contains(fd, name))
        return fd;
    if (fd >= 0)
        close(fd);
    errno = ELOOP;
    return -1;
}

/* Opens a link's target through the descriptor that was checked, because the link may have changed
 * since. Opening it before the check would already truncate a file, or start a device. */
static int file_open_existing(int dir, const char *name, int flags, uid_t owner)
{
    int fd = openat(dir, name, flags | O_NOFOLLOW);

    if (fd >= 0 || errno != ELOOP)
        return fd;
    int target = file_find_target(dir, name, owner);
    if (target < 0)
        return -1;
    fd = open(file_path_of(target, (char[FD_PATH_BYTES]){0}), flags);
    /* Without /proc, the file must not seem to be missing, or the node would replace it. */
    if (fd < 0 && errno == ENOENT)
        errno = ELOOP;
    close_keeping_errno(target);
    return fd;
}

/* The owner of the directory decides what its names lead to. With a symbolic link, that user could
 * make root overwrite any file, or copy it into one that the user can read. For the same reason,
 * only a file that this call has created changes its owner, and only through its descriptor. */
int file_open(int dir, const char *name, int flags, mode_t mode)
{
    struct stat about;

    flags |= O_CLOEXEC;
    if (geteuid() != 0 || fstat(dir, &about) != 0 || about.st_uid == 0)
        return openat(dir, name, flags, mode);
    if ((flags & O_CREAT) == 0)
        return file_open_existing(dir, name, flags, about.st_uid);
    int fd = openat(dir, name, flags | O_EXCL, mode);
    if (fd < 0 && errno == EEXIST && (flags & O_EXCL) == 0)
        return file_open_existing(dir, name, flags & ~O_CREAT, about.st_uid);
    /* Some containers and file systems do not let root give files away. The node works anyway. */
    if (fd >= 0 && fchown(fd, about.st_uid, about.st_gid) != 0)
        errno = 0;
    return fd;
}

static ssize_t read_all(int fd, void *out, size_t capacity)
{
    size_t len = 0;

    while (len < capacity) {
        ssize_t got = read(fd, (char *)out + len, capacity - len);

        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return -1;
        if (got == 0)
            break;
        len += (size_t)got;
    }
    return (ssize_t)len;
}

const char *file_error_text(int error, char room[FILE_ERROR_BYTES])
{
    if (error == ELOOP && geteuid() == 0)
        return "Too many levels of symbolic links, or an unsafe link. In another user's data "
               "directory, root follows a link only to that user's file, or if root owns the link "
               "and the target's name contains the link's. Replace the link with a copy, or give "
               "its target to that user";
    if (error != EACCES)
        return strerror(error);
    (void)snprintf(room, FILE_ERROR_BYTES, "%s for user %lu", strerror(error),
                   (unsigned long)geteuid());
    return room;
}

ssize_t file_read(int dir, const char *name, void *out, size_t capacity)
{
    int fd = file_open(dir, name, O_RDONLY, 0);

    if (fd < 0)
        return -1;
    ssize_t len = read_all(fd, out, capacity);
    close_keeping_errno(fd);
    return len;
}

/* Allocates no more memory than the file needs. If megabytes were allocated and freed here, glibc
 * would raise its threshold for using mmap(), and the node's large tables would later be allocated
 * on the heap, where all their pages are touched. */
struct span file_take(int dir, const char *name, size_t max)
{
    struct stat about;

    if (fstatat(dir, name, &about, 0) != 0 || about.st_size <= 0)
        return span_of(NULL, 0);
    if ((size_t)about.st_size < max)
        max = (size_t)about.st_size;
    void *text = mem_alloc(max);
    ssize_t len = file_read(dir, name, text, max);
    if (len > 0)
        return span_of(mem_resize(text, (size_t)len), (size_t)len);
    mem_free(text);
    return span_of(NULL, 0);
}

bool file_write_all(int fd, const void *bytes, size_t len)
{
    const char *at = bytes;

    while (len > 0) {
        ssize_t written = write(fd, at, len);

        if (written < 0 && errno == EINTR)
            continue;
        if (written <= 0)
            return false;
        at += written;
        len -= (size_t)written;
    }
    return true;
}

bool file_commit(int dir, int fd, const char *temporary, const char *name)
{
    /* Sync the content before renaming the file. If the new name reached the disk first, a crash
     * could leave an empty file. */
    return fsync(fd) == 0 && renameat(dir, temporary, dir, name) == 0 && fsync(dir) == 0;
}

/* Does not reuse a temporary file left by a crash: it may have other permissions, or still be open
 * in another process. */
int file_create(int dir, const char *temporary, mode_t mode)
{
    unlinkat(dir, temporary, 0);
    return file_open(dir, temporary, O_WRONLY | O_CREAT | O_EXCL, mode);
}

bool file_replace(int dir, const char *name, const void *bytes, size_t len, mode_t mode)
{
    char temporary[NAME_MAX_BYTES];

    assert(strlen(name) + sizeof ".tmp" <= sizeof temporary);
    snprintf(temporary, sizeof temporary, "%s.tmp", name);
    int fd = file_create(dir, temporary, mode);
    if (fd < 0)
        return false;
    bool is_done = file_write_all(fd, bytes, len) && file_commit(dir, fd, temporary, name);
    if (!is_done) {
        int error = errno;

        unlinkat(dir, temporary, 0); /* frees the space if the disk is full */
        errno = error;
    }
    close_keeping_errno(fd);
    return is_done;
}
