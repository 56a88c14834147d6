// SPDX-License-Identifier: Apache-2.0
/* test_address_reuse.c - when a newer peer at the same address replaces an older one */
#include "node/registry/peers/address_reuse.h"

#include <criterion/criterion.h>

#include "node/registry/api/limits.h"

/* Each letter is one step: the check Passes, gets an Error status, has its Connection refused,
 * finds No route, or Times out after it began before the previous step; a peer registers at the
 * Same or at an Other port; or time goes by (-). */
static bool is_replaced_after(const char *steps)
{
    const struct addr same = {.family = ADDR_IPV4, .port = 80},
                      other = {.family = ADDR_IPV4, .port = 81};
    struct address_reuse reuse = {0};
    struct address_user user;
    uint64_t now_ms = 1000000;
    bool is_replaced = false;

    address_reuse_init(&reuse);
    address_reuse_add(&reuse, &user, &same);
    for (; *steps != '\0'; steps++, now_ms += 1000) {
        if (*steps == '-')
            now_ms += CHECK_REUSE_MS;
        else if (*steps == 'S' || *steps == 'O')
            address_reuse_claim(&reuse, *steps == 'S' ? &same : &other, now_ms, 0);
        else if (*steps == 'N' || *steps == 'T')
            address_reuse_on_silence(&user, *steps == 'T' ? now_ms - 1500 : now_ms, now_ms);
        else
            is_replaced = address_reuse_detect(&user, *steps != 'C', *steps == 'P', now_ms);
    }
    address_reuse_remove(&reuse, &user);
    address_reuse_free(&reuse);
    return is_replaced;
}

Test(address_reuse, successor_may_register_before_or_after_it_listens)
{
    static const char *const cases[] = {"PCSP", "PSCP", "PCPSP", "PC-EPSP", "PC-SC"};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        cr_assert(is_replaced_after(cases[i]), "%s", cases[i]);
}

Test(address_reuse, peers_may_share_a_server)
{
    static const char *const cases[] = {"PSP", "PSPCP", "CSP", "PESP", "PCOP", "PC-PSP"};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        cr_assert_not(is_replaced_after(cases[i]), "%s", cases[i]);
}

Test(address_reuse, silence_is_no_outage_if_the_other_peer_was_there_before)
{
    static const char *const cases[] = {"PSNP", "PS-TP", "PSN-NP", "PSNC", "PSNPP", "NSP"};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        cr_assert_not(is_replaced_after(cases[i]), "%s", cases[i]);
}

Test(address_reuse, stopped_container_may_be_silent_until_its_successor_starts)
{
    static const char *const cases[] = {"PNSP", "P-STP", "PNSNP", "PN-NPSP", "PSNSP", "PCSNP"};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        cr_assert(is_replaced_after(cases[i]), "%s", cases[i]);
}
