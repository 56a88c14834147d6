// SPDX-License-Identifier: Apache-2.0
/* connection.c - non-blocking sockets and TLS */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "tests/bench/pages/page.h"

#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

static SSL_CTX *tls_context;

void buffer_append(struct buffer *buffer, const void *data, size_t size)
{
    buffer->data = resize(buffer->data, buffer->size + size + 1);
    memcpy(buffer->data + buffer->size, data, size);
    buffer->size += size;
    buffer->data[buffer->size] = '\0';
}

void buffer_consume(struct buffer *buffer, size_t size)
{
    buffer->size -= size;
    if (buffer->size > 0) {
        memmove(buffer->data, buffer->data + size, buffer->size + 1);
        return;
    }
    free(buffer->data);
    buffer->data = NULL;
}

static int accept_certificate(X509_STORE_CTX *store, void *unused)
{
    (void)store;
    (void)unused;
    return 1;
}

#if OPENSSL_VERSION_NUMBER < 0x30200000 && !defined(OPENSSL_NO_ENGINE)
#include <openssl/engine.h>

static int built_in_ec(ENGINE *engine, EVP_PKEY_METHOD **method, const int **nids, int nid)
{
    static const int supported = EVP_PKEY_EC;
    (void)engine;
    if (!method)
        *nids = &supported;
    else
        *method = (EVP_PKEY_METHOD *)(uintptr_t)EVP_PKEY_meth_find(nid);
    return 1;
}

/* OpenSSL before 3.2 searches all its decoders for the key of each certificate, which takes longer
 * than the handshake's cryptography. It skips that for a type of key that an engine handles. */
static void skip_decoder_search(void)
{
    ENGINE *engine = ENGINE_new();
    if (!engine || !ENGINE_set_pkey_meths(engine, built_in_ec) ||
        !ENGINE_set_default_pkey_meths(engine))
        errx(2, "cannot set up an OpenSSL engine");
}
#else
static void skip_decoder_search(void)
{
}
#endif

void connections_init(void)
{
    skip_decoder_search();
    tls_context = SSL_CTX_new(TLS_client_method());
    if (!tls_context || !SSL_CTX_set1_groups_list(tls_context, "X25519") ||
        !SSL_CTX_set_min_proto_version(tls_context, TLS1_3_VERSION) ||
        !SSL_CTX_set_ciphersuites(tls_context, "TLS_AES_128_GCM_SHA256"))
        errx(2, "cannot set up TLS 1.3");
    /* OpenSSL would build a chain even though it ignores the result. */
    SSL_CTX_set_cert_verify_callback(tls_context, accept_certificate, NULL);
    SSL_CTX_set_read_ahead(tls_context, 1);
    SSL_CTX_set_mode(tls_context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
}

/* A failure to write shows as a failure to read. */
static void flush(struct connection *c)
{
    struct buffer *output = &c->output;
    if (output->size > 0) {
        ssize_t size = c->tls ? SSL_write(c->tls, output->data, (int)output->size)
                              : write(c->fd, output->data, output->size);
        if (size > 0)
            buffer_consume(output, (size_t)size);
        else
            ERR_clear_error();
    }
    loop_watch(&c->watcher, c->fd, output->size > 0 ? EPOLLIN | EPOLLOUT : EPOLLIN);
}

/* Returns false if the handshake has failed. */
static bool shake_hands(struct connection *c)
{
    if (!c->tls) {
        c->tls = SSL_new(tls_context);
        if (!c->tls || !SSL_set_fd(c->tls, c->fd))
            errx(2, "cannot start a TLS connection");
        SSL_set_tlsext_host_name(c->tls, settings.host);
        if (c->ticket && c->ticket_endpoint == c->endpoint)
            SSL_set_session(c->tls, c->ticket);
        totals.handshakes++;
    }
    int error = SSL_get_error(c->tls, SSL_connect(c->tls));
    c->is_ready = error == SSL_ERROR_NONE;
    totals.handshakes_done += c->is_ready;
    totals.handshakes_resumed += c->is_ready && SSL_session_reused(c->tls);
    if (error == SSL_ERROR_WANT_READ)
        loop_watch(&c->watcher, c->fd, EPOLLIN);
    return c->is_ready || error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

/* Returns false at the end of the input. */
static bool receive(struct connection *c)
{
    static char data[65536];
    do {
        ssize_t size =
            c->tls ? SSL_read(c->tls, data, sizeof data) : read(c->fd, data, sizeof data);
        if (size <= 0)
            return c->tls ? SSL_get_error(c->tls, (int)size) == SSL_ERROR_WANT_READ
                          : size < 0 && errno == EAGAIN;
        buffer_append(&c->input, data, (size_t)size);
    } while (c->tls && SSL_has_pending(c->tls));
    return true;
}

static void on_events(void *owner, uint32_t events)
{
    struct connection *c = owner;
    bool is_alive = c->is_connected || !(events & (EPOLLERR | EPOLLHUP));
    c->is_connected = true;
    c->is_ready |= is_alive && !settings.uses_tls;
    if (is_alive && !c->is_ready)
        is_alive = shake_hands(c);
    if (c->is_ready) {
        flush(c);
        is_alive = receive(c);
    }
    if (!is_alive)
        ERR_clear_error();
    if (c->input.size > 0)
        c->on_input(c);
    if (!is_alive && c->is_connected) { /* unless the callback has closed it */
        connection_close(c);
        c->on_lost(c);
    }
}

static void bind_source(const struct connection *c)
{
    uint32_t source = settings.first_source + c->page->number % settings.source_count;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(source)}};
    setsockopt(c->fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
    if (bind(c->fd, (struct sockaddr *)&address, sizeof address) != 0)
        err(2, "cannot use the source address of page %u", c->page->number);
}

void connection_open(struct connection *c, int endpoint)
{
    connection_close(c);
    c->endpoint = endpoint;
    c->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    if (c->fd < 0)
        err(2, "socket");
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (settings.first_source)
        bind_source(c);
    /* Other failures show as an event. */
    const struct sockaddr_in *address = &settings.endpoints[c->endpoint];
    if (connect(c->fd, (const struct sockaddr *)address, sizeof *address) != 0 &&
        errno == EADDRNOTAVAIL)
        err(2, "connect");
    c->watcher = (struct watcher){.run = on_events, .owner = c};
    loop_watch(&c->watcher, c->fd, EPOLLIN | EPOLLOUT);
    totals.connections++;
}

void connection_write(struct connection *c, const void *data, size_t size)
{
    buffer_append(&c->output, data, size);
    if (c->is_ready)
        flush(c);
}

void connection_close(struct connection *c)
{
    if (!c->fd)
        return;
    if (c->tls && c->is_ready) {
        SSL_set_shutdown(c->tls, SSL_SENT_SHUTDOWN); /* or SSL_free invalidates the ticket */
        SSL_SESSION_free(c->ticket);
        c->ticket = SSL_get1_session(c->tls);
        c->ticket_endpoint = c->endpoint;
    }
    SSL_free(c->tls);
    close(c->fd);
    buffer_consume(&c->input, c->input.size);
    buffer_consume(&c->output, c->output.size);
    c->tls = NULL;
    c->fd = 0;
    c->is_connected = c->is_ready = false;
    c->watcher.events = 0;
}

void connection_destroy(struct connection *c)
{
    connection_close(c);
    SSL_SESSION_free(c->ticket);
    c->ticket = NULL;
}
