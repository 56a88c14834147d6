// SPDX-License-Identifier: Apache-2.0
/* own_output.c - gives each test its own file for standard output and standard error
 *
 * Criterion's tests run side by side and share these streams, so tests/run could not tell a failed
 * test's output from that of the others. It names a folder in AURORA_TEST_OUTPUT, and reads the
 * file SUITE::TEST there. Without that variable, the streams stay as they are.
 *
 * Criterion's hooks run in its main process, and not in the test's. So this file wraps the function
 * that the macro Test calls first. */
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The fuzzers link this file too, but not Criterion. */
#pragma weak criterion_current_test

static void own_output_open(const char *folder, const struct criterion_test *test)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s::%s", folder, test->category, test->name);
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
    if (file < 0 || dup2(file, STDOUT_FILENO) < 0 || dup2(file, STDERR_FILENO) < 0) {
        perror(path);
        abort();
    }
    close(file);
    setvbuf(stdout, NULL, _IOLBF, 0); /* a crash must not discard a printed seed */
}

void criterion_internal_test_setup(void)
{
    void (*original)(void) = (void (*)(void))dlsym(RTLD_NEXT, "criterion_internal_test_setup");
    const char *folder = getenv("AURORA_TEST_OUTPUT");

    if (folder != NULL)
        own_output_open(folder, criterion_current_test);
    original();
}
