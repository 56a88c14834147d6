// SPDX-License-Identifier: Apache-2.0
/* container.h - what is known about one container, and what follows for its peer, without any I/O
 */
#pragma once

#include <jansson.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "tools/containers/binding.h"
#include "tools/containers/report.h"

#define CONTAINER_ID_BYTES       65
#define CONTAINER_REVISION_BYTES 17
#define CONTAINER_EXIT_BYTES     48
/* Follows the revision of a peer that was registered before the host had its address. */
#define CONTAINER_EARLY_MARK "?"

/* One run of a container, from a start to an exit. */
struct container_run {
    int64_t started_ns;
    bool is_running;
    const char *health; /* the engine's last result, "healthy" or "unhealthy", or NULL */
    int pid;
    int pending_status; /* of an exit whose cause only an inspection can show, or 0 */
    int stop_signal;    /* what the engine sends to stop it */
    int image_signal;   /* what it gets after a drain */
    long drain_ms;
    long grace_ms;            /* between the engine's stop signal and its SIGKILL */
    long stopping_until_ms;   /* 0 unless the engine has begun to stop it */
    long terminated_until_ms; /* until then, an exit is the result of a SIGTERM */
    long signal_at_ms;        /* 0 unless it is being drained */
};

struct container {
    TAILQ_ENTRY(container) link;
    char id[CONTAINER_ID_BYTES];
    char *name;
    struct container_run run;
    int64_t signalled_ns[NSIG]; /* when the engine last sent each signal */

    bool needs_inspection;
    bool is_outdated;     /* its last inspection failed, so its peer stays as it is */
    bool uses_project;    /* its peer depends on the middlewares of its Compose project */
    bool is_in_list;      /* the engine's last list had it */
    uint64_t fingerprint; /* of its entry in that list */
    json_t *middlewares;  /* those that it has ever taken from its project, or NULL */
    json_t *warnings;     /* what has been printed about its labels */
    bool is_logged_as_local;
    char *fault; /* what has been printed about a failed request */
    struct report report;

    /* The peer that it should have. The texts are NULL if there is none. */
    char *peer_id, *registration;
    char *address;                           /* also NULL if the node chooses it */
    char revision[CONTAINER_REVISION_BYTES]; /* see container_revision */
    bool is_refused;                         /* by the node; tried again with the next list */

    /* The peer that it has. */
    char *listed_id;
    char listed_revision[CONTAINER_REVISION_BYTES];
    bool is_listed_early; /* its revision has CONTAINER_EARLY_MARK */
    char *probe_address;  /* NULL unless the node lists it with a port that the engine chose */
    uint16_t probe_port;
    bool needs_heartbeat;
    char exit[CONTAINER_EXIT_BYTES]; /* how the peer's run has ended, or "" if it has not */
};
TAILQ_HEAD(container_list, container);

/* Returns the container with this ID, which is added if it is new. Returns NULL for an invalid ID.
 */
struct container *container_get(struct container_list *, const char *id);
void container_free(struct container_list *, struct container *);

/* Returns the number of a signal such as "SIGQUIT", "quit" or "3", or else SIGTERM. */
int container_signal_number(const char *name);
/* Returns true if the engine's stop signal does not stop the container, so that it can be drained.
 */
bool container_is_drainable(const json_t *inspection);

struct container_facts {
    const json_t *inspection; /* GET /containers/ID/json, or NULL if the container is gone */
    const json_t *owner;      /* the same for the container that has its network */
    const json_t *image;      /* GET /images/ID/json, if it is drainable */
    const char *host;
    long drain_ms, now_ms;
    bool is_aurora_in_container; /* the node or this command */
    struct host_addresses addresses;
    const json_t *default_grace; /* the engine's default-stop-timeout, or NULL */
    const json_t *project;       /* the list for project_middlewares, or NULL */
};
/* Applies an inspection. Returns an array of warnings, which the caller releases. */
json_t *container_on_inspection(struct container *, const struct container_facts *);
/* Applies an entry of GET /events. */
void container_on_event(struct container *, const json_t *event, long now_ms);
/* Decides whether a pending exit was planned. `inspection` is from Podman's own API, or NULL. */
void container_settle_exit(struct container *, const json_t *inspection, long now_ms);
/* Ends a peer whose port has refused a connection while the engine was unreachable. */
void container_on_closed_port(struct container *);

/* Returns the exit with which the container's peer must be removed now, or NULL. */
const char *container_removal(const struct container *);
bool container_needs_registration(const struct container *);
/* Records the container's peer, or with NULL, that it has none. */
void container_set_listed(struct container *, const char *peer_id, const char *revision);
