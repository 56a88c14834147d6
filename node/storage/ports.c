// SPDX-License-Identifier: Apache-2.0
/* ports.c - writes the addresses of a running node to DATA/ports.json */
#include "node/storage/ports.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/json_writer.h"
#include "crypto/hex.h"
#include "node/system/file.h"
#include "node/system/net.h"

/* Maximum size of the file, assuming that every byte of the name, the URL and the path is
 * escaped. */
#define PORTS_MAX_BYTES (6 * (2 * PATH_MAX) + 1024)

/* Writes the path of the certificate. Makes it absolute, because readers may have a different
 * working directory. Keeps symbolic links, because they may point to a renewed certificate
 * later. */
static void ports_put_certificate(struct json_writer *json, const char *path)
{
    char whole[2 * PATH_MAX], here[PATH_MAX];

    if (path[0] == '\0') {
        writer_put_string(json, "certificate", NULL);
        return;
    }
    bool is_whole = path[0] == '/' || getcwd(here, sizeof here) == NULL;
    snprintf(whole, sizeof whole, "%s%s%s", is_whole ? "" : here, is_whole ? "" : "/", path);
    writer_put_string(json, "certificate", whole);
}

bool ports_write(int dir, const struct ports *ports)
{
    char id[HEX_SIZE(KEY_PUBLIC_BYTES)], gossip[NET_TEXT_BYTES], http[NET_TEXT_BYTES];
    struct buffer out;
    struct json_writer json;

    hex_encode(ports->id.bytes, sizeof ports->id.bytes, id, sizeof id);
    buffer_init(&out, PORTS_MAX_BYTES);
    writer_begin(&json, &out);
    json.is_spaced = true;
    writer_object_open(&json);
    writer_put_number(&json, "pid", (uint64_t)getpid());
    writer_put_string(&json, "name", ports->name);
    writer_put_string(&json, "id", id);
    writer_put_string(&json, "gossip", net_text(&ports->gossip, gossip));
    writer_put_string(&json, "http", net_text(&ports->http, http));
    writer_put_string(&json, "http_url", ports->http_url);
    if (ports->certificate != NULL)
        ports_put_certificate(&json, ports->certificate);
    writer_object_close(&json);
    writer_end(&json);
    buffer_add(&out, "\n", 1);
    assert(!out.is_full);
    bool is_written = file_replace(dir, PORTS_NAME, out.data, out.len, 0644);
    buffer_free(&out);
    return is_written;
}

void ports_remove(int dir)
{
    unlinkat(dir, PORTS_NAME, 0);
}
