// SPDX-License-Identifier: Apache-2.0
/* settings.c - the generator's options */
#include "tests/bench/pages/page.h"

#include <arpa/inet.h>
#include <err.h>
#include <getopt.h>
#include <limits.h>
#include <string.h>

#define USAGE                                                                                 \
    "Usage: bench-pages --endpoints IP:PORT,... --slots N [OPTION...]\n"                      \
    "  --slots N               how many pages this process keeps open\n"                      \
    "  --server aurora|peerjs  the protocol: Aurora's own, or that of PeerJS\n"               \
    "  --tls                   use TLS, without verifying the certificate\n"                  \
    "  --host NAME             the site's name\n"                                             \
    "  --max-keepalive-ms N    the client's option maxKeepaliveMs (default: 10000)\n"         \
    "  --source IP             the first of the pages' own addresses\n"                       \
    "  --sources N             how many such addresses there are (default: 131000)\n"         \
    "  --shared FILE           a new file through which several processes know their pages\n" \
    "  --first-slot N          where this process's slots start among those of all\n"         \
    "  --total-slots N         the slots of all processes\n"                                  \
    "  --seed N                for random choices\n"                                          \
    "  --constants             print the constants taken from the client, and exit\n"

struct settings settings = {
    .host = "discovery.example.net", .max_keepalive_ms = 10000, .source_count = 131000};

static unsigned parse_number(const char *name, const char *text, unsigned least, unsigned most)
{
    char *end;
    unsigned long number = strtoul(text, &end, 10);
    if (end == text || *end || number < least || number > most)
        errx(2, "--%s: \"%s\" is not a number from %u to %u", name, text, least, most);
    return (unsigned)number;
}

static struct in_addr parse_address(const char *name, const char *text)
{
    struct in_addr address;
    if (inet_pton(AF_INET, text, &address) != 1)
        errx(2, "--%s: \"%s\" is not an IPv4 address", name, text);
    return address;
}

static void parse_endpoints(char *list)
{
    for (char *port; (port = strsep(&list, ","));) {
        const char *address = strsep(&port, ":");
        if (!port || settings.endpoint_count == ENDPOINTS_MAX)
            errx(2, "--endpoints: expected up to %d of IP:PORT", ENDPOINTS_MAX);
        settings.endpoints[settings.endpoint_count++] = (struct sockaddr_in){
            .sin_family = AF_INET,
            .sin_addr = parse_address("endpoints", address),
            .sin_port = htons((uint16_t)parse_number("endpoints", port, 1, UINT16_MAX)),
        };
    }
}

static void apply_option(int letter, const char *name, char *value)
{
    switch (letter) {
    case 'e': parse_endpoints(value); break;
    case 'n': settings.slot_count = parse_number(name, value, 1, SLOTS_MAX); break;
    case 't': settings.uses_tls = true; break;
    case 'h': settings.host = value; break;
    case 'k': settings.max_keepalive_ms = parse_number(name, value, QUIET_MS, 15000); break;
    case 'a': settings.first_source = ntohl(parse_address(name, value).s_addr); break;
    case 'A': settings.source_count = parse_number(name, value, 1, UINT_MAX); break;
    case 'f': settings.shared_path = value; break;
    case 'F': settings.first_slot = parse_number(name, value, 0, SLOTS_MAX); break;
    case 'N': settings.total_slots = parse_number(name, value, 1, SLOTS_MAX); break;
    case 'r': settings.seed = parse_number(name, value, 0, UINT_MAX); break;
    case 's':
        settings.is_peerjs = strcmp(value, "peerjs") == 0;
        if (!settings.is_peerjs && strcmp(value, "aurora") != 0)
            errx(2, "--server: \"%s\" is neither aurora nor peerjs", value);
        break;
    case 'c': client_rules_print(); exit(0);
    default: errx(2, "unknown option\n" USAGE);
    }
}

void settings_parse(int argc, char **argv)
{
    static const struct option options[] = {
        {"endpoints", required_argument, NULL, 'e'},
        {"slots", required_argument, NULL, 'n'},
        {"server", required_argument, NULL, 's'},
        {"tls", no_argument, NULL, 't'},
        {"host", required_argument, NULL, 'h'},
        {"max-keepalive-ms", required_argument, NULL, 'k'},
        {"source", required_argument, NULL, 'a'},
        {"sources", required_argument, NULL, 'A'},
        {"shared", required_argument, NULL, 'f'},
        {"first-slot", required_argument, NULL, 'F'},
        {"total-slots", required_argument, NULL, 'N'},
        {"seed", required_argument, NULL, 'r'},
        {"constants", no_argument, NULL, 'c'},
        {0},
    };
    for (int letter, index = 0; (letter = getopt_long(argc, argv, "", options, &index)) != -1;)
        apply_option(letter, options[index].name, optarg);
    if (optind < argc || !settings.endpoint_count || !settings.slot_count)
        errx(2, "expected --endpoints and --slots, and only options\n" USAGE);
    if (!settings.total_slots)
        settings.total_slots = settings.slot_count;
    if (settings.first_slot + settings.slot_count > settings.total_slots)
        errx(2, "--total-slots: must be at least --first-slot plus --slots");
    if (strlen(settings.host) > 253)
        errx(2, "--host: longer than 253 bytes");
    settings.ttl_seconds = crowd_ttl_seconds(settings.max_keepalive_ms);
}
