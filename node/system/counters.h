// SPDX-License-Identifier: Apache-2.0
/* counters.h - the daemon's counters, for /metrics; any thread may add to them */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

/* X(name, help): each becomes the metric aurora_<name>_total. */
#define COUNTERS(X)                                                                           \
    X(udp_receive_errors, "Errors while receiving datagrams")                                 \
    X(udp_send_errors, "Errors while sending datagrams")                                      \
    X(udp_send_blocked, "Datagrams dropped because the socket's send buffer was full")        \
    X(udp_truncated, "Datagrams dropped because they were too large")                         \
    X(udp_overflows, "Datagrams dropped by the kernel because the receive buffer was full")   \
    X(store_writes, "Batches of changes written to the data directory")                       \
    X(store_errors, "Failed writes to the data directory (each is retried)")                  \
    X(store_compactions, "Snapshot compactions")                                              \
    X(store_dropped, "Times that changes were found waiting for a slow disk")                 \
    X(resolve_failures, "Seed host names that could not be resolved")                         \
    X(commands_refused, "Requests refused because the command queue was full")                \
    X(starts_refused, "Refused registrations of supervised services, including retries")      \
    X(checks_delayed, "Health checks that had to wait for over a second to start")            \
    X(stun_answers, "STUN requests answered")                                                 \
    X(stun_malformed, "STUN datagrams dropped because they were not Binding requests")        \
    X(stun_limited, "STUN requests dropped by the per-address rate limit")                    \
    X(stun_send_errors, "Errors while sending STUN responses")                                \
    X(dns_answers, "DNS queries answered")                                                    \
    X(dns_failures, "DNS queries answered with SERVFAIL because the registry was incomplete") \
    X(dns_limited, "UDP DNS queries truncated by the rate limit")                             \
    X(dns_malformed, "DNS messages dropped because they were not valid queries")              \
    X(dns_send_errors, "Errors while sending DNS responses")                                  \
    X(log_lines_lost, "Log lines dropped because the log was read too slowly")

struct counters {
#define COUNTER_FIELD(name, help) atomic_uint_fast64_t name;
    COUNTERS(COUNTER_FIELD)
#undef COUNTER_FIELD
};

extern struct counters counters;

#define counter_add(name, count) \
    atomic_fetch_add_explicit(&counters.name, (count), memory_order_relaxed)
#define counter_read(name) ((uint64_t)atomic_load_explicit(&counters.name, memory_order_relaxed))
