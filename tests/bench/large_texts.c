// SPDX-License-Identifier: Apache-2.0
/* large_texts.c - measures how long a large message from one client keeps the HTTP thread busy
 *
 * Sends messages to a node without sockets, and notes the longest call (busy_stage.h). Prints a
 * table in milliseconds, with a row for each use of a message (such as a job) and a column for each
 * kind of text. Takes the best of several rounds.
 *
 * Another thread reads messages over 16 KiB. So there is a table for the longest messages, one for
 * the longest bodies of other requests, and one for messages that the HTTP thread reads itself.
 *
 *     build/tests/bench/large_texts [WORD]     only rows whose name contains WORD */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "node/system/heap.h"
#include "node/system/limits.h"
#include "tests/bench/busy_stage.h"

#define LONG_BYTES  (1u << 20)
#define SHORT_BYTES (60u << 10) /* leaves room for JSON in a body of up to 64 KiB */
#define QUICK_BYTES (BACKGROUND_TEXT_BYTES - 2048)
#define ROUNDS      7

/* --- Kinds of texts --- */

static size_t text_bytes;

/* Writes `first`, then `text` as many times as it fits, then `last`. */
static void repeat(struct buffer *out, const char *first, const char *text, const char *last)
{
    buffer_add_text(out, first);
    while (out->len + strlen(text) + strlen(last) < text_bytes)
        buffer_add_text(out, text);
    buffer_add_text(out, last);
}

/* Fills the buffer with letters, escapes and non-ASCII characters in random order, which defeats
 * branch prediction. */
static void mix(struct buffer *out)
{
    static const char *const parts[] = {"a", "\\n", "\\\"", "\u00e9", "\u65e5", "\\u00e9", "bc"};
    struct prng dice;

    prng_seed(&dice, (const uint8_t[32]){1});
    buffer_add_text(out, "\"");
    while (out->len < text_bytes - 10)
        buffer_add_text(out, parts[prng_below(&dice, sizeof parts / sizeof parts[0])]);
    buffer_add_text(out, "\"");
}

/* Writes an array of different names, each of 20 bytes as in WebTorrent. */
static void list_names(struct buffer *out)
{
    char name[32];

    buffer_add_text(out, "[\"aaaaaaaaaaaaaaaaaaaa\"");
    for (unsigned i = 0; out->len < text_bytes - 30; i++) {
        snprintf(name, sizeof name, ",\"%020u\"", i);
        buffer_add_text(out, name);
    }
    buffer_add_text(out, "]");
}

enum kind { ASCII, ESCAPES, BEYOND_ASCII, MIXED, NUMBERS, OBJECTS, NAMES, KINDS };
static const char *const kind_names[KINDS] = {"ASCII",   "escapes", "beyond", "mixed",
                                              "numbers", "objects", "names"};
static struct buffer texts[KINDS];

static void make_texts(size_t bytes)
{
    text_bytes = bytes;
    for (size_t i = 0; i < KINDS; i++) {
        buffer_free(&texts[i]);
        buffer_init(&texts[i], SIZE_MAX);
    }
    repeat(&texts[ASCII], "\"", "Hello, world. ", "\"");
    repeat(&texts[ESCAPES], "\"", "\\n\\\"", "\"");
    repeat(&texts[BEYOND_ASCII], "\"", "\u65e5\u672c", "\"");
    mix(&texts[MIXED]);
    repeat(&texts[NUMBERS], "[1", ",1", "]");
    repeat(&texts[OBJECTS], "[{}", ",{\"a\":[]}", "]");
    list_names(&texts[NAMES]);
}

/* --- Ways through the node --- */

/* Runs the event loop until a client has received the message. A quarter of the bytes is enough,
 * since decoding escapes makes some texts shorter. */
static void run_turns(void)
{
    busy_run(text_bytes / 4);
}

/* Runs the event loop until the message has arrived, or until it has been refused because it is not
 * a string. */
static void run_string(struct span text)
{
    busy_run(text.data[0] == '"' ? text_bytes / 4 : 1);
}

static void send_letter(struct span text)
{
    busy_say(asker, "{\"type\":\"send\",\"to\":\"worker\",\"data\":", text, "}");
    run_turns();
}

static void send_and_wait(struct span text)
{
    busy_say(asker, "{\"type\":\"send\",\"to\":\"worker\",\"wait\":true,\"data\":", text, "}");
    run_turns();
}

static void publish(struct span text)
{
    busy_say(asker, "{\"type\":\"publish\",\"group\":\"g\",\"data\":", text, "}");
    run_turns();
}

static void ask(struct span text)
{
    busy_say(asker, "{\"type\":\"ask\",\"id\":\"1\",\"query\":\"archetype=worker\",\"data\":", text,
             "}");
    run_turns();
}

static void say_result(struct span text)
{
    unsigned long long job = busy_wait_for_job();
    char head[100];

    snprintf(head, sizeof head, "{\"type\":\"result\",\"job\":%llu,\"data\":", job);
    busy_say(worker, head, text, "}");
    run_turns();
}

static void answer(struct span text)
{
    busy_say(asker, "{\"type\":\"ask\",\"id\":\"1\",\"query\":\"archetype=worker\",\"data\":1}",
             span_of("", 0), "");
    say_result(text);
}

static void signal_offer(struct span text)
{
    busy_connect_others("/peerjs?key=peerjs&id=a&token=t", "/peerjs?key=peerjs&id=b&token=t");
    busy_say(asker, "{\"type\":\"OFFER\",\"dst\":\"b\",\"payload\":", text, "}");
    run_turns();
}

static void signal_room(struct span text)
{
    busy_connect_others("/y-webrtc", "/y-webrtc");
    busy_say(worker, "{\"type\":\"subscribe\",\"topics\":[\"r\"]}", span_of("", 0), "");
    stage_obey(stage);
    busy_say(asker, "{\"type\":\"publish\",\"topic\":\"r\",\"data\":", text, "}");
    run_turns();
}

static void enter_rooms(struct span text)
{
    busy_connect_others("/y-webrtc", "/y-webrtc");
    busy_say(asker, "{\"type\":\"subscribe\",\"topics\":", text, "}");
    busy_say(asker, "{\"type\":\"ping\"}", span_of("", 0), "");
    busy_run(1);
}

#define TORRENT "\"action\":\"announce\",\"info_hash\":\"hhhhhhhhhhhhhhhhhhhh\",\"peer_id\":"

static void enter_swarm(void)
{
    busy_connect_others("/tracker", "/tracker");
    busy_say(worker, "{" TORRENT "\"bbbbbbbbbbbbbbbbbbbb\"}", span_of("", 0), "");
    busy_run(1);
    heard_bytes = 0;
}

static void offer_torrent(struct span text)
{
    enter_swarm();
    busy_say(asker,
             "{" TORRENT "\"aaaaaaaaaaaaaaaaaaaa\",\"offers\":[{\"offer_id\":1,\"offer\":", text,
             "}]}");
    run_turns();
}

static void answer_torrent(struct span text)
{
    enter_swarm();
    busy_say(asker, "{" TORRENT "\"aaaaaaaaaaaaaaaaaaaa\"}", span_of("", 0), "");
    busy_run(1);
    busy_say(worker,
             "{" TORRENT "\"bbbbbbbbbbbbbbbbbbbb\",\"to_peer_id\":\"aaaaaaaaaaaaaaaaaaaa\","
             "\"offer_id\":1,\"answer\":",
             text, "}");
    run_turns();
}

static void scrape_torrents(struct span text)
{
    enter_swarm();
    busy_say(asker, "{\"action\":\"scrape\",\"info_hash\":", text, "}");
    busy_run(1);
}

/* Sends a request whose body consists of these three parts. */
static void post(const char *target, const char *type, const char *head, struct span text,
                 const char *tail)
{
    char start[300];

    snprintf(start, sizeof start,
             "POST %s HTTP/1.1\r\nHost: n1\r\nContent-Type: %s\r\nContent-Length: %zu\r\n\r\n",
             target, type, strlen(head) + text.len + strlen(tail));
    busy_feed(plain, start, strlen(start));
    if (*head != '\0')
        busy_feed(plain, head, strlen(head));
    busy_feed(plain, (const char *)text.data, text.len);
    if (*tail != '\0')
        busy_feed(plain, tail, strlen(tail));
}

static void post_job(struct span text)
{
    post("/v1/ask?archetype=worker", "text/plain", "", text, "");
    run_turns();
}

static void answer_post(struct span text)
{
    post("/v1/ask?archetype=worker", "text/plain", "", span_of("1", 1), "");
    say_result(text);
}

static void post_url(struct span text)
{
    post("/at/worker/x", "application/json", "", text, "");
    run_turns();
}

static void answer_url(struct span text)
{
    post("/to/worker/x", "text/plain", "", span_of("1", 1), "");
    say_result(text);
}

static void post_publication(struct span text)
{
    post("/v1/groups/g", "application/json", "", text, "");
    run_turns();
}

static void post_text(struct span text)
{
    text.len /= 2; /* leave room for JSON escapes, which double the size of some texts */
    post("/v1/groups/g", "text/plain", "", text, "");
    run_turns();
}

static void post_letter(struct span text)
{
    post("/v1/peers/worker/messages", "application/json", "", text, "");
    run_turns();
}

/* Opens a mailbox for the peer `kai`. */
static void open_mailbox(void)
{
    static const char request[] = "GET /v1/peers/kai/messages HTTP/1.1\r\nHost: n1\r\n\r\n";

    busy_feed(plain, request, strlen(request));
    busy_run(0);
    for (int i = 0; i < 4; i++)
        stage_obey(stage);
    stage_wait(stage, 2000);
    api_on_time(&stage->api, false);
    busy_run(1);
    heard_bytes = 0;
}

static void read_mailbox(struct span text)
{
    static const char request[] = "GET /v1/peers/kai/messages HTTP/1.1\r\nHost: n1\r\n\r\n";

    open_mailbox();
    post("/v1/peers/kai/messages", "application/json", "", text, "");
    busy_run(1);
    busy_feed(plain, request, strlen(request));
    run_turns();
}

static void call_tool(const char *name, const char *arguments, struct span text)
{
    char head[300];

    snprintf(head, sizeof head,
             "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"tools/call\",\"params\":{\"name\":\"%s\","
             "\"arguments\":{%s",
             name, arguments);
    post("/mcp/kai", "application/json", head, text, "}}}");
}

static void ask_as_agent(struct span text)
{
    call_tool("ask", "\"to\":\"worker\",\"task\":", text);
    run_string(text);
}

static void answer_agent(struct span text)
{
    call_tool("ask", "\"to\":\"worker\",\"task\":", span_of("\"x\"", 3));
    say_result(text);
}

static void send_as_agent(struct span text)
{
    call_tool("send_message", "\"to\":\"worker\",\"text\":", text);
    run_string(text);
}

static void read_as_agent(struct span text)
{
    open_mailbox();
    post("/v1/peers/kai/messages", "application/json", "", text, "");
    busy_run(1);
    call_tool("read_messages", "", span_of("", 0));
    run_turns();
}

static void register_peer(struct span text)
{
    post("/register", "application/json",
         "{\"peer_id\":\"p\",\"port\":1,\"archetypes\":[],\"metadata\":{\"x\":1},\"other\":", text,
         "}");
    busy_run(1);
}

static void search(struct span text)
{
    post("/search", "application/json", "{\"query\":{\"text\":", text, "}}");
    busy_run(1);
}

static const struct {
    const char *name;
    void (*run)(struct span text);
    size_t most_bytes; /* the longest text that the node accepts */
} ways[] = {
    {"connect: send", send_letter, LONG_BYTES},
    {"connect: send, wait", send_and_wait, LONG_BYTES},
    {"connect: publish", publish, LONG_BYTES},
    {"connect: ask", ask, LONG_BYTES},
    {"connect: result", answer, LONG_BYTES},
    {"POST job as text", post_job, LONG_BYTES},
    {"result of POST", answer_post, LONG_BYTES},
    {"POST to /at/", post_url, LONG_BYTES},
    {"result of /to/", answer_url, LONG_BYTES},
    {"POST to group", post_publication, LONG_BYTES},
    {"POST text to group", post_text, LONG_BYTES},
    {"POST message", post_letter, LONG_BYTES},
    {"mailbox", read_mailbox, LONG_BYTES},
    {"MCP: ask", ask_as_agent, LONG_BYTES},
    {"MCP: answer", answer_agent, LONG_BYTES},
    {"MCP: send_message", send_as_agent, LONG_BYTES},
    {"MCP: read_messages", read_as_agent, LONG_BYTES},
    {"PeerJS: offer", signal_offer, LONG_BYTES},
    {"y-webrtc: publish", signal_room, LONG_BYTES},
    {"y-webrtc: subscribe", enter_rooms, SHORT_BYTES},
    {"WebTorrent: offer", offer_torrent, LONG_BYTES},
    {"WebTorrent: answer", answer_torrent, LONG_BYTES},
    {"WebTorrent: scrape", scrape_torrents, LONG_BYTES},
    {"register", register_peer, SHORT_BYTES},
    {"search", search, SHORT_BYTES},
};

static double best_ms(size_t way, size_t kind)
{
    double best_us = 0;

    for (int i = 0; i < ROUNDS; i++) {
        busy_open();
        ways[way].run(buffer_span(&texts[kind]));
        busy_close();
        if (i == 0 || longest_us < best_us)
            best_us = longest_us;
    }
    return best_us / 1000;
}

static void print_table(size_t bytes, const char *word)
{
    make_texts(bytes);
    printf("%4zu KiB%13s", bytes >> 10, "");
    for (size_t kind = 0; kind < KINDS; kind++)
        printf("%8s", kind_names[kind]);
    printf("\n");
    for (size_t way = 0; way < sizeof ways / sizeof ways[0]; way++) {
        if (strstr(ways[way].name, word) == NULL || bytes > ways[way].most_bytes)
            continue;
        printf("%-21s", ways[way].name);
        for (size_t kind = 0; kind < KINDS; kind++) {
            printf("%8.2f", best_ms(way, kind));
            fflush(stdout);
        }
        printf("\n");
    }
}

int main(int argc, char **argv)
{
    heap_init();
    heap_keep_large_blocks();
    print_table(LONG_BYTES, argc > 1 ? argv[1] : "");
    print_table(SHORT_BYTES, argc > 1 ? argv[1] : "");
    print_table(QUICK_BYTES, argc > 1 ? argv[1] : "");
    return 0;
}
