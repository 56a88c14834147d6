// SPDX-License-Identifier: Apache-2.0
/* tls_pem.c - loads a certificate and its key from PEM files, and tolerates mistakes */
#include "node/http/tls_pem.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/input.h"
#include "base/mem.h"
#include "crypto/key.h"
#include "node/http/limits.h"

struct pem_file {
    const char *option, *path;
    char *text; /* buffer of TLS_FILE_MAX_BYTES + 1 bytes */
    size_t len;
};

struct pem_pair {
    STACK_OF(X509) * chain; /* all certificates in the file, in their original order */
    EVP_PKEY *key;
};

static bool pem_refuse(const struct pem_file *file, const char *cause, char error[ERROR_MAX_BYTES])
{
    snprintf(error, ERROR_MAX_BYTES, "%s: %.300s: %s", file->option, file->path, cause);
    return false;
}

/* Reports an error with OpenSSL's explanation. If OpenSSL has recorded several errors, the first
 * one is the cause. */
static bool pem_refuse_by_library(const struct pem_file *file, const char *cause,
                                  char error[ERROR_MAX_BYTES])
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    char text[128];

    snprintf(text, sizeof text, "%s (OpenSSL: %.80s)", cause, reason != NULL ? reason : "unknown");
    return pem_refuse(file, text, error);
}

static bool pem_file_has(const struct pem_file *file, const char *words)
{
    return memmem(file->text, file->len, words, strlen(words)) != NULL;
}

/* --- The files --- */

/* Reads with a timeout. Otherwise a terminal, or a pipe that nobody writes to, would block the
 * node. */
static ssize_t read_within(int number, char *out, size_t capacity, int wait_ms)
{
    struct pollfd input = {.fd = number, .events = POLLIN};
    size_t len = 0;

    while (len < capacity) {
        int ready = poll(&input, 1, wait_ms);
        ssize_t got = ready > 0 ? read(number, out + len, capacity - len) : -1;

        if (ready == 0)
            errno = ENODATA;
        else if (got < 0 && (errno == EINTR || errno == EAGAIN))
            continue;
        if (got < 0)
            return -1;
        if (got == 0)
            break;
        len += (size_t)got;
    }
    return (ssize_t)len;
}

static bool pem_file_take(struct pem_file *file, int wait_ms, char error[ERROR_MAX_BYTES])
{
    int number = open(file->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    ssize_t got = number < 0 ? -1 : read_within(number, file->text, TLS_FILE_MAX_BYTES, wait_ms);
    const char *cause = errno == ENODATA ? "no process is writing to this pipe" : strerror(errno);

    if (number >= 0)
        close(number);
    if (got < 0)
        return pem_refuse(file, cause, error);
    file->len = (size_t)got;
    if (got == TLS_FILE_MAX_BYTES)
        return pem_refuse(file, "the file is too large to be a certificate or key", error);
    if (input_is_utf16(span_of(file->text, file->len)))
        return pem_refuse(file, "the file is in UTF-16; save it as UTF-8", error);
    file->len = tls_pem_clean(file->text, file->len);
    if (file->len == 0)
        return pem_refuse(file, "the file is empty", error);
    /* A file in the binary format DER starts with this byte. */
    if (file->text[0] == 0x30 && !pem_file_has(file, "-----BEGIN "))
        return pem_refuse(
            file,
            "the file is not in PEM format; convert it with `openssl x509`, `pkey` or `pkcs12`",
            error);
    /* Detect a file that has lost its line breaks, for example in a web form or a shell script. */
    if (memchr(file->text, '\n', file->len) == file->text + file->len - 1)
        return pem_refuse(file, "the file is a single line, but PEM requires line breaks", error);
    return true;
}

static void pem_file_free(struct pem_file *file)
{
    key_wipe(file->text, TLS_FILE_MAX_BYTES);
    mem_free(file->text);
}

size_t tls_pem_clean(char *text, size_t len)
{
    struct input_lines lines = {.rest = span_of(text, len)};
    struct span line;
    size_t kept = 0;

    while (input_lines_next(&lines, &line)) {
        memmove(text + kept, line.data, line.len);
        kept += line.len;
        text[kept++] = '\n';
    }
    return kept;
}

/* --- Certificates and keys --- */

/* Makes OpenSSL fail on files with a password. By default, it would ask for the password on the
 * terminal and block. */
static int no_password(char *out, int size, int is_new, void *context)
{
    (void)out, (void)size, (void)is_new, (void)context;
    return -1;
}

static bool pem_read_chain(const struct pem_file *file, struct pem_pair *pair,
                           char error[ERROR_MAX_BYTES])
{
    BIO *input = BIO_new_mem_buf(file->text, (int)file->len);
    X509 *one;

    ERR_clear_error();
    while ((one = PEM_read_bio_X509_AUX(input, NULL, no_password, NULL)) != NULL)
        sk_X509_push(pair->chain, one);
    BIO_free(input);
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return pem_refuse_by_library(file, "a certificate in the file is damaged or truncated",
                                     error);
    return sk_X509_num(pair->chain) > 0 ||
           pem_refuse(file, "the file contains no PEM certificate (-----BEGIN CERTIFICATE-----)",
                      error);
}

static bool pem_read_key(const struct pem_file *file, struct pem_pair *pair,
                         char error[ERROR_MAX_BYTES])
{
    BIO *input = BIO_new_mem_buf(file->text, (int)file->len);

    ERR_clear_error();
    pair->key = PEM_read_bio_PrivateKey(input, NULL, no_password, NULL);
    BIO_free(input);
    if (pair->key != NULL)
        return true;
    if (pem_file_has(file, "ENCRYPTED"))
        return pem_refuse(
            file, "the key is password-protected; remove the password with `openssl pkey`", error);
    if (!pem_file_has(file, "PRIVATE KEY-----"))
        return pem_refuse(file, "the file contains no PEM key (-----BEGIN PRIVATE KEY-----)",
                          error);
    return pem_refuse_by_library(file, "the key in the file is damaged or truncated", error);
}

/* --- Loading the pair --- */

/* Returns the index of the certificate that belongs to the key, or -1. It is not always the first:
 * some files begin with the certificate of the authority. */
static int pem_find_own(const struct pem_pair *pair)
{
    for (int i = 0; i < sk_X509_num(pair->chain); i++)
        if (X509_check_private_key(sk_X509_value(pair->chain, i), pair->key) == 1)
            return i;
    return -1;
}

static bool pem_use(SSL_CTX *context, const struct pem_pair *pair, const struct pem_file files[2],
                    char error[ERROR_MAX_BYTES])
{
    int place = pem_find_own(pair);

    if (place < 0) {
        snprintf(error, ERROR_MAX_BYTES,
                 "%s: %.200s: the key does not match the certificate in %.200s", files[1].option,
                 files[1].path, files[0].path);
        return false;
    }
    X509 *own = sk_X509_delete(pair->chain, place);
    ERR_clear_error();
    bool is_right = SSL_CTX_use_cert_and_key(context, own, pair->key, pair->chain, 1) == 1;
    X509_free(own);
    if (!is_right)
        return pem_refuse_by_library(&files[0], "clients would reject this certificate", error);
    /* If the key's certificate was not the first in the file, the rest of the chain is probably out
     * of order as well, so let OpenSSL sort it. */
    if (place > 0)
        SSL_CTX_build_cert_chain(context, SSL_BUILD_CHAIN_FLAG_CHECK |
                                              SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR |
                                              SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR);
    return true;
}

bool tls_pem_load(SSL_CTX *context, const char *chain_file, const char *key_file, int wait_ms,
                  char error[ERROR_MAX_BYTES])
{
    struct pem_file files[] = {
        {"--tls-cert", chain_file, mem_alloc(TLS_FILE_MAX_BYTES + 1), 0},
        {"--tls-key", key_file, mem_alloc(TLS_FILE_MAX_BYTES + 1), 0},
    };
    struct pem_pair pair = {.chain = sk_X509_new_null()};
    bool is_right = pem_file_take(&files[0], wait_ms, error) &&
                    pem_file_take(&files[1], wait_ms, error) &&
                    pem_read_chain(&files[0], &pair, error) &&
                    pem_read_key(&files[1], &pair, error) && pem_use(context, &pair, files, error);

    sk_X509_pop_free(pair.chain, X509_free);
    EVP_PKEY_free(pair.key);
    ERR_clear_error();
    pem_file_free(&files[0]);
    pem_file_free(&files[1]);
    return is_right;
}
