// SPDX-License-Identifier: Apache-2.0
/* certificate.h - loads the TLS certificate and key, and reloads them when their files change
 *
 * A renewed certificate takes effect without a restart, and open connections continue. If the new
 * files are unusable, the node keeps the old certificate and retries. */
#pragma once

#include <stdbool.h>
#include <sys/types.h>
#include <time.h>

#include "node/daemon/config/config.h"
#include "node/http/tls.h"
#include "node/system/loop.h"

struct certificate {
    struct tls_certificate *tls; /* NULL if HTTP does not use TLS */
    const char *chain_file, *key_file;
    struct certificate_look {
        struct timespec changed[2];
        off_t size[2];
    } seen;                      /* the certificate and key files at the last successful load */
    char wrong[ERROR_MAX_BYTES]; /* last error that was logged, or "" */
    /* already logged that the certificate has expired or is not valid yet */
    bool is_out_of_time;
    struct loop_timer timer;
};

/* Starts watching the files. Does nothing without --tls-cert. Call certificate_read next to load
 * them. */
void certificate_open(struct certificate *, const struct node_config *, struct loop *);
/* Loads the files, even if they are unchanged. On failure, returns false, sets `error` and keeps
 * the old certificate. */
bool certificate_read(struct certificate *, char error[ERROR_MAX_BYTES]);
/* Call this only after the last connection that uses the certificate has closed. */
void certificate_close(struct certificate *);
