// SPDX-License-Identifier: Apache-2.0
/* command.h - the subcommands of `aurora`, and the functions that they share */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "gossip/base/limits.h"
#include "tools/client/client.h"
#include "tools/client/output.h"

#define ARGUMENTS_MAX 64

/* A parsed command line: the options that all commands share, and the command's own arguments. */
struct request {
    struct client client;
    bool wants_json;
    const char *data; /* --data: the node's data directory, which contains its control socket */
    const struct command *command;
    const char *words[ARGUMENTS_MAX]; /* positional arguments */
    size_t word_count;
    char *const *command_line; /* for `aurora run`, instead of `words`; ends with NULL */
    struct {
        const char *name; /* without dashes */
        const char *value;
    } options[ARGUMENTS_MAX]; /* options of this command, in the order given */
    size_t option_count;
};

struct command {
    const char *name;
    const char *arguments; /* positional arguments, as shown in the usage line */
    const char *summary;
    const char *help;    /* description of the options, and an example */
    const char *options; /* names of options that take a value, each followed by a space */
    const char *flags;   /* names of options without a value, each followed by a space, or NULL */
    size_t words_min, words_max;
    enum exit_status (*run)(const struct request *);
};

/* Returns the last value of an option, or NULL if it is not given. */
const char *request_option(const struct request *, const char *name);
/* Joins the positional arguments from index `from` on with spaces. The caller frees the text. */
char *request_text(const struct request *, size_t from);
/* Returns what the user wants to send: the positional arguments from index `from` on, an empty
 * line, and the content of --file or standard input. Either part may be missing, see PIPED_HELP.
 * Stops reading soon after 1 MiB, the limit for messages. The caller frees the result. On failure,
 * prints an error and returns NULL. */
char *request_content(const struct request *, size_t from, size_t *len);
#define PIPED_HELP                                                                              \
    "If you pass TEXT and also redirect input with `|` or `<`, the input is appended after a\n" \
    "blank line. Input that is inherited from a loop or script is not read, nor is an idle\n"   \
    "input, as under ssh or cron. Use --file - to always read standard input to its end.\n"
/* Prints what is wrong with the command line, and how to get help. */
enum exit_status request_refuse(const struct request *, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns true if the value is valid UTF-8. Otherwise prints an error about `what`. */
bool request_is_text(const struct request *, const char *what, const char *value);
/* Parses an option as an integer. Leaves *out unchanged if the option is not given. Prints an error
 * and returns false if it is invalid. */
bool request_number(const struct request *, const char *name, long least, long most, long *out);
/* Like request_number, for a number of seconds or a duration such as "5m" (base/duration.h). */
bool request_seconds(const struct request *, const char *name, long least_s, long most_s,
                     long *out_s);

#define REQUEST_PATH_BYTES 1800
/* Appends the options that filter peers (--archetype, --meta, --exclude and so on) to `path`, a
 * buffer of REQUEST_PATH_BYTES, as a query string. Prints an error and returns false if one of them
 * is invalid. */
bool request_query(const struct request *, char *path);

/* The help text of --wait, for all commands that change the registry (write.h). */
#define WAIT_HELP                                                                                 \
    "  --wait NODES     wait until these nodes show the change: none, nearby, all, or a number\n" \
    "                   (default: the node's --write-wait). If some do not confirm it, the\n"     \
    "                   command prints a warning, but still succeeds\n"

/* The limits that nodes set for a health check. */
#define CHECK_INTERVAL_MAX_S 120
#define CHECK_TIMEOUT_MAX_S  10
#define CHECK_THRESHOLD_MAX  100

/* The options that describe a peer, for all commands that register one. */
#define REGISTRATION_OPTIONS "archetype about address port metadata ttl wait "
#define CHECK_OPTIONS                                                                   \
    "weight check check-failures check-successes check-host check-port check-interval " \
    "check-timeout "
#define CHECK_FLAGS "check-https check-no-verify "
#define REGISTRATION_HELP                                                                      \
    "  --archetype A    the kind of service that the peer provides; may be repeated\n"         \
    "  --about TEXT     a short description of the peer, of up to 200 bytes\n"                 \
    "  --address HOST   the peer's address, or HOST:PORT (default: this machine's)\n"          \
    "  --port N         the peer's port (default: 0, which means it accepts no connections)\n" \
    "  --metadata JSON  a JSON object of up to 8 KiB, which is stored unchanged\n"             \
    "  --ttl TIME       remove the peer after this long without a heartbeat; 10s to "          \
    "24h\n" WAIT_HELP
/* Converts the options that describe a peer to the body of POST /v1/peers, which the caller frees.
 * If one is invalid, prints an error and returns NULL. `ttl_s` is the default for --ttl, or 0 to
 * let the node choose. `jobs` is the number of jobs that the peer runs in parallel, or 0 if it
 * takes none. */
char *request_registration(const struct request *, const char *peer_id, long ttl_s, long jobs);
/* Like request_number, but adds the number to `body`. */
bool request_add_number(const struct request *request, json_t *body, const char *option,
                        const char *key, long least, long most);

/* Sends a request. With --json, prints the response and sets *answer to NULL. Otherwise, the caller
 * prints and releases *answer, which is NULL on failure. */
enum exit_status request_ask(const struct request *, const char *method, const char *path,
                             const char *body, json_t **answer);
/* Changes one item: sends a request to the path `place` + "/" + `id` + `suffix`. On success, prints
 * the id followed by `done`, such as "printer is gone". */
enum exit_status request_change(const struct request *, const char *method, const char *place,
                                const char *id, const char *suffix, const char *body,
                                const char *done);

/* Sends a line of JSON to the control socket of the local node (control.h). On failure, prints an
 * error and sets *said to NULL. */
enum exit_status request_tell(const struct request *, const char *command, char **said);
/* With --json, prints the answer as JSON. Otherwise, prints the text `done`. Frees the answer. */
void request_conclude(const struct request *, char *said, const char *done);

extern const struct command command_members, command_peers, command_services, command_register,
    command_heartbeat, command_deregister, command_health, command_maintenance, command_listen,
    command_send, command_read, command_publish, command_ask, command_serve, command_status,
    command_watch, command_why, command_key, command_token, command_mcp, command_invite,
    command_accept, command_join, command_leave, command_drain, command_forget, command_reset,
    command_uninstall, command_run, command_weight, command_containers, command_problems,
    command_public;
