// SPDX-License-Identifier: Apache-2.0
/* fuzz_services.c - the file `services`: each accepted entry must fit into a carrier, and read back
 * from it unchanged */
#include "gossip/known/known_carrier.h"
#include "node/storage/services_file.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/guard.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *input = guard_copy(data, size);
    struct known_table table = {0};
    struct known_carrier carrier;
    struct known_entry read;

    (void)services_file_parse(span_of(input, size), &table, 1);
    for (size_t i = 0; i < table.count; i++) {
        const struct known_entry *entry = &table.entries[i];

        require(i == 0 || strcmp(entry[-1].name, entry->name) < 0);
        known_carrier_make(&carrier, entry, &(struct known_signer){.count = 1}, NULL);
        require(statement_peer_check(&carrier.registration.peer) == NULL);
        require(known_entry_read(carrier.registration.peer.metadata, &read));
        require(strcmp(read.name, entry->name) == 0 && known_entry_compare(&read, entry) == 0);
    }
    known_table_free(&table);
    guard_free(input, size);
    return 0;
}
