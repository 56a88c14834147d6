// SPDX-License-Identifier: Apache-2.0
/* model_servers.h - the cluster's model servers, and the models that this node's have recently had
 *
 * llama.cpp answers with its own model, whatever the name. To keep it from getting a request that
 * is meant for another server, a node has to know all of them, even shortly after they stop. */
#pragma once

#include "node/jobs/worker_poll.h"

/* How long a name stays reserved after its model has gone: enough to restart a machine. */
#define MODEL_MEMORY_MS (5 * 60 * 1000)
#define MODEL_LISTS_MAX 32

struct blob;
struct gossip_event;
struct letter;
struct worker_server;

struct model_server {
    struct blob *record;  /* owned; the last one in which the peer was a model server */
    struct blob *earlier; /* owned, or NULL; the last one before it lost an archetype */
    uint64_t id_hash, node;
    uint64_t forget_ms;  /* 0 unless the peer has gone */
    uint64_t settles_ms; /* until then, it has recently lost an archetype */
};

/* Zeroed memory is valid. */
struct model_servers {
    struct model_server list[WORKER_POLL_PEERS_MAX];
    size_t count;
    /* Earlier lists of this node's workers. The next one replaces the oldest. */
    struct old_model_list {
        struct letter *names; /* owned, or NULL */
        uint64_t id_hash, forget_ms;
    } old[MODEL_LISTS_MAX];
    size_t old_count;
};

void model_servers_free(struct model_servers *);
/* Call this after the event has been applied to the view. */
void model_servers_on_event(struct api *, const struct gossip_event *);
/* Returns the servers, without those that have been gone for MODEL_MEMORY_MS. */
const struct model_servers *model_servers_of(const struct api *);

/* Returns true if the cluster has several model servers, or one that has recently lost a model. */
bool model_servers_may_differ(const struct api *);

/* Call this before a worker's list is replaced or dropped. */
void model_servers_keep_list(struct api *, struct span peer_id, const struct worker_server *);
/* Returns true if an earlier list of this node's worker has the model, or if any server has
 * recently lost it or has gone with it. A node that has just started learns that only in this way.
 */
bool model_servers_had(const struct api *, struct span peer_id, struct span model);

/* Returns true if one of the models that a record has as archetypes matches. */
bool model_record_lists(const struct blob *record, struct span model);
/* Returns the best match among the archetypes of a record. */
enum model_match model_record_match(const struct blob *record, struct span model);
