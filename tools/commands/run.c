// SPDX-License-Identifier: Apache-2.0
/* run.c - aurora run: runs a command as a registered service
 *
 * Other threads talk to the nodes, so that a slow node never delays a signal. */
#include <pthread.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/digits.h"
#include "tools/client/memory.h"
#include "tools/client/stop.h"
#include "tools/client/write.h"
#include "tools/commands/run_heartbeat.h"
#include "tools/commands/run_notify.h"
#include "tools/commands/run_peer.h"
#include "tools/commands/run_process.h"
#include "tools/commands/run_ready.h"

/* How long to wait for the peer's removal after the command has exited: long enough to give up on a
 * frozen node and try the next. */
#define EXIT_WAIT_MS 3000
/* When to report that the command is still running after its stop signal. */
#define STOP_WARN_MS 3000

static struct run_peer peer;
static atomic_bool is_removed;
static sigset_t stop_signals; /* those that take the peer out of service */
static bool is_success_status[UINT8_MAX + 1];

static void *peer_thread(void *unused)
{
    run_peer_keep(&peer);
    is_removed = true;
    kill(getpid(), SIGCHLD); /* wakes up process_wait */
    return unused;
}

static void peer_abandon(void)
{
    run_peer_abandon(&peer);
}

/* Reads --stop-signal. Prints an error and returns false if it is invalid. */
static bool stop_signals_read(const struct request *request, struct process *process)
{
    static const int allowed[] = {SIGTERM, SIGINT, SIGQUIT, SIGHUP, SIGUSR1, SIGUSR2, SIGWINCH};
    const char *name = request_option(request, "stop-signal");
    struct sigaction interrupt;

    sigemptyset(&stop_signals);
    sigaddset(&stop_signals, SIGTERM);
    /* A script's background job ignores Ctrl-C, and so does the command, which must stay listed. */
    if (sigaction(SIGINT, NULL, &interrupt) == 0 && interrupt.sa_handler != SIG_IGN)
        sigaddset(&stop_signals, SIGINT);
    if (name == NULL)
        return true;
    const char *bare = strncasecmp(name, "SIG", 3) == 0 ? name + 3 : name;
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++) {
        if (strcasecmp(bare, sigabbrev_np(allowed[i])) == 0) {
            process->stop_signal = allowed[i];
            sigaddset(&stop_signals, allowed[i]);
            return true;
        }
    }
    request_refuse(
        request,
        "--stop-signal: \"%s\" is not valid; expected TERM, INT, QUIT, HUP, USR1, USR2 or WINCH",
        name);
    return false;
}

/* Reads each --success-status. Prints an error and returns false if one is invalid. */
static bool success_statuses_read(const struct request *request)
{
    for (size_t i = 0; i < request->option_count; i++) {
        const char *text = request->options[i].value;
        uint64_t status;

        if (strcmp(request->options[i].name, "success-status") != 0)
            continue;
        if (!digits_read(span_of_text(text), UINT8_MAX, &status)) {
            request_refuse(request,
                           "--success-status: \"%s\" is not valid; expected an exit "
                           "status from 0 to 255",
                           text);
            return false;
        }
        is_success_status[status] = true;
    }
    return true;
}

/* Passes on signals until one of stop_signals arrives, and returns that. Returns no signal if the
 * command has exited, `until_ms` has passed, or *is_done has become true. */
static siginfo_t supervise(struct process *process, long until_ms, const atomic_bool *is_done)
{
    while (!process->has_exited && (is_done == NULL || !*is_done) &&
           (until_ms < 0 || client_now_ms() < until_ms)) {
        siginfo_t received = process_wait(process, until_ms);
        if (process->stop_signal == SIGWINCH && received.si_signo == SIGWINCH &&
            received.si_code == SI_KERNEL)
            continue; /* the terminal was resized */
        if (sigismember(&stop_signals, received.si_signo) == 1)
            return received;
        process_signal(process, &received);
    }
    return (siginfo_t){0};
}

/* Sends the stop signal, and waits for the command to exit. */
static void command_stop(struct process *process, siginfo_t stop)
{
    long warn_ms = client_now_ms() + STOP_WARN_MS;

    if (process->pid == 0)
        return;
    if (process->stop_signal != 0)
        stop = (siginfo_t){.si_signo = process->stop_signal};
    process_signal(process, &stop);
    while (!process->has_exited) {
        if (warn_ms >= 0 && client_now_ms() >= warn_ms) {
            output_say("waiting for the command (process %d) to exit after SIG%s; if it needs "
                       "another signal, set --stop-signal",
                       process->pid, sigabbrev_np(stop.si_signo));
            warn_ms = -1;
        }
        siginfo_t received = process_wait(process, warn_ms);
        process_signal(process, &received);
        if (process->has_exited && (received.si_signo == SIGTERM || received.si_signo == SIGINT))
            kill(getpid(), received.si_signo); /* too late for the command; ends the cleanup */
    }
}

/* During a stop, only death by a signal that is no part of the stop is a crash. At any other time,
 * every exit is one, except with status 0 of a batch job. A --success-status never is. */
static bool exit_is_crash(const struct process *process, bool is_stopping)
{
    int status = process->status, number = WTERMSIG(status);
    bool is_job = peer.port == 0 && peer.check.command == NULL;

    if (is_success_status[WIFSIGNALED(status) ? 128 + number : WEXITSTATUS(status)])
        return false;
    if (!WIFSIGNALED(status))
        return !is_stopping && !(is_job && status == 0);
    return !is_stopping ||
           (number != SIGTERM && number != SIGINT && number != process->stop_signal &&
            sigismember(&process->sent, number) != 1);
}

/* Describes the command's end for the nodes, which count anything but "stopped" as a failure. */
static const char *exit_describe(const struct process *process, bool is_stopping)
{
    static char text[32];
    int status = process->status;

    if (!exit_is_crash(process, is_stopping))
        return RUN_STOPPED;
    if (!WIFSIGNALED(status))
        snprintf(text, sizeof text, "exited with status %d", WEXITSTATUS(status));
    else if (sigabbrev_np(WTERMSIG(status)) != NULL)
        snprintf(text, sizeof text, "was killed by SIG%s", sigabbrev_np(WTERMSIG(status)));
    else
        snprintf(text, sizeof text, "was killed by signal %d", WTERMSIG(status));
    return text;
}

/* Runs until the command has exited. Returns true if it was asked to stop. */
static bool service_run(struct process *process, long delay_ms)
{
    siginfo_t first = supervise(process, -1, NULL);

    /* systemd stops a unit as soon as the kernel has killed one of its processes for memory. */
    if (first.si_signo != 0 && process_is_dying(process))
        (void)supervise(process, client_now_ms() + EXIT_WAIT_MS, NULL);
    peer.has_exited = process->has_exited;
    peer.session.exit = exit_describe(process, first.si_signo != 0);
    stop_request();
    long until_ms = client_now_ms() + peer.request.client.timeout_ms;
    siginfo_t second = {0};
    if (peer.was_registered) {
        second = supervise(process, until_ms, &is_removed);
        if (!is_removed && client_now_ms() >= until_ms)
            output_say("the nodes have not confirmed the removal of %s within --timeout; it may "
                       "still get requests",
                       peer.id);
        if (second.si_signo == 0)
            second = supervise(process, client_now_ms() + delay_ms, NULL);
    }
    command_stop(process, second.si_signo != 0 ? second : first);
    peer.has_exited = true;
    return first.si_signo != 0;
}

/* Waits for the peer's removal. If that was sent as a planned stop before the command crashed, the
 * crash needs a report of its own. */
static void removal_finish(struct process *process, bool was_stopped, long until_ms)
{
    bool has_crashed = exit_is_crash(process, was_stopped);

    while ((peer.was_registered || has_crashed) && !is_removed && client_now_ms() < until_ms)
        process_wait(process, until_ms);
    if (!has_crashed || strcmp(peer.session.exit, RUN_STOPPED) != 0)
        return;
    auto_free char *cause = memory_format("%s while it was stopping", exit_describe(process, true));
    output_say("%s %s", peer.id, cause);
    if (is_removed)
        run_ready_report_loss(&peer, cause);
}

static enum exit_status run_run(const struct request *request)
{
    struct process process = {.after_kill = peer_abandon};
    pthread_t thread;
    long delay_ms;

    if (request->command_line == NULL && request_option(request, "check") == NULL &&
        request_option(request, "check-command") == NULL)
        return request_refuse(request, "the command is missing; for a server that is already "
                                       "running, use --check or --check-command");
    if (!write_read_delay(request, &delay_ms) || !stop_signals_read(request, &process) ||
        !success_statuses_read(request) || !run_peer_init(&peer, request))
        return EXIT_USAGE;
    if (peer.port != 0 && peer.check.command == NULL && request_option(request, "check") == NULL)
        output_say("without a check, %s gets traffic even while its server is starting or hangs; "
                   "add --check PATH, --check tcp or --check-command",
                   peer.id);
    if (request_option(request, "notify") != NULL && !run_notify_open())
        return EXIT_REFUSED;
    if (!process_start(&process, request->command_line)) {
        run_ready_on_exit(&peer, exit_describe(&process, false));
        process_exit(&process);
    }
    if (!stop_catch() || !run_notify_relay(process.monitor) ||
        pthread_create(&thread, NULL, run_heartbeat_thread, &peer) != 0 ||
        pthread_create(&thread, NULL, peer_thread, NULL) != 0) {
        output_say("cannot start a thread to register the peer");
        process.status = W_EXITCODE(EXIT_REFUSED, 0);
        process_exit(&process);
    }
    bool was_stopped = service_run(&process, delay_ms);
    long until_ms = client_now_ms() + EXIT_WAIT_MS;
    process_clean_up(&process, was_stopped);
    removal_finish(&process, was_stopped, until_ms);
    process_exit(&process);
}

const struct command command_run = {
    .name = "run",
    .arguments = "[OPTION]... [-- COMMAND [ARGUMENT]...]",
    .summary = "Run a command as a service, and deregister it before it stops",
    .help =
        "  --archetype A    the name of the service; may be repeated, for tags\n"
        "  --port N         the port at which the server listens\n"
        "  --check PATH     register the peer once PATH returns 2xx, and keep checking it. Use\n"
        "                   `tcp` to check only that the port accepts connections\n"
        "  --id ID          the peer's ID (default: the first archetype and random "
        "digits)\n" DELAY_HELP "  --stop-signal NAME\n"
        "                   the signal that stops the command gracefully, such as QUIT for nginx\n"
        "  --local-port N   the server's own port, if --port is a container's published one\n"
        "  --check-command COMMAND\n"
        "                   a shell command to use instead of --check. It passes with status 0;\n"
        "                   otherwise, its output is shown as the reason. Status 99 deregisters\n"
        "  --start-timeout TIME\n"
        "                   report a loss if the check has not passed by then (default: 60s)\n"
        "  --notify         report to systemd (Type=notify) when the peer is registered, and\n"
        "                   the node's --check has passed\n"
        "  --no-loopback    do not register at a loopback address if there are other machines\n"
        "  --success-status N\n"
        "                   count an exit with this status as a planned stop; may be repeated.\n"
        "                   For a signal, add 128 to its number: 137 is SIGKILL\n"
        "\n"
        "All options of `aurora register` work too. --ttl defaults to 15s, and --wait to all.\n"
        "--permanent has no effect: the peer is kept registered for as long as this runs.\n"
        "\n"
        "Starts the command at once, even if no node is reachable. Registers the peer when its\n"
        "check passes, and again after a node has restarted or failed. Without a command,\n"
        "registers a server that something else manages.\n"
        "\n"
        "On SIGTERM, Ctrl-C or the stop signal, deregisters the peer, waits for the nodes to\n"
        "confirm that (for up to --timeout) and then for --drain-delay, and signals the command.\n"
        "A second signal skips the wait. Other signals, the environment, the standard streams and\n"
        "the exit status pass through. Under systemd, set KillMode=mixed.\n"
        "\n"
        "example: aurora run --archetype web --port 8080 --check /health -- ./server",
    .options = "id drain-delay stop-signal local-port check-command start-timeout "
               "success-status " CHECK_OPTIONS REGISTRATION_OPTIONS,
    .flags = "notify no-loopback permanent " CHECK_FLAGS,
    .run = run_run,
};
