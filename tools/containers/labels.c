// SPDX-License-Identifier: Apache-2.0
/* labels.c - converts a container and its labels to a registration, without any I/O */
#include "tools/containers/labels.h"

#include <stdarg.h>
#include <strings.h>
#include <time.h>

#include "base/digits.h"
#include "base/input.h"
#include "gossip/base/limits.h"
#include "tools/client/json_text.h"
#include "tools/containers/spelling.h"

#define NS_PER_S   INT64_C(1000000000)
#define PORT_LABEL "traefik.*.services.*.loadbalancer.server.port"
/* Leaves room for the member "revision", which container.c adds. */
#define METADATA_MAX_BYTES (PEER_METADATA_MAX_BYTES - 32)

struct conversion {
    const json_t *container, *owner;
    json_t *labels, *warnings;
};

/* A port of the host. `address` is NULL if the port is open on all of its addresses. */
struct binding {
    uint64_t port;
    const char *address;
};

__attribute__((format(printf, 2, 3))) static void labels_warn(const struct conversion *c,
                                                              const char *format, ...)
{
    auto_free char *text = NULL;
    va_list arguments;

    va_start(arguments, format);
    int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    if (len < 0)
        abort();
    json_array_append_new(c->warnings, json_string_nocheck(text));
}

static const char *text_or_empty(const json_t *value)
{
    return json_is_string(value) ? json_string_value(value) : "";
}

static bool label_is(const char *label, const char *pattern)
{
    const char *rest = spelling_after(label, pattern);

    return rest != NULL && *rest == '\0';
}

/* Returns the value of a label whose name may have any case, or NULL. */
static const char *label_find(json_t *labels, const char *name)
{
    const char *key;
    json_t *value;

    json_object_foreach(labels, key, value) {
        if (label_is(key, name))
            return text_or_empty(value);
    }
    return NULL;
}

/* Accepts the spellings that Traefik does. */
static bool label_is_boolean(const char *text, bool wanted)
{
    return text != NULL &&
           (strcasecmp(text, wanted ? "true" : "false") == 0 ||
            strcasecmp(text, wanted ? "t" : "f") == 0 || strcmp(text, wanted ? "1" : "0") == 0);
}

const char *labels_container_name(const json_t *container)
{
    const char *name = json_text_in(container, "Name");

    return name + (name[0] == '/');
}

int64_t labels_time_ns(const char *text)
{
    struct tm time = {0}, zone = {0};
    int64_t fraction_ns = 0, unit_ns = NS_PER_S;
    const char *rest = text != NULL ? strptime(text, "%Y-%m-%dT%H:%M:%S", &time) : NULL;

    if (rest != NULL && *rest == '.')
        for (rest++; *rest >= '0' && *rest <= '9'; rest++)
            fraction_ns += (*rest - '0') * (unit_ns /= 10);
    if (rest == NULL || strptime(rest, "%z", &zone) == NULL)
        return 0;
    int64_t seconds = timegm(&time) - zone.tm_gmtoff;
    return seconds > 0 && seconds < INT64_MAX / NS_PER_S ? seconds * NS_PER_S + fraction_ns : 0;
}

/* --- Which containers are registered --- */

/* `docker compose run` copies the service's labels to a container that is not one of its servers.
 */
static bool labels_are_one_off(json_t *labels)
{
    return label_is_boolean(label_find(labels, "com.docker.compose.oneoff"), true);
}

bool labels_select(const json_t *container)
{
    json_t *labels = labels_member(container, "Config", "Labels");

    return !labels_are_one_off(labels) &&
           (label_find(labels, "aurora.service") != NULL ||
            label_is_boolean(label_find(labels, "traefik.enable"), true));
}

/* Warns about labels that are misspelt or have no effect. Returns false if Traefik would reject the
 * labels: the newest container's apply to its whole service, so they must not reach the node. */
static bool labels_proofread(const struct conversion *c)
{
    const char *enable = label_find(c->labels, "traefik.enable"), *key, *idle = NULL;
    bool is_routable = true;
    json_t *value;

    json_object_foreach(c->labels, key, value) {
        struct spelling spelling = spelling_check(key);

        if (spelling.is_unknown && spelling.meant != NULL)
            labels_warn(c, "label %s is misspelt; did you mean \"%s\"?%s", key, spelling.meant,
                        spelling.breaks_routing ? " Its traefik.* labels are left out" : "");
        else if (spelling.is_unknown)
            labels_warn(c, "label %s is not known", key);
        else if ((enable == NULL && spelling_after(key, "traefik.*.routers.") != NULL) ||
                 (spelling_after(key, "aurora.") != NULL && !labels_select(c->container)))
            idle = key;
        is_routable = is_routable && !spelling.breaks_routing;
    }
    if (idle != NULL)
        labels_warn(c, "label %s has no effect without %s", idle,
                    spelling_after(idle, "aurora.") ? "aurora.service" : "traefik.enable=true");
    if (enable != NULL && !label_is_boolean(enable, true) && !label_is_boolean(enable, false))
        labels_warn(c, "label traefik.enable: \"%s\" is neither true nor false", enable);
    return is_routable && label_is_boolean(enable, true);
}

/* --- Ports --- */

const char *labels_network_owner(const json_t *container)
{
    return spelling_after(text_or_empty(labels_member(container, "HostConfig", "NetworkMode")),
                          "container:");
}

static bool has_host_network(const json_t *owner)
{
    return strcmp(text_or_empty(labels_member(owner, "HostConfig", "NetworkMode")), "host") == 0;
}

/* Ranks the addresses at which a port is published: IPv4 before IPv6, and loopback last. */
static int binding_rank(const char *address)
{
    bool is_loopback = strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;

    return (is_loopback ? 2 : 0) + (strchr(address, ':') != NULL ? 1 : 0);
}

/* Finds where the host publishes a port of the container. Its port is 0 if there is no such place.
 */
static struct binding binding_find(const json_t *owner, uint64_t port, const char *protocol)
{
    auto_free char *key = memory_format("%u/%s", (unsigned)port, protocol);
    const json_t *entry, *ports = labels_member(owner, "NetworkSettings", "Ports");
    struct binding best = {.port = has_host_network(owner) ? port : 0, .address = ""};
    size_t i;

    json_array_foreach(json_object_get(ports, key), i, entry) {
        struct binding next = {.address = json_text_in(entry, "HostIp")};

        if (digits_read(span_of_text(json_text_in(entry, "HostPort")), UINT16_MAX, &next.port) &&
            next.port > 0 &&
            (best.port == 0 || binding_rank(next.address) < binding_rank(best.address)))
            best = next;
    }
    if (best.address[strspn(best.address, "0.:")] == '\0')
        best.address = NULL;
    return best;
}

/* Labels name the container's own ports, and the registry gets the published ones. Warns if the
 * label's port is not published, and then returns the port 0. */
static struct binding binding_of_label(const struct conversion *c, const char *label,
                                       const char *text)
{
    bool is_udp = spelling_after(label, "traefik.udp.") != NULL;
    uint64_t port = 0;

    if (!digits_read(input_trim(span_of_text(text)), UINT16_MAX, &port) || port == 0) {
        labels_warn(c, "label %s: \"%s\" is not a port from 1 to 65535", label, text);
        return (struct binding){0};
    }
    struct binding binding = binding_find(c->owner, port, is_udp ? "udp" : "tcp");
    if (binding.port == 0)
        labels_warn(c, "label %s: port %u is not published; add `ports: [\"%u%s\"]`", label,
                    (unsigned)port, (unsigned)port, is_udp ? "/udp" : "");
    return binding;
}

static struct binding binding_of_lowest_port(const struct conversion *c)
{
    json_t *value, *ports = has_host_network(c->owner)
                                ? labels_member(c->container, "Config", "ExposedPorts")
                                : labels_member(c->owner, "NetworkSettings", "Ports");
    uint64_t lowest = 0, port;
    const char *key;

    json_object_foreach(ports, key, value) {
        struct span protocol = span_of_text(key);

        if (digits_read(take_until(&protocol, '/'), UINT16_MAX, &port) && port > 0 &&
            span_equal(protocol, span_of_text("tcp")) && (lowest == 0 || port < lowest) &&
            binding_find(c->owner, port, "tcp").port > 0)
            lowest = port;
    }
    if (lowest > 0)
        return binding_find(c->owner, lowest, "tcp");
    labels_warn(c, "label %s needs a published TCP port; add %s",
                label_find(c->labels, "aurora.service") ? "aurora.service" : "traefik.enable",
                has_host_network(c->owner) ? "the label aurora.port"
                                           : "one, as in `ports: [\"80\"]`");
    return (struct binding){0};
}

/* The peer's port is that of aurora.port, or else that of the first Traefik service by name, or
 * else the lowest published one. */
static struct binding binding_of_peer(const struct conversion *c)
{
    const char *own = label_find(c->labels, "aurora.port"), *first = NULL, *key;
    json_t *value;

    if (own != NULL)
        return binding_of_label(c, "aurora.port", own);
    json_object_foreach(c->labels, key, value) {
        if (label_is(key, PORT_LABEL) && spelling_after(key, "traefik.udp.") == NULL &&
            (first == NULL || strcmp(key, first) < 0))
            first = key;
    }
    return first != NULL ? binding_of_label(c, first, json_text_in(c->labels, first))
                         : binding_of_lowest_port(c);
}

/* --- Metadata --- */

/* Traefik checks one port of all of a service's servers, so that port cannot be translated for
 * each. Returns true for the labels of a check that would therefore reach another port of the host.
 */
static bool label_is_of_stray_check(const struct conversion *c, const char *key)
{
    const char *field = spelling_after(key, "traefik.*.services.*.loadbalancer.healthcheck.");
    auto_free char *label = field ? memory_format("%.*sport", (int)(field - key), key) : NULL;
    const char *text = label != NULL ? label_find(c->labels, label) : NULL;
    uint64_t port;

    if (text == NULL || !digits_read(input_trim(span_of_text(text)), UINT16_MAX, &port) ||
        binding_find(c->owner, port, "tcp").port == port)
        return false;
    if (label_is(key, label))
        labels_warn(c,
                    "label %s: Traefik's health check is left out; remove this label to check the "
                    "server's port, or add `ports: [\"%u:%u\"]`",
                    key, (unsigned)port, (unsigned)port);
    return true;
}

/* Returns the labels for Traefik, as they are apart from their ports. Returns NULL if a port is not
 * published, because Traefik would send requests to whatever has that port on the host. */
static json_t *labels_for_traefik(const struct conversion *c)
{
    json_auto_t *routing = json_pack("{s:s}", "traefik.enable", "true");
    const char *key;
    json_t *value;

    json_object_foreach(c->labels, key, value) {
        if (!json_is_string(value) || spelling_after(key, "traefik.") == NULL ||
            label_is(key, "traefik.enable") || spelling_after(key, "traefik.docker.") != NULL ||
            spelling_after(key, "traefik.swarm.") != NULL || label_is_of_stray_check(c, key))
            continue;
        json_object_set(routing, key, value);
        if (!label_is(key, PORT_LABEL))
            continue;
        uint64_t port = binding_of_label(c, key, json_string_value(value)).port;
        if (port == 0)
            return NULL;
        json_object_set_new(routing, key, json_sprintf("%u", (unsigned)port));
    }
    return json_incref(routing);
}

/* Nodes compare these texts to find the newest container, so all have one length and time zone. */
static json_t *labels_creation_time(const json_t *container)
{
    int64_t ns = labels_time_ns(json_text_of(container, "Created"));
    time_t seconds = (time_t)(ns / NS_PER_S);
    char text[32];
    struct tm time;

    (void)strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &time));
    return json_sprintf("%s.%09dZ", text, (int)(ns % NS_PER_S));
}

static const char *labels_longest(json_t *labels)
{
    const char *key, *longest = "";
    size_t longest_bytes = 0;
    json_t *value;

    json_object_foreach(labels, key, value) {
        size_t bytes = strlen(key) + json_string_length(value);

        if (bytes > longest_bytes) {
            longest = key;
            longest_bytes = bytes;
        }
    }
    return longest;
}

static json_t *labels_metadata(const struct conversion *c, const char *host, bool is_routed)
{
    json_t *value, *metadata = json_pack("{s:s, s:s, s:s, s:o}", "container_host", host,
                                         "container", labels_container_name(c->container),
                                         "container_id", json_text_in(c->container, "Id"),
                                         "created", labels_creation_time(c->container));
    const char *key;

    json_object_foreach(c->labels, key, value) {
        const char *name = spelling_after(key, "aurora.port.");
        uint64_t port = name != NULL ? binding_of_label(c, key, text_or_empty(value)).port : 0;
        auto_free char *field = port > 0 ? memory_format("port_%s", name) : NULL;

        if (field != NULL)
            json_object_set_new(metadata, field, json_integer((json_int_t)port));
    }
    json_auto_t *routing = is_routed ? labels_for_traefik(c) : NULL;
    if (routing == NULL)
        return metadata;
    json_object_set(metadata, "labels", routing);
    size_t bytes = json_dumpb(metadata, NULL, 0, JSON_COMPACT);
    if (bytes > METADATA_MAX_BYTES) {
        labels_warn(c,
                    "its traefik.* labels are left out, because its metadata would have %zu bytes, "
                    "and the limit is %d; the longest label is %s",
                    bytes, METADATA_MAX_BYTES, labels_longest(routing));
        json_object_del(metadata, "labels");
    }
    return metadata;
}

/* --- The other fields --- */

/* The archetypes are those in aurora.service, or else PROJECT-SERVICE, or else the container's
 * name. Returns NULL if they are invalid. */
static json_t *labels_archetypes(const struct conversion *c)
{
    const char *given = label_find(c->labels, "aurora.service");
    const char *project = label_find(c->labels, "com.docker.compose.project");
    const char *service = label_find(c->labels, "com.docker.compose.service");
    auto_free char *text =
        given == NULL && project != NULL && service != NULL
            ? memory_format("%s-%s", project, service)
            : memory_own(strdup(given != NULL ? given : labels_container_name(c->container)));
    json_auto_t *archetypes = json_array();
    struct span rest = span_of_text(text);

    do {
        struct span name = input_trim(take_until(&rest, ','));

        if (name.len == 0 || name.len > PEER_ARCHETYPE_MAX_BYTES ||
            json_array_size(archetypes) == PEER_ARCHETYPES_MAX) {
            labels_warn(c,
                        "the service name \"%s\" is not valid; set the label aurora.service to at "
                        "most %d names of 1 to %d bytes, separated by commas",
                        text, PEER_ARCHETYPES_MAX, PEER_ARCHETYPE_MAX_BYTES);
            return NULL;
        }
        json_array_append_new(archetypes, json_stringn((const char *)name.data, name.len));
    } while (rest.len > 0);
    return json_incref(archetypes);
}

static json_int_t labels_weight(const struct conversion *c)
{
    const char *text = label_find(c->labels, "aurora.weight");
    uint64_t weight = 1;

    if (text == NULL ||
        (digits_read(input_trim(span_of_text(text)), PEER_WEIGHT_MAX, &weight) && weight > 0))
        return (json_int_t)weight;
    labels_warn(c, "label aurora.weight is ignored: \"%s\" is not a whole number from 1 to %d",
                text, PEER_WEIGHT_MAX);
    return 1;
}

/* Every peer has a check, which keeps it listed while the command is away. */
static json_t *labels_check(const struct conversion *c)
{
    const char *path = label_find(c->labels, "aurora.check");

    if (path != NULL && path[0] == '/' && strchr(path, ' ') == NULL)
        return json_pack("{s:s}", "path", path);
    if (path != NULL && strcmp(path, "tcp") != 0)
        labels_warn(c, "label aurora.check is ignored: \"%s\" is not a path such as /health", path);
    return json_object();
}

/* Health is the engine's. Returns NULL for a container that is starting, and so is not listed. */
static json_t *labels_health_report(const json_t *state)
{
    const char *health = text_or_empty(labels_member(state, "Health", "Status"));
    const char *reason = json_is_true(json_object_get(state, "Paused")) ? "the container is paused"
                         : strcmp(health, "unhealthy") == 0 ? "the container's health check fails"
                                                            : NULL;

    if (strcmp(health, "starting") == 0)
        return NULL;
    return json_pack("{s:s, s:s*}", "health", reason ? "unhealthy" : "healthy", "reason", reason);
}

json_t *labels_registration(const json_t *container, const json_t *owner, const char *host,
                            json_t *warnings)
{
    const struct conversion c = {container, owner, labels_member(container, "Config", "Labels"),
                                 warnings};

    if (labels_are_one_off(c.labels))
        return NULL;
    bool is_routed = labels_proofread(&c);
    if (!labels_select(container))
        return NULL;
    struct binding binding = binding_of_peer(&c);
    json_auto_t *archetypes = labels_archetypes(&c);
    if (binding.port == 0 || archetypes == NULL) {
        labels_warn(&c, "it is not registered");
        return NULL;
    }
    json_auto_t *body = json_pack("{s:o, s:O, s:s*, s:I, s:i}", "peer_id",
                                  json_sprintf("%s-%s", host, labels_container_name(container)),
                                  "archetypes", archetypes, "address", binding.address, "port",
                                  (json_int_t)binding.port, "ttl_seconds", LABELS_TTL_S);
    json_object_set_new(body, "weight", json_integer(labels_weight(&c)));
    json_object_set_new(body, "check", labels_check(&c));
    json_object_set_new(body, "metadata", labels_metadata(&c, host, is_routed));
    json_t *report = labels_health_report(json_object_get(container, "State"));
    return json_object_set_new(body, "health_report", report) == 0 ? json_incref(body) : NULL;
}
