// SPDX-License-Identifier: Apache-2.0
/* directory.c - creates the data directory if necessary, and locks it so that only one node uses
 * it */
#include "node/storage/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/digits.h"
#include "node/system/clock.h"
#include "node/system/counters.h"
#include "node/system/file.h"
#include "node/system/log.h"

/* Returns true if the error means that the disk is full or read-only, which may be temporary. */
static bool is_for_now(int error)
{
    return error == ENOSPC || error == EDQUOT || error == EROFS;
}

static bool say_in_use(const struct directory *directory, const char *path, char *error)
{
    char holder[32] = "";
    ssize_t len = read(directory->lock, holder, sizeof holder - 1);

    holder[len > 0 ? strcspn(holder, "\n") : 0] = '\0';
    snprintf(error, ERROR_MAX_BYTES,
             "--data: %.300s is in use by another node%s%s; every node needs its own directory, so "
             "pass --data DIR or --data none, which also overrides AURORA_DATA",
             path, holder[0] ? ", process " : "", holder);
    return false;
}

/* Locks the directory and, if possible, also a file in it. Locking the directory works even on a
 * full disk, where the file cannot be created. */
static bool take_lock(struct directory *directory, const char *path, char *error)
{
    directory->lock = file_open(directory->fd, "lock", O_RDWR | O_CREAT, 0644);
    if (directory->lock < 0 && is_for_now(errno))
        directory->lock = file_open(directory->fd, "lock", O_RDONLY, 0);
    else if (directory->lock < 0) {
        snprintf(error, ERROR_MAX_BYTES, "--data: cannot write to %.300s: %s", path,
                 file_error_text(errno, (char[FILE_ERROR_BYTES]){0}));
        return false;
    }
    bool is_taken = flock(directory->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (directory->lock >= 0 && flock(directory->lock, LOCK_EX | LOCK_NB) != 0)
        is_taken = true;
    if (is_taken)
        return say_in_use(directory, path, error);
    if (directory->lock >= 0) {
        char holder[32];
        int len = snprintf(holder, sizeof holder, "%ld\n", (long)getpid());
        /* The process id only improves an error message, so ignore a failure to write it. */
        if (ftruncate(directory->lock, 0) == 0 &&
            write(directory->lock, holder, (size_t)len) != len)
            errno = 0;
    }
    return true;
}

static bool make_all(const char *path)
{
    char parent[1024];
    size_t len = strlen(path);

    if (len >= sizeof parent) {
        errno = ENAMETOOLONG;
        return false;
    }
    memcpy(parent, path, len + 1);
    for (char *slash = strchr(parent + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(parent, 0755) != 0 && errno != EEXIST)
            return false;
        *slash = '/';
    }
    return mkdir(parent, 0700) == 0 || errno == EEXIST;
}

bool directory_open(struct directory *directory, const char *path, char error[ERROR_MAX_BYTES])
{
    *directory = (struct directory){-1, -1};
    if (make_all(path))
        directory->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory->fd >= 0)
        return take_lock(directory, path, error);
    snprintf(error, ERROR_MAX_BYTES, "--data: cannot use the directory %.300s: %s", path,
             file_error_text(errno, (char[FILE_ERROR_BYTES]){0}));
    return false;
}

void directory_close(struct directory *directory)
{
    if (directory->lock >= 0)
        close(directory->lock);
    if (directory->fd >= 0)
        close(directory->fd);
    *directory = (struct directory){-1, -1};
}

/* --- Power cuts ---
 *
 * The file `running` has the ID of the kernel's boot and a recent time, and exists until everything
 * is synced. Writes that were not synced are safe as long as the kernel's cache has survived. That
 * shows in the same ID, and in a page that can be read without the disk. The kernel also drops
 * pages that are merely idle, so the end of `snapshot`, which the last heartbeat has touched,
 * counts too. */

#define TIME_DIGITS   20
#define BOOT_ID_BYTES 37

static void boot_id_read(char id[BOOT_ID_BYTES])
{
    if (file_read(AT_FDCWD, "/proc/sys/kernel/random/boot_id", id, BOOT_ID_BYTES) != BOOT_ID_BYTES)
        memset(id, '\n', BOOT_ID_BYTES);
}

/* Also returns true if the file system cannot tell. systemd's filter would forbid mincore(). */
static bool is_end_cached(int dir, const char *name)
{
    struct stat about;
    struct iovec byte = {&(char){0}, 1};
    int fd = file_open(dir, name, O_RDONLY, 0);

    if (fd < 0)
        return false;
    bool is_cached = fstat(fd, &about) == 0 && about.st_size > 0 &&
                     (preadv2(fd, &byte, 1, about.st_size - 1, RWF_NOWAIT) >= 0 || errno != EAGAIN);
    close(fd);
    return is_cached;
}

bool directory_has_lost_power(const struct directory *directory, uint64_t *running_wall_ms)
{
    char id[BOOT_ID_BYTES], saved[BOOT_ID_BYTES + TIME_DIGITS] = "";
    int fd = file_open(directory->fd, "running", O_RDONLY, 0);

    if (fd < 0)
        return false;
    bool is_cached =
        is_end_cached(directory->fd, "running") || is_end_cached(directory->fd, "snapshot");
    if (read(fd, saved, sizeof saved) == sizeof saved)
        (void)digits_read(span_of(saved + BOOT_ID_BYTES, TIME_DIGITS), INT64_MAX, running_wall_ms);
    close(fd);
    boot_id_read(id);
    return !is_cached || memcmp(id, saved, sizeof id) != 0;
}

bool directory_mark_running(const struct directory *directory)
{
    char text[BOOT_ID_BYTES + TIME_DIGITS + 2];
    int fd = file_open(directory->fd, "running", O_WRONLY | O_CREAT, 0600);

    if (fd < 0)
        return false;
    boot_id_read(text);
    snprintf(text + BOOT_ID_BYTES, TIME_DIGITS + 2, "%020" PRIu64 "\n", clock_wall_ms());
    bool is_done = file_write_all(fd, text, sizeof text - 1) && fdatasync(fd) == 0;
    close(fd);
    return is_done;
}

void directory_report_write(bool is_done, bool was_failing)
{
    static struct log_limit limit;
    uint64_t repeated;
    int error = errno;

    if (is_done && was_failing)
        log_say(LOG_LEVEL_INFO, "store.recovered", "the data directory is writable again");
    if (is_done)
        return;
    counter_add(store_errors, 1);
    if (!was_failing)
        atomic_store(&limit.next_ms, 0);
    if (log_limit_pass(&limit, clock_mono_ms(), &repeated))
        log_say(LOG_LEVEL_ERROR, "store.write_failed",
                "cannot write to the data directory; retrying every second. Until then, a crash "
                "would lose recent changes",
                log_text("error", strerror(error)), log_number("repeated", repeated));
}
