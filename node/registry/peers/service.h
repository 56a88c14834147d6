// SPDX-License-Identifier: Apache-2.0
/* service.h - parses the declaration of a static service
 *
 *     ARCHETYPE HOST:PORT [KEY=VALUE]...
 *     web web1.example.net:443 check=https path=/health */
#pragma once

#include "node/cluster/resolver.h"
#include "node/cluster/view/health.h"

/* The node renews the lease itself, so the TTL only matters if the node is stuck. It must be three
 * times the longest check interval, or checks would run more often than requested. */
#define SERVICE_TTL_S (3 * HEALTH_INTERVAL_MAX_S)

#define SERVICES_MAX           256
#define SERVICE_TEXT_MAX_BYTES 12000
#define SERVICE_LIST_MAX_BYTES 32768
#define SERVICE_ERROR_BYTES    256

enum service_check { SERVICE_TCP = 0, SERVICE_HTTP, SERVICE_HTTPS, SERVICE_UNCHECKED };

struct service {
    /* The peer's id. If none was given, it is made of the first archetype, the host and the port,
     * so that several nodes that declare the same service agree on it. */
    char id[PEER_ID_MAX_BYTES + 1];
    bool has_id;
    char archetypes[PEER_ARCHETYPES_MAX][PEER_ARCHETYPE_MAX_BYTES + 1];
    size_t archetype_count;
    struct config_endpoint endpoint;
    char metadata[PEER_METADATA_MAX_BYTES + 1]; /* a JSON object, or "" */
    uint16_t weight;                            /* 0 if none was given */
    enum service_check check;
    uint16_t check_port;
    char path[HEALTH_TIMED_PATH_MAX_BYTES + 1];
    char host[HEALTH_TARGET_MAX_BYTES + 1]; /* the Host header, or "" for the default */
    uint8_t interval_s, timeout_s, failure_threshold, success_threshold;
    bool keeps_open, skips_verify;
    char authorities[256]; /* file with trusted certificates, or "" for the system's */
};

/* Valid declarations, each followed by a NUL. Can be copied with `=`. */
struct service_list {
    size_t count, len;
    char texts[SERVICE_LIST_MAX_BYTES];
};

/* Returns false and sets `error` if the declaration is invalid. */
bool service_read(struct service *, const char *text, char error[SERVICE_ERROR_BYTES]);
/* Like service_read, but also refuses a duplicate id, and a file of certificates that is unusable.
 */
bool service_list_add(struct service_list *, const char *text, char error[SERVICE_ERROR_BYTES]);
/* Returns the service's check, without its address. The result points into `service`. */
struct health service_health(const struct service *);
/* Describes the service as a peer. The result points into `service`. */
struct peer_description service_describe(const struct service *);
