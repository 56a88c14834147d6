// SPDX-License-Identifier: Apache-2.0
/* spelling.c - finds typing mistakes in the names of a container's labels */
#include "tools/containers/spelling.h"

#include <string.h>
#include <strings.h>

#include "base/suggestion.h"

/* A shorter first part is as likely to be another program's name as a mistake. */
#define PROGRAM_MIN_BYTES 5

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* The words that may follow the beginning of a label, in which * stands for any one part. */
static const struct {
    const char *after;
    const char *const *words;
} vocabulary[] = {
    {"aurora.", WORDS("service", "port", "check", "check-failures", "weight")},
    {"traefik.",
     WORDS("enable", "http", "tcp", "udp", "tls", "tags", "docker", "swarm", "consulcatalog")},
    {"traefik.http.", WORDS("routers", "services", "middlewares", "serverstransports")},
    {"traefik.tcp.", WORDS("routers", "services", "middlewares", "serverstransports")},
    {"traefik.udp.", WORDS("routers", "services")},
    {"traefik.*.routers.*.", WORDS("rule", "rulesyntax", "entrypoints", "middlewares", "service",
                                   "priority", "tls", "observability", "parentrefs")},
    {"traefik.*.routers.*.tls.", WORDS("certresolver", "domains", "options", "passthrough")},
    {"traefik.*.services.*.", WORDS("loadbalancer", "weighted", "mirroring", "failover",
                                    "highestrandomweight", "middlewares")},
    {"traefik.*.services.*.loadbalancer.",
     WORDS("server", "sticky", "healthcheck", "passivehealthcheck", "passhostheader", "strategy",
           "responseforwarding", "serverstransport", "proxyprotocol", "terminationdelay")},
    {"traefik.*.services.*.loadbalancer.server.",
     WORDS("port", "scheme", "url", "weight", "preservepath", "tls")},
    {"traefik.*.middlewares.*.",
     WORDS("addprefix", "basicauth", "buffering", "chain", "circuitbreaker", "compress",
           "contenttype", "digestauth", "encodedcharacters", "errors", "forwardauth", "grpcweb",
           "headers", "inflightconn", "inflightreq", "ipallowlist", "ipwhitelist",
           "passtlsclientcert", "plugin", "ratelimit", "redirectregex", "redirectscheme",
           "replacepath", "replacepathregex", "retry", "stripprefix", "stripprefixregex")},
};

const char *spelling_after(const char *label, const char *pattern)
{
    for (; *pattern != '\0'; pattern++) {
        if (*pattern == '*')
            label += strcspn(label, ".");
        else if (strncasecmp(pattern, label++, 1) != 0)
            return NULL;
    }
    return label;
}

/* Compares the first part of `text`, without an index such as [0], with the words. */
static struct spelling spelling_of_part(const char *text, const char *const *words)
{
    struct spelling spelling = {0};
    size_t len = strcspn(text, ".[");

    if (len >= sizeof spelling.typed)
        len = sizeof spelling.typed - 1;
    memcpy(spelling.typed, text, len);
    struct suggestion suggestion = suggestion_begin(spelling.typed);
    for (; *words != NULL; words++) {
        if (strcasecmp(*words, spelling.typed) == 0)
            return spelling;
        suggestion_offer(&suggestion, *words);
    }
    spelling.is_unknown = true;
    spelling.meant = suggestion.best;
    return spelling;
}

/* A word that is far from all known ones may come from a later release of Traefik, so only a near
 * miss breaks the routing. Traefik ignores labels that do not begin with one of its protocols. */
struct spelling spelling_check(const char *label)
{
    struct spelling spelling = spelling_of_part(label, WORDS("aurora", "traefik"));

    if (spelling.is_unknown) {
        spelling.is_unknown = spelling.meant != NULL && strlen(spelling.typed) >= PROGRAM_MIN_BYTES;
        return spelling;
    }
    for (size_t i = 0; i < sizeof vocabulary / sizeof *vocabulary && !spelling.is_unknown; i++) {
        const char *rest = spelling_after(label, vocabulary[i].after);

        if (rest == NULL)
            continue;
        spelling = spelling_of_part(rest, vocabulary[i].words);
        spelling.breaks_routing =
            spelling.meant != NULL && spelling_after(vocabulary[i].after, "traefik.*.") != NULL;
    }
    return spelling;
}
