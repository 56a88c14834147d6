// SPDX-License-Identifier: Apache-2.0
/* facts.h - records what each routing decision has read, and repeats only the outdated ones
 *
 * A *task* is one stage for one container. It publishes *facts* under keys, and reads the first
 * fact of other keys. When that changes, the task runs again, and its new facts replace its old
 * ones. A task may read the facts of earlier stages. In the first two stages, which run in the
 * order of their facts, it may also use those of the containers before it. */
#pragma once

#include "addons/consul/node/tree.h"
#include "base/fnv.h"

enum routing_stage {
    ROUTING_CLAIM,   /* which service has each name */
    ROUTING_GROUP,   /* whose labels apply to the container */
    ROUTING_NAMES,   /* which names its stack has */
    ROUTING_LINK,    /* which references of its definer stay within that stack */
    ROUTING_LABELS,  /* how its own labels are written */
    ROUTING_INDEX,   /* with which routers its own are compared */
    ROUTING_OVERLAP, /* whether guards protect its routers */
    ROUTING_TIES,    /* whether a guard ties with any router */
    ROUTING_VERDICT, /* what follows for its group */
    ROUTING_OUTCOME, /* whether its tags have changed, and its problems */
    ROUTING_FREE,    /* only for a container that has gone; nothing points to it any more */
    ROUTING_STAGES,
};

/* The comments give the subject of the key, and which containers publish it. */
enum fact_kind {
    FACT_CLAIM,     /* a name: those that have it, and no name of another service */
    FACT_TEXT,      /* a shared name: the same containers, with a hash of its tags */
    FACT_SPELLING,  /* a service in lower case: those with an implicit Traefik service */
    FACT_EXPLICIT,  /* a router or service: the definers that name it */
    FACT_IMPLICIT,  /* a router or service: the definers that imply it */
    FACT_HELD,      /* a name: the members of the groups that have it */
    FACT_MEMBER,    /* a definer and a stack: the group's members there */
    FACT_PUBLISHED, /* a stack and a name: those that publish it */
    FACT_LOST,      /* a stack and a middleware: those whose definition has lost */
    FACT_LINKED,    /* a definer and a label: the replicas that are beside the label's service */
    FACT_BOUND,     /* a definer and a middleware, or 0 for any: members whose project defines it */
    FACT_STACKS,    /* a definer: one member in each of the group's Compose projects */
    FACT_INDEXED,   /* a container: itself, while its routers can tie with guards */
    FACT_UNGUARDED, /* a definer: the members beside a router whose login it could bypass */
    FACT_GAP,       /* a definer: the members that have found a gap in its guards */
    FACT_VERDICT,   /* a definer: itself, with a hash of what decides its tags */
    FACT_TROUBLED,  /* no subject: those with a problem to report */
};

enum fact_interest {
    FACT_VALUE,    /* the task keeps nothing of the fact's container but what the value covers */
    FACT_IDENTITY, /* it also runs again if another container has the first fact */
};

struct container;
struct facts;

/* The facts of a key are sorted by rank, and then from the oldest container to the newest. */
struct fact {
    struct tree_node node;
    struct container *container;
    uint64_t rank, value;
    struct fact_set *set;
    struct fact *next; /* of the same task */
};

struct task {
    struct fact *facts;
    struct fact_reader *readers;
};

static inline uint64_t facts_mix(uint64_t hash, uint64_t number)
{
    return fnv64_add(hash, span_of(&number, sizeof number));
}

static inline uint64_t facts_key(enum fact_kind kind, uint64_t subject, uint64_t detail)
{
    return facts_mix(facts_mix(facts_mix(FNV64_START, kind), subject), detail);
}

struct facts *facts_new(void);
/* No task may be left. */
void facts_free(struct facts *);
/* Queues the container's tasks from this stage on. */
void facts_schedule(struct facts *, struct container *, enum routing_stage);
/* Does one small piece of work, which may be to call `run`. Returns false if there is none. */
bool facts_step(struct facts *, void run(void *, struct container *, enum routing_stage),
                void *context);

void facts_publish(struct facts *, uint64_t key, uint64_t rank, uint64_t value);
/* Returns the key's first fact, or NULL. A running task then depends on it. */
const struct fact *facts_first(struct facts *, uint64_t key, enum fact_interest);
/* Returns the key's next fact, or NULL. No task depends on it. */
const struct fact *facts_next(const struct fact *);
/* Publishes a fact for an election, which the service of the oldest candidate wins. Within that
 * service, the oldest healthy candidate wins, or else the oldest. */
void facts_nominate(struct facts *, uint64_t key, uint64_t value);
/* Returns the winner, or NULL. For such a key, facts_first returns the oldest candidate, and
 * FACT_VALUE refers to the winner's value. */
const struct fact *facts_winner(struct facts *, uint64_t key, enum fact_interest);
/* Returns true if the fact is before one of this container with this rank. */
bool facts_precedes(const struct fact *, struct container *, uint64_t rank);
