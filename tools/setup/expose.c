// SPDX-License-Identifier: Apache-2.0
/* expose.c - lets other machines reach the service, for `aurora invite --bind` and --advertise */
#include "tools/setup/expose.h"

#include <net/if.h>
#include <netdb.h>

#include "tools/client/json_text.h"
#include "tools/client/output.h"
#include "tools/setup/own_ip.h"
#include "tools/setup/service.h"

#define HTTP_PORT   4780
#define GOSSIP_PORT 4747
#define HTTP_MAX    16 /* HTTP_LISTENERS_MAX in node/http/limits.h */

struct opening {
    const json_t *report;
    FILE *added, *removed;
};

static void put_address(FILE *out, const char *option, const char *ip, long long port)
{
    bool is_usual = port == (strcmp(option, "http") == 0 ? HTTP_PORT : GOSSIP_PORT);
    fprintf(out, own_ip_is_v6(ip) ? "%s = [%s]" : "%s = %s", option, ip);
    if (!is_usual)
        fprintf(out, ":%lld", port);
    fputc('\n', out);
}

static long long port_of(const json_t *address)
{
    return json_integer_value(json_object_get(address, "port"));
}

/* Returns true if a socket that is bound to `host` receives what is sent to `ip`. */
static bool covers(const char *host, const char *ip)
{
    return strcmp(host, ip) == 0 ||
           (own_ip_is_wildcard(host) && own_ip_is_v6(host) == own_ip_is_v6(ip));
}

/* Returns true if a list of addresses covers `ip`, or any address but loopback if that is NULL. */
static bool list_covers(const json_t *list, const char *ip)
{
    const json_t *address;
    size_t i;
    json_array_foreach(list, i, address) {
        const char *host = json_text_in(address, "host");
        if (ip != NULL
                ? covers(host, ip)
                : own_ip_is_wildcard(host) || (!own_ip_is_loopback(host) && own_ip_exists(host)))
            return true;
    }
    return false;
}

/* Gossip listens on all addresses, so that it survives DHCP; the cluster's key protects it. A
 * `bind` that the user has chosen stays, unless this machine no longer has that address. */
static bool open_gossip(const struct opening *opening, const char *ip)
{
    const json_t *list = json_object_get(opening->report, "bind"), *address;
    const char *line = service_line(opening->report, "bind");
    size_t i;
    if (line == NULL) {
        fputs(own_ip_bind_lines(), opening->added);
        return true;
    }
    const char *first = json_text_in(json_array_get(list, 0), "host");
    bool is_both = json_array_size(list) == 1 && strcmp(first, "::") == 0;
    if (is_both || list_covers(list, own_ip_is_wildcard(ip) ? NULL : ip))
        return true;
    json_array_foreach(list, i, address) {
        const char *host = json_text_in(address, "host");
        if (own_ip_is_v6(host) != own_ip_is_v6(ip)) {
            put_address(opening->added, "bind", host, port_of(address));
        } else if (own_ip_is_loopback(host) || own_ip_exists(host)) {
            output_say(SERVICE_CONFIG " already sets `bind`, which limits gossip to %s; remove "
                                      "that line, and run this command again",
                       host);
            return false;
        }
    }
    put_address(opening->added, "bind", own_ip_is_v6(ip) ? "::" : "0.0.0.0",
                port_of(json_array_get(list, 0)));
    fputs("bind ", opening->removed);
    return true;
}

static bool is_absent(const char *host)
{
    return !own_ip_is_wildcard(host) && !own_ip_is_loopback(host) && !own_ip_exists(host);
}

/* The HTTP port opens only at the named address, because reading may need no token. It stays open
 * on loopback, where this machine's programs reach the node in every network. */
static void open_http(const struct opening *opening, const char *ip)
{
    const json_t *list = json_object_get(opening->report, "http"), *address;
    const json_t *first = json_array_get(list, 0);
    bool is_wildcard = own_ip_is_wildcard(ip);
    bool is_both = strcmp(ip, "::") == 0; /* as for aurora-node, "[::]" includes IPv4 */
    /* The node tolerates addresses that the machine has lost only if loopback comes first. */
    bool drops_absent = is_absent(json_text_in(first, "host")) || json_array_size(list) == HTTP_MAX;
    size_t i;
    if (list_covers(list, ip))
        return;
    if (service_line(opening->report, "http") != NULL && !is_wildcard && !drops_absent) {
        put_address(opening->added, "http", ip, port_of(first));
        return;
    }
    fputs("http ", opening->removed);
    const char *own = is_both || strcmp(ip, "0.0.0.0") == 0 || list_covers(list, "0.0.0.0")
                          ? "0.0.0.0"
                          : "127.0.0.1";
    put_address(opening->added, "http", own, port_of(first));
    if (strcmp(own, ip) != 0)
        put_address(opening->added, "http", ip, port_of(first));
    json_array_foreach(list, i, address) {
        /* A wildcard cannot share its port with the addresses that it covers. */
        const char *host = json_text_in(address, "host");
        bool is_covered =
            port_of(address) == port_of(first) && (covers(own, host) || covers(ip, host));
        if (!is_covered && !(drops_absent && is_absent(host)))
            put_address(opening->added, "http", host, port_of(address));
    }
}

/* Extracts the IP address from "IP" or "IP:PORT". Returns false for a host name. */
static bool advertised_ip(const char *value, char ip[INET6_ADDRSTRLEN])
{
    const char *colon = strrchr(value, ':');
    auto_free char *host = memory_format("%.*s", colon != NULL ? (int)(colon - value) : 0, value);
    return own_ip_parse(value, ip) || own_ip_parse(host, ip);
}

/* The node itself would start without the name, but an invitation that contains it cannot work. */
static bool name_resolves(const char *value)
{
    auto_free char *host = memory_own(strndup(value, strcspn(value, ":")));
    struct addrinfo *found;

    if (if_nametoindex(host) != 0)
        return true;
    int error = getaddrinfo(host, NULL, NULL, &found);
    if (error == 0)
        freeaddrinfo(found);
    else
        output_say("--advertise: \"%s\" cannot be resolved (%s), so nothing was changed", host,
                   gai_strerror(error));
    return error == 0;
}

/* A host name always counts, because it may resolve differently elsewhere, or later. */
static bool advertise_is_public(const char *advertise)
{
    char ip[INET6_ADDRSTRLEN];
    if (advertise == NULL)
        return false;
    if (advertised_ip(advertise, ip))
        return own_ip_is_public(ip);
    auto_free char *host = memory_own(strndup(advertise, strcspn(advertise, ":")));
    return if_nametoindex(host) == 0 || own_ip_interface_is_public(host);
}

/* A wildcard always counts, because it also covers the addresses that the machine gets later. */
bool expose_is_public(const char *bind, const char *advertise)
{
    char ip[INET6_ADDRSTRLEN];
    return advertise_is_public(advertise) || (bind != NULL && own_ip_parse(bind, ip) &&
                                              (own_ip_is_wildcard(ip) || own_ip_is_public(ip)));
}

/* With `access = write`, anyone who reaches the HTTP port can list all peers. Raising that setting
 * here would silently cut off readers without a token, such as Traefik and Prometheus. */
static bool access_permits(const json_t *report, const char *ip, const char *advertise)
{
    if (strcmp(json_text_in(report, "access"), "write") != 0 || !expose_is_public(ip, advertise))
        return true;
    bool is_advertised = advertise_is_public(advertise);
    auto_free char *settings = is_advertised ? memory_format("`advertise = %s`", advertise)
                                             : memory_format("`bind` and `http`");
    output_say("with `access = write`, anyone on the internet could list your peers and their "
               "labels at %s, so nothing was changed. Give tokens to readers such as Traefik and "
               "Prometheus (`aurora token new --can read`), set `access = all` in " SERVICE_CONFIG
               ", restart the node, and run this command again. To keep anonymous reads instead, "
               "use a private address, or set %s in that file, restart the node, and run `aurora "
               "invite` without options",
               is_advertised ? advertise : ip, settings);
    return false;
}

static void put_advertise(const struct opening *opening, const char *value)
{
    auto_free char *line = memory_format("advertise = %s", value);
    const char *present = service_line(opening->report, "advertise");
    if (present != NULL && strcmp(present, line) == 0)
        return;
    if (present != NULL)
        output_say("replacing `%s` in " SERVICE_CONFIG " with `%s`", present, line);
    fputs("advertise ", opening->removed);
    fprintf(opening->added, "%s\n", line);
}

static bool advertise_is_valid(const char *value)
{
    size_t len = strspn(value, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                               "-._:[]");
    char ip[INET6_ADDRSTRLEN];
    if (len == 0 || value[len] != '\0' ||
        (advertised_ip(value, ip) && (own_ip_is_loopback(ip) || own_ip_is_wildcard(ip)))) {
        output_say("--advertise: \"%s\" is not valid; expected a public IP address or host name, "
                   "with an optional UDP port",
                   value);
        return false;
    }
    return advertised_ip(value, ip) || name_resolves(value);
}

static bool bind_read(const char *bind, char ip[INET6_ADDRSTRLEN])
{
    if (!own_ip_parse(bind, ip) || own_ip_is_loopback(ip))
        output_say(
            "--bind: \"%s\" is not valid; expected an IP address of this machine that others "
            "can reach, without a port, or 0.0.0.0. For a host name, use --advertise",
            bind);
    else if (!own_ip_is_wildcard(ip) && !own_ip_exists(ip))
        output_say("--bind: this machine does not have the address %s. If a router or cloud "
                   "provider forwards it to this machine, use --advertise %s",
                   ip, bind);
    else
        return true;
    return false;
}

/* Chooses the HTTP address for --advertise without --bind: the advertised one if this machine has
 * it, or else the one to which a router would forward. */
static bool bind_choose(const char *advertise, char ip[INET6_ADDRSTRLEN])
{
    bool is_ip = advertised_ip(advertise, ip), is_v6 = is_ip && own_ip_is_v6(ip);
    if ((is_ip && own_ip_exists(ip)) || own_ip_default(is_v6, ip) ||
        (!is_ip && own_ip_default(true, ip)))
        return true;
    output_say("this machine has no default route, so add --bind with the local address to which "
               "%s is forwarded",
               advertise);
    return false;
}

/* Writes the address at which the HTTP port opens, if any, to `ip`, which must be empty. */
static bool opening_plan(const struct opening *opening, const char *bind, const char *advertise,
                         char ip[INET6_ADDRSTRLEN])
{
    char advertised[INET6_ADDRSTRLEN];
    const json_t *http = json_object_get(opening->report, "http");
    bool chooses = bind == NULL && !list_covers(http, NULL);
    if (bind == NULL && advertise == NULL)
        return true;
    if ((advertise != NULL && !advertise_is_valid(advertise)) ||
        (bind != NULL && !bind_read(bind, ip)) || (chooses && !bind_choose(advertise, ip)) ||
        !access_permits(opening->report, ip, advertise))
        return false;
    if (advertise != NULL)
        put_advertise(opening, advertise);
    bool is_v6 = bind == NULL && advertised_ip(advertise, advertised) && own_ip_is_v6(advertised);
    if (!open_gossip(opening, bind != NULL ? ip : is_v6 ? "::" : "0.0.0.0"))
        return false;
    if (chooses) {
        output_say("opening the HTTP port at %s; use --bind to add another address", ip);
        open_http(opening, ip);
    } else if (bind != NULL) {
        if (!own_ip_is_wildcard(ip) && list_covers(http, own_ip_is_v6(ip) ? "::" : "0.0.0.0"))
            output_say("the HTTP port is still open on all addresses; to restrict it, remove the "
                       "`http` lines from " SERVICE_CONFIG ", and run this command again");
        open_http(opening, ip);
    }
    return true;
}

bool expose_apply(const char *bind, const char *advertise)
{
    json_auto_t *report = service_read();
    auto_free char *added = NULL, *removed = NULL;
    char ip[INET6_ADDRSTRLEN] = "";
    size_t added_len, removed_len;
    if (report == NULL)
        return false;
    const struct opening opening = {report, memory_own(open_memstream(&added, &added_len)),
                                    memory_own(open_memstream(&removed, &removed_len))};
    fputc(' ', opening.removed);
    bool is_planned = opening_plan(&opening, bind, advertise, ip);
    bool lacks_access = service_line(report, "access") == NULL;
    bool protects_reads = lacks_access && expose_is_public(ip, advertise);
    if (protects_reads || (lacks_access && ftell(opening.added) > 0))
        fprintf(opening.added, "access = %s\n", protects_reads ? "all" : "write");
    fclose(opening.added);
    fclose(opening.removed);
    if (!is_planned || added_len == 0)
        return is_planned;
    const struct service_change change = {.command = "invite", .removed = removed, .added = added};
    enum service_result result = service_apply(report, &change);
    if (protects_reads && result != SERVICE_UNCHANGED)
        output_say(SERVICE_CONFIG " now has `access = all`, because %s may be reachable from the "
                                  "internet; clients need a token even to read",
                   advertise_is_public(advertise) ? advertise : ip);
    return result == SERVICE_RUNS;
}
