// SPDX-License-Identifier: Apache-2.0
/* tls_pem.h - loads a certificate and its key from PEM files, and tolerates common mistakes in them
 *
 * Such files come from many different programs, and are often edited or joined by hand. Everything
 * is checked before the new certificate is used. */
#pragma once

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

#include "node/system/limits.h"

/* Removes in place what editors and people add to PEM files, such as blank lines and byte order
 * marks, so that OpenSSL can read the text. Returns the new length. `text` must have room for one
 * more byte, because a missing newline at the end is added. */
size_t tls_pem_clean(char *text, size_t len);

/* Loads the certificate that belongs to the key, and uses the other certificates in the file as its
 * chain. Both arguments may name the same file. Waits for up to `wait_ms` if the file is a pipe. On
 * failure, returns false and writes the option, the file and the reason to `error`. */
bool tls_pem_load(SSL_CTX *, const char *chain_file, const char *key_file, int wait_ms,
                  char error[ERROR_MAX_BYTES]);
