// SPDX-License-Identifier: Apache-2.0
/* http_target.c - the server that `aurora serve --http` forwards to: its address and credentials */
#include "addons/jobs/proxy/http_target.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "addons/jobs/http/http_forward.h"
#include "addons/jobs/http/http_header.h"
#include "base/base64.h"
#include "base/buffer.h"
#include "tools/client/memory.h"

/* Limit for a file with a key or headers, and for all added headers together. Many servers accept
 * no more. */
#define ADDED_MAX_BYTES 8192

/* --- The URL --- */

/* Returns a part of the URL, or "" if it is absent. The caller frees it. */
static char *target_part(CURLU *url, CURLUPart which, unsigned flags)
{
    char *part = NULL;
    curl_url_get(url, which, &part, flags);
    char *copy = memory_own(strdup(part != NULL ? part : ""));
    curl_free(part);
    return copy;
}

/* Returns "user:password" in base64, or NULL if the URL has neither. The caller frees it. */
static char *target_login(CURLU *url)
{
    auto_free char *user = target_part(url, CURLUPART_USER, CURLU_URLDECODE);
    auto_free char *password = target_part(url, CURLUPART_PASSWORD, CURLU_URLDECODE);
    auto_free char *both = NULL;
    if (user[0] == '\0' && password[0] == '\0')
        return NULL;
    if (asprintf(&both, "%s:%s", user, password) < 0)
        abort();
    size_t size = BASE64_SIZE(strlen(both));
    char *encoded = memory_own(malloc(size));
    base64_encode(BASE64_STANDARD, both, strlen(both), encoded, size);
    return encoded;
}

static bool target_take_url(struct http_target *target, CURLU *url)
{
    auto_free char *scheme = target_part(url, CURLUPART_SCHEME, 0);
    auto_free char *name = target_part(url, CURLUPART_HOST, 0);
    auto_free char *zone = target_part(url, CURLUPART_ZONEID, 0);
    auto_free char *port = target_part(url, CURLUPART_PORT, 0);
    auto_free char *query = target_part(url, CURLUPART_QUERY, 0);
    const char *colon = port[0] != '\0' ? ":" : "";
    bool has_zone = zone[0] != '\0'; /* it belongs inside the brackets of an IPv6 address */
    target->is_https = strcmp(scheme, "https") == 0;
    target->path = target_part(url, CURLUPART_PATH, 0);
    for (size_t len = strlen(target->path); len > 0 && target->path[len - 1] == '/';)
        target->path[--len] = '\0';
    if (asprintf(&target->host, "%s%s%s", name, colon, port) < 0 ||
        asprintf(&target->url, "%s://%.*s%s%s%s%s%s%s", scheme, (int)strlen(name) - has_zone, name,
                 has_zone ? "%25" : "", zone, has_zone ? "]" : "", colon, port, target->path) < 0)
        abort();
    return query[0] == '\0' && (target->is_https || strcmp(scheme, "http") == 0);
}

/* --- Added headers --- */

static char *target_trim(char *text)
{
    size_t len = strlen(text);
    while (len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL)
        text[--len] = '\0';
    return text + strspn(text, " \t\r\n");
}

/* Reads a small text file into `room`. Prints an error and returns NULL if that fails. */
static char *target_file(const struct request *request, const char *option,
                         char room[ADDED_MAX_BYTES + 1])
{
    const char *path = request_option(request, option);
    FILE *file = fopen(path, "re");
    size_t len = file != NULL ? fread(room, 1, ADDED_MAX_BYTES + 1, file) : 0;
    const char *why = file == NULL || ferror(file) ? strerror(errno)
                      : len > ADDED_MAX_BYTES      ? "the file is larger than 8 KiB"
                      : memchr(room, 0, len)       ? "the file is not UTF-8 text"
                                                   : NULL;
    if (file != NULL)
        fclose(file);
    if (why != NULL) {
        request_refuse(request, "--%s: cannot read %s: %s", option, path, why);
        return NULL;
    }
    room[len] = '\0';
    return strncmp(room, "\xef\xbb\xbf", 3) == 0 ? room + 3 : room; /* skips a byte order mark */
}

static void target_add(struct buffer *lines, const char *name, const char *scheme,
                       const char *value)
{
    buffer_add_lower(lines, span_of_text(name));
    buffer_add_text(lines, ":");
    buffer_add_text(lines, scheme);
    buffer_add_text(lines, value);
    buffer_add_text(lines, "\n");
}

static bool target_add_key(struct buffer *lines, const struct request *request)
{
    char room[ADDED_MAX_BYTES + 1], *text = target_file(request, "server-key-file", room);
    if (text == NULL)
        return false;
    const char *key = target_trim(text);
    if (key[0] == '\0' || strpbrk(key, " \t") != NULL ||
        !header_value_is_valid(span_of_text(key))) {
        request_refuse(request,
                       "--server-key-file: the file '%s' must contain one key and nothing else",
                       request_option(request, "server-key-file"));
        return false;
    }
    target_add(lines, "authorization", "Bearer ", key);
    return true;
}

/* Returns what is wrong with the line, or NULL if it has been added. */
static const char *target_add_line(struct buffer *lines, char *line)
{
    const char *name = strsep(&line, ":"), *value = line != NULL ? target_trim(line) : "";
    if (value[0] == '\0' || !header_name_is_valid(span_of_text(name)) ||
        !header_value_is_valid(span_of_text(value)))
        return "expected a header, such as \"X-Api-Key: secret\"";
    if (header_is_framing(span_of_text(name)))
        return "the proxy sets this header itself; remove the line";
    target_add(lines, name, "", value);
    return NULL;
}

/* Errors never quote the file, because it contains secrets. */
static bool target_add_file(struct buffer *lines, const struct request *request)
{
    const char *path = request_option(request, "server-header-file");
    char room[ADDED_MAX_BYTES + 1], *rest = target_file(request, "server-header-file", room);
    size_t before = lines->len;
    if (rest == NULL)
        return false;
    for (unsigned number = 1; rest != NULL; number++) {
        char *line = target_trim(strsep(&rest, "\n"));
        const char *why = line[0] == '\0' || line[0] == '#' ? NULL : target_add_line(lines, line);
        if (why != NULL) {
            request_refuse(request, "--server-header-file: %s, line %u: %s", path, number, why);
            return false;
        }
    }
    if (lines->len == before)
        request_refuse(request, "--server-header-file: %s contains no header", path);
    return lines->len > before;
}

static bool target_take_headers(struct http_target *target, const struct request *request,
                                const char *login)
{
    char room[4 * ADDED_MAX_BYTES], *line;
    struct buffer lines;
    unsigned logins = 0;
    buffer_init_in(&lines, room, sizeof room);
    if (login != NULL)
        target_add(&lines, "authorization", "Basic ", login);
    if ((request_option(request, "server-key-file") && !target_add_key(&lines, request)) ||
        (request_option(request, "server-header-file") && !target_add_file(&lines, request)))
        return false;
    target->headers = memory_own(strndup(room, lines.len));
    auto_free char *copy = memory_own(strdup(target->headers));
    for (char *rest = copy; (line = strsep(&rest, "\n"))[0] != '\0';) {
        logins += strncmp(line, "authorization:", strlen("authorization:")) == 0;
        target->curl_headers = memory_own(curl_slist_append(target->curl_headers, line));
    }
    if (logins > 1)
        request_refuse(request,
                       "only one Authorization header can be sent to the server; use either a "
                       "password in --http, or --server-key-file, or --server-header-file");
    else if (lines.is_full)
        request_refuse(request, "--http: the password is too long");
    return logins <= 1 && !lines.is_full;
}

/* --- The certificate authority --- */

static bool target_take_ca(struct http_target *target, const struct request *request)
{
    const char *path = target->ca_file = request_option(request, "server-ca-file");
    char line[256];
    bool is_found = false;
    if (path == NULL)
        return true;
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        request_refuse(request, "--server-ca-file: cannot read %s: %s", path, strerror(errno));
        return false;
    }
    for (int i = 0; i < 10000 && !is_found && fgets(line, sizeof line, file) != NULL; i++)
        is_found = strstr(line, "CERTIFICATE-----") != NULL;
    fclose(file);
    if (!is_found)
        request_refuse(request,
                       "--server-ca-file: %s contains no certificate in PEM format; if it is in "
                       "UTF-16, save it as UTF-8",
                       path);
    else if (!target->is_https)
        request_refuse(request, "--server-ca-file needs an https:// URL in --http");
    return is_found && target->is_https;
}

/* --- The target --- */

/* Completes PORT, :PORT and HOST:PORT to a URL. The caller frees the result. Text with a password
 * needs its scheme, because only then is the password hidden from the process list. */
static char *url_complete(const char *text)
{
    size_t end = strcspn(text, "/"), port = end;
    while (port > 0 && text[port - 1] >= '0' && text[port - 1] <= '9')
        port--;
    if (port == end || (port > 0 && text[port - 1] != ':') || strchr(text, '@') != NULL)
        return memory_own(strdup(text));
    return port <= 1 ? memory_format("http://127.0.0.1:%s", text + port)
                     : memory_format("http://%s", text);
}

bool http_target_read(struct http_target *target, const struct request *request)
{
    const char *text = request_option(request, "http");
    auto_free char *whole = url_complete(text);
    CURLU *url = memory_own(curl_url());
    *target = (struct http_target){.connect_ms = request->client.timeout_ms};
    bool is_valid =
        curl_url_set(url, CURLUPART_URL, whole, 0) == CURLUE_OK && target_take_url(target, url);
    auto_free char *login = target_login(url);
    curl_url_cleanup(url);
    if (!is_valid)
        request_refuse(request,
                       "--http: \"%s\" is not a valid server URL; expected http:// or "
                       "https:// and a host, such as http://127.0.0.1:11434",
                       strchr(text, '@') != NULL ? "(hidden: it has a password)" : text);
    if (is_valid && target_take_headers(target, request, login) && target_take_ca(target, request))
        return true;
    http_target_free(target);
    return false;
}

void http_target_free(struct http_target *target)
{
    free(target->url);
    free(target->host);
    free(target->path);
    free(target->headers);
    curl_slist_free_all(target->curl_headers);
    *target = (struct http_target){0};
}

CURL *http_target_handle(const struct http_target *target, const char *path)
{
    CURL *curl = memory_own(curl_easy_init());
    auto_free char *url = NULL;
    size_t skipped = forward_path_overlap(span_of_text(target->path), span_of_text(path));
    if (asprintf(&url, "%s%s", target->url, path + skipped) < 0)
        abort();
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, target->curl_headers);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*"); /* the server is local: ignore http_proxy */
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, target->connect_ms);
    /* We write HTTP/1.1, and the protocol that ALPN has chosen is binding (RFC 7301, 3.2). */
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    if (target->ca_file != NULL) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, target->ca_file);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
    return curl;
}
