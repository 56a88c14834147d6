// SPDX-License-Identifier: Apache-2.0
/* names.c - names of the core's enum values for logs, metrics and the HTTP API */
#include <assert.h>

#include "gossip/core/event.h"
#include "gossip/core/request.h"
#include "gossip/core/stats.h"

static const char *const drop_names[DROP_REASONS] = {
    [DROP_NONE] = "none",
    [DROP_TOO_LONG] = "too_long",
    [DROP_TOO_SHORT] = "too_short",
    [DROP_VERSION] = "version",
    [DROP_UNKNOWN_KEY] = "unknown_key",
    [DROP_FORGED] = "forged",
    [DROP_MALFORMED] = "malformed",
    [DROP_NOT_FOR_US] = "not_for_us",
    [DROP_OWN] = "own",
    [DROP_REPLAYED] = "replayed",
    [DROP_UNKNOWN_SENDER] = "unknown_sender",
    [DROP_BAD_SIGNATURE] = "bad_signature",
    [DROP_UNKNOWN_TYPE] = "unknown_type",
    [DROP_STALE] = "stale",
    [DROP_LIMIT] = "limit",
    [DROP_CONFLICT] = "conflict",
    [DROP_UNSOLICITED] = "unsolicited",
    [DROP_CLUSTER_FULL] = "cluster_full",
    [DROP_JOIN_REFUSED] = "join_refused",
};

static const char *const result_names[RESULTS] = {
    [RESULT_OK] = "ok",
    [RESULT_NOT_READY] = "not_ready",
    [RESULT_UNKNOWN_PEER] = "unknown_peer",
    [RESULT_INVALID] = "invalid",
    [RESULT_TOO_LARGE] = "too_large",
    [RESULT_QUOTA_HOME] = "quota_home",
    [RESULT_QUOTA_CLUSTER] = "quota_cluster",
    [RESULT_BUSY] = "busy",
    [RESULT_WRONG_TOKEN] = "wrong_token",
    [RESULT_TOKEN_NEEDED] = "token_needed",
    [RESULT_UNSIGNED_KEY] = "unsigned_key",
    [RESULT_OLD_VERSION] = "old_version",
    [RESULT_UNREACHABLE] = "unreachable",
    [RESULT_LEAVING] = "leaving",
    [RESULT_LATER_VERSION] = "later_version",
    [RESULT_AWAY] = "away",
    [RESULT_LOST] = "lost",
    [RESULT_NOT_SAVED] = "not_saved",
    [RESULT_FORBIDDEN] = "forbidden",
    [RESULT_STATIC] = "static",
    [RESULT_ABANDONED] = "abandoned",
    [RESULT_QUOTA_LARGE] = "quota_large",
    [RESULT_QUOTA_VISITOR] = "quota_visitor",
};

static const char *const member_names[] = {
    [MEMBER_ALIVE] = "alive", [MEMBER_SUSPECT] = "suspect", [MEMBER_UNREACHABLE] = "unreachable",
    [MEMBER_DEAD] = "dead",   [MEMBER_LEFT] = "left",       [MEMBER_FORGOTTEN] = "forgotten",
};

static const char *const log_names[] = {
    [LOG_BEHIND] = "behind",
    [LOG_PROVED] = "proved",
    [LOG_DIVERGED] = "diverged",
    [LOG_EQUIVOCATING] = "equivocating",
};

const char *gossip_drop_name(enum gossip_drop reason)
{
    assert(reason < DROP_REASONS);
    return drop_names[reason];
}

const char *gossip_result_name(enum gossip_result result)
{
    assert(result < RESULTS);
    return result_names[result];
}

const char *member_state_name(enum member_state state)
{
    assert(state <= MEMBER_FORGOTTEN);
    return member_names[state];
}

const char *log_state_name(enum log_state state)
{
    assert(state <= LOG_EQUIVOCATING);
    return log_names[state];
}
