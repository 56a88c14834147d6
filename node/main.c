// SPDX-License-Identifier: Apache-2.0
/* main.c - aurora-node: reads the options and runs the node */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/mem.h"
#include "crypto/key.h"
#include "node/daemon/config/advertise_choice.h"
#include "node/daemon/config/data_choice.h"
#include "node/daemon/config/dry_run.h"
#include "node/daemon/config/exposure.h"
#include "node/daemon/config/service_unit.h"
#include "node/daemon/config/settings_report.h"
#include "node/daemon/daemon.h"
#include "node/daemon/listeners.h"
#include "node/daemon/notify.h"
#include "node/storage/input.h"
#include "node/system/heap.h"
#include "standard_streams.h"
#include "version.h"

/* Raises the limit on file descriptors to its maximum, because each connection needs one. The
 * default of 1,024 exists only for programs that use select(). */
static void configure_descriptors(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
}

/* Writes the line itself: queueing it needs memory, and the log's thread dies with the process. */
void mem_on_failure(size_t bytes)
{
    alarm(2); /* ends the process even if nobody reads the log */
    log_writer_bypass();
    log_say(LOG_LEVEL_ERROR, "node.out_of_memory",
            "the node cannot allocate memory, and exits; raise its memory limit",
            log_number("bytes", bytes));
}

static int fail_with(const char *error, enum daemon_exit status)
{
    fprintf(stderr, "%saurora-node: %s\n", log_priority(LOG_LEVEL_ERROR), error);
    notify_status(error);
    return (int)status;
}

/* Uses the program's original path, because /proc/self/exe would rename the process. */
static int process_restart(char **argv)
{
    alarm(0); /* the deadline of the shutdown would outlive execv() */
    execv((const char *)getauxval(AT_EXECFN), argv);
    return fail_with("cannot restart, because the program is no longer executable", DAEMON_FAILED);
}

int main(int argc, char **argv)
{
    static struct node_config config;
    char error[ERROR_MAX_BYTES];

    standard_streams_reserve();
    log_detect_journal();
    int is_report = argc > 1 && strcmp(argv[1], "--settings") == 0;
    int is_test_run = argc > 1 && strcmp(argv[1], "--test-run") == 0;
    argc -= is_report + is_test_run;
    argv += is_report + is_test_run;
    bool is_for_service = argc == 2 && strcmp(argv[1], "--check-service") == 0;
    enum config_outcome outcome = is_for_service ? service_unit_parse(&config, error)
                                                 : config_parse(&config, argc, argv, error);
    if (config.is_check && !is_for_service)
        outcome = service_unit_apply(&config, outcome, argc, argv, error);
    config.is_test_run = is_test_run;
    if (is_report && outcome == CONFIG_RUN) {
        settings_report_print(&config);
        return EXIT_SUCCESS;
    }
    if (outcome == CONFIG_RUN || outcome == CONFIG_CHECK) {
        if (!data_choice_check(&config, error))
            return fail_with(error, DAEMON_WRONG);
        if (!exposure_check(&config, error)) {
            (void)fail_with(error, DAEMON_WRONG);
            exposure_print_advice(&config, input_has_members(config.data));
            return DAEMON_WRONG;
        }
        listeners_warn_of_shared_port(&config);
    }
    /* Not DAEMON_WRONG: the network may not be up yet, so the service manager should try again. */
    if ((outcome == CONFIG_RUN || outcome == CONFIG_CHECK) &&
        !(listeners_check_interfaces(&config, error) && advertise_choice_make(&config, error)) &&
        !service_unit_excuses(&config, error))
        return fail_with(error, DAEMON_FAILED);
    switch (outcome) {
    case CONFIG_SHOWN: return EXIT_SUCCESS;
    case CONFIG_CHECK:
        return key_library_init() && dry_run(&config, listeners_check) ? EXIT_SUCCESS
                                                                       : DAEMON_FAILED;
    case CONFIG_VERSION: version_print("aurora-node"); return EXIT_SUCCESS;
    case CONFIG_WRONG: return fail_with(error, DAEMON_WRONG);
    case CONFIG_RUN: break;
    }
    heap_init();
    configure_descriptors();
    signal(SIGPIPE, SIG_IGN); /* survive clients that disconnect, and a closed log pipe */
    /* make write() fail at the file size limit instead of killing the process */
    signal(SIGXFSZ, SIG_IGN);
    if (!key_library_init()) {
        fprintf(stderr, "aurora-node: the system has no usable randomness\n");
        return DAEMON_FAILED;
    }
    enum daemon_exit status = daemon_run(&config, argc, argv);
    return status == DAEMON_RESTART ? process_restart(argv) : (int)status;
}
