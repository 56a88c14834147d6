// SPDX-License-Identifier: Apache-2.0
/* test_permit.c - which records a permit allows a client to change */
#include <criterion/criterion.h>
#include <string.h>

#include "gossip/lease/permit.h"
#include "gossip/wire/peer_health.h"

static enum gossip_result check_scope(const char *scope, struct span *refused)
{
    struct permit permit = {.scope = span_of(scope, strlen(scope) + 1)};
    struct record record = {.peer = {.peer_id = span_of_text("anna-1"),
                                     .archetypes = {span_of_text("web"), span_of_text("db")},
                                     .archetype_count = 2}};
    return permit_check(&permit, &record, refused);
}

Test(permit, scope_must_cover_the_id_and_all_archetypes)
{
    struct span refused;
    cr_assert_eq(check_scope("register", &refused), RESULT_OK);
    cr_assert_eq(check_scope("register:w* register:db/anna-*", &refused), RESULT_OK);
    cr_assert_eq(check_scope("register:*/mia-*", &refused), RESULT_FORBIDDEN);
    cr_assert_eq(check_scope("", &refused), RESULT_FORBIDDEN);
    cr_assert_eq(check_scope("read register:web", &refused), RESULT_FORBIDDEN);
    cr_assert(span_equal(refused, span_of_text("db")));
}

enum kind { ORDINARY, STATIC, TAKEN_OVER };

static enum gossip_result check_action(enum kind kind, enum write_action action, bool is_admin)
{
    struct health health = {.by = 7,
                            .is_static = kind != ORDINARY,
                            .check = kind == TAKEN_OVER ? CHECK_TAKEN_OVER : CHECK_PAUSED};
    uint8_t data[OBSERVED_MAX_BYTES], room[STATEMENT_MAX_BYTES];
    struct permit permit = {.action = action, .is_admin = is_admin};
    struct record record = {.home = 7};
    struct span refused;

    statement_observe(&record, health_write(&health, data), room, sizeof room);
    return permit_check(&permit, &record, &refused);
}

Test(permit, static_service_is_changed_only_by_an_administrator)
{
    cr_assert_eq(check_action(ORDINARY, WRITE_REMOVE, false), RESULT_OK);
    cr_assert_eq(check_action(STATIC, WRITE_AS_OWNER, false), RESULT_OK);
    cr_assert_eq(check_action(STATIC, WRITE_TOKENLESS_HEARTBEAT, true), RESULT_STATIC);
    cr_assert_eq(check_action(STATIC, WRITE_REPORT, false), RESULT_STATIC);
    cr_assert_eq(check_action(STATIC, WRITE_REPORT, true), RESULT_OK);
    cr_assert_eq(check_action(STATIC, WRITE_REMOVE, true), RESULT_STATIC);
    cr_assert_eq(check_action(TAKEN_OVER, WRITE_REMOVE, false), RESULT_STATIC);
    cr_assert_eq(check_action(TAKEN_OVER, WRITE_REMOVE, true), RESULT_OK);
}
