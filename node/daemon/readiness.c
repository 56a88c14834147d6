// SPDX-License-Identifier: Apache-2.0
/* readiness.c - decides whether the node is ready for clients, and reports this to load balancers
 * and the service manager */
#include "node/daemon/readiness.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/cluster/view/mixture.h"
#include "node/daemon/config/limits.h"
#include "node/daemon/notify.h"
#include "node/system/clock.h"
#include "node/system/log.h"

/* How long a starting node waits for a seed before it reports the likely cause. */
#define JOIN_EXPLAIN_MS 3000

static_assert(OUTDATED_TEXT_BYTES <= JOIN_FAILURE_MAX_BYTES, "it can be the cause of a failure");

/* --- The decision --- */

/* Returns the number of packets encrypted with one of our keys. Only members of the cluster can
 * have sent them. Those of a clone of this node do not count. */
static uint64_t packets_opened(const struct gossip_stats *stats)
{
    static const enum gossip_drop closed[] = {DROP_TOO_LONG, DROP_TOO_SHORT, DROP_VERSION,
                                              DROP_UNKNOWN_KEY, DROP_FORGED};
    uint64_t count = stats->packets_in - stats->own_packets_in;

    for (size_t i = 0; i < sizeof closed / sizeof closed[0]; i++)
        count -= stats->drops[closed[i]];
    return count;
}

/* Returns true if packets keep arriving although all other members seem dead. This happens in a
 * cluster of two if one node's key file is outdated: that node considers the other one dead, and
 * cannot find out that it is wrong. Other causes do not last: a leaving node stops sending before
 * DEAD_SPEAK_MS, and a returning one becomes alive again. */
static bool hears_the_dead(struct judgement *judgement, const struct gossip_status *status,
                           uint64_t now_ms)
{
    struct heard *heard = &judgement->heard;
    uint64_t packets = packets_opened(&status->stats);
    bool is_said = packets > heard->packets;

    heard->packets = packets;
    if (is_said)
        judgement->packet_ms = now_ms;
    if (status->members_alive > 1 || now_ms - heard->last_ms >= SILENT_MS)
        heard->first_ms = heard->last_ms = 0;
    if (status->members_alive == 1 && is_said) {
        heard->last_ms = now_ms;
        if (heard->first_ms == 0)
            heard->first_ms = now_ms;
    }
    return heard->last_ms - heard->first_ms >= DEAD_SPEAK_MS;
}

/* Returns true if others have considered this node dead for UNHEARD_MS without acknowledging its
 * refutation. A short suspicion is normal, and the gossip core prevents long ones from affecting
 * many nodes at once (gossip/membership/damping.c). */
static bool is_node_given_up(struct judgement *judgement, bool is_doubted, uint64_t now_ms)
{
    if (!is_doubted)
        judgement->doubted_since_ms = 0;
    else if (judgement->doubted_since_ms == 0)
        judgement->doubted_since_ms = now_ms;
    return is_doubted && now_ms - judgement->doubted_since_ms >= UNHEARD_MS;
}

/* The signs that a node is unheard come and go, because it refutes its death and revives members on
 * hearsay. So only a response ends that state, or a silence that suggests the others have died. */
static bool stays_unheard(struct judgement *judgement, const struct gossip_status *status,
                          bool seems_unheard, uint64_t now_ms)
{
    if (!judgement->is_unheard)
        judgement->answered_ms = status->answered_ms;
    judgement->is_unheard =
        seems_unheard || (judgement->is_unheard && judgement->answered_ms == status->answered_ms &&
                          now_ms - judgement->packet_ms < SILENT_MS);
    return judgement->is_unheard;
}

/* Returns why the node is absent from the cluster, or READY if it is not. */
static enum unready absence(struct judgement *judgement, const struct gossip_status *status,
                            bool is_doubted, uint64_t now_ms)
{
    bool is_given_up_now = is_node_given_up(judgement, is_doubted, now_ms);
    bool seems_unheard = hears_the_dead(judgement, status, now_ms) || is_given_up_now;
    bool is_unheard = stays_unheard(judgement, status, seems_unheard, now_ms);

    if (!status->synced || status->partial)
        return UNREADY_STARTING;
    if (status->outdated.tag != 0 && status->members_alive == 1)
        return UNREADY_INCOMPATIBLE;
    if (status->cut_off)
        return UNREADY_CUT_OFF;
    return is_unheard || judgement->is_locked_out ? UNREADY_UNHEARD : READY;
}

/* Returns true if the node's data is complete enough for clients. A node that is alone always
 * counts as complete, because there is nobody to catch up with. */
static bool has_caught_up(const struct judgement *judgement, const struct gossip_status *status,
                          uint64_t now_ms)
{
    return status->members_alive == 1 || (status->converged && now_ms >= judgement->settled_ms) ||
           now_ms - judgement->back_ms >= CATCH_UP_MS;
}

static void go_away(struct judgement *judgement, uint64_t settled_ms)
{
    judgement->is_present = false;
    judgement->back_ms = 0;
    judgement->settled_ms = settled_ms;
}

enum unready readiness_judge(struct judgement *judgement, const struct gossip_status *status,
                             bool is_doubted, uint64_t now_ms)
{
    enum unready absent = absence(judgement, status, is_doubted, now_ms);
    uint64_t pause_ms = judgement->looked_ms == 0 ? 0 : now_ms - judgement->looked_ms;

    judgement->looked_ms = now_ms;
    if (absent == UNREADY_STARTING)
        go_away(judgement, now_ms);
    else if (absent != READY || pause_ms >= STOOD_STILL_MS)
        go_away(judgement, now_ms + SETTLE_MS);
    if (absent == READY && judgement->back_ms == 0)
        judgement->back_ms = now_ms;
    if (absent == READY && !judgement->is_present)
        judgement->is_present = has_caught_up(judgement, status, now_ms);
    judgement->why = absent != READY || judgement->is_present ? absent : UNREADY_BEHIND;
    return judgement->why;
}

/* --- Telling others --- */

static enum unready readiness_why_not(const struct readiness *readiness)
{
    return readiness->is_leaving ? UNREADY_LEAVING : readiness->judgement.why;
}

static const char *sentence(const struct readiness *readiness, const struct gossip_status *status,
                            char text[160])
{
    if (readiness->diagnosis.trouble == TROUBLE_ALONE && readiness->join_failure[0] != '\0')
        return readiness->join_failure;
    if (readiness->diagnosis.trouble != TROUBLE_NONE)
        return trouble_text(readiness->diagnosis.trouble);
    if (readiness_why_not(readiness) != READY)
        return unready_text(readiness_why_not(readiness));
    snprintf(text, 160, "Ready: %" PRIu32 " node%s, %" PRIu64 " peers", status->members_alive,
             status->members_alive == 1 ? "" : "s", status->peers_visible);
    return text;
}

struct said {
    enum unready why;
    enum trouble trouble;
};

/* Returns true if the service manager should get a new status. The number of peers is updated at
 * most once a minute, because it changes all the time. */
static bool is_news(const struct readiness *readiness, const struct gossip_status *status,
                    struct said before, uint64_t now_ms)
{
    return readiness_why_not(readiness) != before.why ||
           readiness->diagnosis.trouble != before.trouble ||
           status->members_alive != readiness->status_members ||
           now_ms - readiness->status_ms >= STATUS_REFRESH_MS;
}

/* Returns true if the node has waited a while for its seeds in vain, or can never reach them. Logs
 * and publishes the likely cause whenever it changes. */
static bool has_failed_to_join(struct readiness *readiness, const struct gossip_status *status)
{
    const struct addr *bound = readiness->udp->addrs;
    char text[JOIN_FAILURE_MAX_BYTES];

    if (status->members > 1 || driver_is_joined(readiness->driver))
        return false;
    /* The system refuses to send from loopback to another host. That is no routing problem. */
    bool is_loopback = join_failure_is_loopback(readiness->seeds, bound);
    if (is_loopback)
        readiness->udp->refusal = 0;
    bool is_waiting = !is_loopback && !status->synced && !driver_is_alone(readiness->driver);
    if (is_waiting && clock_mono_ms() - readiness->started_ms < JOIN_EXPLAIN_MS)
        return false;
    bool has_seeds = join_failure_explain(readiness->seeds, bound, readiness->cluster, text);
    if (status->stats.drops[DROP_JOIN_REFUSED] > 0)
        snprintf(text, sizeof text,
                 "The only reply was a refusal, because the cluster has reached its limit of %d "
                 "members: stop or forget another node.",
                 MEMBERS_MAX);
    if (status->outdated.tag != 0)
        (void)mixture_describe_outdated(&status->outdated, true, text);
    if (strcmp(text, readiness->join_failure) != 0 || is_waiting != readiness->was_waiting) {
        readiness->was_waiting = is_waiting;
        memcpy(readiness->join_failure, text, strlen(text) + 1);
        trouble_explain_alone(text);
        if (has_seeds && is_waiting)
            log_say(LOG_LEVEL_INFO, "join.waiting", "still waiting for a seed to respond",
                    log_text("cause", text));
        else if (has_seeds)
            log_say(LOG_LEVEL_WARNING, "join.failed", text);
    }
    return has_seeds || driver_is_alone(readiness->driver);
}

static void network_report(struct readiness *readiness, const struct gossip_status *status)
{
    enum trouble trouble = readiness->diagnosis.trouble;
    struct gossip_network network = {.is_down = trouble == TROUBLE_NO_ROUTE ||
                                                trouble == TROUBLE_ADDRESS_GONE ||
                                                trouble == TROUBLE_FORBIDDEN};

    if (status->members == 1)
        join_failure_judge_seeds(readiness->seeds, readiness->udp->addrs, &network);
    driver_set_network(readiness->driver, network);
}

static void readiness_look(struct readiness *readiness)
{
    struct gossip_status status;
    struct said before = {readiness_why_not(readiness), readiness->diagnosis.trouble};
    uint64_t now_ms = clock_mono_ms();
    char text[160];

    driver_status(readiness->driver, &status);
    readiness->judgement.is_locked_out =
        status.members == 1 && driver_hears_other_key(readiness->driver, now_ms);
    readiness_judge(&readiness->judgement, &status, driver_is_doubted(readiness->driver), now_ms);
    atomic_store(&readiness->sign->why, readiness_why_not(readiness));
    bool is_alone = has_failed_to_join(readiness, &status);
    atomic_store(&readiness->sign->trouble,
                 diagnosis_make(&readiness->diagnosis, readiness->udp, readiness->judgement.why,
                                is_alone, now_ms));
    network_report(readiness, &status);
    if (!is_news(readiness, &status, before, now_ms))
        return;
    notify_status(sentence(readiness, &status, text));
    readiness->status_ms = now_ms;
    readiness->status_members = status.members_alive;
}

static void readiness_on_time(void *context)
{
    struct readiness *readiness = context;

    readiness_look(readiness);
    loop_timer_start(&readiness->timer, readiness_why_not(readiness) == READY
                                            ? 2 * READINESS_LOOK_MS
                                            : READINESS_LOOK_SOON_MS);
}

/* Runs when the loop is awake anyway, which happens at least once a second because of the gossip
 * core. A separate timer would increase the CPU time of an idle node by a quarter. */
static void readiness_on_idle(void *context)
{
    struct readiness *readiness = context;

    if (clock_mono_ms() - readiness->judgement.looked_ms >= READINESS_LOOK_MS)
        readiness_on_time(readiness);
}

void readiness_start(struct readiness *readiness, struct loop *loop, struct driver *driver,
                     struct udp *udp, struct ready_sign *sign, const struct seeds *seeds,
                     const char *cluster)
{
    readiness->started_ms = clock_mono_ms();
    readiness->seeds = seeds;
    readiness->cluster = cluster;
    readiness->driver = driver;
    readiness->udp = udp;
    readiness->sign = sign;
    readiness->judgement.why = UNREADY_STARTING;
    loop_timer_init(&readiness->timer, loop, readiness_on_time, readiness);
    loop_timer_start(&readiness->timer, 0);
    loop_idle_init(&readiness->idle, loop, readiness_on_idle, readiness);
}

void readiness_leave(struct readiness *readiness)
{
    readiness->is_leaving = true;
    atomic_store(&readiness->sign->why, UNREADY_LEAVING);
}

bool readiness_is_asked(const struct readiness *readiness)
{
    uint64_t asked_ms = atomic_load(&readiness->sign->asked_ms);

    return asked_ms != 0 && clock_mono_ms() < asked_ms + DRAIN_ASKED_MS;
}

void readiness_say(struct readiness *readiness)
{
    struct gossip_status status;
    char text[160];

    driver_status(readiness->driver, &status);
    notify_ready(sentence(readiness, &status, text));
}

void readiness_stop(struct readiness *readiness)
{
    if (readiness->driver == NULL)
        return;
    loop_timer_stop(&readiness->timer);
    loop_idle_stop(&readiness->idle);
}
