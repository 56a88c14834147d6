// SPDX-License-Identifier: Apache-2.0
/* reconciler.c - keeps this host's peers equal to its engine's containers
 *
 * The engine is the truth. Its list and the node's are compared every few seconds, and whenever the
 * event stream has opened. An event only has one container inspected sooner, and tells a stop from
 * a crash, so a missed one leaves nothing stale. No file is kept, and what cannot be read stays as
 * it is. */
#include "tools/containers/reconciler.h"

#include <limits.h>

#include "tools/client/json_text.h"
#include "tools/client/stop.h"
#include "tools/containers/engine.h"
#include "tools/containers/labels.h"
#include "tools/containers/listings.h"
#include "tools/containers/notices.h"
#include "tools/containers/publisher.h"

#define COMPARISON_MS   5000
#define FIRST_LIST_MS   500 /* leaves time for the event stream to open, which starts one */
#define LIST_TIMEOUT_MS 20000
#define INSPECT_TIMEOUT_MS \
    3000                     /* for this long, a container that hangs delays the starts of others */
#define NODE_TIMEOUT_MS 2000 /* for this long, a frozen node delays the end of a drain */

struct reconciler {
    const struct reconciler_options *options;
    struct container_list containers;
    struct engine engine;
    struct publisher publisher;
    long compare_at_ms;
    bool has_engine; /* the last list was read, and no connection has failed since */
    char *fault;     /* what has been printed about the engine */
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
        return;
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
static long reconciler_on_turn(void *context)
{
    struct reconciler *r = context;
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

/* Inspects a container or image for `container`. Sets *object to NULL if it does not exist. Returns
 * false after any other error, which must never look like a container that is gone. */
static bool reconciler_fetch(struct reconciler *r, struct container *container, const char *kind,
                             const char *name, json_t **object)
{
    auto_free char *escaped = client_escape(name);
    auto_free char *path = memory_format("/%s/%s/json", kind, escaped);
    struct engine_response response = engine_get(&r->engine, path, INSPECT_TIMEOUT_MS);

    *object = response.status == 200 ? json_text_read(response.text, 0) : NULL;
    bool is_read = response.status == 404 || json_text_of(*object, "Id") != NULL;
    if (response.code == CURLE_COULDNT_CONNECT) {
        reconciler_lose_engine(r, &response);
    } else if (!is_read) {
        auto_free char *reason = engine_fault(&r->engine, &response);

        (void)notice_raise(&container->fault, memory_format("container %s cannot be inspected: %s",
                                                            container->name, reason));
    }
    free(response.text);
    return is_read;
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

static void reconciler_inspect(struct reconciler *r, struct container *container)
{
    json_auto_t *inspection = NULL, *owner = NULL, *image = NULL;

    container->needs_inspection = false; /* an event during the requests sets it again */
    container->is_outdated = true;
    if (!reconciler_fetch(r, container, "containers", container->id, &inspection))
        return;
    const char *owner_name = labels_select(inspection) ? labels_network_owner(inspection) : NULL;
    if (owner_name != NULL && !reconciler_fetch(r, container, "containers", owner_name, &owner))
        return;
    if (container_is_drainable(inspection) &&
        !reconciler_fetch(r, container, "images", json_text_in(inspection, "Image"), &image))
        return;
    const struct container_facts facts = {.inspection = inspection,
                                          .owner = owner != NULL ? owner : inspection,
                                          .image = image,
                                          .host = r->options->host,
                                          .drain_ms = r->options->drain_ms,
                                          .now_ms = client_now_ms()};
    reconciler_warn(container, container_on_inspection(container, &facts));
}

/* --- The loop --- */

/* Brings each container's peer up to date. Returns true if that took a request, during which events
 * may have added work. Only this function frees containers, so events cannot disturb its loop. */
static bool reconciler_pass(struct reconciler *r)
{
    struct container *container = TAILQ_FIRST(&r->containers), *next;
    bool has_worked = false;

    for (; container != NULL && r->has_engine; container = next) {
        bool is_inspected = container->needs_inspection;

        if (is_inspected)
            reconciler_inspect(r, container);
        publisher_remove(&r->publisher, container);
        if (publisher_update(&r->publisher, container) || is_inspected) {
            has_worked = true;
            engine_wait(&r->engine, 0, -1);
            if (stop_wait(0))
                break;
        }
        next = TAILQ_NEXT(container, link);
        if (!container->run.is_running && !container->needs_inspection && !container->is_outdated &&
            container->listed_id == NULL)
            container_free(&r->containers, container);
    }
    return has_worked;
}

static void reconciler_step(struct reconciler *r)
{
    bool is_due = client_now_ms() >= r->compare_at_ms;

    if (is_due)
        r->compare_at_ms = client_now_ms() + COMPARISON_MS;
    if (is_due || !r->publisher.has_peers)
        publisher_read(&r->publisher);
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
        .compare_at_ms = client_now_ms() + FIRST_LIST_MS,
    };

    if (r.publisher.client.timeout_ms > NODE_TIMEOUT_MS)
        r.publisher.client.timeout_ms = NODE_TIMEOUT_MS;
    engine_open(&r.engine);
    while (!stop_wait(0))
        reconciler_step(&r);
    /* Without its signal, a container that is being drained would be killed. */
    for (long at_ms; (at_ms = reconciler_on_turn(&r)) != LONG_MAX;)
        engine_wait(&r.engine, at_ms, -1);
    engine_close(&r.engine);
    while (!TAILQ_EMPTY(&r.containers))
        container_free(&r.containers, TAILQ_FIRST(&r.containers));
    free(r.publisher.fault);
    free(r.fault);
}
