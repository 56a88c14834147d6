// SPDX-License-Identifier: Apache-2.0
/* http_thread.h - one HTTP thread: its event loop, its connections and its view of all peers
 *
 * A node has several of them, as set by --http-threads. They are alike, except that the first one
 * also accepts connections and handles streams (http/http_team.h).
 *
 * A thread owns everything it touches. It applies events from bridge_next_event to its view,
 * answers a waiting request when its GOSSIP_EVENT_REPLY arrives, and sends commands with
 * bridge_send_command. It calls no gossip_* function except gossip_event_release and those that
 * return names, such as gossip_result_name. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/daemon/config/config.h"
#include "node/registry/api/api.h"

struct http_thread;

struct http_options {
    const struct node_config *config; /* constant; must outlive the thread */
    struct http_team *team;
    size_t number; /* index of this thread in the team */
    /* Non-blocking listening sockets. The first thread closes them. */
    int listeners[HTTP_LISTENERS_MAX];
    size_t listener_count;
    /* addresses of the listeners, with the ports that are actually bound */
    struct addr http[HTTP_LISTENERS_MAX];
    char http_url[NODE_URL_MAX_BYTES + 1];
    char host_name[CONFIG_HOST_MAX_BYTES + 1];
    /* peers saved by the previous run, or NULL; the thread takes its own reference */
    struct remembered *remembered;
    /* The remaining options. The thread itself sets those that it can derive from `config` or the
     * fields above. */
    struct api_options api;
};

/* Starts a thread with a copy of `options`. Returns NULL if the system cannot create a thread.
 * Start thread 0 last, because it immediately accepts connections and passes them to the others. */
struct http_thread *http_thread_start(const struct http_options *options);
/* Gives the first thread another listening socket, up to HTTP_LISTENERS_MAX in all. Returns false,
 * and closes the socket, if the thread has yet to take the previous one. */
bool http_threads_add_listener(struct http_thread *const *, size_t count, int listener);
/* Replaces the node's static services with a copy of the list. */
void http_threads_set_services(struct http_thread *const *, size_t count,
                               const struct service_list *);
/* Sends the clients of all threads to other nodes: connections close after their next response, and
 * streams after all outstanding job results. Call http_threads_stop afterwards. */
void http_threads_hand_over(struct http_thread *const *, size_t count);
/* Tells all clients that are still waiting for a job's result that none will come. Call
 * http_threads_hand_over first. */
void http_threads_end_jobs(struct http_thread *const *, size_t count);
/* Closes the listeners, gives responses in progress up to `grace_ms` to finish, then ends and frees
 * all threads. Requests that are still waiting for the gossip core get a 503. */
void http_threads_stop(struct http_thread *const *, size_t count, uint64_t grace_ms);
