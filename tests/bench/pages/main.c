// SPDX-License-Identifier: Apache-2.0
/* main.c - bench-pages, the load generator that imitates the page of docs/develop/webrtc.md
 *
 * settings.c lists the options. Standard input is a pipe or a terminal, with one command a line:
 *
 *   rates FIRST REPLACE CALLS  per second: pages that fill empty slots, pages that replace a random
 *                              one, and extra calls between random pages
 *   greet 0|1                  whether pages that fill empty slots load the client and call others
 *   audit SECONDS              sends each page a message within this time
 *
 * At the end of the input, all pages close. Each line of the output is a JSON object with `event`,
 * and the time `t` in seconds of CLOCK_MONOTONIC:
 *
 *   new, back  a page has registered, `seconds` after it opened or lost its WebSocket
 *   drop       a page has lost its WebSocket; `cause` is a close code, `silence` or `lease`
 *   call       `outcome` is `ok`, `timeout`, `status-NNN`, or `left` if either page has closed
 *   reached    an audit's message has arrived
 *   problem    a request or message has failed; `status` is 0 if there was no response
 *   fallback   a page has got no WebSocket, and uses HTTP
 *   state      `struct totals`, five times a second; `late` is the longest delay of a timer
 */
#include "tests/bench/pages/page.h"

#include <err.h>
#include <math.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#define STATE_INTERVAL_MS 200
/* Bounds the search for a registered page while most are not. */
#define DRAWS_MAX 100

/* Something that happens at a steady rate. If the generator is late, it catches up. */
struct activity {
    void (*act)(void);
    double per_second, next_at_ms;
    struct timer timer;
};

static struct page *pages;
static unsigned filled_count, audited_count;
static bool first_pages_greet = true, has_input_ended;
static struct timer state_timer;

static void fill_slot(void);
static void replace_page(void);
static void add_call(void);
static void audit_page(void);
static struct activity filling = {.act = fill_slot}, replacing = {.act = replace_page},
                       calling = {.act = add_call}, auditing = {.act = audit_page};

static void run_activity(void *owner)
{
    struct activity *activity = owner;
    while (activity->per_second > 0 && activity->next_at_ms <= now_ms) {
        activity->next_at_ms += 1000 / activity->per_second;
        activity->act();
    }
    if (activity->per_second > 0)
        timer_set(&activity->timer, activity->next_at_ms - now_ms);
}

static void set_rate(struct activity *activity, double per_second)
{
    activity->per_second = per_second;
    activity->next_at_ms = now_ms;
    activity->timer.run = run_activity;
    activity->timer.owner = activity;
    timer_set(&activity->timer, 0);
}

static void fill_slot(void)
{
    if (filled_count == settings.slot_count) {
        filling.per_second = 0;
        return;
    }
    page_open(&pages[filled_count], settings.first_slot + filled_count, first_pages_greet);
    filled_count++;
}

static void replace_page(void)
{
    if (filled_count == 0)
        return;
    struct page *page = &pages[lrand48() % filled_count];
    page_close(page);
    page_open(page, page->slot, true);
}

/* Returns a random registered page other than `excluded`, or NULL. */
static struct page *draw_page(const struct page *excluded)
{
    for (int i = 0; i < DRAWS_MAX && filled_count > 0; i++) {
        struct page *page = &pages[lrand48() % filled_count];
        if (page->websocket.is_registered && page != excluded)
            return page;
    }
    return NULL;
}

static void add_call(void)
{
    struct page *caller = draw_page(NULL);
    if (caller)
        page_call_random(caller);
}

static void audit_page(void)
{
    if (audited_count == filled_count) {
        auditing.per_second = 0;
        return;
    }
    struct page *recipient = &pages[audited_count++], *sender = draw_page(recipient);
    if (sender)
        calls_send_audit(sender, recipient->number);
}

static void report_state(void *unused)
{
    char up[ENDPOINTS_MAX * 24] = "";
    (void)unused;
    for (int i = 0; i < settings.endpoint_count; i++)
        snprintf(up + strlen(up), sizeof up - strlen(up), "%s%ld", i ? "," : "", totals.up[i]);
    report("state",
           "\"late\":%.3f,\"filled\":%u,\"up\":[%s],\"down\":%ld,\"arriving\":%ld,\"calls\":%ld,"
           "\"heartbeats\":%ld,\"signals\":%ld,\"requests\":%ld,\"connections\":%ld,"
           "\"handshakes\":%ld,\"handshakes_done\":%ld,\"handshakes_resumed\":%ld",
           loop_take_lateness_ms() / 1000, filled_count, up, totals.down, totals.arriving,
           totals.calls, totals.heartbeats, totals.signals, totals.requests, totals.connections,
           totals.handshakes, totals.handshakes_done, totals.handshakes_resumed);
    if (fflush(stdout) != 0)
        err(2, "standard output");
    timer_set(&state_timer, STATE_INTERVAL_MS);
}

/* Returns true if the line is this command, followed by `count` numbers that are not negative. */
static bool parse_command(char *line, const char *command, double *numbers, int count)
{
    if (strncmp(line, command, strlen(command)) != 0)
        return false;
    line += strlen(command);
    for (int i = 0; i < count; i++) {
        const char *start = line;
        numbers[i] = strtod(start, &line);
        if (line == start || !isfinite(numbers[i]) || numbers[i] < 0)
            return false;
    }
    return *line == '\0';
}

static void run_command(char *line)
{
    double numbers[3];
    if (parse_command(line, "rates ", numbers, 3)) {
        set_rate(&filling, numbers[0]);
        set_rate(&replacing, numbers[1]);
        set_rate(&calling, numbers[2]);
    } else if (parse_command(line, "greet ", numbers, 1)) {
        first_pages_greet = numbers[0] > 0;
    } else if (parse_command(line, "audit ", numbers, 1)) {
        audited_count = 0;
        set_rate(&auditing, filled_count / fmax(numbers[0], 0.001));
    } else {
        errx(2, "unknown command or bad number: %s", line);
    }
}

static void read_commands(void *owner, uint32_t events)
{
    struct buffer *input = owner;
    char data[4096];
    ssize_t size = read(STDIN_FILENO, data, sizeof data);
    (void)events;
    has_input_ended = size <= 0;
    if (size > 0)
        buffer_append(input, data, (size_t)size);
    for (char *end; input->size > 0 && (end = strchr(input->data, '\n'));) {
        *end = '\0';
        run_command(input->data);
        buffer_consume(input, (size_t)(end + 1 - input->data));
    }
}

static void raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

int main(int argc, char **argv)
{
    static struct buffer input;
    static struct watcher commands = {.run = read_commands, .owner = &input};
    settings_parse(argc, argv);
    srand48((long)settings.seed * 1000003 + settings.first_slot);
    signal(SIGPIPE, SIG_IGN);
    raise_file_limit();
    loop_init();
    connections_init();
    pages_init();
    pages = resize(NULL, settings.slot_count * sizeof *pages);
    loop_watch(&commands, STDIN_FILENO, EPOLLIN);
    state_timer.run = report_state;
    report_state(NULL);
    while (!has_input_ended)
        loop_run_once();
    for (unsigned i = 0; i < filled_count; i++)
        page_close(&pages[i]);
    return 0;
}
