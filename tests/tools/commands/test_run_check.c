// SPDX-License-Identifier: Apache-2.0
/* test_run_check.c - how many results of a --check-command it takes to change a peer's health */
#include "tools/commands/run_check.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"

enum { RESULTS = 8, THRESHOLD_MAX = 3 };

/* Bit n of `passes` is result n. Returns true if the last `count` results up to `last` all exist
 * and are `has_passed`. */
static bool ends_with(unsigned passes, long last, long count, bool has_passed)
{
    for (long n = last; n > last - count; n--)
        if (n < 0 || (passes >> n & 1) != has_passed)
            return false;
    return true;
}

static void expect_model(unsigned passes, long failures, long successes)
{
    struct run_check check = {.failure_threshold = failures, .success_threshold = successes};
    bool is_healthy = false;

    for (long n = 0; n < RESULTS; n++) {
        bool changes = ends_with(passes, n, is_healthy ? failures : successes, !is_healthy);

        is_healthy ^= changes;
        cr_assert(run_check_count(&check, passes >> n & 1) == changes &&
                      check.is_healthy == is_healthy,
                  "result %ld of 0x%02x, --check-failures %ld, --check-successes %ld", n, passes,
                  failures, successes);
    }
}

Test(run_check, only_consecutive_results_change_the_health)
{
    for (long failures = 1; failures <= THRESHOLD_MAX; failures++)
        for (long successes = 1; successes <= THRESHOLD_MAX; successes++)
            for (unsigned passes = 0; passes < 1u << RESULTS; passes++)
                expect_model(passes, failures, successes);
}

static const char *reason_of(const char *output)
{
    static struct run_check check;

    run_check_set_reason(&check, span_of_text(output));
    return check.reason;
}

Test(run_check, reason_has_the_first_and_the_last_line)
{
    cr_assert_str_eq(reason_of(" \r\n"), "");
    cr_assert_str_eq(reason_of("all\nof it\r\nfits\n"), "all of it fits");
    cr_assert_str_eq(reason_of("\nTraceback (most recent call last):\n"
                               "  File \"/srv/web/check.py\", line 3, in <module>\n"
                               "    connect()\nConnectionRefusedError: [Errno 111]\n\n"),
                     "Traceback (most recent call last): ... ConnectionRefusedError: [Errno 111]");
    cr_assert_str_eq(reason_of("  % Total    % Received % Xferd  Average Speed   Time    Time\n"
                               "\r  0     0    0     0    0     0      0      0 --:--:--\r"
                               "curl: (22) The requested URL returned error: 503\n"),
                     "% Total % Received % Xferd Average Speed Time T ... "
                     "curl: (22) The requested URL returned error: 503");
}

Test(run_check, reason_is_valid_for_lines_of_any_length)
{
    char filler[121] = "", output[400];

    for (size_t i = 0; i < sizeof filler - 1; i += 3)
        memcpy(filler + i, "\xe2\x82\xac", 4); /* some lengths cut this character */
    for (int first = 0; first < (int)sizeof filler; first++) {
        for (int last = 0; last < (int)sizeof filler; last++) {
            snprintf(output, sizeof output, "A%.*s\n%sZ%.*s", first, filler, last % 2 ? "M\n" : "",
                     last, filler);
            const char *reason = reason_of(output);
            if (!text_is_clean(span_of_text(reason), 1, HEALTH_REASON_MAX_BYTES) ||
                reason[0] != 'A' || strstr(reason, " Z") == NULL)
                cr_assert_fail("%d and %d bytes: %s", first, last, reason);
        }
    }
}
