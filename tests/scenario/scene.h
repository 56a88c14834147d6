// SPDX-License-Identifier: Apache-2.0
/* scene.h - the simulated cluster of the current test. It is freed when the test ends or creates
 * another one
 *
 * Use it with TestSuite(name, .fini = scene_end). A test fails if its cluster has broken an
 * invariant. */
#pragma once

#include "sim/cluster/cluster.h"

/* Returns how many of `all` simulations to run, each with a different seed. AURORA_TEST_SEEDS
 * chooses: `one` (the default), `third` (.ci/run) or `all` (make release-check). */
uint64_t scene_seeds(uint64_t all);
/* Returns true if AURORA_TEST_SEEDS asks for more than one seed. */
bool scene_is_thorough(void);

/* Creates a cluster without starting any nodes. */
struct cluster *scene_new(const struct cluster_options *);
/* Returns a running cluster in which all nodes see each other. */
struct cluster *scene_boot(const struct cluster_options *);
struct cluster *scene_of(size_t nodes, uint64_t seed);
/* Returns a running cluster with a peer "a", which is registered on node 1 and visible
 * everywhere. */
struct cluster *scene_with_peer(size_t nodes);
void scene_end(void);

/* Returns true if, within this time, all nodes agree on members and peers, and every copy of a log
 * matches the hash that the log's home node has signed. */
bool scene_settles(struct cluster *, uint64_t bound_ms);
/* Sends the node a burst of invalid packets, and returns how long it takes to read each one. */
uint64_t scene_packet_us(struct cluster *, size_t node);
