// SPDX-License-Identifier: Apache-2.0
/* replay_page.c - `aurora-sim replay ADDRESS`: takes the URL of a run in the browser simulator
 * (/sim) and repeats that run in the native simulator, so that it can be traced */
#include "sim/outputs.h"

#include "sim/web/live.h"
#include "sim/web/page_link.h"

#include <inttypes.h>

enum { AFTER_MS = 30 * 1000 }; /* how long to continue after the last action in the URL */

/* Finds the time of the last action in the URL, such as killing a node. If any action is invalid,
 * prints it and returns false. */
static bool check_acts(struct page_link link, unsigned *last_ms)
{
    struct page_act act = {0};

    while (page_link_next(&link, &act))
        *last_ms = act.at_ms;
    return page_link_is_over(&link) ||
           cli_error("the URL contains an invalid action: '%.20s'", link.rest);
}

/* Runs the simulation, and performs the URL's actions at their times. An action that is impossible
 * at that moment has no effect. */
static void play(struct live *live, struct page_link link, unsigned until_ms)
{
    struct page_act act;
    unsigned now_ms = 0;

    while (page_link_next(&link, &act) && act.at_ms <= until_ms) {
        live_run(live, act.at_ms - now_ms);
        live_do(live, (unsigned char)act.what, act.number);
        now_ms = act.at_ms;
    }
    live_run(live, until_ms - now_ms);
}

int replay_page_main(const struct cli *cli)
{
    struct page_link link;
    struct outputs outputs = {0};
    struct output *trace = &outputs.to[OUTPUT_TRACE];
    unsigned until_ms = 0;

    if (!page_link_open(&link, cli->word[0]))
        return cli_error("the URL has no seed; it should end in something like #seed=7&do=1500k7"),
               EXIT_USAGE;
    if (cli->nodes > 0)
        return cli_error("--nodes cannot be used with a URL: the /sim page always has %d nodes",
                         PAGE_NODES),
               EXIT_USAGE;
    if (cli->settings.is_given[SET_SCHEDULE])
        return cli_error("--schedule cannot be used with a URL, which has its own faults"),
               EXIT_USAGE;
    if (cli->minutes * 60000 > (double)PAGE_MS_MAX)
        return cli_error(
                   "--minutes is too large: a run from the /sim page can last at most one day"),
               EXIT_USAGE;
    if (!check_acts(link, &until_ms) || !outputs_open(&outputs, cli))
        return EXIT_USAGE;
    until_ms = cli->minutes > 0 ? (unsigned)(cli->minutes * 60000) : until_ms + AFTER_MS;
    struct live *live = live_new(PAGE_NODES, link.seed, output_name(trace));
    play(live, link, until_ms);
    bool has_held = live_failures(live) == 0, is_traced = live_is_traced(live);
    printf("%.1f s simulated, trace %016" PRIx64 "\n%s\n", until_ms / 1000.0, live_hash(live),
           has_held ? "All checked invariants held."
                    : "An invariant was violated; see standard error for details.");
    live_free(live);
    if (!is_traced)
        return output_lose(trace), EXIT_USAGE;
    return !output_finish(trace) ? EXIT_USAGE : has_held ? EXIT_HELD : EXIT_SAFETY;
}
