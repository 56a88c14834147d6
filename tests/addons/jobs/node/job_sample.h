// SPDX-License-Identifier: Apache-2.0
/* job_sample.h - random jobs and answers for tests */
#pragma once

#include "addons/jobs/node/job_content.h"
#include "base/prng.h"

#define JOB_SAMPLE_MAX_BYTES 5000 /* maximum length of a body */

/* Returns a random job or answer. Its strings are valid until the next call. */
struct job_content job_sample(struct prng *);
/* Returns true if two jobs or answers are equal apart from their bodies. */
bool job_heads_equal(const struct job_content *, const struct job_content *);
