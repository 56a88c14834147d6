// SPDX-License-Identifier: Apache-2.0
/* judge.c - compares the peers that nodes list after restarts with what their clients were told
 *
 * Once the nodes have met, a deregistered peer is gone, and a running one is listed if a returned
 * disk has it. The exceptions depend only on the history, and not on any state of the nodes. */
#include "sim/restore/judge.h"

#include "sim/checks/check.h"

/* A minute for a late network, and the rest for the nodes to find each other. */
#define MEETING_MS (3 * HISTORY_MINUTE_MS)

static bool any_running(const struct history *history, const bool nodes[HISTORY_NODES])
{
    for (size_t node = 0; node < HISTORY_NODES; node++)
        if (nodes[node] && cluster_is_running(history->cluster, node))
            return true;
    return false;
}

static bool has_home(const struct history *history, const struct history_peer *peer)
{
    return peer->has_home_disk && cluster_is_running(history->cluster, peer->home);
}

/* A node that booted alone has stopped last, so its disk looks like the newest. Returns true if
 * such a disk is back, and has missed the peer's last write, or has expired the running peer. */
static bool has_misleading_disk(const struct history *history, const struct history_peer *peer)
{
    for (size_t node = 0; node < HISTORY_NODES; node++) {
        const struct history_node *it = &history->nodes[node];

        if (it->has_booted_alone && cluster_is_running(history->cluster, node) &&
            !(it->start & START_EMPTY) && peer->written_ms < it->stopped_ms &&
            (it->has_reached_hosts ? !peer->is_witness[node] : !peer->is_deregistered))
            return true;
    }
    return false;
}

static enum judgement judge_revived(const struct history *history, const struct history_peer *peer)
{
    if (!any_running(history, peer->is_witness))
        return JUDGED_FORGOTTEN;
    if (history_now_ms(history) < peer->written_ms + HISTORY_DAY_MS)
        return JUDGED_REVIVED;
    if (has_home(history, peer) && !peer->is_witness[peer->home])
        return JUDGED_HOME_RETURNED;
    if (peer->can_move && has_misleading_disk(history, peer))
        return JUDGED_LONE_BOOT;
    return JUDGED_REVIVED;
}

static bool is_only_in_old_data(const struct history *history, const struct history_peer *peer)
{
    for (size_t node = 0; node < HISTORY_NODES; node++)
        if (peer->is_witness[node] && cluster_is_running(history->cluster, node) &&
            history->nodes[node].started_ms < history->nodes[node].stopped_ms + HISTORY_DAY_MS)
            return false;
    return true;
}

static enum judgement judge_missing(const struct history *history, const struct history_peer *peer)
{
    if (has_home(history, peer))
        return JUDGED_LOST;
    if (!any_running(history, peer->is_witness) && !any_running(history, peer->is_saved))
        return JUDGED_RIGHT;
    if (!peer->can_move)
        return JUDGED_EXPIRED;
    if (has_misleading_disk(history, peer))
        return JUDGED_LONE_BOOT;
    if (!is_only_in_old_data(history, peer))
        return JUDGED_LOST;
    if (cluster_world(history->cluster)->running == 1)
        return JUDGED_HIDDEN;
    /* An empty node whose date is a day behind looks like one that has run for that day. */
    for (const struct history_node *it = history->nodes; it < history->nodes + HISTORY_NODES; it++)
        if ((it->start & START_EMPTY) && (it->start & START_OLD_DATE) &&
            it->started_ms >= it->stopped_ms + HISTORY_DAY_MS)
            return JUDGED_WRONG_DATES;
    return JUDGED_LOST;
}

static enum judgement judge_peer(const struct history *history, const struct history_peer *peer,
                                 size_t node)
{
    uint16_t port = history_listed_port(history, node, peer);

    if (peer->is_deregistered)
        return port == 0 ? JUDGED_RIGHT : judge_revived(history, peer);
    return port == peer->port ? JUDGED_RIGHT : judge_missing(history, peer);
}

bool judge_history(struct history *history, const char *label, double counts[JUDGEMENTS])
{
    static const uint64_t waits_ms[] = {MEETING_MS, HISTORY_TTL_S * UINT64_C(2000)};
    struct world *world = cluster_world(history->cluster);
    enum judgement worst[HISTORY_PEERS] = {JUDGED_RIGHT};
    bool is_right = true;

    check_asked(world, I40);
    check_asked(world, I41);
    for (size_t wait = 0; wait < sizeof waits_ms / sizeof *waits_ms; wait++) {
        history_run_for(history, waits_ms[wait]);
        for (size_t i = 0; i < (size_t)HISTORY_PEERS * HISTORY_NODES; i++) {
            size_t node = i % HISTORY_NODES, peer = i / HISTORY_NODES;
            if (!cluster_is_running(history->cluster, node))
                continue;
            enum judgement result = judge_peer(history, &history->peers[peer], node);
            if (result >= JUDGED_REVIVED && is_right)
                check_failed(world, node, result == JUDGED_LOST ? I41 : I40, "peer %s is %s: %s",
                             history->peers[peer].id, result == JUDGED_LOST ? "lost" : "revived",
                             label);
            is_right &= result < JUDGED_REVIVED;
            worst[peer] = result > worst[peer] ? result : worst[peer];
        }
    }
    for (size_t peer = 0; peer < HISTORY_PEERS; peer++)
        counts[worst[peer]]++;
    return is_right;
}
