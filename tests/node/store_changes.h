// SPDX-License-Identifier: Apache-2.0
/* store_changes.h - shorthands for the changes of a store */
#pragma once

#include "node/storage/store.h"

#define STORE_CHANGE(store, ...) store_change(store, &(struct save_change){__VA_ARGS__})

#define store_lease(store, record, ms) \
    STORE_CHANGE(store, .kind = SAVE_LEASE, .statement = (record), .wall_ms = (ms))
#define store_heartbeat(store, record, ms, lazy)                                      \
    STORE_CHANGE(store, .kind = SAVE_RENEWAL, .statement = (record), .wall_ms = (ms), \
                 .is_lazy = (lazy))
#define store_lease_end(store, record) STORE_CHANGE(store, .kind = SAVE_END, .statement = (record))
#define store_member(store, blob)      STORE_CHANGE(store, .kind = SAVE_MEMBER, .statement = (blob))
#define store_member_end(store, tag)   STORE_CHANGE(store, .kind = SAVE_MEMBER_END, .number = (tag))
#define store_set_epoch(store, to)     STORE_CHANGE(store, .kind = SAVE_EPOCH, .number = (to))
#define store_sync(store)              STORE_CHANGE(store, .kind = SAVE_CHECKPOINT)
