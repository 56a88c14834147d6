// SPDX-License-Identifier: Apache-2.0
/* key.c - aurora key: creates a cluster key, and shows which node has which keys */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crypto/hex.h"
#include "crypto/key.h"
#include "crypto/seal.h"
#include "tools/client/admin.h"
#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"
#include "tools/client/mistyped.h"
#include "tools/client/survey.h"
#include "tools/commands/key_plan.h"

/* Request timeout. It is short because one unreachable node delays the whole list. */
#define LOOK_MS 3000

/* --- aurora key new --- */

/* Never replaces a key, so that a container can run this at every start. The file appears only
 * once it is complete. */
static enum exit_status key_save(const char *path, const char *text)
{
    char temporary[PATH_MAX];
    if (access(path, F_OK) == 0) {
        output_say("%s already exists, and was not changed", path);
        return EXIT_DONE;
    }
    snprintf(temporary, sizeof temporary, "%s.XXXXXX", path);
    int fd = mkstemp(temporary); /* has mode 600 */
    bool is_saved = fd >= 0 && dprintf(fd, "%s\n", text) > 0 && fsync(fd) == 0 &&
                    (link(temporary, path) == 0 || errno == EEXIST);
    if (!is_saved)
        output_say("cannot create %s: %s", path, strerror(errno));
    if (fd >= 0) {
        close(fd);
        unlink(temporary);
    }
    return is_saved ? EXIT_DONE : EXIT_REFUSED;
}

/* With the usual umask, `aurora key new > keys` would make every local user an administrator. A
 * file that already has keys keeps its mode, because a running node may depend on it. */
static void key_output_protect(void)
{
    struct stat about;
    if (fstat(STDOUT_FILENO, &about) != 0 || !S_ISREG(about.st_mode) || about.st_size > 0 ||
        (about.st_mode & S_IROTH) == 0)
        return;
    if (fchmod(STDOUT_FILENO, about.st_mode & S_IRWXU) != 0)
        output_say(
            "WARNING: every user can read the key's file, and its mode cannot be changed: %s",
            strerror(errno));
}

static enum exit_status key_run_new(const struct request *request)
{
    uint8_t key[SEAL_KEY_BYTES];
    char text[2 * SEAL_KEY_BYTES + 1];
    if (!key_library_init()) {
        output_say("the system's random number generator is not available");
        return EXIT_REFUSED;
    }
    key_random(key, sizeof key);
    hex_encode(key, sizeof key, text, sizeof text);
    key_wipe(key, sizeof key);
    const char *path = request_option(request, "file");
    enum exit_status status = EXIT_DONE;
    if (path == NULL)
        key_output_protect();
    if (path != NULL)
        status = key_save(path, text);
    else if (request->wants_json)
        printf("{\"key\": \"%s\"}\n", text);
    else
        puts(text);
    key_wipe(text, sizeof text);
    return status;
}

/* --- aurora key status --- */

/* Adds a node given with --node, even if it refuses GET /v1/members for lack of an access token. */
static void find_named(const struct client *client, const char *url, json_t *nodes)
{
    json_auto_t *members = client_look(client, url, "/v1/members");
    survey_add(nodes, url, members);
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(json_text_in(json_array_get(nodes, i), "http"), url) == 0)
            return;
    json_auto_t *about = client_look(client, url, "/v1"); /* needs no access token */
    const char *name = json_text_of(about, "node");
    json_array_append_new(nodes, json_pack("{s:s, s:s, s:n, s:s}", "id", url, "name",
                                           name != NULL ? name : url, "state", "http", url));
}

/* Returns why a node does not report its keys. */
static json_t *problem_of(const json_t *node)
{
    const char *problem = json_text_of(node, "problem");
    if (problem == NULL)
        return json_sprintf("release %s does not report its keys; check its key file",
                            json_text_in(json_object_get(node, "status"), "version"));
    if (admin_is_refused(401, problem))
        return json_string("it rejects the access token, so it may have different keys");
    if (strcmp(json_text_in(node, "state"), "left") == 0)
        return json_string(
            "it was stopped or reset; update its key file before you start it, or forget it");
    if (strcmp(json_text_in(node, "state"), "alive") == 0)
        return json_sprintf("it is running, but could not be queried: %s", problem);
    return json_sprintf("it does not respond: %s", problem);
}

/* Queries all nodes for their keys. Starts with the selected ones, and adds every node that they
 * know. */
static json_t *keys_ask(const struct client *client)
{
    json_t *nodes = json_array();
    size_t asked = 0;
    for (size_t i = 0; i < client->nodes.count; i++)
        find_named(client, client->nodes.urls[i], nodes);
    while (asked < json_array_size(nodes)) {
        size_t count = json_array_size(nodes);
        survey_ask(client, nodes, asked);
        for (; asked < count; asked++) { /* add members that only this node knows */
            const json_t *node = json_array_get(nodes, asked);
            survey_add(nodes, json_text_in(node, "http"), json_object_get(node, "members"));
        }
    }
    return nodes;
}

/* Returns {"id", "name", "state", "http", "keys" or "problem", "history"} for a node. */
static json_t *keys_row(const json_t *node)
{
    json_t *keys = json_object_get(json_object_get(node, "keys"), "keys");
    bool is_known = json_is_array(keys);
    return json_pack("{s:O, s:O, s:O, s:O, s:o, s:O*}", "id", json_object_get(node, "id"), "name",
                     json_object_get(node, "name"), "state", json_object_get(node, "state"), "http",
                     json_object_get(node, "http"), is_known ? "keys" : "problem",
                     is_known ? json_incref(keys) : problem_of(node), "history",
                     json_object_get(json_object_get(node, "keys"), "history"));
}

/* Returns a node's keys in key file order, such as "4e1a2b3c, 9f0e1d2c (new)", or why they are
 * unknown. */
static json_t *keys_shown(const json_t *node, const char *newest)
{
    const json_t *keys = json_object_get(node, "keys");
    auto_free char *text = NULL;
    size_t len;
    FILE *out = memory_own(open_memstream(&text, &len));
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *name = json_text_of(json_array_get(keys, i), "fingerprint");
        bool is_new = name != NULL && newest != NULL && strcmp(name, newest) == 0;
        fprintf(out, "%s%s%s", i > 0 ? ", " : "", name != NULL ? name : "?",
                is_new ? " (new)" : "");
    }
    if (keys == NULL)
        fputs(json_text_in(node, "problem"), out);
    else if (json_array_size(keys) == 0)
        fputs("no key file", out);
    fclose(out);
    return json_string(text);
}

static void keys_show(const struct request *request, json_t *nodes)
{
    static const struct column columns[] = {
        {"NODE", "name"}, {"STATE", "state"}, {"KEYS (THE FIRST IS IN USE)", "shown"}};
    const char *newest = key_plan_newest(nodes);
    auto_free char *next = key_plan_next(nodes);
    size_t index;
    json_t *node;
    if (request->wants_json) {
        /* Scripts search the output for the old key's fingerprint, to see whether it is gone. */
        json_array_foreach(nodes, index, node)
            json_object_del(node, "history");
        json_auto_t *all =
            json_pack("{s:O, s:s?, s:s}", "nodes", nodes, "newest", newest, "next", next);
        auto_free char *text = json_dumps(all, JSON_COMPACT);
        output_json(text);
    } else {
        json_array_foreach(nodes, index, node) {
            json_object_set_new(node, "shown", keys_shown(node, newest));
        }
        output_table(nodes, columns, sizeof columns / sizeof *columns);
        puts("");
        output_tell("%s", next);
    }
}

static enum exit_status key_run_status(const struct request *request)
{
    struct client client = request->client;
    json_auto_t *answer = NULL;
    auto_free char *text = NULL;
    /* client_call() prints an error if no node answers or an access token is needed. */
    enum exit_status status = client_call(&client, "GET", "/v1/members", NULL, &text, &answer);
    if (status != EXIT_DONE)
        return status;
    if (client.timeout_ms > LOOK_MS)
        client.timeout_ms = LOOK_MS;
    json_auto_t *nodes = keys_ask(&client), *told = json_array();
    for (size_t i = 0; i < json_array_size(nodes); i++)
        json_array_append_new(told, keys_row(json_array_get(nodes, i)));
    keys_show(request, told);
    if (json_text_of(json_object_get(answer, "trouble"), "text") != NULL) {
        fflush(stdout);
        output_say("warning: nodes that this one cannot reach may be missing, and may have other "
                   "keys: %s",
                   json_text_of(json_object_get(answer, "trouble"), "text"));
    }
    return EXIT_DONE;
}

/* --- aurora key --- */

static enum exit_status key_run(const struct request *request)
{
    if (strcmp(request->words[0], "new") == 0)
        return key_run_new(request);
    if (strcmp(request->words[0], "status") == 0)
        return key_run_status(request);
    return mistyped_subcommand(request, "new status");
}

const struct command command_key = {
    .name = "key",
    .arguments = "new [--file FILE] | status",
    .summary = "Generate a cluster key, or show which keys each node has",
    .help =
        "  --file FILE      save the new key in FILE with mode 600, unless FILE already exists\n"
        "\n"
        "A key file has one key on each line. Nodes encrypt with the first key, accept all of "
        "them,\n"
        "and reload the file when it changes. To rotate the key without downtime:\n"
        "\n"
        "  1. add the new key as the second line on every node\n"
        "  2. move it to the first line on every node\n"
        "  3. remove the old key on every node\n"
        "\n"
        "`aurora key status` queries every node through the cluster, and prints the next step. It\n"
        "shows only the fingerprints of keys.\n"
        "\n"
        "example: aurora key new --file cluster.key",
    .options = "file ",
    .words_min = 1,
    .words_max = 1,
    .run = key_run,
};
