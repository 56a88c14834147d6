// SPDX-License-Identifier: Apache-2.0
/* peers.c - aurora peers: lists peers */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "tools/client/command.h"
#include "tools/client/json_text.h"
#include "tools/client/memory.h"

#define TERMINAL_COLUMNS 80

/* --- Readable table --- */

/* Returns the peer's address, with its port if it accepts connections. */
static json_t *where_of(const json_t *peer)
{
    long port = (long)json_integer_value(json_object_get(peer, "port"));
    const char *address = json_text_in(peer, "address");
    if (port == 0)
        return json_string(address);
    return json_sprintf(strchr(address, ':') != NULL ? "[%s]:%ld" : "%s:%ld", address, port);
}

/* Returns any problems with the peer, followed by what the peer says about itself. */
static json_t *about_of(const json_t *peer)
{
    const json_t *metadata = json_object_get(peer, "metadata");
    const char *about = json_text_in(metadata, "about"), *doing = json_text_in(metadata, "doing");
    const char *status = json_text_in(peer, "status");
    const char *reason = json_text_in(peer, "health_reason");
    const char *done = json_text_in(json_object_get(peer, "reputation_hint"), "note");
    const char *const texts[][2] = {
        {strcmp(status, "live") != 0 ? status : "", ""},
        {json_is_true(json_object_get(peer, "visitor")) ? "visitor" : "", ""},
        {reason, ""},
        {doing, "now: "},
        {about, ""},
        {done, ""},
    };
    char *all;
    size_t len;
    FILE *out = memory_own(open_memstream(&all, &len));
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (texts[i][0][0] != '\0')
            fprintf(out, "%s%s%s", ftell(out) > 0 ? "; " : "", texts[i][1], texts[i][0]);
    fclose(out);
    json_t *text = json_string(all);
    free(all);
    return text;
}

static void show_peers(const json_t *peers)
{
    static const struct column columns[] = {
        {"PEER", "peer_id"},  {"ADDRESS", "where"}, {"ARCHETYPES", "archetypes"},
        {"HEALTH", "health"}, {"HOME", "home"},     {"NOTES", "about"},
    };
    struct winsize size;
    size_t index;
    json_t *peer;
    bool is_known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
    json_array_foreach(peers, index, peer) {
        json_object_set_new(peer, "where", where_of(peer));
        json_object_set_new(peer, "about", about_of(peer));
    }
    output_narrow_table(peers, columns, sizeof columns / sizeof *columns,
                        is_known ? size.ws_col : TERMINAL_COLUMNS);
}

/* --- Table for scripts --- */

/* Returns what the peer says about itself, beginning with what it is doing. */
static json_t *own_words_of(const json_t *peer)
{
    const json_t *metadata = json_object_get(peer, "metadata");
    const char *about = json_text_in(metadata, "about"), *doing = json_text_in(metadata, "doing");
    if (doing[0] == '\0')
        return json_incref(json_object_get(metadata, "about"));
    return json_sprintf("now: %s%s%s", doing, about[0] != '\0' ? "; " : "", about);
}

/* Add new columns at the end, since scripts rely on their positions. */
static void print_peers(const json_t *peers)
{
    static const struct column columns[] = {
        {"PEER", "peer_id"},
        {"ADDRESS", "address"},
        {"PORT", "port"},
        {"ARCHETYPES", "archetypes"},
        {"HOME", "home"},
        {"STATUS", "status"},
        {"ISSUED BY", "issued_by"},
        {"HEALTH", "health"},
        {"JOBS", "metadata.jobs"},
        {"ABOUT", "about"},
        {"REPUTATION", "reputation_hint.note"},
        {"REASON", "health_reason"},
    };
    size_t index;
    json_t *peer;
    json_array_foreach(peers, index, peer) {
        json_object_set_new(peer, "about", own_words_of(peer));
        if (json_object_get(peer, "health_reason") == NULL)
            json_object_set(peer, "health_reason", json_object_get(peer, "weight_reason"));
    }
    output_table(peers, columns, sizeof columns / sizeof *columns);
}

static enum exit_status peers_run(const struct request *request)
{
    char path[REQUEST_PATH_BYTES] = "/v1/peers";
    json_auto_t *answer = NULL;
    if (!request_query(request, path))
        return EXIT_USAGE;
    enum exit_status status = request_ask(request, "GET", path, NULL, &answer);
    if (answer != NULL)
        (isatty(STDOUT_FILENO) ? show_peers : print_peers)(json_object_get(answer, "peers"));
    auto_free char *quoted = memory_shell_word(json_text_in(answer, "cursor"));
    if (json_is_string(json_object_get(answer, "cursor")))
        output_say("there are more peers; add --cursor %s to see them", quoted);
    return status;
}

const struct command command_peers = {
    .name = "peers",
    .arguments = "[OPTION]...",
    .summary = "List registered peers",
    .help =
        "HOME is the node that holds the peer's lease. On a terminal, long values are truncated.\n"
        "Output to a pipe or file is complete, and has more columns.\n"
        "\n"
        "  --archetype A        only peers with this archetype; repeat it to require several\n"
        "  --meta KEY=VALUE     only peers with this metadata value; may be repeated\n"
        "  --exclude ID         leave out this peer; may be repeated\n"
        "  --serving            only the peers that should get traffic, as in DNS\n"
        "  --health H           healthy, unhealthy, unknown or any; may be repeated\n"
        "  --min-reputation R   only peers with at least this reputation score, from 0 to 1\n"
        "  --hidden true|false  only the peers that a public site hides from visitors, or the "
        "others\n"
        "  --limit N            list at most N peers\n"
        "  --cursor C           show the next page, using the cursor from the previous one\n"
        "  --sort FIELD         sort by peer_id, registered_at, or -registered_at (newest first)\n"
        "\n"
        "example: aurora peers --archetype printer --json",
    .options = "archetype meta exclude health min-reputation hidden limit cursor sort ",
    .flags = "serving ",
    .run = peers_run,
};
