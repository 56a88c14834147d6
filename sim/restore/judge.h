// SPDX-License-Identifier: Apache-2.0
/* judge.h - compares the peers that nodes list after restarts with what their clients were told */
#pragma once

#include "sim/restore/history.h"

enum judgement {
    JUDGED_RIGHT,
    /* The errors that "Limits of restoring" in docs/reference/consistency.md allows. */
    JUDGED_FORGOTTEN,
    JUDGED_HOME_RETURNED,
    JUDGED_EXPIRED,
    JUDGED_HIDDEN,
    JUDGED_LONE_BOOT,
    JUDGED_WRONG_DATES,
    /* Violations. */
    JUDGED_REVIVED,
    JUDGED_LOST,
    JUDGEMENTS
};

/* Lets the running nodes meet, and judges each peer soon afterwards and again after two TTLs. Adds
 * the worse of its results to `counts`. Returns false after a violation, and reports the first. */
bool judge_history(struct history *, const char *label, double counts[JUDGEMENTS]);
