// SPDX-License-Identifier: Apache-2.0
/* program.c - runs other programs for the setup commands */
#include "tools/setup/program.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/client/memory.h"
#include "tools/client/output.h"
#include "tools/client/subprocess.h"

char *program_beside(const char *name)
{
    char own[PATH_MAX] = "";
    (void)!readlink("/proc/self/exe", own, sizeof own - 1);
    return memory_format("%s/%s", dirname(own), name);
}

/* Prints an error and returns -1 on failure. */
static pid_t program_spawn(const char *const *words, int output)
{
    auto_free char *path =
        memory_format("PATH=%s", getenv("PATH") != NULL ? getenv("PATH") : "/usr/bin:/bin");
    char *variables[] = {path, NULL};
    const struct subprocess_options options = {.words = words,
                                               .variables = variables,
                                               .streams = {-1, output, -1},
                                               .has_own_session = true};
    pid_t child;
    int error = subprocess_start(&child, options);
    if (error != 0)
        output_say("cannot run %s: %s", words[0], strerror(error));
    return error == 0 ? child : -1;
}

static char *program_output(int from)
{
    char *text, block[4096];
    size_t len;
    FILE *out = memory_own(open_memstream(&text, &len));
    for (ssize_t got; from >= 0 && (got = read(from, block, sizeof block)) > 0;)
        fwrite(block, 1, (size_t)got, out);
    fclose(out);
    return text;
}

bool program_run(const char *const *words, char **output)
{
    int ends[2] = {-1, -1}, status = -1;
    fflush(stdout);
    if (output != NULL)
        (void)!pipe2(ends, O_CLOEXEC);
    pid_t child = program_spawn(words, ends[1]);
    if (ends[1] >= 0)
        close(ends[1]);
    if (output != NULL)
        *output = program_output(ends[0]);
    if (ends[0] >= 0)
        close(ends[0]);
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

pid_t program_start(const char *const *words)
{
    return program_spawn(words, -1);
}

bool program_is_interrupted(void)
{
    sigset_t set;
    return sigpending(&set) == 0 && (sigismember(&set, SIGINT) || sigismember(&set, SIGTERM));
}

void program_hold_signals(bool are_held)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
        sigaddset(&set, signals[i]);
    sigprocmask(are_held ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
}
