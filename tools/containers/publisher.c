// SPDX-License-Identifier: Apache-2.0
/* publisher.c - reads and writes the peers of this host's containers at the node
 *
 * Writes use wait=none, so that a slow disk or a dead member cannot delay the next container's. If
 * a crash of the node loses one, the next comparison repeats it. */
#include "tools/containers/publisher.h"

#include "base/container_report.h"
#include "tools/client/admin.h"
#include "tools/client/json_text.h"
#include "tools/client/local.h"
#include "tools/containers/host.h"
#include "tools/containers/labels.h"
#include "tools/containers/listings.h"
#include "tools/containers/notices.h"

#define RETRY_MS     1000
#define HEARTBEAT_MS (LABELS_TTL_S * 1000 / 4)
#define PEERS_MAX    100000 /* the most that a node returns */

static char *response_error(const struct client_said *said)
{
    json_auto_t *response = said->http >= 400 ? json_text_read(said->text, 0) : NULL;

    return memory_format("%s", json_text_in(response, "error"));
}

static bool response_lacks_token(const struct client_said *said)
{
    auto_free char *error = response_error(said);

    return admin_is_refused(said->http, error);
}

/* Prints a failed request's status and error, unless *last shows that it has been printed. */
static void publisher_warn(char **last, const char *subject, const struct client_said *said)
{
    auto_free char *error = response_error(said);

    if (notice_raise(last, memory_format("%s: HTTP %ld %s", subject, said->http, error)) &&
        response_lacks_token(said))
        admin_explain();
}

static void publisher_back_off(struct publisher *publisher)
{
    publisher->has_peers = false;
    publisher->retry_at_ms = client_now_ms() + RETRY_MS;
}

/* Sends a request to the first node that is available. Returns false if there is none. In either
 * case, the caller frees said->text. */
static bool publisher_call(struct publisher *publisher, const char *method, const char *path,
                           const char *body, struct client_said *said)
{
    const struct nodes *nodes = &publisher->client.nodes;
    const char *url = "";

    *said = (struct client_said){0};
    if (client_now_ms() < publisher->retry_at_ms)
        return false;
    for (size_t i = nodes->last; i < nodes->count; i++) {
        url = local_refresh(nodes->urls[i]);
        free(said->text);
        client_ask(&publisher->client, url, method, path, body, said);
        if (response_lacks_token(said) && admin_renew_token(ADMIN_STREAM)) {
            free(said->text);
            client_ask(&publisher->client, url, method, path, body, said);
        }
        if (said->code == CURLE_OK && said->http != 503)
            return true;
    }
    /* An isolated node returns 503 for a peer that it lacks. That concerns only one container,
     * whose removal must not postpone all other requests. The next comparison settles it. */
    if (said->http == 503 && strcmp(method, "DELETE") == 0)
        return true;
    publisher_back_off(publisher);
    /* Without curl's own text, whose milliseconds would make each failure look like a new one. */
    (void)notice_raise(&publisher->fault,
                       memory_format("cannot use the node at %s, and will retry: %s", url,
                                     said->code == CURLE_OK ? "it is not ready"
                                                            : client_fault(url, said->code, "")));
    return false;
}

/* The node need not have converged, which it may never do on an isolated host. The engine is the
 * truth, so a peer that the list lacks is only registered once more. */
void publisher_read(struct publisher *publisher)
{
    auto_free char *host = client_escape(publisher->host);
    auto_free char *path = memory_format(
        "/discover?meta.container_host=%s&with_health=true&limit=%d", host, PEERS_MAX);
    bool is_heartbeat_due = client_now_ms() >= publisher->heartbeat_at_ms;
    struct client_said said;

    if (!publisher_call(publisher, "GET", path, NULL, &said)) {
        free(said.text);
        return;
    }
    publisher->has_peers =
        said.http == 200 && !said.is_truncated &&
        listing_apply_peers(publisher->containers, span_of_text(said.text), is_heartbeat_due);
    if (publisher->has_peers) {
        notice_clear(&publisher->fault, "the node is available again");
        if (is_heartbeat_due)
            publisher->heartbeat_at_ms = client_now_ms() + HEARTBEAT_MS;
    } else if (said.http == 200) {
        publisher_back_off(publisher);
        (void)notice_raise(&publisher->fault, memory_format("the node has no complete list yet"));
    } else {
        publisher_back_off(publisher);
        publisher_warn(&publisher->fault, "cannot read the node's list", &said);
    }
    free(said.text);
}

json_t *publisher_read_status(struct publisher *publisher)
{
    struct client_said said;
    bool is_read = publisher_call(publisher, "GET", "/v1/status", NULL, &said) && said.http == 200;
    json_t *status = is_read ? json_text_read(said.text, 0) : NULL;

    free(said.text);
    return status;
}

static void publisher_on_refusal(struct container *container, const char *what,
                                 const struct client_said *said)
{
    auto_free char *subject =
        memory_format("container %s: the node refuses its %s", container->name, what);

    container->is_refused = true;
    publisher_warn(&container->fault, subject, said);
}

/* With an exit, the node keeps the peer's maintenance and weight for its successor. */
void publisher_remove(struct publisher *publisher, struct container *container)
{
    const char *exit = container_removal(container);
    struct client_said said;

    if (exit == NULL || container->is_refused)
        return;
    auto_free char *id = client_escape(container->listed_id);
    auto_free char *path = memory_format("/v1/peers/%s?wait=none", id);
    auto_free char *body = memory_format("{\"exit\":\"%s\"}", exit);
    if (publisher_call(publisher, "DELETE", path, body, &said)) {
        if (said.http == 200)
            output_say("%s is deregistered: %s", container->listed_id, exit);
        if (said.http == 200 || said.http == 404)
            container_set_listed(container, NULL, "");
        else
            publisher_on_refusal(container, "deregistration", &said);
    }
    free(said.text);
}

static void publisher_on_registered(struct publisher *publisher, struct container *container,
                                    const json_t *body, const char *warning)
{
    struct container *other;

    /* A recreated container has taken over the ID, so its predecessor must not remove it. */
    TAILQ_FOREACH(other, publisher->containers, link) {
        if (other->listed_id != NULL && strcmp(other->listed_id, container->peer_id) == 0)
            container_set_listed(other, NULL, "");
    }
    container_set_listed(container, container->peer_id,
                         json_text_in(json_object_get(body, "metadata"), "revision"));
    output_say("%s is registered at port %lld, %s", container->peer_id,
               json_integer_value(json_object_get(body, "port")),
               json_text_in(json_object_get(body, "health_report"), "health"));
    /* The node takes a missing address for another host's, so its advice would mislead. */
    if (warning[0] != '\0' && container->is_listed_early)
        (void)notice_raise(
            &container->fault,
            memory_format("container %s: its port is published at %s, which this host does not "
                          "have now; it will be registered again when that address comes up",
                          container->name, container->address));
    else if (warning[0] != '\0')
        (void)notice_raise(&container->fault,
                           memory_format("container %s: %s", container->name, warning));
    else
        notice_clear(&container->fault, NULL);
}

/* The node decides at each registration where to check the peer, and chooses loopback if the host
 * lacks the peer's address. Such a registration is marked, and publisher_update repeats it once the
 * address is there. Waiting for the address instead would hide the failing container, and would
 * never end if this command has another network than the engine. */
static void publisher_register(struct publisher *publisher, struct container *container)
{
    json_auto_t *body = memory_own(json_text_read(container->registration, 0));
    struct client_said said;

    if (container->address != NULL && !host_has_address(container->address))
        json_object_set_new(json_object_get(body, "metadata"), "revision",
                            json_sprintf("%s" CONTAINER_EARLY_MARK, container->revision));
    auto_free char *text = memory_own(json_dumps(body, JSON_COMPACT));
    container->exit[0] = '\0';
    if (publisher_call(publisher, "POST", "/register?wait=none", text, &said)) {
        if (said.http == 200)
            publisher_on_registered(publisher, container, body, said.warning);
        else
            publisher_on_refusal(container, "registration", &said);
    }
    free(said.text);
}

bool publisher_update(struct publisher *publisher, struct container *container)
{
    struct client_said said = {0};

    if (!publisher->has_peers)
        return false;
    if (container->is_listed_early && container->address != NULL &&
        host_has_address(container->address))
        container->listed_revision[0] = '\0';
    if (container_needs_registration(container)) {
        publisher_register(publisher, container);
    } else if (container->needs_heartbeat && container->is_in_list) {
        auto_free char *id = json_text_string(container->listed_id, strlen(container->listed_id));
        auto_free char *body = memory_format("{\"peer_id\":%s}", id != NULL ? id : "null");

        container->needs_heartbeat = false;
        (void)publisher_call(publisher, "POST", "/heartbeat", body, &said);
    } else {
        return false;
    }
    free(said.text);
    return true;
}

/* A report is renewed by registering it again, which also restores one that the node has lost. It
 * expires if this command stops, so a refused removal needs no second attempt. */
bool publisher_report(struct publisher *publisher, struct container *container, uint64_t wall_ms)
{
    struct report *report = &container->report;
    auto_free char *body = report_registration(report, container->id, wall_ms);
    bool is_current = body == NULL
                          ? report->published == NULL
                          : report->published != NULL && strcmp(body, report->published) == 0 &&
                                client_now_ms() < report->renew_at_ms;
    struct client_said said;

    if (is_current || !publisher->has_peers)
        return false;
    auto_free char *path =
        body != NULL
            ? memory_format("/register?wait=none")
            : memory_format("/v1/peers/" CONTAINER_REPORT_PREFIX "%s?wait=none", container->id);
    if (publisher_call(publisher, body != NULL ? "POST" : "DELETE", path, body, &said)) {
        if (body != NULL && said.http != 200) {
            auto_free char *subject = memory_format(
                "container %s: the node refuses the report of its fault", container->name);

            publisher_warn(&report->refusal, subject, &said);
        }
        free(report->published);
        report->published = body != NULL ? memory_own(strdup(body)) : NULL;
        report->renew_at_ms = client_now_ms() + HEARTBEAT_MS;
    }
    free(said.text);
    return true;
}
