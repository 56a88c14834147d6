// SPDX-License-Identifier: Apache-2.0
/* admin.c - the access token that commands send to nodes with --access */
#include "tools/client/admin.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/input.h"
#include "crypto/jws.h"
#include "tools/client/control.h"
#include "tools/client/json_text.h"
#include "tools/client/local.h"
#include "tools/client/output.h"

/* A refused token is replaced only if it is at least this old. A newer one cannot have expired, so
 * replacing it would not help. */
#define RENEW_LEAST_MS 10000

static const char *node_data;
static long node_timeout_ms;
static char *made;  /* the token that the local node created */
static char *fault; /* why the local node could not create a token */
static long made_ms;
static bool is_limited; /* the local node has refused this user an administrator's token */

void admin_ask_node(const char *data, long timeout_ms)
{
    node_data = data;
    node_timeout_ms = timeout_ms;
}

/* --- The user's token --- */

static struct {
    char latest[CLIENT_KEY_BYTES]; /* the last token that the file had */
    char used[CLIENT_KEY_BYTES], previous[CLIENT_KEY_BYTES];
    bool has_failed; /* the last attempt to read the file has printed a warning */
} token_file;

static const char *variable_or_null(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Returns why the file has no token, or NULL. */
static const char *token_file_read(const char *path, char token[CLIENT_KEY_BYTES])
{
    static_assert(CLIENT_KEY_BYTES == 4096, "the format below has this size");
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return strerror(errno);
    char text[2 * CLIENT_KEY_BYTES] = "";
    struct input_lines lines = {.rest = span_of(text, fread(text, 1, sizeof text - 1, file))};
    struct span line;
    fclose(file);
    if (input_is_utf16(lines.rest))
        return "it is UTF-16; save it as UTF-8";
    bool has_token = input_lines_next(&lines, &line) &&
                     sscanf((const char *)line.data, "%4095[!-~]", token) == 1;
    return has_token ? NULL : "it contains none";
}

bool admin_token_reload(void)
{
    const char *path = variable_or_null(ADMIN_TOKEN_FILE);
    char token[CLIENT_KEY_BYTES] = "";
    struct stat about;
    if (path == NULL || variable_or_null(CLIENT_API_KEY) != NULL)
        return false;
    if (token_file.latest[0] != '\0' && stat(path, &about) == 0 && !S_ISREG(about.st_mode))
        return false; /* reading a pipe again would block */
    const char *error = token_file_read(path, token);
    if (error != NULL && !token_file.has_failed)
        output_say("cannot read an access token from %s: %s", path, error);
    token_file.has_failed = error != NULL;
    if (error != NULL || strcmp(token, token_file.latest) == 0)
        return false;
    memcpy(token_file.previous, token_file.used, sizeof token);
    memcpy(token_file.used, token, sizeof token);
    memcpy(token_file.latest, token, sizeof token);
    return true;
}

bool admin_token_revert(void)
{
    if (token_file.previous[0] == '\0')
        return false;
    output_say("the access token in %s was refused; trying the previous one",
               getenv(ADMIN_TOKEN_FILE));
    memcpy(token_file.used, token_file.previous, sizeof token_file.used);
    token_file.previous[0] = '\0';
    return true;
}

/* Returns true if the file offers another token than the one that a node has refused. */
static bool token_file_advance(void)
{
    if (admin_token_reload() || admin_token_revert())
        return true;
    bool was_reverted = strcmp(token_file.used, token_file.latest) != 0;
    memcpy(token_file.used, token_file.latest, sizeof token_file.used);
    return was_reverted;
}

bool admin_has_token(void)
{
    return variable_or_null(CLIENT_API_KEY) != NULL || variable_or_null(ADMIN_TOKEN_FILE) != NULL;
}

const char *admin_token(void)
{
    if (!admin_has_token())
        return made;
    if (token_file.used[0] != '\0' || admin_token_reload())
        return token_file.used;
    return variable_or_null(CLIENT_API_KEY) != NULL ? getenv(CLIENT_API_KEY) : "";
}

/* --- A token from the local node --- */

#define COMMAND(grant, more) "{\"command\":\"token\",\"grant\":{" grant "}" more "}"
#define AS_CLIENT            "\"can\":[\"read\",\"register\",\"send\"],"

static enum exit_status token_request(enum admin_need need, char **said)
{
    /* The node returns the same token for half of its lifetime, so it is good for at least a day.
     */
    static const char stream[] = COMMAND(AS_CLIENT "\"for_seconds\":172800", ",\"reuse\":true");
    static const char admin[] = COMMAND("\"can\":[\"admin\"],\"for_seconds\":60", "");
    static const char client[] = COMMAND(AS_CLIENT "\"for_seconds\":60", "");
    enum exit_status status =
        control_ask(node_data, node_timeout_ms, need == ADMIN_STREAM ? stream : admin, said);
    if (status != EXIT_REFUSED || need == ADMIN_STREAM)
        return status;
    free(*said);
    status = control_ask(node_data, node_timeout_ms, client, said);
    is_limited = status == EXIT_DONE;
    return status;
}

bool admin_is_limited(void)
{
    return is_limited;
}

bool admin_renew_token(enum admin_need need)
{
    bool is_fresh = made != NULL && client_now_ms() - made_ms < RENEW_LEAST_MS;
    char *said;
    if (admin_has_token())
        return token_file_advance();
    if (node_data == NULL || is_fresh)
        return false;
    free(made);
    free(fault);
    made = fault = NULL;
    if (token_request(need, &said) != EXIT_DONE) {
        fault = said;
        return false;
    }
    json_auto_t *answer = json_text_read(said, 0);
    const char *token = json_text_of(answer, "token");
    made = token == NULL ? NULL : strdup(token);
    made_ms = client_now_ms();
    free(said);
    return made != NULL;
}

bool admin_is_refused(long http, const char *error)
{
    return http == 401 && error != NULL && strncmp(error, "access token", 12) == 0;
}

void admin_explain(void)
{
    if (token_file.latest[0] != '\0') {
        output_say("write a valid access token to %s%s", getenv(ADMIN_TOKEN_FILE),
                   jws_is_one(token_file.latest, strlen(token_file.latest))
                       ? ""
                       : "; it must contain only the token, without quotes or a variable's name");
        return;
    }
    if (fault != NULL)
        output_say("%s", fault);
    output_say("pass an access token with --access-token (or --api-key) or " CLIENT_API_KEY
               "; `aurora help token` explains how to create one");
    /* Without this, `aurora token new` would ask for the very token that it is meant to create. */
    if (!admin_has_token() && made == NULL)
        output_say("on the node's own machine, you can pass its data directory instead, with "
                   "--data DIR or AURORA_DATA; this is needed unless it is " SERVICE_DATA);
}
