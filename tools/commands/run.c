// SPDX-License-Identifier: Apache-2.0
/* run.c - aurora run: runs a command as a registered service
 *
 * A second thread talks to the nodes, so that a slow node never delays a signal. */
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/client/stop.h"
#include "tools/client/write.h"
#include "tools/commands/run_peer.h"
#include "tools/commands/run_process.h"

/* How long to wait for the peer's removal after the command has exited: long enough to give up on a
 * frozen node and try the next. */
#define EXIT_WAIT_MS 3000

static struct run_peer peer;
static atomic_bool is_removed;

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

/* Passes on signals until SIGTERM or SIGINT arrives, and returns that. Returns no signal if the
 * command has exited, `until_ms` has passed, or *is_done has become true. */
static siginfo_t supervise(struct process *process, long until_ms, const atomic_bool *is_done,
                           bool stops_on_interrupt)
{
    while (!process->has_exited && (is_done == NULL || !*is_done) &&
           (until_ms < 0 || client_now_ms() < until_ms)) {
        siginfo_t received = process_wait(process, until_ms);
        if (received.si_signo == SIGTERM || (received.si_signo == SIGINT && stops_on_interrupt))
            return received;
        process_signal(process, &received);
    }
    return (siginfo_t){0};
}

/* Runs until the command has exited. Returns true if it was asked to stop. */
static bool service_run(struct process *process, long delay_ms, bool stops_on_interrupt)
{
    siginfo_t first = supervise(process, -1, NULL, stops_on_interrupt);

    peer.has_exited = process->has_exited;
    stop_request();
    long until_ms = client_now_ms() + peer.request.client.timeout_ms;
    siginfo_t second = {0};
    if (peer.was_registered) {
        second = supervise(process, until_ms, &is_removed, stops_on_interrupt);
        if (!is_removed && client_now_ms() >= until_ms)
            output_say("the nodes have not confirmed the removal of %s within --timeout; it may "
                       "still get requests",
                       peer.id);
        if (second.si_signo == 0)
            second = supervise(process, client_now_ms() + delay_ms, NULL, stops_on_interrupt);
    }
    process_signal(process, second.si_signo != 0 ? &second : &first);
    while (!process->has_exited) {
        siginfo_t received = process_wait(process, -1);
        process_signal(process, &received);
        if (process->has_exited && (received.si_signo == SIGTERM || received.si_signo == SIGINT))
            kill(getpid(), received.si_signo); /* too late for the command; ends the cleanup */
    }
    peer.has_exited = true;
    return first.si_signo != 0;
}

static enum exit_status run_run(const struct request *request)
{
    struct process process = {.after_kill = peer_abandon};
    struct sigaction interrupt;
    pthread_t thread;
    long delay_ms;

    if (request->command_line == NULL)
        return request_refuse(request, "the command is missing");
    if (!write_read_delay(request, &delay_ms) || !run_peer_init(&peer, request))
        return EXIT_USAGE;
    /* A script's background job ignores Ctrl-C, and so does the command, which must stay listed. */
    sigaction(SIGINT, NULL, &interrupt);
    if (!process_start(&process, request->command_line))
        process_exit(&process);
    if (!stop_catch() || pthread_create(&thread, NULL, peer_thread, NULL) != 0) {
        output_say("cannot start a thread to register the peer");
        process.status = W_EXITCODE(EXIT_REFUSED, 0);
        process_exit(&process);
    }
    bool was_stopped = service_run(&process, delay_ms, interrupt.sa_handler != SIG_IGN);
    long until_ms = client_now_ms() + EXIT_WAIT_MS;
    process_clean_up(&process, was_stopped);
    while (peer.was_registered && !is_removed && client_now_ms() < until_ms)
        process_wait(&process, until_ms);
    process_exit(&process);
}

const struct command command_run = {
    .name = "run",
    .arguments = "[OPTION]... -- COMMAND [ARGUMENT]...",
    .summary = "Run a command as a service, and deregister it before it stops",
    .help =
        "  --id ID          the peer's ID (default: the first archetype and random "
        "digits)\n" DELAY_HELP "\n"
        "All options of `aurora register` work too. --ttl defaults to 15s, and --wait to all.\n"
        "\n"
        "Starts the command at once, even if no node is reachable. Registers the peer when its\n"
        "--check passes, and again after a node has restarted or failed.\n"
        "\n"
        "On SIGTERM or Ctrl-C, deregisters the peer, waits for the nodes to confirm that (for up\n"
        "to --timeout) and then for --drain-delay, and passes the signal on. A second signal "
        "skips\n"
        "the wait. Other signals, the environment, the standard streams and the exit status pass\n"
        "through. Under systemd, set KillMode=mixed.\n"
        "\n"
        "example: aurora run --archetype web --port 8080 --check /health -- ./server",
    .options = "id drain-delay " CHECK_OPTIONS REGISTRATION_OPTIONS,
    .flags = CHECK_FLAGS,
    .run = run_run,
};
