// SPDX-License-Identifier: Apache-2.0
/* survey.c - queries all nodes in parallel about themselves and the other members */
#include "tools/client/survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tools/client/admin.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

/* Timeout for connecting. Only hosts that are down or unreachable take this long. */
#define CONNECT_MS   3000
#define AT_ONCE      64
#define CLOCK_METRIC "\naurora_time_seconds "

/* The requests to a node's own HTTP port, in order. They are needed for the node that we were
 * given, and for nodes that the cluster cannot reach, for example
 * because they lack a new key. Not every node has the routes marked `may_lack`. */
static const struct question {
    const char *path, *name;
    bool may_lack;
} questions[] = {
    {"/v1/status", "status", false},
    {"/v1/members", "members", false},
    {"/v1/keys", "keys", true},
    {"/metrics", "ahead_s", true},
};
#define QUESTIONS (sizeof questions / sizeof *questions)

struct asked {
    json_t *node;
    const char *url;
    const struct question *question; /* NULL while the node is queried through the cluster */
    json_t *cluster_problem;         /* why that has failed, or NULL */
    bool is_denied;                  /* a request was rejected with 401 or 403 */
    CURL *curl;
    struct curl_slist *headers;
    char *text;
    size_t text_len;
    FILE *received;
    char fault[CURL_ERROR_SIZE];
};

/* --- Clocks --- */

/* Returns how many seconds the node's clock is ahead of ours. Assumes that the node read its clock
 * halfway between the end of our request and the start of its response. */
static json_t *ahead_of(const struct asked *asked, double ended_s)
{
    curl_off_t sent_us = 0, heard_us = 0, whole_us = 0;
    const char *line = strstr(asked->text, CLOCK_METRIC);
    if (line == NULL)
        return json_null();
    curl_easy_getinfo(asked->curl, CURLINFO_PRETRANSFER_TIME_T, &sent_us);
    curl_easy_getinfo(asked->curl, CURLINFO_STARTTRANSFER_TIME_T, &heard_us);
    curl_easy_getinfo(asked->curl, CURLINFO_TOTAL_TIME_T, &whole_us);
    double middle_s = ended_s - ((double)whole_us - (double)(sent_us + heard_us) / 2) / 1e6;
    return json_real(strtod(line + strlen(CLOCK_METRIC), NULL) - middle_s);
}

/* Like ahead_of, for a report, whose time is that at which the response began. */
static json_t *report_ahead_of(const struct asked *asked, const json_t *report, double ended_s)
{
    curl_off_t heard_us = 0, whole_us = 0;
    curl_easy_getinfo(asked->curl, CURLINFO_STARTTRANSFER_TIME_T, &heard_us);
    curl_easy_getinfo(asked->curl, CURLINFO_TOTAL_TIME_T, &whole_us);
    double heard_s = ended_s - (double)(whole_us - heard_us) / 1e6;
    return json_real(json_number_value(json_object_get(report, "time_seconds")) - heard_s);
}

/* --- Sending a request and handling its answer --- */

static void begin(struct asked *asked, CURLM *multi, const struct client *client)
{
    char key[CLIENT_KEY_BYTES], report[128];
    snprintf(report, sizeof report, "/v1/members/%.64s/report", json_text_in(asked->node, "id"));
    asked->url = json_text_in(asked->node, asked->question != NULL ? "http" : "via");
    asked->curl =
        client_handle(asked->url, asked->question != NULL ? asked->question->path : report);
    asked->received = memory_own(open_memstream(&asked->text, &asked->text_len));
    asked->headers = client_key_header(key, "")[0] != '\0' ? curl_slist_append(NULL, key) : NULL;
    asked->fault[0] = '\0';
    curl_easy_setopt(asked->curl, CURLOPT_PRIVATE, asked);
    curl_easy_setopt(asked->curl, CURLOPT_HTTPHEADER, asked->headers);
    curl_easy_setopt(asked->curl, CURLOPT_ERRORBUFFER, asked->fault);
    curl_easy_setopt(asked->curl, CURLOPT_CONNECTTIMEOUT_MS,
                     client->timeout_ms < CONNECT_MS ? client->timeout_ms : (long)CONNECT_MS);
    curl_easy_setopt(asked->curl, CURLOPT_TIMEOUT_MS, client->timeout_ms);
    client_collect(asked->curl, asked->received);
    curl_multi_add_handle(multi, asked->curl);
}

static bool has_loopback_host(const char *text)
{
    const char *host = strstr(text, "://") != NULL ? strstr(text, "://") + strlen("://") : text;
    return strncmp(host, "127.", strlen("127.")) == 0 ||
           strncmp(host, "[::1]", strlen("[::1]")) == 0;
}

/* A member on a network that advertises a loopback URL means its own machine. The URL is worth a
 * try, since that may be this machine, but a failure says nothing about the member. Returns the
 * problem to report instead, or NULL. */
static json_t *loopback_problem_of(const struct asked *asked)
{
    const char *gossip = json_text_of(asked->node, "gossip");
    if (asked->question == NULL || json_object_get(asked->node, "via") == NULL || gossip == NULL ||
        has_loopback_host(gossip) || !has_loopback_host(asked->url))
        return NULL;
    return json_string("its API listens only on its own machine; run `aurora status` there");
}

static json_t *fault_of(struct asked *asked, CURLcode code)
{
    json_t *problem = loopback_problem_of(asked);
    long error = 0;
    if (problem != NULL)
        return problem;
    curl_easy_getinfo(asked->curl, CURLINFO_OS_ERRNO, &error);
    const char *why = code == CURLE_COULDNT_CONNECT && error != 0
                          ? strerror((int)error)
                          : client_fault(asked->url, code, asked->fault);
    return json_sprintf("%s: %s", asked->url, why);
}

static json_t *failure_of(struct asked *asked, CURLcode code, long http, const json_t *answer)
{
    const char *error = json_text_of(answer, "error");
    asked->is_denied |= code == CURLE_OK && (http == 401 || http == 403);
    return code != CURLE_OK ? fault_of(asked, code)
           : error != NULL
               ? json_string(error)
               : json_sprintf("unexpected HTTP status %ld; is this an Aurora node?", http);
}

/* Records that the node's HTTP port is of no use either. Takes ownership of `problem`. */
static void set_problem(struct asked *asked, json_t *problem)
{
    json_auto_t *http = problem;
    const char *before = json_string_value(asked->cluster_problem), *text = json_string_value(http);
    json_object_set_new(asked->node, "problem",
                        before == NULL || admin_is_refused(401, text)
                            ? json_incref(http)
                            : json_sprintf("%s, and %s", before, text));
    if (asked->is_denied)
        json_object_set_new(asked->node, "denied", json_true());
}

/* Stores a report that was fetched through the cluster. Returns false if there is none. */
static bool take_report(struct asked *asked, CURLcode code, double ended_s)
{
    long http = 0;
    curl_easy_getinfo(asked->curl, CURLINFO_RESPONSE_CODE, &http);
    json_auto_t *answer = code == CURLE_OK ? json_text_read(asked->text, 0) : NULL;
    json_t *responses = json_object_get(answer, "responses");
    if (http != 200 || !json_is_object(json_object_get(responses, "status"))) {
        asked->cluster_problem = code == CURLE_OPERATION_TIMEDOUT
                                     ? json_string("the request through the cluster timed out")
                                 : http == 404
                                     ? json_sprintf("%s cannot forward the request", asked->url)
                                     : failure_of(asked, code, http, answer);
        return false;
    }
    for (const struct question *each = questions; each < questions + QUESTIONS; each++) {
        json_t *response = json_object_get(responses, each->name);
        json_object_set(asked->node, each->name, response != NULL ? response : json_null());
    }
    json_object_set_new(asked->node, "ahead_s", report_ahead_of(asked, answer, ended_s));
    return true;
}

/* Returns true if the wrong node has answered. This happens if nodes advertise a loopback address
 * as their URL, which leads every client to its own machine. */
static bool is_another(struct asked *asked, const json_t *status)
{
    const char *id = json_text_of(status, "id");
    const char *name = json_text_of(status, "name");
    if (id == NULL || strcmp(id, json_text_of(asked->node, "id")) == 0)
        return false;
    json_auto_t *loopback_problem = loopback_problem_of(asked);
    auto_free char *quoted = memory_shell_word(json_text_in(status, "name"));
    if (name != NULL && strcmp(name, json_text_in(asked->node, "name")) == 0)
        set_problem(asked,
                    json_sprintf("a new node with the same name answers at %s; if it has "
                                 "replaced this one, run `aurora forget %s%s`",
                                 asked->url, shell_operand_prefix(span_of_text(name)), quoted));
    else if (loopback_problem != NULL)
        set_problem(asked, json_incref(loopback_problem));
    else
        set_problem(asked, json_sprintf("a different node (%s) answers at its HTTP address, %s",
                                        name != NULL ? name : "unnamed", asked->url));
    return true;
}

/* Stores a response. Returns true if it was valid, so that the next request can be sent. */
static bool take(struct asked *asked, CURLcode code, double ended_s)
{
    const struct question *question = asked->question;
    long http = 0;
    curl_easy_getinfo(asked->curl, CURLINFO_RESPONSE_CODE, &http);
    bool is_told = code == CURLE_OK && http == 200;
    bool is_clock = strcmp(question->name, "ahead_s") == 0;
    json_auto_t *answer = is_clock || code != CURLE_OK ? NULL : json_text_read(asked->text, 0);
    bool is_good = question->may_lack || (is_told && json_is_object(answer));
    if (!is_good)
        set_problem(asked, failure_of(asked, code, http, answer));
    else if (strcmp(question->name, "status") == 0 && is_another(asked, answer))
        is_good = false;
    else
        json_object_set_new(asked->node, question->name,
                            !is_told         ? json_null()
                            : is_clock       ? ahead_of(asked, ended_s)
                            : answer != NULL ? json_incref(answer)
                                             : json_null());
    return is_good;
}

/* Returns true if the request should be repeated with an access token. Not all nodes require one,
 * so the token is requested only now. */
static bool needs_token(const struct asked *asked)
{
    long http = 0;
    curl_easy_getinfo(asked->curl, CURLINFO_RESPONSE_CODE, &http);
    return http == 401 && asked->headers == NULL &&
           (admin_token() != NULL || admin_renew_token(ADMIN_ONCE));
}

/* --- Querying all nodes --- */

/* Moves on to the node's own HTTP port. Returns false if it has none. */
static bool turn_to_http(struct asked *asked)
{
    asked->question = questions;
    if (json_text_in(asked->node, "http")[0] != '\0')
        return true;
    set_problem(asked, json_string("its HTTP address is unknown"));
    return false;
}

/* Handles a response, and returns true if the node needs another request. */
static bool has_next(struct asked *asked, CURLcode code, double ended_s)
{
    if (needs_token(asked))
        return true;
    if (asked->question == NULL)
        return !take_report(asked, code, ended_s) && turn_to_http(asked);
    return take(asked, code, ended_s) && ++asked->question < questions + QUESTIONS;
}

/* Handles completed requests, and starts the next ones. Returns the number of nodes that are
 * done. */
static size_t hear(const struct client *client, CURLM *multi)
{
    CURLMsg *message;
    size_t ended = 0;
    int left;
    while ((message = curl_multi_info_read(multi, &left)) != NULL) {
        struct asked *asked;
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        double ended_s = (double)now.tv_sec + (double)now.tv_nsec / 1e9;
        if (message->msg != CURLMSG_DONE)
            continue;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&asked);
        fflush(asked->received);
        bool goes_on = has_next(asked, message->data.result, ended_s);
        curl_multi_remove_handle(multi, asked->curl);
        curl_easy_cleanup(asked->curl);
        curl_slist_free_all(asked->headers);
        fclose(asked->received);
        free(asked->text);
        if (goes_on)
            begin(asked, multi, client);
        else
            ended++;
    }
    return ended;
}

/* Sends the first request for a node. Returns false if there is no way to query it. */
static bool begin_node(struct asked *asked, CURLM *multi, const struct client *client)
{
    if (json_object_get(asked->node, "via") == NULL && !turn_to_http(asked))
        return false;
    begin(asked, multi, client);
    return true;
}

/* Starts at most AT_ONCE nodes at a time. A request that waited in libcurl's queue would use up its
 * timeout there. */
void survey_ask(const struct client *client, json_t *nodes, size_t first)
{
    size_t count = json_array_size(nodes), next = first, open = 0;
    struct asked *asked = memory_own(calloc(count + 1, sizeof *asked));
    CURLM *multi = memory_own(curl_multi_init());
    int running;
    while (open > 0 || next < count) {
        for (; open < AT_ONCE && next < count; next++) {
            asked[next].node = json_array_get(nodes, next);
            open += begin_node(&asked[next], multi, client);
        }
        curl_multi_perform(multi, &running);
        size_t ended = hear(client, multi);
        open -= ended;
        if (open > 0 && ended == 0)
            curl_multi_poll(multi, NULL, 0, 1000, NULL);
    }
    for (size_t i = first; i < count; i++)
        json_decref(asked[i].cluster_problem);
    curl_multi_cleanup(multi);
    free(asked);
}

/* --- Listing nodes --- */

void survey_add(json_t *nodes, const char *url, const json_t *answer)
{
    json_auto_t *by_id = json_object();
    size_t index;
    json_t *node, *member;
    json_array_foreach(nodes, index, node) {
        json_object_set(by_id, json_text_in(node, "id"), node);
    }
    json_array_foreach(json_object_get(answer, "members"), index, member) {
        const char *id = json_text_of(member, "id"), *name = json_text_of(member, "name");
        bool is_self = json_is_true(json_object_get(member, "self"));
        const char *http = is_self ? url : json_text_in(member, "http");
        if (id == NULL || name == NULL)
            continue;
        node = json_object_get(by_id, id);
        if (node == NULL) {
            node = json_pack("{s:s, s:s, s:s, s:s, s:s*, s:s, s:s*}", "name", name, "id", id,
                             "state", json_text_in(member, "state"), "http", http, "release",
                             json_text_of(member, "release"), "via", url, "gossip",
                             json_text_of(member, "gossip"));
            json_array_append_new(nodes, node);
        }
        if (is_self && json_object_get(node, "status") == NULL) { /* not queried yet */
            json_object_set_new(node, "http", json_string(url));
            json_object_del(node, "via");
        }
    }
}
