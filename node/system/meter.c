// SPDX-License-Identifier: Apache-2.0
/* meter.c - counts UDP replies per second to each address */
#include "node/system/meter.h"

uint32_t *meter_of(struct meter *meter, const void *name, size_t len, uint64_t now_ms)
{
    struct meter_cell *cell = &meter->cells[hash_short(name, len, meter->key) % METER_CELLS];

    if (cell->second != now_ms / 1000)
        *cell = (struct meter_cell){.second = now_ms / 1000};
    return &cell->used;
}
