// SPDX-License-Identifier: Apache-2.0
/* wire_shape.h - the fields of each message type, shared by the reader and the writer. Internal. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "gossip/wire/wire.h"

enum wire_field_kind {
    FIELD_UINT = 1,   /* uint64_t */
    FIELD_BOOL,       /* bool */
    FIELD_BIN,        /* struct span */
    FIELD_BIN_OR_NIL, /* struct span; an empty one is nil on the wire */
    FIELD_UINTS,      /* struct wire_list of uints */
    FIELD_BINS,       /* struct wire_list of bins */
    FIELD_LISTS,      /* struct wire_list of arrays */
    FIELD_BATCH,      /* struct wire_batch */
};

/* The type of a field, and its offset in the struct that it is read into. */
struct wire_field {
    uint8_t kind;
    uint8_t offset;
};

/* `count` is the number of required fields. One optional FIELD_BIN may follow them, which is left
 * out if it is empty. */
#define WIRE_FIELDS_MAX 7
struct wire_shape {
    uint8_t count;
    struct wire_field fields[WIRE_FIELDS_MAX];
};

/* Returns the fields after the message type, or NULL if this version does not know the type. */
const struct wire_shape *wire_shape_of(uint64_t type);
/* Fields of a batch, which is itself a field of some messages. */
extern const struct wire_shape wire_batch_shape;
