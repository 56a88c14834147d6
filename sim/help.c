// SPDX-License-Identifier: Apache-2.0
/* help.c - the help text of aurora-sim */
#include "sim/cli.h"

#include "sim/world/trace.h"

#include <stdio.h>
#include <string.h>

static const char whole_text[] =
    "aurora-sim - deterministic network simulator for Aurora clusters\n"
    "\n"
    "Runs the real protocol code for up to thousands of nodes, with a simulated network and\n"
    "simulated clocks.\n"
    "\n"
    "usage: aurora-sim COMMAND [...]\n"
    "\n"
    "  plan      Simulate a day in your own network, with its sites, links and outages\n"
    "  detect    Measure how quickly a failed node is detected\n"
    "  limits    Find the packet loss and latency at which live nodes are declared dead\n"
    "  sweep     Run a scenario with several values of a setting\n"
    "  why       Explain from a trace why one node considered another dead\n"
    "\n"
    "  list      List the scenarios\n"
    "  run       Run a scenario and compare the results with published figures\n"
    "  swarm     Run many randomized simulations to find invariant violations\n"
    "  replay    Repeat one randomized simulation, or a run from the /sim page\n"
    "  settings  List the simulation settings\n"
    "\n"
    "Run `aurora-sim help COMMAND` for details. Other help topics: trace, checks and status.\n"
    "\n"
    "Examples:\n"
    "  aurora-sim detect --nodes 10,50                      measure failure detection time\n"
    "  aurora-sim run idle                                  simulate 20 idle nodes\n"
    "  aurora-sim run idle --nodes 500 --set loss=0.05      500 nodes with 5% packet loss\n"
    "  aurora-sim run idle --set detector=swim --svg a.svg  plot another failure detector\n"
    "  aurora-sim swarm --seeds 20                          run 20 randomized simulations\n"
    "  aurora-sim replay 7 --trace t.txt                    trace the seventh run\n"
    "\n"
    "The same command always produces the same run, packet for packet.\n";

static const char list_text[] =
    "usage: aurora-sim list\n"
    "\n"
    "Lists the scenarios for `aurora-sim run`, with a one-line description of each.\n";

static const char run_text[] =
    "usage: aurora-sim run NAME [OPTION]...\n"
    "\n"
    "Runs a scenario. A scenario consists of one or more simulation runs, called cells, which\n"
    "run in parallel. The report shows the measurements next to published figures for other\n"
    "systems, the invariants that were checked, and a hash of the trace.\n"
    "\n"
    "  --seed N          Random seed (default: 1)\n"
    "  --nodes N         Number of nodes (default: set by the scenario). With 500 or more,\n"
    "                    each variant runs only once unless you set --repetitions\n"
    "  --duration S      Simulated time, such as 90 or 5m (default: set by the scenario)\n"
    "  --set NAME=VALUE  Change a setting from `aurora-sim settings`; can be repeated.\n"
    "                    --NAME VALUE is equivalent\n"
    "  --no-memo         Make every node verify signatures and decrypt packets itself. This\n"
    "                    is slower and gives the same result. Short for --set memo=off\n"
    "  --workers N       Number of CPU cores to use (default: all cores)\n"
    "  --cell K          Run only this cell, and report its failures instead of a table\n"
    "\n"
    "Output options:\n"
    "  --json FILE       Write all results as one JSON object\n"
    "  --csv FILE        Write the first table as CSV\n"
    "  --svg FILE        Write plots as SVG\n"
    "  --trace FILE      Write one line per event (see `aurora-sim help trace`). Cells then\n"
    "                    run one at a time. The partial trace is kept after Ctrl-C\n"
    "\n"
    "Except with --trace, FILE can be - to write to standard output instead of the report.\n"
    "An existing file is replaced only when the new one is complete.\n"
    "\n"
    "Examples:\n"
    "  aurora-sim run idle --nodes 1000 --duration 600 --json idle.json\n"
    "  aurora-sim run idle --set loss=0.2 --set latency_ms=40 --set latency_sigma=0.5\n"
    "  aurora-sim run storm --seed 9 --set crash=6 --set cut=2 --trace storm.txt\n";

static const char swarm_text[] =
    "usage: aurora-sim swarm [OPTION]...\n"
    "\n"
    "Runs randomized simulations. The seed of each run determines its number of nodes, its\n"
    "faults and the behaviour of its clients. Safety invariants are checked continuously while\n"
    "faults are injected. The faults then stop, and the cluster must converge within a time\n"
    "limit. Each failure is printed with a command that reproduces it.\n"
    "\n"
    "  --seeds N      Number of runs (default: 100)\n"
    "  --first N      Seed of the first run; later runs count up from it (default: 1)\n"
    "  --minutes M    Simulated minutes per run (default: 10)\n"
    "  --nodes N      Number of nodes (default: chosen at random)\n"
    "  --schedule S   overlapping (default): any faults at once. single: one ordinary fault at\n"
    "                 a time in a small cluster, so that time limits are checked too\n"
    "  --workers N    Number of runs in parallel (default: one per CPU core)\n"
    "  --no-memo      Make every node verify signatures and decrypt packets itself\n"
    "  --json FILE    Write the totals as one JSON object\n"
    "\n"
    "Examples:\n"
    "  aurora-sim swarm --seeds 500\n"
    "  aurora-sim swarm --first $RANDOM --seeds 50\n";

static const char replay_text[] =
    "usage: aurora-sim replay SEED [OPTION]...\n"
    "       aurora-sim replay URL [--minutes M] [--trace FILE]\n"
    "\n"
    "Repeats the `swarm` run with this seed, packet for packet, regardless of the compiler\n"
    "that built the simulator. It also prints the equivalent `run` command, so that you can\n"
    "change one setting at a time.\n"
    "\n"
    "With a URL copied from the /sim page, it repeats the run shown on that page and continues\n"
    "for another 30 seconds.\n"
    "\n"
    "  --minutes M, --nodes N, --schedule S\n"
    "                            Use the same values as in the `swarm` command\n"
    "  --trace FILE              Write one line per event (see `aurora-sim help trace`)\n"
    "  --no-memo                 Make every node verify signatures and decrypt packets itself\n"
    "\n"
    "Examples:\n"
    "  aurora-sim replay 7 --trace t.txt && grep ' fault ' t.txt\n"
    "  aurora-sim replay '#seed=7&do=1500k7' --trace t.txt && aurora-sim why t.txt 13 7\n";

static const char settings_text[] =
    "usage: aurora-sim settings [NAME]\n"
    "\n"
    "Lists the settings that --set accepts, with their defaults, ranges and descriptions. With\n"
    "the NAME of a scenario, it lists only that scenario's settings and defaults.\n";

static const char checks_text[] =
    "A run with random faults checks only what Aurora promises under its settings. Most time\n"
    "limits need --schedule single. Guarantees to clients need honest members, unique keys, and\n"
    "faults that end a minute before delete_keep_s. The JSON report marks each invariant as\n"
    "held, broken or not checked. A peer's home node is the node that owns its lease.\n"
    "\n"
    "  I1   While a node runs, the (epoch, version) it has applied from a log never decreases\n"
    "  I2   Every record that is served has a valid chain of signatures\n"
    "  I3   Once a deletion is applied, no record of that peer up to that version is served\n"
    "  I4   Declaring a member dead needs a quorum of distinct, valid and eligible accusers\n"
    "       for its current epoch and incarnation\n"
    "  I5   Every (epoch, incarnation) that a node accepts was signed by the member itself\n"
    "  I6   After faults end, all live nodes reach equal views and verified logs in time *\n"
    "  I7   All live, connected nodes detect a crash within the time limit *\n"
    "  I8   Faulty accusers short of a quorum cannot get a live, connected node declared dead\n"
    "  I9   A stopped client's peer disappears everywhere once its TTL, the grace period and\n"
    "       the time for failure detection and gossip have passed\n"
    "  I10  A peer with a live client and home node becomes and stays visible everywhere *\n"
    "  I11  Outgoing traffic stays within its limit; an operation is relayed at most once and\n"
    "       announced at most twice\n"
    "  I12  Memory use stays within a bound that depends on nodes, records and quotas\n"
    "  I13  An unverified address is never sent more bytes than were received from it\n"
    "  I14  The same seed produces the same trace hash\n"
    "  I15  Reordering or duplicating operations does not change the resulting logs and peers\n"
    "  I16  Every queue, rate limiter and hold-down timer eventually drains *\n"
    "  I17  Queries return the same result as a simple filter over the applied state\n"
    "  I18  No nonce is reused, and no packet is larger than 1,200 bytes\n"
    "  I19  An operation in a newer format does not cause later operations to be lost\n"
    "  I20  Operations and updates in a newer format are kept intact and reach every node\n"
    "  I21  A node that cannot read every operation reports that it has not converged, and\n"
    "       which version it needs\n"
    "  I22  Fields added by a newer version survive when a record is reissued or adopted\n"
    "  I23  No node writes a format that a member cannot read; if such a member joins, a new\n"
    "       epoch begins\n"
    "  I24  A healthy node never lags behind a live home node for longer than the limit *\n"
    "  I25  No message between peers is delivered twice\n"
    "  I26  Messages from one peer to another through the same node are delivered in order\n"
    "  I27  Messages are delivered unchanged, and only to their recipient\n"
    "  I28  Every message gets exactly one receipt, which is timely and accurate\n"
    "  I29  A home node renews or ends a lease only after a recent request from a client\n"
    "  I30  A peer that was wrongly deleted is visible everywhere once it registers again *\n"
    "  I31  A token revocation reaches every node, whatever the token's holder does *\n"
    "  I32  A group message reaches each node unchanged and at most once\n"
    "  I33  Group messages from one sender arrive in order\n"
    "  I34  No group message is lost between live nodes that can reach each other\n"
    "  I35  A node is notified of every group message that it missed\n"
    "  I36  A request to join a group is answered in time *\n"
    "  I37  Every job finishes exactly once, by its deadline, with an accurate outcome\n"
    "  I38  No job is started twice unless its caller allows that\n"
    "  I39  The last acknowledged write wins\n"
    "  I40  A deregistered peer stays gone\n"
    "  I41  A lease never ends before its TTL\n"
    "  I42  Nodes that claim to be converged list the same peers, even while a node is down;\n"
    "       a starting node does not claim it with part of the registry during its join wait\n"
    "  I43  Maintenance and an operator's weight outlast restarts of services and nodes\n"
    "  I44  Every node takes an unplanned loss of a service for an outage, and no other\n"
    "  I45  A working service keeps getting traffic if any node in contact can reach it\n"
    "  I46  A service that has stopped, or whose host has died, stops getting traffic\n"
    "  I47  A peer is healthy only if its own process responds, at its listed address\n"
    "  I48  No running service is removed because of a fault of the registry\n"
    "\n"
    "* Liveness invariant: a state must be reached in time (exit status 128 if violated).\n"
    "  All others are safety invariants (exit status 129).\n";

static const char status_text[] =
    "Exit status:\n"
    "  0    All checked invariants held\n"
    "  1    The command line is invalid, or an output file cannot be written\n"
    "  127  A simulation run crashed\n"
    "  128  Liveness violation: an expected state was not reached in time\n"
    "  129  Safety violation: an invariant was broken\n"
    "  130  The simulator was interrupted\n"
    "\n"
    "If several apply, a crash takes precedence, then safety, then liveness. Failures are\n"
    "printed to standard error, with the seed and a command that reproduces them.\n";

static const struct topic {
    const char *name;
    const char *text;
    bool has_status;
} topics[] = {
    {"list", list_text, false},         {"run", run_text, true},
    {"swarm", swarm_text, true},        {"replay", replay_text, true},
    {"settings", settings_text, false}, {"checks", checks_text, false},
    {"status", status_text, false},     {"trace", trace_legend, false},
    {"plan", help_plan, true},          {"detect", help_detect, true},
    {"limits", help_limits, true},      {"sweep", help_sweep, true},
    {"why", help_why, false},           {"help", whole_text, true},
};

static const struct topic *find_topic(const char *name)
{
    for (size_t i = 0; i < sizeof(topics) / sizeof(topics[0]); i++)
        if (strcmp(topics[i].name, name) == 0)
            return &topics[i];
    return NULL;
}

bool help_has(const char *topic)
{
    return find_topic(topic) != NULL;
}

void help_print(const char *name)
{
    const struct topic *topic = name != NULL ? find_topic(name) : NULL;

    if (topic == NULL)
        topic = find_topic("help");
    fputs(topic->text, stdout);
    if (topic->has_status) {
        fputc('\n', stdout);
        fputs(status_text, stdout);
    }
}
