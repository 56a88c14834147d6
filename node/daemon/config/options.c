// SPDX-License-Identifier: Apache-2.0
/* options.c - the table of the daemon's options, with their names, values, defaults and
 * descriptions */
#include "node/daemon/config/options.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/digits.h"
#include "base/fnv.h"
#include "base/input.h"
#include "base/mem.h"
#include "base/text.h"
#include "node/system/net.h"

/* --- Common types of values --- */

static bool take_text(char *out, uint32_t least, uint32_t most, const char *value)
{
    if (!text_is_clean(span_of_text(value), least, most))
        return false;
    memcpy(out, value, strlen(value) + 1);
    return true;
}

static bool take_number(uint32_t *out, uint32_t least, uint32_t most, const char *value)
{
    uint64_t number;

    if (!input_number(span_of_text(value), most, &number) || number < least)
        return false;
    *out = (uint32_t)number;
    return true;
}

/* Parses seconds with at most three decimals, and stores them as milliseconds. */
static bool take_seconds(uint32_t *out_ms, uint32_t least_ms, uint32_t most_ms, const char *value)
{
    static const unsigned unit_ms[] = {0, 100, 10, 1};
    const char *point = value + strcspn(value, ".");
    size_t decimals = *point == '.' ? strlen(point + 1) : 0;
    uint64_t whole_s, part = 0;

    if (!digits_read(span_of(value, (size_t)(point - value)), most_ms / 1000, &whole_s) ||
        decimals > 3 || (decimals > 0 && !digits_read(span_of_text(point + 1), 999, &part)))
        return false;
    uint64_t ms = whole_s * 1000 + part * unit_ms[decimals];
    *out_ms = (uint32_t)ms;
    return ms >= least_ms && ms <= most_ms;
}

/* Adds an address to a list, which may hold one per address family. */
static bool take_addr(struct addr *list, size_t *count, uint16_t port, const char *value,
                      bool is_first)
{
    struct addr addr;

    if (!net_parse(value, port, &addr))
        return false;
    if (is_first)
        *count = 0;
    if (net_of_family(list, *count, addr.family) != NULL)
        return false;
    list[(*count)++] = addr; /* always fits: there is one slot per address family */
    return true;
}

/* --- Options with their own parser --- */

#define SETTER(option)                                                      \
    static bool set_##option(struct node_config *config, const char *value, \
                             bool is_first __attribute__((unused)))

SETTER(bind)
{
    return take_addr(config->bind, &config->bind_count, CONFIG_GOSSIP_PORT, value, is_first);
}

SETTER(advertise)
{
    return take_addr(config->advertise, &config->advertise_count, 0, value, is_first) &&
           !net_is_wildcard(&config->advertise[config->advertise_count - 1]);
}

SETTER(http)
{
    struct addr addr;

    if (is_first)
        config->http_count = 0;
    if (config->http_count == HTTP_LISTENERS_MAX || !net_parse(value, CONFIG_HTTP_PORT, &addr))
        return false;
    if (!addr_among(&addr, config->http, config->http_count))
        config->http[config->http_count++] = addr;
    return true;
}

SETTER(stun)
{
    return take_addr(config->stun, &config->stun_count, CONFIG_STUN_PORT, value, is_first);
}

SETTER(dns)
{
    return take_addr(config->dns, &config->dns_count, CONFIG_DNS_PORT, value, is_first);
}

SETTER(dns_domain)
{
    return dns_domain_read(value, &config->dns_domain);
}

SETTER(http_url)
{
    return take_text(config->http_url, 8, NODE_URL_MAX_BYTES, value) &&
           (strncmp(value, "http://", 7) == 0 || strncmp(value, "https://", 8) == 0) &&
           strchr(value, ' ') == NULL;
}

SETTER(seed)
{
    if (is_first)
        config->seed_count = 0;
    if (config->seed_count == SEEDS_MAX ||
        !config_parse_endpoint(value, &config->seeds[config->seed_count]))
        return false;
    config->seed_count++;
    return true;
}

static bool take_switch(bool *field, const char *value)
{
    *field = strcasecmp(value, "on") == 0;
    return *field || strcasecmp(value, "off") == 0;
}

SETTER(pages)
{
    return take_switch(&config->has_pages, value);
}

SETTER(nearby)
{
    bool is_on, is_valid = take_switch(&is_on, value);

    config->nearby = is_on ? NEARBY_ON : NEARBY_OFF;
    return is_valid;
}

SETTER(relay)
{
    static const char *const modes[] = {
        [RELAY_ON] = "on", [RELAY_LAST] = "last", [RELAY_OFF] = "off"};

    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++) {
        config->relay = (enum relay_mode)i;
        if (strcasecmp(value, modes[i]) == 0)
            return true;
    }
    return false;
}

SETTER(signalling)
{
    return take_switch(&config->has_signalling, value);
}

SETTER(access)
{
    static const char *const modes[] = {
        [ACCESS_OPEN] = "open", [ACCESS_WRITE] = "write", [ACCESS_ALL] = "all"};

    for (size_t i = 0; i < sizeof modes / sizeof modes[0]; i++) {
        if (strcasecmp(value, modes[i]) != 0)
            continue;
        config->access = (enum access_mode)i;
        return true;
    }
    return false;
}

SETTER(log_level)
{
    return log_level_parse(value, &config->log_level);
}

SETTER(log_format)
{
    bool is_json = strcasecmp(value, "json") == 0;

    config->log_format = is_json ? LOG_FORMAT_JSON : LOG_FORMAT_TEXT;
    return is_json || strcasecmp(value, "text") == 0;
}

/* Converts the origin to the form that browsers send: lower case, without the default port or a
 * trailing slash. Otherwise it would never match. */
SETTER(cors_origin)
{
    static const char *const schemes[][2] = {{"http://", ":80"}, {"https://", ":443"}};
    char *origin = config->cors_origin;

    config->has_cors_origin = true;
    if (!take_text(origin, 1, sizeof config->cors_origin - 1, value))
        return false;
    if (strcmp(origin, "*") == 0 || strcmp(origin, "null") == 0)
        return true;
    for (char *at = origin; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
        size_t scheme_len = strlen(schemes[i][0]), port_len = strlen(schemes[i][1]);
        size_t len = strlen(origin);

        if (strncmp(origin, schemes[i][0], scheme_len) != 0)
            continue;
        len -= origin[len - 1] == '/';
        if (len > port_len && memcmp(origin + len - port_len, schemes[i][1], port_len) == 0)
            len -= port_len;
        origin[len] = '\0';
        return len > scheme_len && strcspn(origin + scheme_len, "/ ,?#@") == len - scheme_len;
    }
    return false;
}

SETTER(trust_proxy)
{
    if (is_first)
        config->trusted_count = 0;
    config->knows_proxies = true;
    if (strcmp(value, "none") == 0)
        return true;
    if (config->trusted_count == NETWORKS_MAX ||
        !network_parse(value, &config->trusted[config->trusted_count]))
        return false;
    config->trusted_count++;
    return true;
}

SETTER(http_prefix)
{
    size_t len = strlen(value);

    if (is_first)
        config->http_prefix_count = 0;
    if (strcmp(value, "none") == 0)
        return is_first;
    if (len > 1 && value[len - 1] == '/')
        len--;
    if (config->http_prefix_count == CONFIG_PREFIXES_MAX || len < 2 ||
        len > CONFIG_PREFIX_MAX_BYTES || value[0] != '/' || strcspn(value, " ?#%\"\\") < len)
        return false;
    char *prefix = config->http_prefixes[config->http_prefix_count++];
    memcpy(prefix, value, len);
    prefix[len] = '\0';
    return text_is_clean(span_of_text(prefix), 2, CONFIG_PREFIX_MAX_BYTES);
}

/* --- The table --- */

#define FIELD(member) .field = offsetof(struct node_config, member)
#define TEXT(member, least_bytes)                             \
    .kind = OPTION_TEXT, FIELD(member), .least = least_bytes, \
    .most = sizeof((struct node_config *)0)->member - 1
#define NUMBER(member, least_number, most_number, usual_number)                       \
    .kind = OPTION_NUMBER, FIELD(member), .least = least_number, .most = most_number, \
    .usual = usual_number
#define SECONDS(member, least_ms, most_ms, usual_ms) \
    .kind = OPTION_SECONDS, FIELD(member), .least = least_ms, .most = most_ms, .usual = usual_ms
#define PATH    "a path of at most 1023 bytes"
#define ADDRESS "an IP address with an optional port, one per family"

const struct option options[] = {
    {"The node", "name", "NAME", "shown to people; each node of a cluster needs its own",
     .absent = "the host name", TEXT(name, 1)},
    {NULL, "zone", "ZONE", "where the node stands; shown to people and clients", .absent = "none",
     TEXT(zone, 0)},
    {NULL, "cluster", "NAME", "packets of other clusters are ignored", "aurora", TEXT(cluster, 1)},
    {NULL, "key-file", "FILE",
     "the cluster's keys, one on each line; `aurora key new` makes one. The first key seals "
     "packets, each of them opens packets. Without a key, everybody who knows the cluster's name "
     "can join",
     .absent = "none", .expected = PATH, .is_live = true, TEXT(key_file, 1)},
    {NULL, "data", "DIR",
     "keeps the node's identity, leases and known members over restarts, and holds the socket for "
     "`aurora join` and `aurora leave`. Without it the node has a new identity at every start",
     .absent = "none", .expected = PATH, TEXT(data, 1)},

    {"Addresses", "bind", "ADDR[:PORT]",
     "gossip, over UDP; port 0 is any free one. Give it twice for one IPv4 and one IPv6 address, "
     "such as [::1]:4747",
     "127.0.0.1:4747", .expected = ADDRESS ": 10.0.0.1:4747 or [::1]:4747", .is_list = true,
     .set = set_bind},
    {NULL, "advertise", "ADDR[:PORT]",
     "the address that other nodes use, if it is not that of --bind: behind a NAT, or with "
     "--bind 0.0.0.0",
     .absent = "the address of --bind",
     .expected = ADDRESS ", that others can reach: 192.0.2.7:4747", .is_list = true,
     .set = set_advertise},
    {NULL, "http", "ADDR[:PORT]",
     "the HTTP API; up to 16 times, and [::] alone also takes IPv4. After 127.0.0.1, others may be "
     "addresses that this machine has only in some networks",
     "127.0.0.1:4780", .expected = ADDRESS ": 127.0.0.1:4780 or [::1]:4780", .is_list = true,
     .set = set_http},
    {NULL, "http-url", "URL", "the URL that other nodes tell clients, if a proxy stands in front",
     .absent = "made from --http",
     .expected = "a URL of at most 128 bytes: http://node1.example.net:4780", .set = set_http_url},
    {NULL, "tls-cert", "FILE",
     "HTTPS in place of HTTP: the node's certificate, and those between it and its authority, in "
     "PEM. A new one is taken when the file changes",
     .absent = "none", .expected = PATH, TEXT(tls_cert, 1)},
    {NULL, "tls-key", "FILE",
     "the certificate's private key, in PEM without a password; it may be in the file of "
     "--tls-cert",
     .absent = "none", .expected = PATH, TEXT(tls_key, 1)},
    {NULL, "stun", "ADDR[:PORT]",
     "tells browsers which address their packets come from, over UDP at port 3478 unless you name "
     "another; otherwise as --bind",
     .absent = "off", .expected = ADDRESS ": 192.0.2.7:3478 or [::]:3478", .is_list = true,
     .set = set_stun},
    {NULL, "dns", "ADDR[:PORT]",
     "finds peers by DNS, over UDP and TCP at port 4753 unless you name another: printer.aurora. "
     "has the addresses of all printers. Nobody needs a token for it, so with --access all it must "
     "be a loopback address; otherwise as --bind",
     .absent = "off", .expected = ADDRESS ": 127.0.0.1:4753 or [::]:4753", .is_list = true,
     .set = set_dns},
    {NULL, "dns-domain", "NAME", "what the names in DNS end with", "aurora",
     .expected = "a domain of at most 36 letters, digits, dashes and dots: aurora.example.net",
     .set = set_dns_domain},
    {NULL, "seed", "HOST[:PORT]",
     "a node to join through, at port 4747 unless you name another; repeat it for more. Host "
     "names are resolved again and again, to all their addresses",
     .absent = "none",
     .expected = "a host name or IP address with an optional port, at most 16 of them: "
                 "node1.example.net:4747 or [fd00::1]:4747",
     .is_list = true, .is_live = true, .set = set_seed},
    {NULL, "nearby", "on|off",
     "without --seed, a node that is alone looks for its cluster on the local network, by "
     "multicast and broadcast to UDP port 4748. All nodes answer; none does so on loopback",
     .absent = "on with --key-file, otherwise off", .expected = "on or off", .set = set_nearby},
    {NULL, "relay", "on|last|off",
     "passes on what nodes send each other that cannot reach each other, up to 10 MB/s. `last` is "
     "for laptops and phones: only if no other node can",
     "on", .expected = "on, last or off", .set = set_relay},

    {"Clients", "access", "open|write|all",
     "what clients need a token for: nothing, all that changes something, or everything; "
     "`aurora token new` makes one. It needs --key-file",
     "open", .expected = "open, write or all", .set = set_access},
    {NULL, "ttl", "SECONDS",
     "a registration ends after this long without a heartbeat, unless it names another time",
     NUMBER(ttl_s, PEER_TTL_MIN_S, PEER_TTL_MAX_S, TTL_DEFAULT_S)},
    {NULL, "turn-secret-file", "FILE",
     "the secret that this node shares with TURN servers, for the credentials in /v1/ice",
     .absent = "none", .expected = PATH, .is_live = true, TEXT(turn_secret_file, 1)},
    {NULL, "http-prefix", "PATH",
     "the API also answers below this path; repeat it for more; `none` for none",
     "/dev, /staging, /prod",
     .expected = "a path of at most 64 bytes that begins with a slash, at most 8 of them: /dev",
     .is_list = true, .set = set_http_prefix},
    {NULL, "cors-origin", "ORIGIN",
     "web pages of this origin may call the API; null is that of pages from files. Unless it is "
     "given, a node that only its own machine reaches, and that has no --access, lets pages of "
     "other sites do no more than read",
     "*", .expected = "* or one origin, without a path: https://app.example.net", .says_more = true,
     .set = set_cors_origin},
    {NULL, "pages", "on|off",
     "the console at /, the simulator at /sim, and the JavaScript client for pages", "on",
     .expected = "on or off", .set = set_pages},
    {NULL, "signalling", "on|off",
     "browsers that use PeerJS, y-webrtc or WebTorrent meet through /peerjs, /y-webrtc and "
     "/tracker",
     "on", .expected = "on or off", .set = set_signalling},
    {NULL, "http-threads", "N",
     "threads that answer clients; each holds the registry in memory once more",
     NUMBER(http_threads, 1, HTTP_THREADS_MAX, 1)},
    {NULL, "client-requests", "N",
     "a second, from one address or with one access token: more get 429. 0 is no limit. Programs "
     "on the node's own machine have none, unless one of these three is given",
     .is_for_all = true, .says_more = true,
     NUMBER(limits.per_second[RATE_REQUESTS], 0, 1000000, 10000)},
    {NULL, "client-registrations", "N", "of these, registrations", .is_for_all = true,
     .says_more = true, NUMBER(limits.per_second[RATE_REGISTRATIONS], 0, 1000000, 5000)},
    {NULL, "client-messages", "N", "and messages to peers and groups, and jobs for peers",
     .is_for_all = true, .says_more = true,
     NUMBER(limits.per_second[RATE_MESSAGES], 0, 1000000, 5000)},
    {NULL, "trust-proxy", "NETWORK",
     "proxies in this network, such as 10.0.0.0/8, say truly who their clients are: by "
     "X-Forwarded-For, Forwarded, X-Real-IP or the PROXY protocol; repeat it for more. Say `none` "
     "if there are no proxies, and the node checks services on other hosts",
     .absent = "not known", .expected = "an address or a network, at most 256 of them: 10.0.0.0/8",
     .is_list = true, .set = set_trust_proxy},
    {NULL, "http-connections", "N", "connections of clients that may be open at once",
     NUMBER(http_connections_max, 1, 1000000, 4096)},
    {NULL, "http-connections-per-address", "N", "and how many of them from one address",
     NUMBER(http_connections_per_address_max, 1, 1000000, 1024)},

    {"Log and configuration", "log-level", "LEVEL", "debug, info, warning or error", "info",
     .is_live = true, .set = set_log_level},
    {NULL, "log-format", "FORMAT", "text or json", "text", .is_live = true, .set = set_log_format},
    {NULL, "config", "FILE",
     "a file with lines such as `name = eu-1`: these options without their dashes; # begins a "
     "comment. What the command line says wins",
     .absent = "none", .expected = PATH, TEXT(file, 1)},

    {"Timing, in seconds with fractions; rarely needed, and best the same on all nodes",
     "orphan-grace", "S",
     "the peers of a node that is gone stay visible for this long, so that their clients can find "
     "another node",
     SECONDS(orphan_grace_ms, 0, 86400000, ORPHAN_GRACE_MS)},
    {NULL, "probe-interval", "S", "between two probes of other members",
     SECONDS(probe_interval_ms, 50, 60000, PROBE_INTERVAL_MS)},
    {NULL, "suspicion-min", "S", "a suspect has at least this long to answer",
     SECONDS(suspicion_min_ms, 50, 600000, SUSPICION_MIN_MS)},
    {NULL, "forward-timeout", "S",
     "a peer's home has this long to answer a heartbeat that came to another node",
     SECONDS(forward_timeout_ms, 50, 60000, FORWARD_TIMEOUT_MS)},
    {NULL, "rejoin-interval", "S", "between two probes of dead members and of seeds",
     SECONDS(rejoin_interval_ms, 100, 3600000, OLD_MEMBER_PROBE_MS)},
    {NULL, "join-wait", "S",
     "when no seed has answered for this long, the node starts alone and keeps trying",
     SECONDS(join_wait_ms, 100, 600000, JOIN_ALONE_MS)},
};
const size_t options_count = sizeof options / sizeof options[0];
static_assert(sizeof options / sizeof options[0] <= CONFIG_OPTIONS_MAX, "room for each");
static_assert(NETWORKS_MAX == 256 && CONFIG_PREFIXES_MAX == 8 && SEEDS_MAX == 16,
              "as `expected` says");

/* --- Using the table --- */

const struct option *option_find(const char *name)
{
    for (size_t i = 0; i < options_count; i++) {
        if (strcasecmp(options[i].name, name) == 0)
            return &options[i];
    }
    return NULL;
}

/* Adds a value to an option's hash (FNV-1a), which config_changed uses to detect changes. */
static void option_hash_add(uint64_t *hash, const char *value, bool is_first)
{
    *hash = fnv64_add(is_first ? FNV64_START : *hash, span_of(value, strlen(value) + 1));
}

static bool set_one(const struct option *option, struct node_config *config, const char *value,
                    bool is_first)
{
    void *field = (char *)config + option->field;

    option_hash_add(&config->option_hashes[option - options], value, is_first);
    switch (option->kind) {
    case OPTION_TEXT: return take_text(field, option->least, option->most, value);
    case OPTION_NUMBER: return take_number(field, option->least, option->most, value);
    case OPTION_SECONDS: return take_seconds(field, option->least, option->most, value);
    case OPTION_OTHER: break;
    }
    return option->set(config, value, is_first);
}

/* Stores the rejected value for the error message. For a list, also checks whether the value itself
 * is valid: if so, the list has too many values. */
static bool option_refuse(const struct option *option, struct node_config *config,
                          const char *value, bool is_first)
{
    struct node_config *alone = mem_alloc(sizeof *alone);

    snprintf(config->refused, sizeof config->refused, "%.*s", CONFIG_HOST_MAX_BYTES, value);
    config->is_one_too_many = !is_first && set_one(option, alone, value, true);
    mem_free(alone);
    return false;
}

bool option_set(const struct option *option, struct node_config *config, const char *value,
                bool is_first)
{
    char item[CONFIG_HOST_MAX_BYTES + 16];
    const char *all = value;

    if (!option->is_list)
        return set_one(option, config, value, is_first) ||
               option_refuse(option, config, value, true);
    for (size_t len; is_first || *value != '\0'; is_first = false) {
        len = strcspn(value, ",");
        struct span text = input_trim(span_of(value, len));
        if (text.len >= sizeof item || (text.len == 0 && len < strlen(all)))
            return option_refuse(option, config, all, true);
        memcpy(item, text.data, text.len);
        item[text.len] = '\0';
        if (!set_one(option, config, item, is_first))
            return option_refuse(option, config, item, is_first);
        value += len + (value[len] == ',');
    }
    return true;
}

/* Writes seconds without trailing zeros, such as "1" or "0.05". */
static const char *seconds_text(uint32_t ms, char out[OPTION_TEXT_BYTES])
{
    int len = snprintf(out, OPTION_TEXT_BYTES, "%u.%03u", ms / 1000, ms % 1000);

    while (out[len - 1] == '0')
        len--;
    out[out[len - 1] == '.' ? len - 1 : len] = '\0';
    return out;
}

const char *option_default(const struct option *option, char out[OPTION_TEXT_BYTES])
{
    if (option->kind == OPTION_SECONDS)
        return seconds_text(option->usual, out);
    if (option->kind == OPTION_NUMBER)
        snprintf(out, OPTION_TEXT_BYTES, "%u", option->usual);
    else
        snprintf(out, OPTION_TEXT_BYTES, "%s", option->preset ? option->preset : option->absent);
    return out;
}

void option_set_default(const struct option *option, struct node_config *config)
{
    char text[OPTION_TEXT_BYTES];

    if (option->absent != NULL)
        return;
    bool is_set = option_set(option, config, option_default(option, text), true);
    assert(is_set);
    (void)is_set;
    if (option->says_more)
        /* Reset the hash to 0, which means "not set", so that a reload notices if somebody sets the
         * option explicitly to its default. */
        config->option_hashes[option - options] = 0;
}

const char *option_expected(const struct option *option, char out[OPTION_TEXT_BYTES])
{
    char least[OPTION_TEXT_BYTES], most[OPTION_TEXT_BYTES];

    if (option->expected != NULL || option->kind == OPTION_OTHER)
        return option->expected != NULL ? option->expected : option->about;
    if (option->kind == OPTION_TEXT)
        snprintf(out, OPTION_TEXT_BYTES, "%u to %u bytes of text without control characters",
                 option->least, option->most);
    else if (option->kind == OPTION_NUMBER)
        snprintf(out, OPTION_TEXT_BYTES, "a whole number from %u to %u", option->least,
                 option->most);
    else
        snprintf(out, OPTION_TEXT_BYTES, "seconds from %.20s to %.20s",
                 seconds_text(option->least, least), seconds_text(option->most, most));
    return out;
}
