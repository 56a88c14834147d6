// SPDX-License-Identifier: Apache-2.0
/* write.c - the option --wait of commands that change the registry */
#include "tools/client/write.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/digits.h"
#include "base/duration.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/mistyped.h"

/* The load balancer configurations in docs/services/load-balancers.md stop using a peer within this
 * time. */
#define DEFAULT_DELAY_MS 5000
#define DELAY_MAX_MS     3600000

#define CONFIRM_AGAIN_MS 200
#define READY_MS         1000
#define REPEAT_MS        3000

bool write_read_delay(const struct request *request, long *delay_ms)
{
    const char *text = request_option(request, "drain-delay");
    uint64_t ms = DEFAULT_DELAY_MS;

    if (text != NULL && !duration_read_ms(span_of_text(text), DELAY_MAX_MS, &ms)) {
        request_refuse(request,
                       "--drain-delay: \"%.40s\" is not valid; expected a duration of at most 1h, "
                       "such as 0, 500ms or 10s",
                       text);
        return false;
    }
    *delay_ms = (long)ms;
    return true;
}

static bool write_read_count(const char *wait, uint64_t *count)
{
    return digits_read(span_of_text(wait), UINT32_MAX, count);
}

bool write_is_wait(const char *text)
{
    uint64_t count;

    return strcmp(text, "none") == 0 || strcmp(text, "nearby") == 0 || strcmp(text, "all") == 0 ||
           write_read_count(text, &count);
}

bool write_check_wait(const struct request *request)
{
    const char *wait = request_option(request, "wait");

    if (wait == NULL || write_is_wait(wait))
        return true;
    request_refuse(
        request, "--wait: \"%.40s\" is not valid; expected none, nearby, all or a number of nodes",
        wait);
    return false;
}

void write_warn(const char *wait, const json_t *response)
{
    const json_t *unconfirmed = json_object_get(response, "unconfirmed");
    json_int_t count = json_integer_value(json_object_get(response, "confirmed"));
    bool wants_all = wait != NULL && strcmp(wait, "all") == 0;
    const char *warning = json_text_of(response, "warning");
    uint64_t wanted;

    if (warning != NULL)
        output_say("warning: %s", warning);
    if (!wants_all && (wait == NULL || !write_read_count(wait, &wanted) || wanted == 0))
        return;
    bool has_names = json_array_size(unconfirmed) > 0;
    if (wants_all ? !has_names : (uint64_t)count >= wanted)
        return;
    auto_free char *names = has_names ? output_cell(unconfirmed) : NULL;
    output_say("--wait %s: the change was made, but only %lld node%s confirmed it%s%s", wait, count,
               count == 1 ? "" : "s", has_names ? "; unconfirmed: " : "", has_names ? names : "");
}

/* Like client_call, but adds --wait to the request. */
static enum exit_status write_call(const struct request *request, struct client *client,
                                   const char *method, const char *path, const char *body,
                                   char **text, json_t **response)
{
    const char *wait = request_option(request, "wait");

    if (wait == NULL)
        return client_call(client, method, path, body, text, response);
    auto_free char *with_wait = memory_format("%s?wait=%s", path, wait);
    return client_call_next(client, method, with_wait, body, text, response);
}

bool write_may_confirm(const json_t *members, const json_t *name)
{
    const json_t *member;
    size_t i;

    json_array_foreach(json_object_get(members, "members"), i, member) {
        const char *state = json_text_in(member, "state");
        if (json_equal(json_object_get(member, "name"), name) &&
            (strcmp(state, "alive") == 0 || strcmp(state, "suspect") == 0))
            return true;
    }
    return members == NULL;
}

/* Returns the HTTP status of the node's readiness check, or 0 if it does not respond. */
static long write_ask_ready(const struct client *client, const char *url)
{
    struct client hasty = *client;
    struct client_said said = {0};

    hasty.timeout_ms = READY_MS;
    client_ask(&hasty, url, "GET", "/ready?once", NULL, &said);
    free(said.text);
    return said.http;
}

bool write_is_stranded(const struct client *client, const char *url)
{
    long ready = write_ask_ready(client, url);

    return ready == 0 || ready == 503;
}

bool write_is_everywhere(const struct client *client, const json_t *response)
{
    return json_array_size(json_object_get(response, "unconfirmed")) == 0 &&
           json_integer_value(json_object_get(response, "confirmed")) >=
               (json_int_t)(client->nodes.count - client->nodes.last);
}

const char *write_repeat(const struct client *client, size_t first, const char *method,
                         const char *path, const char *body)
{
    struct client hasty = *client;
    const char *found = NULL;

    hasty.timeout_ms = REPEAT_MS;
    for (size_t i = first; i < client->nodes.count; i++) {
        const char *url = client->nodes.urls[i];
        struct client_said said = {0};
        /* A frozen node would make the write when it resumes, and might undo a later one. */
        long ready = write_ask_ready(client, url);

        if (ready == 0)
            continue;
        client_ask(&hasty, url, method, path, body, &said);
        free(said.text);
        if (found == NULL && ready != 503 && (said.http == 200 || said.http == 404))
            found = url;
    }
    return found;
}

/* Moves on to the next node if the current one cannot pass the write on. */
static bool write_is_pending(struct client *client, const json_t *response)
{
    const json_t *names = json_object_get(response, "unconfirmed");

    if (json_array_size(names) == 0)
        return false;
    if (client->nodes.last + 1 < client->nodes.count &&
        write_is_stranded(client, client->nodes.urls[client->nodes.last])) {
        client->nodes.last++;
        return true;
    }
    json_auto_t *members =
        client_look(client, client->nodes.urls[client->nodes.last], "/v1/members");
    for (size_t i = 0; i < json_array_size(names); i++)
        if (write_may_confirm(members, json_array_get(names, i)))
            return true;
    return false;
}

static bool has_name_among(const json_t *node, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_equal(json_object_get(node, "name"), json_array_get(names, i)))
            return true;
    return false;
}

/* Returns true if a node that may be serving clients has not confirmed the write: one that is not
 * dead, or one that responds to us although the others have declared it dead. */
static bool write_is_unconfirmed(const struct client *client, const json_t *response)
{
    const json_t *names = json_object_get(response, "unconfirmed"), *member;
    const char *url = client->nodes.urls[client->nodes.last];
    size_t i;

    if (json_array_size(names) == 0)
        return false;
    json_auto_t *members = client_look(client, url, "/v1/members");
    json_array_foreach(json_object_get(members, "members"), i, member) {
        const char *state = json_text_in(member, "state");
        if (has_name_among(member, names) && strcmp(state, "dead") != 0 &&
            strcmp(state, "left") != 0)
            return true;
    }
    for (i = 0; i < client->nodes.count; i++) {
        if (write_ask_ready(client, client->nodes.urls[i]) == 0)
            continue;
        json_auto_t *status = client_look(client, client->nodes.urls[i], "/v1/status");
        if (has_name_among(status, names))
            return true;
    }
    return members == NULL || write_is_stranded(client, url);
}

enum exit_status write_send(const struct request *request, const char *method, const char *path,
                            const char *body, json_t **response)
{
    auto_free char *text = NULL;
    struct client client = request->client;
    long until_ms = client_now_ms() + client.timeout_ms;

    *response = NULL;
    if (!write_check_wait(request))
        return EXIT_USAGE;
    /* Skip frozen nodes, for the same reason as write_repeat. */
    while (request_option(request, WAIT_ALONE) != NULL &&
           client.nodes.last + 1 < client.nodes.count &&
           write_ask_ready(&client, client.nodes.urls[client.nodes.last]) == 0)
        client.nodes.last++;
    enum exit_status status = write_call(request, &client, method, path, body, &text, response);
    if (status != EXIT_DONE)
        return status;
    if (request_option(request, WAIT_ALONE) != NULL &&
        !write_is_everywhere(&request->client, *response))
        (void)write_repeat(&client, client.nodes.last + 1, method, path, body);
    /* A node waits only a moment for the others. If a repetition fails, the write still stands. */
    while (request_option(request, WAIT_ALONE) != NULL && client_now_ms() < until_ms &&
           write_is_pending(&client, *response)) {
        char *next_text = NULL;
        json_t *next = NULL;
        poll(NULL, 0, CONFIRM_AGAIN_MS);
        if (write_call(request, &client, method, path, body, &next_text, &next) != EXIT_DONE)
            break;
        free(text);
        json_decref(*response);
        text = next_text;
        *response = next;
    }
    write_warn(request_option(request, "wait"), *response);
    if (request_option(request, WAIT_ALONE) != NULL && write_is_unconfirmed(&client, *response))
        status = EXIT_DIFFERENT;
    if (request->wants_json) {
        output_json(text);
        json_decref(*response);
        *response = NULL;
    }
    return status;
}

enum exit_status write_change_peer(const struct request *request, const char *method,
                                   const char *suffix, const char *body, const char *done)
{
    json_auto_t *response = NULL;
    auto_free char *escaped = client_escape(request->words[0]);

    auto_free char *path = memory_format("/v1/peers/%s%s", escaped, suffix);
    enum exit_status status = write_send(request, method, path, body, &response);
    const char *machine = json_text_of(response, "maintenance_machine");
    if (done == NULL)
        done = machine != NULL ? "is still in maintenance, because its machine is"
                               : "is no longer in maintenance";
    if (response != NULL)
        output_tell("%s %s", request->words[0], done);
    if (status == EXIT_NOT_FOUND)
        mistyped_peer(&request->client, request->words[0]);
    if (machine != NULL)
        output_say(
            "it gets no traffic until you run `aurora maintenance --machine off` on %s. If "
            "that node is gone for good, use `aurora forget`, and then end the peer's maintenance",
            machine);
    return status;
}
