// SPDX-License-Identifier: Apache-2.0
/* server_link.c - connections to the HTTP server behind `aurora serve --http` */
#include "addons/jobs/proxy/server_link.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "tools/client/memory.h"

/* An idle connection is closed after this time, before a NAT or firewall silently forgets it. */
#define IDLE_MS 60000
#define TICK_S  5

/* --- One connection --- */

static struct link *link_new(struct links *links)
{
    struct link *link = memory_own(malloc(sizeof *link));
    *link =
        (struct link){.links = links, .curl = http_target_handle(links->target, "/"), .socket = -1};
    curl_easy_setopt(link->curl, CURLOPT_CONNECT_ONLY, 1L);
    curl_easy_setopt(link->curl, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(link->curl, CURLOPT_PRIVATE, link);
    LIST_INSERT_HEAD(&links->all, link, next);
    curl_multi_add_handle(links->multi, link->curl);
    return link;
}

/* Removes an unwatched socket from epoll, which would otherwise keep reporting its errors. */
void link_watch(struct link *link, bool reads, bool writes)
{
    struct epoll_event event = {.events = (reads ? (unsigned)EPOLLIN : 0) |
                                          (writes ? (unsigned)EPOLLOUT : 0),
                                .data.fd = link->socket};
    int change = event.events == 0    ? EPOLL_CTL_DEL
                 : link->watched == 0 ? EPOLL_CTL_ADD
                                      : EPOLL_CTL_MOD;
    if (event.events != link->watched)
        epoll_ctl(link->links->events, change, link->socket, &event);
    link->watched = event.events;
}

void link_limit(struct link *link, long ms)
{
    static const struct itimerspec once = {.it_value = {.tv_sec = TICK_S}};
    link->ends_ms = client_now_ms() + ms;
    if (!link->links->is_ticking)
        timerfd_settime(link->links->tick, 0, &once, NULL);
    link->links->is_ticking = true;
}

void link_close(struct link *link)
{
    link_watch(link, false, false);
    LIST_REMOVE(link, next);
    curl_multi_remove_handle(link->links->multi, link->curl);
    curl_easy_cleanup(link->curl);
    free(link);
}

/* Returns true if an idle connection is open, and the server has sent nothing on it. Reading also
 * marks the connection as in use for libcurl, which would otherwise close it at some point. */
static bool link_is_quiet(struct link *link)
{
    char byte;
    size_t len;
    return curl_easy_recv(link->curl, &byte, 1, &len) == CURLE_AGAIN;
}

struct link *link_take(struct links *links, bool is_fresh, void (*on_ready)(void *, CURLcode),
                       void *owner)
{
    struct link *link = NULL, *next;
    for (struct link *one = LIST_FIRST(&links->all); one && !link && !is_fresh; one = next) {
        next = LIST_NEXT(one, next);
        if (one->on_ready != NULL)
            continue;
        if (one->socket < 0 || (one->ends_ms > client_now_ms() && link_is_quiet(one)))
            link = one;
        else
            link_close(one);
    }
    link = link != NULL ? link : link_new(links);
    link->on_ready = on_ready;
    link->owner = owner;
    link->ends_ms = 0;
    return link;
}

void link_release(struct link *link, bool lends, long idle_ms)
{
    /* Passes the limit to the node. It has no effect on a non-blocking socket. */
    const struct timeval idle = {idle_ms / 1000, idle_ms % 1000 * 1000};
    if (lends)
        setsockopt(link->socket, SOL_SOCKET, SO_RCVTIMEO, &idle, sizeof idle);
    if (lends && lending_pass(&link->links->lending, link->links->target->host, link->socket)) {
        link_close(link);
        return;
    }
    link->on_ready = NULL;
    link->was_idle = true;
    link_watch(link, true, false);
    link_limit(link, idle_ms > 0 && idle_ms < IDLE_MS ? idle_ms : IDLE_MS);
}

static void link_report(struct link *link, CURLcode code)
{
    if (link->on_ready != NULL)
        link->on_ready(link->owner, code);
    else if (code != CURLE_OK || !link_is_quiet(link))
        link_close(link);
    else if (!link->was_idle) /* links_add_spare has opened it */
        link_release(link, true, 0);
}

/* --- Connecting --- */

static int links_on_socket(CURL *curl, curl_socket_t socket, int what, void *context, void *known)
{
    const struct links *links = context;
    struct epoll_event event = {.events = (what & CURL_POLL_IN ? (unsigned)EPOLLIN : 0) |
                                          (what & CURL_POLL_OUT ? (unsigned)EPOLLOUT : 0),
                                .data.fd = socket};
    (void)curl;
    (void)known;
    if (what == CURL_POLL_REMOVE)
        epoll_ctl(links->events, EPOLL_CTL_DEL, socket, NULL);
    else if (epoll_ctl(links->events, EPOLL_CTL_MOD, socket, &event) != 0)
        epoll_ctl(links->events, EPOLL_CTL_ADD, socket, &event);
    return 0;
}

static int links_on_deadline(CURLM *multi, long ms, void *context)
{
    const struct links *links = context;
    struct itimerspec when = {.it_value = {ms / 1000, ms % 1000 * 1000000}};
    (void)multi;
    if (ms == 0)
        when.it_value.tv_nsec = 1; /* 0 would stop the timer */
    if (ms < 0)
        when.it_value = (struct timespec){0};
    return timerfd_settime(links->timer, 0, &when, NULL);
}

/* Lets libcurl process an event on a socket, or its timers (CURL_SOCKET_TIMEOUT). */
static void links_connect(struct links *links, curl_socket_t socket, unsigned events)
{
    const CURLMsg *message;
    int count;
    curl_multi_socket_action(links->multi, socket,
                             (events & EPOLLIN ? CURL_CSELECT_IN : 0) |
                                 (events & EPOLLOUT ? CURL_CSELECT_OUT : 0) |
                                 (events & (EPOLLERR | EPOLLHUP) ? CURL_CSELECT_ERR : 0),
                             &count);
    while ((message = curl_multi_info_read(links->multi, &count)) != NULL) {
        struct link *link;
        CURLcode code = message->data.result;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &link);
        if (code == CURLE_OK)
            curl_easy_getinfo(link->curl, CURLINFO_ACTIVESOCKET, &link->socket);
        link_report(link, code == CURLE_OK && link->socket < 0 ? CURLE_COULDNT_CONNECT : code);
    }
}

void links_add_spare(struct links *links)
{
    link_new(links)->is_spare = true;
}

void links_prepare(struct links *links, size_t count)
{
    const struct link *link;
    size_t open = 0;
    LIST_FOREACH(link, &links->all, next)
        open++;
    for (; open < count; open++)
        links_add_spare(links);
}

/* --- All connections --- */

static void links_on_tick(struct links *links)
{
    long now_ms = client_now_ms();
    struct link *next;
    links->is_ticking = false;
    for (struct link *link = LIST_FIRST(&links->all); link != NULL; link = next) {
        next = LIST_NEXT(link, next);
        if (link->ends_ms > now_ms)
            link_limit(link, link->ends_ms - now_ms);
        else if (link->ends_ms != 0)
            link_report(link, CURLE_OPERATION_TIMEDOUT);
    }
}

int links_turn(struct links *links)
{
    struct epoll_event event;
    struct link *link;
    uint64_t count;
    if (epoll_wait(links->events, &event, 1, 0) != 1)
        return -1;
    int fd = event.data.fd;
    LIST_FOREACH(link, &links->all, next)
        if (link->socket == fd)
            break;
    if (link != NULL)
        link_report(link, CURLE_OK);
    else if (fd != links->timer && fd != links->tick)
        links_connect(links, fd, event.events); /* libcurl ignores unknown descriptors */
    else if (read(fd, &count, sizeof count) <= 0)
        return -1;
    else if (fd == links->timer)
        links_connect(links, CURL_SOCKET_TIMEOUT, 0);
    else
        links_on_tick(links);
    return fd;
}

static int links_timer(const struct links *links)
{
    int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
    struct epoll_event due = {.events = EPOLLIN, .data.fd = timer};
    if (epoll_ctl(links->events, EPOLL_CTL_ADD, timer, &due) != 0)
        abort();
    return timer;
}

void links_open(struct links *links, const struct http_target *target)
{
    *links = (struct links){.target = target,
                            .multi = memory_own(curl_multi_init()),
                            .events = epoll_create1(EPOLL_CLOEXEC)};
    links->timer = links_timer(links);
    links->tick = links_timer(links);
    curl_multi_setopt(links->multi, CURLMOPT_SOCKETFUNCTION, links_on_socket);
    curl_multi_setopt(links->multi, CURLMOPT_SOCKETDATA, links);
    curl_multi_setopt(links->multi, CURLMOPT_TIMERFUNCTION, links_on_deadline);
    curl_multi_setopt(links->multi, CURLMOPT_TIMERDATA, links);
}

void links_close(struct links *links)
{
    struct link *next;
    for (struct link *link = LIST_FIRST(&links->all); link != NULL; link = next) {
        next = LIST_NEXT(link, next);
        link_close(link);
    }
    lending_stop(&links->lending);
    curl_multi_cleanup(links->multi);
    close(links->timer);
    close(links->tick);
    close(links->events);
}
