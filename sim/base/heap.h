// SPDX-License-Identifier: Apache-2.0
/* heap.h - a priority queue of scheduled events, ordered by time and then by insertion
 *
 * Entries are embedded in the objects they belong to, such as a packet in flight or a node's
 * deadline. Each entry stores its index in the heap, so that it can be moved. Packets are the
 * exception, because updating the index of hundreds of thousands of them would dominate the cost.
 * The heap is 4-ary and stores the keys beside the pointers, so that finding the smallest child
 * touches one or two cache lines instead of four packets. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum heap_kind {
    HEAP_PACKET = 1, /* a packet arrives at its receiver */
    HEAP_DEADLINE,   /* a node's timer is due */
    HEAP_RESUME,     /* a stalled node continues */
    HEAP_SERVED,     /* a slow CPU has finished a packet or timer */
    HEAP_FLAP,       /* next step of a fault such as a flapping link */
    HEAP_CLIENT,     /* a client sends a heartbeat */
    HEAP_DISK,       /* a slow disk completes a barrier */
    HEAP_GUEST,      /* a timer of the world's guest is due */
};

/* An entry in the heap. If all fields are zero, it is not in a heap. */
struct heap_entry {
    size_t place; /* index in the heap + 1; 0 for packets, and for entries not in a heap */
    enum heap_kind kind;
};

struct heap_slot {
    uint64_t at_us;
    /* Breaks ties: earlier insertions come first. The lowest bit marks packets, which do not store
     * their index in the heap. */
    uint64_t order;
    struct heap_entry *entry;
};

struct heap {
    struct heap_slot *slots;
    size_t count;
    size_t capacity;
    uint64_t sequence; /* number of the next insertion; breaks ties, lowest first */
};

void heap_free(struct heap *); /* does not free the entries */
/* Inserts an entry, which must not be in a heap yet. */
void heap_insert(struct heap *, struct heap_entry *, uint64_t at_us);
/* Reschedules an entry that is in this heap. It comes after all other entries with the same
 * time. */
void heap_move(struct heap *, struct heap_entry *, uint64_t at_us);
void heap_remove(struct heap *, struct heap_entry *);
/* Returns the time of the first entry, or UINT64_MAX if the heap is empty. */
uint64_t heap_next_us(const struct heap *);
/* Removes and returns the first entry, or returns NULL if the heap is empty. */
struct heap_entry *heap_pop(struct heap *);
/* Returns the entry's time, or UINT64_MAX if it is not in the heap. */
uint64_t heap_due_us(const struct heap *, const struct heap_entry *);
