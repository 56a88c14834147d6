// SPDX-License-Identifier: Apache-2.0
/* help.c - prints the text of aurora-node --help, and the option reference of the manual */
#include <string.h>

#include "node/daemon/config/options.h"

#define COLUMNS 80
#define INDENT  25 /* column where the option descriptions start */

static const char before[] =
    "aurora-node - a node of Aurora\n"
    "\n"
    "Aurora lets browsers and programs find each other, and connect over WebRTC.\n"
    "\n"
    "Usage: aurora-node [OPTION]...\n"
    "\n"
    "To try it, start two nodes on this machine. The second one joins the first:\n"
    "\n"
    "  aurora-node --name a --data /tmp/a\n"
    "  aurora-node --name b --data /tmp/b --bind 127.0.0.1:4748 \\\n"
    "              --http 127.0.0.1:4781 --seed 127.0.0.1:4747\n"
    "\n"
    "For a cluster of three hosts, run this on each, with its own name and address:\n"
    "\n"
    "  aurora-node --name eu-1 --data /var/lib/aurora --key-file /etc/aurora/keys \\\n"
    "              --bind 10.0.0.1:4747 --http 10.0.0.1:4780 --access write \\\n"
    "              --seed 10.0.0.1 --seed 10.0.0.2 --seed node3.example.net\n";

/* The options that most people need, each with a description of one line. */
static const char *const common_options[][2] = {
    {"name", "The node's unique name; by default, the host name."},
    {"data", "Where to keep the node's identity and registrations."},
    {"key-file", "The cluster key, from `aurora key new`."},
    {"bind", "The address for traffic between nodes (port 4747)."},
    {"advertise", "Where other nodes reach this one, if behind NAT."},
    {"seed", "A node to join; may be repeated."},
    {"http", "The address of the HTTP API (port 4780)."},
    {"access", "Which requests need an access token."},
    {"dns", "Run a DNS server at this address (port 4753)."},
    {"service", "A static service, such as \"db 10.0.0.5:5432\"."},
    {"config", "Read options from a file of `name = value` lines."},
};

static const char after[] =
    "\n"
    "Values: ADDR is an IP address, localhost, or an interface such as eth0. A port\n"
    "alone, such as 4790 or :4790, changes only the port. DURATION is a number of\n"
    "seconds, or has units, as in 500ms, 5m or 1h30m.\n"
    "\n"
    "Environment: every option can also be set as a variable, such as AURORA_KEY_FILE\n"
    "for --key-file. Separate several values with commas. The command line overrides\n"
    "the environment.\n"
    "\n"
    "Signals: on SIGTERM or SIGINT, the node leaves the cluster and stops; a second\n"
    "signal stops it immediately. SIGHUP reloads the log level and format, the seeds,\n"
    "the static services, the cluster keys, the certificate and the TURN secret.\n"
    "\n"
    "Exit status: 0 after a normal stop; 1 if the node failed (see its log); 2 for\n"
    "invalid options; 3 if another node is running with the same identity.\n";

/* Prints a word after a space, or on a new line if it does not fit. Returns the column after it. */
static size_t print_word(FILE *out, size_t column, const char *word, size_t len)
{
    if (column + 1 + len > COLUMNS) {
        fprintf(out, "\n%*s", INDENT, "");
        column = INDENT;
    }
    fprintf(out, " %.*s", (int)len, word);
    return column + 1 + len;
}

static void print_option(FILE *out, const struct option *option)
{
    char text[OPTION_TEXT_BYTES], preset[OPTION_TEXT_BYTES + 16];
    size_t column = (size_t)fprintf(out, "  --%s %s", option->name, option->value);

    if (column > INDENT)
        column = COLUMNS;
    else
        column += (size_t)fprintf(out, "%*s", (int)(INDENT - column), "");
    for (const char *word = option->about; *word != '\0'; word += strspn(word, " ")) {
        size_t len = strcspn(word, " ");

        column = print_word(out, column, word, len);
        word += len;
    }
    option_default(option, text);
    if (strcmp(text, "none") != 0 && text[0] != '\0') {
        snprintf(preset, sizeof preset, "(default: %s)", text);
        print_word(out, column, preset, strlen(preset));
    }
    fputc('\n', out);
}

void options_print_help(FILE *out, bool wants_all)
{
    fprintf(out, "%s\nCommon options\n", before);
    for (size_t i = 0; i < sizeof common_options / sizeof *common_options; i++) {
        const char *name = common_options[i][0];
        int column = fprintf(out, "  --%s %s", name, option_find(name)->value);

        fprintf(out, "%*s %s\n", INDENT - column, "", common_options[i][1]);
    }
    fputs("  --check                 Check the configuration, print a summary, and exit.\n"
          "\n"
          "`aurora-node --help=all` describes all options, as does --help in a pipe.\n",
          out);
    if (!wants_all)
        return;
    for (size_t i = 0; i < options_count; i++) {
        if (options[i].heading != NULL)
            fprintf(out, "\n%s\n", options[i].heading);
        print_option(out, &options[i]);
    }
    fprintf(out, "\n  %-*sLike --check, but fail if this machine cannot run it.\n", INDENT - 1,
            "--check=local");
    fprintf(out, "  %-*sPrint this help or the version, and exit.\n", INDENT - 1,
            "-h, --help, --version");
    fputs(after, out);
}

static void print_option_markdown(FILE *out, const struct option *option)
{
    char text[OPTION_TEXT_BYTES];
    const char *quote = option->absent != NULL ? "" : "`";

    fprintf(out, "\n#### `--%s %s`\n\n%s", option->name, option->value, option->about);
    if (option->kind != OPTION_OTHER && !option->is_path)
        fprintf(out, " It takes %s.", option_expected(option, text));
    if (option->is_live)
        fputs(" It can be reloaded without a restart.", out);
    option_default(option, text);
    fprintf(out, " Default: %s%s%s.\n", quote, text[0] != '\0' ? text : "\"\"", quote);
}

void options_print_markdown(FILE *out)
{
    for (size_t i = 0; i < options_count; i++) {
        if (options[i].heading != NULL)
            fprintf(out, "\n### %s\n", options[i].heading);
        print_option_markdown(out, &options[i]);
    }
}
