// SPDX-License-Identifier: Apache-2.0
/* services_file.c - the file DATA/services, which has one known service per line, as JSON */
#include "node/storage/services_file.h"

#include <sys/stat.h>

#include "base/input.h"
#include "base/mem.h"
#include "node/system/file.h"
#include "node/system/log.h"

#define SERVICES_NAME      "services"
#define SERVICES_MAX_BYTES ((size_t)KNOWN_ENTRIES_MAX * KNOWN_JSON_BYTES)

size_t services_file_parse(struct span text, struct known_table *table, uint64_t now_s)
{
    struct input_lines lines = {.rest = text};
    struct known_entry entry;
    struct span line;
    size_t first_invalid = 0;

    while (input_lines_next(&lines, &line))
        if (known_entry_read(line, &entry))
            (void)known_table_merge(table, &entry, now_s);
        else if (first_invalid == 0)
            first_invalid = lines.number;
    return first_invalid;
}

/* A damaged file must not keep the node from starting: the other nodes have the same entries. */
void services_file_read(int dir, struct known_table *table, uint64_t now_s)
{
    struct stat about;

    if (fstatat(dir, SERVICES_NAME, &about, 0) != 0)
        return;
    struct span text = file_take(dir, SERVICES_NAME, SERVICES_MAX_BYTES);
    size_t line = services_file_parse(text, table, now_s);
    if (line != 0 || text.len < (size_t)about.st_size)
        log_say(LOG_LEVEL_WARNING, "services.damaged",
                "the file `services` is unreadable or has invalid lines; check with `aurora "
                "services --all` that the other nodes have restored its entries",
                log_number("line", line));
    mem_free((void *)(uintptr_t)text.data);
}

bool services_file_write(int dir, const struct known_table *table)
{
    struct json_writer json;
    struct buffer text;

    buffer_init(&text, SERVICES_MAX_BYTES);
    for (size_t i = 0; i < table->count; i++) {
        writer_begin(&json, &text);
        writer_object_open(&json);
        known_entry_put(&table->entries[i], &json);
        writer_object_close(&json);
        buffer_add_text(&text, "\n");
    }
    bool is_saved = file_replace(dir, SERVICES_NAME, text.data, text.len, 0600);
    buffer_free(&text);
    return is_saved;
}
