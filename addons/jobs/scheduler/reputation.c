// SPDX-License-Identifier: Apache-2.0
/* reputation.c - how a worker did its last jobs, and what that says about the next one */
#include "addons/jobs/scheduler/reputation.h"

#include <string.h>

#include "addons/jobs/scheduler/limits.h"

uint64_t reputation_cost(const struct reputation *reputation)
{
    unsigned failures = ((100u - reputation->share) * reputation->jobs + 50) / 100;
    unsigned counted = failures <= REPUTATION_FORGIVEN ? 0 : failures;
    uint64_t well = 100 - 100 * counted / (reputation->jobs + REPUTATION_START_JOBS);

    /* Divide by the cube of the success rate (`well`), because a failure costs the client far more
     * than just the time of another attempt. */
    return (reputation_usual_ms(reputation) + REPUTATION_NOISE_MS) * 1000000 / (well * well * well);
}

/* --- History --- */

/* Returns the median duration of the answered jobs. */
static uint8_t usual_of(const struct job_history *history)
{
    uint8_t counts[UINT8_MAX + 1] = {0};
    unsigned level = 0, below = 0;

    for (unsigned i = 0; i < history->sum.jobs; i++)
        counts[history->jobs[i].duration] += history->jobs[i].is_answered;
    while (level < UINT8_MAX && 2 * (below + counts[level]) < history->sum.answered)
        below += counts[level++];
    return history->sum.answered == 0 ? 0 : (uint8_t)level;
}

/* Returns the percentage of jobs that the worker answered: the median over all requesters. Those
 * with fewer than HISTORY_PATTERN jobs have less influence. */
static uint8_t share_of(const struct job_history *history)
{
    unsigned jobs[HISTORY_ASKERS] = {0}, answered[HISTORY_ASKERS] = {0};
    unsigned weights[101] = {0}, all = 0, below = 0, low = 0, high;

    for (unsigned i = 0; i < history->sum.jobs; i++) {
        jobs[history->jobs[i].asker]++;
        answered[history->jobs[i].asker] += history->jobs[i].is_answered;
    }
    for (unsigned i = 0; i < HISTORY_ASKERS; i++) {
        unsigned weight = jobs[i] < HISTORY_PATTERN ? jobs[i] : HISTORY_PATTERN;

        weights[jobs[i] == 0 ? 0 : 100 * answered[i] / jobs[i]] += weight;
        all += weight;
    }
    while (low < 100 && 2 * (below + weights[low]) < all)
        below += weights[low++];
    for (high = low; high < 100 && 2 * (below + weights[high]) <= all; high++)
        below += weights[high];
    return (uint8_t)((low + high) / 2);
}

static void forget(struct job_history *history, unsigned at)
{
    history->sum.answered -= history->jobs[at].is_answered;
    history->sum.jobs--;
    memmove(&history->jobs[at], &history->jobs[at + 1],
            (history->sum.jobs - at) * sizeof history->jobs[0]);
}

/* Forgets the requester's oldest job. */
static void forget_of(struct job_history *history, unsigned asker)
{
    unsigned at = 0;

    while (history->jobs[at].asker != asker)
        at++;
    forget(history, at);
}

static bool is_silent(const struct job_history *history, int64_t now_ms, unsigned asker)
{
    return now_ms - history->asked_ms[asker] >= HISTORY_SILENT_MS;
}

/* Forgets the oldest job of a requester that has been silent for HISTORY_SILENT_MS. */
static void forget_silent(struct job_history *history, int64_t now_ms)
{
    unsigned at = 0;

    while (at < history->sum.jobs && !is_silent(history, now_ms, history->jobs[at].asker))
        at++;
    if (at < history->sum.jobs && history->sum.jobs > REPUTATION_KEPT)
        forget(history, at);
}

/* Counts the jobs of each requester. Returns how many requesters had a job that ended within
 * HISTORY_SILENT_MS. */
static unsigned count_askers(const struct job_history *history, int64_t now_ms,
                             uint8_t counts[HISTORY_ASKERS])
{
    unsigned active = 0;

    memset(counts, 0, HISTORY_ASKERS);
    for (unsigned i = 0; i < history->sum.jobs; i++)
        counts[history->jobs[i].asker]++;
    for (unsigned i = 0; i < HISTORY_ASKERS; i++)
        active += counts[i] > 0 && !is_silent(history, now_ms, i);
    return active;
}

/* If several requesters have submitted jobs lately, forgets all but the last HISTORY_SHARE jobs of
 * each, so that none of them determines the reputation alone. If that removed a job, also forgets
 * one job of a silent requester, so that newer jobs gradually replace such old ones. */
static void history_share(struct job_history *history, int64_t now_ms)
{
    uint8_t counts[HISTORY_ASKERS];
    bool is_full = false;

    if (count_askers(history, now_ms, counts) > 1)
        for (unsigned i = 0; i < HISTORY_ASKERS; i++)
            for (; counts[i] > HISTORY_SHARE; counts[i]--, is_full = true)
                forget_of(history, i);
    if (is_full) {
        forget_silent(history, now_ms);
        (void)count_askers(history, now_ms, counts);
    }
    history->sum.askers = 0;
    for (unsigned i = 0; i < HISTORY_ASKERS; i++)
        if (counts[i] > 0)
            history->sum.askers |= (uint16_t)(1u << i);
}

void history_restore(struct job_history *history, const struct reputation *reputation)
{
    unsigned jobs = reputation->jobs < HISTORY_JOBS_MAX ? reputation->jobs : HISTORY_JOBS_MAX;
    /* Do not copy reputation->answered, because a few requesters may have submitted most of those
     * jobs. `share` gives all requesters the same influence. */
    unsigned answered = (jobs * reputation->share + 50) / 100;
    unsigned askers[HISTORY_ASKERS] = {0}, count = 0;

    for (unsigned i = 0; i < HISTORY_ASKERS; i++)
        if ((reputation->askers >> i & 1) != 0)
            askers[count++] = i;
    *history = (struct job_history){.sum = *reputation};
    history->sum.jobs = (uint8_t)jobs;
    history->sum.answered = (uint8_t)answered;
    /* The summary does not say who submitted which job, or which jobs failed. So give each
     * requester an equal run of jobs, and spread the failures evenly. */
    for (unsigned i = 0; i < jobs; i++)
        history->jobs[i] = (struct job_history_entry){
            .asker = askers[i * count / jobs] % HISTORY_ASKERS,
            .is_answered = (i + 1) * answered / jobs > i * answered / jobs,
            .duration = reputation->usual,
        };
    /* If the history has more than HISTORY_SHARE jobs per requester, all but one requester must
     * have been silent. Restore them as silent, or the next job would trim each to
     * HISTORY_SHARE. */
    bool were_silent = count > 1 && jobs > count * HISTORY_SHARE;
    for (unsigned i = 0; i < HISTORY_ASKERS; i++)
        history->asked_ms[i] = reputation->last_ms - (were_silent ? HISTORY_SILENT_MS : 0);
}

void history_add(struct job_history *history, int64_t now_ms, uint32_t asker,
                 enum job_outcome outcome, uint64_t took_ms)
{
    struct reputation *sum = &history->sum;
    unsigned kept = reputation_faded(sum, now_ms);

    if (outcome == OUTCOME_NONE)
        return;
    while (sum->jobs > kept)
        forget(history, 0);
    if (sum->jobs == HISTORY_JOBS_MAX)
        forget(history, 0);
    asker = asker * 0x9e3779b9u >> 28;
    history->jobs[sum->jobs++] = (struct job_history_entry){
        .asker = asker & (HISTORY_ASKERS - 1),
        .is_answered = outcome == OUTCOME_ANSWERED,
        .duration = duration_level(took_ms),
    };
    history->asked_ms[asker] = now_ms;
    if (outcome == OUTCOME_ANSWERED)
        sum->answered++;
    history_share(history, now_ms);
    bool has_one_asker = (sum->askers & (sum->askers - 1)) == 0; /* usual, and quick to compute */
    sum->share = has_one_asker ? (uint8_t)(100 * sum->answered / sum->jobs) : share_of(history);
    sum->usual = usual_of(history);
    sum->last = outcome;
    sum->last_ms = now_ms;
    sum->idle_days = 0;
}
