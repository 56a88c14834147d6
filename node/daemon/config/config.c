// SPDX-License-Identifier: Apache-2.0
/* config.c - reads the daemon's configuration from the command line and from a file with the same
 * options */
#include "node/daemon/config/config.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/digits.h"
#include "base/input.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "node/daemon/config/options.h"
#include "node/http/http_capacity.h"
#include "node/system/file.h"
#include "node/system/net.h"

#define NAME_MAX_BYTES 64
/* maximum length of an option's value; enough for NETWORKS_MAX IPv6 networks */
#define VALUE_MAX_BYTES 12288
/* Maximum edit distance at which an error message suggests a known option instead of a misspelt
 * one. */
#define TYPING_MISTAKES 2

/* Parser state for one source: the command line or the file. The first value of a list option in a
 * source replaces the values from earlier sources. */
struct reader {
    struct node_config *config;
    const char *source; /* prefix for error messages: "FILE:12: " or "--" */
    uint64_t begun;     /* bit set of the options seen in this source */
    char *error;
};

/* Formats the error message. Returns false, so that callers can return the result. */
static bool __attribute__((format(printf, 2, 3)))
refuse(char error[ERROR_MAX_BYTES], const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(error, ERROR_MAX_BYTES, format, arguments);
    va_end(arguments);
    return false;
}

/* --- Endpoints --- */

static bool is_host_name(const char *text, size_t len)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";

    return len > 0 && len <= CONFIG_HOST_MAX_BYTES && text[0] != '-' &&
           strspn(text, allowed) >= len;
}

bool config_parse_endpoint(const char *text, struct config_endpoint *endpoint)
{
    struct addr addr;
    uint64_t port = CONFIG_GOSSIP_PORT;
    char host[NET_TEXT_BYTES];
    const char *colon = strchr(text, ':');
    size_t len = colon != NULL ? (size_t)(colon - text) : strlen(text);

    if (net_parse(text, CONFIG_GOSSIP_PORT, &addr)) {
        snprintf(endpoint->host, sizeof endpoint->host, "%s", net_host_text(&addr, host));
        endpoint->port = addr.port;
        return addr.port != 0;
    }
    /* Treat an invalid address such as "10.0.0.300" as a typo, not as a host name. */
    if (!is_host_name(text, len) || strspn(text, "0123456789.") >= len)
        return false;
    if (colon != NULL && (!digits_read(span_of_text(colon + 1), UINT16_MAX, &port) || port == 0))
        return false;
    memcpy(endpoint->host, text, len);
    endpoint->host[len] = '\0';
    endpoint->port = (uint16_t)port;
    return true;
}

/* --- Names --- */

/* Returns the Levenshtein distance, or a large value if a name is longer than 31 bytes. */
static size_t distance(const char *a, const char *b)
{
    size_t row[32], a_len = strlen(a), b_len = strlen(b);

    if (a_len > 31 || b_len > 31)
        return 32;
    for (size_t j = 0; j <= b_len; j++)
        row[j] = j;
    for (size_t i = 1; i <= a_len; i++) {
        size_t diagonal = row[0];

        row[0] = i;
        for (size_t j = 1; j <= b_len; j++) {
            size_t best = diagonal + (tolower(a[i - 1]) != tolower(b[j - 1]));

            diagonal = row[j];
            best = row[j] + 1 < best ? row[j] + 1 : best;
            row[j] = row[j - 1] + 1 < best ? row[j - 1] + 1 : best;
        }
    }
    return row[b_len];
}

static bool refuse_unknown(const struct reader *reader, const char *name)
{
    const char *nearest = NULL;
    size_t nearest_distance = TYPING_MISTAKES + 1;

    for (size_t i = 0; i < options_count; i++) {
        size_t d = distance(name, options[i].name);

        if (d < nearest_distance) {
            nearest_distance = d;
            nearest = options[i].name;
        }
    }
    return refuse(reader->error, "%s%.64s: there is no such option%s%s%s (--help shows all)",
                  reader->source, name, nearest ? "; did you mean " : "", nearest ? nearest : "",
                  nearest ? "?" : "");
}

static bool reader_set(struct reader *reader, const char *name, struct span text)
{
    const struct option *option = option_find(name);
    char expected[OPTION_TEXT_BYTES], value[VALUE_MAX_BYTES];

    if (option == NULL)
        return refuse_unknown(reader, name);
    text = input_trim(text);
    if (!utf8_is_valid(text) || memchr(text.data, '\0', text.len) != NULL)
        return refuse(reader->error, "%s%s: the value is not text in UTF-8", reader->source, name);
    if (text.len >= sizeof value)
        return refuse(reader->error, "%s%s: the value is longer than any can be", reader->source,
                      name);
    memcpy(value, text.data, text.len);
    value[text.len] = '\0';
    uint64_t bit = UINT64_C(1) << (option - options);
    bool is_first = (reader->begun & bit) == 0;

    reader->begun |= bit;
    if (option->is_for_all)
        reader->config->limits.spares_loopback = false;
    if (option_set(option, reader->config, value, is_first))
        return true;
    return refuse(reader->error, "%s%s: \"%.100s\" is %s; expected %s", reader->source, name,
                  reader->config->refused,
                  reader->config->is_one_too_many ? "one too many" : "not valid",
                  option_expected(option, expected));
}

/* --- The configuration file --- */

/* Returns true for --config, which the configuration file itself must not contain. */
static bool is_config(const char *name)
{
    return strcasecmp(name, "config") == 0;
}

/* Extracts the value from the text after "=", without quotes or a trailing comment. */
static bool value_read(struct reader *reader, const char *name, struct span *value)
{
    struct span text = input_trim(*value);
    bool is_quoted = text.len > 0 && (text.data[0] == '"' || text.data[0] == '\'');
    const uint8_t *end = is_quoted ? memchr(text.data + 1, text.data[0], text.len - 1) : NULL;

    if (!is_quoted) {
        *value = input_without_comment(text);
        return true;
    }
    if (end != NULL) {
        *value = span_of(text.data + 1, (size_t)(end - text.data) - 1);
        text = input_trim(span_of(end + 1, text.len - value->len - 2));
    }
    return (end != NULL && (text.len == 0 || text.data[0] == '#')) ||
           refuse(reader->error, "%s%s: a quote that begins the value must end it", reader->source,
                  name);
}

static bool reader_line(struct reader *reader, struct span line)
{
    const uint8_t *equals = memchr(line.data, '=', line.len);
    size_t name_len = equals != NULL ? (size_t)(equals - line.data) : 0;
    char name[NAME_MAX_BYTES];

    if (equals == NULL)
        return refuse(reader->error, "%s\"%.*s\" is not valid; expected `option = value`",
                      reader->source, (int)(line.len < 64 ? line.len : 64), (char *)line.data);
    struct span value = span_of(equals + 1, line.len - name_len - 1);
    struct span name_text = input_trim(span_of(line.data, name_len));
    snprintf(name, sizeof name, "%.*s", (int)name_text.len, (const char *)name_text.data);
    if (is_config(name))
        return refuse(reader->error, "%sconfig: only the command line may name a file",
                      reader->source);
    return value_read(reader, name, &value) && reader_set(reader, name, value);
}

bool config_parse_text(struct node_config *config, const char *name, const char *text, size_t len,
                       char error[ERROR_MAX_BYTES])
{
    char source[CONFIG_PATH_MAX_BYTES + 32];
    struct reader reader = {config, source, 0, error};
    struct input_lines lines = {.rest = span_of(text, len)};
    struct span line;

    if (input_is_utf16(lines.rest))
        return refuse(error, "%.300s:1: the file is in UTF-16; save it as UTF-8", name);
    while (input_lines_next(&lines, &line)) {
        snprintf(source, sizeof source, "%s:%zu: ", name, lines.number);
        if (!reader_line(&reader, line))
            return false;
    }
    return true;
}

static bool config_parse_file(struct node_config *config, char error[ERROR_MAX_BYTES])
{
    char *text = mem_alloc(CONFIG_FILE_MAX_BYTES);
    ssize_t len = file_read(AT_FDCWD, config->file, text, CONFIG_FILE_MAX_BYTES);
    bool is_right;

    if (len < 0)
        is_right = refuse(error, "--config: cannot read %.300s: %s", config->file, strerror(errno));
    else if (len == CONFIG_FILE_MAX_BYTES)
        is_right = refuse(error, "--config: %.300s is larger than %d bytes", config->file,
                          CONFIG_FILE_MAX_BYTES - 1);
    else
        is_right = config_parse_text(config, config->file, text, (size_t)len, error);
    mem_free(text);
    return is_right;
}

/* --- The command line --- */

/* Reads "--name value" or "--name=value" at argv[*at], and moves *at past it. */
static bool next_option(int argc, char **argv, int *at, char name[NAME_MAX_BYTES],
                        const char **value, char error[ERROR_MAX_BYTES])
{
    const char *word = argv[(*at)++];
    size_t len = strcspn(word, "=");

    if (strncmp(word, "--", 2) != 0 || len < 3 || len - 2 >= NAME_MAX_BYTES)
        return refuse(
            error, "\"%.100s\" is not an option; options look like --name NAME (--help shows all)",
            word);
    memcpy(name, word + 2, len - 2);
    name[len - 2] = '\0';
    *value = word[len] == '=' ? word + len + 1 : *at < argc ? argv[(*at)++] : NULL;
    return *value != NULL || refuse(error, "--%s: its value is missing (--help shows all)", name);
}

/* Called twice: first parses only --config, then all other options. The caller reads the
 * configuration file in between, so that the command line overrides it. */
static enum config_outcome parse_command_line(struct node_config *config, int argc, char **argv,
                                              bool is_for_file, char *error)
{
    struct reader reader = {config, "--", 0, error};
    char name[NAME_MAX_BYTES];
    const char *value = NULL;

    for (int at = 1; at < argc;) {
        if (strcmp(argv[at], "--help") == 0) {
            options_print_help(stdout);
            return CONFIG_SHOWN;
        }
        if (strcmp(argv[at], "--version") == 0)
            return CONFIG_VERSION;
        if (strcmp(argv[at], "--check") == 0) {
            config->is_check = true;
            at++;
            continue;
        }
        if (!next_option(argc, argv, &at, name, &value, error))
            return CONFIG_WRONG;
        if (is_for_file == is_config(name) && !reader_set(&reader, name, span_of_text(value)))
            return CONFIG_WRONG;
    }
    return CONFIG_RUN;
}

/* --- The whole configuration --- */

void config_defaults(struct node_config *config)
{
    char host[256] = "";

    memset(config, 0, sizeof *config);
    /* no limits for clients on this machine, unless the user sets one */
    config->limits.spares_loopback = true;
    for (size_t i = 0; i < options_count; i++)
        option_set_default(&options[i], config);
    /* option_set_default above has set this flag, but it must only be true if the user gives
     * --cors-origin. */
    config->has_cors_origin = false;
    if (gethostname(host, sizeof host - 1) != 0 ||
        !option_set(option_find("name"), config, host, true))
        memcpy(config->name, "aurora", sizeof "aurora");
}

static bool is_any_ipv6(const struct addr *list, size_t count)
{
    return count == 1 && list[0].family == ADDR_IPV6 && net_is_wildcard(&list[0]);
}

/* If the only address is "[::]", adds the IPv4 wildcard, because users expect "[::]" to accept IPv4
 * as well. Gossip uses only the address families that --advertise contains. */
static void open_both_families(struct node_config *config)
{
    const struct addr *advertise = config->advertise;
    size_t advertise_count = config->advertise_count;

    if (is_any_ipv6(config->http, config->http_count)) {
        config->http[1] = (struct addr){.family = ADDR_IPV4, .port = config->http[0].port};
        config->http_count = 2;
    }
    if (is_any_ipv6(config->stun, config->stun_count)) {
        config->stun[1] = (struct addr){.family = ADDR_IPV4, .port = config->stun[0].port};
        config->stun_count = 2;
    }
    if (is_any_ipv6(config->dns, config->dns_count)) {
        config->dns[1] = (struct addr){.family = ADDR_IPV4, .port = config->dns[0].port};
        config->dns_count = 2;
    }
    if (!is_any_ipv6(config->bind, config->bind_count) ||
        net_of_family(advertise, advertise_count, ADDR_IPV4) == NULL)
        return;
    if (net_of_family(advertise, advertise_count, ADDR_IPV6) != NULL)
        config->bind[config->bind_count++] = config->bind[0];
    config->bind[config->bind_count - 1].family = ADDR_IPV4;
}

/* Lowers the connection limits to fit the limit on file descriptors. A single IP address may use at
 * most three quarters of them, so that others can still connect. */
static void fit_connections(struct node_config *config)
{
    uint32_t most = http_capacity_here(config->http_threads).connections;

    if (config->http_connections_max <= most)
        return;
    config->http_connections_max = most;
    if (config->http_connections_per_address_max > most - most / 4)
        config->http_connections_per_address_max = most - most / 4;
}

bool config_check(const struct node_config *config, char error[ERROR_MAX_BYTES])
{
    char text[NET_TEXT_BYTES];

    assert(config->bind_count >= 1 && config->http_count >= 1);
    if ((config->tls_cert[0] == '\0') != (config->tls_key[0] == '\0'))
        return refuse(error, "--tls-cert and --tls-key belong together: %s is missing",
                      config->tls_cert[0] == '\0' ? "--tls-cert" : "--tls-key");
    if (config->access != ACCESS_OPEN && config->key_file[0] == '\0')
        return refuse(error, "--access needs --key-file: without a key of the cluster's own, "
                             "everybody could make tokens; `aurora key new` makes one");
    for (size_t i = 0; i < config->dns_count; i++)
        if (config->access == ACCESS_ALL && !net_is_loopback(&config->dns[i]))
            return refuse(error,
                          "--dns %s answers everybody, since DNS knows no tokens, and --access all "
                          "is to prevent that: use --dns 127.0.0.1, for programs on this host",
                          net_text(&config->dns[i], text));
    for (size_t i = 0; i < config->bind_count; i++) {
        const struct addr *addr = &config->bind[i];

        if (!net_is_wildcard(addr) ||
            net_of_family(config->advertise, config->advertise_count, addr->family) != NULL)
            continue;
        return refuse(
            error,
            "--bind %s listens on every address, but other nodes need one to send to: add "
            "--advertise with an address of this host that they can reach",
            net_text(addr, text));
    }
    for (size_t i = 0; i < config->advertise_count; i++) {
        const struct addr *addr = &config->advertise[i];

        if (net_of_family(config->bind, config->bind_count, addr->family) != NULL)
            continue;
        return refuse(error, "--advertise %s needs a --bind of the same family: add --bind %s",
                      net_host_text(addr, text), addr->family == ADDR_IPV6 ? "[::]" : "0.0.0.0");
    }
    return true;
}

enum config_outcome config_parse(struct node_config *config, int argc, char **argv,
                                 char error[ERROR_MAX_BYTES])
{
    error[0] = '\0';
    config_defaults(config);
    enum config_outcome outcome = parse_command_line(config, argc, argv, true, error);
    if (outcome != CONFIG_RUN)
        return outcome;
    if (config->file[0] != '\0' && !config_parse_file(config, error))
        return CONFIG_WRONG;
    outcome = parse_command_line(config, argc, argv, false, error);
    if (outcome != CONFIG_RUN)
        return outcome;
    open_both_families(config);
    fit_connections(config);
    if (!config_check(config, error))
        return CONFIG_WRONG;
    return config->is_check ? CONFIG_CHECK : CONFIG_RUN;
}

bool config_is_nearby(const struct node_config *config)
{
    return config->nearby == NEARBY_ON ||
           (config->nearby == NEARBY_IF_KEYED && config->key_file[0] != '\0');
}

const char *config_changed(const struct node_config *was, const struct node_config *now,
                           char out[ERROR_MAX_BYTES])
{
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < options_count; i++)
        if (!options[i].is_live && was->option_hashes[i] != now->option_hashes[i])
            len += (size_t)snprintf(out + len, ERROR_MAX_BYTES - len, "%s%s", len > 0 ? ", " : "",
                                    options[i].name);
    assert(len < ERROR_MAX_BYTES);
    return out;
}
