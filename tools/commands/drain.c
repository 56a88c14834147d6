// SPDX-License-Identifier: Apache-2.0
/* drain.c - aurora drain: takes a node out of service without disturbing its clients */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>

#include "tools/client/command.h"
#include "tools/client/control.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#define LOOK_AGAIN_MS     50
#define LOOK_MS           2000
#define LINE_BYTES        100
#define PHASE_WORDS_BYTES 8    /* bytes at the start of a progress line that identify the phase */
#define SAY_AGAIN_MS      5000 /* minimum interval between reports on the same shutdown phase */
#define NOTICE_LONGEST_S  3600
#define JOBS_LONGEST_S    86400
/* How long to wait for the node's process to exit after its control socket has disappeared. If the
 * shutdown hangs, the node normally kills itself sooner, by alarm(2). */
#define NODE_ENDS_IN_MS 15000

/* --- Describing progress --- */

/* Returns the node's status, or NULL if it no longer answers. */
static json_t *look(const struct request *request)
{
    auto_free char *said = NULL;
    enum exit_status status =
        control_ask(request->data, LOOK_MS, "{\"command\":\"status\"}", &said);
    return status == EXIT_DONE ? json_text_read(said, 0) : NULL;
}

static long number_in(const json_t *status, const char *name)
{
    return (long)json_integer_value(json_object_get(status, name));
}

/* Writes the progress of the current shutdown phase to `line`, or "" if there is none to report. */
static void describe(const json_t *status, char line[LINE_BYTES])
{
    const char *phase = json_text_of(status, "phase");
    line[0] = '\0';
    if (phase == NULL)
        return;
    if (strcmp(phase, "notice") == 0)
        snprintf(line, LINE_BYTES, "waiting %ld s for load balancers to notice",
                 (number_in(status, "left_ms") + 999) / 1000);
    else if (strcmp(phase, "clients") == 0 && number_in(status, "jobs") > 0)
        snprintf(line, LINE_BYTES, "moving clients to other nodes: %ld clients and %ld jobs remain",
                 number_in(status, "clients"), number_in(status, "jobs"));
    else if (strcmp(phase, "clients") == 0)
        snprintf(line, LINE_BYTES, "moving clients to other nodes: %ld remain",
                 number_in(status, "clients"));
    else if (strcmp(phase, "letters") == 0 && number_in(status, "letters") > 0)
        snprintf(line, LINE_BYTES, "delivering messages: %ld remain", number_in(status, "letters"));
    else if (strcmp(phase, "leaving") == 0)
        snprintf(line, LINE_BYTES, "notifying the other nodes");
}

/* --- Waiting for the node to stop --- */

/* Prints the progress of the shutdown until the node stops answering. Returns how many seconds the
 * node's peers stay listed after that. */
static long follow(const struct request *request)
{
    char before[LINE_BYTES] = "", line[LINE_BYTES];
    long stay_s = 0, said_ms = 0;
    json_t *status;
    while ((status = look(request)) != NULL) {
        describe(status, line);
        bool is_same_phase = strncmp(line, before, PHASE_WORDS_BYTES) == 0;
        if (strcmp(line, before) != 0 && line[0] != '\0' &&
            (!is_same_phase || client_now_ms() - said_ms >= SAY_AGAIN_MS)) {
            output_say("%s", line);
            said_ms = client_now_ms();
            memcpy(before, line, sizeof before);
        }
        stay_s = number_in(status, "orphan_grace_s");
        json_decref(status);
        poll(NULL, 0, LOOK_AGAIN_MS);
    }
    return stay_s;
}

static bool wait_ended(int process)
{
    struct pollfd ended = {.fd = process, .events = POLLIN};
    return process < 0 || poll(&ended, 1, NODE_ENDS_IN_MS) > 0;
}

/* Returns a pidfd for the node's process, which becomes readable when the process has ended, even
 * if it is still a zombie. Returns -1 if the process is not visible, for example in a container. */
static int process_of(const json_t *status)
{
    long number = number_in(status, "pid");
    return number > 0 ? pidfd_open((pid_t)number, 0) : -1;
}

static enum exit_status drain_conclude(const struct request *request, char *said, int process,
                                       long stay_s)
{
    if (!wait_ended(process)) {
        free(said);
        output_say("the node has left the cluster, but its process has not exited");
        return EXIT_REFUSED;
    }
    json_auto_t *response = json_text_read(said, 0);
    long ttl_s = number_in(response, "shortest_ttl_s");
    auto_free char *done = memory_format(
        "the node has stopped; its peers stay listed for %ld s, or longer if their TTL allows "
        "it or a node takes them over",
        ttl_s > 0 ? ttl_s : stay_s);
    request_conclude(request, said, done);
    return EXIT_DONE;
}

static enum exit_status drain(const struct request *request, const char *command)
{
    char *said;
    json_auto_t *before = request->data == NULL ? NULL : look(request);
    int process = process_of(before);
    bool is_alone = number_in(before, "members") == 1;
    enum exit_status status = request_tell(request, command, &said);
    if (status != EXIT_DONE)
        return status;
    if (is_alone)
        output_say("no other node is alive, so this node's clients have nowhere to move");
    return drain_conclude(request, said, process, follow(request));
}

static enum exit_status drain_run(const struct request *request)
{
    long notice_s = -1, jobs_s = -1; /* -1: the node's default applies */
    if (!request_seconds(request, "notice", 0, NOTICE_LONGEST_S, &notice_s) ||
        !request_seconds(request, "wait", 0, JOBS_LONGEST_S, &jobs_s))
        return EXIT_USAGE;
    json_auto_t *command = memory_own(json_pack("{s:s}", "command", "drain"));
    if (notice_s >= 0)
        json_object_set_new(command, "notice_seconds", json_integer(notice_s));
    if (jobs_s >= 0)
        json_object_set_new(command, "wait_seconds", json_integer(jobs_s));
    auto_free char *text = memory_own(json_dumps(command, JSON_COMPACT));
    return drain(request, text);
}

const struct command command_drain = {
    .name = "drain",
    .arguments = "[--notice TIME] [--wait TIME]",
    .summary = "Gracefully take the local node out of service and stop it",
    .help =
        "Stops the node without interrupting clients. First, GET /ready starts returning 503, so\n"
        "that load balancers stop sending requests. Then connected clients move to other nodes,\n"
        "messages in transit are delivered, and the node stops. The command returns when the\n"
        "process has exited. The services on this machine keep their traffic; to end that, first\n"
        "run `aurora maintenance --machine on`.\n"
        "\n"
        "  --notice TIME    how long to wait for load balancers (default: 15 s, or 0 if none has\n"
        "                   requested GET /ready in the last five minutes)\n"
        "  --wait TIME      how long to wait for jobs that cannot move to another node (default:\n"
        "                   32 s); after that, their callers receive an error\n"
        "\n"
        "For a rolling restart of three nodes, run this on each host in turn:\n"
        "  sudo aurora drain\n"
        "  sudo systemctl start aurora\n"
        "  sudo aurora status --wait --min-nodes 3 --timeout 60",
    .options = "notice wait ",
    .run = drain_run,
};
