// SPDX-License-Identifier: Apache-2.0
/* test_report.c - when a container's restarts are reported */
#include "tools/containers/report.h"

#include <criterion/criterion.h>

#include "base/prng.h"
#include "tools/client/json_text.h"

enum { HISTORIES = 200, RESTARTS = 20, QUIET_S = 300 };

static json_t *time_of(int seconds)
{
    return json_sprintf("1970-01-01T%02d:%02d:%02dZ", seconds / 3600, seconds / 60 % 60,
                        seconds % 60);
}

/* The container was created at second 1. `field` is the time of its latest start or exit. */
static void inspect(struct report *report, int restart_count, const char *field, int at_s)
{
    json_auto_t *inspection =
        json_pack("{s:s, s:o, s:i, s:{s:o}, s:{s:{s:s}}}", "Name", "/one", "Created", time_of(1),
                  "RestartCount", restart_count, "State", field, time_of(at_s), "Config", "Labels",
                  "aurora.service", "web");

    report_on_inspection(report, inspection, "h", NULL);
}

static json_int_t reported_count(const struct report *report, int at_s)
{
    auto_free char *text = report_registration(report, "ab", (uint64_t)at_s * 1000);
    json_auto_t *body = text != NULL ? json_loads(text, 0, NULL) : NULL;

    return json_integer_value(
        json_object_get(json_object_get(json_object_get(body, "metadata"), "restarts"), "count"));
}

Test(report, random_restarts_are_reported_while_two_are_less_than_five_minutes_apart)
{
    for (int seed = 1; seed <= HISTORIES; seed++) {
        struct report report = {0};
        struct prng prng;
        int now_s = 1, count = 0, last_s = -QUIET_S, in_series = 0;

        prng_seed(&prng, (uint8_t[32]){(uint8_t)seed});
        inspect(&report, 0, "StartedAt", now_s);
        for (int i = 0; i < RESTARTS; i++) {
            now_s += 1 + (int)prng_below(&prng, 2 * QUIET_S);
            if (prng_below(&prng, 4) == 0) {
                count = 0; /* docker restart */
            } else {
                in_series = now_s - last_s < QUIET_S ? in_series + 1 : 1;
                last_s = now_s;
                inspect(&report, ++count, "FinishedAt", now_s);
            }
            inspect(&report, count, "StartedAt", now_s);
            cr_assert_eq(reported_count(&report, last_s + QUIET_S - 1),
                         in_series > 1 ? in_series : 0, "seed %d", seed);
            cr_assert_eq(reported_count(&report, last_s + QUIET_S), 0, "seed %d", seed);
        }
        report_free(&report);
    }
}

Test(report, restarts_before_the_first_inspection_count_only_if_they_must_be_recent)
{
    struct report young = {0}, old = {0};

    inspect(&young, 5, "StartedAt", 200);
    cr_assert_eq(reported_count(&young, 200), 5);
    inspect(&old, 5, "StartedAt", 4000);
    cr_assert_eq(reported_count(&old, 4000), 0);
    inspect(&old, 7, "StartedAt", 4100);
    cr_assert_eq(reported_count(&old, 4100), 3);
    report_free(&young);
    report_free(&old);
}
