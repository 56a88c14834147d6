// SPDX-License-Identifier: Apache-2.0
/* page.c - what the WebRTC guide's page does while it is open, and the events that show it */
#include "tests/bench/pages/page.h"

#include <err.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define PAGES_MAX (1U << 24)
/* Bounds the search for a callee while most slots are empty. */
#define DRAWS_MAX 100

/* What all processes know of each other's pages. */
static struct directory {
    atomic_uint last_number;
    atomic_uint registered[SLOTS_MAX]; /* by slot: the page's number, once it has registered */
    atomic_bool has_left[PAGES_MAX];
} * directory;

struct totals totals;

void pages_init(void)
{
    const char *path = settings.shared_path;
    int fd = path ? open(path, O_RDWR | O_CREAT, 0600) : -1;
    if (path && (fd < 0 || ftruncate(fd, sizeof *directory) != 0))
        err(2, "%s", path);
    directory = mmap(NULL, sizeof *directory, PROT_READ | PROT_WRITE,
                     path ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS, fd, 0);
    if (directory == MAP_FAILED)
        err(2, "mmap");
}

void report(const char *event, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    printf("{\"event\":\"%s\",\"t\":%.3f,", event, now_ms / 1000);
    vprintf(format, arguments);
    puts("}");
    va_end(arguments);
}

void report_problem(const char *what, int status)
{
    report("problem", "\"what\":\"%s\",\"status\":%d", what, status);
}

void report_step(const struct page *page, int endpoint, const char *format, ...)
{
    if (!page->was_registered || page->websocket.is_registered)
        return;
    char text[100];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    report("step", "\"page\":%u,\"endpoint\":%d,\"what\":\"%s\"", page->number, endpoint, text);
}

bool page_has_left(unsigned number)
{
    return number < PAGES_MAX && directory->has_left[number];
}

unsigned page_number_in(const char *text)
{
    size_t start = strlen("visitor-01234567"), length = strlen(PEER_ID_MIDDLE);
    if (strnlen(text, start) < start || strncmp(text + start, PEER_ID_MIDDLE, length) != 0)
        return 0;
    return (unsigned)strtoul(text + start + length, NULL, 10);
}

void page_open(struct page *page, unsigned slot, bool greets)
{
    *page = (struct page){.number = ++directory->last_number,
                          .slot = slot,
                          .greets = greets,
                          .opened_at_ms = now_ms,
                          .loaded_at_ms = now_ms};
    if (page->number >= PAGES_MAX)
        errx(2, "more than %u pages have opened", PAGES_MAX);
    totals.arriving++;
    endpoints_shuffle(&page->order);
    requests_init(page);
    opening_init(page);
    if (greets && !settings.is_peerjs)
        requests_add(page, REQUEST_BUNDLE);
    else
        opening_start(page);
}

void page_close(struct page *page)
{
    if (page->websocket.is_registered)
        totals.up[page->websocket.connection->endpoint]--;
    else if (page->was_registered)
        totals.down--;
    else
        totals.arriving--;
    directory->has_left[page->number] = true;
    directory->registered[page->slot] = 0;
    websocket_close(page, CLOSE_GOING_AWAY);
    calls_destroy(page);
    opening_destroy(page);
    requests_destroy(page);
}

void page_call_random(struct page *page)
{
    for (int i = 0; i < DRAWS_MAX; i++) {
        unsigned callee = directory->registered[lrand48() % settings.total_slots];
        if (callee && callee != page->number) {
            calls_start(page, callee);
            return;
        }
    }
}

static void greet(struct page *page)
{
    if (!settings.is_peerjs)
        requests_add(page, REQUEST_SAMPLE);
    else if (!page->was_registered) /* PeerServer has no sample */
        for (int i = 0; i < SAMPLE_SIZE; i++)
            page_call_random(page);
}

void page_on_registered(struct page *page)
{
    totals.up[page->websocket.connection->endpoint]++;
    directory->registered[page->slot] = page->number;
    page->opening.failures = 0;
    if (page->was_registered) {
        totals.down--;
        report("back", "\"page\":%u,\"seconds\":%.3f", page->number,
               (now_ms - page->lost_at_ms) / 1000);
    } else {
        totals.arriving--;
        report("new", "\"page\":%u,\"seconds\":%.3f,\"bundle_seconds\":%.3f", page->number,
               (now_ms - page->opened_at_ms) / 1000,
               (page->loaded_at_ms - page->opened_at_ms) / 1000);
    }
    calls_on_registered(page);
    if (!page->was_registered && !settings.is_peerjs) /* every page accepts calls */
        websocket_request_ice(page);
    if (page->greets && (!page->was_registered || LIST_EMPTY(&page->calls)))
        greet(page);
    page->was_registered = true;
}

void page_on_dropped(struct page *page, int endpoint, const char *cause)
{
    totals.up[endpoint]--;
    totals.down++;
    page->lost_at_ms = now_ms;
    page->expires_at_ms = now_ms + 1000.0 * settings.ttl_seconds;
    report("drop", "\"page\":%u,\"cause\":\"%s\"", page->number, cause);
    opening_start(page);
}

static void call_sample(struct page *page, const char *body)
{
    while (*(body = text_after(body, "\"peer_id\":\""))) {
        unsigned callee = page_number_in(body);
        if (callee)
            calls_start(page, callee);
    }
}

static void reload(void *page)
{
    requests_add(page, REQUEST_BUNDLE);
}

void page_on_response(struct page *page, enum request_kind kind, int status, const char *body)
{
    if (kind == REQUEST_BUNDLE && status != 200) { /* the visitor tries again */
        page->opening.timer.run = reload;
        timer_set(&page->opening.timer, TIMEOUT_MS);
    } else if (kind == REQUEST_BUNDLE) {
        page->loaded_at_ms = now_ms;
        opening_start(page);
    } else if (kind == REQUEST_SAMPLE) {
        call_sample(page, status == 200 && body ? body : "");
    } else if (kind == REQUEST_ICE) {
        calls_on_ice_response(page, status);
    } else {
        opening_on_response(page, kind, status);
    }
}
