// SPDX-License-Identifier: Apache-2.0
/* reconciler.c - keeps this host's peers equal to its engine's containers
 *
 * The engine is the truth. Its list and the node's are compared every few seconds, and whenever the
 * event stream has opened. An event only has one container inspected sooner, and tells a stop from
 * a crash, so a missed one leaves nothing stale. No file is kept, and what cannot be read stays as
 * it is, apart from ports that the engine may give to another container (reconciler_probe). */
#include "tools/containers/reconciler.h"

#include <limits.h>
#include <time.h>

#include "tools/client/json_text.h"
#include "tools/client/stop.h"
#include "tools/containers/binding.h"
#include "tools/containers/dockerd.h"
#include "tools/containers/engine.h"
#include "tools/containers/host.h"
#include "tools/containers/labels.h"
#include "tools/containers/listings.h"
#include "tools/containers/notices.h"
#include "tools/containers/project.h"
#include "tools/containers/publisher.h"

#define COMPARISON_MS   5000
#define FIRST_LIST_MS   500 /* leaves time for the event stream to open, which starts one */
#define LIST_TIMEOUT_MS 20000
#define INSPECT_TIMEOUT_MS \
    3000                     /* for this long, a container that hangs delays the starts of others */
#define NODE_TIMEOUT_MS 2000 /* for this long, a frozen node delays the end of a drain */
/* An engine that works responds sooner, and can then tell a stop from a crash. */
#define FIRST_PROBE_MS    250
#define PROBE_MS          500 /* less than an engine needs to start */
#define NETWORK_SETTLE_MS 250 /* lets the network events of a whole stack share one comparison */

struct reconciler {
    const struct reconciler_options *options;
    struct container_list containers;
    struct engine engine;
    struct publisher publisher;
    struct host_addresses addresses;
    long compare_at_ms;
    long probe_at_ms; /* 0 while the engine is reachable */
    char *name_mount; /* has the ID of this command's own container, if there is one */
    bool has_engine;  /* the last list was read, and no connection has failed since */
    char *fault;      /* what has been printed about the engine */
};

/* --- Events and drains, which never wait for the engine --- */

static void reconciler_on_event(void *context, const json_t *event)
{
    struct reconciler *r = context;
    struct container *container;

    if (event == NULL) {
        TAILQ_FOREACH(container, &r->containers, link) {
            container->needs_inspection = true;
        }
        r->compare_at_ms = 0;
        r->has_engine = false;
        return;
    }
    if (strcmp(json_text_in(event, "Type"), "network") == 0) { /* it can move a published port */
        if (r->compare_at_ms > client_now_ms() + NETWORK_SETTLE_MS)
            r->compare_at_ms = client_now_ms() + NETWORK_SETTLE_MS;
        return;
    }
    if (project_defines_middleware(labels_member(event, "Actor", "Attributes")))
        TAILQ_FOREACH(container, &r->containers, link) {
            container->needs_inspection |= container->uses_project;
        }
    container = container_get(&r->containers, json_text_in(json_object_get(event, "Actor"), "ID"));
    if (container != NULL)
        container_on_event(container, event, client_now_ms());
}

static void reconciler_end_drain(const struct reconciler *r, struct container *container)
{
    const struct container_run *run = &container->run;

    container->run.signal_at_ms = 0;
    if (engine_signal(&r->engine, container->id, run->pid, run->image_signal))
        output_say("container %s is drained, and gets signal %d", container->name,
                   run->image_signal);
    else
        output_say("warning: container %s is drained, but cannot be sent signal %d",
                   container->name, run->image_signal);
}

/* Returns the time at which the next drain ends, or LONG_MAX. */
static long reconciler_advance_stops(struct reconciler *r)
{
    struct container *container;
    long next_ms = LONG_MAX;

    TAILQ_FOREACH(container, &r->containers, link) {
        long at_ms = container->run.signal_at_ms;

        publisher_remove(&r->publisher, container);
        if (at_ms != 0 && at_ms <= client_now_ms())
            reconciler_end_drain(r, container);
        else if (at_ms != 0 && at_ms < next_ms)
            next_ms = at_ms;
    }
    return next_ms;
}

/* An engine that starts assigns its dynamic ports anew, and responds only after its containers have
 * started. The node's check would then pass at another service's container. So while the engine is
 * unreachable, a peer with such a port ends at its first refusal. Returns the next round's time. */
static long reconciler_probe(struct reconciler *r)
{
    struct container *container;

    if (r->has_engine || r->engine.is_following) {
        r->probe_at_ms = 0;
        return LONG_MAX;
    }
    if (r->probe_at_ms == 0)
        r->probe_at_ms = client_now_ms() + FIRST_PROBE_MS;
    if (client_now_ms() < r->probe_at_ms)
        return r->probe_at_ms;
    publisher_read(
        &r->publisher); /* a node that has just started may still be learning its peers */
    TAILQ_FOREACH(container, &r->containers, link) {
        if (container->probe_address != NULL &&
            host_refuses(container->probe_address, container->probe_port))
            container_on_closed_port(container);
    }
    r->probe_at_ms = client_now_ms() + PROBE_MS;
    return r->probe_at_ms;
}

static long reconciler_on_turn(void *context)
{
    long probe_at_ms = reconciler_probe(context);
    long signal_at_ms = reconciler_advance_stops(context);

    return probe_at_ms < signal_at_ms ? probe_at_ms : signal_at_ms;
}

/* --- Reading the engine --- */

static void reconciler_lose_engine(struct reconciler *r, const struct engine_response *response)
{
    auto_free char *reason = engine_fault(&r->engine, response);

    r->has_engine = false;
    (void)notice_raise(&r->fault, memory_format("cannot read the engine at %s, and will retry: %s",
                                                r->engine.socket, reason));
}

static void reconciler_list(struct reconciler *r)
{
    struct engine_response response = engine_get(&r->engine, "/containers/json", LIST_TIMEOUT_MS);

    r->has_engine = response.status == 200 &&
                    listing_apply_containers(&r->containers, span_of(response.text, response.len));
    if (r->has_engine)
        notice_clear(&r->fault, "the engine is available again");
    else
        reconciler_lose_engine(r, &response);
    free(response.text);
}

static void reconciler_fail_inspection(struct reconciler *r, struct container *container,
                                       const struct engine_response *response)
{
    if (response->code == CURLE_COULDNT_CONNECT) {
        reconciler_lose_engine(r, response);
        return;
    }
    auto_free char *reason = engine_fault(&r->engine, response);
    (void)notice_raise(&container->fault, memory_format("container %s cannot be inspected: %s",
                                                        container->name, reason));
}

/* Inspects a container or image for `container`. Sets *object to NULL if it does not exist. Returns
 * false after any other error, which must never look like a container that is gone. */
static bool reconciler_fetch(struct reconciler *r, struct container *container, const char *kind,
                             const char *name, json_t **object)
{
    auto_free char *escaped = client_escape(name);
    auto_free char *path = memory_format("/%s/%s/json", kind, escaped);
    struct engine_response response = engine_get(&r->engine, path, INSPECT_TIMEOUT_MS);

    *object = response.status == 200 ? json_text_read(response.text, 0) : NULL;
    /* A socket proxy may deny images, which are only needed for their stop signal. */
    bool is_denied = strcmp(kind, "images") == 0 && response.status / 100 == 4;
    bool is_read = response.status == 404 || is_denied || json_text_of(*object, "Id") != NULL;
    if (!is_read)
        reconciler_fail_inspection(r, container, &response);
    free(response.text);
    return is_read;
}

/* Lists the containers of a Compose project, including stopped ones. Returns false after an error,
 * which must never look like a project without a login. */
static bool reconciler_fetch_project(struct reconciler *r, struct container *container,
                                     const char *project, json_t **list)
{
    json_auto_t *filter = json_pack("{s:[s+]}", "label", PROJECT_LABEL "=", project);
    auto_free char *text = memory_own(json_dumps(filter, JSON_COMPACT));
    auto_free char *escaped = client_escape(text);
    auto_free char *path = memory_format("/containers/json?all=1&filters=%s", escaped);
    struct engine_response response = engine_get(&r->engine, path, INSPECT_TIMEOUT_MS);

    *list = response.status == 200 ? json_text_read(response.text, 0) : NULL;
    if (!json_is_array(*list))
        reconciler_fail_inspection(r, container, &response);
    free(response.text);
    return json_is_array(*list);
}

/* Prints a container's warnings when they change. Takes ownership of the array. */
static void reconciler_warn(struct container *container, json_t *warnings)
{
    const json_t *warning;
    size_t i;

    if (!json_equal(warnings, container->warnings))
        json_array_foreach(warnings, i, warning) {
            output_say("warning: container %s: %s", container->name, json_string_value(warning));
        }
    json_decref(container->warnings);
    container->warnings = warnings;
}

/* Podman's version of Docker's API leaves out whether a user has stopped the container. */
static void reconciler_settle_exit(struct reconciler *r, struct container *container)
{
    json_auto_t *inspection = NULL;

    if (container->run.pending_status == 0)
        return;
    (void)reconciler_fetch(r, container, "v4.0.0/libpod/containers", container->id, &inspection);
    container_settle_exit(container, inspection, client_now_ms());
}

static bool reconciler_is_in_container(const struct reconciler *r)
{
    const struct container *container;

    TAILQ_FOREACH(container, &r->containers, link) {
        if (r->name_mount != NULL && container->is_in_list && strstr(r->name_mount, container->id))
            return true;
    }
    return false;
}

/* Warns of what would spoil the container's drain, while there is still time to correct it. */
static void reconciler_check_drain(const struct container *container, const json_t *image,
                                   json_t *warnings)
{
    const struct container_run *run = &container->run;

    if (!run->is_running || run->image_signal == 0 || run->stopping_until_ms != 0)
        return;
    if (image == NULL)
        json_array_append_new(
            warnings,
            json_string(
                "its image's stop signal cannot be read, so it gets SIGTERM after its drain; "
                "allow GET /images in the socket proxy"));
    if (!engine_signal_directly(container->id, run->pid, 0))
        json_array_append_new(
            warnings,
            json_string(
                "this command cannot signal its process, so it is killed without its stop "
                "signal if the engine shuts down or is behind a read-only proxy; run this "
                "command as root (in a container, with `pid: host`), or remove stop_signal"));
}

static void reconciler_inspect(struct reconciler *r, struct container *container)
{
    json_auto_t *inspection = NULL, *owner = NULL, *image = NULL, *project = NULL;

    container->needs_inspection = false; /* an event during the requests sets it again */
    container->is_outdated = true;
    bool is_read = reconciler_fetch(r, container, "containers", container->id, &inspection);
    reconciler_settle_exit(r, container);
    if (!is_read)
        return;
    const char *owner_name = labels_select(inspection) ? labels_network_owner(inspection) : NULL;
    if (owner_name != NULL && !reconciler_fetch(r, container, "containers", owner_name, &owner))
        return;
    if (container_is_drainable(inspection) &&
        !reconciler_fetch(r, container, "images", json_text_in(inspection, "Image"), &image))
        return;
    const char *project_name = project_to_search(inspection);
    container->uses_project = project_name != NULL;
    if (project_name != NULL && !reconciler_fetch_project(r, container, project_name, &project))
        return;
    json_auto_t *default_grace = dockerd_stop_timeout(r->engine.socket);
    const struct container_facts facts = {.inspection = inspection,
                                          .addresses = r->addresses,
                                          .default_grace = default_grace,
                                          .owner = owner != NULL ? owner : inspection,
                                          .image = image,
                                          .project = project,
                                          .host = r->options->host,
                                          .drain_ms = r->options->drain_ms,
                                          .now_ms = client_now_ms(),
                                          .is_aurora_in_container =
                                              r->options->is_node_in_container ||
                                              reconciler_is_in_container(r)};
    json_t *warnings = container_on_inspection(container, &facts);
    reconciler_check_drain(container, image, warnings);
    reconciler_warn(container, warnings);
    bool is_local = container->run.is_running && labels_select(inspection) &&
                    labels_are_local(inspection, facts.owner);
    if (is_local && !container->is_logged_as_local)
        output_say("container %s publishes no port, and is left to Traefik's Docker provider; "
                   "if other hosts need it, add " BINDING_ADVICE("PORT"),
                   container->name);
    container->is_logged_as_local = is_local;
}

/* --- The loop --- */

/* Brings each container's peer up to date. Returns true if that took a request, during which events
 * may have added work. Only this function frees containers, so events cannot disturb its loop. */
static bool reconciler_pass(struct reconciler *r)
{
    struct container *container = TAILQ_FIRST(&r->containers), *next;
    uint64_t wall_ms = (uint64_t)time(NULL) * 1000;
    bool has_worked = false;

    for (; container != NULL && r->has_engine; container = next) {
        bool is_inspected = container->needs_inspection;

        if (is_inspected)
            reconciler_inspect(r, container);
        publisher_remove(&r->publisher, container);
        bool has_sent = publisher_update(&r->publisher, container);
        if (publisher_report(&r->publisher, container, wall_ms) || has_sent || is_inspected) {
            has_worked = true;
            engine_wait(&r->engine, 0, -1);
            if (stop_wait(0))
                break;
        }
        next = TAILQ_NEXT(container, link);
        if (!container->run.is_running && !container->needs_inspection && !container->is_outdated &&
            container->listed_id == NULL && !report_is_needed(&container->report, wall_ms))
            container_free(&r->containers, container);
    }
    return has_worked;
}

static void reconciler_follow_addresses(struct reconciler *r)
{
    json_auto_t *status = publisher_read_status(&r->publisher);
    struct container *container;

    if (status == NULL)
        return;
    struct host_addresses found = host_addresses_find(status);
    if (found.prefers_ipv6 == r->addresses.prefers_ipv6 &&
        strcmp(found.ipv4, r->addresses.ipv4) == 0 && strcmp(found.ipv6, r->addresses.ipv6) == 0)
        return;
    r->addresses = found;
    TAILQ_FOREACH(container, &r->containers, link) {
        container->needs_inspection = true;
    }
}

static void reconciler_step(struct reconciler *r)
{
    bool is_due = client_now_ms() >= r->compare_at_ms;

    if (is_due)
        r->compare_at_ms = client_now_ms() + COMPARISON_MS;
    if (is_due || !r->publisher.has_peers)
        publisher_read(&r->publisher);
    if (is_due && r->publisher.has_peers)
        reconciler_follow_addresses(r);
    if (is_due)
        reconciler_list(r);
    long until_ms = reconciler_pass(r) ? 0 : r->compare_at_ms;
    if (!r->publisher.has_peers && r->publisher.retry_at_ms < until_ms)
        until_ms = r->publisher.retry_at_ms;
    engine_wait(&r->engine, until_ms, stop_fd());
}

void reconciler_run(const struct reconciler_options *options)
{
    struct reconciler r = {
        .options = options,
        .containers = TAILQ_HEAD_INITIALIZER(r.containers),
        .engine = {.socket = options->socket,
                   .context = &r,
                   .on_event = reconciler_on_event,
                   .on_turn = reconciler_on_turn},
        .publisher = {.client = *options->client,
                      .host = options->host,
                      .containers = &r.containers},
        .addresses = host_addresses_find(options->node_status),
        .compare_at_ms = client_now_ms() + FIRST_LIST_MS,
        .name_mount = host_name_mount(),
    };

    if (r.publisher.client.timeout_ms > NODE_TIMEOUT_MS)
        r.publisher.client.timeout_ms = NODE_TIMEOUT_MS;
    engine_open(&r.engine);
    while (!stop_wait(0))
        reconciler_step(&r);
    /* Without its signal, a container that is being drained would be killed. */
    for (long at_ms; (at_ms = reconciler_advance_stops(&r)) != LONG_MAX;)
        engine_wait(&r.engine, at_ms, -1);
    engine_close(&r.engine);
    while (!TAILQ_EMPTY(&r.containers))
        container_free(&r.containers, TAILQ_FIRST(&r.containers));
    free(r.publisher.fault);
    free(r.fault);
    free(r.name_mount);
}
