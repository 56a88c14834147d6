// SPDX-License-Identifier: Apache-2.0
/* log_state.h - compares a log with its home node's signed HEAD, and reports the log's state to the
 * host program */
#pragma once

#include <stdbool.h>

struct gossip;
struct log;

/* Call this after the log's content or HEAD (signed summary) has changed. Returns true if the log
 * differs from a HEAD with the same version and therefore needs a repair (repair_check). */
bool log_state_check(struct gossip *, struct log *);
void log_state_report(struct gossip *, struct log *, bool is_gone);
/* If the log has changed, reports it to the host program within a second. */
void log_state_report_soon(struct gossip *, struct log *);
/* Sends a GOSSIP_EVENT_LOG for each log that has changed, at most about once a second. */
void log_state_report_all(struct gossip *);
/* Cancels the log's pending report, because the log is being dropped. */
void log_state_forget(struct log *);
