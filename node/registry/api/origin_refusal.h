// SPDX-License-Identifier: Apache-2.0
/* origin_refusal.h - tells a refused web page, and the log, which setting would admit it */
#pragma once

#include "node/registry/api/api_answer.h"
#include "node/registry/api/origin.h"

/* Answers with 403. The verdict is ORIGIN_UNKNOWN_PAGE or ORIGIN_UNKNOWN_HOST. */
void origin_refuse(struct api *, const struct http_request *, struct http_exchange *,
                   enum origin_verdict);
