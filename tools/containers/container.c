// SPDX-License-Identifier: Apache-2.0
/* container.c - what is known about one container, and what follows for its peer, without any I/O
 */
#include "tools/containers/container.h"

#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <strings.h>

#include "base/digits.h"
#include "base/fnv.h"
#include "tools/client/json_text.h"
#include "tools/containers/binding.h"
#include "tools/containers/inspection.h"
#include "tools/containers/labels.h"
#include "tools/containers/project.h"

#define EXIT_PLANNED    "stopped" /* nodes count any other exit as a loss */
#define DEFAULT_GRACE_S 10        /* the engine's, unless it is configured */
#define GRACE_MAX_S     86400     /* also stands for a grace period without an end */
/* A container may ignore `docker kill --signal TERM`, so it is listed again if it still runs this
 * long after its grace period. The margin is for `docker stop --time`, which no event shows. */
#define STOP_MARGIN_MS 60000

struct container *container_get(struct container_list *list, const char *id)
{
    size_t len = strspn(id, "0123456789abcdef");
    struct container *container;

    if (len == 0 || len >= CONTAINER_ID_BYTES || id[len] != '\0')
        return NULL;
    TAILQ_FOREACH(container, list, link) {
        if (strcmp(container->id, id) == 0)
            return container;
    }
    container = memory_own(calloc(1, sizeof *container));
    memcpy(container->id, id, len);
    container->name = memory_own(strdup(id));
    container->needs_inspection = true;
    TAILQ_INSERT_TAIL(list, container, link);
    return container;
}

void container_free(struct container_list *list, struct container *container)
{
    TAILQ_REMOVE(list, container, link);
    json_decref(container->warnings);
    json_decref(container->middlewares);
    free(container->name);
    free(container->fault);
    report_free(&container->report);
    free(container->peer_id);
    free(container->registration);
    free(container->address);
    free(container->listed_id);
    free(container->probe_address);
    free(container);
}

static void container_text_set(char **place, const char *text)
{
    char *copy = text != NULL ? memory_own(strdup(text)) : NULL;

    free(*place);
    *place = copy;
}

/* --- Stops --- */

int container_signal_number(const char *name)
{
    uint64_t number = 0;

    if (name == NULL)
        return SIGTERM;
    if (strncasecmp(name, "SIG", 3) == 0)
        name += 3;
    if (digits_read(span_of_text(name), (uint64_t)SIGRTMAX, &number) && number > 0)
        return (int)number;
    /* Images with systemd stop on SIGRTMIN+3. */
    if (strncasecmp(name, "RTMIN", 5) == 0 &&
        (name[5] == '\0' ||
         digits_read(span_of_text(name + 6), (uint64_t)(SIGRTMAX - SIGRTMIN), &number)))
        return SIGRTMIN + (int)number;
    for (int known = 1; known < SIGRTMIN; known++)
        if (sigabbrev_np(known) != NULL && strcasecmp(name, sigabbrev_np(known)) == 0)
            return known;
    return SIGTERM;
}

static int container_stop_signal(const json_t *inspection)
{
    const json_t *value = labels_member(inspection, "Config", "StopSignal");
    json_int_t number = json_integer_value(value); /* Podman sends a number */

    return number > 0 && number <= SIGRTMAX ? (int)number
                                            : container_signal_number(json_string_value(value));
}

bool container_is_drainable(const json_t *inspection)
{
    return container_stop_signal(inspection) == SIGCONT && labels_select(inspection);
}

/* A stop that the engine was told to make is planned, whatever the exit status, and so is an exit
 * with status 0. Any other exit is a loss. The first cause counts until the next registration. */
static void container_set_exit(struct container *container, json_int_t status)
{
    if (container->exit[0] != '\0')
        return;
    container->is_refused = false;
    if (status == 0 || container->run.stopping_until_ms != 0)
        (void)snprintf(container->exit, sizeof container->exit, EXIT_PLANNED);
    else
        (void)snprintf(container->exit, sizeof container->exit, "exited with status %lld", status);
}

static void container_end_run(struct container *container, json_int_t status, long now_ms)
{
    container_set_exit(container, now_ms < container->run.terminated_until_ms ? 0 : status);
    container->run.is_running = false;
    container->run.signal_at_ms = 0;
    container->run.pending_status = 0;
}

/* The engine has no hook before a stop, but reports each signal that it sends. The container's stop
 * signal or SIGKILL begins a stop, and any other, such as SIGHUP for a reload, does not. If the
 * stop signal is the harmless SIGCONT, the image's own follows after the drain. A SIGTERM that
 * is not the stop signal may be ignored, so it counts only if an exit follows. */
static void container_on_kill(struct container *container, int number, long now_ms)
{
    struct container_run *run = &container->run;

    if (number == SIGTERM)
        run->terminated_until_ms = now_ms + run->grace_ms + STOP_MARGIN_MS;
    if (!run->is_running || (number != SIGKILL && number != run->stop_signal))
        return;
    if (number == SIGCONT && run->stopping_until_ms == 0 && run->image_signal != 0)
        run->signal_at_ms = now_ms + run->drain_ms;
    run->stopping_until_ms = now_ms + run->grace_ms + STOP_MARGIN_MS;
    container_set_exit(container, 0);
}

/* Podman reports no signal for a stop, and often no "stop" event either. That leaves the status
 * of a process that SIGTERM has ended, and a flag in the inspection. */
static void container_on_podman_exit(struct container *container, int status, long now_ms)
{
    if (status == 0 || status == 128 + SIGTERM)
        container_end_run(container, 0, now_ms);
    else
        container->run.pending_status = status;
}

void container_settle_exit(struct container *container, const json_t *inspection, long now_ms)
{
    bool is_stopped = json_is_true(labels_member(inspection, "State", "StoppedByUser"));

    if (container->run.pending_status != 0)
        container_end_run(container, is_stopped ? 0 : container->run.pending_status, now_ms);
}

/* Stops and exits use only what is already known, because an engine that shuts down still sends
 * events, but accepts no requests. An inspection can overtake events, so those from before the
 * current run are ignored. */
void container_on_event(struct container *container, const json_t *event, long now_ms)
{
    const json_t *about = labels_member(event, "Actor", "Attributes");
    json_int_t time_ns = json_integer_value(json_object_get(event, "timeNano"));
    const char *action = json_text_in(event, "Action");
    uint64_t status = 0;

    container->needs_inspection |= strcmp(action, "kill") != 0;
    /* If a missed event undoes this one, the next list will look like the last one. */
    container->fingerprint = 0;
    if (time_ns != 0 && time_ns < container->run.started_ns)
        return;
    if (strcmp(action, "kill") == 0) {
        int number = container_signal_number(json_text_of(about, "signal"));

        container->signalled_ns[number] = time_ns;
        container_on_kill(container, number, now_ms);
    } else if (strcmp(action, "die") == 0) {
        (void)digits_read(span_of_text(json_text_in(about, "exitCode")), INT_MAX, &status);
        if (json_object_get(about, "containerExitCode") != NULL) /* only Podman sends this */
            container_on_podman_exit(container, (int)status, now_ms);
        else
            container_end_run(container, (json_int_t)status, now_ms);
    } else if (strcmp(action, "stop") == 0) {
        container_end_run(container, 0, now_ms);
    }
}

/* Nothing has announced a stop, so this is a loss, which ends when the container returns. */
void container_on_closed_port(struct container *container)
{
    if (container->exit[0] == '\0')
        (void)snprintf(container->exit, sizeof container->exit,
                       "closed its port while its engine was away");
    container->needs_inspection = true;
}

/* --- Inspections --- */

static void container_plan_drain(struct container_run *run, const struct container_facts *facts,
                                 json_t *warnings)
{
    int number = container_stop_signal(facts->image);

    run->image_signal = number != SIGCONT ? number : SIGTERM;
    run->drain_ms = facts->drain_ms;
    if (run->drain_ms < run->grace_ms || run->drain_ms == 0)
        return;
    run->drain_ms = run->grace_ms / 2;
    json_array_append_new(warnings,
                          json_sprintf("it is drained for only %ld ms, because its "
                                       "stop_grace_period is not longer than --drain-delay",
                                       run->drain_ms));
}

static void container_read_run(struct container *container, const struct container_facts *facts,
                               json_t *warnings)
{
    const json_t *state = json_object_get(facts->inspection, "State");
    const json_t *grace = labels_member(facts->inspection, "Config", "StopTimeout");
    json_int_t grace_s = json_is_integer(grace) ? json_integer_value(grace)
                         : json_is_integer(facts->default_grace)
                             ? json_integer_value(facts->default_grace)
                             : DEFAULT_GRACE_S;
    json_int_t pid = json_integer_value(json_object_get(state, "Pid"));
    int64_t started_ns = inspection_time_ns(json_text_of(state, "StartedAt"));
    const char *status = json_text_in(state, "Status");
    struct container_run *run = &container->run;
    bool is_new = facts->inspection != NULL && started_ns != run->started_ns;

    if (is_new)
        *run = (struct container_run){.started_ns = started_ns, .is_running = true};
    if (strcmp(status, "running") != 0 && strcmp(status, "paused") != 0) {
        container_end_run(container, json_integer_value(json_object_get(state, "ExitCode")),
                          facts->now_ms);
        return;
    }
    if (run->stopping_until_ms != 0 && facts->now_ms > run->stopping_until_ms)
        run->stopping_until_ms = 0;
    run->is_running = true;
    run->pid = pid > 0 && pid <= INT_MAX ? (int)pid : 0;
    run->stop_signal = container_stop_signal(facts->inspection);
    run->grace_ms = (grace_s >= 0 && grace_s <= GRACE_MAX_S ? (long)grace_s : GRACE_MAX_S) * 1000L;
    if (container_is_drainable(facts->inspection))
        container_plan_drain(run, facts, warnings);
    /* A run can be stopped before its first inspection has shown which signal does that. */
    for (int number = 1; is_new && number < NSIG; number++)
        if (container->signalled_ns[number] > started_ns)
            container_on_kill(container, number, facts->now_ms);
}

/* The revision shows whether the registry has this very registration from this very run, whichever
 * program has restarted or lost a write since. */
static void container_revision(const struct container_run *run, const json_t *body,
                               char out[CONTAINER_REVISION_BYTES])
{
    auto_free char *text = memory_own(json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS));
    uint64_t hash = fnv64_add(FNV64_START, span_of_text(text)) + (uint64_t)run->started_ns;

    (void)snprintf(out, CONTAINER_REVISION_BYTES, "%016" PRIx64, hash);
}

static char *container_encode(struct container *container, json_t *body)
{
    container_revision(&container->run, body, container->revision);
    json_object_set_new(json_object_get(body, "metadata"), "revision",
                        json_string(container->revision));
    return memory_own(json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS));
}

static json_t *container_describe(const struct container *container, const json_t *inspection,
                                  const struct container_facts *facts, json_t *warnings)
{
    json_t *body =
        labels_registration(inspection, facts->owner, facts->host, &facts->addresses, warnings);

    if (body != NULL && container->middlewares != NULL)
        json_object_set(json_object_get(body, "metadata"), PROJECT_MIDDLEWARES,
                        container->middlewares);
    return body;
}

/* Returns the registration that the container would have if the engine reported this health. */
static json_t *container_body_with_health(const struct container *container,
                                          const struct container_facts *facts, const char *health,
                                          json_t *warnings)
{
    json_auto_t *inspection = memory_own(json_deep_copy(facts->inspection));

    json_object_set_new(labels_member(inspection, "State", "Health"), "Status",
                        json_string(health));
    return container_describe(container, inspection, facts, warnings);
}

/* Returns true if the container's peer was registered during this run, with this health. */
static bool container_is_listed_as(const struct container *container,
                                   const struct container_facts *facts, const char *health)
{
    json_auto_t *warnings = json_array();
    json_auto_t *body = container_body_with_health(container, facts, health, warnings);
    char revision[CONTAINER_REVISION_BYTES];

    if (body == NULL)
        return false;
    container_revision(&container->run, body, revision);
    return strcmp(revision, container->listed_revision) == 0;
}

/* The health "starting" delays only a run's first registration. An engine that restarts with
 * live-restore reports it again until its next probe, and the run then keeps its last result. If
 * this command has restarted too, the peer's revision shows what that result was. */
static json_t *container_body(struct container *container, const struct container_facts *facts,
                              json_t *warnings)
{
    static const char *const results[] = {"unhealthy", "healthy", NULL};
    const char *status =
        json_text_in(labels_member(facts->inspection, "State", "Health"), "Status");
    bool is_starting = strcmp(status, "starting") == 0;
    struct container_run *run = &container->run;

    for (size_t i = 0; results[i] != NULL; i++)
        if (strcmp(status, results[i]) == 0 ||
            (is_starting && run->health == NULL &&
             container_is_listed_as(container, facts, results[i])))
            run->health = results[i];
    if (is_starting && run->health != NULL)
        return container_body_with_health(container, facts, run->health, warnings);
    return container_describe(container, facts->inspection, facts, warnings);
}

json_t *container_on_inspection(struct container *container, const struct container_facts *facts)
{
    json_t *warnings = json_array();
    json_auto_t *middlewares = project_middlewares(facts->inspection, facts->project);

    (void)project_merge_middlewares(&container->middlewares, middlewares);
    container_read_run(container, facts, warnings);
    if (facts->inspection != NULL)
        container_text_set(&container->name, labels_container_name(facts->inspection));
    json_auto_t *body =
        container->run.is_running ? container_body(container, facts, warnings) : NULL;
    auto_free char *route_fault =
        json_array_size(warnings) > 0 && container->run.is_running
            ? labels_route_fault(facts->inspection, facts->owner, facts->host, &facts->addresses)
            : NULL;
    report_on_inspection(&container->report, facts->inspection, facts->host, route_fault);
    if (facts->is_aurora_in_container && labels_member(body, "metadata", LABELS_DYNAMIC_PORT))
        json_array_append_new(
            warnings,
            json_string(
                "the engine chose its port, and Aurora runs in a container, so its requests "
                "can reach another service after an engine restart; "
                "use a fixed port, as in " BINDING_ADVICE("PORT")));
    container_text_set(&container->peer_id, json_text_of(body, "peer_id"));
    container_text_set(&container->address, json_text_of(body, "address"));
    free(container->registration);
    container->registration = body != NULL ? container_encode(container, body) : NULL;
    container->is_outdated = container->is_refused = false;
    if (container->listed_id != NULL &&
        (body == NULL || strcmp(container->listed_id, container->peer_id) != 0))
        container_set_exit(container, 0); /* it was renamed, or is starting again */
    return warnings;
}

/* --- The peer --- */

const char *container_removal(const struct container *container)
{
    return container->listed_id != NULL && container->exit[0] != '\0' ? container->exit : NULL;
}

bool container_needs_registration(const struct container *container)
{
    return container->registration != NULL && container->run.is_running &&
           container->run.stopping_until_ms == 0 && !container->needs_inspection &&
           !container->is_outdated && !container->is_refused &&
           container_removal(container) == NULL &&
           (container->listed_id == NULL ||
            strcmp(container->listed_revision, container->revision) != 0);
}

void container_set_listed(struct container *container, const char *peer_id, const char *revision)
{
    container_text_set(&container->listed_id, peer_id);
    container_text_set(&container->probe_address, NULL);
    (void)snprintf(container->listed_revision, sizeof container->listed_revision, "%s", revision);
    container->is_listed_early = strstr(revision, CONTAINER_EARLY_MARK) != NULL;
    container->needs_heartbeat = false;
}
