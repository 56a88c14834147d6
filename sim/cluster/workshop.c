// SPDX-License-Identifier: Apache-2.0
/* workshop.c - runs jobs on simulated workers, and connects the nodes' job modules (struct jobs)
 * with their cores
 *
 * The text of each job is its request number, and so is its result. */
#include "sim/cluster/workshop.h"

#include "addons/jobs/scheduler/jobs.h"
#include "sim/base/memory.h"
#include "sim/checks/checks.h"

#include <assert.h>
#include <string.h>

/* The query that selects the workers for all jobs. */
#define QUERY span_of_text("worker")

struct worker {
    uint64_t number; /* the worker's id in struct jobs; each replacement gets a new one */
    uint64_t run, request;
    uint64_t due_us; /* when the worker finishes its job, or 0 if it is idle */
    struct workshop_manner manner;
};

struct workshop {
    struct guest guest; /* must be first, because workshop_hear casts it to struct workshop */
    struct cluster *cluster;
    struct random random;
    double (*draw_ms)(struct random *);
    struct jobs **jobs; /* the job module of each node; NULL if the node is down */
    struct worker *workers;
    size_t worker_count;
    uint64_t numbers;
    struct map requests; /* request numbers, keyed by (node, start count, job) */
    struct map clients;  /* the client of each request, keyed by (request, 0, 0) */
};

static uint64_t node_ms(const struct workshop *shop, size_t node)
{
    return world_time(cluster_world(shop->cluster), node).mono_ms;
}

static uint64_t life_of(const struct workshop *shop, size_t node)
{
    return cluster_world(shop->cluster)->nodes[node].lives;
}

static uint64_t request_in(struct span text)
{
    uint64_t request = 0;

    assert(text.len == sizeof request);
    memcpy(&request, text.data, sizeof request);
    return request;
}

/* --- Carrying out what struct jobs requests --- */

/* Gives the job module the list of nodes that may have workers: all that this node considers alive,
 * starting with itself. */
static void find_places(struct workshop *shop, size_t node, uint64_t job)
{
    size_t nodes = cluster_nodes(shop->cluster), count = 0;
    struct job_place *places = memory_new(nodes, sizeof *places);

    places[count++].tag = cluster_tag(shop->cluster, node);
    for (size_t i = 0; i < nodes; i++)
        if (i != node && cluster_sees_member(shop->cluster, node, i) <= MEMBER_SUSPECT)
            places[count++].tag = cluster_tag(shop->cluster, i);
    jobs_found(shop->jobs[node], node_ms(shop, node), job, places, count, false);
    free(places);
}

static void tell_node(struct workshop *shop, size_t node, const struct job_action *act)
{
    struct gossip_command command = {.kind = GOSSIP_TELL_HOST,
                                     .note = {act->node, act->job >> 8, letter_text(act->text)}};

    gossip_command(cluster_core(shop->cluster, node), cluster_time(shop->cluster, node),
                   &(struct gossip_command *){&command}, 1);
}

static void worker_begin(struct workshop *shop, size_t node, const struct job_action *act)
{
    struct world *world = cluster_world(shop->cluster);
    uint64_t request = request_in(letter_text(act->text));

    for (size_t i = node; i < shop->worker_count; i += cluster_nodes(shop->cluster)) {
        struct worker *worker = &shop->workers[i];

        if (worker->number != act->worker)
            continue;
        assert(worker->due_us == 0);
        worker->run = act->run;
        worker->request = request;
        double slowness = worker->manner.slowness == 0 ? 1 : worker->manner.slowness;
        worker->due_us =
            world->now_us + 1 + (uint64_t)(1000 * slowness * shop->draw_ms(&shop->random));
        if (world->answers[request].taken_us == 0)
            world->answers[request].taken_us = world->now_us;
        check_job_began(world, node, request);
    }
}

static void end_job(struct workshop *shop, size_t node, const struct job_action *act)
{
    struct world *world = cluster_world(shop->cluster);
    uint64_t request = *map_put(&shop->requests, node, life_of(shop, node), act->job);
    struct answer *answer = &world->answers[request];

    check_job_ended(world, node, request, act->end);
    answer->is_done = true;
    answer->result = act->end == JOB_ANSWERED ? RESULT_OK : RESULT_LOST;
    answer->at_us = world->now_us;
}

static void workshop_do(struct workshop *shop, size_t node, const struct job_action *act)
{
    switch (act->kind) {
    case JOB_LOOK: find_places(shop, node, act->job); break;
    case JOB_TELL: tell_node(shop, node, act); break;
    case JOB_START: worker_begin(shop, node, act); break;
    case JOB_PART:
        check_job_answered(cluster_world(shop->cluster), node,
                           *map_put(&shop->requests, node, life_of(shop, node), act->job),
                           request_in(letter_text(act->text)));
        break;
    case JOB_END: end_job(shop, node, act); break;
    case JOB_READ:
    case JOB_RETURN:
    case JOB_MOVED:
    case JOB_LEFT:
    case JOB_STOP: break; /* unused: these workers never stop early or send partial results */
    }
}

/* Performs all pending actions of a node's job module. Returns true if this gave the core a
 * command, in which case the caller must drain the core. */
static bool do_all(struct workshop *shop, size_t node)
{
    struct job_action act;
    bool has_told = false;

    while (jobs_next(shop->jobs[node], node_ms(shop, node), &act)) {
        has_told |= act.kind == JOB_TELL;
        workshop_do(shop, node, &act);
        letter_release(act.text);
    }
    return has_told;
}

static void workshop_drain(struct workshop *shop, size_t node)
{
    if (do_all(shop, node))
        cluster_drain(shop->cluster, node);
}

static bool workshop_hear(struct guest *guest, size_t node, const struct gossip_event *event)
{
    struct workshop *shop = (struct workshop *)guest;
    struct jobs *jobs = shop->jobs[node];

    if (event->kind == GOSSIP_EVENT_NOTE && event->note.letter != NULL)
        jobs_receive(jobs, node_ms(shop, node), event->note.node, letter_text(event->note.letter));
    else if (event->kind == GOSSIP_EVENT_NOTE)
        jobs_node_gone(jobs, node_ms(shop, node), event->note.node);
    else if (event->kind == GOSSIP_EVENT_MEMBER && event->member.state >= MEMBER_DEAD)
        jobs_node_gone(jobs, node_ms(shop, node), event->member.tag);
    else
        return false;
    return do_all(shop, node);
}

/* --- Starting and stopping --- */

/* Returns true if the query selects this worker. It is QUERY for all workers, or the number of a
 * single one. */
static bool suits(void *host, uint64_t worker, struct span query)
{
    (void)host;
    return worker > 0 && (span_equal(query, QUERY) ||
                          (query.len == sizeof worker && memcmp(query.data, &worker, 8) == 0));
}

static void open_node(struct workshop *shop, size_t node)
{
    shop->jobs[node] = jobs_new(&(struct jobs_config){.tag = cluster_tag(shop->cluster, node),
                                                      .seed = random_next(&shop->random),
                                                      .suits = suits},
                                node_ms(shop, node));
}

static void hire(struct workshop *shop, size_t worker)
{
    size_t node = worker % cluster_nodes(shop->cluster);

    shop->workers[worker] = (struct worker){.number = ++shop->numbers};
    jobs_worker(shop->jobs[node], node_ms(shop, node), shop->numbers, 1);
}

static void hire_all(struct workshop *shop, size_t node)
{
    for (size_t i = node; i < shop->worker_count; i += cluster_nodes(shop->cluster))
        hire(shop, i);
    workshop_drain(shop, node);
}

struct workshop *workshop_new(struct cluster *cluster, size_t workers,
                              double (*draw_ms)(struct random *))
{
    struct workshop *shop = memory_new(1, sizeof *shop);

    *shop = (struct workshop){.guest = {.hear = workshop_hear},
                              .cluster = cluster,
                              .random = random_stream(cluster_seed(cluster), 'w'),
                              .draw_ms = draw_ms,
                              .jobs = memory_new(cluster_nodes(cluster), sizeof(struct jobs *)),
                              .workers = memory_new(workers, sizeof(struct worker)),
                              .worker_count = workers};
    for (size_t i = 0; i < cluster_nodes(cluster); i++)
        open_node(shop, i);
    cluster_world(cluster)->guest = &shop->guest;
    for (size_t i = 0; i < cluster_nodes(cluster); i++)
        hire_all(shop, i);
    return shop;
}

void workshop_free(struct workshop *shop)
{
    cluster_world(shop->cluster)->guest = NULL;
    for (size_t i = 0; i < cluster_nodes(shop->cluster); i++)
        jobs_free(shop->jobs[i]);
    map_free(&shop->requests);
    map_free(&shop->clients);
    free(shop->jobs);
    free(shop->workers);
    free(shop);
}

void workshop_take_turns(struct workshop *shop)
{
    for (size_t i = 0; i < cluster_nodes(shop->cluster); i++)
        jobs_take_turns(shop->jobs[i]);
}

void workshop_set_manner(struct workshop *shop, size_t worker, const struct workshop_manner *manner)
{
    shop->workers[worker].manner = *manner;
}

unsigned workshop_score(const struct workshop *shop, size_t worker)
{
    uint64_t traffic_bytes;
    struct reputation reputation =
        jobs_worker_reputation(shop->jobs[worker % cluster_nodes(shop->cluster)],
                               shop->workers[worker].number, &traffic_bytes);

    return reputation_score(&reputation);
}

/* Decides how the worker ends its job. */
static enum job_part last_part(struct workshop *shop, const struct worker *worker)
{
    const struct workshop_manner *manner = &worker->manner;
    bool fails = manner->failing > 0 && random_unit(&shop->random) < manner->failing;

    if (manner->exception != 0 &&
        *map_put(&shop->clients, worker->request, 0, 0) == manner->exception)
        fails = !fails;
    return fails ? PART_FAILED : PART_LAST;
}

void workshop_run_ms(struct workshop *shop)
{
    size_t nodes = cluster_nodes(shop->cluster);

    cluster_run_for(shop->cluster, 1);
    for (size_t i = 0; i < shop->worker_count; i++) {
        struct worker *worker = &shop->workers[i];

        if (worker->due_us == 0 || worker->due_us > cluster_now_us(shop->cluster))
            continue;
        worker->due_us = 0;
        jobs_answer(shop->jobs[i % nodes], node_ms(shop, i % nodes), worker->number, worker->run,
                    last_part(shop, worker), span_of(&worker->request, sizeof worker->request),
                    sizeof worker->request);
        workshop_drain(shop, i % nodes);
    }
    for (size_t i = 0; i < nodes; i++)
        if (shop->jobs[i] != NULL && jobs_deadline_ms(shop->jobs[i]) <= node_ms(shop, i)) {
            jobs_tick(shop->jobs[i], node_ms(shop, i));
            workshop_drain(shop, i);
        }
}

uint64_t workshop_ask(struct workshop *shop, size_t node, const struct workshop_job *wanted)
{
    struct world *world = cluster_world(shop->cluster);
    uint64_t request = world_request(world), now_ms = node_ms(shop, node);
    uint64_t only = wanted->only == 0 ? 0 : shop->workers[wanted->only - 1].number;
    struct letter *text = letter_of_text(span_of(&request, sizeof request));
    uint64_t job =
        jobs_ask(shop->jobs[node], now_ms,
                 &(struct job_ask){.client = wanted->client,
                                   .query = only == 0 ? QUERY : span_of(&only, sizeof only),
                                   .text = text,
                                   .expires_ms = now_ms + wanted->patience_ms,
                                   .waits = wanted->waits,
                                   .repeats = wanted->repeats});

    letter_release(text);
    assert(job != 0);
    *map_put(&shop->requests, node, life_of(shop, node), job) = request;
    *map_put(&shop->clients, request, 0, 0) = wanted->client;
    check_job_asked(world, node, request, world->now_us + wanted->patience_ms * 1000,
                    wanted->repeats);
    workshop_drain(shop, node);
    return request;
}

void workshop_replace(struct workshop *shop, size_t worker)
{
    size_t node = worker % cluster_nodes(shop->cluster);

    if (shop->jobs[node] == NULL)
        return;
    jobs_worker_gone(shop->jobs[node], node_ms(shop, node), shop->workers[worker].number);
    hire(shop, worker);
    workshop_drain(shop, node);
}

void workshop_crash(struct workshop *shop, size_t node)
{
    jobs_free(shop->jobs[node]);
    shop->jobs[node] = NULL;
    for (size_t i = node; i < shop->worker_count; i += cluster_nodes(shop->cluster))
        shop->workers[i].due_us = 0;
    cluster_crash(shop->cluster, node);
}

void workshop_restart(struct workshop *shop, size_t node)
{
    open_node(shop, node);
    cluster_restart(shop->cluster, node, DISK_LATEST);
    hire_all(shop, node);
}
