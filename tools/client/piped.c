// SPDX-License-Identifier: Apache-2.0
/* piped.c - finds out whether standard input was meant for this command */
#include "tools/client/piped.h"

#include <dirent.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/client/memory.h"
#include "tools/client/output.h"

/* How long to wait for the first byte if no program in the same pipeline writes to our input. Long
 * enough for most input from ssh, but short, because it delays every command whose input is open
 * but unused. */
#define FIRST_BYTE_MS 500

#define PATH_BYTES 64

static bool is_same(const char *path, const struct stat *input)
{
    struct stat other;
    return stat(path, &other) == 0 && other.st_ino == input->st_ino &&
           other.st_dev == input->st_dev;
}

/* Returns the process's NUL-terminated arguments, one after another. The caller frees them. */
static char *read_command(const char *process, size_t *len)
{
    char path[PATH_BYTES], *words;
    snprintf(path, sizeof path, "/proc/%s/cmdline", process);
    FILE *file = fopen(path, "r"), *out = memory_own(open_memstream(&words, len));
    for (int c; file != NULL && (c = getc(file)) != EOF;)
        putc(c, out);
    if (file != NULL)
        fclose(file);
    fclose(out);
    return words;
}

/* Returns true if the process is a wrapper such as `timeout 60 aurora ask ...`, which leaves the
 * input to us. Its command line ends with ours, except for secrets, which we have overwritten with
 * asterisks. */
static bool is_wrapper(const char *process)
{
    size_t own_len, len;
    auto_free char *own = read_command("self", &own_len);
    auto_free char *other = read_command(process, &len);
    if (own_len == 0 || len <= own_len)
        return false;
    for (size_t i = 1; i <= own_len; i++)
        if (own[own_len - i] != '*' && own[own_len - i] != other[len - i])
            return false;
    return true;
}

/* Returns the id of the process that started this command, skipping wrappers. */
static long find_caller(void)
{
    long caller = getppid(), next;
    char process[24], path[PATH_BYTES];
    for (;;) {
        snprintf(process, sizeof process, "%ld", caller);
        snprintf(path, sizeof path, "/proc/%ld/stat", caller);
        if (!is_wrapper(process))
            return caller;
        FILE *file = fopen(path, "r");
        bool is_read = file != NULL && fscanf(file, "%*d (%*[^)]) %*c %ld", &next) == 1;
        if (file != NULL)
            fclose(file);
        if (!is_read)
            return caller;
        caller = next;
    }
}

/* Returns true if the process holds the write end of our input pipe. */
static bool has_pipe(long process, const struct stat *input)
{
    char path[PATH_BYTES];
    const struct dirent *entry;
    bool is_found = false;
    snprintf(path, sizeof path, "/proc/%ld/fd", process);
    DIR *files = opendir(path);
    while (files != NULL && !is_found && (entry = readdir(files)) != NULL) {
        struct stat link;
        snprintf(path, sizeof path, "/proc/%ld/fd/%.10s", process, entry->d_name);
        is_found = lstat(path, &link) == 0 && (link.st_mode & S_IWUSR) != 0 && is_same(path, input);
    }
    if (files != NULL)
        closedir(files);
    return is_found;
}

/* Returns true if another program in the same pipeline writes to our input. Such a program is also
 * a child of the shell that started us. */
static bool has_writer(long caller, const struct stat *input)
{
    char path[PATH_BYTES];
    long process;
    bool is_found = false;
    snprintf(path, sizeof path, "/proc/%ld/task/%ld/children", caller, caller);
    FILE *children = fopen(path, "r");
    while (children != NULL && !is_found && fscanf(children, "%ld", &process) == 1)
        is_found = process != getpid() && has_pipe(process, input);
    if (children != NULL)
        fclose(children);
    return is_found;
}

static bool is_silent; /* the input was open, but no data arrived in time */

bool piped_is_given(void)
{
    struct pollfd own = {.fd = STDIN_FILENO, .events = POLLIN};
    struct stat input;
    char path[PATH_BYTES];
    long caller = find_caller();
    snprintf(path, sizeof path, "/proc/%ld/fd/0", caller);
    if (fstat(STDIN_FILENO, &input) != 0 || is_same(path, &input))
        return false;
    if (!S_ISFIFO(input.st_mode) && !S_ISSOCK(input.st_mode))
        return S_ISREG(input.st_mode);
    is_silent =
        poll(&own, 1, 0) <= 0 && !has_writer(caller, &input) && poll(&own, 1, FIRST_BYTE_MS) <= 0;
    return !is_silent;
}

void piped_say_late(void)
{
    int len = 0;
    if (is_silent && ioctl(STDIN_FILENO, FIONREAD, &len) == 0 && len > 0)
        output_say("standard input arrived too late and was not sent; use --file - to wait for it");
}
