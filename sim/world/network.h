// SPDX-License-Identifier: Apache-2.0
/* network.h - the virtual network: decides whether and when a packet arrives, and whether it is
 * damaged or duplicated
 *
 * It stores no packets. Times are in microseconds of virtual time. The network has its own random
 * generator, so that changing a fault does not change the nodes' random numbers. */
#pragma once

#include "sim/base/links.h"
#include "sim/base/node_set.h"
#include "sim/base/random.h"
#include "sim/world/limits.h"
#include "sim/world/sites.h"
#include "sim/world/uplink.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Probabilities are from 0 to 1. */
struct network_faults {
    uint32_t latency_us; /* one-way latency; its median if it varies */
    /* Log-normal latency: standard deviation of its logarithm. 0.5 is typical of a busy local
     * network. */
    double latency_sigma;
    /* Exponent of a Pareto distribution by which the latency is multiplied. 1.5 is heavy-tailed. */
    double latency_pareto;
    uint32_t jitter_us;           /* uniformly distributed, added to the latency */
    size_t regions;               /* node i is in region i % regions; 0 means no regions */
    uint32_t far_us;              /* added latency between two regions */
    double bandwidth_bytes_per_s; /* bandwidth of each node's uplink; 0 means unlimited */
    size_t queue_packets;         /* length of the uplink's queue; 0: NETWORK_QUEUE_PACKETS */
    double loss;                  /* probability that a packet is lost, independent of all others */
    /* Bursts of losses on each node's uplink (Gilbert-Elliott): the probability per packet that a
     * burst begins, that it ends, and that a packet within it is lost. */
    double burst_enter, burst_leave, burst_loss;
    double duplicate;    /* probability of a second copy, with its own delay */
    double reorder;      /* probability of an extra delay of up to reorder_us */
    uint32_t reorder_us; /* longest extra delay; 0 means ten times the latency */
    double flip;         /* probability that one bit is flipped */
    bool hides_refusals; /* firewalls drop all ICMP "port unreachable" */
    /* Probability that a packet to a running node is answered with a forged "port unreachable". */
    double false_refusal;
    /* Path MTU between odd and even nodes: larger packets are lost. 0 means no limit. */
    size_t most_bytes;
};

struct network_stats {
    uint64_t lost, duplicated, reordered, flipped;
    /* Packets lost because the uplink's queue was full; not counted in `lost`. */
    uint64_t queue_full;
};

/* Additional packet loss for one node. */
struct node_loss {
    double egress, ingress;
};

enum direction { DIRECTION_OUT = 1, DIRECTION_IN = 2, DIRECTION_BOTH = 3 };

struct network {
    struct network_faults faults;
    struct network_stats stats;
    struct random random;
    size_t nodes;
    struct links cut;            /* blocked links, until network_heal */
    struct links clogged;        /* blocked links, until the fault that blocked them ends */
    uint64_t *in_burst;          /* one bit per sender: set during a burst of losses */
    struct node_loss *node_loss; /* each node's own loss; NULL if no node ever had one */
    struct uplink *uplinks;      /* each node's uplink; NULL if bandwidth was never limited */
    /* Sites of the nodes, owned by the caller; NULL if there are none. */
    struct sites *sites;
    /* For each node, how many faults currently block its packets in each direction. NULL until the
     * first such fault. */
    struct node_closed {
        uint16_t out, in;
    } * closed;
};

/* The fate of one packet: 0, 1 or 2 copies arrive. */
struct network_fate {
    unsigned copies;
    uint64_t delay_us[2];
    int64_t flipped_bit[2]; /* index of the flipped bit, or -1 if intact */
};

void network_init(struct network *, size_t nodes, const struct network_faults *, uint64_t seed);
void network_free(struct network *);
void network_send(struct network *, uint64_t now_us, size_t from, size_t to, size_t len,
                  struct network_fate *);

/* Blocks all packets from `from` to `to`. For a partition, call it in both directions. */
void network_cut(struct network *, const struct node_set *from, const struct node_set *to);
/* Blocks one link in both directions. network_open_link does not remove other blocks of the
 * link. */
void network_clog_link(struct network *, size_t a, size_t b);
void network_open_link(struct network *, size_t a, size_t b);
/* Block all of a node's links. Calls are counted: the links work again after the same number of
 * calls to network_open_node. */
void network_close_node(struct network *, size_t node, enum direction);
void network_open_node(struct network *, size_t node, enum direction);
/* Unblocks all links and nodes. */
void network_heal(struct network *);
bool network_is_cut(const struct network *, size_t from, size_t to);
/* Sets the probability that a packet from or to this node is lost. Pass zeros to end this. */
void network_set_node_loss(struct network *, size_t node, struct node_loss);

/* Returns true if a fault blocks or loses this particular node's packets. */
bool network_is_bad_at(const struct network *, size_t node);
/* Returns true if the whole network loses, damages or reorders packets. */
bool network_is_bad(const struct network *);
