// SPDX-License-Identifier: Apache-2.0
/* test_health.c - the health check results in a peer's record, which its home node writes */
#include "gossip/wire/health_data.h"
#include "node/cluster/view/health.h"
#include "tests/support/guard.h"

#include <criterion/criterion.h>

static struct health sample(unsigned sight)
{
    return (struct health){
        .by = 7,
        .since_ms = 1795348800123,
        .sight = sight,
        .at = {.family = ADDR_IPV6, .ip = {0x20, 1, 0xd, 0xb8, [15] = 7}, .port = 8080},
        .path = span_of_text("/health"),
    };
}

Test(health, every_node_can_tell_the_reason)
{
    uint8_t room[OBSERVED_MAX_BYTES];
    struct health written = sample(503), read;
    char text[HEALTH_TEXT_BYTES];

    /* This format must not change, because later releases have to read it. */
    static const char bytes[] = "\0\0\0\0\0\0\0\7\0\0\1\xa2\3\x20\xa2\x7b\1\xf7\x1f\x90\6"
                                "\x20\1\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\7/health";

    struct span seen = health_write(&written, room);
    cr_assert(span_equal(seen, span_of(bytes, sizeof bytes - 1)));
    cr_assert(health_of_seen(seen, 7, &read));
    cr_assert_eq(read.since_ms, written.since_ms);
    cr_assert_str_eq(
        health_text(&read, text),
        "is unhealthy: its health check of http://[2001:db8::7]:8080/health returned 503");
}

Test(health, only_a_connection_and_a_2xx_are_healthy)
{
    static const unsigned unhealthy[] = {SEEN_CLOSED, SEEN_SILENT, SEEN_STRANGE, 101, 301, 500};

    cr_assert_eq(health_state_of(SEEN_NOTHING), HEALTH_UNKNOWN);
    cr_assert_eq(health_state_of(SEEN_OPEN), HEALTH_HEALTHY);
    cr_assert_eq(health_state_of(299), HEALTH_HEALTHY);
    for (size_t i = 0; i < sizeof unhealthy / sizeof unhealthy[0]; i++)
        cr_assert_eq(health_state_of(unhealthy[i]), HEALTH_UNHEALTHY, "%u", unhealthy[i]);
}

/* A health result counts only if the peer's current home wrote it. Nodes that run other releases
 * may just copy an old result, or use another format. */
Test(health, what_this_home_did_not_write_is_ignored)
{
    uint8_t room[OBSERVED_MAX_BYTES];
    struct health written = sample(200), read;
    struct span seen = health_write(&written, room);

    cr_assert_not(health_of_seen(seen, 8, &read));
    for (size_t len = 0; len < 37; len++)
        cr_assert_not(health_of_seen(span_of(seen.data, len), 7, &read), "%zu", len);
}

/* Invalid paths must be ignored, because other nodes can send any bytes, and the path is shown to
 * users. */
Test(health, a_path_that_no_request_can_have_is_ignored)
{
    static const char *const paths[] = {"health", "/a b", "/\r\nX: y", "/\x1b[2J", "/\xff"};
    uint8_t room[OBSERVED_MAX_BYTES];
    struct health written = sample(200), read;

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        written.path = span_of_text(paths[i]);
        cr_assert_not(health_of_seen(health_write(&written, room), 7, &read), "%zu", i);
    }
}

static const struct reputation done = {
    .jobs = 100,
    .answered = 98,
    .share = 98,
    .usual = 70,
    .askers = 0x8003,
    .last = OUTCOME_LATE,
    .last_ms = 1795348800000,
};

/* Release 1.2.0 must still find the result of the health check. It skips an address of an unknown
 * type, and ignores the whole field if it does not begin with the home node's tag. */
Test(health, earlier_releases_read_it_beside_a_reputation)
{
    uint8_t room[OBSERVED_MAX_BYTES];
    struct health written = sample(503), read;

    written.reputation = done;
    struct span seen = health_write(&written, room);
    cr_assert(seen.data[7] == 7 && seen.data[16] == 503 >> 8 && seen.data[17] == (503 & 0xff));
    cr_assert(seen.data[20] != ADDR_IPV4 && seen.data[20] != ADDR_IPV6);
    cr_assert(health_of_seen(seen, 7, &read));
    cr_assert(addr_equal(&read.at, &written.at) && span_equal(read.path, written.path));
    cr_assert(read.reputation.answered == 98 && read.reputation.last_ms == done.last_ms);
    seen = health_write(&(struct health){.by = 7, .reputation = done}, room);
    cr_assert_neq(seen.data[7], 7);
    cr_assert_not(health_of_seen(seen, 7, &read));
    cr_assert(read.reputation.jobs == 100 && read.reputation.askers == 0x8003 &&
              read.reputation.last == OUTCOME_LATE && read.reputation.usual == 70);
}

Test(health, a_reputation_that_cannot_be_is_ignored)
{
    uint8_t room[OBSERVED_MAX_BYTES];
    struct span seen = health_write(&(struct health){.by = 7, .reputation = done}, room);
    struct health read;

    for (size_t at = 8; at < 11; at++) {
        uint8_t before = room[at];
        room[at] = 101;
        (void)health_of_seen(seen, 7, &read);
        cr_assert_eq(read.reputation.jobs, 0, "%zu", at);
        room[at] = before;
    }
    for (size_t len = 0; len < seen.len; len++) {
        (void)health_of_seen(span_of(seen.data, len), 7, &read);
        cr_assert_eq(read.reputation.jobs, 0, "%zu", len);
    }
    room[12] |= 0x80;
    (void)health_of_seen(seen, 7, &read);
    cr_assert_eq(read.reputation.jobs, 0, "idle for more days than it takes to fade");
}

/* This format must not change either. Older releases read only the first result, which is 6. */
Test(health, report_is_encoded_beside_the_result_of_the_check)
{
    static const char bytes[] = "\0\0\0\0\0\0\0\7\0\0\1\xa2\3\x20\xa2\x7b\0\6\x1f\x90\x26"
                                "\0\xc8\xc4\x09\0\2ok"
                                "\x20\1\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\7/health";
    uint8_t room[OBSERVED_MAX_BYTES];
    struct health written = sample(200), read;

    written.interval_s = 9;
    written.report =
        (struct health_report){.is_in_maintenance = true, .reason = span_of_text("ok")};
    struct span seen = health_write(&written, room);
    cr_assert(span_equal(seen, span_of(bytes, sizeof bytes - 1)));
    cr_assert(health_of_seen(seen, 7, &read));
    cr_assert(read.sight == 200 && read.interval_s == 9 &&
              health_overall(&read) == HEALTH_UNHEALTHY);
    for (size_t len = 0; len < seen.len - written.path.len; len++)
        cr_assert_not(health_of_seen(span_of(seen.data, len), 7, &read), "%zu", len);
}

Test(health, reason_is_shortened_to_fit_beside_any_path)
{
    uint8_t room[OBSERVED_MAX_BYTES], path[HEALTH_PATH_MAX_BYTES];
    struct health written = sample(200), read;

    memset(path, '/', sizeof path);
    written.report = (struct health_report){
        .state = HEALTH_UNHEALTHY, .is_kept = true, .reason = span_of_text("\u00e9\u20ac\u00e9")};
    for (size_t len = 0; len <= sizeof path; len++) {
        written.path = span_of(path, len);
        written.timeout_s = len <= HEALTH_TIMED_PATH_MAX_BYTES;
        cr_assert(health_of_seen(health_write(&written, room), 7, &read), "%zu", len);
        cr_assert(read.path.len == len && read.report.state == HEALTH_UNHEALTHY &&
                  read.report.is_kept);
        cr_assert(len > 110 || read.report.reason.len == written.report.reason.len);
    }
}

static struct health sample_with_options(void)
{
    struct health health = sample(200);

    health.host = span_of_text("example.com:8443");
    health.failure_threshold = 3;
    health.success_threshold = HEALTH_THRESHOLD_MAX;
    health.timeout_s = HEALTH_TIMEOUT_MAX_S;
    health.uses_tls = health.skips_verify = health.has_own_ca = true;
    health.reputation.jobs = 3;
    health.report = (struct health_report){.is_in_maintenance = true, .reason = span_of_text("x")};
    return health;
}

Test(health, options_fit_beside_any_permitted_path)
{
    uint8_t room[OBSERVED_MAX_BYTES], path[HEALTH_PATH_MAX_BYTES];
    struct health written = sample_with_options(), read;

    memset(path, '/', sizeof path);
    for (written.path = span_of(path, 0); health_target_fits(&written); written.path.len++) {
        written.check = (enum check_state)(written.path.len % (CHECK_PAUSED_ALIVE + 1));
        cr_assert(health_of_seen(health_write(&written, room), 7, &read));
        cr_assert(health_is_same_check(&read, &written) && read.check == written.check);
        cr_assert(read.failure_threshold == 3 && read.success_threshold == HEALTH_THRESHOLD_MAX);
        cr_assert(read.timeout_s == HEALTH_TIMEOUT_MAX_S && read.has_own_ca &&
                  read.report.is_in_maintenance);
    }
    cr_assert_eq(written.path.len + written.host.len, HEALTH_TARGET_MAX_BYTES + 1);
}

/* Another node may write anything. Whatever is accepted must be safe to send and to write back. */
Test(health, damaged_options_are_rejected_or_harmless)
{
    uint8_t room[OBSERVED_MAX_BYTES], again[OBSERVED_MAX_BYTES];
    struct health written = sample_with_options(), read;
    size_t whole = health_write(&written, room).len;

    for (size_t len = 1; len <= whole; len++)
        for (size_t at = 0; at < len; at++) {
            uint8_t *data = guard_copy(room, len);

            for (unsigned value = 0; value <= UINT8_MAX; value++) {
                data[at] = (uint8_t)value;
                if (!health_of_seen(span_of(data, len), 7, &read))
                    continue;
                for (size_t i = 0; i < read.host.len; i++)
                    if (read.host.data[i] <= ' ')
                        cr_assert_fail("byte %zu is %u", at, value);
                (void)health_write(&read, again);
            }
            guard_free(data, len);
        }
}

static struct record record_with(const struct health *health, uint8_t tail[STATEMENT_MAX_BYTES])
{
    struct record record = {.home = health->by};
    uint8_t room[OBSERVED_MAX_BYTES];

    statement_observe(&record, health_write(health, room), tail, STATEMENT_MAX_BYTES);
    return record;
}

/* Lets node 2, whose own record has `own`, adopt a peer. Asserts that nothing else changes than the
 * author and whether the check is paused. */
static bool is_paused_by_adoption(struct health health, struct health own)
{
    uint8_t tails[3][STATEMENT_MAX_BYTES], room[OBSERVED_MAX_BYTES];
    struct health adopted;

    own.by = 2;
    struct record record = record_with(&health, tails[0]), known = record_with(&own, tails[1]);
    health_data_adopt(&record, 2, &known, tails[2]);
    (void)health_read(&record, &adopted);
    health.by = 2;
    health.check = adopted.check;
    cr_assert(span_equal(statement_observed(&record), health_write(&health, room)));
    return health_is_paused(&adopted);
}

Test(health, adopted_check_is_paused_unless_it_is_the_nodes_own)
{
    uint8_t path[HEALTH_TIMED_PATH_MAX_BYTES];

    memset(path, '/', sizeof path);
    const struct health checks[] = {
        {.by = 1, .at = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 80}},
        {.by = 1, .at = {.family = ADDR_IPV4, .ip = {192, 0, 2, 2}, .port = 80}},
        {.by = 1, .at = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 81}},
        {.by = 1, .at = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 80}, .is_static = true},
        {.by = 1, .at.family = ADDR_IPV6, .path = span_of(path, sizeof path), .interval_s = 9},
        {.by = 1,
         .at.family = ADDR_IPV6,
         .path = span_of(path, 1),
         .reputation = {.jobs = 3},
         .report = {.is_in_maintenance = true, .reason = span_of_text("new disk")}},
        {.by = 1, .is_static = true},
        {.by = 1, .at.family = ADDR_IPV4, .failure_threshold = 3},
        {.by = 1, .at.family = ADDR_IPV4, .path = span_of(path, 1), .host = span_of_text("a")},
        {.by = 1,
         .at.family = ADDR_IPV6,
         .path = span_of(path, HEALTH_TARGET_MAX_BYTES - 1),
         .host = span_of_text("b"),
         .skips_verify = true},
    };
    size_t count = sizeof checks / sizeof checks[0];

    for (size_t i = 0; i < count; i++) {
        struct health paused = checks[i];

        paused.check = CHECK_PAUSED;
        for (size_t k = 0; k < count; k++) {
            cr_assert_eq(is_paused_by_adoption(checks[i], checks[k]), i != k);
            cr_assert_eq(is_paused_by_adoption(paused, checks[k]), i != k);
        }
        cr_assert(is_paused_by_adoption(checks[i], paused));
    }
    cr_assert_not(is_paused_by_adoption((struct health){.by = 1, .reputation.jobs = 3}, checks[0]));
}

Test(health, truncated_data_does_not_start_a_check_after_adoption)
{
    const struct health whole = {
        .by = 1,
        .at = {.family = ADDR_IPV4, .ip = {192, 0, 2, 1}, .port = 80},
        .interval_s = 1,
        .reputation.jobs = 3,
        .report = {.state = HEALTH_UNHEALTHY, .reason = span_of_text("x")}};
    uint8_t room[OBSERVED_MAX_BYTES], tails[2][STATEMENT_MAX_BYTES];
    struct span data = health_write(&whole, room);
    struct health health;

    for (size_t len = 0; len <= data.len; len++) {
        struct record record = {.home = 1};

        statement_observe(&record, span_of(data.data, len), tails[0], sizeof tails[0]);
        health_data_adopt(&record, 2, NULL, tails[1]);
        (void)health_read(&record, &health);
        cr_assert(health_is_paused(&health) || health.at.family == ADDR_NONE);
    }
}

Test(health, adopted_check_is_local_only_if_the_node_has_accepted_it_so)
{
    for (int difference = 0; difference <= 4; difference++) {
        uint8_t tails[3][STATEMENT_MAX_BYTES];
        struct health health = {.by = 1, .at = {ADDR_IPV4, {192, 0, 2, 1}, 80}}, own = health;

        own.by = 2;
        own.at.port = difference == 1 ? 81 : 80;
        own.path = span_of("/", difference == 2);
        struct record record = record_with(&health, tails[0]), known = record_with(&own, tails[1]);
        record.peer.placement = (struct placement){.origin = placement_origin(2), .is_local = true};
        known.peer.placement = record.peer.placement;
        known.peer.placement.is_local = difference != 3;
        health_data_adopt(&record, 2, difference == 4 ? NULL : &known, tails[2]);
        cr_assert((bool)record.peer.placement.is_local == (difference == 0), "%d", difference);
    }
}
