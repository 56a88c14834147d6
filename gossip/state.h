// SPDX-License-Identifier: Apache-2.0
/* state.h - struct gossip and the state of all modules in one struct. Include it only in files
 * directly in gossip/, in tests, and in the simulator's Byzantine members. */
#pragma once

#include "gossip/core/core.h"
#include "gossip/effects.h"
#include "gossip/groups/groups.h"
#include "gossip/inspect.h"
#include "gossip/lease/confirm.h"
#include "gossip/lease/forward.h"
#include "gossip/lease/lease.h"
#include "gossip/letters/letters.h"
#include "gossip/membership/accusation.h"
#include "gossip/membership/accusers.h"
#include "gossip/membership/admit.h"
#include "gossip/membership/clone.h"
#include "gossip/membership/compare.h"
#include "gossip/membership/damping.h"
#include "gossip/membership/detector.h"
#include "gossip/membership/health.h"
#include "gossip/membership/isolation.h"
#include "gossip/membership/join.h"
#include "gossip/membership/link.h"
#include "gossip/membership/members.h"
#include "gossip/membership/merge.h"
#include "gossip/membership/outbox.h"
#include "gossip/membership/own.h"
#include "gossip/membership/path.h"
#include "gossip/membership/ping.h"
#include "gossip/membership/probes.h"
#include "gossip/membership/reconnect.h"
#include "gossip/membership/refute.h"
#include "gossip/membership/rejoin.h"
#include "gossip/membership/relay.h"
#include "gossip/membership/rounds.h"
#include "gossip/membership/suspicion.h"
#include "gossip/membership/welcome.h"
#include "gossip/records/check.h"
#include "gossip/records/head.h"
#include "gossip/records/pull.h"
#include "gossip/records/registry.h"
#include "gossip/records/sync.h"
#include "gossip/spread/piggyback.h"
#include "gossip/spread/spread.h"
#include "gossip/stream/stream.h"

struct state {
    struct gossip gossip; /* first, so that a pointer to it also points to the struct state */
    struct members members;
    struct local_health health;
    struct outbox outbox;
    struct detector detector;
    struct registry registry;
    struct sync sync;
    struct head_state head;
    struct accusers accusers;
    struct damping damping;
    struct join join;
    struct spread spread;
    struct puller puller;
    struct check_queue checks;
    struct leases leases;
    struct forwards forwards;
    struct confirms confirms;
    struct letters letters;
    struct streams streams;
    struct groups groups;
};
