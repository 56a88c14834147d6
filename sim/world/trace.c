// SPDX-License-Identifier: Apache-2.0
/* trace.c - hashes everything that happens, and writes it as text */
#include "sim/world/trace.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <sys/types.h>
#include <unistd.h>

enum { LINE_MAX_BYTES = 4096 }; /* longer than any line of a trace */

const char trace_legend[] =
    "# A trace has one line per event, in chronological order:\n"
    "#   time node kind ...\n"
    "# time is the simulated time in seconds. node is n0, n1, ..., or - for a global event.\n"
    "#   start     the node starts; shows its identity tag, its epoch and the state of its disk\n"
    "#   stop      the node leaves or is killed\n"
    "#   send      the node sends a packet; shows the recipient and the size. copies=0 means\n"
    "#             that it was lost, and copies=2 that it was duplicated. kinds lists its\n"
    "#             messages (see docs/internals/protocol.md). lost gives the cause: cut or "
    "network\n"
    "#   receive   the node receives a packet; mac is its last 8 bytes, as a number\n"
    "#   tick      a timer fires\n"
    "#   ask       a client sends a numbered request; the reply event has the same number\n"
    "#   event     the node reports an event, followed by its details: member, accused,\n"
    "#             peer-up, peer-update, peer-down, heartbeat, lease-end, home, log, status,\n"
    "#             epoch, conflict, joined, alone, left or reply\n"
    "#   fault     the simulator injects a fault: cut, paused, blocked, clock, ...\n"
    "#   model     the reference model records a write, its reply, or the values that a node "
    "lists\n"
    "#   traitor   a malicious member that holds the cluster key misbehaves\n"
    "#   later     a node with a newer release writes a format that older nodes cannot read\n"
    "# Nodes of another cluster and unknown senders are numbered from 16384.\n"
    "# A line that starts with \"# world\" marks the beginning of a simulation run.\n";

bool trace_open(struct trace *trace, const char *path)
{
    *trace = (struct trace){.hash = 1};
    if (path == NULL)
        return true;
    trace->file = fopen(path, "a");
    if (trace->file != NULL)
        /* Write each line immediately, so that no line is lost in a crash. */
        setvbuf(trace->file, NULL, _IOLBF, BUFSIZ);
    return trace->file != NULL;
}

void trace_close(struct trace *trace)
{
    if (trace->file != NULL)
        fclose(trace->file);
    trace->file = NULL;
}

bool trace_flush(struct trace *trace)
{
    return trace->file == NULL || (fflush(trace->file) == 0 && !ferror(trace->file));
}

bool trace_begin(FILE *file)
{
    fputs(trace_legend, file);
    return fflush(file) == 0 && !ferror(file);
}

/* Removes an incomplete last line, which a process may leave if it is killed while writing. */
void trace_trim(FILE *file)
{
    char tail[LINE_MAX_BYTES];
    off_t end = lseek(fileno(file), 0, SEEK_END);
    off_t from = end > (off_t)sizeof(tail) ? end - (off_t)sizeof(tail) : 0;
    ssize_t left = end <= 0 ? 0 : pread(fileno(file), tail, sizeof(tail), from);

    while (left > 0 && tail[left - 1] != '\n')
        left--;
    if (left > 0)
        (void)!ftruncate(fileno(file), from + left);
}

/* --- The hash --- */

/* Mixes a word into a hash. The word is spread over all bits before the next one is added. */
uint64_t trace_mix(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * UINT64_C(0xbf58476d1ce4e5b9);
    return hash ^ (hash >> 29);
}

void trace_take(struct trace *trace, enum trace_kind kind, uint64_t now_us, size_t node, uint64_t a,
                uint64_t b, uint64_t c)
{
    /* SIZE_MAX would give a different hash on 32-bit systems. */
    uint64_t who = node != SIZE_MAX ? node : UINT64_MAX;
    uint64_t hash = trace_mix(trace_mix(trace->hash, now_us), (uint64_t)kind << 32 | who);

    assert(kind > 0 && kind < TRACE_KINDS);
    trace->hash = trace_mix(trace_mix(trace_mix(hash, a), b), c);
    trace->count++;
}

/* --- Text --- */

/* How to print the number that belongs to a fault. */
enum about {
    ABOUT_NOTHING = 0,
    ABOUT_COUNT,
    ABOUT_NODE,
    ABOUT_SIGNED,
    ABOUT_DIRECTION,
    ABOUT_LOSSES,   /* sending loss << 32 | receiving loss, both per mille */
    ABOUT_NODE_LOW, /* node << 8 | kind of the action, printed as "n7 kind=2" */
};

struct fault_words {
    uint16_t letter;
    enum about about;
    const char *words; /* printed before the number, as in "fault cuts end, links=3" */
};

#define T(letter) ((uint16_t)('T' << 8 | (letter)))
#define L(number) \
    ((uint16_t)('L' << 8 | (number))) /* an action of a later release; see enum later_form */

static const struct fault_words fault_words[] = {
    {'c', ABOUT_COUNT, "fault cuts removed, links="},
    {'h', ABOUT_NOTHING, "fault cuts healed, including flapping and congested links"},
    {'H', ABOUT_NOTHING, "fault all faults cleared"},
    {'f', ABOUT_NOTHING, "fault network conditions changed"},
    {'p', ABOUT_NOTHING, "fault paused"},
    {'r', ABOUT_NOTHING, "fault resumed"},
    {'b', ABOUT_NOTHING, "fault blocked"},
    {'u', ABOUT_NOTHING, "fault unblocked"},
    {'w', ABOUT_SIGNED, "fault wall clock skewed, offset_ms="},
    {'d', ABOUT_SIGNED, "fault clock drift, ppm="},
    {'s', ABOUT_COUNT, "fault slow CPU, us_per_packet="},
    {'D', ABOUT_COUNT, "fault disk has space, ms_per_write="},
    {'F', ABOUT_NOTHING, "fault disk full"},
    {'P', ABOUT_NOTHING, "fault power cut"},
    {'m', ABOUT_COUNT, "CPU limit, millicores="},
    {'k', ABOUT_NODE, "fault started with the key and disk of "},
    {'i', ABOUT_NODE, "fault forged packet claiming to be from "},
    {'x', ABOUT_DIRECTION, "fault links down, "},
    {'X', ABOUT_DIRECTION, "fault links restored, "},
    {'y', ABOUT_NODE, "fault congestion on the link to "},
    {'Y', ABOUT_NODE, "fault congestion cleared on the link to "},
    {'l', ABOUT_LOSSES, "fault packet loss (per mille)"},
    {'n', ABOUT_COUNT, "fault NAT changed the source port, number="},
    {'q', ABOUT_COUNT, "port unreachable, bytes="},
    {'a', ABOUT_NODE, "fault swaps addresses with "},
    {T('f'), ABOUT_NODE_LOW, "traitor forges a statement from "},
    {T('m'), ABOUT_NODE, "traitor impersonates "},
    {T('p'), ABOUT_NODE, "traitor sends from a false address as "},
    {T('n'), ABOUT_COUNT, "traitor raises its incarnation, by="},
    {T('e'), ABOUT_COUNT, "traitor raises its epoch, by="},
    {T('o'), ABOUT_NODE, "traitor raises the incarnation of "},
    {T('a'), ABOUT_NODE, "traitor announces a nonexistent version for "},
    {T('c'), ABOUT_NODE, "traitor accuses "},
    {T('l'), ABOUT_NODE, "traitor accuses a different incarnation of "},
    {T('q'), ABOUT_NODE, "traitor repeatedly accuses "},
    {T('h'), ABOUT_COUNT, "traitor signs two heads, version="},
    {T('j'), ABOUT_COUNT, "traitor signs two heads for an earlier version, current="},
    {T('r'), ABOUT_COUNT, "traitor signs two records, version="},
    {T('w'), ABOUT_COUNT, "traitor withholds updates, enabled="},
    {T('F'), ABOUT_COUNT, "traitor floods, packets="},
    {T('A'), ABOUT_COUNT, "traitor requests a node's entire log, count="},
    {T('G'), ABOUT_COUNT, "traitor floods with garbage, packets="},
    {T('R'), ABOUT_COUNT, "traitor replays, packets="},
    {T('D'), ABOUT_COUNT, "outsider replays recorded traffic, packets="},
    {T('E'), ABOUT_COUNT, "traitor deletes another node's peer, seq_offset="},
    {T('S'), ABOUT_COUNT, "traitor replays old statements, packets="},
    {T('B'), ABOUT_NODE_LOW, "traitor spoofs a victim's address in a packet to "},
    {L(0), ABOUT_COUNT, "later registers its peer "},
    {L(1), ABOUT_COUNT, "later writes an unknown operation, peer "},
    {L(2), ABOUT_COUNT, "later deletes its peer "},
    {L(3), ABOUT_COUNT, "later adds fields to the record of its peer "},
    {L(4), ABOUT_NOTHING, "later gossips an update in an unknown format"},
    {L(5), ABOUT_NOTHING, "later sends an unknown command"},
    {L(6), ABOUT_NOTHING, "later sends an unknown message"},
    {L(7), ABOUT_NOTHING, "later sends an unknown message with an old counter"},
};

static void say_about(FILE *file, enum about about, uint64_t a)
{
    static const char *const directions[] = {"none", "out", "in", "both"};

    switch (about) {
    case ABOUT_NOTHING: break;
    case ABOUT_COUNT: fprintf(file, "%" PRIu64, a); break;
    case ABOUT_NODE: fprintf(file, "n%" PRIu64, a); break;
    case ABOUT_NODE_LOW: fprintf(file, "n%" PRIu64 " kind=%" PRIu64, a >> 8, a & 255); break;
    case ABOUT_SIGNED: fprintf(file, "%" PRId64, (int64_t)a); break;
    case ABOUT_DIRECTION: fputs(directions[a & 3], file); break;
    case ABOUT_LOSSES:
        fprintf(file, " out=%" PRIu64 " in=%" PRIu64, a >> 32, a & UINT32_MAX);
        break;
    }
}

static void say_fault(FILE *file, uint64_t letter, uint64_t a, uint64_t b)
{
    for (size_t i = 0; i < sizeof(fault_words) / sizeof(fault_words[0]); i++)
        if (fault_words[i].letter == letter) {
            fputs(fault_words[i].words, file);
            say_about(file, fault_words[i].about, a);
            return;
        }
    fprintf(file, "fault %" PRIu64 " %" PRIu64 " %" PRIu64, letter, a, b);
}

static void event_describe(FILE *file, enum trace_kind kind, uint64_t a, uint64_t b, uint64_t c)
{
    static const char *const disks[] = {"latest", "old", "key-only", "none", "torn"};

    switch (kind) {
    case TRACE_START:
        fprintf(file, "start tag=%016" PRIx64 " epoch=%" PRIu64 " disk=%s", a, b,
                c < sizeof(disks) / sizeof(disks[0]) ? disks[c] : "?");
        break;
    case TRACE_STOP: fprintf(file, "stop tag=%016" PRIx64 " epoch=%" PRIu64, a, b); break;
    case TRACE_SEND:
        fprintf(file, "send n%" PRIu64 " bytes=%" PRIu64, a, b);
        if (c != 1)
            fprintf(file, " copies=%" PRIu64, c);
        break;
    case TRACE_DELIVER:
        fprintf(file, "receive n%" PRIu64 " bytes=%" PRIu64 " mac=%016" PRIx64, a, b, c);
        break;
    case TRACE_TICK: fputs("tick", file); break;
    case TRACE_EVENT: fprintf(file, "event %" PRIu64 " %" PRIu64 " %" PRIu64, a, b, c); break;
    case TRACE_COMMAND: fprintf(file, "ask %" PRIu64, a); break;
    case TRACE_FAULT: say_fault(file, a, b, c); break;
    case TRACE_KINDS: break;
    }
}

static void say_when(FILE *file, uint64_t now_us, size_t node)
{
    fprintf(file, "%" PRIu64 ".%06" PRIu64, now_us / 1000000, now_us % 1000000);
    if (node == SIZE_MAX)
        fputs(" - ", file);
    else
        fprintf(file, " n%zu ", node);
}

void trace_add(struct trace *trace, enum trace_kind kind, uint64_t now_us, size_t node, uint64_t a,
               uint64_t b, uint64_t c)
{
    trace_take(trace, kind, now_us, node, a, b, c);
    if (trace->file == NULL)
        return;
    say_when(trace->file, now_us, node);
    event_describe(trace->file, kind, a, b, c);
    fputc('\n', trace->file);
}

void trace_say(struct trace *trace, uint64_t now_us, size_t node, const char *format, ...)
{
    va_list arguments;

    assert(trace->file != NULL);
    say_when(trace->file, now_us, node);
    va_start(arguments, format);
    vfprintf(trace->file, format, arguments);
    va_end(arguments);
    fputc('\n', trace->file);
}
