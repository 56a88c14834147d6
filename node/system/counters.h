// SPDX-License-Identifier: Apache-2.0
/* counters.h - the daemon's counters, for /metrics; any thread may add to them */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

/* X(name, help): each becomes the metric aurora_<name>_total. */
#define COUNTERS(X)                                                                \
    X(udp_receive_errors, "Errors while receiving datagrams")                      \
    X(udp_send_errors, "Datagrams that the system refused to send")                \
    X(udp_send_blocked, "Datagrams dropped because the socket's buffer was full")  \
    X(udp_truncated, "Datagrams longer than any of ours, dropped")                 \
    X(udp_overflows, "Datagrams dropped by the kernel because we read too slowly") \
    X(store_writes, "Batches of changes written to the data directory")            \
    X(store_errors, "Failed writes to the data directory (each is retried)")       \
    X(store_compactions, "Times that the snapshot was rewritten")                  \
    X(store_dropped, "Changes not recorded at once because the disk was too slow") \
    X(resolve_failures, "Seed host names that could not be resolved")              \
    X(commands_refused, "Requests refused because the command queue was full")     \
    X(stun_answers, "STUN requests answered")                                      \
    X(stun_malformed, "Datagrams to --stun that are no Binding request, dropped")  \
    X(stun_limited, "STUN requests dropped because their address asks too often")  \
    X(stun_send_errors, "STUN answers that the system refused to send")            \
    X(dns_answers, "DNS questions answered")                                       \
    X(dns_failures, "Of these, with SERVFAIL: this node does not know all peers")  \
    X(dns_limited, "DNS questions over UDP sent to TCP, or dropped, by the limit") \
    X(dns_malformed, "Messages to --dns that are no question, dropped")            \
    X(dns_send_errors, "DNS answers that the system refused to send")              \
    X(log_lines_lost, "Log lines dropped because nobody read them fast enough")

struct counters {
#define COUNTER_FIELD(name, help) atomic_uint_fast64_t name;
    COUNTERS(COUNTER_FIELD)
#undef COUNTER_FIELD
};

extern struct counters counters;

#define counter_add(name, count) \
    atomic_fetch_add_explicit(&counters.name, (count), memory_order_relaxed)
#define counter_read(name) ((uint64_t)atomic_load_explicit(&counters.name, memory_order_relaxed))
