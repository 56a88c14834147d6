// SPDX-License-Identifier: Apache-2.0
/* job_nodes.h - finds the peers that match a job's query, and the nodes where they are registered
 *
 * A query has the same syntax as for /discover, with an optional `key` (jobs with the same key go
 * to the same peer), or it is "=" followed by a peer_id. A search may have to examine thousands of
 * peers, so it runs in steps, between which the thread serves other clients. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "addons/jobs/scheduler/limits.h"
#include "base/fair_queue.h"
#include "base/span.h"
#include "gossip/base/limits.h"

/* Means that names of models do not count for the archetypes before it in a query. */
#define JOB_QUERY_OWN "&exclude="
static_assert(sizeof "&key=" + JOB_KEY_MAX_BYTES + sizeof JOB_QUERY_OWN <=
                  JOB_QUERY_ADDED_MAX_BYTES,
              "any query can be marked");

/* Returns the query without JOB_QUERY_OWN at its end. */
struct span job_query_unmarked(struct span query);

struct api;
struct http_client;
struct job_search;

/* All running searches. Zeroed memory is valid. */
struct job_searches {
    /* Searches for new jobs, and repeated searches for jobs that are still waiting for a worker. */
    struct fair_queue first, again;
    bool has_begun;
    uint64_t again_ms; /* when the low-priority searches in `again` last ran */
};

bool job_peer_matches(const struct api *, struct span peer_id, struct span query);

/* Returns the rank of a node for a job. Those with lower ranks are nearer, and are asked first. */
uint64_t job_node_rank(const struct api *, uint64_t node, uint64_t job);

/* The running search for a job, or for a request to all matching peers. Zeroed memory means that no
 * search is running. */
struct job_search_slot {
    struct job_search *search; /* NULL if no search is running */
    bool is_truncated;         /* a search has found more nodes than a job can be offered to */
};

/* Finds the nodes with suitable peers for a job, and passes them to jobs_found, either immediately
 * or in a later loop iteration. Set `is_again` if this repeats an earlier search for the same job,
 * because repeated searches have low priority. */
void job_nodes_find(struct api *, struct job_search_slot *, struct http_client *, uint64_t job,
                    struct span query, bool is_again);

/* Does the same for a job that is for one peer, which the query `search` has selected. */
void job_nodes_find_peer(struct api *, uint64_t job, struct span peer_id, struct span search);

/* A list of queries for one peer each. Each query is "=" followed by a peer_id. */
struct job_peer_queries {
    size_t count;
    struct job_peer_query {
        uint8_t len, text[1 + PEER_ID_MAX_BYTES];
    } list[];
};
struct job_peer_query job_peer_query_for(struct span peer_id);
/* Finds up to `most` peers that match the query, and passes them to job_request_found. */
void job_peers_find(struct api *, struct job_search_slot *, struct http_client *, struct span query,
                    size_t most);
/* Cancels the search. */
void job_search_cancel(struct api *, struct job_search_slot *);

/* Call this in each loop iteration. Runs the next steps of queued searches. */
void job_nodes_turn(struct api *);
/* Returns how many milliseconds the next step can wait, or UINT64_MAX if no search is queued. */
uint64_t job_nodes_wait_ms(const struct api *);
