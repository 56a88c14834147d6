// SPDX-License-Identifier: Apache-2.0
/* agent.h - keeps track of agents that use this node through MCP, and of their tool calls
 *
 * An agent has no permanent connection, because each tool call is a separate HTTP request
 * (api_mcp.c). Between calls, the node keeps the agent registered (addons/messaging/) and
 * its jobs running. If a job takes longer than a call may last, the agent gets the answer as a
 * message. */
#pragma once

#include "addons/mcp/node/limits.h"
#include "addons/messaging/node/messages/messages.h"
#include "node/http/http_conn.h"
#include "node/registry/api/api_answer.h"
#include "node/system/background.h"

/* How many of an agent's latest messages read_messages reports on. Each report costs tokens. */
#define AGENT_SENT_MAX 16

/* A message that an agent has sent. */
struct agent_sent {
    char id[TOKEN_TEXT_BYTES];
    enum message_state told; /* the message's state as last reported to the agent */
};

/* A place in the text of a message that is too long for one result of read_messages. */
struct inbox_place {
    char id[TOKEN_TEXT_BYTES];
    size_t at;
    uint64_t session; /* the client that has the text before this place */
};

struct agent {
    /* entry in mcp.agents, which is sorted by last activity, most recent last */
    TAILQ_ENTRY(agent) next;
    size_t name_len; /* 0 for an agent without a name, which exists only during its call */
    char name[PEER_ID_MAX_BYTES];
    char program[AGENT_PROGRAM_MAX + 1], doing[AGENT_STATUS_MAX + 1];
    /* Internal connection without a socket, for requests that the node makes on behalf of the
     * agent. */
    struct http_conn conn;
    TAILQ_HEAD(, agent_job) jobs;
    size_t job_count, call_count;
    struct agent_sent sent[AGENT_SENT_MAX]; /* ring buffer, indexed by sent_count */
    size_t sent_count;
    struct inbox_place place; /* where the next read_messages continues */
    /* Until then, read_messages waits for the rest of a long answer, which is being saved. */
    uint64_t rest_due_ms;
    /* The agent may have used this node before it restarted, and has not been warned yet. */
    bool may_have_lost_tasks;
};

enum agent_job_end {
    AGENT_JOB_ANSWERED = 0, /* a worker has returned a result or an error */
    AGENT_JOB_NOBODY,       /* there is no suitable worker */
    AGENT_JOB_UNANSWERED    /* the job was refused or lost */
};

/* A job that an agent has given to another peer. */
struct agent_job {
    TAILQ_ENTRY(agent_job) next;
    struct agent *agent;
    struct http_exchange *exchange;
    struct mcp_call *call; /* the tool call that is waiting for the answer, or NULL */
    uint64_t begun_ms;
    bool has_ended;
    enum agent_job_end end;
    bool has_failed;      /* there is no result, or it has an HTTP status of 400 or more */
    struct buffer answer; /* the result, or the reason why there is none */
    size_t sent_bytes;    /* how much of the answer has been sent to the agent */
    /* The next message with a part of the answer, or empty. Another thread writes it while
     * is_writing is set. */
    struct buffer message;
    size_t message_bytes; /* how much of the answer `message` contains */
    bool is_last;         /* `message` contains the end of the answer */
    struct background_task task;
    bool is_writing;
    char whom[PEER_ID_MAX_BYTES + 1]; /* the peer that the agent has asked, or an archetype */
    char from[PEER_ID_MAX_BYTES + 1]; /* the peer that has answered */
    char about[64];                   /* beginning of the task, as a reminder for the agent */
    char progress[160];               /* last line of the worker's progress report */
    char warning[160];                /* the worker's X-Worker-Warning header */
};

/* An unfinished tool call. */
struct mcp_call {
    /* Waits for messages in the tool `read_messages`. Must be first, because on_mailbox casts it to
     * this struct. */
    struct mailbox_reader reader;
    TAILQ_ENTRY(mcp_call) next; /* entry in mcp.calls */
    struct api *api;
    struct http_exchange *exchange;
    struct agent *agent;
    bool is_modern, is_reading;
    bool is_paged;    /* the client is a coding agent, not a script (http/addons/mcp_clients.h) */
    bool waits;       /* the argument `wait` of the tool `read_messages` */
    uint64_t session; /* identifies the client, which alone may cancel the call */
    struct buffer id, progress_token; /* JSON values from the request, NUL-terminated */
    unsigned progress;
    uint64_t begun_ms, alive_ms;
    struct agent_job *job;        /* only used for the tool `ask` */
    struct message_sender sender; /* this and `whom` are only used for the tool `send_message` */
    char whom[PEER_ID_MAX_BYTES + 1];
};

struct mcp {
    TAILQ_HEAD(, agent) agents;
    size_t agent_count;
    TAILQ_HEAD(, mcp_call) calls;
    bool has_news; /* mcp_turn has something to do, for example because a job has ended */
};

static inline struct span agent_name(const struct agent *agent)
{
    return span_of(agent->name, agent->name_len);
}

/* Returns the agent with this name. Creates a new one if it does not exist, or if the name is
 * empty. */
struct agent *agent_get(struct api *, struct span name, const struct addr *from);
/* Frees the agent if it has no name and no more calls. */
void agent_release(struct api *, struct agent *);
/* Returns true if the caller may act as the agent named in the path. Otherwise, answers with an
 * error. */
bool agent_is_allowed(struct api *, const struct api_call *);
/* Registers the agent as a peer, with its current status, for the next few minutes. If
 * another kind of peer has its name, that peer's record stays as it is. */
void agent_list(struct api *, const struct api_call *, const struct agent *);

/* Returns the query that selects the peers of the archetype `whom`, or else the peer with this
 * name. `room` has JOB_QUERY_MAX_BYTES. */
struct span agent_job_query(const struct api *, struct span whom, char *room);
/* Gives a task to a peer that agent_job_query selects. The task is queued while all are busy. */
struct agent_job *agent_job_begin(struct api *, const struct caller *, struct mcp_call *,
                                  struct span whom, struct span task);
/* Returns the peer that has answered, or else the name or archetype that the agent has asked. */
static inline struct span agent_job_from(const struct agent_job *job)
{
    return span_of_text(job->from[0] != '\0' ? job->from : job->whom);
}
void agent_job_free(struct agent_job *);
/* Detaches the job from its call, which returns before the job has ended. The answer will be sent
 * to the agent as a message. */
void agent_job_leave(struct agent_job *);
/* Sends the agent the answers to jobs that ended after their calls had returned, as messages. */
void agent_jobs_turn(struct api *, struct agent *);
