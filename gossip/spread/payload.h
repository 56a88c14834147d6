// SPDX-License-Identifier: Apache-2.0
/* payload.h - the statements of one broadcast */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "gossip/wire/wire.h"

/* Maximum number of attempts for each packet of a broadcast: two with the first member, and the
 * rest with others. If all fail, members catch up when they compare logs and member tables. */
#define HOP_ATTEMPTS_MAX 6
/* Maximum number of attempts for our own ALIVE, which may have to refute our death in time, even
 * over a bad link. At 80% packet loss, all attempts fail in one of 800 cases. */
#define HOP_ATTEMPTS_OWN_MAX 30

/* Statements that are being broadcast, shared by all packets that contain them. */
struct payload {
    uint32_t references;
    uint32_t attempts_max; /* maximum number of attempts to send each packet */
    bool is_news, is_accusation;
    bool is_of_joiner;    /* begins with the first ALIVE of a node, which refutes nothing */
    uint64_t flow_number; /* number of a batch of our own log (flow.h), otherwise 0 */
    uint32_t on_way;      /* unacknowledged packets; only counted if flow_number is not 0 */
    uint64_t key;
    struct wire_batch batch; /* header of the batch, without its statements */
    struct blob *head;       /* the HEAD that is attached to the batch, or NULL; owned */
    uint32_t statement_count;
    size_t len;
    uint8_t statements[];
};

/* Copies the statements. `batch` is NULL for news. The caller owns the first reference. */
struct payload *payload_new(const struct wire_list *statements, const struct wire_batch *batch);
/* Keeps its own reference to the HEAD, which may be NULL. */
void payload_attach(struct payload *, struct blob *head);
void payload_release(struct payload *);
