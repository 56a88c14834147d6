// SPDX-License-Identifier: Apache-2.0
/* remembered.c - peers that were saved to disk before the node restarted */
#include "node/cluster/view/remembered.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/mem.h"
#include "gossip/records/view_digest.h"
#include "gossip/wire/statement.h"

/* Number of new peers after which waiting threads are woken. Batching them saves system calls. */
#define PUBLISHED_TOGETHER 1024

struct remembered {
    atomic_uint references;
    pthread_mutex_t mutex; /* protects is_ended */
    pthread_cond_t changed;
    bool is_ended;
    atomic_size_t published; /* number of peers that other threads may read */
    size_t count, capacity;
    struct remembered_peer peers[];
};

struct remembered *remembered_new(size_t capacity)
{
    struct remembered *remembered =
        mem_alloc(sizeof *remembered + capacity * sizeof remembered->peers[0]);

    atomic_init(&remembered->references, 1);
    atomic_init(&remembered->published, 0);
    pthread_mutex_init(&remembered->mutex, NULL);
    pthread_cond_init(&remembered->changed, NULL);
    remembered->capacity = capacity;
    return remembered;
}

struct remembered *remembered_retain(struct remembered *remembered)
{
    atomic_fetch_add_explicit(&remembered->references, 1, memory_order_relaxed);
    return remembered;
}

void remembered_release(struct remembered *remembered)
{
    if (remembered == NULL ||
        atomic_fetch_sub_explicit(&remembered->references, 1, memory_order_acq_rel) != 1)
        return;
    for (size_t i = 0; i < remembered->count; i++)
        blob_release(remembered->peers[i].record);
    pthread_cond_destroy(&remembered->changed);
    pthread_mutex_destroy(&remembered->mutex);
    mem_free(remembered);
}

static void remembered_publish(struct remembered *remembered, bool is_end)
{
    pthread_mutex_lock(&remembered->mutex);
    atomic_store_explicit(&remembered->published, remembered->count, memory_order_release);
    remembered->is_ended = is_end;
    pthread_cond_broadcast(&remembered->changed);
    pthread_mutex_unlock(&remembered->mutex);
}

void remembered_add(struct remembered *remembered, struct blob *record, int64_t heartbeat_ms)
{
    assert(remembered->count < remembered->capacity && !remembered->is_ended);
    struct remembered_peer *peer = &remembered->peers[remembered->count++];
    struct operation_key step = operation_key_of(blob_span(record));
    *peer = (struct remembered_peer){.record = blob_retain(record), .heartbeat_ms = heartbeat_ms};
    view_digest_of(step.home, step.epoch, step.version, step.peer_id, peer->digest);
    if (remembered->count % PUBLISHED_TOGETHER == 0)
        remembered_publish(remembered, false);
}

void remembered_end(struct remembered *remembered)
{
    remembered_publish(remembered, true);
}

static bool remembered_is_published(struct remembered *remembered, size_t index)
{
    return index < atomic_load_explicit(&remembered->published, memory_order_acquire);
}

const struct remembered_peer *remembered_at(struct remembered *remembered, size_t index)
{
    if (!remembered_is_published(remembered, index)) {
        pthread_mutex_lock(&remembered->mutex);
        while (!remembered_is_published(remembered, index) && !remembered->is_ended)
            pthread_cond_wait(&remembered->changed, &remembered->mutex);
        pthread_mutex_unlock(&remembered->mutex);
    }
    return remembered_is_published(remembered, index) ? &remembered->peers[index] : NULL;
}
