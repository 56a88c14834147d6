// SPDX-License-Identifier: Apache-2.0
/* labels.h - reads `metadata.labels` of a peer, and recognizes Traefik's labels among them */
#pragma once

#include "gossip/gossip.h"

#define SERVER_FIELDS "loadbalancer.server."

enum label_kind {
    LABEL_PLAIN,   /* not for Traefik */
    LABEL_ENABLE,  /* traefik.enable */
    LABEL_SETTING, /* for Traefik, but defines no name */
    LABEL_ROUTER,
    LABEL_SERVICE,
    LABEL_SHARED, /* defines something that other services may refer to, such as a middleware */
};

struct label {
    struct span key, value;
    enum label_kind kind;
    /* From LABEL_ROUTER on, the two parts of the key: "traefik.http.routers.shop" and
     * "tls.options". The hash identifies the first one. */
    struct span name, field;
    uint64_t name_hash;
    bool is_http;
    bool is_implicit; /* has only a name, which Traefik derives from the peer's first archetype */
    /* Set by routing_resolve. */
    bool is_renamed;   /* an implicit service whose name an unrelated container has */
    bool leaves_stack; /* see stack.h */
    bool is_update;    /* in a router's first label: see overlap_mark_updates */
};

struct labels {
    bool is_routed;     /* some are for Traefik, and traefik.enable is not false */
    bool has_provider;  /* a value may refer to a name such as auth@docker */
    bool has_renamed;   /* see label.is_renamed */
    bool has_guard_gap; /* guards may not refuse a lost router's requests; set by outcome_judge */
    /* From the metadata of `aurora containers`, or empty. Only labels_read_with_names sets them. */
    struct span container, compose_project, compose_service;
    struct span compose_middlewares; /* a JSON array; see tools/containers/project.h */
    size_t count;
    struct label all[];
};

/* Returns NULL if the peer has no labels. Free the result with mem_free. */
struct labels *labels_read(const struct peer_description *);
struct labels *labels_read_with_names(const struct peer_description *);
/* Returns true if the labels define this name, even if only implicitly. */
bool labels_define(const struct labels *, uint64_t name_hash);
/* Returns true if no earlier label has the same name. */
bool labels_is_first(const struct labels *, const struct label *);
/* Returns the label that sets the same field of the same name as `like`, or NULL. */
const struct label *labels_find(const struct labels *, const struct label *like);
/* Returns the `name_hash` of the labels traefik.PROTOCOL.KIND.NAME.*. */
uint64_t labels_hash_name(struct span protocol, struct span kind, struct span name);
bool labels_field_begins(const struct label *, const char *text);
/* Returns a hash of the labels that instances take from each other. */
uint64_t labels_digest(const struct labels *);
/* Returns the first such label that `other` lacks or sets to another value, or NULL. */
const struct label *labels_find_difference(const struct labels *, const struct labels *other);
