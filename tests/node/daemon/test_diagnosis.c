// SPDX-License-Identifier: Apache-2.0
/* test_diagnosis.c - the cause of a problem is logged once, and again only when it changes or
 * ends */
#include "node/daemon/diagnosis.h"

#include <criterion/criterion.h>
#include <errno.h>
#include <string.h>

#include "node/daemon/config/limits.h"
#include "node/system/log.h"
#include "node/system/net.h"
#include "tests/node/log_heard.h"

static struct diagnosis diagnosis;
static struct udp udp;
static uint64_t now_ms;
static bool is_alone;

static void begin(void)
{
    log_listen(LOG_LEVEL_INFO, LOG_FORMAT_TEXT);
    now_ms = 1000;
    udp.count = 1;
    cr_assert(net_parse("127.0.0.1", 0, &udp.addrs[0]));
}

TestSuite(diagnosis, .init = begin);

static enum trouble look(enum unready why)
{
    now_ms += READINESS_LOOK_MS;
    return diagnosis_make(&diagnosis, &udp, why, is_alone, now_ms);
}

static enum trouble refused_for(uint64_t ms, int error)
{
    enum trouble trouble = TROUBLE_NONE;

    for (uint64_t end_ms = now_ms + ms; now_ms < end_ms;) {
        udp.refusal = error;
        trouble = look(READY);
    }
    return trouble;
}

static bool log_has(const char *words)
{
    return strstr(log_heard(), words) != NULL;
}

Test(diagnosis, what_the_system_refuses_is_named)
{
    cr_assert_eq(refused_for(2 * MUTE_MS, EPERM), TROUBLE_FORBIDDEN);
    cr_assert(log_has("warning node.forbidden"));
    cr_assert_eq(refused_for(60000, EPERM), TROUBLE_FORBIDDEN);
    cr_assert_str_eq(log_heard(), "", "it is said once");
    cr_assert_eq(refused_for(2 * MUTE_MS, ENETUNREACH), TROUBLE_NO_ROUTE);
    cr_assert(log_has("warning node.no_route"), "it has changed");
    udp.taken++;
    cr_assert_eq(look(READY), TROUBLE_NONE);
    cr_assert(log_has("info    node.well"));
}

Test(diagnosis, one_address_of_several_that_is_refused_is_no_trouble)
{
    for (int i = 0; i < 100; i++) {
        udp.taken++;
        udp.refusal = ENETUNREACH;
        cr_assert_eq(look(READY), TROUBLE_NONE);
    }
    cr_assert_str_eq(log_heard(), "");
}

Test(diagnosis, a_lost_address_is_why_nobody_is_heard)
{
    /* Pretend that the node has lost its address: no machine has this one, which is reserved for
     * documentation. */
    cr_assert(net_parse("192.0.2.1", 0, &udp.addrs[0]));
    cr_assert_eq(look(READY), TROUBLE_NONE);
    cr_assert_eq(look(UNREADY_CUT_OFF), TROUBLE_ADDRESS_GONE);
    cr_assert(log_has("warning node.address_gone"));
}

Test(diagnosis, who_is_called_dead_is_told_so)
{
    cr_assert_eq(look(UNREADY_UNHEARD), TROUBLE_UNHEARD);
    cr_assert(log_has("warning node.unheard"));
    cr_assert_eq(look(UNREADY_CUT_OFF), TROUBLE_UNHEARD, "the others have given it up");
    cr_assert_str_eq(log_heard(), "");
    cr_assert_eq(look(UNREADY_BEHIND), TROUBLE_NONE);
    cr_assert(log_has("info    node.well"));
}

Test(diagnosis, what_the_core_says_of_a_cut_is_not_said_twice)
{
    cr_assert_eq(look(UNREADY_CUT_OFF), TROUBLE_CUT_OFF);
    cr_assert_eq(look(READY), TROUBLE_NONE);
    cr_assert_str_eq(log_heard(), "");
}

Test(diagnosis, a_node_whose_seeds_are_silent_is_no_cluster_of_one)
{
    is_alone = true;
    cr_assert_eq(look(READY), TROUBLE_ALONE);
    cr_assert_eq(refused_for(2 * MUTE_MS, EPERM), TROUBLE_FORBIDDEN, "that is why");
    is_alone = false;
    udp.taken++;
    cr_assert_eq(look(READY), TROUBLE_NONE);
}
