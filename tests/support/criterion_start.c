// SPDX-License-Identifier: Apache-2.0
/* criterion_start.c - makes each test start sooner
 *
 * Criterion runs each test in a new process, and initialises libgit2 there, which parses all of the
 * system's CA certificates. That takes longer than most tests. Criterion needs libgit2 only to show
 * differences for the assertions of <criterion/new/assert.h>, which these tests do not use. So this
 * file replaces the two functions. */

int git_libgit2_init(void);
int git_libgit2_shutdown(void);

int git_libgit2_init(void)
{
    return 1;
}

int git_libgit2_shutdown(void)
{
    return 0;
}
