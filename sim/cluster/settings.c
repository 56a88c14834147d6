// SPDX-License-Identifier: Apache-2.0
/* settings.c - the table of settings, parsing "name=value", and applying settings to a cluster */
#include "sim/cluster/settings.h"

#include "base/suggestion.h"
#include "gossip/gossip.h"
#include "sim/base/number.h"
#include "sim/cluster/alias.h"
#include "sim/cluster/cluster.h"

#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define W GROUP_WORLD
#define N GROUP_NETWORK
#define P GROUP_PROTOCOL
#define S GROUP_SCENARIO
#define F GROUP_FAULT

/* Defines the setting for a fault's frequency: how often per minute it strikes somewhere in the
 * cluster. */
#define FAULT(name, help)                              \
    {                                                  \
        name, F, "1/min", 0, 600, 0, false, NULL, help \
    }

/* Columns: name, group, unit, minimum, maximum, default, is_whole, choices, help. */
static const struct setting_info table[SETTINGS] = {
    [SET_DETECTOR] = {"detector", W, "", 0, 2, 0, true, "aurora|lifeguard|swim",
                      "failure detector to use; all three run in the same core"},
    [SET_MEMO] =
        {"memo", W, "", 0, 1, 1, true, "off|on",
         "share cryptographic results between nodes to save time (off is the same as --no-memo)"},
    [SET_START] =
        {"start", W, "", 0, 1, 0, true, "join|known",
         "whether nodes join through the seeds or start fully joined (default for 1,000+ nodes)"},
    [SET_SEEDS] = {"seeds", W, "nodes", 1, 16, 1, true, NULL, "number of seed nodes"},
    [SET_PROCESSOR] =
        {"processor", W, "cores", 0, 1, 0, false, NULL,
         "fraction of a CPU core available to each node (0: processing is instantaneous)"},

    [SET_LATENCY_MS] = {"latency_ms", N, "ms", 0, 10000, 1, false, NULL,
                        "one-way latency, or its median if the latency varies"},
    [SET_LATENCY_SIGMA] =
        {"latency_sigma", N, "", 0, 4, 0, false, NULL,
         "spread of a log-normal latency distribution (standard deviation of the logarithm)"},
    [SET_LATENCY_PARETO] =
        {"latency_pareto", N, "", 0, 100, 0, false, NULL,
         "exponent of a Pareto tail on the latency (0: no tail; 1.5 is a heavy tail)"},
    [SET_JITTER_MS] = {"jitter_ms", N, "ms", 0, 10000, 0, false, NULL,
                       "maximum random delay added to each packet, uniformly distributed"},
    [SET_LOSS] = {"loss", N, "", 0, 1, 0, false, NULL,
                  "probability that a packet is lost, independently of other packets"},
    [SET_BURST_ENTER] = {"burst_enter", N, "", 0, 1, 0, false, NULL,
                         "probability per packet that a loss burst starts (Gilbert-Elliott model)"},
    [SET_BURST_LEAVE] = {"burst_leave", N, "", 0, 1, 0.1, false, NULL,
                         "probability per packet that a loss burst ends"},
    [SET_BURST_LOSS] = {"burst_loss", N, "", 0, 1, 1, false, NULL,
                        "probability that a packet is lost during a burst"},
    [SET_DUPLICATE] = {"duplicate", N, "", 0, 1, 0, false, NULL,
                       "probability that a packet is duplicated"},
    [SET_REORDER] = {"reorder", N, "", 0, 1, 0, false, NULL,
                     "probability that a packet is delayed and arrives out of order"},
    [SET_FLIP] = {"flip", N, "", 0, 1, 0, false, NULL,
                  "probability that one bit in a packet is flipped"},
    [SET_BANDWIDTH_KB_S] = {"bandwidth_kb_s", N, "KB/s", 0, 1e7, 0, false, NULL,
                            "uplink bandwidth of each node (0: unlimited)"},
    [SET_QUEUE_PACKETS] =
        {"queue_packets", N, "packets", 1, 1e6, 256, true, NULL,
         "length of each node's uplink queue; packets that do not fit are dropped"},

    [SET_PROBE_INTERVAL_MS] = {"probe_interval_ms", P, "ms", 10, 600000, PROBE_INTERVAL_MS, true,
                               NULL, "interval between a node's probes"},
    [SET_PROBE_TIMEOUT_MAX_MS] = {"probe_timeout_max_ms", P, "ms", 1, 600000, PROBE_TIMEOUT_MAX_MS,
                                  true, NULL, "maximum timeout of a direct probe"},
    [SET_PROBE_INDIRECT] = {"probe_indirect", P, "members", 0, 16, PROBE_INDIRECT_COUNT, true, NULL,
                            "number of members asked to probe indirectly (k in SWIM)"},
    [SET_SUSPICION_MIN_MS] = {"suspicion_min_ms", P, "ms", 0, 600000, SUSPICION_MIN_MS, true, NULL,
                              "minimum time before a suspected member is declared dead"},
    [SET_SUSPICION_FACTOR] = {"suspicion_factor", P, "", 1, 100, SUSPICION_MAX_FACTOR, true, NULL,
                              "maximum suspicion time, as a multiple of the minimum"},
    [SET_ORPHAN_GRACE_S] = {"orphan_grace_s", P, "s", 0, 86400, ORPHAN_GRACE_MS / 1000.0, false,
                            NULL, "how long peers stay visible after their home node is gone"},
    [SET_DELETE_KEEP_S] = {"delete_keep_s", P, "s", 0, 86400, DELETE_KEEP_MIN_MS / 1000.0, false,
                           NULL, "minimum time to retain a deletion"},
    [SET_FORGET_S] = {"forget_s", P, "s", 1, 1e7, OLD_MEMBER_FORGET_MS / 1000.0, false, NULL,
                      "time after which dead members are forgotten"},
    [SET_EGRESS_KB_S] = {"egress_kb_s", P, "KB/s", 1, 4e6, EGRESS_BYTES_PER_S / 1024.0, false, NULL,
                         "limit that each node applies to its own outgoing traffic"},

    [SET_REPETITIONS] = {"repetitions", S, "", 1, 1000, 1, true, NULL,
                         "number of runs of each variant, each with a different random seed"},
    [SET_SAMPLE] = {"sample", S, "", 1, 1e6, 10, true, NULL,
                    "number of random schedules of returns to try after each outage"},
    [SET_BAD] = {"bad", S, "nodes", 0, 16384, 10, true, NULL, "number of faulty nodes"},
    [SET_PEERS] = {"peers", S, "", 0, 1e6, 100, true, NULL, "number of registered peers"},
    [SET_TTL_S] = {"ttl_s", S, "s", PEER_TTL_MIN_S, PEER_TTL_MAX_S, TTL_DEFAULT_S, true, NULL,
                   "TTL of each peer's lease"},
    [SET_HEARTBEAT_S] = {"heartbeat_s", S, "s", 1, 86400, 30, false, NULL,
                         "time between heartbeats"},
    [SET_OPERATIONS_PER_S] = {"operations_per_s", S, "1/s", 0, 1e5, 1, false, NULL,
                              "registrations per second across the whole cluster"},
    [SET_CHURN_PER_MIN] = {"churn_per_min", S, "1/min", 0, 1e5, 0, false, NULL,
                           "node restarts per minute"},
    [SET_OUTAGE_S] = {"outage_s", S, "s", 0, 1e7, 35, false, NULL, "how long the fault lasts"},
    [SET_PERIOD_S] = {"period_s", S, "s", 0.1, 86400, 20, false, NULL,
                      "period of a recurring fault"},
    [SET_EGRESS_LOSS] = {"egress_loss", S, "", 0, 1, 0.8, false, NULL,
                         "fraction of a faulty node's outgoing packets that are lost"},
    [SET_TRAITORS] = {"traitors", S, "nodes", 0, 16, 1, true, NULL,
                      "number of malicious members, which hold the cluster key"},
    [SET_FAULTS_S] = {"faults_s", S, "s", 1, 1e7, 60, false, NULL,
                      "how long faults are injected before the recovery phase begins"},
    [SET_GRID] = {"grid", S, "", 0, 1, 0, true, "thin|full",
                  "run a small sample (a minute or two) or the paper's full parameter grid"},
    [SET_SERVICE_MS] = {"service_ms", S, "ms", 0.001, 60000, 200, false, NULL,
                        "processing time per packet and timer tick on a CPU-starved node"},

    [SET_CUT] = FAULT("cut", "the network is partitioned into two sides"),
    [SET_CUT_ONE_WAY] = FAULT("cut_one_way", "a network partition blocks one direction only"),
    [SET_CUT_PARTIAL] = FAULT("cut_partial", "a partial partition: a third group still reaches "
                                             "both sides, or only hubs reach all nodes"),
    [SET_FLIP_FLOP] = FAULT("flip_flop", "a node's links fail and recover repeatedly"),
    [SET_SWIZZLE] = FAULT("swizzle", "links fail one by one and recover in random order"),
    [SET_NAT_REBIND] = FAULT("nat_rebind", "a NAT changes the source port of a node's packets"),
    [SET_ADDRESS_REUSE] =
        FAULT("address_reuse", "a node from another cluster takes over a dead node's address"),
    [SET_NODE_LOSS] = FAULT("node_loss", "a node loses most of its outgoing or incoming packets"),
    [SET_CRASH] = FAULT("crash", "a node is killed and later restarted"),
    [SET_LEAVE] = FAULT("leave", "a node leaves gracefully and later rejoins"),
    [SET_PAUSE] = FAULT("pause", "a node is frozen, including its timers"),
    [SET_STALL] = FAULT("stall", "a node is frozen for up to eight seconds"),
    [SET_BLOCK] = FAULT("block", "a node's packets are held back while its timers keep running"),
    [SET_SLOW_CPU] = FAULT("slow_cpu", "a node needs several milliseconds to process each packet"),
    [SET_DISK_OLD] = {"disk_old", F, "", 0, 1, 0, false, NULL,
                      "probability that a node restarts with outdated data on disk"},
    [SET_DISK_TORN] = {"disk_torn", F, "", 0, 1, 0, false, NULL,
                       "probability that a node restarts with truncated files"},
    [SET_DISK_KEY_ONLY] = {"disk_key_only", F, "", 0, 1, 0, false, NULL,
                           "probability that a node restarts with only its key"},
    [SET_DISK_NONE] = {"disk_none", F, "", 0, 1, 0, false, NULL,
                       "probability that a node restarts with an empty disk"},
    [SET_DISK_COPIED] =
        FAULT("disk_copied", "a second node starts from a copy of a running node's disk"),
    [SET_CLOCK_SKEW] = FAULT("clock_skew", "a node's wall clock is wrong by several minutes"),
    [SET_CLOCK_DRIFT_PPM] = {"clock_drift_ppm", F, "ppm", 0, 10000, 0, false, NULL,
                             "maximum rate at which clocks run fast or slow"},
    [SET_CLOCK_JUMP_HOUR] = FAULT("clock_jump_hour", "a wall clock jumps by an hour"),
    [SET_CLOCK_JUMP_DECADE] = FAULT("clock_jump_decade", "a wall clock jumps by ten years"),
    [SET_FORGE] = FAULT("forge", "a malicious member forges statements in another member's name"),
    [SET_REPLAY] = FAULT("replay", "a malicious member replays old packets"),
    [SET_INFLATE] = FAULT("inflate", "a malicious member inflates its incarnation number"),
    [SET_ACCUSE] = FAULT("accuse", "a malicious member accuses healthy members"),
    [SET_COLLUDE] = FAULT(
        "collude", "malicious members collude to accuse a member, but are one short of a quorum"),
    [SET_EQUIVOCATE] = FAULT(
        "equivocate", "a malicious member signs two different HEADs for the same log version"),
    [SET_WITHHOLD] = FAULT("withhold", "a malicious member withholds updates from some members"),
    [SET_FLOOD] = FAULT("flood", "a malicious member sends thousands of packets"),
    [SET_REFLECT] = FAULT("reflect", "a malicious member spoofs the source address of its packets"),
    [SET_CLIENT_SILENT] = FAULT("client_silent", "a client stops without deregistering"),
    [SET_CLIENT_MOVE] = FAULT("client_move", "a client registers with a different node"),
    [SET_CLIENT_ANYWHERE] =
        FAULT("client_anywhere", "a client sends its heartbeats to arbitrary nodes"),
    [SET_CLIENT_TWICE] = FAULT("client_twice", "a client repeats its registration"),
    [SET_CLIENT_TWO_NODES] =
        FAULT("client_two_nodes", "the same peer ID is registered with two nodes at once"),
    [SET_CLIENT_BURST] =
        FAULT("client_burst", "hundreds of clients register with one node at once"),
    [SET_UPGRADE] =
        FAULT("upgrade", "a node restarts with a newer release, or rolls back to this one"),
    [SET_LATER_WRITE] =
        FAULT("later_write", "an upgraded node writes a newer format once all members can read it"),
    [SET_LATER_EARLY] = FAULT(
        "later_early", "an upgraded node writes a newer format before all members can read it"),

    [SET_LATER_NODES] = {"later_nodes", S, "nodes", 1, 16384, 4, true, NULL,
                         "number of nodes that run a newer release"},
    [SET_REFUSALS] =
        {"refusals", N, "", 0, 1, 1, true, "filtered|answered",
         "whether a host replies with ICMP \"port unreachable\" when the node's process is gone"},
    [SET_FALSE_REFUSAL] =
        {"false_refusal", N, "", 0, 1, 0, false, NULL,
         "probability per packet of a false \"port unreachable\" reply for a live node"},
    [SET_OPERATORS] =
        {"operators", S, "", 0, 16, 0, true, NULL,
         "number of other clients that change each peer, report its health or set maintenance"},
    [SET_REPLACE] = FAULT("replace", "a node stops, is forgotten, and is replaced by a new one"),
    [SET_CRASH_ALL] = FAULT("crash_all", "all nodes are killed or lose power at the same moment"),
    [SET_POWER_CUT] = FAULT("power_cut", "a node stops and loses what its disk has not synced"),
    [SET_DISK_SLOW] = FAULT("disk_slow", "each write to a node's disk takes up to four seconds"),
    [SET_DISK_FULL] = FAULT("disk_full", "a node's disk is full"),
    [SET_SERVICE_FAILURE] =
        FAULT("service_failure", "a service crashes, hangs or returns errors, and then recovers"),
    [SET_SERVICE_REPLACE] =
        FAULT("service_replace", "a service is killed, and another one gets its address and port"),
    [SET_SERVICE_SECOND_ID] =
        FAULT("service_second_id", "a service registers one more ID for its port"),
    [SET_HOST_DEATH] = FAULT("host_death", "a host dies silently, with its node and its services"),
    [SET_HOST_ADDRESS] = FAULT("host_address", "the services of a host get a new address"),
    [SET_ROUTE_LOSS] = FAULT("route_loss", "a node cannot reach the services on other machines"),
    [SET_SERVICE_WEIGHT] =
        FAULT("service_weight", "an operator changes a service's weight at a random node"),
    [SET_LARGE_METADATA] = {"large_metadata", S, "", 0, 1, 0, false, NULL,
                            "share of a storm's registrations that have up to 8 KiB of metadata"},
    [SET_SERVICES] = {"services", S, "", 0, 10000, 0, true, NULL,
                      "number of services with a health check"},
    [SET_SCHEDULE] = {"schedule", S, "", 0, 1, 0, true, "overlapping|single",
                      "whether ordinary faults overlap, or occur one at a time and 30 s apart"},
};

#undef W
#undef N
#undef P
#undef S
#undef F
#undef FAULT

const struct setting_info *setting_info(enum setting which)
{
    assert(which < SETTINGS);
    return &table[which];
}

void settings_default(struct settings *settings)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        settings->value[i] = table[i].usual;
        settings->is_given[i] = false;
    }
}

/* --- Applying settings to a cluster --- */

void settings_to_config(const struct settings *settings, struct gossip_config *config)
{
    *config = (struct gossip_config){0};
    gossip_config_defaults(config);
    config->variant = gossip_variant((enum gossip_detector)setting(settings, SET_DETECTOR));
    config->probe_interval_ms = (uint32_t)setting(settings, SET_PROBE_INTERVAL_MS);
    config->probe_timeout_max_ms = (uint32_t)setting(settings, SET_PROBE_TIMEOUT_MAX_MS);
    config->probe_indirect_count = (uint32_t)setting(settings, SET_PROBE_INDIRECT);
    config->suspicion_min_ms = (uint32_t)setting(settings, SET_SUSPICION_MIN_MS);
    config->suspicion_max_factor = (uint32_t)setting(settings, SET_SUSPICION_FACTOR);
    config->orphan_grace_ms = (uint32_t)(setting(settings, SET_ORPHAN_GRACE_S) * 1000);
    config->grace_follows_ttl =
        !settings->is_given[SET_ORPHAN_GRACE_S] && config->orphan_grace_ms == ORPHAN_GRACE_MS;
    config->delete_keep_min_ms = (uint32_t)(setting(settings, SET_DELETE_KEEP_S) * 1000);
    config->old_member_forget_ms = (uint64_t)(setting(settings, SET_FORGET_S) * 1000);
    config->egress_bytes_per_s = (uint32_t)(setting(settings, SET_EGRESS_KB_S) * 1024);
}

void settings_to_cluster(const struct settings *settings, struct cluster_options *options)
{
    double latency_ms = setting(settings, SET_LATENCY_MS);

    options->seeds = setting_count(settings, SET_SEEDS);
    options->detector = (enum gossip_detector)setting(settings, SET_DETECTOR);
    options->processor = setting(settings, SET_PROCESSOR);
    options->has_no_memo = setting(settings, SET_MEMO) == 0;
    options->latency_ms = latency_ms > 0 ? latency_ms : -1;
    options->latency_sigma = setting(settings, SET_LATENCY_SIGMA);
    options->latency_pareto = setting(settings, SET_LATENCY_PARETO);
    options->jitter_ms = setting(settings, SET_JITTER_MS);
    options->loss = setting(settings, SET_LOSS);
    options->burst_enter = setting(settings, SET_BURST_ENTER);
    options->burst_leave = setting(settings, SET_BURST_LEAVE);
    options->burst_loss = setting(settings, SET_BURST_LOSS);
    options->duplicate = setting(settings, SET_DUPLICATE);
    options->reorder = setting(settings, SET_REORDER);
    options->flip = setting(settings, SET_FLIP);
    options->hides_refusals = setting(settings, SET_REFUSALS) == 0;
    options->false_refusal = setting(settings, SET_FALSE_REFUSAL);
    options->bandwidth_bytes_per_s = setting(settings, SET_BANDWIDTH_KB_S) * 1024;
    options->queue_packets = setting_count(settings, SET_QUEUE_PACKETS);
}

/* --- Parsing an assignment --- */

bool setting_is_taken(enum setting which, const struct taken *takes)
{
    enum setting_group group = table[which].group;

    if (takes == NULL || group < GROUP_SCENARIO)
        return true;
    while (takes->setting != SETTINGS && takes->setting != which &&
           (takes->setting != SETTINGS_FAULTS || group != GROUP_FAULT))
        takes++;
    return takes->setting != SETTINGS;
}

static size_t text_append(char *text, size_t bytes, size_t used, const char *more)
{
    int wrote = used < bytes ? snprintf(text + used, bytes - used, "%s", more) : 0;

    return used + (wrote > 0 ? (size_t)wrote : 0);
}

void setting_offer(struct suggestion *suggestion, enum setting which)
{
    for (const struct alias *it = aliases; it->name != NULL; it++)
        if (it->setting == which)
            suggestion_offer(suggestion, it->name);
    suggestion_offer(suggestion, table[which].name);
}

/* Explains that a setting does not exist, or (with `exists`) that this scenario does not use it.
 * Lists the settings that the scenario uses. */
static bool say_unknown(const char *name, bool exists, const struct taken *takes, char *error,
                        size_t bytes)
{
    int wrote =
        snprintf(error, bytes,
                 exists ? "the setting '%s' does not apply here." : "unknown setting '%s'.", name);
    size_t used = wrote > 0 ? (size_t)wrote : 0;
    struct suggestion suggestion = suggestion_begin(name);

    for (enum setting i = 0; i < SETTINGS && !exists; i++)
        if (setting_is_taken(i, takes))
            setting_offer(&suggestion, i);
    if (suggestion.best != NULL) {
        used = text_append(error, bytes, used, " Did you mean '");
        used = text_append(error, bytes, used, suggestion.best);
        used = text_append(error, bytes, used, "'?");
    }
    used = text_append(error, bytes, used, " Settings:");
    for (enum setting i = 0; i < SETTINGS; i++)
        if (setting_is_taken(i, takes)) {
            used = text_append(error, bytes, used, " ");
            used = text_append(error, bytes, used, table[i].name);
        }
    return false;
}

/* Returns the index of `text` in a list such as "a|b|c", or -1 if it is not in the list. */
static int choice_of(const char *choices, const char *text)
{
    size_t len = strlen(text);

    for (int i = 0; choices != NULL; i++) {
        if (strncmp(choices, text, len) == 0 && (choices[len] == '|' || choices[len] == '\0'))
            return i;
        choices = strchr(choices, '|');
        choices = choices != NULL ? choices + 1 : NULL;
    }
    return -1;
}

static bool set_choice(struct settings *settings, enum setting which, const char *text, char *error,
                       size_t bytes)
{
    int choice = choice_of(table[which].choices, text);

    if (choice < 0) {
        snprintf(error, bytes, "%s: invalid value '%s'; expected one of %s", table[which].name,
                 text, table[which].choices);
        return false;
    }
    settings->value[which] = choice;
    return true;
}

/* Parses a number. Probabilities may be written as "5%". `alias` is the alternative name that was
 * used, with its own unit, or NULL. */
static bool set_number(struct settings *settings, enum setting which, const struct alias *alias,
                       const char *text, char *error, size_t bytes)
{
    const struct setting_info *info = &table[which];
    const char *unit = alias != NULL ? alias->unit : info->unit;
    double factor = alias != NULL ? alias->factor : 1;
    char *end = NULL;
    double value = number_parse(text, unit, &end) * factor;

    if (alias != NULL)
        /* Remove rounding errors: 0.29 s must be exactly 290 ms. */
        value = round(value * 1e6) / 1e6;
    if (*end == '%' && info->most == 1 && *info->unit == '\0' && !info->is_whole) {
        value /= 100;
        end++;
    }
    if (end == text || *end != '\0' || !isfinite(value) || value < info->least ||
        value > info->most || (info->is_whole && value != floor(value))) {
        snprintf(error, bytes, "%s: invalid value '%s'; expected a %s from %g to %g%s%s",
                 alias != NULL ? alias->name : info->name, text,
                 info->is_whole && alias == NULL ? "whole number" : "number", info->least / factor,
                 info->most / factor, *unit ? " " : "", unit);
        return false;
    }
    settings->value[which] = value;
    return true;
}

enum setting setting_find(const char *name, size_t len)
{
    const struct alias *alias = alias_find(name, len);
    enum setting which = 0;

    while (which < SETTINGS && !alias_is_name(name, len, table[which].name))
        which++;
    return alias != NULL ? alias->setting : which;
}

void setting_text(const struct settings *settings, enum setting which, char *out, size_t bytes)
{
    const char *choice = table[which].choices;
    double value = settings->value[which];

    for (size_t i = 0; choice != NULL && i < (size_t)value; i++)
        choice += strcspn(choice, "|") + 1;
    if (choice != NULL)
        snprintf(out, bytes, "%.*s", (int)strcspn(choice, "|"), choice);
    else
        number_text(value, out, bytes);
}

void setting_print(FILE *file, const struct settings *settings, enum setting which)
{
    char text[40];

    setting_text(settings, which, text, sizeof(text));
    fprintf(file, " --set %s=%s", table[which].name, text);
}

bool settings_set(struct settings *settings, const char *assignment, const struct taken *takes,
                  char *error, size_t error_bytes)
{
    const char *equals = strchr(assignment, '=');
    size_t len = equals != NULL ? (size_t)(equals - assignment) : strlen(assignment);
    enum setting which = setting_find(assignment, len);

    if (which == SETTINGS || !setting_is_taken(which, takes)) {
        char name[40];

        snprintf(name, sizeof(name), "%.*s", (int)(len < 39 ? len : 39), assignment);
        return say_unknown(name, which < SETTINGS, takes, error, error_bytes);
    }
    if (equals == NULL) {
        snprintf(error, error_bytes, "--set %s requires a value: use --set %s=VALUE", assignment,
                 assignment);
        return false;
    }
    if (which == SET_ORPHAN_GRACE_S && strcmp(equals + 1, "auto") == 0) {
        settings->value[which] = table[which].usual;
        settings->is_given[which] = false;
        return true;
    }
    bool is_set = table[which].choices != NULL
                      ? set_choice(settings, which, equals + 1, error, error_bytes)
                      : set_number(settings, which, alias_find(assignment, len), equals + 1, error,
                                   error_bytes);
    settings->is_given[which] |= is_set;
    return is_set;
}
