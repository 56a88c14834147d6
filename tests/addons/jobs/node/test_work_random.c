// SPDX-License-Identifier: Apache-2.0
/* test_work_random.c - clients and workers send random messages to one or two nodes
 *
 * No node may crash, whatever it receives, and each HTTP client must get well-formed responses in
 * the order in which it sent its requests. SEED=N runs only this seed. */
#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "addons/jobs/node/job_content.h"
#include "addons/jobs/node/work.h"
#include "addons/jobs/scheduler/note.h"
#include "base/prng.h"
#include "node/connect/connect.h"
#include "tests/node/asking.h"

#define WORLDS  60
#define STEPS   120
#define CLIENTS 4

TestSuite(work_random, .init = stage_begin, .fini = stage_end, .timeout = 300);

/* --- Randomness --- */

static struct prng dice;
static unsigned seed; /* seed of the current run, for error messages */

static unsigned roll(unsigned sides)
{
    return (unsigned)prng_below(&dice, sides);
}

#define ONE_OF(list) (list)[roll(sizeof(list) / sizeof(list)[0])]

/* Prints the seed if the node crashes, so that the run can be repeated. */
static void on_abort(int number)
{
    static const char words[] = "test_work_random: it ended with SEED=";
    char digits[] = {(char)('0' + seed / 1000 % 10), (char)('0' + seed / 100 % 10),
                     (char)('0' + seed / 10 % 10), (char)('0' + seed % 10), '\n'};

    (void)!write(STDERR_FILENO, words, sizeof words - 1);
    (void)!write(STDERR_FILENO, digits, sizeof digits);
    signal(number, SIG_DFL);
    raise(number);
}

static void begin_chance(unsigned number)
{
    const uint8_t bytes[32] = {(uint8_t)number, (uint8_t)(number >> 8)};

    seed = number;
    prng_seed(&dice, bytes);
}

/* --- The nodes --- */

static struct http_stage *nodes[2];
static size_t node_count;

static void turn(void)
{
    for (int i = 0; i < 4; i++)
        for (size_t node = 0; node < node_count; node++) {
            stage_obey(nodes[node]);
            (void)work_turn(&nodes[node]->api);
        }
}

static void wait_ms(uint64_t ms)
{
    for (size_t node = 0; node < node_count; node++)
        stage_wait(nodes[node], ms);
}

static void open_nodes(size_t count)
{
    node_count = count;
    for (size_t i = 0; i < count; i++) {
        nodes[i] = stage_new();
        stage_member(nodes[i], STAGE_OWN, "n1", "1.3.0");
        stage_member(nodes[i], STAGE_OTHER, "n2", "1.3.0");
    }
    for (size_t i = 0; i < count && count == 2; i++)
        nodes[i]->other = nodes[1 - i];
}

/* --- Random messages --- */

static const char *const bodies[] = {"1.10",
                                     "\"x\"",
                                     "",
                                     "null",
                                     "{\"a\":1.0,\"b\":[12345678901234567890]}",
                                     "hello",
                                     " [1,\n2] ",
                                     "\"\\ud800\"",
                                     "[[[[[[[[[[]]]]]]]]]]",
                                     "{",
                                     "\xffz",
                                     "true"};
static const char *const types[] = {
    "application/json", "text/plain", "application/octet-stream",         "text/event-stream",
    "a/b; c=d",         "image/png",  "application/x-www-form-urlencoded"};

/* Sends one HTTP request, or several without waiting for responses (pipelining). */
static void ask_by_http(struct http_conn *conn)
{
    char text[2000], header[1200] = "";

    for (unsigned more = roll(3) + 1; more > 0; more--) {
        const char *body = ONE_OF(bodies);
        const char *target = ONE_OF(((const char *const[]){
            "/v1/ask?archetype=echo", "/v1/ask?archetype=echo&to=all", "/v1/peers/w0/ask",
            "/v1/ask?archetype=echo&wait=true&timeout=3", "/v1/ask?archetype=echo&key=k&repeat=1",
            "/v1/ask?archetype=nobody", "/health"}));

        if (roll(3) == 0)
            snprintf(header, sizeof header, "Mcp-Name: %0*d\r\n", (int)roll(1100) + 1, 7);
        int len = snprintf(text, sizeof text,
                           "%s %s HTTP/1.%u\r\nHost: n1\r\nContent-Type: %s\r\n%s"
                           "Content-Length: %zu\r\n\r\n%s",
                           strcmp(target, "/health") == 0 ? "GET" : "POST", target, roll(8) > 0,
                           ONE_OF(types), header, strlen(body), body);
        http_conn_feed(conn, text, (size_t)len);
    }
}

/* A ticket for job 1 of the other node, in the correct format. */
#define TICKET "22222222222222220000000000000001000000000000000a2222222222222222"

static void say(struct http_conn *conn, const char *text)
{
    if (!http_conn_is_done(conn) && http_conn_may_read(conn))
        frame_say_text(conn, text);
}

static void ask_by_connect(struct http_conn *conn)
{
    static const char *const texts[] = {
        "{\"type\":\"ask\",\"id\":\"1\",\"query\":\"archetype=echo\",\"data\":1.10}",
        "{\"type\":\"ask\",\"id\":\"1\",\"query\":\"archetype=echo\",\"to\":\"all\"}",
        "{\"type\":\"ask\",\"id\":\"2\",\"to\":\"w1\",\"data\":\"/w==\",\"encoding\":\"base64\"}",
        "{\"type\":\"ask\",\"id\":\"2\",\"to\":\"w1\",\"data\":\"%\",\"encoding\":\"base64\"}",
        "{\"type\":\"ask\",\"query\":\"archetype=echo\",\"repeat\":true,\"timeout_ms\":900}",
        "{\"type\":\"ask\",\"id\":\"3\",\"query\":\"archetype=echo\",\"moves\":true}",
        "{\"type\":\"continue\",\"id\":\"4\",\"to\":\"w1\",\"ticket\":\"" TICKET "\"}",
        "{\"type\":\"cancel\",\"id\":\"1\"}",
        "{\"type\":\"ask\"}",
    };

    say(conn, ONE_OF(texts));
}

/* Sends a random message from a worker. Uses small job numbers, so that the jobs often belong to
 * this worker, but not always. */
static void work(struct http_conn *conn)
{
    static const char *const datas[] = {"",
                                        ",\"data\":null",
                                        ",\"data\":\"text\"",
                                        ",\"data\":[1,\n2]",
                                        ",\"data\":\"\\ud800\"",
                                        ",\"data\":\"/w==\",\"encoding\":\"base64\"",
                                        ",\"data\":\"!\",\"encoding\":\"base64\"",
                                        ",\"data\":{\"a\":",
                                        ",\"data\":7,\"content_type\":\"a/b\\r\\nX: y\"",
                                        ",\"error\":null,\"data\":1",
                                        ",\"error\":\"no\"",
                                        ",\"error\":{},\"fault\":\"job\"",
                                        ",\"progress\":\"reads\"",
                                        ",\"returned\":true"};
    static const char *const heads[] = {
        "",
        ",\"more\":true",
        ",\"more\":true",
        ",\"status\":101",
        ",\"status\":204",
        ",\"status\":205",
        ",\"status\":304",
        ",\"status\":599",
        ",\"status\":600",
        ",\"status\":\"x\"",
        ",\"headers\":{\"Mcp-A\":\"b\\r\\nSet-Cookie: c\",\"mcp\":1}",
        ",\"headers\":[1]"};
    char text[3000];

    if (roll(10) == 0)
        snprintf(text, sizeof text, "{\"type\":\"work\",\"jobs\":%u,\"ahead\":%u,\"busy\":%u%s}",
                 roll(4), roll(4), roll(3), roll(2) == 0 ? "" : ",\"tickets\":[\"" TICKET "\",7]");
    else if (roll(10) == 0)
        snprintf(text, sizeof text, "{\"type\":\"moving\"}");
    else if (roll(6) == 0)
        snprintf(text, sizeof text,
                 "{\"type\":\"result\",\"job\":%u,\"data\":1,\"headers\":{\"Mcp-Long\":\"%0*d\"}}",
                 roll(30), (int)roll(2500) + 1, 7);
    else
        snprintf(text, sizeof text, "{\"type\":\"result\",\"job\":%u%s%s}", roll(30), ONE_OF(heads),
                 ONE_OF(datas));
    say(conn, text);
}

static struct http_conn *connect_worker(size_t node, unsigned number)
{
    struct http_stage *before = stage;
    char text[200];

    stage = nodes[node];
    struct http_conn *conn = conn_client();
    stage = before;
    snprintf(text, sizeof text,
             "{\"type\":\"register\",\"peer_id\":\"w%u\",\"port\":0,\"archetypes\":[\"echo\"]}",
             number);
    frame_say_text(conn, text);
    turn();
    say(conn, "{\"type\":\"work\",\"jobs\":2}");
    snprintf(text, sizeof text, "w%u", number);
    if (node_count == 2)
        stage_peer(nodes[1 - node], STAGE_OTHER, text, "echo", "");
    return conn;
}

/* --- Checking the answers --- */

static const char *after_line(const char *at)
{
    const char *end = strstr(at, "\r\n");

    cr_assert_not_null(end, "a line has no end: %s", at);
    return end + 2;
}

/* Returns the position after the last chunk, or NULL if the body is incomplete. */
static const char *after_chunks(const char *at, const char *end)
{
    for (;;) {
        char *line_end;
        if (at == end)
            return NULL;
        size_t len = strtoul(at, &line_end, 16);
        cr_assert(line_end > at && strncmp(line_end, "\r\n", 2) == 0, "seed %u: no chunk: %.200s",
                  seed, at);
        at = line_end + 2 + len;
        if (at + 2 > end)
            return NULL;
        cr_assert_eq(strncmp(at, "\r\n", 2), 0, "a chunk is longer than it says");
        at += 2;
        if (len == 0)
            return at;
    }
}

/* Returns the position after this response, or NULL if no other response can follow. */
static const char *after_answer(const char *at, const char *end)
{
    cr_assert_eq(strncmp(at, "HTTP/1.1 ", 9), 0, "seed %u: no answer begins here: %.200s", seed,
                 at);
    int status = (int)strtol(at + 9, NULL, 10);
    size_t len = 0;
    bool has_chunks = false, has_length = false;

    cr_assert(status >= 200 && status < 600, "%d", status);
    for (at = after_line(at); strncmp(at, "\r\n", 2) != 0; at = after_line(at)) {
        cr_assert_neq(strncmp(at, "Set-Cookie", 10), 0, "a worker has set a cookie");
        has_chunks |= strncmp(at, "Transfer-Encoding: chunked\r\n", 28) == 0;
        if (strncmp(at, "Content-Length: ", 16) == 0) {
            has_length = true;
            len = strtoul(at + 16, NULL, 10);
        }
    }
    at += 2;
    cr_assert(!(has_length || has_chunks) || (status != 204 && status != 304));
    if (has_chunks)
        return after_chunks(at, end);
    if (!has_length && status != 204 && status != 304)
        return NULL; /* in HTTP/1.0, the body ends with the connection */
    cr_assert(at + len <= end);
    return at + len;
}

/* Checks everything that the connection has received since it was opened. */
static void check_answers(const struct buffer *heard)
{
    const char *at = heard->len > 0 ? heard->data : NULL;

    while (at != NULL && at < heard->data + heard->len)
        at = after_answer(at, heard->data + heard->len);
}

static void hear(struct http_conn *conn, struct buffer *heard)
{
    char *text = stage_hear(conn);
    size_t len = strlen(text);

    /* strlen is safe here, because no body in this test contains a zero byte. */
    buffer_add(heard, text, len);
    free(text);
}

/* --- A node that sends random messages --- */

static struct note heard_notes[64]; /* the latest messages, without their texts */
static size_t heard_count;

static void remember_note(struct span bytes)
{
    struct note *note = &heard_notes[heard_count++ % 64];

    cr_assert(note_read(bytes, note));
    note->query = note->text = span_of("", 0);
}

/* Returns random bytes other than zero, because the test treats answers as C strings. */
static struct span any_bytes(uint8_t room[400])
{
    size_t len = roll(400);

    for (size_t i = 0; i < len; i++)
        room[i] = (uint8_t)(1 + roll(255));
    if (len > 0 && roll(2) == 0)
        room[0] = 1; /* jobs in binary form begin with 1, so the node parses more of this */
    return span_of(room, len);
}

/* Sends a random message about a job. Usually picks a job that the node knows about. */
static void say_any_note(void)
{
    static const char *const queries[] = {"archetype=echo", "=w0", "=w1", "=", "", "archetype"};
    uint8_t room[400], query[400];
    struct buffer text;
    struct job_content content = {
        .type = span_of_text(ONE_OF(types)),
        .status = roll(2000),
        .headers = span_of_text(roll(2) == 0 ? "mcp-a:b\n" : "mcp-a:b\r\nSet-Cookie: c\n\n:\n"),
        .kind = (enum job_body)roll(BODY_KINDS),
        .body = any_bytes(room),
    };

    if (roll(3) == 0)
        content.error = span_of_text("no");
    const uint8_t ticket[] = {0, 0, 0, 0, 0, 0, 0, 10};
    if (roll(3) == 0)
        content.progress = span_of_text("reads");
    buffer_init(&text, SIZE_MAX);
    job_content_write(&text, &content);
    struct note note = {
        .kind = (enum note_kind)(1 + roll(NOTE_JOB_KINDS - 1)),
        .flag = (uint8_t)roll(roll(4) == 0 ? 256 : PART_PROGRESS + 1),
        .job = heard_count > 0 && roll(8) > 0 ? heard_notes[roll((unsigned)heard_count) % 64].job
                                              : roll(100),
        .number = roll(4) == 0 ? UINT32_MAX : roll(5),
        .query = roll(4) == 0 ? any_bytes(query) : span_of_text(ONE_OF(queries)),
        .text = roll(4) == 0   ? any_bytes(room)
                : roll(4) == 0 ? span_of(ticket, sizeof ticket)
                               : buffer_span(&text),
    };
    stage_event(nodes[0],
                (struct gossip_event){.kind = GOSSIP_EVENT_NOTE,
                                      .note = {.node = STAGE_OTHER, .letter = note_write(&note)}});
    buffer_free(&text);
}

/* --- One run --- */

static void play(size_t count, bool has_odd_node)
{
    struct http_conn *workers[CLIENTS] = {NULL}, *requesters[CLIENTS] = {NULL}, *others[2];
    struct buffer heard[CLIENTS];

    open_nodes(count);
    heard_count = 0;
    if (has_odd_node) {
        nodes[0]->on_note = remember_note;
        stage_peer(nodes[0], STAGE_OTHER, "w9", "echo", "");
    }
    for (unsigned i = 0; i < CLIENTS; i++) {
        buffer_init(&heard[i], SIZE_MAX);
        workers[i] = connect_worker(i % count, i);
        requesters[i] = stage_connect(nodes[roll((unsigned)count)]);
    }
    for (unsigned i = 0; i < 2; i++)
        others[i] = connect_worker(i % count, 10 + i);
    for (int step = 0; step < STEPS; step++) {
        unsigned i = roll(CLIENTS);

        if (nodes[0]->on_note != NULL)
            say_any_note();
        switch (roll(8)) {
        case 0: ask_by_connect(others[roll(2)]); break;
        case 1:
        case 2: ask_by_http(requesters[i]); break;
        case 3: wait_ms(roll(1500)); break;
        case 4:
            if (roll(4) == 0 && !http_conn_is_done(others[i % 2]))
                (void)connect_hand_over(others[i % 2]->stream);
            break;
        default: work(workers[i]); break;
        }
        turn();
        free(frames_heard(workers[i]));
        free(frames_heard(others[i % 2]));
        hear(requesters[i], &heard[i]);
        if (roll(30) > 0)
            continue;
        check_answers(&heard[i]);
        buffer_clear(&heard[i]);
        stage_disconnect(requesters[i]);
        requesters[i] = stage_connect(nodes[roll((unsigned)count)]);
    }
    wait_ms(31000);
    turn();
    for (unsigned i = 0; i < CLIENTS; i++) {
        hear(requesters[i], &heard[i]);
        check_answers(&heard[i]);
        buffer_free(&heard[i]);
    }
    for (size_t i = 0; i < count; i++)
        stage_free(nodes[i]);
}

static void play_worlds(size_t count, bool has_odd_node)
{
    const char *said = getenv("SEED");

    signal(SIGABRT, on_abort);
    signal(SIGSEGV, on_abort);
    for (unsigned number = 1; number <= (said != NULL ? 1 : WORLDS); number++) {
        begin_chance(said != NULL ? (unsigned)strtoul(said, NULL, 10) : number);
        play(count, has_odd_node);
    }
}

Test(work_random, at_one_node_nothing_that_clients_say_does_harm)
{
    play_worlds(1, false);
}

Test(work_random, through_two_nodes_neither)
{
    play_worlds(2, false);
}

Test(work_random, nor_does_a_node_that_says_anything)
{
    play_worlds(1, true);
}
