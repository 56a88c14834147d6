// SPDX-License-Identifier: Apache-2.0
/* serve.c - aurora serve: registers a peer, and runs a command for each job and message */
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "addons/jobs/client/payload.h"
#include "addons/jobs/client/result.h"
#include "addons/jobs/commands/reply.h"
#include "addons/jobs/commands/serve_help.h"
#include "addons/jobs/commands/work.h"
#include "addons/jobs/proxy/serve_http.h"
#include "addons/jobs/proxy/serve_warning.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/session.h"
#include "tools/client/stop.h"
#include "tools/commands/child.h"

#define SERVE_JOBS_MAX 1024
/* How often to report a job's progress, which is what its command writes to standard error. */
#define NEWS_MS 200
/* How long the commands of messages may run on if we must stop while there is no connection. */
#define GRACE_MS 1000

struct serving {
    struct session session; /* must be first: serving_of() casts the pointer */
    const char *const *words;
    long slots;
    int events;         /* epoll descriptor that watches all running commands */
    int timer;          /* timerfd that triggers progress reports and retries */
    struct works works; /* oldest first */
    bool is_moving; /* our jobs are moving to another node; hold back results until it has them */
    bool is_leaving, has_left; /* we have stopped taking jobs; the node has confirmed the stop */
    bool is_forced;            /* a second signal has told us to stop at once */
    char *new_id; /* our peer_id, kept only until "ID serves at URL" is printed, or NULL */
};

static struct serving *serving_of(struct session *session)
{
    return (struct serving *)(void *)session;
}

/* --- Number of parallel jobs --- */

/* Tells the node how many jobs we accept, and sends it the tickets for resuming jobs from a node
 * that shut down. `busy` is the number of running commands that the node does not know about,
 * because they handle messages, or jobs from a node that failed. */
static void say_work(struct serving *serving, json_t *tickets)
{
    const struct work *work;
    json_int_t busy = 0;
    TAILQ_FOREACH(work, &serving->works, next)
        busy += (work->is_lost && work->ticket == NULL) ||
                (work->is_message && work->output.bytes == NULL);
    json_auto_t *said = memory_own(
        json_pack("{s:s, s:I, s:I, s:o}", "type", "work", "jobs",
                  (json_int_t)(serving->is_leaving ? 0 : serving->slots), "busy",
                  busy < serving->slots ? busy : (json_int_t)serving->slots, "tickets", tickets));
    /* With only one node, our jobs cannot move. Omit `tickets`, so that a stopping node waits for
     * the jobs to finish instead of sending us elsewhere. */
    if (serving->session.request->client.nodes.count < 2)
        json_object_del(said, "tickets");
    auto_free char *text = memory_own(json_dumps(said, JSON_COMPACT));
    if (serving->session.is_ready)
        session_send(&serving->session, text);
}

static void say_slots(struct serving *serving)
{
    say_work(serving, json_array());
}

/* Does not wait for saved replies once the node has refused one: the next start sends them. */
static void leave_if_done(struct serving *serving)
{
    const struct work *work;
    TAILQ_FOREACH(work, &serving->works, next)
        if (!work->is_reply_saved || work->is_reply_sent)
            return;
    if (serving->has_left)
        session_end(&serving->session, EXIT_DONE);
}

static void work_forget(struct serving *serving, struct work *work)
{
    bool was_uncounted = work->is_lost || work->is_message;
    TAILQ_REMOVE(&serving->works, work, next);
    work_free(work);
    if (was_uncounted)
        say_slots(serving);
    leave_if_done(serving);
}

/* --- Reporting results --- */

/* Sends a message, and frees it. */
static void say(struct serving *serving, char *text)
{
    session_send(&serving->session, text);
    free(text);
}

/* Sends a job's answer, either all at once or just the next part. */
static void job_answer(struct serving *serving, struct work *work)
{
    say(serving, result_next(work->job, &work->output));
    if (work->output.sent == work->output.len)
        work_forget(serving, work);
}

static void timer_start(struct serving *serving)
{
    static const struct itimerspec often = {{0, NEWS_MS * 1000000L}, {0, NEWS_MS * 1000000L}};
    timerfd_settime(serving->timer, 0, &often, NULL);
}

static void message_finish(struct serving *serving, struct work *work)
{
    session_confirm(&serving->session, work->message);
    /* Send the next reply first, because we may leave as soon as no receipt is pending. */
    free(work->reply);
    work->reply = NULL;
    reply_send_due(&serving->session, &serving->works);
    work_forget(serving, work);
}

/* Replies to a message with its command's output or error, if there is any. A queued message is
 * acknowledged only when a node has stored the reply. While disconnected, keeps the reply for the
 * next node. */
static void message_answer(struct serving *serving, struct work *work)
{
    if (work->from == NULL ||
        (work->output.len == 0 && work->error == NULL && work->output.warning == NULL)) {
        message_finish(serving, work);
    } else if (work_is_kept(work)) {
        reply_prepare(&serving->session, work);
        reply_send_due(&serving->session, &serving->works);
        say_slots(serving);
    } else if (serving->session.is_ready) {
        say(serving, result_reply(work->from, NULL, &work->output, work->error));
        work_forget(serving, work);
    }
}

static void say_progress(struct serving *serving, struct work *work, bool has_ended)
{
    bool is_wanted = !work->is_message && !work->is_unwanted;
    auto_free char *news = is_wanted ? child_news(&work->child, has_ended) : NULL;
    if (news != NULL)
        say(serving, result_progress(work->job, news));
}

/* Reports a failed job. First sends the command's output as a progress report, since the message
 * about the failure cannot include it. */
static void job_fail(struct serving *serving, struct work *work, int status, const char *why)
{
    if (work->output.len > 0)
        say(serving, result_progress(work->job, work->output.bytes));
    say(serving, result_failure(work->job, status, why));
    work_forget(serving, work);
}

/* Handles the end of a command. */
static void work_end(struct serving *serving, struct work *work)
{
    auto_free char *error = NULL;
    struct output *output = &work->output;
    say_progress(serving, work, true);
    int status = work_collect(work, &error);
    if (work_is_interrupted(work, status, serving->is_leaving)) {
        output_say("message %s stays queued, because its command was killed", work->message);
        if (!serving->is_leaving) /* a rejection would let later messages overtake this one */
            session_reject(&serving->session, work->message);
        work_forget(serving, work);
    } else if (work->is_message) {
        work->error = status != 0 ? memory_own(strdup(error)) : NULL;
        message_answer(serving, work);
    } else if (work->is_unwanted) {
        if (!work->is_lost)
            say(serving, result_nothing(work->job)); /* cancelled, so not a failure */
        work_forget(serving, work);
    } else if (status == 0) {
        output->type = payload_type(output->bytes, output->len);
        if (output->warning != NULL)
            say(serving, result_progress(work->job, "aurora: " OPEN_OUTPUT_WARNING "\n"));
        job_answer(serving, work);
    } else {
        job_fail(serving, work, status, error);
    }
}

/* --- Running commands --- */

static void work_start(struct serving *serving, struct work *work)
{
    const char *name = request_option(serving->session.request, "id");
    if (work_run(work, serving->words, name, serving->events)) {
        timer_start(serving);
    } else if (work_is_kept(work)) {
        session_reject(&serving->session, work->message);
        work_forget(serving, work);
    } else if (work->is_message) {
        message_answer(serving, work);
    } else {
        job_fail(serving, work, EXIT_FAILURE, work->error);
    }
}

/* Starts queued commands until --jobs of them are running. The node respects this limit for jobs,
 * but messages can arrive at any time. */
static void start_next(struct serving *serving)
{
    struct work *work, *next = NULL;
    long running = 0;
    TAILQ_FOREACH(work, &serving->works, next) {
        running += work_is_running(work);
        if (next == NULL && work->input != NULL)
            next = work;
    }
    if (next == NULL || running >= serving->slots)
        return;
    work_start(serving, next);
    start_next(serving);
}

static void say_all_progress(struct serving *serving)
{
    static const struct itimerspec never;
    struct work *work;
    uint64_t count;
    bool is_idle = read(serving->timer, &count, sizeof count) > 0;
    TAILQ_FOREACH(work, &serving->works, next) {
        is_idle &= work->reply == NULL;
        if (!work_is_running(work))
            continue;
        is_idle = false;
        say_progress(serving, work, false);
    }
    if (is_idle)
        timerfd_settime(serving->timer, 0, &never, NULL);
}

/* --- Receiving jobs and messages --- */

static void work_take(struct serving *serving, const char *text, const json_t *said,
                      bool is_message)
{
    struct work *work = work_new(text, said, is_message);
    TAILQ_INSERT_TAIL(&serving->works, work, next);
    if (work_is_kept(work))
        reply_restore(&serving->session, work);
    if (work->reply != NULL)
        reply_send_due(&serving->session, &serving->works);
    if (is_message)
        say_slots(serving);
    start_next(serving);
}

/* Once we are leaving, all further messages stay at the node for the next start. */
static bool serving_has_queued(struct session *session, const char *id)
{
    return serving_of(session)->is_leaving || works_have_message(&serving_of(session)->works, id);
}

/* Handles a message from another peer. Never runs a command for a reply, because two agents could
 * otherwise answer each other forever. */
static void hear_message(struct serving *serving, const char *text, const json_t *said)
{
    const json_t *data = json_object_get(said, "data");
    if (reply_is_in(data)) {
        reply_print(said);
    } else if (json_text_of(json_object_get(data, "rtc"), "session") != NULL) {
        ; /* ignore WebRTC calls, which we do not support */
    } else if (json_text_of(said, "message") != NULL || works_have_room(&serving->works)) {
        work_take(serving, text, said, true); /* the node limits those that it keeps */
    } else {
        reply_refuse(&serving->session, json_text_of(said, "from"),
                     "the recipient's queue is full");
    }
}

static void work_stop(struct serving *serving, struct work *work)
{
    work->is_unwanted = true;
    if (work_is_running(work)) {
        child_stop(&work->child);
        return;
    }
    if (!work->is_lost)
        say(serving, result_nothing(work->job));
    work_forget(serving, work);
}

/* --- Moving to another node, because ours is stopping --- */

static void work_lose(struct serving *serving, struct work *work)
{
    work->is_lost = true;
    work_stop(serving, work);
}

static void say_tickets(struct serving *serving)
{
    json_t *tickets = memory_own(json_array());
    const struct work *work;
    TAILQ_FOREACH(work, &serving->works, next)
        if (work->ticket != NULL)
            json_array_append_new(tickets, json_string(work->ticket));
    say_work(serving, tickets);
}

/* Resumes our jobs on a new node, which has assigned them these numbers, in the order in which we
 * sent their tickets. */
static void works_continue(struct serving *serving, const json_t *numbers)
{
    struct work *next;
    size_t at = 0;
    serving->is_moving = false;
    for (struct work *work = TAILQ_FIRST(&serving->works); work != NULL; work = next) {
        next = TAILQ_NEXT(work, next);
        if (work->ticket == NULL)
            continue;
        free(work->ticket);
        work->ticket = NULL;
        work->job = json_integer_value(json_array_get(numbers, at++));
        work->is_lost = false;
        if (work->job == 0)
            work_lose(serving, work);
        else if (work->owes_part)
            job_answer(serving, work);
    }
}

/* --- Session callbacks --- */

static void serving_on_ready(struct session *session, const char *text, const json_t *registered)
{
    struct serving *serving = serving_of(session);
    struct work *work, *next;
    (void)text;
    free(serving->new_id);
    serving->new_id = output_cell(json_object_get(registered, "peer_id"));
    say_tickets(serving);
    for (work = TAILQ_FIRST(&serving->works); work != NULL; work = next) {
        next = TAILQ_NEXT(work, next);
        work->is_reply_sent = false;
        work->reply_due_ms = 0;
        if (work->is_message && work->output.bytes != NULL && work->reply == NULL)
            message_answer(serving, work);
    }
    reply_send_due(&serving->session, &serving->works);
}

/* Handles the node's `working` message. Only now tells the user that we serve: a request sent any
 * earlier would have found no worker. */
static void hear_working(struct serving *serving, const json_t *said)
{
    if (serving->new_id != NULL)
        output_say("%s serves at %s", serving->new_id, serving->session.url);
    serve_warning_print(&serving->session);
    free(serving->new_id);
    serving->new_id = NULL;
    works_continue(serving, json_object_get(said, "continues"));
    start_next(serving); /* a command may have ended while we were offline */
    serving->has_left = serving->is_leaving;
    leave_if_done(serving);
}

static void hear_error(struct serving *serving, const json_t *said)
{
    const char *of = json_text_in(said, "of");
    auto_free char *why = output_cell(json_object_get(said, "error"));
    struct work *work = reply_find(&serving->works, said);
    if (strcmp(of, "work") == 0)
        session_on_work_refused(&serving->session, said);
    else if (strcmp(of, "send") != 0)
        output_say("%s: %s", serving->session.url, why);
    else if (reply_retry(&serving->works, work, said))
        timer_start(serving);
    else if (work != NULL)
        message_finish(serving, work);
    leave_if_done(serving);
}

static void serving_on_hear(struct session *session, const char *text, const json_t *said)
{
    struct serving *serving = serving_of(session);
    const char *type = json_text_in(said, "type");
    struct work *work = works_find_job(&serving->works, said);
    if (strcmp(type, "job") == 0) {
        work_take(serving, text, said, false);
    } else if (strcmp(type, "message") == 0) {
        hear_message(serving, text, said);
    } else if (strcmp(type, "withdrawn") == 0) {
        works_drop_backlog(&serving->works, json_text_in(said, "message"));
        say_slots(serving);
    } else if (strcmp(type, "sent") == 0 && reply_find(&serving->works, said) != NULL) {
        message_finish(serving, reply_find(&serving->works, said));
    } else if (strcmp(type, "stop") == 0 && work != NULL) {
        work_stop(serving, work);
    } else if (strcmp(type, "read") == 0 && work != NULL && work->output.bytes != NULL) {
        work->owes_part = serving->is_moving;
        if (!serving->is_moving)
            job_answer(serving, work);
    } else if (strcmp(type, "move") == 0) {
        serving->is_moving = true;
        session_send(session, "{\"type\":\"moving\"}");
    } else if (strcmp(type, "moved") == 0 && work != NULL) {
        work->ticket = json_text_copy(said, "ticket");
        if (work->ticket == NULL) /* the requester has given up */
            work_lose(serving, work);
    } else if (strcmp(type, "working") == 0) {
        hear_working(serving, said);
    } else if (strcmp(type, "error") == 0) {
        hear_error(serving, said);
    }
}

/* The next node can only continue jobs for which we have a ticket. Stops all other jobs, since
 * their answers could not be delivered. */
static void serving_on_lost(struct session *session)
{
    struct serving *serving = serving_of(session);
    struct work *next;
    bool has_jobs = false;
    session->is_ready = false;
    works_drop_backlog(&serving->works, NULL); /* we would not hear of deletions */
    for (struct work *work = TAILQ_FIRST(&serving->works); work != NULL; work = next) {
        next = TAILQ_NEXT(work, next);
        if (work->is_message)
            continue;
        has_jobs |= work->ticket != NULL;
        if (work->ticket != NULL)
            work->is_lost = true;
        else
            work_lose(serving, work);
    }
    if (serving->is_leaving && !has_jobs)
        session_end(session, EXIT_DONE);
}

static int ended_input(struct session *session)
{
    return serving_of(session)->is_moving ? -1 : serving_of(session)->events;
}

static void read_ended(struct session *session)
{
    struct serving *serving = serving_of(session);
    struct epoll_event event;
    if (epoll_wait(serving->events, &event, 1, 0) != 1)
        return;
    struct work *work = event.data.ptr;
    if (work == NULL) {
        say_all_progress(serving);
        reply_send_due(session, &serving->works);
        while ((work = works_find_ended(&serving->works)) != NULL)
            work_end(serving, work);
    } else if (work_has_ended(work, 0)) {
        work_end(serving, work);
    } else {
        return;
    }
    start_next(serving);
}

/* Call this before exiting at once. Tells the senders of unfinished messages that the command was
 * stopped, except for messages that the node keeps for the next start. */
static void abandon_messages(struct serving *serving)
{
    struct work *next;
    for (struct work *work = TAILQ_FIRST(&serving->works); work != NULL; work = next) {
        next = TAILQ_NEXT(work, next);
        if (work->is_message && work_has_ended(work, 0))
            work_end(serving, work);
        else if (work->is_message && !work_is_kept(work))
            reply_refuse(&serving->session, work->from, "the command was stopped");
    }
}

static bool serving_on_stop(struct session *session)
{
    struct serving *serving = serving_of(session);
    if (serving->is_leaving || !session->is_ready) {
        serving->is_forced = serving->is_leaving;
        abandon_messages(serving);
        return true;
    }
    stop_defer();
    serving->is_leaving = true;
    works_drop_backlog(&serving->works, NULL);
    say_slots(serving);
    if (!TAILQ_EMPTY(&serving->works))
        output_say("no longer accepting jobs; exiting when the running ones finish");
    return false;
}

/* Saves the results of queued messages whose commands end within `wait_ms`, so that they do not run
 * again at the next start. Needs no connection. Keeps the pipes of other commands moving. */
static void save_ended(struct serving *serving, long wait_ms)
{
    long ends_ms = client_now_ms() + wait_ms;
    struct work *work, *next;
    for (work = TAILQ_FIRST(&serving->works); work != NULL; work = next) {
        next = TAILQ_NEXT(work, next);
        if (work_has_ended(work, work_is_kept(work) ? ends_ms - client_now_ms() : 0) &&
            work_is_kept(work))
            work_end(serving, work);
    }
}

static void serving_on_offline(struct session *session)
{
    save_ended(serving_of(session), 0);
}

static void serving_on_over(struct session *session)
{
    save_ended(serving_of(session), serving_of(session)->is_forced ? 0 : GRACE_MS);
    reply_report_unsent(&serving_of(session)->works);
}

/* --- The command line --- */

static void watch_commands(struct serving *serving)
{
    struct epoll_event news = {.events = EPOLLIN};
    TAILQ_INIT(&serving->works);
    serving->events = epoll_create1(EPOLL_CLOEXEC);
    serving->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    if (epoll_ctl(serving->events, EPOLL_CTL_ADD, serving->timer, &news) != 0)
        abort();
}

static enum exit_status serve_run(const struct request *request)
{
    static const struct session_functions functions = {.ready = serving_on_ready,
                                                       .hear = serving_on_hear,
                                                       .lost = serving_on_lost,
                                                       .input = ended_input,
                                                       .read = read_ended,
                                                       .stop = serving_on_stop,
                                                       .offline = serving_on_offline,
                                                       .over = serving_on_over,
                                                       .has_queued = serving_has_queued};
    char name[SESSION_NAME_SIZE];
    const char *id = request_option(request, "id");
    struct serving serving = {
        .session = {.request = request, .functions = &functions, .takes_messages = true},
        .words = request->words,
        .slots = 1};
    if (!work_read_stdin_option(request))
        return EXIT_USAGE;
    if (request_option(request, "http") != NULL)
        return serve_http(request);
    if (serve_http_option(request) != NULL)
        return request_refuse(request, "--%s requires --http URL", serve_http_option(request));
    if (request->word_count == 0)
        return request_refuse(request, "specify a command to run for each job, or --http URL");
    child_prepare();
    if (!request_number(request, "jobs", 1, SERVE_JOBS_MAX, &serving.slots))
        return EXIT_USAGE;
    if (!child_is_found(request->words[0]))
        return request_refuse(request, "%s: not found, or not executable", request->words[0]);
    /* Pages of other sites may use a plain worker, which has --archetype and no --about. */
    serving.session.is_agent =
        request_option(request, "archetype") == NULL || request_option(request, "about") != NULL;
    session_name(name);
    id = id != NULL ? id : name;
    serving.session.wait = request_option(request, "wait");
    serving.session.registration = request_registration(request, id, SESSION_TTL_S, serving.slots);
    if (serving.session.registration == NULL)
        return EXIT_USAGE;
    session_take_token(&serving.session, id);
    session_recall(&serving.session, request_option(request, "id"));
    watch_commands(&serving);
    stop_include_hangup();
    enum exit_status status = session_run(&serving.session);
    works_stop_all(&serving.works);
    free(serving.new_id);
    close(serving.timer);
    close(serving.events);
    return status;
}

const struct command command_serve = {
    .name = "serve",
    .arguments = "[OPTION]... -- COMMAND [ARGUMENT]...",
    .summary = "Run a command for each job and message, or share an HTTP server",
    .help = serve_help,
    .flags = "inference-only ",
    .options = "http jobs id stdin " HTTP_TARGET_OPTIONS REGISTRATION_OPTIONS,
    .words_max = ARGUMENTS_MAX,
    .run = serve_run,
};
