// SPDX-License-Identifier: Apache-2.0
/* test_notify.c - the exact messages to systemd (sd_notify(3)) */
#include "node/daemon/notify.h"

#include <criterion/criterion.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "tests/support/folder.h"

static int manager = -1;

static void end(void)
{
    if (manager >= 0)
        close(manager);
    unsetenv("NOTIFY_SOCKET");
    folder_end();
}

TestSuite(notify, .init = folder_begin, .fini = end);

/* Listens like systemd. An "@" at the start of `name` stands for the NUL byte that marks an
 * abstract socket. */
static void listen_at(const char *name)
{
    struct sockaddr_un own = {.sun_family = AF_UNIX};
    size_t len = strlen(name);

    cr_assert_leq(len, sizeof own.sun_path);
    memcpy(own.sun_path, name, len);
    if (name[0] == '@')
        own.sun_path[0] = '\0';
    manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    cr_assert_eq(bind(manager, (struct sockaddr *)&own,
                      (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)),
                 0);
    setenv("NOTIFY_SOCKET", name, 1);
}

static const char *heard(void)
{
    static char text[4096];
    ssize_t len = recv(manager, text, sizeof text - 1, 0);

    text[len > 0 ? len : 0] = '\0';
    return text;
}

Test(notify, ready_and_stopping_are_told_with_a_sentence)
{
    listen_at(folder_path("notify"));
    notify_ready("Ready: 3 nodes");
    cr_assert_str_eq(heard(), "READY=1\nSTATUS=Ready: 3 nodes");
    notify_stopping("Leaving");
    cr_assert_str_eq(heard(), "STOPPING=1\nSTATUS=Leaving");
    notify_extend(30000);
    cr_assert_str_eq(heard(), "EXTEND_TIMEOUT_USEC=30000000\n");
    notify_status("two\nlines");
    cr_assert_str_eq(heard(), "STATUS=two lines");
}

Test(notify, an_abstract_socket_is_one_too)
{
    char name[64];

    snprintf(name, sizeof name, "@aurora-test/%ld", (long)getpid());
    listen_at(name);
    notify_ready("x");
    cr_assert_str_eq(heard(), "READY=1\nSTATUS=x");
}

/* The time must come from CLOCK_MONOTONIC, which systemd uses. The node's own clock differs,
 * because it includes the time while the machine is suspended. */
Test(notify, a_reload_names_the_time_by_the_managers_clock)
{
    struct timespec before, after;
    unsigned long long at_us = 0;

    listen_at(folder_path("notify"));
    clock_gettime(CLOCK_MONOTONIC, &before);
    notify_reloading("again");
    clock_gettime(CLOCK_MONOTONIC, &after);
    cr_assert_eq(sscanf(heard(), "RELOADING=1\nMONOTONIC_USEC=%llu\nSTATUS=again", &at_us), 1);
    cr_assert_geq(at_us, (unsigned long long)before.tv_sec * 1000000u +
                             (unsigned long long)before.tv_nsec / 1000u);
    cr_assert_leq(at_us, (unsigned long long)after.tv_sec * 1000000u +
                             (unsigned long long)after.tv_nsec / 1000u);
}

Test(notify, a_long_sentence_is_cut_between_two_characters)
{
    char text[2001] = "x";

    for (size_t i = 1; i + 2 < sizeof text; i += 2)
        memcpy(text + i, "\xc3\xa4", 3);
    listen_at(folder_path("notify"));
    for (int i = 0; i < 2; i++) {
        /* The second text starts one byte later, so the limit falls in the middle of a
         * character. */
        notify_status(text + 2 * i);
        size_t len = strlen(heard());
        cr_assert_leq(len, 1023);
        cr_assert(i == 1 || len >= 1000);
    }
}

Test(notify, without_a_manager_nothing_is_said)
{
    static const char *const nobody[] = {"", "/", "relative", "vsock-stream:2:5",
                                         "/no/such/socket"};

    notify_ready("x");
    for (size_t i = 0; i < sizeof nobody / sizeof nobody[0]; i++) {
        setenv("NOTIFY_SOCKET", nobody[i], 1);
        notify_ready("x");
    }
}
