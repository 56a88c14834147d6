// SPDX-License-Identifier: Apache-2.0
/* service.c - parses the declaration of a static service */
#include "node/registry/peers/service.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#include "base/digits.h"
#include "base/fnv.h"
#include "node/registry/peers/check_tls.h"
#include "node/registry/peers/metadata_check.h"
#include "node/system/net.h"

#define BLANKS " \t"
/* What the description may take of a record, so that the check and a report still fit. */
#define DESCRIPTION_MAX_BYTES 600

struct service_reader {
    struct service *service;
    char *error;
    bool has_check;
};

__attribute__((format(printf, 2, 3))) static bool refuse(char error[SERVICE_ERROR_BYTES],
                                                         const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(error, SERVICE_ERROR_BYTES, format, arguments);
    va_end(arguments);
    return false;
}

static bool service_text_take(char *out, size_t size, const char *key, const char *value,
                              char *error)
{
    if (value[0] == '\0' || strlen(value) >= size)
        return refuse(error, "%s must be 1 to %zu bytes long", key, size - 1);
    memcpy(out, value, strlen(value) + 1);
    return true;
}

static bool service_port_take(uint16_t *out, const char *value)
{
    uint64_t port = 0;
    bool is_port = digits_read(span_of_text(value), UINT16_MAX, &port) && port > 0;

    *out = (uint16_t)port;
    return is_port;
}

/* Reads a number of seconds, with or without the unit "s". */
static bool seconds_take(uint8_t *out, unsigned most, const char *key, const char *value,
                         char *error)
{
    struct span text = span_of_text(value);
    uint64_t seconds;

    text.len -= text.len > 0 && value[text.len - 1] == 's';
    if (!digits_read(text, most, &seconds) || seconds == 0)
        return refuse(error, "%s must be a whole number of seconds from 1 to %u", key, most);
    *out = (uint8_t)seconds;
    return true;
}

static bool threshold_take(uint8_t *out, const char *key, const char *value, char *error)
{
    uint64_t count;

    if (!digits_read(span_of_text(value), HEALTH_THRESHOLD_MAX, &count) || count == 0)
        return refuse(error, "%s must be a whole number from 1 to %d", key, HEALTH_THRESHOLD_MAX);
    *out = (uint8_t)count;
    return true;
}

static bool weight_take(uint16_t *out, const char *value, char *error)
{
    uint64_t weight;

    if (!digits_read(span_of_text(value), PEER_WEIGHT_MAX, &weight) || weight == 0)
        return refuse(error, "weight must be a whole number from 1 to %d", PEER_WEIGHT_MAX);
    *out = (uint16_t)weight;
    return true;
}

static bool switch_take(bool *out, bool when_on, const char *key, const char *value, char *error)
{
    bool is_on = strcasecmp(value, "on") == 0 || strcasecmp(value, "true") == 0;

    *out = is_on == when_on;
    return is_on || strcasecmp(value, "off") == 0 || strcasecmp(value, "false") == 0 ||
           refuse(error, "%s must be on or off", key);
}

static bool archetype_take(struct service *service, const char *value, char *error)
{
    if (service->archetype_count == PEER_ARCHETYPES_MAX)
        return refuse(error, "a service can have at most %d archetypes", PEER_ARCHETYPES_MAX);
    return service_text_take(service->archetypes[service->archetype_count++],
                             sizeof service->archetypes[0], "an archetype", value, error);
}

static bool endpoint_take(struct config_endpoint *endpoint, char *text, char *error)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    char *colon = strrchr(text, ':');
    struct addr addr;

    if (net_parse(text, 0, &addr) && addr.port != 0) {
        net_host_text(&addr, endpoint->host);
        endpoint->port = addr.port;
        return !net_is_wildcard(&addr) ||
               refuse(error, "clients cannot connect to %s; specify the host's own address",
                      endpoint->host);
    }
    size_t len = strspn(text, letters);
    if (colon != text + len || text[0] == '-' || strspn(text, "0123456789.") >= len ||
        !service_port_take(&endpoint->port, colon + 1))
        return refuse(
            error, "\"%.60s\" is not HOST:PORT, such as db.example.net:5432 or [fd00::5]:80", text);
    *colon = '\0';
    return service_text_take(endpoint->host, sizeof endpoint->host, "the host name", text, error);
}

static bool check_kind_take(struct service_reader *reader, const char *value)
{
    static const char *const names[] = {"tcp", "http", "https", "none"};

    reader->has_check = true;
    for (enum service_check check = SERVICE_TCP; check <= SERVICE_UNCHECKED; check++)
        if (strcasecmp(value, names[check]) == 0) {
            reader->service->check = check;
            return true;
        }
    return refuse(reader->error,
                  "check must be tcp, http, https or none, as in check=http path=/health");
}

static bool metadata_take(struct service *service, const char *key, const char *value, char *error)
{
    size_t len = strlen(service->metadata), at = len > 0 ? len - 1 : 0;
    size_t room = sizeof service->metadata - at;

    if (key[0] == '\0' || strpbrk(key, "\"\\") != NULL || strpbrk(value, "\"\\") != NULL)
        return refuse(error,
                      "metadata must have the form meta.KEY=VALUE, without quotes or backslashes");
    int added =
        snprintf(service->metadata + at, room, "%c\"%s\":\"%s\"}", len > 0 ? ',' : '{', key, value);
    if ((size_t)added >= room)
        return refuse(error, "the metadata is longer than %d bytes", PEER_METADATA_MAX_BYTES);
    const char *fault = metadata_check(span_of_text(service->metadata));
    return fault == NULL || refuse(error, "metadata: %s", fault);
}

static bool setting_take(struct service_reader *reader, const char *key, const char *value)
{
    struct service *service = reader->service;
    char *error = reader->error;

    if (strncmp(key, "meta.", 5) == 0)
        return metadata_take(service, key + 5, value, error);
    if (strcasecmp(key, "id") == 0)
        return service->has_id =
                   service_text_take(service->id, sizeof service->id, key, value, error);
    if (strcasecmp(key, "archetype") == 0)
        return archetype_take(service, value, error);
    if (strcasecmp(key, "weight") == 0)
        return weight_take(&service->weight, value, error);
    if (strcasecmp(key, "check") == 0)
        return check_kind_take(reader, value);
    if (strcasecmp(key, "path") == 0)
        return service_text_take(service->path, sizeof service->path, key, value, error);
    if (strcasecmp(key, "check-port") == 0)
        return service_port_take(&service->check_port, value) ||
               refuse(error, "check-port must be a number from 1 to 65535");
    if (strcasecmp(key, "interval") == 0)
        return seconds_take(&service->interval_s, HEALTH_INTERVAL_MAX_S, key, value, error);
    if (strcasecmp(key, "timeout") == 0)
        return seconds_take(&service->timeout_s, HEALTH_TIMEOUT_MAX_S, key, value, error);
    if (strcasecmp(key, "failure-threshold") == 0)
        return threshold_take(&service->failure_threshold, key, value, error);
    if (strcasecmp(key, "success-threshold") == 0)
        return threshold_take(&service->success_threshold, key, value, error);
    if (strcasecmp(key, "host") == 0)
        return service_text_take(service->host, sizeof service->host, key, value, error);
    if (strcasecmp(key, "keep-open") == 0)
        return switch_take(&service->keeps_open, true, key, value, error);
    if (strcasecmp(key, "verify") == 0)
        return switch_take(&service->skips_verify, false, key, value, error);
    if (strcasecmp(key, "ca") == 0)
        return service_text_take(service->authorities, sizeof service->authorities, key, value,
                                 error);
    return refuse(error,
                  "unknown setting \"%.40s\"; the settings are check, path, check-port, interval, "
                  "timeout, failure-threshold, success-threshold, host, keep-open, ca, verify, id, "
                  "archetype, weight and meta.KEY",
                  key);
}

/* Makes an id that is also a valid label in DNS. One that would be too long ends with a hash. */
static void id_make(struct service *service)
{
    char whole[PEER_ARCHETYPE_MAX_BYTES + CONFIG_HOST_MAX_BYTES + 16];
    int len = snprintf(whole, sizeof whole, "%s-%s-%u", service->archetypes[0],
                       service->endpoint.host, service->endpoint.port);
    uint32_t hash = (uint32_t)fnv64_add(FNV64_START, span_of_text(whole));

    for (char *at = whole; *at != '\0'; at++)
        if (*at == '.' || *at == ':')
            *at = '-';
    if (len > 63) {
        for (len = 54; (whole[len] & 0xc0) == 0x80;) /* do not cut a character of UTF-8 */
            len--;
        snprintf(whole + len, sizeof whole - (size_t)len, "-%08x", hash);
    }
    snprintf(service->id, sizeof service->id, "%.63s", whole);
}

struct health service_health(const struct service *service)
{
    return (struct health){
        .is_static = true,
        .path = span_of_text(service->path),
        .host = span_of_text(service->host),
        .uses_tls = service->check == SERVICE_HTTPS,
        .skips_verify = service->skips_verify,
        .has_own_ca = service->authorities[0] != '\0',
        .keeps_open = service->keeps_open,
        .interval_s = service->interval_s,
        .timeout_s = service->timeout_s,
        .failure_threshold = service->failure_threshold,
        .success_threshold = service->success_threshold,
    };
}

static bool target_is_fine(const struct service *service, char *error)
{
    struct health health = service_health(service);

    if (health.host.len > 0 && health.path.len == 0)
        return refuse(error, "host needs check=http or check=https");
    if (health.host.len > 0 && !health_host_is_fine(health.host))
        return refuse(error,
                      "host must be a host name with an optional port, such as example.com:8443");
    return health_target_fits(&health) ||
           refuse(error,
                  "with a host or a threshold, path and host must be at most %d bytes in total",
                  HEALTH_TARGET_MAX_BYTES);
}

/* Fills in the defaults, and refuses settings that contradict each other. */
static bool service_finish(const struct service_reader *reader)
{
    struct service *service = reader->service;
    bool has_path = service->path[0] != '\0', has_authorities = service->authorities[0] != '\0';

    if (has_path && !reader->has_check)
        service->check = SERVICE_HTTP;
    bool is_http = service->check == SERVICE_HTTP || service->check == SERVICE_HTTPS;
    if (has_path && !is_http)
        return refuse(reader->error, "path needs check=http or check=https");
    if (!health_path_is_fine(span_of_text(service->path)))
        return refuse(reader->error, "path must begin with / and contain only ASCII");
    if ((has_authorities || service->skips_verify) && service->check != SERVICE_HTTPS)
        return refuse(reader->error, "ca and verify need check=https");
    if (has_authorities && service->skips_verify)
        return refuse(reader->error, "ca has no effect with verify=off; remove one of them");
    if (is_http && !has_path)
        service->path[0] = '/';
    if (!target_is_fine(service, reader->error))
        return false;
    if (service->check_port == 0)
        service->check_port = service->endpoint.port;
    if (!service->has_id)
        id_make(service);
    struct peer_description peer = service_describe(service);
    const char *field =
        strncmp(service->id, "ed25519:", 8) == 0 ? "id" : statement_peer_check(&peer);
    if (field != NULL)
        return refuse(reader->error, "its %s is not valid for a peer", field);
    size_t bytes = peer.peer_id.len + peer.address.len + peer.metadata.len -
                   peer_description_large_bytes(&peer);
    for (size_t i = 0; i < peer.archetype_count; i++)
        bytes += peer.archetypes[i].len + 2;
    return bytes <= DESCRIPTION_MAX_BYTES ||
           refuse(reader->error,
                  "its id, host, archetypes and metadata exceed %d bytes in total (only the first "
                  "%d of metadata count)",
                  DESCRIPTION_MAX_BYTES, PEER_METADATA_SMALL_BYTES);
}

bool service_read(struct service *service, const char *text, char error[SERVICE_ERROR_BYTES])
{
    struct service_reader reader = {service, error, false};
    char words[SERVICE_TEXT_MAX_BYTES + 1], *rest = NULL, *word;

    memset(service, 0, sizeof *service);
    if (!service_text_take(words, sizeof words, "a service", text, error))
        return false;
    char *archetype = strtok_r(words, BLANKS, &rest);
    char *endpoint = archetype != NULL ? strtok_r(NULL, BLANKS, &rest) : NULL;
    if (endpoint == NULL || strchr(archetype, '=') != NULL)
        return refuse(error, "a service must start with an archetype and HOST:PORT, as in "
                             "\"postgres db.example.net:5432\"");
    if (!archetype_take(service, archetype, error) ||
        !endpoint_take(&service->endpoint, endpoint, error))
        return false;
    while ((word = strtok_r(NULL, BLANKS, &rest)) != NULL) {
        char *equals = strchr(word, '=');

        if (equals == NULL)
            return refuse(error, "\"%.60s\" is not KEY=VALUE, such as check=http", word);
        *equals = '\0';
        if (!setting_take(&reader, word, equals + 1))
            return false;
    }
    return service_finish(&reader);
}

bool service_list_add(struct service_list *list, const char *text, char error[SERVICE_ERROR_BYTES])
{
    struct service service, other;
    size_t size = strlen(text) + 1;

    if (!service_read(&service, text, error))
        return false;
    if (list->count == SERVICES_MAX || size > sizeof list->texts - list->len)
        return refuse(error, "a node can declare at most %d services, in %d bytes", SERVICES_MAX,
                      SERVICE_LIST_MAX_BYTES);
    for (size_t at = 0; at < list->len; at += strlen(list->texts + at) + 1)
        if (service_read(&other, list->texts + at, error) && strcmp(other.id, service.id) == 0)
            return refuse(
                error, "another service already has the id %.80s; set a different one with id=NAME",
                service.id);
    if (service.authorities[0] != '\0') {
        struct ssl_ctx_st *settings = check_tls_settings_new(true, service.authorities);

        if (settings == NULL)
            return refuse(error, "ca: cannot read PEM certificates from %.120s",
                          service.authorities);
        check_tls_settings_free(settings);
    }
    memcpy(list->texts + list->len, text, size);
    list->len += size;
    list->count++;
    return true;
}

struct peer_description service_describe(const struct service *service)
{
    struct peer_description peer = {
        .peer_id = span_of_text(service->id),
        .address = span_of_text(service->endpoint.host),
        .metadata = span_of_text(service->metadata),
        .port = service->endpoint.port,
        .weight = service->weight,
        .archetype_count = service->archetype_count,
        .ttl_s = SERVICE_TTL_S,
    };

    for (size_t i = 0; i < service->archetype_count; i++)
        peer.archetypes[i] = span_of_text(service->archetypes[i]);
    return peer;
}
