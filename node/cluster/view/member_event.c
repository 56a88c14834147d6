// SPDX-License-Identifier: Apache-2.0
/* member_event.c - names and descriptions of changes in a member's state */
#include "node/cluster/view/member_event.h"

static const struct member_event events[] = {
    [MEMBER_ALIVE] = {LOG_LEVEL_INFO, "member.alive", "is alive"},
    [MEMBER_SUSPECT] =
        {LOG_LEVEL_WARNING, "member.suspect",
         "is not responding to another member, and has a few seconds to refute the suspicion"},
    [MEMBER_UNREACHABLE] =
        {LOG_LEVEL_WARNING, "member.unreachable",
         "is not responding to this node, but too few other members agree to declare it dead"},
    [MEMBER_DEAD] =
        {LOG_LEVEL_WARNING, "member.dead",
         "stopped responding and was declared dead by a quorum; its peers are orphaned"},
    [MEMBER_LEFT] = {LOG_LEVEL_INFO, "member.left", "has left the cluster"},
    [MEMBER_FORGOTTEN] = {LOG_LEVEL_INFO, "member.forgotten",
                          "was forgotten after being gone for a day"},
};

static const struct member_event dismissed = {
    LOG_LEVEL_INFO, "member.forgotten",
    "was removed with `aurora forget` or --forget-after, or to make room; its peers can still move "
    "to another node"};

static const struct member_event vacant = {LOG_LEVEL_WARNING, "member.unreachable",
                                           "is not responding to this node and its port is closed, "
                                           "but too few other members agree to declare it dead"};

static const struct member_event dead_and_vacant = {
    LOG_LEVEL_WARNING, "member.dead",
    "was declared dead by a quorum: its process has exited, but its host is still up. Restart it; "
    "its peers are orphaned"};

const struct member_event *member_event_of(enum member_state state, bool is_dismissed,
                                           bool is_vacant)
{
    if (is_dismissed)
        return &dismissed;
    if (is_vacant && state == MEMBER_UNREACHABLE)
        return &vacant;
    return is_vacant && state == MEMBER_DEAD ? &dead_and_vacant : &events[state];
}
