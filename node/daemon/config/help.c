// SPDX-License-Identifier: Apache-2.0
/* help.c - prints the text of aurora-node --help */
#include <string.h>

#include "node/daemon/config/options.h"

#define COLUMNS 80
#define INDENT  25 /* column where the option descriptions start */

static const char before[] =
    "aurora-node - one node of a registry of peers that has no central server\n"
    "\n"
    "Every node holds the whole registry and answers clients from its own memory.\n"
    "Nodes find each other through --seed, and then keep each other up to date by\n"
    "gossip over UDP.\n"
    "\n"
    "Usage: aurora-node [OPTION]...\n"
    "\n"
    "Try it: two nodes on this machine; the second one joins through the first.\n"
    "\n"
    "  aurora-node --name a --data /tmp/a\n"
    "  aurora-node --name b --data /tmp/b --bind 127.0.0.1:4748 \\\n"
    "              --http 127.0.0.1:4781 --seed 127.0.0.1:4747\n"
    "  curl -d '{\"peer_id\":\"p1\",\"address\":\"10.0.0.7\",\"port\":9000}' \\\n"
    "       http://127.0.0.1:4780/register\n"
    "  curl http://127.0.0.1:4781/discover\n"
    "\n"
    "On three hosts: the same on each, with its own name and address.\n"
    "\n"
    "  aurora-node --name eu-1 --data /var/lib/aurora --key-file /etc/aurora/keys \\\n"
    "              --bind 10.0.0.1:4747 --http 10.0.0.1:4780 --access write \\\n"
    "              --seed 10.0.0.1 --seed 10.0.0.2 --seed node3.example.net\n";

static const char after[] =
    "\n"
    "Signals: SIGTERM and SIGINT make the node leave the cluster and stop; a second\n"
    "one stops it at once. SIGHUP makes it read its log level and format, its seeds,\n"
    "its keys, its certificate and the secret of TURN servers again.\n"
    "\n"
    "Exit status: 0 stopped; 1 could not start or go on, the log says why; 2 wrong\n"
    "options; 3 another node runs with this node's identity.\n";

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
    if (strcmp(text, "none") != 0) {
        snprintf(preset, sizeof preset, "(default: %s)", text);
        print_word(out, column, preset, strlen(preset));
    }
    fputc('\n', out);
}

void options_print_help(FILE *out)
{
    fputs(before, out);
    for (size_t i = 0; i < options_count; i++) {
        if (options[i].heading != NULL)
            fprintf(out, "\n%s\n", options[i].heading);
        print_option(out, &options[i]);
    }
    fprintf(out, "\n  %-*ssay what the node would do, and end\n", INDENT - 1, "--check");
    fprintf(out, "  %-*sprint this text, or the version\n", INDENT - 1, "--help, --version");
    fputs(after, out);
}
