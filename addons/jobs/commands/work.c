// SPDX-License-Identifier: Apache-2.0
/* work.c - a job or message for `aurora serve`, and the command that handles it */
#include "addons/jobs/commands/work.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/client/payload.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/output.h"
#include "tools/client/subprocess.h"

/* Limit on the total size of queued messages, including WORK_BYTES for each one. The node limits
 * only the number of jobs, so messages can pile up here. */
#define QUEUE_MAX_BYTES (64u << 20)
#define WORK_BYTES      1024
/* How often a message's command may be killed before that counts as its result. The message itself
 * may be the cause, for example if it needs too much memory, and its sender waits for a reply. */
#define KILLED_RUNS_MAX 3

struct work *work_new(const char *text, const json_t *said, bool is_message)
{
    struct work *work = memory_own(calloc(1, sizeof *work));
    work->is_message = is_message;
    work->job = json_integer_value(json_object_get(said, "job"));
    work->from = json_text_copy(said, "from");
    work->message = json_text_copy(said, "message");
    work->attempts = json_integer_value(json_object_get(said, "attempts"));
    work->context = json_text_copy(json_object_get(said, "headers"), "a2a-context-id");
    work->input = payload_read_job(text, said, &work->input_len);
    return work;
}

void work_free(struct work *work)
{
    free(work->from);
    free(work->message);
    free(work->context);
    free(work->input);
    free(work->output.bytes);
    free(work->error);
    free(work->reply);
    free(work->ticket);
    free(work);
}

int work_collect(struct work *work, char **error)
{
    struct output *output = &work->output;
    int status = child_end(&work->child, &output->bytes, &output->len, error);
    if (work->child.is_output_open && status == 0) {
        output->warning = OPEN_OUTPUT_WARNING;
        output_say("%s; redirect that process's output", output->warning);
    }
    return status;
}

bool work_is_interrupted(const struct work *work, int status, bool is_leaving)
{
    int number = status - 128; /* shells and many runtimes report a signal in the same way */
    return work_is_kept(work) &&
           (number == SIGTERM || number == SIGKILL || number == SIGINT || number == SIGHUP) &&
           (is_leaving || work->attempts + 1 < KILLED_RUNS_MAX);
}

bool work_has_ended(struct work *work, long wait_ms)
{
    return work_is_running(work) && child_pump(&work->child, wait_ms);
}

/* Returns "name=value" for the command's environment. The caller frees it. */
static char *variable(const char *name, const char *value)
{
    return memory_format("%s=%s", name, value != NULL ? value : "");
}

bool work_read_stdin_option(const struct request *request)
{
    const char *kind = request_option(request, "stdin");
    if (kind == NULL || strcmp(kind, "pipe") == 0)
        return true;
    if (strcmp(kind, "file") != 0 || request_option(request, "http") != NULL) {
        (void)request_refuse(request, "--stdin %s: expected pipe or file, and a command", kind);
        return false;
    }
    child_use_input_files();
    return true;
}

bool work_run(struct work *work, const char *const *words, const char *name, int events)
{
    auto_free char *id = variable("AURORA_ID", name);
    auto_free char *from = variable("AURORA_FROM", work->from);
    auto_free char *message = variable("AURORA_MESSAGE", work->message);
    auto_free char *context = variable("AURORA_CONTEXT", work->context);
    const char *const variables[] = {id, from, message, context, NULL};
    char *input = work->input;
    work->input = NULL;
    if (child_start(&work->child, words, variables, input, work->input_len, events, work))
        return true;
    work->error = memory_own(strdup(strerror(errno)));
    work->output.bytes = memory_own(strdup(""));
    output_say("cannot run %s: %s", words[0], work->error);
    return false;
}

struct work *works_find_ended(const struct works *works)
{
    struct work *work;
    TAILQ_FOREACH(work, works, next)
        if (work_has_ended(work, 0))
            break;
    return work;
}

void works_stop_all(struct works *works)
{
    struct work *work;
    TAILQ_FOREACH(work, works, next)
        if (work_is_running(work))
            child_stop(&work->child);
    while ((work = TAILQ_FIRST(works)) != NULL) {
        if (work_has_ended(work, 2L * CHILD_STOP_MS))
            (void)child_end(&work->child, &work->output.bytes, &work->output.len, &work->error);
        TAILQ_REMOVE(works, work, next);
        work_free(work);
    }
    leftovers_finish();
}

bool works_have_room(const struct works *works)
{
    const struct work *work;
    size_t bytes = 0;
    TAILQ_FOREACH(work, works, next)
        bytes += work->input != NULL ? work->input_len + WORK_BYTES : 0;
    return bytes < QUEUE_MAX_BYTES;
}

struct work *works_find_job(const struct works *works, const json_t *said)
{
    json_int_t job = json_integer_value(json_object_get(said, "job"));
    struct work *work;
    TAILQ_FOREACH(work, works, next)
        if (work->job == job && !work->is_lost && !work->is_message)
            break;
    return work;
}

bool works_have_message(const struct works *works, const char *id)
{
    const struct work *work;
    TAILQ_FOREACH(work, works, next)
        if (work_is_kept(work) && strcmp(work->message, id) == 0)
            return true;
    return false;
}

void works_drop_backlog(struct works *works, const char *id)
{
    struct work *next;
    for (struct work *work = TAILQ_FIRST(works); work != NULL; work = next) {
        next = TAILQ_NEXT(work, next);
        if (!work_is_kept(work) || work->input == NULL ||
            (id != NULL && strcmp(work->message, id) != 0))
            continue;
        TAILQ_REMOVE(works, work, next);
        work_free(work);
    }
}
