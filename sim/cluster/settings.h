// SPDX-License-Identifier: Apache-2.0
/* settings.h - the named settings of a world (--set name=value), each with unit, range, default and
 * help */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

enum setting_group {
    GROUP_WORLD = 1, /* every scenario uses the settings of this and the next two groups */
    GROUP_NETWORK,
    GROUP_PROTOCOL,
    GROUP_SCENARIO, /* each scenario lists the settings of this group that it uses */
    /* Settings that say how often per minute each kind of fault strikes. Only the scenario `storm`
     * and the swarm use them. */
    GROUP_FAULT,
};

enum setting {
    SET_DETECTOR = 0,
    SET_MEMO,
    SET_START,
    SET_SEEDS,
    SET_PROCESSOR,

    SET_LATENCY_MS,
    SET_LATENCY_SIGMA,
    SET_LATENCY_PARETO,
    SET_JITTER_MS,
    SET_LOSS,
    SET_BURST_ENTER,
    SET_BURST_LEAVE,
    SET_BURST_LOSS,
    SET_DUPLICATE,
    SET_REORDER,
    SET_FLIP,
    SET_BANDWIDTH_KB_S,
    SET_QUEUE_PACKETS,

    SET_PROBE_INTERVAL_MS,
    SET_PROBE_TIMEOUT_MAX_MS,
    SET_PROBE_INDIRECT,
    SET_SUSPICION_MIN_MS,
    SET_SUSPICION_FACTOR,
    SET_ORPHAN_GRACE_S,
    SET_DELETE_KEEP_S,
    SET_FORGET_S,
    SET_EGRESS_KB_S,

    SET_REPETITIONS,
    SET_BAD,
    SET_PEERS,
    SET_TTL_S,
    SET_HEARTBEAT_S,
    SET_OPERATIONS_PER_S,
    SET_CHURN_PER_MIN,
    SET_OUTAGE_S,
    SET_PERIOD_S,
    SET_EGRESS_LOSS,
    SET_TRAITORS,
    SET_FAULTS_S,
    SET_GRID,
    SET_SERVICE_MS,

    SET_CUT,
    SET_CUT_ONE_WAY,
    SET_CUT_PARTIAL,
    SET_FLIP_FLOP,
    SET_SWIZZLE,
    SET_NAT_REBIND,
    SET_ADDRESS_REUSE,
    SET_NODE_LOSS,
    SET_CRASH,
    SET_LEAVE,
    SET_PAUSE,
    SET_STALL,
    SET_BLOCK,
    SET_SLOW_CPU,
    SET_DISK_OLD,
    SET_DISK_TORN,
    SET_DISK_KEY_ONLY,
    SET_DISK_NONE,
    SET_DISK_COPIED,
    SET_CLOCK_SKEW,
    SET_CLOCK_DRIFT_PPM,
    SET_CLOCK_JUMP_HOUR,
    SET_CLOCK_JUMP_DECADE,
    SET_FORGE,
    SET_REPLAY,
    SET_INFLATE,
    SET_ACCUSE,
    SET_COLLUDE,
    SET_EQUIVOCATE,
    SET_WITHHOLD,
    SET_FLOOD,
    SET_REFLECT,
    SET_CLIENT_SILENT,
    SET_CLIENT_MOVE,
    SET_CLIENT_ANYWHERE,
    SET_CLIENT_TWICE,
    SET_CLIENT_TWO_NODES,
    SET_CLIENT_BURST,
    SET_UPGRADE,
    SET_LATER_WRITE,
    SET_LATER_EARLY,

    /* Belongs to GROUP_SCENARIO, but new settings go at the end: a setting's number seeds its
     * random generator, so renumbering settings would change the results of existing seeds. */
    SET_LATER_NODES,
    /* Belongs to GROUP_NETWORK, but is at the end so that older settings keep their numbers, which
     * seed their random generators. */
    SET_REFUSALS,
    SET_FALSE_REFUSAL,
    SET_OPERATORS, /* belongs to GROUP_SCENARIO */
    /* These belong to GROUP_FAULT. */
    SET_REPLACE,
    SET_CRASH_ALL,
    SET_POWER_CUT,
    SET_DISK_SLOW,
    SET_DISK_FULL,
    SET_SERVICE_FAILURE,
    SET_SERVICE_REPLACE,
    SET_SERVICE_SECOND_ID,
    SET_HOST_DEATH,
    SET_HOST_ADDRESS,
    SET_ROUTE_LOSS,
    SET_SERVICES,       /* belongs to GROUP_SCENARIO */
    SET_SERVICE_WEIGHT, /* belongs to GROUP_FAULT */
    SET_LARGE_METADATA, /* belongs to GROUP_SCENARIO */
    SET_SCHEDULE,       /* belongs to GROUP_SCENARIO */
    SET_SAMPLE,         /* belongs to GROUP_SCENARIO */

    SETTINGS,
    SETTINGS_FAULTS /* stands for all of GROUP_FAULT in a list of settings */
};

/* The values of SET_SCHEDULE. */
enum fault_schedule { SCHEDULE_OVERLAPPING, SCHEDULE_SINGLE };

/* A setting that a scenario uses in addition to the common ones, or whose default it changes. */
struct taken {
    enum setting setting;
    double value; /* the scenario's default, or 0 for the general default */
};
#define TAKES(...) ((const struct taken[]){__VA_ARGS__, {SETTINGS, 0}})

struct setting_info {
    const char *name;
    enum setting_group group;
    const char *unit; /* the unit; "" for probabilities and plain numbers */
    double least, most, usual;
    bool is_whole;
    /* Allowed words, such as "aurora|lifeguard|swim"; the value is the word's index. NULL for
     * numbers. */
    const char *choices;
    const char *help; /* a short phrase for the list of settings */
};

const struct setting_info *setting_info(enum setting);

struct settings {
    double value[SETTINGS];
    bool is_given[SETTINGS]; /* true for settings that the user gave */
};

void settings_default(struct settings *);
/* Parses "loss=0.05" or "detector=swim". If that fails, writes a line to `error` that explains the
 * mistake and how to correct it, and returns false. `takes` lists the allowed settings of
 * GROUP_SCENARIO and GROUP_FAULT; NULL allows all. */
bool settings_set(struct settings *, const char *assignment, const struct taken *takes, char *error,
                  size_t error_bytes);
bool setting_is_taken(enum setting, const struct taken *takes);
/* Finds a setting by its name or an alias (alias.h), written with '-' or '_'. Returns SETTINGS if
 * there is none. */
enum setting setting_find(const char *name, size_t len);

/* Writes the value in the form that settings_set reads, such as "swim" or "0.05". */
void setting_text(const struct settings *, enum setting, char *out, size_t bytes);
/* Prints " --set name=value", for a command that recreates this world. */
void setting_print(FILE *, const struct settings *, enum setting);

static inline double setting(const struct settings *settings, enum setting which)
{
    return settings->value[which];
}

static inline size_t setting_count(const struct settings *settings, enum setting which)
{
    return (size_t)settings->value[which];
}

struct cluster_options;
struct gossip_config;
/* Apply the settings of GROUP_WORLD, GROUP_NETWORK and GROUP_PROTOCOL to a cluster's options and to
 * its nodes' configuration. */
void settings_to_cluster(const struct settings *, struct cluster_options *);
void settings_to_config(const struct settings *, struct gossip_config *);

struct suggestion;
/* Offers the setting's name and its aliases as corrections for a mistyped name. */
void setting_offer(struct suggestion *, enum setting);
